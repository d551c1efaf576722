# SPDX-License-Identifier: Apache-2.0
"""Daily work in the console, in Chromium and through nginx as the guide configures it."""

import json
import re
import ssl
import types
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote, urlencode

import confluent_kafka
import pytest

import nginx
from browser import chromium, expect, violations
from console_site import Console
from server import Server
from stores import free_ports
from test_admin import CHANGE, call

ORDER = {
    "type": "record",
    "name": "Order",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "day", "type": {"type": "int", "logicalType": "date"}},
    ],
}
# The id 2^60 and the day 2026-03-01 in Avro.
PAYLOAD = b"\x80" * 8 + b"\x20" + b"\xc2\xc0\x02"
MARKUP = "<img src=x>"


class Site:
    """A server behind nginx, which also serves it at the root and without TLS at `plain`."""

    def __init__(self, server, url, plain):
        self.server, self.url, self.plain = server, url, plain
        self.producer = confluent_kafka.Producer({"bootstrap.servers": server.kafka})

    def api(self, path, body=None, status=200):
        method, text = ("GET", None) if body is None else ("POST", json.dumps(body))
        found, _, answer = call(self.server, f"/api/v1/{path}", method, CHANGE, text)
        assert found == status, answer
        return answer

    def create(self, topic, *records, partitions=1):
        """Creates a topic with records, each given as the arguments of a producer."""
        self.api("topics", {"name": topic, "partition_count": partitions})
        for record in records:
            self.producer.produce(topic, **record)
        assert self.producer.flush(60) == 0

    def records(self, topic):
        """The keys, values and headers of the first partition."""
        found = self.api(f"topics/{topic}/records")["records"]
        return [(each.get("key"), each.get("value"), each["headers"]) for each in found]

    def search(self, topic, **query):
        """The places of all matches, and the number of records that each request has scanned."""
        places, scanned = [], []
        while query.get("from", "") is not None:
            answer = self.api(f"topics/{topic}/search?{urlencode(query)}")
            for page in answer["partitions"]:
                places += [(page["partition"]["partition"], r["offset"]) for r in page["records"]]
            scanned.append(answer["scanned"])
            query["from"] = answer.get("next")
        return places, scanned


@pytest.fixture(scope="module")
def site(binary, tmp_path_factory):
    directory, (port, plain) = tmp_path_factory.mktemp("work"), free_ports(2)
    server = Server(binary, directory, nginx.settings(port)).start()
    location = "location / { proxy_pass http://127.0.0.1:8480; }"
    root = f"server {{ listen 127.0.0.1:{plain}; {location} }}"
    with nginx.proxy(directory / "nginx", port, server, root) as url:
        yield Site(server, url, plain)
    assert server.stop() == 0


@pytest.fixture(scope="module")
def browser():
    with chromium(*nginx.BROWSER_FLAGS) as browser:
        yield browser


@pytest.fixture
def console(browser, site):
    """A page that must log no error, and must contain no injected element."""
    options = {"base_url": site.url, "ignore_https_errors": True, "timezone_id": "Asia/Kolkata"}
    console = Console(browser, types.SimpleNamespace(browsed=site.server), "anyone", **options)
    yield console
    problems = console.errors, console.page.locator("img").count()
    console.context.close()
    assert problems == ([], 0)


def test_changes_and_live_records_pass_the_proxy(site, console):
    page = console.page
    page.goto(site.url.removesuffix("/"))
    page.get_by_role("link", name="Topics", exact=True).click()
    console.click("Create a topic")
    console.submit({"Name": "proxied", "Other settings": "max.message.bytes=2 MiB"})
    settings = site.api("topics/proxied")["topic"]["settings"]
    assert [each["value"] for each in settings if each["is_set"]] == ["2097152"]
    with page.expect_response("**/tail?*"):
        console.open("topics/proxied/messages?live=1")
    site.api("records", {"partition": {"topic": "proxied"}, "records": [{"value": "aGk="}]})
    expect(page.locator("#received")).to_have_text("1 received")

    # nginx would resolve this name to the path of the topic.
    group = "x/../../topics/proxied"
    site.server.command("group", "reset", group, "--topic", "proxied", "--to", "0", "--yes")
    console.open(f"groups/{quote(group, safe='')}").click("Delete")
    console.submit()
    assert site.api("groups")["groups"] == []
    assert len(site.records("proxied")) == 1


def test_only_the_servers_own_origins_make_changes(site, console):
    for host, error in [("localhost", None), ("other.example.com", "listen.admin.origin")]:
        console.page.goto(f"http://{host}:{site.plain}/#/topics")
        console.click("Create a topic")
        console.submit({"Name": host}, error=error)
    site.api("topics/localhost")
    site.api("topics/other.example.com", status=404)

    confirmed = {**CHANGE, "Origin": "https://other.example.com", "Sec-Fetch-Site": "same-origin"}
    assert call(site.server, "/api/v1/topics", "POST", confirmed, '{"name": "a"}')[0] == 403
    # The guide's default server refuses a foreign name, here an address, before any request.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with pytest.raises(urllib.error.URLError, match="UNRECOGNIZED_NAME"):
        urllib.request.urlopen(site.url.replace(nginx.NAME, "127.0.0.1"), context=context)


def test_a_record_is_encoded_with_the_schema_that_was_registered(site, console):
    site.create("typed")
    site.api("subjects/typed-key/versions", {"schema": {"text": '"string"'}})
    page = console.open("schemas").page
    console.click("Register a schema")
    console.submit({"Subject": "typed-value", "Schema": MARKUP}, error="Invalid schema")
    console.submit({"Schema": json.dumps(ORDER)})
    expect(page.locator("h1")).to_have_text("typed-value")

    console.open("topics/typed").click("Produce a record")
    console.submit({"Key": "u1", "Value": '{"id": "x"}'}, error="does not match version 1")
    console.submit({"Value": f'{{"id": {2**60}, "day": "2026-03-01"}}'})
    page.get_by_role("link", name="View record").click()
    expect(page.locator("aside pre").first).to_contain_text('"day": "2026-03-01"')

    consumer = confluent_kafka.Consumer(
        {"bootstrap.servers": site.server.kafka, "group.id": "none", "enable.auto.commit": False}
    )
    consumer.assign([confluent_kafka.TopicPartition("typed", 0, 0)])
    record = consumer.poll(60)
    consumer.close()
    ids = [
        site.api(f"subjects/typed-{side}/versions/1")["schema"]["id"] for side in ("key", "value")
    ]
    key_tag, value_tag = (b"\0" + each.to_bytes(4, "big") for each in ids)
    assert (record.key(), record.value()) == (key_tag + b"\4u1", value_tag + PAYLOAD)
    assert site.search("typed", by="json", name="day", text="2026-03")[0] == [(0, 0)]
    assert site.search("typed", by="key", match="equals", text="u1")[0] == [(0, 0)]
    assert "2026" not in site.api("topics/typed/records?decode=true")["decoded"][0]["value"]["json"]


def test_a_new_version_starts_from_the_shown_one(site, console):
    text = 'syntax = "proto3";\nmessage A { int32 a = 1; }\nmessage B { string b = 1; }'
    site.create("proto")
    site.api("subjects/proto-value/versions", {"schema": {"type": "PROTOBUF", "text": text}})
    page = console.open("schemas/proto-value").page
    expect(page.locator("pre.schema")).to_be_visible()
    console.click("Register a version")
    assert violations(page) == []
    console.submit()
    expect(page.locator(".notice")).to_contain_text("already has this schema as version 1")
    console.click("Register a version")
    console.submit({"Schema": text.replace("int32", "string")}, error="incompatible")
    console.submit({"Schema": text.replace("b = 1;", "b = 1; bool c = 2;")})
    expect(page.locator("ins")).to_contain_text("bool c")

    console.open("topics/proto").click("Produce a record")
    console.submit({"Value": '{"b": "x", "c": true}', "Message of the value": "B"})
    decoded = site.api("topics/proto/records?decode=true")["decoded"]
    assert json.loads(decoded[0]["value"]["json"]) == {"b": "x", "c": True}


def test_a_record_is_sent_again_byte_for_byte(site, console):
    headers = [("a=b", b"\xff\n"), ("null", None), (MARKUP, b"")]
    site.create(
        "again", {"key": b"", "value": b"one\r\ntwo", "headers": headers, "timestamp": 10**12}
    )
    page = console.open("topics/again/messages?offset=0").page
    expect(page.locator(".headings")).to_contain_text(re.compile("Asia/(Kolkata|Calcutta)"))
    expect(page.locator("aside")).to_contain_text("2001-09-09 07:16:40.000 UTC+05:30")
    for fields in ({}, {"Value": "hi"}):
        console.click("Send again")
        console.submit(fields)
    original, same, edited = site.records("again")
    assert same == original
    assert edited == (original[0], "aGk=", original[2])


def test_dead_letters_are_sent_back(site, console):
    def letter(topic, offset):
        fields = {"topic": topic, "partition": "0", "offset": str(offset), "group": "mailers"}
        return {"headers": [(f"__dlq.errors.{name}", text) for name, text in fields.items()]}

    site.create("mail", {"value": "a"}, {"key": "k", "value": "b", "headers": [("trace", "7")]})
    site.create(
        "dlq.mail", letter("mail", 1), letter("mail", 99), letter("mail", 0), {"value": "x"}
    )
    page = console.open("topics/dlq.mail/messages?offset=0").page
    console.click("Send back to mail")
    console.submit()
    console.click("Send back all listed")
    expect(console.dialog).to_contain_text("3 records to mail")
    console.submit()
    expect(page.locator(".notice")).to_contain_text(re.compile("2 of 3 .* offset 1: .* is gone"))
    first, second, *sent = site.records("mail")
    mark = {"name": "cordwood.redrive.group", "value": "bWFpbGVycw=="}
    assert sent == [
        (key, value, [*headers, mark]) for key, value, headers in (second, second, first)
    ]
    site.api("topics/dlq.mail/redrive?partition=0&offset=3", {}, status=400)


def test_a_setting_that_the_list_omits_is_added(site, console):
    site.create("tuned")
    console.open("topics/tuned/settings")
    expect(console.rows("Settings", "retention.ms").first).to_be_visible()
    expect(console.rows("Settings", "segment.jitter.ms")).to_have_count(0)
    console.click("Add a setting")
    console.submit({"Setting": "segment.jitter.ms", "Value": MARKUP}, error="segment.jitter.ms")
    assert violations(console.page) == []
    console.submit({"Value": "5 s"})
    console.expect_row("Settings", "segment.jitter.ms", ..., "5 s")


def test_a_search_continues_where_its_limit_ended_it(site):
    records = [
        {
            "value": f"Needle {n}" if n % 5 == 0 else "hay",
            "partition": n % 2 * 2,
            "timestamp": 10**12 + n,
        }
        for n in range(40)
    ]
    site.create("hay", *records, partitions=4)
    needles = [(0, 0), (0, 5), (0, 10), (0, 15), (2, 2), (2, 7), (2, 12), (2, 17)]
    assert site.search("hay", text="needle") == (needles, [40])
    assert site.search("hay", text="needle", limit=3) == (needles, [11, 17, 12])
    assert site.search("hay", text="needle", partition=2, offset=7)[0] == needles[5:]
    assert site.search("hay", text="needle", timestamp_ms=10**12 + 30)[0] == [(0, 15), (2, 17)]
    assert site.search("hay", text="needle", offset=1000) == ([], [0])
    for query in [
        "by=value",
        "match=like",
        "name=a",
        "limit=0",
        "from=0=x",
        "from=",
        "from=1&partition=2",
        "text=" + "x" * 1025,
        "txt=a",
    ]:
        site.api(f"topics/hay/search?{query}", status=400)
    site.api("topics/missing/search", status=404)


def test_a_search_of_large_records_is_bounded(site):
    site.create("large", *[{"value": b"x" * 900_000}] * 80, {"value": "needle"})
    places, scanned = site.search("large", text="needle")
    assert places == [(0, 80)] and sum(scanned) == 81 and max(scanned) <= 75


def test_searches_share_the_memory_and_the_time_of_a_server(make_server):
    site = Site(make_server({"memory.responses": "1MiB"}), url=None, plain=None)
    site.create("tight", *[{"value": b"x" * 50_000}] * 40)
    places, scanned = site.search("tight", text="x")
    assert places == [(0, offset) for offset in range(40)]
    assert max(scanned) == 3, "an eighth of the budget is reached by three records"

    # The quota makes searches wait, so that they overlap.
    site.server.command("quota", "set", "--user", "*", "--read", "1kB")
    with ThreadPoolExecutor() as pool:
        path = "/api/v1/topics/tight/search?text=y"
        statuses = list(pool.map(lambda _: call(site.server, path)[0], range(3)))
    assert statuses.count(429) == 1 and set(statuses) <= {200, 429, 504}
    site.server.command("quota", "remove", "--user", "*")
    assert site.search("tight", text="y")[0] == []


def test_a_search_in_the_console_pauses_and_continues(site, console):
    site.create(
        "many", *({"value": f"{MARKUP} {n}", "partition": n % 2} for n in range(1500)), partitions=2
    )
    page = console.open("topics/many/messages").page
    expect(page.locator("[role=option]").first).to_be_visible()
    page.get_by_label("Search records").fill(MARKUP)
    page.keyboard.press("Enter")
    expect(
        page.get_by_text("1,000 matches in 1,000 records. The search is paused.")
    ).to_be_visible()
    console.click("Continue the search")
    expect(
        page.get_by_text("1,500 matches in 1,500 records. The search is complete.")
    ).to_be_visible()
    page.get_by_label("Search records").fill("> 7")
    expect(page.get_by_text("0 matches in 100 loaded records.")).to_be_visible()


def test_the_navigation_fits_a_phone(console):
    console.page.set_viewport_size({"width": 320, "height": 640})
    links = console.open("topics").page.locator("header nav a")
    expect(links).to_have_count(8)
    for link in links.all():
        expect(link).to_be_in_viewport(ratio=1)
        assert link.bounding_box()["height"] >= 40
        assert link.evaluate("node => node.scrollWidth <= node.clientWidth")
