# SPDX-License-Identifier: Apache-2.0
"""Kafka's clients under faults: writers of numbered records, and readers.

Each runs in a thread of its own. Errors that a client gives up on are violations, since every fault ends
long before the clients' deadlines.
"""

import contextlib
import os
import sys
import threading
import time
import traceback

import confluent_kafka
import kafka
from confluent_kafka import KafkaError, KafkaException, TopicPartition

# Who needs longer for one thing hangs, on the busiest machine too.
SECONDS = 180
CONNECTION = {"log_level": 0, "reconnect.backoff.ms": 20, "reconnect.backoff.max.ms": 200,
              "socket.timeout.ms": 3_000, "topic.metadata.refresh.interval.ms": 5_000}


class Client:
    """A client in a thread. `stop` lets it finish, `end` waits for that."""

    def __init__(self, cluster, topic, partitions):
        self.kafka = cluster.kafka
        self.topic = topic
        self.partitions = partitions
        # Further settings of librdkafka, for `Idempotent` and `Reader`.
        self.options = {}
        self.violations = []
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self._guarded, name=self.name, daemon=True)

    def start(self):
        self.thread.start()
        return self

    def _guarded(self):
        try:
            self.run()
        except Exception as error:  # Any error that gets here is the client's report of a violation.
            self.violations.append(f"{self.name} gave up: {error!r}")

    def stop(self):
        self.stopped.set()

    def end(self, within=SECONDS):
        self.stop()
        self.thread.join(within)
        if self.thread.is_alive():
            frames = traceback.extract_stack(sys._current_frames().get(self.thread.ident))
            place = next(frame for frame in reversed(frames)
                         if os.path.dirname(frame.filename) == os.path.dirname(__file__))
            self.violations.append(
                f"{self.name} is still waiting after {within} s without faults: {place.line}")


class Writer(Client):
    """Writes values to each partition in turn, and notes which are acknowledged."""

    is_idempotent = True
    # Seconds between records, which leaves the servers time on a busy machine.
    pace = 0.02

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.sent = 0
        self.acknowledged = {}  # (partition, offset) -> number
        self.times = {}  # partition -> moments of acknowledgements
        self.has_given_up = False

    def values(self):
        while not self.stopped.wait(self.pace):
            yield self.sent, self.sent % self.partitions, value(self.sent)
            self.sent += 1

    def give_up(self, number, error):
        """Notes a record that got no acknowledgement in time. Such records are often many at once, and may
        be missing afterwards."""
        if not self.has_given_up:
            self.violations.append(f"{self.name} gave up record {number}: {error!r}")
        self.has_given_up = True

    def note(self, number, partition, offset):
        self.times.setdefault(partition, []).append(time.monotonic())
        if offset is None or offset < 0:
            return  # The record was stored by an earlier request, whose answer was lost.
        if self.acknowledged.setdefault((partition, offset), number) != number:
            self.violations.append(
                f"{self.name}: {self.topic}-{partition} has acknowledged {number} at offset {offset}, "
                f"and {self.acknowledged[partition, offset]} too")


def value(number):
    """A number, and a filling whose length depends on it."""
    return b"%d " % number + b"." * (number * 7919 % 600)


class Idempotent(Writer):
    name = "idempotent"
    # Of each record.
    headers = None

    def run(self):
        client = confluent_kafka.Producer({
            "bootstrap.servers": self.kafka, "enable.idempotence": self.is_idempotent, "acks": "all",
            "linger.ms": 2, "message.timeout.ms": SECONDS * 1000,
            "request.timeout.ms": 3_000, "retry.backoff.ms": 20, "retry.backoff.max.ms": 200,
            **CONNECTION, **self.options})
        for number, partition, data in self.values():
            while True:
                try:
                    client.produce(self.topic, data, partition=partition, headers=self.headers,
                                   on_delivery=lambda error, message, number=number: self.delivered(
                                       number, error, message))
                    break
                except BufferError:
                    client.poll(0.1)
            client.poll(0)
        client.flush(SECONDS)

    def delivered(self, number, error, message):
        if error:
            self.give_up(number, error)
        else:
            self.note(number, message.partition(), message.offset())


class Plain(Idempotent):
    """Without idempotence, a repeated request may store its records again."""

    name = "plain"
    is_idempotent = False


class KafkaPython(Writer):
    name = "kafka-python"

    def run(self):
        client = kafka.KafkaProducer(
            bootstrap_servers=self.kafka, enable_idempotence=True, linger_ms=2,
            # It does not repeat the request for its producer id.
            delivery_timeout_ms=SECONDS * 1000, request_timeout_ms=10_000,
            max_block_ms=SECONDS * 1000, retry_backoff_ms=50, reconnect_backoff_ms=50,
            reconnect_backoff_max_ms=200)
        for number, partition, data in self.values():
            future = client.send(self.topic, data, partition=partition)
            future.add_callback(self.delivered, number).add_errback(self.give_up, number)
        client.flush(SECONDS)
        client.close(timeout=5)

    def delivered(self, number, place):
        self.note(number, place.partition, place.offset)


class Reader(Client):
    """Reads each partition from its begin, while leaders change."""

    name = "reader"

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.read = {partition: [] for partition in range(self.partitions)}
        self.counts = {}  # The number of records to read before it ends.
        self.last = {}  # partition -> leader epoch and offset of the last record

    def run(self):
        with contextlib.closing(confluent_kafka.Consumer({
                "bootstrap.servers": self.kafka, "group.id": "none", "enable.auto.commit": False,
                "auto.offset.reset": "error", "check.crcs": True, "fetch.wait.max.ms": 100,
                **CONNECTION, **self.options})) as client:
            client.assign([TopicPartition(self.topic, partition, 0) for partition in self.read])
            while not self.stopped.is_set() or any(
                    len(self.read[partition]) < count for partition, count in self.counts.items()):
                for message in client.consume(500, 0.2):
                    if message.error() is None:
                        self.read[message.partition()].append((message.offset(), message.value()))
                        self.last[message.partition()] = (message.leader_epoch(), message.offset())
                    elif message.error().code() == KafkaError._AUTO_OFFSET_RESET:
                        raise KafkaException(message.error())
                    # The client recovers from other errors by itself.
