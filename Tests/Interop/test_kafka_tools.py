# SPDX-License-Identifier: Apache-2.0
"""The requests of Kafka's administration tools have the effect that they have on Kafka."""

import os

import kafka
import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (
    AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic)
from kafka.protocol import admin as messages

from cluster import SECONDS, Cluster, cluster  # noqa: F401
from kafka_wire import Wire, api_versions, metadata
from server import eventually

RATE = "leader.replication.throttled.rate"
REPLICAS = "leader.replication.throttled.replicas"


def admin_of(server):
    return AdminClient({"bootstrap.servers": server.kafka})


def create(server, name, assignment, **options):
    admin = admin_of(server)
    topic = NewTopic(name, len(assignment), replica_assignment=assignment, **options)
    admin.create_topics([topic], request_timeout=SECONDS)[name].result(SECONDS)


def places(server, topic):
    """The replicas of each partition, as this server knows them."""
    with Wire(server) as wire:
        [found] = wire.ask(metadata([topic])).topics
    return [list(partition.replica_nodes) for partition in found.partitions]


def moves(server, topic):
    """The brokers that each moving partition gains and loses, as this server knows them."""
    with Wire(server) as wire:
        response = wire.ask(messages.ListPartitionReassignmentsRequest(
            version=0, timeout_ms=60_000, topics=None))
    return [(list(row.adding_replicas), list(row.removing_replicas))
            for found in response.topics if found.name == topic for row in found.partitions]


def await_places(cluster, topic, expected, moving=()):
    for server in cluster.servers.values():
        eventually(lambda server=server: (
            places(server, topic) == expected and moves(server, topic) == list(moving)),
            SECONDS, f"that {topic} is on {expected}")


def brokers(server):
    """Whether each broker is fenced."""
    with Wire(server) as wire:
        response = wire.ask(messages.DescribeClusterRequest(
            version=2, include_cluster_authorized_operations=False, endpoint_type=1,
            include_fenced_brokers=True))
    return {broker.broker_id: broker.is_fenced for broker in response.brokers}


def reassign(server, topic, replicas, may_resize=True):
    """Moves partition 0, or cancels its move; returns the error code."""
    kind = messages.AlterPartitionReassignmentsRequest
    row = kind.ReassignableTopic.ReassignablePartition(partition_index=0, replicas=replicas)
    with Wire(server) as wire:
        response = wire.ask(kind(
            version=1, timeout_ms=60_000, allow_replication_factor_change=may_resize,
            topics=[kind.ReassignableTopic(name=topic, partitions=[row])]))
    return response.responses[0].partitions[0].error_code


def alter(server, kind, name, changes):
    """Sets configurations, and deletes those without a value."""
    entries = [ConfigEntry(key, value, incremental_operation=(
        AlterConfigOpType.DELETE if value is None else AlterConfigOpType.SET))
        for key, value in changes.items()]
    admin, resource = admin_of(server), ConfigResource(kind, name, incremental_configs=entries)
    admin.incremental_alter_configs([resource])[resource].result(SECONDS)


def configs(server, kind, name):
    admin, resource = admin_of(server), ConfigResource(kind, name)
    return admin.describe_configs([resource])[resource].result(SECONDS)


def write(server, topic, values):
    errors = []
    producer = Producer({"bootstrap.servers": server.kafka, "enable.idempotence": True,
                         "message.max.bytes": 12_000_000})
    for value in values:
        producer.produce(topic, value, partition=0,
                         on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(SECONDS) == 0 and not any(errors), errors


def read(server, topic, count):
    consumer = Consumer({"bootstrap.servers": server.kafka, "group.id": "tools",
                         "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0)])
    values = []

    def is_complete():
        values.extend(found.value() for found in consumer.consume(count, 0.2) if not found.error())
        return len(values) >= count
    try:
        eventually(is_complete, SECONDS, f"the records of {topic}")
    finally:
        consumer.close()
    return values


def test_partitions_are_where_a_client_assigns_them(cluster):
    first = cluster.servers[1]
    create(first, "assigned", [[3, 1], [2, 3]])
    await_places(cluster, "assigned", [[3, 1], [2, 3]])
    admin = admin_of(first)
    more = NewPartitions("assigned", 3, replica_assignment=[[1, 2]])
    admin.create_partitions([more])["assigned"].result(SECONDS)
    await_places(cluster, "assigned", [[3, 1], [2, 3], [1, 2]])
    for assignment in ([[1, 1]], [[1, 9]], [[1, 2], [3]]):
        with pytest.raises(KafkaException) as raised:
            create(first, "misplaced", assignment)
        assert raised.value.args[0].code() == KafkaError.INVALID_REPLICA_ASSIGNMENT


def test_a_reassignment_changes_the_replication_factor(cluster):
    first = cluster.servers[1]

    def majority():
        return configs(first, "topic", "resized")["min.insync.replicas"].value

    create(first, "resized", [[2], [2]])
    await_places(cluster, "resized", [[2], [2]])
    write(first, "resized", [b"kept"])
    assert reassign(first, "resized", [2, 3, 1], False) == KafkaError.INVALID_REPLICATION_FACTOR
    assert reassign(first, "resized", [2, 3, 1]) == 0
    await_places(cluster, "resized", [[2, 3, 1], [2]])
    eventually(lambda: majority() == "2", SECONDS, "a majority of two")
    assert reassign(first, "resized", [3]) == 0
    await_places(cluster, "resized", [[3], [2]])
    assert read(first, "resized", 1) == [b"kept"]
    eventually(lambda: majority() == "1", SECONDS, "a majority of one")


def test_a_throttled_move_is_cancelled_and_ends_once_the_throttle_is_removed(cluster):
    first, source = cluster.servers[1], cluster.servers[3]
    create(first, "slow", [[3]])
    values = [os.urandom(900_000) for _ in range(20)]
    await_places(cluster, "slow", [[3]])
    write(first, "slow", values)
    alter(first, "topic", "slow", {REPLICAS: "0:3"})
    alter(first, "broker", "3", {RATE: "1"})
    # The throttle is stored, and the records are no longer in memory, where it does not act.
    assert source.stop() == 0
    source.start()
    assert read(first, "slow", 20) == values
    eventually(lambda: brokers(first) == brokers(source) == {1: False, 2: False, 3: False},
               SECONDS, "that the server is back")
    eventually(lambda: RATE in configs(source, "broker", "3"), SECONDS, "the throttle")

    assert reassign(first, "slow", [2, 1]) == 0
    # A later move of as many bytes from another server ends first.
    create(first, "fast", [[1]])
    await_places(cluster, "fast", [[1]])
    write(first, "fast", values)
    assert reassign(first, "fast", [2]) == 0
    await_places(cluster, "fast", [[2]])
    await_places(cluster, "slow", [[2, 1]], moving=[([2, 1], [3])])
    assert reassign(cluster.servers[2], "slow", None) == 0
    await_places(cluster, "slow", [[3]])

    assert reassign(first, "slow", [2]) == 0
    for number, server in cluster.servers.items():
        alter(server, "broker", str(number), {RATE: None})
    await_places(cluster, "slow", [[2]])
    assert read(first, "slow", 20) == values


def test_a_standalone_server_takes_the_settings_and_plans_of_scripts(make_server):
    server = make_server()
    stated = {
        "flush.ms": "1000", "segment.index.bytes": "1024", "segment.jitter.ms": "10",
        "index.interval.bytes": "100", "file.delete.delay.ms": "0", "preallocate": "true",
        "segment.ms": "500", "max.message.bytes": "10485760", "compression.zstd.level": "9"}
    create(server, "scripted", [[1]],
           config={**stated, "durability": "os", "min.cleanable.dirty.ratio": "0.50"})
    assert reassign(server, "scripted", [1]) == 0
    assert reassign(server, "scripted", [1, 2]) == KafkaError.INVALID_REPLICA_ASSIGNMENT
    alter(server, "broker", "1", {RATE: "100000"})
    assert server.stop() == 0
    server.start()

    described = configs(server, "topic", "scripted")
    assert {name: described[name].value for name in stated} == stated
    assert described["durability"].value == "interval(1000)"
    # MirrorMaker copies the entries that are not read-only.
    assert described["durability"].is_read_only and not described["flush.ms"].is_read_only
    assert configs(server, "broker", "1")[RATE].value == "100000"
    large = os.urandom(10_000_000)
    write(server, "scripted", [large])
    assert read(server, "scripted", 1) == [large]

    admin = kafka.KafkaAdminClient(bootstrap_servers=server.kafka)
    assert admin.list_config_resources() == {"broker": ["1"], "topic": ["default", "scripted"]}
    admin.close()
    with Wire(server) as wire:
        features = wire.ask(api_versions()).finalized_features
    levels = {feature.name: feature.max_version_level for feature in features}
    assert levels.pop("cordwood.version") >= 6 and levels == {
        "transaction.version": 2, "group.version": 1, "share.version": 2}


def test_a_stopped_broker_is_fenced_until_it_is_unregistered(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    first, second, third = cluster.servers.values()

    def unregister():
        with Wire(first, timeout=2 * SECONDS) as wire:
            return wire.unregister(3)

    try:
        cluster.start()
        assert unregister() == KafkaError.INVALID_REQUEST
        assert third.stop() == 0
        eventually(lambda: brokers(first) == {1: False, 2: False, 3: True},
                   SECONDS, "the fence")
        eventually(lambda: unregister() in (0, 102), 2 * SECONDS, "the removal")
        eventually(lambda: brokers(second) == {1: False, 2: False}, SECONDS, "that it is gone")
    finally:
        cluster.kill()
