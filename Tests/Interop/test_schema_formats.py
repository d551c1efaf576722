# SPDX-License-Identifier: Apache-2.0
"""The three formats against other implementations: avro, fastavro, jsonschema and protoc."""

import base64
import decimal
import io
import json
import pathlib
import random
import subprocess
import sys

import avro.compatibility
import avro.schema
import fastavro
import jsonschema
import pytest
from confluent_kafka import Producer
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

from schemas import SCHEMAS, Registry, body, framed, record, run
from server import Server

ROOT = pathlib.Path(__file__).resolve().parents[2]
PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]


@pytest.fixture(scope="module")
def registry(binary, tmp_path_factory):
    server = Server(binary, tmp_path_factory.mktemp("formats"), SCHEMAS).start()
    yield Registry(server)
    assert server.stop() == 0, server.log()


def can_read(registry, subject, reader, kind):
    path = f"/compatibility/subjects/{subject}/versions/latest"
    return registry.ok("POST", path, body(reader, kind))["is_compatible"]


def decoded(server, topic, values):
    producer = Producer({"bootstrap.servers": server.kafka})
    for value in values:
        producer.produce(topic, value, partition=0)
    assert producer.flush(60) == 0
    result = run(server, "consume", topic, "--decode")
    assert not result.stderr
    return result.stdout.splitlines()


def encoded(server, topic, lines, *options):
    result = run(server, "produce", topic, *options, data=b"\n".join(lines))
    assert result.returncode == 0, result.stderr
    found = server.command("consume", topic, "-f", r"%v{hex}\n")
    return [bytes.fromhex(line) for line in found.split()]


# Avro


def avro_type(shape, variation, path="R"):
    """A type that follows `shape`, and deviates from it where `variation` says so."""
    seed = shape.random()
    draw = random.Random(variation.random() if variation.random() < 0.12 else seed)
    kind = draw.choice(["record"] if path == "R" else ["plain"] * 4 + ["enum", "fixed"])
    if 1 < len(path) < 4 and draw.random() < 0.5:
        kind = draw.choice(["record", "array", "map", "union"])

    def inner(step):
        return avro_type(random.Random(f"{seed}{step}"), variation, path + step)

    if kind == "record":
        fields = [{"name": name, "type": inner(name)} for name in "abc" if variation.random() > 0.1]
        for field in fields:
            if field["type"] == "string" or variation.random() < 0.3:
                value = avro_value(field["type"], random.Random(0), branches=1)
                text = json.dumps(value, default=lambda data: data.decode("latin-1"))
                field["default"] = json.loads(text)
        return {"type": "record", "name": path, "fields": fields}
    if kind == "union":
        branch = inner("u")
        return branch if isinstance(branch, list) or branch == "null" else ["null", branch]
    return {
        "plain": lambda: draw.choice(PRIMITIVES),
        "enum": lambda: {
            "type": "enum",
            "name": path,
            "symbols": list("XYZ"[: variation.randint(2, 3)]),
        },
        "fixed": lambda: {"type": "fixed", "name": path, "size": draw.randint(1, 2)},
        "array": lambda: {"type": "array", "items": inner("i")},
        "map": lambda: {"type": "map", "values": inner("v")},
    }[kind]()


def avro_value(schema, draw, branches=None):
    def inner(part):
        return avro_value(part, draw, branches)

    if isinstance(schema, list):
        return inner(draw.choice(schema[:branches]))
    count = range(draw.randint(0, 3))
    return {
        "null": lambda: None,
        "boolean": lambda: draw.random() < 0.5,
        "int": lambda: draw.randint(-(2**31), 2**31 - 1),
        "long": lambda: draw.choice([-(2**63), 2**63 - 1, 0, 300]),
        "float": lambda: draw.randint(-999, 999) / 4,
        "double": lambda: draw.uniform(-1e30, 1e30),
        "bytes": lambda: draw.randbytes(3),
        "string": lambda: draw.choice(["", 'a"\\\n\x00', "žlutý 🐎"]),
        "enum": lambda: draw.choice(schema["symbols"]),
        "fixed": lambda: draw.randbytes(schema["size"]),
        "array": lambda: [inner(schema["items"]) for _ in count],
        "map": lambda: {f"k{n}": inner(schema["values"]) for n in count},
        "record": lambda: {f["name"]: inner(f["type"]) for f in schema["fields"]},
    }[schema if isinstance(schema, str) else schema["type"]]()


def avro_bytes(schema, value):
    stream = io.BytesIO()
    fastavro.schemaless_writer(stream, schema, value)
    return stream.getvalue()


def test_generated_avro_pairs_get_the_verdict_of_the_reference(registry):
    checker, verdicts = avro.compatibility.ReaderWriterCompatibilityChecker, []
    for seed in range(40):
        writer, *readers = (
            avro_type(random.Random(seed), random.Random(f"{seed} {n}")) for n in range(9)
        )
        registry.register(f"avro-{seed}", writer)
        for reader in readers:
            pair = (avro.schema.parse(json.dumps(schema)) for schema in (reader, writer))
            verdicts.append(checker().get_compatibility(*pair).compatibility.value == "compatible")
            assert can_read(registry, f"avro-{seed}", reader, "AVRO") == verdicts[-1], (
                reader,
                writer,
            )
    assert 40 < sum(verdicts) < 280


def test_generated_avro_values_agree_with_fastavro(registry):
    draw = random.Random(1)
    parts = {f"f{n}": avro_type(random.Random(n), draw) for n in range(12)}
    schema = record("All", **{name: {**part, "namespace": name} for name, part in parts.items()})
    schema_id = registry.register("values-value", schema)
    values = [avro_value(schema, draw) for _ in range(50)]
    payloads = [framed(schema_id, avro_bytes(schema, value)) for value in values]
    lines = decoded(registry.server, "values", payloads)
    expected = json.dumps(values, default=lambda data: data.decode("latin-1"))
    assert [json.loads(line) for line in lines] == json.loads(expected)
    assert encoded(registry.server, "values-2", lines, "--schema", "values-value") == payloads


def test_decimals_are_numbers_and_only_ambiguous_unions_are_wrapped(registry):
    money = {"type": "bytes", "logicalType": "decimal", "precision": 40, "scale": 2}
    schema = record("U", plain=["null", "string"], either=["null", "int", "long"], money=money)
    schema_id = registry.register("unions-value", schema)
    amounts = ["0.00", "-0.01", "1.28", "-1.29", "12345678901234567890123456789012345678.90"]
    values = [{"plain": "x", "either": 2**40, "money": decimal.Decimal(text)} for text in amounts]
    payloads = [framed(schema_id, avro_bytes(schema, value)) for value in values]
    lines = decoded(registry.server, "unions", payloads)
    assert lines == [
        b'{"plain":"x","either":{"long":1099511627776},"money":%b}' % text.encode()
        for text in amounts
    ]
    assert encoded(registry.server, "unions-2", lines, "--schema", "unions-value") == payloads


def test_an_envelope_is_found_with_reordered_properties(registry):
    time = {"type": "long", "connect.version": 1, "connect.name": "io.debezium.time.Timestamp"}
    value = {**record("Value", at=time), "connect.name": "db.t.Value"}
    envelope = record("Envelope", before=(["null", value], None), after=(["null", "Value"], None))
    schema_id = registry.register(
        "db.t-value", {**envelope, "namespace": "my-db.t", "x": 1, "a": 2}
    )
    envelope["fields"][1]["type"][1] = "my-db.t.Value"
    printed = json.dumps({**envelope, "name": "my-db.t.Envelope", "x": 1, "a": 2}, sort_keys=True)
    assert registry.ok("POST", "/subjects/db.t-value", body(printed))["id"] == schema_id


def test_names_and_defaults_that_fail_in_java_are_refused_unless_stored(registry):
    registry.register("strict", record("R", a="int"))
    for number, field in enumerate([{"b": ("string", None)}, {"a-b": ("int", 0)}]):
        wrong = record("R", a="int", **field)
        for path in ("/subjects/strict/versions", "/compatibility/subjects/strict/versions/latest"):
            assert registry.error("POST", path, body(wrong)) == 42201
        subject = f"lenient-{number}"
        registry.ok("PUT", f"/mode/{subject}", {"mode": "IMPORT"})
        schema_id = registry.register(subject, wrong, id=9000 + number)
        registry.ok("PUT", f"/mode/{subject}", {"mode": "READWRITE"})
        assert registry.register(subject, wrong) == schema_id


# JSON Schema

SCALARS = [None, True, -1, 0, 1, 2, 4, 0.5, "", "a", "ab", "b"]
SAMPLES = [
    *SCALARS,
    *([value] * count for value in SCALARS for count in (0, 1, 2)),
    *({name: value} for name in "ab" for value in SCALARS),
    *({"a": value, "b": other} for value in SCALARS for other in (1, "a")),
    {},
]


def json_schema(draw, depth=0):
    def inner():
        return json_schema(draw, depth + 1)

    keywords = {
        "type": lambda: draw.choice(
            ["string", "number", "integer", "object", "array", ["null", "string"]]
        ),
        "enum": lambda: draw.sample(SCALARS, 3),
        "minimum": lambda: draw.randint(0, 1),
        "exclusiveMaximum": lambda: draw.randint(1, 4),
        "multipleOf": lambda: draw.choice([1, 2]),
        "maxLength": lambda: draw.randint(0, 2),
        "pattern": lambda: draw.choice(["^a", "b"]),
        "minItems": lambda: draw.randint(0, 2),
        "uniqueItems": lambda: True,
        "required": lambda: [draw.choice("ab")],
        "additionalProperties": lambda: False,
    }
    if depth < 2:
        keywords |= {
            "properties": lambda: {draw.choice("ab"): inner()},
            "patternProperties": lambda: {draw.choice(["^a", "."]): inner()},
            "items": inner,
            "not": inner,
            "if": inner,
            "then": inner,
            "else": inner,
            "contains": inner,
            "propertyNames": inner,
            "anyOf": lambda: [inner(), inner()],
            "allOf": lambda: [inner(), inner()],
        }
    return {name: keywords[name]() for name in draw.sample(sorted(keywords), draw.randint(1, 3))}


def test_a_compatible_json_schema_accepts_the_values_of_the_writer(registry):
    draw, accepted = random.Random(2), 0
    for number in range(40):
        writer = json_schema(draw)
        registry.register(f"json-{number}", writer, "JSON")
        valid = list(filter(jsonschema.Draft202012Validator(writer).is_valid, SAMPLES))
        assert can_read(registry, f"json-{number}", writer, "JSON"), writer
        for _ in range(8):
            reader = {key: value for key, value in writer.items() if draw.random() < 0.7}
            reader |= json_schema(draw) if draw.random() < 0.7 else {}
            if can_read(registry, f"json-{number}", reader, "JSON"):
                accepted += 1
                validator = jsonschema.Draft202012Validator(reader)
                assert all(map(validator.is_valid, valid)), (reader, writer)
    assert accepted > 60


# Protobuf

OPTIONS = """syntax = "proto2"; package opt; import "google/protobuf/descriptor.proto";
message Rule { optional sint32 min = 1; repeated string tags = 2; optional Kind kind = 3; }
enum Kind { PLAIN = 1; SECRET = 2; }
extend google.protobuf.FieldOptions { optional Rule rule = 50001; optional double weight = 50002; }
message Old {
  required bytes raw = 1 [default = "\\x00\\'\\377"];
  optional int32 hex = 2 [default = -0x10];
  optional Kind kind = 3 [default = SECRET];
  repeated int32 packed = 4 [packed = true];
  repeated group Part = 5 [deprecated = true] { optional int32 size = 1; }
  extensions 100 to max;
}"""
EDITION = """edition = "2024"; package ed; import option "options.proto";
option features.message_encoding = DELIMITED;
export message Tree {
  reserved old; local enum Kind { KIND_LEAF = 0; }
  int32 id = 1 [features.field_presence = LEGACY_REQUIRED, (opt.weight) = 2];
  repeated Tree children = 2; repeated Kind kinds = 3; map<string, Tree> named = 4;
  repeated int32 sizes = 5 [features.repeated_field_encoding = EXPANDED];
}"""
ACCOUNT = """syntax = "proto3"; message Account { map<string,string> labels = 1;
message Deposit {int64 cents = 1;} message Withdrawal {int64 cents = 1;} }"""
ORDER = """\ufeff// An order.\r\nsyntax = 'proto3';\r\npackage shop.v1;\r\n
import "options.proto"; import public "google/protobuf/timestamp.proto";
option java_package = "com." "shop";
/* Several
   lines. */
message Order {
  reserved 20 to 22, 30; reserved "old";
  message Line { sint64 count = 1; repeated fixed32 codes = 2; float share = 3; }
  map<string, Line> lines = 2;
  map<int32, bool> flags = 1;
  optional string note = 3 [(opt.rule).min = -1, (opt.rule).tags = "é", json_name = "remark"];
  oneof payment { bytes card = 4;
    State state = 5 [(opt.rule) = { kind: SECRET tags: ["a", "b"] }]; }
  google.protobuf
    .Timestamp at = 6 [deprecated = true, (opt.weight) = 1e-3];
  repeated uint64 big = 7;
  enum State { option allow_alias = true; NEW = 0; PAID = 1; DONE = 1; GONE = -1; }
}
service Orders { rpc Watch (Order) returns (stream Order) { option deprecated = true; } }"""


def compile_protos(folder, *names):
    """The descriptors of files and their imports, in one pool and by name."""
    target = folder / "set.bin"
    command = ["-m", "grpc_tools.protoc", "-I.", f"-o{target}", "--include_imports", *names]
    subprocess.run([sys.executable, *command], cwd=folder, check=True)
    files = descriptor_pb2.FileDescriptorSet.FromString(target.read_bytes()).file
    pool = descriptor_pool.DescriptorPool()
    for file in files:
        pool.Add(file)
    return pool, {file.name: file for file in files}


def comparable(pool, data):
    """A descriptor with its custom options, and without what only repeats the names."""
    kind = pool.FindMessageTypeByName("google.protobuf.FileDescriptorProto")
    for name in ("opt.rule", "opt.weight"):
        message_factory.GetMessageClass(pool.FindExtensionByName(name).containing_type)
    found = json_format.MessageToDict(message_factory.GetMessageClass(kind).FromString(data))

    def clean(node):
        if isinstance(node, list):
            return [clean(each) for each in node]
        if not isinstance(node, dict):
            return node
        return {
            key: clean(value)
            for key, value in node.items()
            if value != {} and (key != "jsonName" or value == "remark")
        }

    return clean({**found, "name": ""})


@pytest.fixture(scope="module")
def protos(registry, tmp_path_factory):
    """Registers files as text; returns their folder, pool, descriptors and requests."""
    folder = tmp_path_factory.mktemp("protos")
    texts = {"options.proto": OPTIONS, "order.proto": ORDER, "tree.proto": EDITION}
    for name in ("records", "remote", "log_service", "topic_service"):
        path = f"cordwood/v1/{name}.proto"
        texts[path] = (ROOT / "proto" / path).read_text()
    for name, text in texts.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    pool, files = compile_protos(folder, *texts)
    requests = {}
    for name in (name for name in files if name in texts):
        references = [
            {"name": path, "subject": path, "version": 1}
            for path in [*files[name].dependency, *files[name].option_dependency]
            if path in texts
        ]
        requests[name] = (
            registry.register(name, texts[name], "PROTOBUF", references=references),
            references,
        )
    return folder, pool, files, requests


def test_descriptors_and_printed_texts_agree_with_protoc(registry, protos):
    folder, pool, files, requests = protos
    for name, (schema_id, references) in requests.items():
        descriptor = files[name].SerializeToString()
        ours = base64.b64decode(
            registry.get(f"/schemas/ids/{schema_id}?format=serialized")["schema"]
        )
        assert comparable(pool, ours) == comparable(pool, descriptor), name
        request = body(base64.b64encode(descriptor).decode(), "PROTOBUF", references=references)
        subject = name.replace("/", "%2F")
        assert registry.ok("POST", f"/subjects/{subject}", request)["id"] == schema_id
        other = registry.ok(
            "POST", f"/subjects/{subject}.2/versions?normalize=true&format=serialized", request
        )
        normal = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(other["schema"]))
        assert [each.name for each in normal.message_type] == [
            each.name for each in files[name].message_type
        ]
        (folder / name).write_text(registry.get(f"/schemas/ids/{schema_id}")["schema"])
    _, printed = compile_protos(folder, *requests)
    for name in requests:
        again, first = (each[name].SerializeToString() for each in (printed, files))
        assert comparable(pool, again) == comparable(pool, first), name


def test_generated_protobuf_values_agree_with_the_library(registry, protos):
    _, pool, _, requests = protos
    order = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.v1.Order"))
    draw, messages = random.Random(3), []
    for _ in range(40):
        line = {"count": draw.randint(-(2**63), 2**63 - 1), "codes": [2**32 - 1, 0], "share": 0.1}
        parts = {
            "lines": {"": {}, "ü": line},
            "flags": {-1: True, 0: False},
            "note": draw.choice(["", "x\n"]),
            draw.choice(["card", "state"]): None,
            "big": [2**64 - 1, draw.randrange(300)],
        }
        parts |= (
            {"card": draw.randbytes(4)}
            if "card" in parts
            else {"state": draw.choice([0, 1, -1, 9])}
        )
        messages.append(order(**{name: parts[name] for name in parts if draw.random() < 0.7}))
    prefix = framed(requests["order.proto"][0], b"\0")
    lines = decoded(
        registry.server, "orders", [prefix + each.SerializeToString() for each in messages]
    )
    assert [json_format.Parse(line, order()) for line in lines] == messages
    again = encoded(registry.server, "orders-2", lines, "--schema", "order.proto")
    assert [order.FromString(each.removeprefix(prefix)) for each in again] == messages
    nested = encoded(
        registry.server,
        "lines",
        [b'{"count": -1}'],
        "--schema",
        "order.proto",
        "--message",
        "Order.Line",
    )
    assert nested == [prefix[:5] + bytes([4, 0, 0, 8, 1])]


def test_values_of_an_edition_agree_with_the_library(registry, protos):
    _, pool, _, requests = protos
    tree = message_factory.GetMessageClass(pool.FindMessageTypeByName("ed.Tree"))
    leaf = {"id": 0, "kinds": [0, 0], "sizes": [1, 2]}
    message = tree(id=1, children=[leaf, {"id": 2, "children": [leaf]}], named={"a": leaf})
    value = framed(requests["tree.proto"][0], b"\0" + message.SerializeToString())
    lines = decoded(registry.server, "trees", [value])
    assert [json_format.Parse(line, tree()) for line in lines] == [message]
    assert encoded(registry.server, "trees-2", lines, "--schema", "tree.proto") == [value]


def test_a_descriptor_is_the_same_as_a_text_only_with_its_message_indexes(registry, tmp_path):
    (tmp_path / "account.proto").write_text(ACCOUNT)
    file = compile_protos(tmp_path, "account.proto")[1]["account.proto"]
    descriptor = body(base64.b64encode(file.SerializeToString()).decode(), "PROTOBUF")
    text_id = registry.register("account", ACCOUNT, "PROTOBUF")
    assert registry.error("POST", "/subjects/account", descriptor) == 40403
    assert registry.ok("POST", "/subjects/account?normalize=true", descriptor)["id"] == text_id
    own_id = registry.ok("POST", "/subjects/account/versions?normalize=true", descriptor)["id"]
    assert own_id != text_id
    assert registry.ok("POST", "/subjects/account?normalize=true", descriptor)["id"] == own_id
    # Java's serializer sends this text, and skips the entry when it normalizes.
    spelled = body(registry.get(f"/schemas/ids/{own_id}")["schema"], "PROTOBUF")
    for path in ("/subjects/account", "/subjects/account/versions"):
        assert registry.ok("POST", path, spelled)["id"] == own_id
        assert registry.ok("POST", f"{path}?normalize=true", spelled)["id"] == text_id


def test_a_file_may_be_reached_through_two_subjects(registry):
    def register(subject, text, **imports):
        references = [{"name": path, "subject": at, "version": 1} for path, at in imports.items()]
        lines = "".join(f'import "{path}";' for path in [*imports, "validate/validate.proto"])
        text = f'syntax = "proto3"; package db-1.inv; {lines} {text}'
        return registry.register(subject, text, "PROTOBUF", references=references)

    for subject in ("money-1", "money-2"):
        register(subject, "message Money { int32 cents = 1 [(validate.rules).int32.gt = 0]; }")
    register("item", "message Item { Money price = 1; }", money="money-1")
    text = "message Cart { Item item = 1; .db-1.inv.Money sum = 2; }"
    schema_id = register("cart", text, item="item", money="money-2")
    value = framed(schema_id, bytes([0, 0x12, 2, 8, 5]))
    assert decoded(registry.server, "carts", [value]) == [b'{"sum":{"cents":5}}']
