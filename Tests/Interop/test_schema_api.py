# SPDX-License-Identifier: Apache-2.0
"""The schema registry of one server: its API, guards, rights, import and commands."""

import hashlib
import json
import pathlib
import random
import socket
import subprocess
import uuid

import pytest
from confluent_kafka.admin import AdminClient

from guide import Reader
from schemas import SCHEMAS, Registry, body, framed, record, run
from server import Server, eventually

ROOT = pathlib.Path(__file__).resolve().parents[2]
V1, V2 = record("A", a="int"), record("A", a="long", b=("string", ""))
USER = record("User", a="A")


def reference(subject, version=1):
    return [{"name": "A", "subject": subject, "version": version}]


@pytest.fixture(scope="module")
def registry(binary, tmp_path_factory):
    server = Server(binary, tmp_path_factory.mktemp("schemas"), SCHEMAS).start()
    yield Registry(server)
    assert server.stop() == 0, server.log()


def test_versions_are_registered_found_and_listed(registry):
    first, path = registry.register("a/b c", V1), "/subjects/a%2Fb%20c"
    assert registry.register("a/b c", json.dumps(V1, indent=2)) == first
    assert registry.register("a-other", V1) == first
    second = registry.register("a/b c", V2)
    assert registry.get(f"{path}/versions/") == [1, 2]
    latest = registry.get(f"{path}/versions/-1?unknown=1")
    text = json.dumps(V2, separators=(",", ":"))
    assert (latest["id"], latest["version"], latest["schema"]) == (second, 2, text)
    assert latest["guid"] == str(uuid.UUID(bytes=hashlib.md5(text.encode()).digest()))
    assert registry.get(f"/schemas/guids/{latest['guid']}")["schema"] == text
    assert registry.get(f"/schemas/ids/{second}/schema") == V2
    assert registry.get(f"/schemas/ids/{first}/subjects") == ["a-other", "a/b c"]
    assert registry.get(f"/schemas/ids/{first}/versions?offset=1&limit=1") == [
        {"subject": "a/b c", "version": 1}
    ]
    assert registry.ok("POST", path, body(V1))["version"] == 1
    listed = registry.get("/schemas?subjectPrefix=a/&latestOnly=true")
    assert [each["id"] for each in listed] == [second]
    assert registry.error("POST", f"{path}/versions", body(record("A", c="int"))) == 409
    assert "at /c" in registry.message
    check = registry.ok("POST", f"/compatibility{path}/versions?verbose=True", body(V1))
    assert not check["is_compatible"] and "'long' cannot be read as 'int'" in check["messages"][0]
    assert registry.ok("POST", f"/compatibility{path}/versions/1", body(V1))["is_compatible"]


@pytest.mark.parametrize(
    ("method", "path", "value", "code"),
    [
        ("GET", "/associations/resources/-/t", None, 404),
        ("PATCH", "/subjects", None, 405),
        ("GET", "/subjects/none/versions", None, 40401),
        ("GET", "/subjects/none/versions/0", None, 42202),
        ("GET", "/schemas/ids/99999", None, 40403),
        ("GET", "/config/none", None, 40408),
        ("GET", "/mode/none", None, 40409),
        ("PUT", "/config", {"compatibility": "SIDEWAYS"}, 42203),
        ("PUT", "/config/s", {"compatibility": "NONE", "alias": "t"}, 42205),
        ("PUT", "/config/s", {"compatibilityPolicy": "LOGICAL"}, 42203),
        ("PUT", "/config/s", {"compatibility": "NONE", "validateFields": "maybe"}, 42203),
        ("PUT", "/mode", {"mode": "WRITEONLY"}, 42204),
        ("DELETE", "/mode?recursive=true", None, 42205),
        ("GET", "/schemas?ruleType=ENCRYPT", None, 42205),
        ("GET", "/contexts/.other/subjects", None, 404),
        ("POST", "/subjects/s/versions", body(V1, propagateSchemaTags=True), 42205),
        ("POST", "/subjects/s/versions", {"metadata": {}}, 42201),
        ("POST", "/subjects/s/versions", {}, 42201),
        ("POST", "/subjects/s/versions", body(USER, references=reference("none")), 42201),
        ("POST", "/subjects/s/versions", body(V1, id=77), 42205),
        ("POST", f"/subjects/{'s' * 256}/versions", body(V1), 42208),
        ("POST", "/subjects/:.context:s/versions", body(V1), 42208),
        ("POST", "/subjects/s/versions", body(V1, ruleSet={"domainRules": [{}]}), 42210),
    ],
)
def test_errors_have_the_codes_of_the_api(registry, method, path, value, code):
    assert registry.error(method, path, value) == code


def test_a_deletion_is_soft_first_and_respects_references(registry):
    used = registry.register("used", record("A", gone="int"))
    user = registry.register("user", USER, references=reference("used"))
    assert registry.get("/subjects/used/versions/1/referencedby") == [user]
    assert "gone" in registry.get(f"/schemas/ids/{user}?format=resolved")["schema"]
    assert registry.error("DELETE", "/subjects/used") == 42206
    assert registry.error("DELETE", "/subjects/user?permanent=true") == 40405
    assert registry.error("DELETE", "/subjects/user/versions/1?permanent=true") == 40407
    assert registry.ok("DELETE", "/subjects/user") == [1]
    assert registry.ok("DELETE", "/subjects/used/versions/latest") == 1
    assert "used" not in registry.get("/subjects")
    assert "used" in registry.get("/subjects?deleted=true")
    assert registry.get(f"/schemas/ids/{user}")["references"] == reference("used")
    assert registry.error("DELETE", "/subjects/used?permanent=true") == 42206
    assert registry.register("used", record("A", gone="int")) == used
    assert registry.get("/subjects/used/versions") == [2]
    registry.ok("DELETE", "/subjects/user?permanent=true")
    assert registry.error("GET", f"/schemas/ids/{user}") == 40403


def test_a_shared_file_is_reached_in_two_versions(registry):
    def register(name, content, **versions):
        imports = "".join(f'import "{path}";' for path in versions)
        references = [{"name": path, "subject": path, "version": n} for path, n in versions.items()]
        registry.register(
            name, f'syntax = "proto3"; {imports} {content}', "PROTOBUF", references=references
        )

    register("common", "message C {}")
    register("middle", "message M { C c = 1; }", common=1)
    register("common", "message C { int32 n = 1; }")
    register("top", "message T { M m = 1; C c = 2; }", middle=1, common=2)
    assert (
        run(
            registry.server, "produce", "top", "--schema", "top", data=b'{"c": {"n": 1}}'
        ).returncode
        == 0
    )


def test_levels_modes_and_normalization_act(registry):
    registry.ok("PUT", "/config/lv", {"compatibility": "none"})
    for schema in (record("A", a="string"), record("A"), record("A", a=("int", 0))):
        registry.register("lv", schema)
    again = body(record("A", a=("long", 0)))
    for level, passes in {"BACKWARD": 1, "BACKWARD_TRANSITIVE": 0, "FORWARD": 0, "FULL": 0}.items():
        registry.ok("PUT", "/config/lv", {"compatibility": level})
        assert registry.ok("POST", "/compatibility/subjects/lv/versions", again) == {
            "is_compatible": bool(passes)
        }, level
    assert registry.ok("DELETE", "/config/lv") == {"compatibilityLevel": "FULL"}
    assert registry.get("/config/lv?defaultToGlobal=true") == {"compatibilityLevel": "BACKWARD"}
    assert registry.error("PUT", "/mode/lv", {"mode": "IMPORT"}) == 42205
    registry.ok("PUT", "/mode/lv", {"mode": "READONLY"})
    assert registry.error("POST", "/subjects/lv/versions", again) == 42205
    assert registry.error("DELETE", "/subjects/lv") == 42205
    registry.ok("PUT", "/config/normal", {"normalize": True})
    schema_id = registry.register("normal", {"type": "string", "title": "t"}, "JSON")
    assert registry.get(f"/schemas/ids/{schema_id}")["schema"] == '{"title":"t","type":"string"}'


def test_an_empty_login_is_no_login(registry):
    for header in ("Basic Og==", "Basic ", "basic"):
        assert registry.call("GET", "/subjects", None, {"Authorization": header})[0] == 200
    assert registry.error("GET", "/subjects", None, {"Authorization": "Basic ?"}) == 40101
    assert Registry(registry.server, ":secret").error("GET", "/subjects") == 40101


def test_the_next_version_inherits_metadata(registry):
    def metadata():
        return registry.get("/subjects/owned/versions/latest").get("metadata")

    path, owned = "/subjects/owned/versions", {"properties": {"owner": "shop"}}
    bare = registry.register("owned", V1)
    assert registry.ok("POST", path, {"metadata": owned})["version"] == 2
    assert registry.register("owned", V1) == bare
    third = registry.register("owned", V2)
    assert metadata() == owned and registry.register("owned", V2) == third
    assert registry.register("owned", V2, metadata={}) != third and metadata() is None
    for _ in range(2):
        assert registry.ok("POST", path, body(V2 | {"doc": "5"}, version=5))["version"] == 5
    assert registry.ok("POST", path, body(V2, version=-1))["version"] == 6
    registry.register("owned", V2 | {"doc": "7"})
    assert metadata() == {"properties": {"confluent:version": "7"}}


def test_the_lenient_policy_lets_json_objects_gain_and_lose_properties(registry):
    def shape(closed=False, **types):
        properties = {name: {"type": kind} for name, kind in types.items()}
        return {"type": "object", "properties": properties, "additionalProperties": not closed}

    def verdicts():
        path = "/compatibility/subjects/policy/versions"
        changes = [shape(a="string", b="string"), shape(closed=True), shape(a="integer")]
        return [registry.ok("POST", path, body(new, "JSON"))["is_compatible"] for new in changes]

    registry.register("policy", shape(a="string"), "JSON")
    assert verdicts() == [False, False, False]
    lenient = {"compatibilityPolicy": "LENIENT"}
    assert registry.ok("PUT", "/config/policy", lenient) == lenient
    registry.ok("PUT", "/config/policy", {"compatibility": "FULL"})
    assert registry.get("/config/policy") == {"compatibilityLevel": "FULL", **lenient}
    assert verdicts() == [True, True, False]
    registry.ok("PUT", "/config/policy", {"compatibilityPolicy": None})
    assert verdicts() == [False, False, False]


def test_validate_fields_keeps_reserved_names_free(registry):
    path, reserved = "/subjects/fields/versions", {"properties": {"confluent:reserved": "b, c"}}
    registry.ok("PUT", "/config/fields", {"compatibility": "NONE", "validateFields": True})
    registry.register("fields", V1, metadata=reserved)
    users = [
        body(V2),
        body({"properties": {"b": {}}}, "JSON"),
        body('syntax = "proto3"; message M { int32 b = 1; }', "PROTOBUF"),
    ]
    for user in users:
        assert registry.error("POST", path, user) == 409 and "the field 'b'" in registry.message
    assert registry.error("POST", path, body('"int"', metadata={})) == 409
    assert registry.error("POST", path, body({"properties": {"$$a": {}}}, "JSON")) == 42201
    assert registry.ok("DELETE", "/config/fields")["validateFields"] is True
    registry.register("fields", V2)


def test_a_subject_can_spare_new_versions_the_stricter_checks(registry):
    legacy = body(record("A", b=("string", None)))
    assert registry.error("POST", "/subjects/legacy/versions", legacy) == 42201
    registry.ok("PUT", "/config/legacy", {"validateNewSchemas": False})
    schema_id = registry.ok("POST", "/subjects/legacy/versions", legacy)["id"]
    registry.ok("DELETE", "/config/legacy")
    assert registry.ok("POST", "/subjects/legacy/versions", legacy)["id"] == schema_id


def test_the_default_context_and_the_metadata_of_the_server(registry):
    schema_id = registry.ok("POST", "/contexts/./subjects/ctx/versions", body('"float"'))["id"]
    found = registry.get("/contexts/:.:/subjects/:.:ctx/versions/1")
    assert registry.get(f"/contexts/./schemas/ids/{schema_id}")["guid"] == found["guid"]
    assert registry.error("GET", f"/schemas/ids/{schema_id}?subject=:.other:ctx") == 40403
    ids = registry.get(f"/schemas/guids/{found['guid']}/ids")
    assert ids == [{"context": ".", "id": schema_id}]
    assert registry.get(f"/schemas/guids/{uuid.UUID(int=1)}/ids") == []
    assert (registry.get("/contexts"), registry.get("/contexts?contextPrefix=.a")) == (["."], [])
    registry.register("ctx", '"double"')
    registry.ok("DELETE", "/subjects/ctx/versions/1")
    assert registry.get("/subjects/ctx/versions?deletedAsNegative=true") == [-1, 2]
    kafka = AdminClient({"bootstrap.servers": registry.server.kafka}).list_topics(timeout=60)
    assert registry.get("/v1/metadata/id")["scope"]["clusters"]["kafka-cluster"] == kafka.cluster_id
    version = registry.get("/v1/metadata/version")["version"]
    assert version and version in registry.server.command("--version")
    assert registry.get("/v1/metadata/deployment") == {"attributes": []}


def test_equivalent_imported_versions_keep_their_ids(make_server):
    registry = Registry(make_server(SCHEMAS))
    schemas = {100: {"type": "object", "title": "y"}, 101: {"title": "y", "type": "object"}}
    registry.ok("PUT", "/mode", {"mode": "IMPORT"})
    for schema_id, schema in schemas.items():
        registry.register("twins", schema, "JSON", id=schema_id)
    registry.ok("PUT", "/mode", {"mode": "READWRITE"})
    for schema_id, schema in schemas.items():
        assert registry.ok("POST", "/subjects/twins", body(schema, "JSON"))["id"] == schema_id
        assert registry.register("twins", schema, "JSON") == schema_id


def test_a_floating_point_default_is_found_in_any_spelling(registry):
    first, same, other = (record("Price", amount=("double", value)) for value in (0, 0.0, 0.5))
    schema_id = registry.register("price", first)
    assert registry.ok("POST", "/subjects/price", body(same))["id"] == schema_id
    assert registry.error("POST", "/subjects/price", body(other)) == 40403


def test_large_and_remote_schemas_end_within_the_limits(registry):
    noise = random.Random(1).randbytes(500_000).hex()
    large = registry.register("large", {"type": "string", "doc": noise})
    assert noise in registry.get(f"/schemas/ids/{large}")["schema"]
    path = "/subjects/limits/versions"
    assert registry.error("POST", path, body({"type": "string", "doc": "x" * (1 << 20)})) == 42209
    assert registry.error("POST", path, body("[" * 50_000)) == 42201
    assert registry.error("POST", path, body("message A {" * 50_000, "PROTOBUF")) == 42201
    with socket.create_server(("127.0.0.1", 0)) as trap:
        remote = {"$ref": f"http://127.0.0.1:{trap.getsockname()[1]}/schema.json"}
        assert registry.error("POST", path, body(remote, "JSON")) == 42201
        trap.setblocking(False)
        with pytest.raises(BlockingIOError):
            trap.accept()


def test_a_held_feature_level_refuses_schemas(make_server):
    held = Registry(make_server({**SCHEMAS, "cluster.feature_level_max": 9}))
    assert held.error("POST", "/subjects/s/versions", body(V1)) == 42205
    assert "feature level 10" in held.message
    setting = "confluent.value.schema.validation=true"
    assert b"level 10" in run(held.server, "topic", "create", "t", "--set", setting).stderr


def test_a_foreign_page_changes_nothing(registry):
    path = "/subjects/foreign/versions"
    assert registry.error("POST", path, body(V1), {"Origin": "http://example.com"}) == 403
    assert registry.error("POST", path, body(V1), {"Content-Type": "text/plain"}) == 415
    assert registry.error("POST", path, body(V1), {"Host": "example.com"}) == 421
    assert registry.error("GET", "/subjects", None, {"Host": "example.com:8081"}) == 421
    assert registry.error("GET", path, None, {"Host": "cordwood.shop.svc:8081"}) == 40401


def test_subjects_have_the_rights_of_their_topics(make_server):
    server = make_server({**SCHEMAS, "auth.admins": "password:root"}, name="rights")
    local = {"CORDWOOD_SERVER": "", "CORDWOOD_DATA_DIR": str(server.data)}

    def command(*words, data=b""):
        result = run(server, *words, data=data, **local)
        assert result.returncode == 0, result.stderr
        return result.stdout.decode()

    for user in ("root", "shop", "nobody"):
        command("user", "add", user, data=b"secret-password")
    command("acl", "allow", "shop", "write", "--topic", "orders")
    root, shop, nobody = (
        Registry(server, f"{n}:secret-password") for n in ("root", "shop", "nobody")
    )
    hidden = root.register("hidden", V2)
    shared = root.register("shared", V1)
    root.register("orders-key", USER, references=reference("shared"))
    assert shop.register("orders-value", V1) == shared
    assert shop.get("/subjects") == ["orders-key", "orders-value"]
    assert shop.get("/subjects/shared/versions/1")["id"] == shared
    assert shop.get(f"/schemas/ids/{shared}/subjects") == ["orders-value"]
    assert (nobody.get("/subjects"), nobody.get("/schemas")) == ([], [])
    refused = [
        ("GET", f"/schemas/ids/{hidden}", None),
        ("GET", "/subjects/hidden/versions/1", None),
        ("GET", "/subjects/missing/versions", None),
        ("POST", "/subjects/hidden", body(V2)),
        ("POST", "/subjects/hidden/versions", body(V2)),
        ("POST", "/subjects/orders-key/versions", body(USER, references=reference("hidden"))),
        ("POST", "/subjects/orders-value/versions?force=true", body('"int"')),
        ("DELETE", "/subjects/orders-value", None),
        ("PUT", "/config/orders-value", {"compatibility": "NONE"}),
        ("PUT", "/config", {"compatibility": "NONE"}),
        ("PUT", "/mode/orders-value", {"mode": "READONLY"}),
    ]
    assert {shop.error(*request) for request in refused} == {40301}
    assert Registry(server).error("GET", "/subjects") == 40101
    assert Registry(server, ":").error("GET", "/subjects") == 40101
    assert Registry(server, "shop:wrong").error("GET", "/subjects") == 40101
    eventually(lambda: "register a schema in orders-value" in server.log(), what="the audit")


def test_an_interrupted_import_is_repeated(make_server):
    source, target = (Registry(make_server(SCHEMAS)) for _ in range(2))
    source.register("z-used", V1)
    source.register("z-used", V2, metadata={"properties": {"owner": "shop"}})
    user = source.register("a-user", USER, references=reference("z-used"))
    source.register("m/proto", 'syntax = "proto3"; message M { int32 a = 1; }', "PROTOBUF")
    source.ok("DELETE", "/subjects/z-used/versions/2")
    source.ok("PUT", "/config", {"compatibility": "FULL"})
    source.ok("PUT", "/config/a-user", {"compatibility": "NONE"})
    # The state after a first attempt that has copied one version.
    target.ok("PUT", "/mode", {"mode": "IMPORT"})
    first = source.get("/subjects/z-used/versions/1")
    target.ok("POST", "/subjects/z-used/versions", first)
    assert target.error("POST", "/subjects/new/versions", body(V2)) == 42205
    assert target.error("POST", "/subjects/new/versions", body(V2, id=first["id"])) == 42205
    for count in (3, 0, 0):
        result = run(target.server, "schema", "import", source.url, *["--finish"][: count == 0])
        assert f"imported {count} versions".encode() in result.stderr, result.stderr
    target.server.crash()
    target.server.start()
    for path in ("/schemas?deleted=true", "/config", "/config/a-user", "/mode"):
        assert target.get(path) == source.get(path)
    assert target.register("new", '"int"') == 5
    run(target.server, "produce", "copied", "--whole", data=framed(user, b"\x0e"))
    assert target.server.command("consume", "copied", "--decode") == '{"a":{"a":7}}\n'
    assert b"--force" in run(target.server, "schema", "import", source.url).stderr


def test_a_following_import_reports_a_version_number_that_the_source_reuses(make_server):
    source, target = (Registry(make_server(SCHEMAS)) for _ in range(2))
    command = [target.server.binary, "schema", "import", source.url, "--follow"]
    source.register("v", V1)
    with subprocess.Popen(
        command, env=target.server.client_environment(), stderr=subprocess.PIPE
    ) as follower:
        try:
            assert b"imported 1 version" in follower.stderr.readline()
            for query in ("", "?permanent=true"):
                source.ok("DELETE", f"/subjects/v{query}")
            source.register("v", V2)
            assert b"version 1 of v has the id 1, not 2" in follower.stderr.readline()
        finally:
            follower.kill()


def test_the_commands_name_the_place_of_a_mistake(registry, tmp_path):
    server, file = registry.server, tmp_path / "item.avsc"
    file.write_bytes(
        b'\xef\xbb\xbf{"type": "record", "name": "I",\r\n "fields": [{"name": "n", "type": "in"}]}'
    )
    assert b"line 2, column 35" in run(server, "schema", "add", "items-value", file).stderr
    file.write_text(json.dumps(record("I", n="int", tags={"type": "array", "items": "string"})))
    added = json.loads(server.command("schema", "add", "items-value", file, "-o", "json"))
    lines = b'{"n": 1, "tags": []}\n\n{"n": 2, "tags": ["a", 3]}\n'
    result = run(server, "produce", "items", "--schema", "items-value:1", data=lines)
    assert b"(line 3)" in result.stderr and b"at /tags/1: expected string, not 3" in result.stderr
    run(server, "produce", "items", "--whole", data=framed(added["id"], b"\x02\x02"))
    exported = server.command("consume", "items", "-o", "jsonl")
    good, cut = map(json.loads, exported.splitlines())
    assert good["value_decoded"] == {"n": 1, "tags": []} and "too early" in cut["value_error"]
    assert run(server, "produce", "again", "-i", "jsonl", data=exported.encode()).returncode == 0
    assert run(server, "consume", "again").stdout == run(server, "consume", "items").stdout
    assert "not decoded: the data ends" in server.command("consume", "items", "-o", "table")
    assert run(server, "schema", "show", "missing").returncode == 3


def test_the_guide(binary, tmp_path):
    page = (ROOT / "docs/guides/schemas.md").read_text()
    with Reader(page, binary, tmp_path, isolated=True) as reader:
        reader.finish()
        shown = reader.run("curl -s '127.0.0.1:8480/api/v1/topics/crates/records?decode=true'")
        assert json.loads(json.loads(shown)["decoded"][0]["value"]["json"])["item"] == "axe"
