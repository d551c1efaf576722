# SPDX-License-Identifier: Apache-2.0
"""A server leaves its cluster while clients write and read."""

import os
import subprocess

from cluster import SECONDS, Cluster
from kafka_load import ConfluentConsumer, ConfluentProducer, check
from server import eventually


def test_the_founder_is_drained_and_removed_without_loss(binary, tmp_path):
    cluster = Cluster(binary, tmp_path, count=4)

    def run(*command):
        servers = ",".join(server.address for server in cluster.servers.values())
        return subprocess.run(
            [binary, *command], capture_output=True, text=True, timeout=4 * SECONDS,
            env={**os.environ, "CORDWOOD_SERVER": servers})

    try:
        cluster.start()
        topic = "orders"
        created = run("topic", "create", topic, "--partitions", "4")
        assert created.returncode == 0, created.stderr
        producer = ConfluentProducer(cluster, topic, 4)
        consumer = ConfluentConsumer(cluster, topic, 4)
        producer.wait_for_more()
        # Three servers would be left.
        assert run("topic", "config", topic, "--set", "replicas=4").returncode == 0
        assert "orders requires 4 replicas" in run("cluster", "drain", "server-1").stderr
        early = run("cluster", "remove", "server-1", "--yes")
        assert early.returncode != 0 and "CW-1001" in early.stderr, early.stderr

        fewer = run("topic", "config", topic, "--set", "replicas=3")
        assert fewer.returncode == 0, fewer.stderr
        drained = run("cluster", "drain", "server-1", "--wait")
        assert drained.returncode == 0, drained.stderr
        # Its vote on changes of the cluster may go a little later than its replicas.
        eventually(lambda: run("cluster", "remove", "server-1", "--yes").returncode == 0, SECONDS,
                   "the removal of the drained server")
        cluster.servers.pop(1).kill()
        eventually(lambda: set(cluster.metadata().brokers) == {2, 3, 4}, SECONDS, "three brokers")
        cluster.wait_until_in_sync(topic)
        producer.wait_for_more()
        check([producer], [consumer])
    finally:
        cluster.kill()
