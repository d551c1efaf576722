# SPDX-License-Identifier: Apache-2.0
"""The allocations of a produce request and of a fetch, in all threads of the server.

None may depend on the number of records. One more allocation for each partition exceeds the limits:
lower them with the counts, and raise them only for a reason.
"""

import itertools
import pathlib
import struct
import subprocess

import pytest

from kafka_wire import NONE, Wire, batch, by_producer, fetch_from, produce_to
from server import Server

PARTITIONS = 40
# For the request, and for each of its partitions.
PRODUCE_MAX = (45, 9)
FETCH_MAX = (35, 4)
# Timers add their own allocations to some requests.
ATTEMPTS = 50
SHAPES = [(1, 1), (1, 2000), (PARTITIONS, 1), (PARTITIONS, 100)]


class CountedServer(Server):
    def count(self, wire, request):
        """The allocations until the response has come, and its partitions."""
        before = self.allocations()
        response = wire.ask(request).responses[0]
        return self.allocations() - before, response

    def allocations(self):
        return struct.unpack("Q", (self.directory / "count").read_bytes())[0]


@pytest.fixture(scope="module")
def server(binary, disk_path):
    folder = disk_path / "allocations"
    folder.mkdir(exist_ok=True)
    source = pathlib.Path(__file__).with_name("allocations.c")
    subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", folder / "count.so", source], check=True)
    (folder / "count").write_bytes(bytes(8))
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LD_PRELOAD", str(folder / "count.so"))
        patch.setenv("ALLOCATIONS_FILE", str(folder / "count"))
        server = CountedServer(binary, folder, {"gossip.bind": "none", "log.shards": 1}).start()
    yield server
    server.kill()


def check(counts, partitions, limits):
    limit = limits[0] + partitions * limits[1]
    least = float("inf")
    for count in itertools.islice(counts, ATTEMPTS):
        # Each partition has at least the memory of its batch.
        assert count >= partitions, "the allocations are not counted"
        if count <= limit:
            return
        least = min(least, count)
    pytest.fail(f"{least} allocations for {partitions} partitions, the limit is {limit}")


@pytest.mark.parametrize("partitions, records", SHAPES)
def test_a_produce_request_allocates_for_no_record(server, partitions, records):
    topic = f"produced-{partitions}-{records}"
    server.command("topic", "create", topic, "--partitions", partitions)
    plain = batch([b"value"] * records)

    def counts(wire):
        for sequence in itertools.count(0, records):
            request = produce_to(topic, [by_producer(plain, 7, 0, sequence)] * partitions)
            count, response = server.count(wire, request)
            assert [row.error_code for row in response.partition_responses] == [NONE] * partitions
            yield count

    with Wire(server) as wire:
        # The first requests open files, and the write-ahead log.
        check(itertools.islice(counts(wire), 20, None), partitions, PRODUCE_MAX)


@pytest.mark.parametrize("partitions, records", SHAPES)
def test_a_fetch_allocates_for_no_record(server, partitions, records):
    topic = f"fetched-{partitions}-{records}"
    server.command("topic", "create", topic, "--partitions", partitions)
    sent = batch([b"value"] * records)

    def counts(wire):
        while True:
            count, response = server.count(wire, fetch_from(topic, range(partitions)))
            assert [len(row.records) for row in response.partitions] == [len(sent)] * partitions
            yield count

    with Wire(server) as wire:
        wire.ask(produce_to(topic, [sent] * partitions))
        check(counts(wire), partitions, FETCH_MAX)
