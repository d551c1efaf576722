# SPDX-License-Identifier: Apache-2.0
"""A fetch reads little more than it returns, and nothing that another one has just read."""

import pathlib

from kafka_wire import Wire, batch, fetch, fetch_from, fetched, produce, produce_to

PARTITIONS = 32


def bytes_read(server):
    return int(pathlib.Path(f"/proc/{server.process.pid}/io").read_text().split()[1])


def test_a_full_response_ends_the_reads(make_server):
    server = make_server()
    server.command("topic", "create", "wide", "--partitions", PARTITIONS)
    sent = batch([bytes(50_000)])
    request = fetch_from("wide", range(PARTITIONS))
    request.max_bytes = 120_000
    costs = []
    with Wire(server) as wire:
        wire.ask(produce_to("wide", [sent] * PARTITIONS))
        # The server's background work may read during some of the fetches.
        for _ in range(5):
            before = bytes_read(server)
            rows = wire.ask(request).responses[0].partitions
            costs.append(bytes_read(server) - before)
            assert [len(row.records) for row in rows] == [len(sent)] * 2 + [0] * (PARTITIONS - 2)
    assert 2 * len(sent) <= min(costs) < 6 * len(sent)


def test_a_consumer_behind_another_one_gets_the_same_bytes_without_a_read(shared, topic):
    size = 200_000

    def read(wire, offset):
        before = bytes_read(shared)
        records = fetched(wire.ask(fetch(topic, offset, partition_most=size))).records
        return records, bytes_read(shared) - before

    with Wire(shared) as first, Wire(shared) as second:
        for value in (b"a", b"b"):
            first.ask(produce(topic, batch([value * size])))
        # A read is kept for about a second, which a busy machine can exceed.
        for _ in range(20):
            read(second, 0)
            own, _ = read(first, 1)
            others, cost = read(second, 1)
            assert b"b" * size in own and others == own
            if cost < size:
                return
    raise AssertionError("each consumer has read the store")
