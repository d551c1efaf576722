# SPDX-License-Identifier: Apache-2.0
"""Servers lose their disks for good, or get them back from an old copy."""

import json
import os
import shutil
import subprocess

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from cluster import SECONDS, Cluster, new_addresses
from server import Server, eventually


def run(binary, server, *command):
    return subprocess.run(
        [binary, *command], capture_output=True, text=True, timeout=4 * SECONDS,
        env={**os.environ, "CORDWOOD_SERVER": server.address})


def produce(server, topic, numbers):
    """Produces one record after the other, and returns once all are acknowledged."""
    failures = []
    producer = Producer({
        "bootstrap.servers": server.kafka, "message.timeout.ms": 2 * SECONDS * 1000,
        "enable.idempotence": True})
    for number in numbers:
        producer.produce(
            topic, str(number), on_delivery=lambda error, _: error and failures.append(error))
    assert producer.flush(2 * SECONDS) == 0
    assert not failures, failures


def consume(server, topic, count, group):
    """The different values that a group gets next, which it then commits."""
    consumer = Consumer({
        "bootstrap.servers": server.kafka, "group.id": group, "auto.offset.reset": "earliest",
        "enable.auto.commit": False})
    values = set()

    def fetched():
        message = consumer.poll(1)
        if message is not None and message.error() is None:
            values.add(int(message.value()))
        return len(values) >= count

    def committed():
        try:
            return consumer.commit(asynchronous=False)
        except KafkaException:
            # The group has just lost its coordinator, or divides its partitions anew.
            consumer.poll(0.1)
            return False

    try:
        consumer.subscribe([topic])
        eventually(fetched, 2 * SECONDS, f"{count} records of {topic}")
        eventually(committed, SECONDS, "a commit")
    finally:
        consumer.close()
    return values


def test_the_last_server_takes_the_cluster_on(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    first = cluster.servers[1]
    saved = tmp_path / "saved"
    fresh = Server(binary, tmp_path / "fresh")
    try:
        cluster.start()
        topic = cluster.create("orders", 2)
        produce(first, topic, range(20))
        assert sorted(consume(first, topic, 20, "readers")) == list(range(20))
        cluster.wait_until_in_sync(topic)

        for number in (2, 3):
            cluster.servers[number].crash()
        # The disk of one of them turns up again later.
        # A killed server leaves its socket, which Python cannot copy.
        shutil.copytree(
            cluster.servers[3].data, saved, ignore=shutil.ignore_patterns("admin"))
        for number in (2, 3):
            shutil.rmtree(cluster.servers[number].data)

        def known():
            told = run(binary, first, "cluster", "recover")
            return "cordwood cluster recover 2 3 --yes" in told.stdout and told
        told = eventually(known, SECONDS, "that the first server misses the others")
        assert "orders-0: resumes from server 1" in told.stdout, told.stdout
        assert not (first.data / "cluster.lost").exists()
        part = run(binary, first, "cluster", "recover", "server-2", "--yes")
        assert part.returncode != 0 and "server 3 (server-3) is down as well" in part.stderr

        done = run(binary, first, "cluster", "recover", "server-2", "3", "--yes")
        assert done.returncode == 0, done.stderr + first.log()
        again = run(binary, first, "cluster", "recover", "2", "3", "--yes")
        assert "nothing is lost" in again.stdout, again.stdout + again.stderr
        produce(first, topic, range(20, 30))
        assert sorted(consume(first, topic, 10, "readers")) == list(range(20, 30))
        assert sorted(consume(first, topic, 30, "others")) == list(range(30))

        # The lost server is told to stop, and its data stays.
        lost = cluster.servers[3]
        shutil.copytree(saved, lost.data)
        lost.settings["gossip.seeds"] = first.gossip
        lost.launch()
        assert lost.wait(SECONDS) != 0
        assert "declared lost" in lost.log()
        assert (lost.data / "cluster.id").exists()

        # Empty servers join, and get replicas.
        shutil.rmtree(lost.data)
        lost.start()
        fresh.settings = {**lost.settings, "node.id": "fresh", **new_addresses()}
        fresh.start()

        def grown():
            status = json.loads(run(binary, first, "cluster", "status", "-o", "json").stdout)
            servers = json.loads(run(binary, first, "cluster", "servers", "-o", "json").stdout)
            return status["healthy"] and len(servers) == 3 and status["restart_allowed"] and all(
                server["replicas"] >= 2 for server in servers)
        eventually(grown, 4 * SECONDS, "that the new servers have replicas")
        produce(fresh, topic, range(30, 40))
        assert sorted(consume(lost, topic, 10, "readers")) == list(range(30, 40))
    finally:
        fresh.kill()
        cluster.kill()


def test_an_old_copy_of_a_data_directory_never_comes_back(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    first, second, third = cluster.servers.values()
    copy, latest = tmp_path / "copy", tmp_path / "latest"
    try:
        cluster.start()
        topic = cluster.create("orders")
        produce(first, topic, range(20))
        cluster.wait_until_in_sync(topic)
        third.stop()
        shutil.copytree(third.data, copy)
        third.start()
        cluster.wait_until_in_sync(topic)
        produce(first, topic, range(20, 40))
        cluster.wait_until_in_sync(topic)
        third.stop()

        # It starts more often than the server itself did, while nobody is there to refuse it.
        third.data.rename(latest)
        shutil.copytree(copy, third.data)
        for server in (first, second):
            server.stop()
        for _ in range(3):
            third.start().crash()

        # The others remember only what they have on disk.
        for server in (first, second):
            server.start()
        for _ in range(4):
            third.launch()
            assert third.wait(SECONDS) != 0, third.log()
            assert "running on an old copy" in third.log(), third.log()
            assert "empty data directory" in third.log(), third.log()
        status = json.loads(run(binary, first, "cluster", "status", "-o", "json").stdout)
        assert "old-copy" in [problem["kind"] for problem in status["problems"]], status
        produce(first, topic, range(40, 60))
        assert sorted(consume(second, topic, 60, "readers")) == list(range(60))

        # The latest directory comes back, also when one of the others is lost.
        shutil.rmtree(third.data)
        latest.rename(third.data)
        third.start()
        cluster.wait_until_in_sync(topic)
        first.crash()
        produce(third, topic, range(60, 70))
        assert sorted(consume(third, topic, 70, "others")) == list(range(70))
    finally:
        cluster.kill()


def test_a_consumer_notices_that_its_last_records_were_lost(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    first = cluster.servers[1]
    consumer = None
    values = []

    def fetch(count):
        def fetched():
            message = consumer.poll(1)
            if message is not None and message.error() is None:
                values.append(int(message.value()))
            return count <= len(set(values))
        eventually(fetched, 2 * SECONDS, f"{count} records")

    try:
        cluster.start()
        topic = cluster.create("orders")
        consumer = Consumer({
            "bootstrap.servers": cluster.kafka, "group.id": "readers",
            "auto.offset.reset": "earliest"})
        partition = TopicPartition(topic, 0, 0)
        consumer.assign([partition])
        produce(first, topic, range(10))
        first.crash()
        # The first server lacks these records.
        produce(cluster.servers[2], topic, range(10, 20))
        fetch(20)
        consumer.pause([partition])
        for number in (2, 3):
            cluster.servers[number].crash()
        first.start()
        eventually(lambda: run(binary, first, "cluster", "recover", "2", "3", "--yes")
                   .returncode == 0, 2 * SECONDS, "the recovery")
        # New records get the offsets of the lost ones, and more.
        produce(first, topic, range(20, 50))
        consumer.resume([partition])
        fetch(50)
    finally:
        if consumer is not None:
            consumer.close()
        cluster.kill()
