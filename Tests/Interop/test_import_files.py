# SPDX-License-Identifier: Apache-2.0
"""Imports of what other tools write, read back by other tools."""

import datetime
import io
import json
import subprocess

import fastavro
import pytest

from schemas import SCHEMAS, run
from server import Server

PAYMENT = {
    "type": "record",
    "name": "Payment",
    "fields": [
        {"name": "id", "type": "long"},
        {"name": "day", "type": {"type": "int", "logicalType": "date"}},
        {"name": "at", "type": ["null", {"type": "long", "logicalType": "timestamp-micros"}]},
        {"name": "paid", "type": "boolean"},
    ],
}


@pytest.fixture(scope="module")
def server(binary, tmp_path_factory):
    started = Server(binary, tmp_path_factory.mktemp("imports"), SCHEMAS).start()
    yield started
    assert started.stop() == 0, started.log()


def produce(server, *arguments, data):
    result = run(server, "produce", *arguments, data=data)
    assert result.returncode == 0, result.stderr
    return result.stderr.decode()


def test_the_json_of_kcat_is_copied_exactly(server):
    records = [
        {
            "key": "k",
            "value": "é\n",
            "headers": [{"name": "h", "value": "1"}, {"name": "h", "value": None}],
        },
        {"key_base64": "/wA=", "value_base64": "AAAAAAHDqf8="},
        {"key": "k", "value": None},
        {"value": ""},
    ]
    produce(server, "original", "-i", "json", data=json.dumps(records, indent=2).encode())
    dump = subprocess.run(
        ["kcat", "-b", server.kafka, "-C", "-e", "-J", "-t", "original"],
        capture_output=True,
        check=True,
        timeout=60,
    ).stdout
    produce(server, "copy", "-i", "jsonl", data=dump)
    original, copy = (
        json.loads(server.command("consume", topic, "-o", "json")) for topic in ["original", "copy"]
    )
    assert len(copy) == 4 and [{**item, "topic": "original"} for item in copy] == original


def test_a_table_of_pandas_is_encoded_and_raw_text_gets_a_note(server, tmp_path):
    (tmp_path / "payment.avsc").write_text(json.dumps(PAYMENT))
    server.command("schema", "add", "payments-value", tmp_path / "payment.avsc")
    table = (
        b",id,day,at,paid\n"
        b"0,1001.0,2026-01-31,2026-01-31 11:00:00.000250+01:00,True\n"
        b"1,1002.0,2026-02-01,,False\n"
    )
    said = produce(
        server,
        "payments",
        "-i",
        "csv",
        "--omit-columns",
        "index",
        "--schema",
        "payments-value",
        data=table,
    )
    assert "columns: 'id', 'day', 'at', 'paid'" in said and "note:" not in said
    values = server.command("consume", "payments", "-f", r"%v{hex}\n").split()
    assert [
        fastavro.schemaless_reader(io.BytesIO(bytes.fromhex(value)[5:]), PAYMENT)
        for value in values
    ] == [
        {
            "id": 1001,
            "day": datetime.date(2026, 1, 31),
            "paid": True,
            "at": datetime.datetime(2026, 1, 31, 10, 0, 0, 250, datetime.UTC),
        },
        {"id": 1002, "day": datetime.date(2026, 2, 1), "at": None, "paid": False},
    ]

    assert "note:" not in produce(server, "payments", "-f", "%v{hex}", data=values[0].encode())
    assert "note:" not in produce(server, "payment", data=b"{}\n")
    assert produce(server, "payments", data=b"{}\n{}\n").count("add --schema payments-value") == 1
