# SPDX-License-Identifier: Apache-2.0
"""Java's Avro serializer against the schema registry of three servers."""

import json
import subprocess

from application import SECONDS
from installation import PROGRAMS, schema_jars
from schemas import Registry, record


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
