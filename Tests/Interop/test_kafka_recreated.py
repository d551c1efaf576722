# SPDX-License-Identifier: Apache-2.0
"""Running clients of a topic that is deleted and created again."""

import confluent_kafka
import pytest

from cluster import SECONDS, Cluster
from server import eventually
from test_cluster_recovery import run


def recreate(server):
    server.command("topic", "delete", "orders", "--yes")
    server.command("topic", "create", "orders")


def send(server, values):
    producer = confluent_kafka.Producer({"bootstrap.servers": server.kafka})
    for value in values:
        producer.produce("orders", value)
    assert producer.flush(60) == 0


def epoch(server):
    """The leader epoch of a new record."""
    send(server, [b"probe"])
    consumer = confluent_kafka.Consumer({"bootstrap.servers": server.kafka, "group.id": "probe"})
    try:
        consumer.assign([confluent_kafka.TopicPartition("orders", 0, 0)])
        return consumer.poll(60).leader_epoch()
    finally:
        consumer.close()


def test_a_consumer_reads_the_new_topic_from_its_first_record(make_server):
    server = make_server()
    server.command("topic", "create", "orders")
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": server.kafka, "group.id": "readers", "enable.auto.commit": False,
        "auto.offset.reset": "earliest", "fetch.wait.max.ms": 50})
    values = []

    def has_read(value):
        message = consumer.poll(0.1)
        if message is not None and not message.error():
            values.append(message.value())
        return value in values

    try:
        consumer.assign([confluent_kafka.TopicPartition("orders", 0, 0)])
        send(server, [b"a0", b"a1", b"a2"])
        eventually(lambda: has_read(b"a2"), what="the records of the first topic")
        recreate(server)
        later = [b"b%d" % number for number in range(6)]
        send(server, later)
        eventually(lambda: has_read(b"b5"), what="the records of the second topic")
    finally:
        consumer.close()
    assert values[3:] == later


@pytest.mark.parametrize("restart", ["before the deletion", "before the creation"])
def test_leader_epochs_rise_across_restarts(make_server, restart):
    server = make_server()
    server.command("topic", "create", "orders")
    for _ in range(3):
        recreate(server)
    if restart == "before the deletion":
        server.kill()
        server.start()
    last = epoch(server)
    server.command("topic", "delete", "orders", "--yes")
    if restart == "before the creation":
        server.kill()
        server.start()
    server.command("topic", "create", "orders")
    assert epoch(server) > last


def test_leader_epochs_rise_above_those_of_a_recovered_replica_that_is_down(
        binary, tmp_path, request):
    cluster = Cluster(binary, tmp_path, 4)
    request.addfinalizer(cluster.kill)
    servers = cluster.start().servers

    def succeed(*command):
        eventually(lambda: run(binary, servers[min(servers)], *command).returncode == 0,
                   4 * SECONDS, " ".join(command))

    servers[1].command("topic", "create", "orders", "--replicas", 1)
    succeed("cluster", "move", "orders", "0", "--to", "4", "--wait")
    cluster.wait_until_in_sync("__cordwood_groups")
    servers.pop(4).kill()
    succeed("cluster", "recover", "4", "--yes")
    last = epoch(servers[1])
    assert last > 65536
    cluster.wait_until_in_sync("__cordwood_groups")
    holder = cluster.leader("orders")

    # After a restart, only the replica knows the term in which the recovery has continued.
    cluster.kill()
    del servers[holder]
    for server in servers.values():
        server.start()
    succeed("topic", "delete", "orders", "--yes")
    succeed("topic", "create", "orders", "--replicas", "1")
    assert epoch(servers[min(servers)]) > last
