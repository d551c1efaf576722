# SPDX-License-Identifier: Apache-2.0
"""A server's memory does not grow with the bytes, segments and transactions that it has seen."""

import dataclasses
import shutil
import statistics
import struct
import time

import pytest

from clients import Client
from kafka_wire import NONE, Wire, batch, fetch_from, list_offsets, listed, produce_to
from memory import LIMIT, MIB, SCALE, anonymous_bytes, limited
from server import eventually
from transaction_wire import Transactor, aborted

# Each batch gets an index entry.
BATCH = batch([bytes(4096)])
# The most that a segment has besides its batch: its header, its term history and two frame headers.
SEGMENT_OVERHEAD = 500
EARLIEST = -2


@dataclasses.dataclass
class Plan:
    """The load. Each round writes one batch to every partition of a topic."""

    # Of each topic: "busy" fills its active segments, and "rolled" has a segment for each batch.
    partitions: int
    # The segments that retention keeps in each partition of "rolled".
    segments: int
    # Each quarter has so many steps, each with a transaction and some rounds of "busy".
    steps: int
    rounds: int
    settings: dict
    # Growth that counts as none: a tenth of a small server is less than its heap keeps unused.
    noise: int


# The server returns unused memory sooner with a lower limit.
GATE = Plan(partitions=24, segments=4, steps=10, rounds=100, settings={"memory.limit": 64 * MIB},
            noise=3 * MIB)
# 20 GiB and 50,000 segments.
SOAK = Plan(partitions=500, segments=100, steps=100, rounds=26, settings={}, noise=0)


class Writer:
    """Sends one encoded request again and again, which costs the test almost no time."""

    def __init__(self, topic, partitions):
        self.topic, self.partitions, self.count = topic, partitions, 0
        request = produce_to(topic, [BATCH] * partitions, version=3)
        request.with_header(1, "aging")
        body = bytes(request.encode(header=True))
        self.request = struct.pack(">i", len(body)) + body

    def write(self, wire, rounds, in_flight=1):
        for number in range(rounds + in_flight - 1):
            if number < rounds:
                wire.send_bytes(self.request)
            if number >= in_flight - 1:
                self.check(wire.receive_bytes())

    def check(self, response):
        rows = struct.iter_unpack(">ihqq", response[14 + len(self.topic):-4])
        assert [row[1:3] for row in rows] == [(NONE, self.count)] * self.partitions
        self.count += 1

    def read(self, wire, offset):
        """Fetches the batch at an offset from every partition."""
        request = fetch_from(self.topic, range(self.partitions))
        for place in request.topics[0].partitions:
            place.fetch_offset, place.partition_max_bytes = offset, len(BATCH)
        rows = wire.ask(request).responses[0].partitions
        assert [(row.error_code, bytes(row.records[:8])) for row in rows] == [
            (NONE, struct.pack(">q", offset))] * self.partitions


def age(server, plan, busy, rolled):
    """Runs the load of a quarter; returns the median of the server's memory."""
    samples = []
    with Wire(server) as wire:
        transactor = Transactor.started(wire, "aging", is_v2=True)
        for step in range(plan.steps):
            busy.write(wire, plan.rounds, in_flight=2)
            if step % 10 == 0:
                rolled.write(wire, 1)
            transactor.write("transactions", b"x")
            assert transactor.end(commits=step % 2 == 0) == NONE
            samples.append(anonymous_bytes(server))
    return statistics.median(samples)


def read_old_records(server, segments, busy, rolled):
    """Reads the latest segments of "rolled", and positions all over "busy"."""
    with Wire(server) as wire:
        for offset in range(rolled.count - segments, rolled.count):
            rolled.read(wire, offset)
        for offset in range(0, busy.count, busy.count // 8):
            busy.read(wire, offset)
        assert aborted(wire, "transactions", 0)


def start_of(server, topic):
    with Wire(server) as wire:
        return listed(wire.ask(list_offsets(topic, EARLIEST))).offset


@pytest.fixture
def directory(tmp_path):
    """Pytest would keep the gigabytes for several runs."""
    yield tmp_path
    shutil.rmtree(tmp_path / "data", ignore_errors=True)


@pytest.mark.parametrize("plan", [pytest.param(GATE, id="gate") if SCALE == 1
                                  else pytest.param(SOAK, id="soak")])
def test_memory_stays_level_while_a_server_ages(binary, directory, plan):
    busy, rolled = Writer("busy", plan.partitions), Writer("rolled", plan.partitions)
    began = time.monotonic()
    with limited(binary, directory, 1, **plan.settings) as [server]:
        client = Client(server.channel())
        client.create("transactions")
        client.create("busy", plan.partitions)
        client.create("rolled", plan.partitions, segment_ms=1,
                      retention_bytes=plan.segments * (len(BATCH) + SEGMENT_OVERHEAD))
        with Wire(server) as wire:
            for _ in range(plan.segments + 2):
                rolled.write(wire, 1)
                time.sleep(0.002)
        quarters = [age(server, plan, busy, rolled)]
        # A later restart would hide what grows while a server runs.
        assert server.stop() == 0
        server.start()
        # The first reads allocate the buffers of the reader threads.
        read_old_records(server, 1, busy, rolled)
        quarters += [age(server, plan, busy, rolled) for _ in range(2)]
        read_old_records(server, plan.segments, busy, rolled)
        quarters.append(age(server, plan, busy, rolled))
        eventually(lambda: start_of(server, "rolled") > 0, what="that retention removes segments")
        server.kill()
        killed = time.monotonic()
        # The recovery opens every segment and scans up to 1 GiB, with a small page cache.
        server.start(within=900)
        print(f"start after a kill: {time.monotonic() - killed:.0f} s")
        read_old_records(server, plan.segments, busy, rolled)

        segments = sum(1 for _ in server.data.glob("partitions/*/*.store"))
        written = (busy.count + rolled.count) * plan.partitions * len(BATCH)
        print(f"{2 * plan.partitions} partitions, {written / (1 << 30):.1f} GiB written, "
              f"{segments} segments, {time.monotonic() - began:.0f} s,",
              "in a cgroup" if server.cgroup else "without a cgroup")
        print("median memory in MiB by quarter:", [round(size / MIB, 1) for size in quarters])
        assert segments >= plan.segments * plan.partitions
        assert quarters[3] - quarters[1] <= max(quarters[1] / 10, plan.noise)
        # The heap may keep this much of what the recovery has freed.
        eventually(lambda: anonymous_bytes(server) <= 1.1 * quarters[1] + LIMIT / 32,
                   what="that the restarted server is as small")
        print(f"after a kill and a start: {anonymous_bytes(server) / MIB:.1f} MiB")
