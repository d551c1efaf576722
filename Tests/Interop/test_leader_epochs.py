# SPDX-License-Identifier: Apache-2.0
"""The metadata of a server that knows no leader does not make a consumer read records again."""

import contextlib
import struct
import threading

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from cluster import SECONDS, cluster  # noqa: F401
from kafka_wire import Wire, metadata
from server import eventually
from transaction_proxy import FETCH, OFFSET_FOR_LEADER_EPOCH, Proxy
from transaction_wire import lead

TOPIC = "orders"


def partition_at(server):
    with Wire(server) as wire:
        return wire.ask(metadata([TOPIC])).topics[0].partitions[0]


def encoded(row):
    return struct.pack(">hiii", row.error_code, 0, row.leader_id, row.leader_epoch)


def partition_without_leader(cluster):  # noqa: F811
    survivor, *others = cluster.servers.values()
    for server in others:
        server.crash()
    eventually(lambda: partition_at(survivor).leader_id == -1, SECONDS, "that there is no leader")
    row = partition_at(survivor)
    for server in others:
        server.start()
    cluster.wait_until_in_sync(TOPIC)
    return row


def write(cluster, value):  # noqa: F811
    producer = Producer({"bootstrap.servers": cluster.kafka, "enable.idempotence": True})
    producer.produce(TOPIC, value)
    assert producer.flush(SECONDS) == 0


def read(consumer):
    message = consumer.poll(SECONDS)
    assert message is not None and message.error() is None, message and message.error()
    return message.value().decode()


def test_librdkafka_sees_no_truncation_after_outdated_metadata(cluster):  # noqa: F811
    """If it forgets the epoch, it validates its position again while a fetch moves that."""
    cluster.client["log_level"] = 0
    cluster.create(TOPIC)
    write(cluster, "in the old epoch")
    outdated = partition_without_leader(cluster)
    lead(cluster, TOPIC, 0, 2)
    fetching, may_fetch, may_validate = (threading.Event() for _ in range(3))

    def hold_fetch():
        fetching.set()
        may_fetch.wait(SECONDS)

    # librdkafka asks the broker that it has used last for metadata, and there a request would wait
    # behind the held fetch. It avoids a broker whose fetch may wait for a second or more.
    with Proxy(cluster.servers.values()) as proxy, contextlib.closing(Consumer({
            "bootstrap.servers": proxy.kafka, "group.id": "none", "enable.auto.commit": False,
            "enable.sparse.connections": False, "auto.offset.reset": "earliest",
            "fetch.wait.max.ms": 1000})) as consumer:
        def refresh():
            with contextlib.suppress(KafkaException):
                return consumer.list_topics(TOPIC, 1).topics[TOPIC].partitions[0].leader

        def learn_of(leader):
            eventually(lambda: refresh() == leader, SECONDS, f"metadata with leader {leader}")

        consumer.assign([TopicPartition(TOPIC, 0, 0)])
        assert read(consumer) == "in the old epoch"
        proxy.before_next[OFFSET_FOR_LEADER_EPOCH] = lambda: may_validate.wait(SECONDS)
        proxy.before_next[FETCH] = hold_fetch
        assert fetching.wait(SECONDS)
        usual = proxy.replacements
        proxy.replacements = usual | {encoded(partition_at(cluster.servers[2])): encoded(outdated)}
        learn_of(-1)
        proxy.replacements = usual
        learn_of(2)
        write(cluster, "in the new epoch")
        may_fetch.set()
        assert read(consumer) == "in the new epoch"
        learn_of(2)
        may_validate.set()
        write(cluster, "last")
        assert read(consumer) == "last"
