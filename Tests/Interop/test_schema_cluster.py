# SPDX-License-Identifier: Apache-2.0
"""The schema registry on three servers, with confluent-kafka's serializers."""

import concurrent.futures
import contextlib
import json
import random
import signal
import time

import pytest
from confluent_kafka import KafkaError, Producer
from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    header_schema_id_serializer,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import message_factory

from cluster import SECONDS, Cluster
from schemas import SCHEMAS, Registry, body, framed, record, run
from server import eventually
from test_schema_formats import OPTIONS, ORDER, compile_protos


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    cluster = Cluster(binary, tmp_path_factory.mktemp("cluster"))
    for server in cluster.servers.values():
        server.settings |= SCHEMAS
    try:
        cluster.start()
        cluster.servers[1].command("cluster", "status", "--wait", within=2 * SECONDS)
        yield cluster
    finally:
        cluster.kill()


@pytest.fixture
def registries(cluster):
    return [Registry(server) for server in cluster.servers.values()]


def send(cluster, topic, records, **settings):
    """The errors of records, which are the arguments of `produce`."""
    errors = []
    producer = Producer({"bootstrap.servers": cluster.kafka, "linger.ms": 200, **settings})
    producer.list_topics(topic, SECONDS)
    for each in records:
        producer.produce(
            topic, partition=0, on_delivery=lambda error, _: errors.append(error), **each
        )
    assert producer.flush(SECONDS) == 0
    return [error and error.code() for error in errors]


def avro_case(client, _):
    client.register_schema("part", Schema(json.dumps(record("p.Part", n="int")), "AVRO"))
    text = json.dumps(record("Whole", part="p.Part", note=["null", "string"]))
    schema, value = (
        Schema(text, "AVRO", [SchemaReference("p.Part", "part", 1)]),
        {"part": {"n": 1}, "note": "élan"},
    )
    return lambda conf: AvroSerializer(client, schema, conf=conf), AvroDeserializer, value, value


def json_case(client, _):
    part = {"$defs": {"n": {"type": "integer"}}, "properties": {"n": {"$ref": "#/$defs/n"}}}
    client.register_schema("part.json", Schema(json.dumps(part), "JSON"))
    text = json.dumps(
        {"title": "Whole", "type": "object", "properties": {"part": {"$ref": "part.json"}}}
    )
    schema, value = (
        Schema(text, "JSON", [SchemaReference("part.json", "part.json", 1)]),
        {"part": {"n": 1}},
    )
    return (
        lambda conf: JSONSerializer(schema, client, conf=conf),
        lambda reader: JSONDeserializer(None, schema_registry_client=reader),
        value,
        value,
    )


def protobuf_case(client, folder):
    (folder / "options.proto").write_text(OPTIONS)
    # A nested message after a map.
    text = ORDER.replace("message Line", "map<bool, bool> first = 8; message Line")
    (folder / "order.proto").write_text(text)
    pool, _ = compile_protos(folder, "order.proto")
    line = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.v1.Order.Line"))
    return (
        lambda conf: ProtobufSerializer(line, client, conf),
        lambda reader: ProtobufDeserializer(line, {}, reader),
        line(count=-5, codes=[7]),
        {"count": -5, "codes": [7]},
    )


@pytest.mark.parametrize("case", [avro_case, json_case, protobuf_case])
def test_serializers_write_at_one_server_and_read_at_another(cluster, registries, case, tmp_path):
    writer, reader = (SchemaRegistryClient({"url": each.url}) for each in registries[1:])
    serializer, deserializer, value, shown = case(writer, tmp_path)
    topic, records = case.__name__, []
    cluster.servers[1].command(
        "topic", "create", topic, "--set", "confluent.value.schema.validation=true"
    )
    for conf in ({}, {"schema.id.serializer": header_schema_id_serializer}):
        context = SerializationContext(topic, MessageField.VALUE, [])
        records.append({"value": serializer(conf)(value, context), "headers": context.headers})
        for client in (reader, writer):
            assert deserializer(client)(records[-1]["value"], context) == value
    assert records[1]["headers"][0][0] == "__value_schema_id"
    assert send(cluster, topic, records) == [None, None]
    printed = cluster.servers[1].command("consume", topic, "--decode")
    assert [json.loads(line) for line in printed.splitlines()] == [shown, shown]


def test_of_conflicting_versions_one_wins_and_equal_schemas_get_one_id(registries):
    def register(registry, subject, schema):
        return registry.call("POST", f"/subjects/{subject}/versions", body(schema))

    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        for number in range(5):
            rivals = [record("A", a=kind) for kind in ("int", "string", "boolean")]
            results = pool.map(register, registries, [f"race-{number}"] * 3, rivals)
            assert sorted(status for status, _ in results) == [200, 409, 409]
            subjects = [f"equal-{number}-{n}" for n in range(3)]
            results = pool.map(register, registries, subjects, [record(f"E{number}")] * 3)
            assert len({answer["id"] for _, answer in results}) == 1


def test_validation_accepts_a_new_id_and_refuses_a_foreign_one(cluster, registries):
    first = cluster.servers[1]
    first.command("topic", "create", "checked", "--set", "confluent.value.schema.validation=true")
    elsewhere = registries[cluster.leader("checked") % 3]
    own = {"value": framed(elsewhere.register("checked-value", '"int"'), b"\x02")}
    assert send(cluster, "checked", [own, {"value": None, "key": b"k"}]) == [None, None]
    foreign = {"value": framed(elsewhere.register("checked-Other", '"long"'), b"\x02")}
    for bad in (foreign, {"value": framed(99_999, b"")}, {"value": b"plain"}):
        errors = send(cluster, "checked", [own] * 20 + [bad], **{"compression.type": "gzip"})
        assert errors[-1] == KafkaError.INVALID_RECORD
    refusal = run(first, "produce", "checked", "--whole", data=foreign["value"])
    assert b"not registered for this topic" in refusal.stderr
    strategy = "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy"
    first.command(
        "topic", "config", "checked", "--set", f"confluent.value.subject.name.strategy={strategy}"
    )
    assert send(cluster, "checked", [foreign]) == [None]


def test_a_server_that_is_cut_off_serves_what_it_knows(cluster, registries):
    schema_id = registries[0].register("known", '"double"')
    assert registries[2].get(f"/schemas/ids/{schema_id}")["schema"] == '"double"'
    with contextlib.ExitStack() as stack:
        for number in (1, 2):
            cluster.servers[number].process.send_signal(signal.SIGSTOP)
            stack.callback(cluster.servers[number].process.send_signal, signal.SIGCONT)
        assert registries[2].error("GET", f"/schemas/ids/{schema_id + 1}") == 50301
        assert registries[2].get(f"/schemas/ids/{schema_id}")["schema"] == '"double"'
        assert registries[2].get("/subjects/known/versions/latest")["id"] == schema_id
        for path in ("/subjects/known", "/subjects/known/versions"):
            began = time.monotonic()
            assert registries[2].ok("POST", path, body('"double"'))["id"] == schema_id
            # The version may have been deleted, so it has waited for the controller first.
            assert time.monotonic() - began > 0.8
        check = "/compatibility/subjects/unseen/versions/latest"
        assert registries[2].error("POST", check, body('"int"')) == 50301
    eventually(
        lambda: registries[2].error("GET", f"/schemas/ids/{schema_id + 1}") == 40403, SECONDS
    )


def test_nothing_returns_and_no_id_is_reused_after_a_recovery(cluster, registries):
    """The last test: it destroys two servers."""
    survivor, last = cluster.servers[3], registries[2]
    [first_segment] = (survivor.data / "meta").glob("*.store")
    gone = registries[0].register("gone", record("Gone"))
    for query in ("", "?permanent=true"):
        registries[1].ok("DELETE", f"/subjects/gone{query}")
    registries[0].ok("PUT", "/config/odd", {"validateFields": True})
    registries[0].ok("PUT", "/mode/odd", {"mode": "IMPORT"})
    odd = registries[0].register("odd", "message {", "PROTOBUF", id=gone + 1)
    # Schemas of the largest size make the metadata log long enough for a snapshot.
    for number, registry in enumerate(registries):
        noise = random.Random(number).randbytes(500_000).hex()
        highest = registry.register(f"large-{number}", {"type": "string", "doc": noise})
    eventually(lambda: not first_segment.exists(), SECONDS)
    before = last.get("/schemas?deleted=true")
    assert noise in json.dumps(before)
    cluster.kill()
    survivor.start()
    survivor.command("cluster", "recover", "1", "2", "--yes", within=2 * SECONDS)
    assert last.get("/schemas?deleted=true") == before
    assert last.error("GET", f"/schemas/ids/{gone}") == 40403
    assert last.get(f"/schemas/ids/{odd}")["schema"] == "message {"
    assert last.get("/config/odd")["validateFields"] is True
    assert last.register("gone", record("Gone")) == highest + 10_001
