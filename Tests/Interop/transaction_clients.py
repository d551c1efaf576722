# SPDX-License-Identifier: Apache-2.0
"""The transactional producers of three Python clients behind the same calls, and their readers."""

import asyncio
import itertools
import threading

import aiokafka
import confluent_kafka
import kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from kafka_clients import AIOKAFKA, CONFLUENT, KAFKA_PYTHON, SECONDS

FAILURES = (confluent_kafka.KafkaException, kafka.errors.KafkaError, aiokafka.errors.KafkaError)
numbers = itertools.count()


class Producer:
    """An initialized producer. A subclass has `send`, `flush` and the calls of transactions."""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def write(self, topic, *texts, partition=0):
        """Stores values such as `one`, or records such as `key=one`; `key=` is a tombstone."""
        results = []
        for text in texts:
            key, _, value = text.encode().rpartition(b"=")
            results.append(self.send(topic, partition, key or None, value or None))
        self.flush(results)

    def end(self, commits):
        self.commit() if commits else self.abort()

    def transact(self, topic, *texts, commits=True):
        self.begin()
        self.write(topic, *texts)
        self.end(commits)


class ConfluentProducer(Producer):
    name = CONFLUENT.name

    def __init__(self, site, identifier, codec="none", timeout=10 * SECONDS):
        self.client = confluent_kafka.Producer({
            "bootstrap.servers": site.kafka, "transactional.id": identifier, "log_level": 0,
            "transaction.timeout.ms": timeout * 1000, "compression.type": codec,
            "reconnect.backoff.max.ms": 200})
        self.client.init_transactions(SECONDS)

    def begin(self):
        self.client.begin_transaction()

    def send(self, topic, partition, key, value):
        errors = []
        self.client.produce(topic, value, key, partition,
                            on_delivery=lambda error, _: errors.append(error))
        return errors

    def flush(self, results):
        assert self.client.flush(SECONDS) == 0
        for [error] in results:
            if error:
                raise confluent_kafka.KafkaException(error)

    def send_offset(self, group, topic, offset):
        consumer = confluent_kafka.Consumer({"group.id": group, "log_level": 0})
        metadata = consumer.consumer_group_metadata()
        consumer.close()
        self.client.send_offsets_to_transaction(
            [confluent_kafka.TopicPartition(topic, 0, offset)], metadata, SECONDS)

    def commit(self):
        self.client.commit_transaction(SECONDS)

    def abort(self):
        self.client.abort_transaction(SECONDS)

    def close(self):
        del self.client


class KafkaPythonProducer(Producer):
    name = KAFKA_PYTHON.name

    def __init__(self, site, identifier, codec="none", timeout=10 * SECONDS):
        self.client = kafka.KafkaProducer(
            bootstrap_servers=site.kafka, transactional_id=identifier, linger_ms=5,
            transaction_timeout_ms=timeout * 1000, reconnect_backoff_max_ms=200,
            compression_type=None if codec == "none" else codec)
        self.client.init_transactions()

    def begin(self):
        self.client.begin_transaction()

    def send(self, topic, partition, key, value):
        return self.client.send(topic, value=value, key=key, partition=partition)

    def flush(self, results):
        for result in results:
            result.get(SECONDS)

    def send_offset(self, group, topic, offset):
        self.client.send_offsets_to_transaction(
            {kafka.TopicPartition(topic, 0): kafka.OffsetAndMetadata(offset, "", -1)}, group)

    def commit(self):
        self.client.commit_transaction()

    def abort(self):
        self.client.abort_transaction()

    def close(self):
        self.client.close(timeout=1)


class AiokafkaProducer(Producer):
    """Its event loop runs between the calls too, as it would in an application."""

    name = AIOKAFKA.name

    def __init__(self, site, identifier, codec="none", timeout=10 * SECONDS):
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        self.thread.start()

        async def start():
            self.client = aiokafka.AIOKafkaProducer(
                bootstrap_servers=site.kafka, transactional_id=identifier, linger_ms=5,
                transaction_timeout_ms=timeout * 1000,
                compression_type=None if codec == "none" else codec)
            await self.client.start()

        self.run(start())

    def run(self, awaitable):
        return asyncio.run_coroutine_threadsafe(
            asyncio.wait_for(awaitable, SECONDS), self.loop).result()

    def begin(self):
        self.run(self.client.begin_transaction())

    def send(self, topic, partition, key, value):
        return self.run(self.client.send(topic, value=value, key=key, partition=partition))

    def flush(self, results):
        for result in results:
            self.run(result)

    def send_offset(self, group, topic, offset):
        self.run(self.client.send_offsets_to_transaction(
            {aiokafka.TopicPartition(topic, 0): offset}, group))

    def commit(self):
        self.run(self.client.commit_transaction())

    def abort(self):
        self.run(self.client.abort_transaction())

    def close(self):
        try:
            self.run(self.client.stop())
        finally:
            self.loop.call_soon_threadsafe(self.loop.stop)
            self.thread.join()
            self.loop.close()


PRODUCERS = [ConfluentProducer, KafkaPythonProducer, AiokafkaProducer]
READERS = [CONFLUENT, KAFKA_PYTHON, AIOKAFKA]
each_producer = pytest.mark.parametrize("kind", PRODUCERS, ids=lambda kind: kind.name)


def create(site, partitions=1, replicas=1, **settings):
    """Creates a topic with an unused name, which tests also take as transactional id and group."""
    name = f"transactions-{next(numbers)}"
    config = {key.replace("_", "."): str(value) for key, value in settings.items()}
    admin = AdminClient({"bootstrap.servers": site.kafka, "log_level": 0})
    admin.create_topics([NewTopic(name, partitions, replicas, config=config)])[name].result(SECONDS)
    return name


def read(site, topic, client=CONFLUENT, isolation="read_committed", **place):
    """The records of a partition up to its end, in the form that `Producer.write` takes."""
    settings = ({"isolation.level": isolation, "log_level": 0} if client is CONFLUENT
                else {"isolation_level": isolation})
    return [(f"{record.key.decode()}=" if record.key else "") + (record.value or b"").decode()
            for record in client.read(site, topic, **place, **settings)]


def stable_offset(site, group, topic):
    """A group's offset of partition 0 once none is pending; `None` if it has none."""
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": site.kafka, "group.id": group, "log_level": 0})
    try:
        [place] = consumer.committed([confluent_kafka.TopicPartition(topic, 0)], SECONDS)
        assert place.error is None, place
        return place.offset if place.offset >= 0 else None
    finally:
        consumer.close()
