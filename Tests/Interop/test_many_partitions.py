# SPDX-License-Identifier: Apache-2.0
"""Partitions count in the memory limit, and a topic can have 10,000."""

import datetime
import json
import os
import re
import time

import grpc
import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, ShareConsumer
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic

from clients import Client
from cluster import Cluster
from kafka_wire import Wire, metadata
from memory import MIB, metric
from mirrors import Cordwood, defining, make_side  # noqa: F401
from prometheus import scrape
from restores import make_site  # noqa: F401
from server import eventually
from share_wire import Queue
from stores import bucket, object_store  # noqa: F401

# The soak uses the largest topic, and the gate one just above the limit of earlier releases.
LARGE = int(os.environ.get("LARGE_TOPIC", "1025"))
SECONDS = 300
ROOMY = {"memory.limit": "1GiB", "memory.share_groups": "64MiB"}


def warnings(server):
    problems = json.loads(server.command("cluster", "status", "-o", "json"))["problems"]
    return " ".join(problem["message"] for problem in problems if problem["kind"] == "near-limit")


def refusal(futures):
    with pytest.raises(KafkaException) as raised:
        for future in futures.values():
            future.result(SECONDS)
    return raised.value.args[0]


def has_all(lines):
    return sorted(int(line) for line in lines) == list(range(LARGE))


def write_everywhere(producer, topic):
    for number in range(LARGE):
        producer.produce(topic, str(number), partition=number)
    assert producer.flush(SECONDS) == 0


def read_everywhere(poll):
    values = set()

    def is_complete():
        values.update(int(message.value()) for message in poll() if not message.error())
        return len(values) == LARGE
    eventually(is_complete, SECONDS, "a record of each partition")


def test_partitions_that_do_not_fit_are_refused_with_the_number_that_does(make_server):
    server = make_server({"memory.partitions": "1MiB"})
    client, admin = Client(server.channel()), AdminClient({"bootstrap.servers": server.kafka})
    internal = metric(server, "cordwood_memory_used_bytes", "memory.partitions")
    with pytest.raises(grpc.RpcError, match="memory.partitions") as raised:
        client.create("many", partitions=100)
    assert raised.value.code() == grpc.StatusCode.INVALID_ARGUMENT
    fitting = int(raised.value.details().split("at most ")[1].split()[0])
    client.create("many", partitions=fitting)
    assert "memory.partitions" in warnings(server)

    for error in (refusal(admin.create_topics([NewTopic("more", 1, 1)])),
                  refusal(admin.create_partitions([NewPartitions("many", fitting + 1)]))):
        assert error.code() == KafkaError.INVALID_PARTITIONS
        assert "memory.partitions" in error.str()
    with Wire(server) as wire:
        [row] = wire.ask(metadata(["automatic"], creates=True)).topics
    assert row.error_code == KafkaError.INVALID_PARTITIONS
    eventually(lambda: re.search("cannot auto-create.*memory.partitions", server.log()))

    admin.delete_topics(["many"])["many"].result(SECONDS)
    assert metric(server, "cordwood_memory_used_bytes", "memory.partitions") == internal
    client.create("more", partitions=fitting)


def test_existing_partitions_open_with_a_warning_and_shrink_the_buffers(make_server):
    server = make_server({"memory.limit": "64MiB"})
    [whole] = metric(server, "cordwood_memory_budget_bytes", "memory.responses")
    Client(server.channel()).create("many", partitions=500)
    assert metric(server, "cordwood_memory_budget_bytes", "memory.responses")[0] < whole
    assert 0 < metric(server, "cordwood_memory_resident_bytes")[0] < 0.9 * 64 * MIB
    assert warnings(server) == ""
    assert server.stop() == 0

    server.settings["memory.partitions"] = "1MiB"
    client = Client(server.start().channel())
    client.produce("many", [b"x"], partition=499)
    assert "the partitions exceed memory.partitions" in server.log()
    assert "% of memory.partitions" in warnings(server)


def test_a_cluster_refuses_partitions_and_moves_that_one_server_cannot_take(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    cluster.servers[3].settings["memory.partitions"] = "1MiB"
    try:
        admin, first = cluster.start().admin(), cluster.servers[1]

        def create(name, count, server):
            topic = NewTopic(name, count, replica_assignment=[[server]] * count)
            return admin.create_topics([topic])
        assert "server 3 has no room" in refusal(create("known", 1000, 1)).str()
        create("moving", 1, 1)["moving"].result(SECONDS)
        fitting = int(refusal(create("full", 100, 3)).str().split("at most ")[1].split()[0])
        create("full", fitting, 3)["full"].result(SECONDS)
        eventually(lambda: re.search(r"server 3 .*memory.partitions", warnings(first)))
        with pytest.raises(AssertionError, match="memory.partitions"):
            first.command("cluster", "move", "moving", 0, "--to", 3)
    finally:
        cluster.kill()


def test_the_status_names_resident_memory_near_the_limit(make_server):
    server = make_server(dict(ROOMY))
    for name in ("one", "two"):
        server.command("topic", "create", name, "--partitions", 5500, within=SECONDS)
    page = scrape(server.admin)[1].decode()
    assert 'cordwood_partition_leader{topic="one",partition="all"} 5500' in page
    assert 'cordwood_partition_leader{topic="two",partition="5499"} 1' in page
    assert "\ncordwood_metric_series_dropped_total 0\n" in page
    assert "memory.limit" not in warnings(server)
    assert server.stop(SECONDS) == 0

    server.settings["memory.limit"] = "64MiB"
    server.start(SECONDS)
    server.command("cluster", "status", "--wait", within=SECONDS)
    assert "% of memory.limit" in warnings(server)
    assert metric(server, "cordwood_memory_resident_bytes")[0] > 0.9 * 64 * MIB


def test_a_large_topic_needs_the_feature_level(make_server):
    server = make_server({"cluster.feature_level_max": 14})
    with pytest.raises(grpc.RpcError, match="needs feature level 15"):
        Client(server.channel()).create("large", partitions=1025)


def test_a_large_topic_is_grown_written_and_read(make_server):
    server = make_server({**ROOMY, "kafka.groups.join_delay": "0s"})
    connection = {"bootstrap.servers": server.kafka}
    with Queue([server]) as queue:
        topic, admin = queue.name, AdminClient(connection)
        admin.create_partitions([NewPartitions(topic, LARGE)])[topic].result(SECONDS)
        assert len(admin.list_topics(topic, SECONDS).topics[topic].partitions) == LARGE
        producer = Producer({**connection, "transactional.id": "all",
                             "transaction.timeout.ms": SECONDS * 1000})
        producer.init_transactions(SECONDS)
        producer.begin_transaction()
        write_everywhere(producer, topic)
        producer.commit_transaction(SECONDS)

        for protocol in ("classic", "consumer"):
            consumer = Consumer({**connection, "group.id": protocol, "group.protocol": protocol,
                                 "auto.offset.reset": "earliest"})
            try:
                consumer.subscribe([topic])
                read_everywhere(lambda consumer=consumer: consumer.consume(LARGE, 0.5))
            finally:
                consumer.close()
        worker = queue.enter_context(ShareConsumer({**connection, "group.id": queue.name}))
        worker.subscribe([topic])
        read_everywhere(lambda: worker.poll(0.5))
    assert has_all(server.command("consume", topic, within=SECONDS).split())
    server.command("topic", "describe", topic, within=SECONDS)


def test_a_large_topic_is_mirrored(make_side):
    source = make_side(Cordwood, 1, ROOMY)
    topic = source.topic(partitions=LARGE)
    write_everywhere(Producer({"bootstrap.servers": source.kafka}), topic)
    target = make_side(Cordwood, 1, {**ROOMY, **defining(source.kafka)})
    target.add(topic)
    eventually(lambda: has_all(target.attempt("consume", topic).stdout.split()),
               SECONDS, "a record of each partition at the mirror")


def test_a_large_topic_is_tiered_and_restored(make_site, bucket):
    # The proxy shares this process, and would slow down the requests for each partition.
    settings = {**ROOMY, **bucket.direct_settings, "remote.point.interval": "15s"}
    seconds = max(SECONDS, LARGE // 8)
    old = make_site(settings=settings)
    old.run("topic", "create", "large", "--partitions", LARGE,
            "--set", "remote.storage.enable=true")
    write_everywhere(Producer({"bootstrap.servers": old.kafka}), "large")
    written = datetime.datetime.now(datetime.UTC)

    def is_saved():
        time.sleep(2)
        point = old.remote()["newest_point"]
        return datetime.datetime.fromisoformat(point["oldest_time"]) > written
    eventually(is_saved, seconds, "a restore point with all partitions")
    old.vanish()
    new = make_site(settings=settings)
    new.first.command("cluster", "restore", old.id, "--yes", within=seconds)
    # The server may still be opening the partitions, but it must not deny the topic.
    assert "does not exist" not in new.attempt("topic", "describe", "large").stderr
    new.first.command("cluster", "status", "--wait", "--stall-timeout", f"{seconds}s",
                      within=seconds)
    assert has_all(new.first.command("consume", "large", within=seconds).split())
