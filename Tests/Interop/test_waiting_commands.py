# SPDX-License-Identifier: Apache-2.0
"""Commands with --wait end when the work is done, show its progress, and say why it cannot end."""

import json
import re
import subprocess

import pytest

from clients import Client
from cluster import SECONDS, Cluster
from free_space import directory_with_free_space
from server import eventually


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    with directory_with_free_space(tmp_path_factory.mktemp("waiting")) as directory:
        cluster = Cluster(binary, directory)
        for server in cluster.servers.values():
            server.settings["leader.replication.throttled.rate"] = "1MiB"
        try:
            yield cluster.start()
        finally:
            cluster.kill()


def run(cluster, line):
    server = cluster.servers[1]
    return subprocess.run(
        [server.binary, *line.split()], env=server.client_environment(), text=True,
        stdin=subprocess.DEVNULL, capture_output=True, timeout=4 * SECONDS)


def succeed(cluster, line):
    result = run(cluster, line)
    assert result.returncode == 0, result.stderr
    return result


def replicas(cluster, topic):
    """The servers with the replicas of each partition, as another server knows them."""
    partitions = cluster.metadata().topics[topic].partitions
    return [partitions[number].replicas for number in sorted(partitions)]


def place(cluster, topic, partition, server):
    succeed(cluster, f"cluster move {topic} {partition} --to {server} --wait")


def test_two_replicas_are_said_to_tolerate_no_stop(cluster):
    created = succeed(cluster, "topic create pair --set replicas=2 -o json")
    assert "pair tolerates no server failure" in created.stderr
    assert json.loads(created.stdout)
    assert "tolerates" not in succeed(cluster, "topic config pair --set replicas=3").stderr
    changed = succeed(cluster, "topic config pair --set replicas=2")
    assert "pair tolerates no server failure" in changed.stderr
    succeed(cluster, "topic delete pair --yes")


def test_maintenance_waits_until_others_lead(cluster):
    cluster.create("led", partitions=3)
    # The cluster may not have recorded yet that all replicas have arrived.
    eventually(lambda: run(cluster, "cluster maintenance 2 on --wait").returncode == 0, SECONDS,
               "maintenance")
    assert json.loads(succeed(cluster, "cluster servers -o json").stdout)[1]["leaders"] == 0
    succeed(cluster, "cluster maintenance 2 off")
    succeed(cluster, "topic delete led --yes")


def test_a_move_shows_the_bytes_left_and_the_rate(cluster):
    succeed(cluster, "topic create large --set replicas=1")
    place(cluster, "large", 0, 1)
    client = Client(cluster.servers[1].channel())
    for _ in range(80):
        client.produce("large", [b"x" * 100_000])
    # The latest records are in the leader's memory, from which copies are not throttled.
    cluster.servers[1].stop()
    cluster.servers[1].start()
    succeed(cluster, "cluster status --wait")
    moved = succeed(cluster, "cluster move large 0 --to 2 --wait")
    assert re.search(r"1 partition moving; [\d.]+ [kM]?B left, [\d.]+ [kM]?B/s", moved.stderr)
    assert moved.stderr.endswith("large-0 has moved\n")
    assert cluster.leader("large") == 2
    succeed(cluster, "topic delete large --yes")


def test_balance_waits_for_its_moves(cluster):
    succeed(cluster, "topic create uneven -p 6 --set replicas=1")
    for partition in range(6):
        place(cluster, "uneven", partition, 1)
    moves = json.loads(succeed(cluster, "cluster balance --wait -o json").stdout)
    assert moves
    leaders = cluster.metadata().topics["uneven"].partitions
    assert all(leaders[move["partition"]].leader == move["to"]
               for move in moves if move["topic"] == "uneven")
    succeed(cluster, "topic delete uneven --yes")


def test_waits_for_a_lost_only_replica_say_why_and_fail(cluster):
    succeed(cluster, "topic create single --set replicas=1")
    place(cluster, "single", 0, 3)
    cluster.servers[3].crash()
    try:
        status = run(cluster, "cluster status --wait --stall-timeout 3s")
        assert status.returncode == 6 and "try: Start server 3 again" in status.stderr
        assert "error: no progress for " in status.stderr
        # The other two servers may have to elect a controller first.
        eventually(lambda: run(cluster, "cluster drain 3").returncode == 0, SECONDS, "the drain")
        for line in ("cluster drain 3 --wait", "cluster move single 0 --to 1 --wait"):
            result = run(cluster, line)
            assert result.returncode == 6, result.stderr
            assert re.search(r"why: .*offline.*single-0", result.stderr), result.stderr
            assert "try: Start server 3 again" in result.stderr
    finally:
        cluster.servers[3].start()
    # The same command continues once the obstacle is gone.
    eventually(lambda: cluster.leader("single"), SECONDS, "a leader")
    assert succeed(cluster, "cluster drain 3 --wait").stderr.endswith("server 3 has no replicas\n")
    eventually(lambda: replicas(cluster, "single") == [[1]], SECONDS, "the replica on server 1")
