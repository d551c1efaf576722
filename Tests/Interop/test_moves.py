# SPDX-License-Identifier: Apache-2.0
"""A move deletes the old replica only when the new one has all records."""

import pytest

from clients import Client
from cluster import SECONDS, Cluster
from free_space import directory_with_free_space
from server import eventually

THROTTLE = "leader.replication.throttled.rate"
# At the lowest rate, their copy takes over two minutes.
VALUES = [bytes([number]) * 100_000 for number in range(100)]


@pytest.fixture
def cluster(binary, tmp_path):
    with directory_with_free_space(tmp_path) as directory:
        cluster = Cluster(binary, directory)
        try:
            yield cluster.start()
        finally:
            cluster.kill()


def test_the_only_replica_moves_although_source_and_target_are_killed(cluster):
    source, target, other = cluster.servers.values()
    client = Client(source.channel())
    topic = client.create("moved", replicas=1)
    move = ("cluster", "move", "moved", 0, "--to")
    source.command(*move, 1, "--wait")
    for value in VALUES:
        client.produce("moved", [value])

    def stores(server):
        return list(server.data.glob(f"partitions/{topic.id}-0*/*.store"))

    # The restart also empties the leader's memory, from which copies are not throttled.
    source.kill()
    source.settings[THROTTLE] = "64KiB"
    source.start()
    other.command("cluster", "status", "--wait")
    eventually(lambda: not stores(target), SECONDS, "that the target has no replica")
    other.command(*move, 2)
    eventually(lambda: stores(target), SECONDS, "the start of the copy")
    target.kill()
    target.start()
    source.kill()
    assert stores(source)
    del source.settings[THROTTLE]
    source.start()

    eventually(lambda: not stores(source), 2 * SECONDS, "the deletion of the old replica")
    other.command("cluster", "status", "--wait")
    assert cluster.leader("moved") == 2
    assert Client(target.channel()).read("moved") == list(enumerate(VALUES))
