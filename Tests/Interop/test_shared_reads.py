# SPDX-License-Identifier: Apache-2.0
"""Kafka consumers that are near each other in a partition share the server's reads."""

import pathlib
import re

from kafka_wire import NONE, Wire, batch, fetch, fetched, produce, produced

SIZE = 200_000
# A read is kept for about a second, which a busy machine can exceed.
ATTEMPTS = 20


def bytes_read(server):
    counters = pathlib.Path(f"/proc/{server.process.pid}/io").read_text()
    return int(re.search(r"rchar: (\d+)", counters)[1])


def test_the_second_consumer_gets_the_same_bytes_without_a_read(shared, topic):
    def read(wire, offset):
        before = bytes_read(shared)
        records = fetched(wire.ask(fetch(topic, offset, partition_most=SIZE))).records
        return records, bytes_read(shared) - before

    with Wire(shared) as first, Wire(shared) as second:
        for value in (b"a", b"b"):
            assert produced(first.ask(produce(topic, batch([value * SIZE])))).error_code == NONE
        for _ in range(ATTEMPTS):
            read(second, 0)
            own, _ = read(first, 1)
            others, size = read(second, 1)
            assert b"b" * SIZE in own and others == own
            if size < SIZE:
                return
    raise AssertionError("each consumer has read the store")
