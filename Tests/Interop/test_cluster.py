# SPDX-License-Identifier: Apache-2.0
"""A cluster of three servers goes on while any one of them is dead, for other people's clients."""

import contextlib
import glob
import itertools
import json
import os
import signal
import socket
import subprocess

import confluent_kafka
import grpc
import kafka
import pytest
from confluent_kafka.admin import AdminClient

from clients import Client
from cluster import SECONDS, cluster  # noqa: F401
from kafka_groups import consumed, nobody_shared, settle, start_member
from kafka_load import (
    ConfluentConsumer, ConfluentProducer, KafkaPythonConsumer, KafkaPythonProducer, check)
from server import environment, eventually


def seen_by_confluent(server, topic):
    """The brokers by number, and leader, replicas and members in sync of each partition."""
    found = AdminClient({"bootstrap.servers": server.kafka}).list_topics(topic, SECONDS)
    partitions = found.topics[topic].partitions
    return ({broker.id: f"{broker.host}:{broker.port}" for broker in found.brokers.values()},
            {number: (partition.leader, set(partition.replicas), set(partition.isrs))
             for number, partition in partitions.items()})


def seen_by_kafka_python(server, topic):
    admin = kafka.KafkaAdminClient(bootstrap_servers=server.kafka)
    try:
        brokers = admin.describe_cluster()["brokers"]
        partitions = admin.describe_topics([topic])[0]["partitions"]
    finally:
        admin.close()
    return ({broker["broker_id"]: f"{broker['host']}:{broker['port']}" for broker in brokers},
            {partition["partition_index"]: (partition["leader_id"], set(partition["replica_nodes"]),
                                            set(partition["isr_nodes"]))
             for partition in partitions})


@pytest.mark.parametrize("seen", [seen_by_confluent, seen_by_kafka_python])
def test_every_server_names_all_brokers_and_the_same_leaders(cluster, seen):
    topic = cluster.create(f"seen-{seen.__name__}", 3)
    addresses = {number: server.kafka for number, server in cluster.servers.items()}
    numbers = set(addresses)

    def agreed():
        views = [seen(server, topic) for server in cluster.servers.values()]
        assert all(brokers == addresses for brokers, _ in views), views
        return all(view == views[0] for view in views) and views[0][1]

    for leader, replicas, in_sync in eventually(agreed, SECONDS, "agreement").values():
        assert leader in numbers and replicas == in_sync == numbers


def test_no_record_is_lost_or_doubled_when_the_leader_dies(cluster):
    topic = cluster.create("leader")
    producers = [client(cluster, topic, 1) for client in (ConfluentProducer, KafkaPythonProducer)]
    consumers = [client(cluster, topic, 1) for client in (ConfluentConsumer, KafkaPythonConsumer)]
    for producer in producers:
        producer.wait_for_more()
    leader = cluster.leader(topic)
    cluster.servers[leader].crash()
    for producer in producers:
        producer.wait_for_more()
    assert cluster.leader(topic) != leader
    cluster.servers[leader].start()
    cluster.wait_until_in_sync(topic)
    for producer in producers:
        producer.wait_for_more()
    check(producers, consumers)


def test_a_grpc_client_of_one_server_goes_on_when_the_leader_dies(cluster):
    """The server passes the calls on. Each value is sent once, and so may be stored only once."""
    topic = cluster.create("passed-on")
    leader = cluster.leader(topic)
    other = next(server for number, server in cluster.servers.items() if number != leader)
    client, sent, stored = Client(other.channel()), itertools.count(), {}

    def store(count):
        def more():
            value = b"%d" % next(sent)
            try:
                stored[client.produce(topic, [value]).base_offset] = value
            except grpc.RpcError as error:
                assert error.code() == grpc.StatusCode.UNAVAILABLE, error
            return len(stored) >= count
        eventually(more, SECONDS, f"that {count} records are stored")

    store(50)
    cluster.servers[leader].crash()
    store(100)
    assert cluster.leader(topic) != leader
    found = client.read(topic)
    assert stored.items() <= dict(found).items()
    assert len({value for _, value in found}) == len(found)
    cluster.servers[leader].start()
    cluster.wait_until_in_sync(topic)


def test_deleted_records_stay_deleted_when_the_leader_dies(cluster):
    topic = cluster.create("deleted")
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.kafka})
    for number in range(10):
        producer.produce(topic, b"%d" % number, partition=0)
    assert producer.flush(SECONDS) == 0
    admin = cluster.admin()
    deleted = admin.delete_records([confluent_kafka.TopicPartition(topic, 0, 6)])
    assert [row.result(SECONDS).low_watermark for row in deleted.values()] == [6]
    leader = cluster.leader(topic)
    cluster.servers[leader].crash()
    consumer = confluent_kafka.Consumer({"bootstrap.servers": cluster.kafka, "group.id": "none"})
    try:
        assert eventually(lambda: cluster.leader(topic) != leader, SECONDS, "another leader")
        place = confluent_kafka.TopicPartition(topic, 0)

        def offsets():
            # This call does not try again while the new leader takes over.
            with contextlib.suppress(confluent_kafka.KafkaException):
                return consumer.get_watermark_offsets(place, SECONDS)
        assert eventually(offsets, SECONDS, "the offsets at the new leader") == (6, 10)
    finally:
        consumer.close()
        cluster.servers[leader].start()
    cluster.wait_until_in_sync(topic)


def test_each_server_in_turn_dies_and_comes_back_under_load(cluster):
    topic = cluster.create("turns", 3)
    producer = ConfluentProducer(cluster, topic, 3)
    consumer = ConfluentConsumer(cluster, topic, 3)
    for server in cluster.servers.values():
        producer.wait_for_more()
        server.crash()
        producer.wait_for_more()
        server.start()
        cluster.wait_until_in_sync(topic)
    check([producer], [consumer])


def test_groups_go_on_while_any_server_is_dead(cluster):
    """Two members of each client consume all, and keep their partitions, whoever coordinates them."""
    topic = cluster.create("groups", 4)
    cluster.wait_until_in_sync("__cordwood_groups")
    members = {client: [start_member(cluster, client, f"of-{client}", topic) for _ in range(2)]
               for client in ("confluent", "kafka-python", "aiokafka")}
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.kafka})
    produced = []

    def all_is_consumed():
        for number in range(len(produced), len(produced) + 40):
            producer.produce(topic, b"%d" % number, partition=number % 4)
            produced.append(str(number))
        assert producer.flush(SECONDS) == 0
        for client, pair in members.items():
            eventually(lambda: not set(produced) - set(consumed(pair)), SECONDS,
                       f"that {client} had consumed all")

    try:
        for pair in members.values():
            settle(pair, 4)
        all_is_consumed()
        for server in cluster.servers.values():
            server.crash()
            all_is_consumed()
            server.start()
            cluster.wait_until_in_sync(topic)
            cluster.wait_until_in_sync("__cordwood_groups")
        for pair in members.values():
            settle(pair, 4)
            assert nobody_shared(pair)
        listed = kafka.KafkaAdminClient(bootstrap_servers=cluster.kafka)
        assert {row["group_id"] for row in listed.list_groups()} >= {
            f"of-{client}" for client in members}
        listed.close()
    finally:
        for member in (member for pair in members.values() for member in pair):
            if member.process.poll() is None:
                member.kill()


@contextlib.contextmanager
def development_cluster(binary, directory, levels=("warning",)):
    """Runs `cordwood dev --servers 3`, and gives what it says of its servers."""
    settings = {f"listen.{name}.address": "127.0.0.1:0" for name in ("grpc", "kafka", "peers")}
    with open(directory / "said", "w+b") as said:
        process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", binary, "dev", "--servers", "3", "-o", "json"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=said, cwd=directory,
            env=environment({**settings, "gossip.bind": "127.0.0.1:0"}), start_new_session=True)
        try:
            ready = process.stdout.readline()
            assert ready, (directory / "said").read_text()
            servers = json.loads(ready)["servers"]
            yield servers
            process.send_signal(signal.SIGINT)
            assert process.wait(SECONDS) == 0
            # Other tests may have the old ports by now, and a busy machine delays gossip: servers warn
            # of both.
            said = (directory / "said").read_text().splitlines()
            assert [line for line in said if json.loads(line)["level"] not in levels] == []
        finally:
            process.kill()
            process.wait()
            process.stdout.close()
    with pytest.raises(ProcessLookupError):
        os.killpg(process.pid, 0)
    # No process has left the group either. The ports tell nothing: other tests may have them by now.
    assert [link for link in glob.glob("/proc/[0-9]*/cwd") if runs_in(link, directory)] == []


def runs_in(link, directory):
    with contextlib.suppress(OSError):
        return os.readlink(link) == str(directory.resolve())
    return False


CONSUME = ("consume", "orders", "--from", "start")


def run(binary, address, *arguments, data=b""):
    """Runs a command against a server, and gives its output."""
    result = subprocess.run(
        [binary, *arguments], input=data, capture_output=True, timeout=SECONDS,
        env={**environment({}), "CORDWOOD_SERVER": address, "NO_COLOR": "1"})
    assert result.returncode == 0, result.stderr.decode()
    return result.stdout


def test_a_development_cluster_gives_back_its_records_and_leaves_nothing_behind(binary, tmp_path):
    with development_cluster(binary, tmp_path) as servers:
        assert [server["name"] for server in servers] == ["dev-1", "dev-2", "dev-3"]
        for number, server in enumerate(servers):
            run(binary, server["address"], "produce", "orders", data=b"%d\n" % number)
        assert run(binary, servers[2]["address"], *CONSUME) == b"0\n1\n2\n"
    with development_cluster(binary, tmp_path) as servers:
        assert run(binary, servers[0]["address"], *CONSUME) == b"0\n1\n2\n"


@pytest.mark.parametrize("removed", ["dev-1", "dev-3"])
def test_a_server_that_is_removed_from_a_development_cluster_stops_alone(binary, tmp_path, removed):
    def is_closed(address):
        host, port = address.split(":")
        with socket.socket() as probe:
            return probe.connect_ex((host, int(port))) != 0

    # The removed server logs why it stops.
    with development_cluster(binary, tmp_path, levels=("warning", "critical")) as servers:
        addresses = {server["name"]: server["address"] for server in servers}
        run(binary, addresses["dev-2"], "produce", "orders", data=b"0\n")
        run(binary, addresses["dev-2"], "cluster", "drain", removed, "--wait")
        run(binary, addresses["dev-2"], "cluster", "remove", removed, "--yes")
        gone = addresses.pop(removed)
        eventually(lambda: is_closed(gone), SECONDS)
        run(binary, addresses["dev-2"], "produce", "orders", data=b"1\n")
    with development_cluster(binary, tmp_path, levels=("warning", "critical")) as servers:
        assert [server["name"] for server in servers] == list(addresses)
        for server in servers:
            assert run(binary, server["address"], *CONSUME) == b"0\n1\n"
