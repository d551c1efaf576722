# SPDX-License-Identifier: Apache-2.0
"""`schema import` from a registry that holds what Cordwood would refuse."""

import http.server
import json
import signal
import subprocess
import threading
import urllib.parse

import pytest

from schemas import SCHEMAS, Registry, body, framed, record, run
from server import eventually

PAYMENT, PERSON = record("Payment", cents="long"), record("Person", age="int")
RULES = {"domainRules": [{"name": "encrypt"}]}
PROTO3 = 'syntax = "proto3";\n'
UNRESOLVED = PROTO3 + 'import "money.proto";\nmessage M {\n  Money m = 1; // due\n}\n'
ODD = {
    "unresolved-value": body(UNRESOLVED, "PROTOBUF"),
    "twice": body(PROTO3 + "enum A { UNKNOWN = 0; } enum B { UNKNOWN = 0; }", "PROTOBUF"),
    "from-one": body(PROTO3 + "enum A { ONE = 1; } message M { A a = 1; }", "PROTOBUF"),
    "unknown-type": body(record("R", a="Missing")),
    "remote": body({"$ref": "elsewhere.json", "title": "t"}, "JSON"),
    "no-json": body("]] not: json", "JSON"),
}


class Source(http.server.BaseHTTPRequestHandler):
    """Serves `server.subjects`, in which a number is the status of a version that fails."""

    def answer(self, path):
        subjects = self.server.subjects
        match path:
            case ["subjects"]:
                return list(subjects)
            case ["subjects", name, "versions"]:
                return list(range(1, len(subjects[name]) + 1))
            case ["subjects", name, "versions", number] if name in subjects:
                return subjects[name][int(number) - 1]
        return self.server.others.get("/".join(path), 404)

    def do_GET(self):
        path = urllib.parse.urlsplit(self.path).path.split("/")[1:]
        found, status = self.answer([urllib.parse.unquote(part) for part in path]), 200
        if isinstance(found, int):
            found, status = {"error_code": found * 100 + 1, "message": "broken"}, found
        data = json.dumps(found).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, *_):
        pass


@pytest.fixture
def source():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Source) as server:
        server.subjects, server.others = {}, {}
        server.url = f"http://127.0.0.1:{server.server_port}"
        thread = threading.Thread(target=server.serve_forever, args=[0.01])
        thread.start()
        yield server
        server.shutdown()
        thread.join()


def copy(target, source, *flags):
    result = run(target.server, "schema", "import", source.url, *flags)
    return result.returncode, result.stderr.decode()


def give_up(target):
    target.server.command("schema", "level", "--mode", "READWRITE")


def test_a_refused_schema_keeps_its_id_and_stops_no_other(make_server, source):
    target = Registry(make_server(SCHEMAS))
    uses = [{"name": "Payment", "subject": "payments", "version": 1}]
    source.subjects = {
        "mixed": [body('"int"', id=1, ruleSet=RULES), body('"long"', id=2)],
        "orders": [body(record("Order", paid="Payment"), id=8, references=uses)],
        "payments": [body(PAYMENT, id=9, ruleSet=RULES)],
        ":.other:subject": [body('"int"', id=3)],
    }
    status, said = copy(target, source, "--finish")
    assert status != 0 and "4 items" in said and "--mode READWRITE" in said, said
    assert "payments, version 1, id 9: not imported: rule sets" in said
    assert target.get("/subjects/mixed/versions") == [2]
    target.server.crash()
    target.server.start()
    give_up(target)
    assert target.register("people", PERSON) == 10
    run(target.server, "produce", "payments", "--whole", data=framed(9, b"\x54"))
    shown = json.loads(target.server.command("consume", "payments", "-o", "jsonl"))
    assert "value_decoded" not in shown and "not found" in shown["value_error"]


def test_the_ids_that_the_source_has_deleted_for_good_are_reserved(make_server):
    source, target = (Registry(make_server(SCHEMAS)) for _ in range(2))
    source.register("kept", '"int"')
    gone = source.register("payments", PAYMENT)
    for query in ("", "?permanent=true"):
        source.ok("DELETE", f"/subjects/payments{query}")
    assert copy(target, source, "--finish")[0] == 0
    assert target.register("people", PERSON) == gone + 1


def test_giving_up_is_not_suggested_while_an_id_is_unknown(make_server, source):
    target = Registry(make_server(SCHEMAS))
    source.subjects = {"s": [500, body('"int"', id=1)]}
    status, said = copy(target, source)
    assert status != 0 and "--last-id" in said and "READWRITE" not in said, said
    assert target.get("/subjects/s/versions") == [2]
    assert "--mode READWRITE" in copy(target, source, "--last-id", 70)[1]
    give_up(target)
    assert target.register("people", PERSON) == 71


def test_a_held_feature_level_imports_and_names_what_needs_the_next(make_server, source):
    target = Registry(make_server({**SCHEMAS, "cluster.feature_level_max": 14}))
    source.subjects = {"a": [body('"int"', id=1)], "b": [{**ODD["no-json"], "id": 2}]}
    source.others = {"schemas/ids/1": {"maxId": 2}, "config/a": {"validateFields": True}}
    status, said = copy(target, source)
    assert status == 0 and "validateFields is not carried over" in said, said
    source.subjects["payments"] = [body(PAYMENT, id=3, ruleSet=RULES)]
    status, said = copy(target, source)
    assert status != 0 and "ids up to 3 are not reserved" in said and "READWRITE" not in said, said


def test_settings_are_carried_over_or_named(make_server, source):
    target = Registry(make_server(SCHEMAS))
    source.subjects = {"s": [body('"int"', id=1)]}
    kept = {"compatibilityLevel": "FULL", "normalize": False, "compatibilityPolicy": "LENIENT"}
    lost = {"alias": "t", "compatibilityGroup": "g", "defaultMetadata": {"tags": 1}, "x": 1}
    everywhere = {"compatibilityLevel": "NONE", "normalize": True, "validateFields": True}
    source.others = {"config/s": kept | lost, "config": everywhere, "mode/s": {"mode": "READONLY"}}
    status, said = copy(target, source)
    assert status == 0 and "s: the mode READONLY is not carried over" in said, said
    assert all(f"s: the setting {name} is not carried over" in said for name in lost), said
    assert (target.get("/config/s"), target.get("/config")) == (kept, everywhere)
    source.others = {"config": {"compatibilityLevel": "NONE", "defaultRuleSet": RULES}}
    status, said = copy(target, source, "--finish")
    assert status != 0 and "the registry: the setting defaultRuleSet" in said, said
    assert target.error("GET", "/config/s") == 40408


def test_a_schema_that_does_not_parse_is_stored_and_served(make_server, source):
    target = Registry(make_server(SCHEMAS))
    server = target.server
    source.subjects = {name: [{**odd, "id": n}] for n, (name, odd) in enumerate(ODD.items(), 1)}
    status, said = copy(target, source, "--finish")
    assert status == 0 and "imported 6 versions" in said, said
    assert "unresolved-value, version 1, id 1: copied, but not used to decode" in said
    server.crash()
    server.start()
    for number, (name, odd) in enumerate(ODD.items(), 1):
        assert target.get(f"/schemas/ids/{number}")["schema"] == odd["schema"]
        assert target.ok("POST", f"/subjects/{name}", odd)["id"] == number
        assert target.ok("POST", f"/subjects/{name}/versions", odd)["id"] == number
        assert target.ok("POST", f"/compatibility/subjects/{name}/versions", odd)["is_compatible"]
    path = "/subjects/unresolved-value"
    reprinted = 'syntax="proto3"; import "money.proto"; message M { Money m = 1; }'
    assert target.register("unresolved-value", reprinted, "PROTOBUF") == 1
    assert target.register("remote", '{"title":"t","$ref":"elsewhere.json"}', "JSON") == 5
    assert target.error("POST", path, body(reprinted.replace("1", "2"), "PROTOBUF")) == 42201
    assert target.error("POST", "/subjects/new/versions", ODD["unresolved-value"]) == 42201
    assert target.error("GET", "/schemas/ids/1?format=serialized") == 42201
    assert target.get("/schemas/ids/4?format=resolved")["schema"] == ODD["unknown-type"]["schema"]

    setting = "confluent.value.schema.validation=true"
    server.command("topic", "create", "unresolved", "--set", setting)
    assert run(server, "produce", "unresolved", "--whole", data=framed(1, b"\0")).returncode == 0
    decoded = json.loads(server.command("consume", "unresolved", "-o", "jsonl"))
    assert "stored only as text" in decoded["value_error"]
    encoded = run(server, "produce", "unresolved", "--schema", "unresolved-value", data=b"{}")
    assert encoded.returncode != 0 and b"stored only as text" in encoded.stderr
    shown = run(server, "schema", "show", "unresolved-value")
    assert shown.stdout.decode() == UNRESOLVED and b"money.proto" in shown.stderr

    mended = body(PROTO3 + "message M { string m = 1; }", "PROTOBUF")
    assert target.error("POST", f"{path}/versions", mended) == 409
    assert "version 1 cannot be compared" in target.message
    assert target.ok("POST", f"{path}/versions?force=true", mended)["version"] == 2


def test_a_following_import_goes_on_after_a_refusal(make_server, source):
    target = Registry(make_server(SCHEMAS))
    source.subjects = {"s": [body(PAYMENT, id=1, ruleSet=RULES)]}
    command = [target.server.binary, "schema", "import", source.url, "--follow"]
    environment = target.server.client_environment()
    with subprocess.Popen(command, env=environment, stderr=subprocess.PIPE) as follower:
        try:
            assert b"s, version 1, id 1: not imported" in follower.stderr.readline()
            source.subjects["s"].append(body(PERSON, id=2))
            eventually(lambda: target.get("/subjects") == ["s"], 60)
            follower.send_signal(signal.SIGINT)
            said = follower.communicate(timeout=120)[1]
            assert b"not imported" not in said and b"1 item could not be imported" in said
        finally:
            follower.kill()
