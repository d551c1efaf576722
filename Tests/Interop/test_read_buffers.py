# SPDX-License-Identifier: Apache-2.0
"""Large fetches get their own records although buffers are reused."""

from kafka_wire import NONE, Wire, batch, fetch_from, produce_to
from memory import wait_until_released

PARTITIONS = range(16)
# Each fetch finds more than it may take, so that its reads have the same sizes.
BATCH_COUNT = 30


def check(response, sent, order):
    rows = response.responses[0].partitions
    assert [(row.partition_index, row.error_code) for row in rows] == [(n, NONE) for n in order]
    for row in rows:
        own, found = sent[row.partition_index], bytes(row.records)
        batches = [found[start:start + len(own)] for start in range(0, len(found), len(own))]
        assert len(batches) > 1
        # The server sets the offset and the leader's epoch, which end at byte 16.
        assert [(int.from_bytes(each[:8]), each[16:] == own[16:]) for each in batches] == [
            (offset, True) for offset in range(len(batches))]


def test_a_stalled_consumer_gets_its_own_records_beside_others(make_server):
    server = make_server()
    server.command("topic", "create", "history", "--partitions", len(PARTITIONS))
    sent = [batch([bytes([number]) * 40_000]) for number in PARTITIONS]
    with Wire(server) as stalled, Wire(server) as busy:
        for _ in range(BATCH_COUNT):
            busy.ask(produce_to("history", sent))
        # The sockets take only a part of this response.
        request = fetch_from("history", PARTITIONS)
        stalled.send(request)
        for turn in range(1, 6):
            order = [*PARTITIONS[turn:], *PARTITIONS[:turn]]
            check(busy.ask(fetch_from("history", order)), sent, order)
        check(stalled.receive(request), sent, PARTITIONS)
        wait_until_released([server])
