# SPDX-License-Identifier: Apache-2.0
"""A server whose clock disagrees with the others dates records by theirs."""

import json
import struct
import sys
import time

import pytest

from batches import batch
from clients import ROOT, Client, logs, place, records
from cluster import SECONDS, Cluster
from kafka_wire import NONE, Wire, fetch, fetched, produce, produced
from server import Server, eventually
from test_admin import CHANGE, call
from transaction_wire import GROUPS, Transactor, lead, part

sys.path.append(str(ROOT / "Tests/Chaos"))

import clocks  # noqa: E402

DAY = 86_400
INVALID_TIMESTAMP = 32
WRONG = 3
TRANSACTOR = "dated"
TOPICS = {
    "appended": {"message_timestamp_type": "LogAppendTime"}, "created": {}, "marked": {}, "old": {},
    "limited": {"message_timestamp_before_max_ms": "1h", "message_timestamp_after_max_ms": "1h"}}


class ShiftedServer(Server):
    def _wrapper(self):
        return [*super()._wrapper(), *self.clock.wrapper()]


class ShiftedCluster(Cluster):
    server_kind = ShiftedServer


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    """Three servers, of which the last one leads all topics and coordinates the transactions."""
    directory = tmp_path_factory.mktemp("clocks")
    assert clocks.build(directory) is None
    cluster = ShiftedCluster(binary, directory)
    for number, server in cluster.servers.items():
        server.clock = clocks.Clock(directory / f"clock-{number}")
    try:
        client = Client(cluster.start().servers[1].channel())
        for name, settings in TOPICS.items():
            client.create(name, retention_ms="7d", **settings)
        client.create("single", retention_ms="7d", replicas=1)
        for name in TOPICS:
            lead(cluster, name, 0, WRONG)
        lead(cluster, "single", 0, WRONG, replicas=1)
        lead(cluster, GROUPS, part(TRANSACTOR), WRONG)
        yield cluster
    finally:
        cluster.kill()


def now(days=0):
    return int((time.time() + days * DAY) * 1000)


def is_present(timestamp):
    return abs(timestamp - now()) < 3_600_000


def stamps(server, topic, offset=0):
    """The latest timestamp of each batch and marker from an offset; fails if that is deleted."""
    with Wire(server) as wire:
        row = fetched(wire.ask(fetch(topic, offset)))
    assert row.error_code == NONE
    data, found = bytes(row.records), []
    while data:
        found.append(struct.unpack_from(">q", data, 35)[0])
        data = data[12 + struct.unpack_from(">i", data, 8)[0]:]
    return found


def append(server, topic, timestamp):
    with Wire(server) as wire:
        return produced(wire.ask(produce(topic, batch([b"x"], timestamp=timestamp)))).error_code


def append_without_timestamps(server, topic):
    """Appends three batches: by a gRPC call, a gRPC stream and HTTP."""
    client = Client(server.channel())
    client.produce(topic, [b"x"])
    request = logs.ProduceStreamRequest(
        partition=place(topic), records=[records.Record(value=b"x")])
    [answer] = client.log.ProduceStream(iter([request]), timeout=SECONDS)
    assert not answer.HasField("error")
    body = json.dumps({"partition": {"topic": topic}, "records": [{"value": "eA=="}]})
    assert call(server, "/api/v1/records", "POST", CHANGE, body)[0] == 200


def append_marker(server, topic):
    """Commits a transaction that the server coordinates."""
    with Wire(server) as wire:
        transactor = Transactor.started(wire, TRANSACTOR)
        transactor.write(topic, b"x")
        assert transactor.end(True) == NONE
        transactor.wait_for("CompleteCommit")


def wait_for_retention(server):
    """Returns once the server has deleted records for their age."""
    client = Client(server.channel())
    assert append(server, "old", now(-8)) == NONE
    end = client.end("old")
    eventually(lambda: client.offsets("old", earliest=logs.Earliest()).offset == end, SECONDS,
               "that retention deletes an old record")


def test_a_wrong_clock_dates_no_record_and_limits_no_timestamp(cluster):
    wrong = cluster.servers[WRONG]
    for days in (-30, 30):
        wrong.clock.shift(days * DAY)
        # Until the others have answered, a step forward may be the end of a suspension.
        client = Client(wrong.channel())
        eventually(lambda client=client: is_present(client.produce_encoded(
            "old", batch([b"x"], timestamp=now(-8))).append_time_ms), SECONDS, "the cluster's time")
        assert append(wrong, "appended", now(days)) == NONE
        for server in (wrong, cluster.servers[1]):
            append_without_timestamps(server, "created")
        assert append(wrong, "limited", now()) == NONE
        assert append(wrong, "limited", now(days)) == INVALID_TIMESTAMP
        append_marker(wrong, "marked")
        # The transaction's record is old, so its segment may be closed before the marker.
        [marker] = stamps(wrong, "marked", client.end("marked") - 1)
        assert is_present(marker)
    wrong.clock.shift(0)
    wait_for_retention(wrong)
    for topic, count in (("appended", 2), ("created", 12), ("limited", 2)):
        assert [is_present(stamp) for stamp in stamps(wrong, topic)] == [True] * count, topic


def first_append_time(server):
    """Starts a server, and appends to its only replica as soon as it takes a call."""
    client = Client(server.channel(initial_reconnect_backoff_ms=100, max_reconnect_backoff_ms=100))
    server.launch()
    request = logs.ProduceRequest(partition=place("single"), records=[records.Record(value=b"x")])
    offset = client.log.Produce(request, timeout=SECONDS, wait_for_ready=True).base_offset
    [message] = client.consume("single", offset)
    return message.records[0].timestamp_ms


@pytest.mark.parametrize("days", [30, -30])
def test_a_server_that_starts_with_a_wrong_clock_dates_no_record_by_it(cluster, days):
    wrong = cluster.servers[WRONG]
    wrong.kill()
    wrong.clock.shift(days * DAY)
    assert is_present(first_append_time(wrong))
    wrong.wait_until_ready()


def test_a_server_that_starts_alone_dates_no_record_before_its_last_run(cluster):
    cluster.kill()
    wrong = cluster.servers[WRONG]
    wrong.clock.shift(-30 * DAY)
    assert is_present(first_append_time(wrong))
