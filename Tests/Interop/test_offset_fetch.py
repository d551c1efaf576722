# SPDX-License-Identifier: Apache-2.0
"""Consumers resume at their offsets if the coordinator moves while they fetch them."""

import asyncio
import contextlib
import functools

import aiokafka
import confluent_kafka
import kafka
import pytest
from kafka.protocol.consumer import OffsetFetchRequest

from cluster import SECONDS, cluster  # noqa: F401
from kafka_wire import Wire
from transaction_proxy import OFFSET_FETCH, Proxy
from transaction_wire import GROUPS, NOT_COORDINATOR, lead, move_coordinator, part


def read_with_librdkafka(protocol, address, name):
    with contextlib.closing(confluent_kafka.Consumer({
            "bootstrap.servers": address, "group.id": name, "group.protocol": protocol,
            "auto.offset.reset": "earliest"})) as consumer:
        consumer.subscribe([name])
        message = consumer.poll(SECONDS)
        assert message is not None and message.error() is None, message
        return message.offset()


def read_with_kafka_python(address, name):
    with contextlib.closing(kafka.KafkaConsumer(
            name, bootstrap_servers=address, group_id=name, auto_offset_reset="earliest",
            isolation_level="read_committed", consumer_timeout_ms=SECONDS * 1000)) as consumer:
        return next(consumer).offset


def read_with_aiokafka(address, name):
    async def read():
        async with aiokafka.AIOKafkaConsumer(
                name, bootstrap_servers=address, group_id=name, enable_auto_commit=False,
                auto_offset_reset="earliest") as consumer:
            return (await consumer.getone()).offset

    return asyncio.run(asyncio.wait_for(read(), SECONDS))


READERS = {
    "librdkafka-classic": functools.partial(read_with_librdkafka, "classic"),
    "librdkafka-consumer": functools.partial(read_with_librdkafka, "consumer"),
    "kafka-python": read_with_kafka_python,
    "aiokafka": read_with_aiokafka,
}


@pytest.mark.parametrize("name", READERS)
def test_a_consumer_neither_stalls_nor_resets_its_position(cluster, name):  # noqa: F811
    cluster.create(name)
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.kafka})
    for value in "abc":
        producer.produce(name, value)
    assert producer.flush(SECONDS) == 0
    with contextlib.closing(confluent_kafka.Consumer(
            {"bootstrap.servers": cluster.kafka, "group.id": name})) as earlier:
        earlier.commit(offsets=[confluent_kafka.TopicPartition(name, 0, 2)], asynchronous=False)

    with Proxy(cluster.servers.values()) as proxy:
        proxy.before_next[OFFSET_FETCH] = lambda: move_coordinator(cluster, name)
        assert READERS[name](proxy.kafka, name) == 2
        assert not proxy.before_next


@pytest.mark.parametrize("version", [1, 2, 7, 9])
def test_each_partition_has_the_error_of_its_group(cluster, version):  # noqa: F811
    kind = OffsetFetchRequest
    group = kind.OffsetFetchRequestGroup
    request = kind(
        version=version, group_id="readers", require_stable=False,
        topics=[kind.OffsetFetchRequestTopic(name="orders", partition_indexes=[0, 1])],
        groups=[group(group_id="readers", topics=[
            group.OffsetFetchRequestTopics(name="orders", partition_indexes=[0, 1])])])
    lead(cluster, GROUPS, part("readers"), 1)
    with Wire(cluster.servers[2]) as wire:
        response = wire.ask(request)
    [topic] = (response if version < 8 else response.groups[0]).topics
    assert [row.error_code for row in topic.partitions] == [NOT_COORDINATOR] * 2
