# SPDX-License-Identifier: Apache-2.0
"""Java's Avro and Protobuf serializers against the schema registry of three servers."""

import base64
import json
import subprocess

from application import SECONDS
from installation import PROGRAMS, protobuf_classpath, schema_jars
from schemas import Registry, body, framed, record
from test_schema_formats import ACCOUNT, compile_protos, decoded


def test_the_avro_serializer_registers_evolves_and_reads(cluster, java):
    first, second, third = cluster.servers.values()
    checks = [f"--set=confluent.{side}.schema.validation=true" for side in ("key", "value")]
    first.command("topic", "create", "orders", *checks)
    schemas = [
        record("shop.Order", item="string"),
        record("shop.Order", item="string", count=("int", 1)),
        record("shop.Order", item="string", count=("string", "one")),
    ]
    java[java.index("-cp") + 1] += f":{schema_jars()}/*"
    urls = [Registry(second).url, Registry(third).url]
    command = [
        *java,
        PROGRAMS / "Schemas.java",
        cluster.kafka,
        "orders",
        *urls,
        *map(json.dumps, schemas),
    ]
    result = subprocess.run(
        command, capture_output=True, text=True, timeout=2 * SECONDS, check=False
    )
    assert result.stdout.splitlines() == [
        "refused",
        'k0 {"item": "axe"}',
        'k1 {"item": "axe", "count": 1}',
    ], result.stderr
    assert first.command("consume", "orders", "--decode", "-f", r"%k %v\n").splitlines() == [
        '"k0" {"item":"axe"}',
        '"k1" {"item":"axe","count":1}',
    ]


def test_a_deposit_is_read_as_a_deposit_however_it_was_registered(cluster, java, directory):
    server = next(iter(cluster.servers.values()))
    registry = Registry(server)
    others = {
        "group.proto": "message B { optional group G = 1 {} message Deposit {} }",
        "edition.proto": 'edition = "2023"; message A { message G {} message Deposit {} }',
    }
    texts = {"account.proto": ACCOUNT, **others}
    for name, text in texts.items():
        (directory / name).write_text(text)
    _, files = compile_protos(directory, *texts)
    records = []
    for name in texts:
        # As Python's serializer does it, which counts map entries and groups.
        descriptor = base64.b64encode(files[name].SerializeToString()).decode()
        path = f"/subjects/{name}/versions?normalize=true"
        schema_id = registry.ok("POST", path, body(descriptor, "PROTOBUF"))["id"]
        records.append("=" + framed(schema_id, bytes([4, 0, 2])).hex())
    ways = ["", ",normalize", ",normalize,lookup", ",latest", ",parsed", ",parsed,normalize,lookup"]
    for number in range(len(ways)):
        registry.register(f"t{number}-value", ACCOUNT, "PROTOBUF")
    registry.ok("PUT", "/config/set-value", {"normalize": True})
    cases = [f"t{number}{way}" for number, way in enumerate(ways)] + ["new,normalize", "set"]
    java[java.index("-cp") + 1] += f":{schema_jars()}/*:{protobuf_classpath()}"
    command = [*java, PROGRAMS / "Messages.java", registry.url, directory, "t3,lookup"]
    result = subprocess.run(
        command + cases + records, capture_output=True, text=True, timeout=2 * SECONDS, check=False
    )
    assert result.returncode == 0, result.stderr
    refusal, *lines = result.stdout.splitlines()
    # Without normalizing, Java counts the entry, which the registered text does not have.
    assert "40403" in refusal
    assert [line.split()[1] for line in lines] == ["Deposit"] * len(cases + records), lines
    values = [bytes.fromhex(line.split()[0]) for line in lines[: len(cases)]]
    assert decoded(server, "deposits", values) == [b'{"cents":5}'] * len(cases)
