# SPDX-License-Identifier: Apache-2.0
"""The admin port as browsers, scripts, probes and bad clients meet it."""

import base64
import http.client
import json
import re
import socket
import ssl
import subprocess
import time

import pytest

from certificates import Authority
from clients import ROOT, Client
from server import Server, environment, eventually

ANY = {"listen.admin.address": "127.0.0.1:0"}
CHANGE = {"X-Cordwood": "1", "Content-Type": "application/json"}


def call(server, path, method="GET", headers=(), body=None, context=None):
    """The status, the headers and the body, decoded if it is JSON."""
    host, port = server.admin.rsplit(":", 1)
    connection = (http.client.HTTPSConnection(host, int(port), timeout=30, context=context)
                  if context else http.client.HTTPConnection(host, int(port), timeout=30))
    try:
        connection.request(method, path, body, dict(headers))
        response = connection.getresponse()
        text = response.read()
        if response.getheader("Content-Type") == "application/json":
            text = json.loads(text)
        return response.status, response.headers, text
    finally:
        connection.close()


@pytest.fixture(scope="module")
def server(binary, tmp_path_factory):
    server = Server(binary, tmp_path_factory.mktemp("admin"), ANY).start()
    yield server
    assert server.is_running(), f"a test brought the server down:\n{server.log()}"
    assert server.stop() == 0


def test_a_topic_from_its_creation_to_its_end(server):
    status, _, created = call(server, "/api/v1/topics", "POST", CHANGE, json.dumps(
        {"name": "orders", "partition_count": 2, "settings": {"retention.ms": "60000"}}))
    assert status == 200 and created["topic"]["partition_count"] == 2
    Client(server.channel()).produce("orders", [b"one", b"two", b"three"])
    status, _, page = call(server, "/api/v1/topics/orders/records?limit=2")
    assert status == 200
    assert [base64.b64decode(record["value"]) for record in page["records"]] == [b"one", b"two"]
    assert (page["next_offset"], page["high_watermark"]) == (2, 3)
    _, _, rest = call(server, f"/api/v1/topics/orders/records?offset={page['next_offset']}")
    assert [record["offset"] for record in rest["records"]] == [2]
    _, _, last = call(server, "/api/v1/topics/orders/records?last=1")
    assert [record["offset"] for record in last["records"]] == [2]
    _, _, empty = call(server, "/api/v1/topics/orders/records?partition=1")
    assert (empty["records"], empty["high_watermark"]) == ([], 0)
    status, _, changed = call(server, "/api/v1/topics/orders", "PATCH", CHANGE,
                              json.dumps({"set": {"retention.ms": "70000"}}))
    settings = {setting["name"]: setting["value"] for setting in changed["topic"]["settings"]}
    assert status == 200 and settings["retention.ms"] == "70000"
    assert call(server, "/api/v1/topics/orders", "DELETE", CHANGE)[0] == 200
    status, _, gone = call(server, "/api/v1/topics/orders")
    assert status == 404 and gone["error"]["code"] == "CW-1002"


def test_every_path_of_the_description_answers(server):
    _, _, document = call(server, "/api/v1/openapi.json")
    for path, methods in document["paths"].items():
        if "get" not in methods:
            continue
        filled = path.replace("{topic}", "default").replace("{group}", "nobody")
        filled = filled.replace("{trace_id}", "a" * 32).replace("{id}", "nobody")
        filled = filled.replace("{subject}", "nobody").replace("{version}", "1")
        if path == "/access/check":
            filled += "?principal=a&operation=READ&resource_type=TOPIC&name=b"
        status, _, answer = call(server, "/api/v1" + filled)
        is_missing = path.endswith(("{group}", "{id}", "{version}"))
        assert status == (404 if is_missing else 200), (path, answer)


def test_every_change_requires_the_header_against_cross_site_requests(server):
    _, _, document = call(server, "/api/v1/openapi.json")
    for path, methods in document["paths"].items():
        for method in methods.keys() - {"get"}:
            filled = "/api/v1" + path.replace("{", "").replace("}", "")
            status, _, _ = call(server, filled, method.upper(), {"Content-Type": "application/json"}, "{}")
            assert status == 403, (method, path)


def test_removing_rules_requires_a_filter(server):
    rule = {"effect": "ALLOW", "principal": "a", "operation": "READ", "resource_type": "TOPIC", "name": "b"}
    assert call(server, "/api/v1/access/rules", "POST", CHANGE, json.dumps({"rules": [rule]}))[0] == 200
    for body in (None, "{}"):
        assert call(server, "/api/v1/access/rules/remove", "POST", CHANGE, body)[0] == 400
    _, _, removed = call(server, "/api/v1/access/rules/remove", "POST", CHANGE, '{"filter": {}}')
    assert [each["name"] for each in removed["rules"]] == ["b"]


def test_the_topic_list_has_statistics_on_request(server):
    def listed(query):
        return next(topic for topic in call(server, f"/api/v1/topics{query}")[2]["topics"]
                    if topic["name"] == "counted")

    def produce(partition, *values):
        return call(server, "/api/v1/records", "POST", CHANGE, json.dumps({
            "partition": {"topic": "counted", "partition": partition},
            "records": [{"value": value} for value in values]}))[0]

    call(server, "/api/v1/topics", "POST", CHANGE, '{"name": "counted", "partition_count": 2}')
    assert [produce(0, "YQ=="), produce(1, "Yg==", "Yw==")] == [200, 200]
    assert [produce(0), produce(-1, ""), produce(0, "!"), produce(2, "")] == [400, 400, 400, 404]
    size = sum(each["size_bytes"] for each in call(server, "/api/v1/topics/counted")[2]["partitions"])
    assert "statistics" not in listed("")
    assert listed("?statistics=true")["statistics"] == {
        "records": 3, "size_bytes": size, "replicas": 1, "under_replicated_partitions": 0,
        "unreachable_partitions": 0}


def test_the_console_describes_the_topic_settings_as_the_reference_does(server):
    path = "/console/topic-settings.js"
    status, headers, module = call(server, path)
    assert (status, headers["Content-Type"]) == (200, "text/javascript; charset=utf-8")
    served = json.loads(module.removeprefix(b"export const DEFINITIONS = ").removesuffix(b";\n"))
    section = (ROOT / "docs/reference/settings.md").read_text().partition("## Settings of a topic")[2]
    rows = re.findall(r"^\| `([^`]+)` \|[^|]+\|[^|]+\| (.+) \|$", section, re.MULTILINE)
    assert "retention.ms" in served and {
        name: definition["description"] for name, definition in served.items()} == dict(rows)
    assert call(server, path, headers={"If-None-Match": headers["ETag"]})[0] == 304


def test_errors_say_what_helps(server):
    for path, status in [("/api/v1/nothing", 404), ("/api/v1/topics/default/records?limit=0", 400),
                         ("/api/v1/topics/default/records?offset=99", 400),
                         ("/api/v1/groups?size=3", 400)]:
        found, _, answer = call(server, path)
        assert (found, answer["error"].keys()) == (status, {"code", "message", "hint"}), path
    _, _, answer = call(server, "/api/v1/groups?size=3")
    assert "page_size" in answer["error"]["hint"]


def test_the_tail_has_every_record_and_goes_on_after_a_break(server):
    client = Client(server.channel())
    client.create("tail")
    host, port = server.admin.rsplit(":", 1)
    seen, last = [], None
    for end in (500, 1100):
        connection = http.client.HTTPConnection(host, int(port), timeout=30)
        connection.request("GET", "/api/v1/topics/tail/tail",
                           headers={"Last-Event-ID": last} if last else {})
        response = connection.getresponse()
        assert response.getheader("Content-Type").startswith("text/event-stream")
        response.readline()
        client.produce("tail", [b"%d" % number for number in range(client.end("tail"), end)])
        while len(seen) < end:
            line = response.readline()
            if line.startswith(b"id: "):
                last = line[4:].strip().decode()
            elif line.startswith(b"data: "):
                seen += [int(base64.b64decode(record["value"]))
                         for record in json.loads(line[6:])["records"]]
        connection.close()
        # Nobody listens now; the next connection asks for these.
        client.produce("tail", [b"%d" % number for number in range(end, end + 100)])
    assert seen == list(range(1100))


def test_other_pages_cannot_use_the_port(server):
    assert call(server, "/api/v1/topics", headers={"Host": "evil.example"})[0] == 421
    assert call(server, "/api/v1/topics", headers={"Host": "localhost:1"})[0] == 200
    body = json.dumps({"name": "bad"})
    for headers in [{"Content-Type": "application/json"}, {"X-Cordwood": "1"},
                    {**CHANGE, "Origin": "https://evil.example"},
                    {**CHANGE, "Sec-Fetch-Site": "cross-site"},
                    {**CHANGE, "Content-Type": "text/plain"}]:
        assert call(server, "/api/v1/topics", "POST", headers, body)[0] in (403, 415), headers
    assert call(server, "/api/v1/topics/bad")[0] == 404
    _, headers, _ = call(server, "/api/v1/topics")
    assert "Access-Control-Allow-Origin" not in headers
    assert "default-src 'none'" in headers["Content-Security-Policy"]


def test_slow_and_large_requests_end(server):
    host, port = server.admin.rsplit(":", 1)
    slow = [socket.create_connection((host, int(port))) for _ in range(20)]
    for connection in slow:
        connection.sendall(b"GET /livez HTTP/1.1\r\nHost: localhost\r\n")
    assert call(server, "/livez")[0] == 200
    large = "x" * (1 << 20) + "y"
    assert call(server, "/api/v1/topics", "POST", CHANGE, json.dumps({"name": large}))[0] == 413
    began = time.monotonic()
    for connection in slow:
        connection.settimeout(10)
        assert connection.recv(1) == b""
        connection.close()
    assert time.monotonic() - began < 8


def test_the_level_of_the_log_and_its_requests(binary, make_server):
    server = make_server({**ANY, "log.requests": "true"})
    status, _, answer = call(server, "/api/v1/log-level", "PUT", CHANGE, '{"level":"debug"}')
    assert status == 200 and answer["servers"] == [1]
    call(server, "/api/v1/topics/nope")
    line = eventually(lambda: next(
        (line for line in server.log().splitlines() if "/api/v1/topics/{topic}" in line), None))
    assert "127.0.0.1" in line and "ANONYMOUS" in line and "HTTP-404" in line


def test_an_address_in_use_leaves_the_server_without_the_port(server, make_server):
    other = make_server({"listen.admin.address": server.admin})
    assert other.admin is None
    assert "admin port disabled" in other.log() and "CW-3004" not in other.log()
    Client(other.channel()).produce("default", [b"one"])


def test_people_come_with_a_password_or_a_certificate(binary, make_server, tmp_path):
    authority = Authority(tmp_path / "certificates")
    certificate, key = authority.issue("server")
    server = make_server()
    run = {"check": True, "timeout": 60, "capture_output": True}
    user = {**environment({}), "CORDWOOD_SERVER": server.address}
    subprocess.run([binary, "user", "add", "ops"], input=b"secret word\n", env=user, **run)
    for principal in ["ops", "viewer"]:
        subprocess.run([binary, "acl", "allow", principal, "describe", "--cluster"], env=user, **run)
    assert server.stop() == 0
    server.settings = {**ANY, "tls.cert": certificate, "tls.key": key, "tls.ca": authority.certificate,
                       "auth.admins": "certificate:root"}
    server.start()
    # Over the socket in the data directory, which needs no name.
    own = environment({"data_dir": server.data})
    subprocess.run([binary, "acl", "mode", "enforce"], env=own, **run)

    def context(name=None):
        made = ssl.create_default_context(cafile=authority.certificate)
        if name:
            made.load_cert_chain(*authority.issue(name))
        return made

    def login(user, password):
        return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}

    assert call(server, "/livez", context=context())[0] == 200
    status, headers, _ = call(server, "/metrics", context=context())
    assert status in (401, 403)
    assert call(server, "/metrics", headers=login("ops", "secret word"), context=context())[0] == 200
    status, headers, _ = call(
        server, "/metrics", headers=login("ops", "wrong"), context=context())
    assert status == 401 and headers["WWW-Authenticate"].startswith("Basic")
    assert call(server, "/api/v1/servers", context=context("viewer"))[0] == 200
    assert call(server, "/api/v1/servers", context=context("nobody"))[0] == 403
    assert call(server, "/metrics", context=context("nobody"))[0] == 403
    _, _, who = call(server, "/api/v1/whoami", context=context("viewer"))
    assert who == {"principal": "viewer", "proof": "certificate", "mode": "enforce"}


def test_public_metrics_have_no_names(make_server):
    server = make_server({**ANY, "metrics.public": "true"})
    Client(server.channel()).produce("default", [b"one"])
    status, _, text = call(server, "/metrics")
    assert status == 200
    assert b"cordwood_records_appended_total 1\n" in text and b"default" not in text
