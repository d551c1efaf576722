# SPDX-License-Identifier: Apache-2.0
"""A share group whose members accept, release and reject records, with a topic of dead letters."""

import random
import time

from confluent_kafka import AcknowledgeType, KafkaException, Message, ShareConsumer

import checker
import deliveries
from deliveries import ACCEPT, REJECT, RELEASE, Delivery, Place
from groups import SESSION_SECONDS, configure
from hosts import Cluster
from load import CONNECTION, SECONDS, Client
from workload import PARTITIONS, Workload, end

GROUP, DEAD_LETTERS = "share", "dlq.share"
# More members than partitions, so that they share some.
MEMBERS = PARTITIONS + 1
LOCK_SECONDS, COMMIT_SECONDS, WORK_SECONDS = 4, 10.0, 0.1
# An acknowledgement waits for two writes of the share state, and each write for up to three syncs.
# With the slow syncs of lasting.py, the other clients' timeout would cut many of them off.
REQUEST_SECONDS = 5
SETTINGS = {
    "share.auto.offset.reset": "earliest", "share.record.lock.duration.ms": LOCK_SECONDS * 1000,
    "share.session.timeout.ms": SESSION_SECONDS * 1000, "share.heartbeat.interval.ms": 1000,
    "share.retry.backoff.ms": 50, "errors.deadletterqueue.topic.name": DEAD_LETTERS,
    "errors.deadletterqueue.copy.record.enable": "true"}
VERDICT_WEIGHTS = {ACCEPT: 90, RELEASE: 7, REJECT: 3}
# Records at the multiples of this offset are always released, until they are exhausted.
POISON_INTERVAL = 101
# The share of polls whose records a member keeps until their locks have expired.
STALLED_SHARE = 0.005


class Member(Client):
    name = "share member"

    def __init__(self, cluster: Cluster, topic: str, seed: int) -> None:
        super().__init__(cluster, topic, PARTITIONS)
        self.chance = random.Random(seed)
        self.deliveries: list[Delivery] = []

    def run(self) -> None:
        with ShareConsumer({"bootstrap.servers": self.kafka, "group.id": GROUP,
                            "share.acknowledgement.mode": "explicit", **CONNECTION,
                            "socket.timeout.ms": REQUEST_SECONDS * 1000}) as client:
            client.subscribe([self.topic])
            # librdkafka has one fetch at a time, and begins the next one in a poll after it has
            # returned the records. A fetch can outlast empty polls.
            requested = time.monotonic()
            while not self.stopped.is_set():
                if messages := self.poll(client):
                    self.process(client, messages, requested)
                    requested = time.monotonic()

    def poll(self, client: ShareConsumer) -> list[Message]:
        messages = list(client.poll(0.2))
        for message in messages:
            if message.error():
                raise KafkaException(message.error())
        return messages

    def process(self, client: ShareConsumer, messages: list[Message], requested: float) -> None:
        time.sleep(LOCK_SECONDS + 1 if self.chance.random() < STALLED_SHARE else WORK_SECONDS)
        batch = [Delivery((one.partition(), one.offset()), one.value(), requested, self.judge(one))
                 for one in messages]
        for message, delivery in zip(messages, batch):
            client.acknowledge(message, AcknowledgeType[delivery.verdict])
        outcomes = client.commit_sync(COMMIT_SECONDS)
        confirmed = {place.partition: time.monotonic()
                     for place, error in outcomes.items() if error is None}
        for delivery in batch:
            delivery.confirmed = confirmed.get(delivery.place[0])
        self.deliveries += batch

    def judge(self, message: Message) -> str:
        if message.offset() % POISON_INTERVAL == 0:
            return RELEASE
        return self.chance.choices(list(VERDICT_WEIGHTS), list(VERDICT_WEIGHTS.values()))[0]


def read_letters(cluster: Cluster) -> dict[Place, bytes]:
    """The values of the dead letters, by the places of their records."""
    def content(message: Message) -> tuple[Place, bytes]:
        headers = dict(message.headers())
        place = int(headers["__dlq.errors.partition"]), int(headers["__dlq.errors.offset"])
        return place, message.value()

    found = checker.read_all(cluster.kafka, DEAD_LETTERS, PARTITIONS, content=content)
    return dict(letter for letters in found.values() for _, letter in letters)


class SharingWorkload:
    """Adds a share group on the first writer's topic to another workload."""

    def __init__(self, base: Workload, seed: int) -> None:
        self.base = base
        self.cluster = base.cluster
        self.writers = base.writers
        self.topic = base.writers[0].topic
        self.members = [Member(self.cluster, self.topic, seed + one) for one in range(MEMBERS)]
        self.letters: dict[Place, bytes] = {}
        self.violations: list[str] = []

    @property
    def history(self) -> list[Delivery]:
        return [delivery for member in self.members for delivery in member.deliveries]

    def create_topics(self) -> None:
        self.base.create_topics()
        self.cluster.create(
            DEAD_LETTERS, PARTITIONS, **{"errors.deadletterqueue.group.enable": "true"})

    def start(self) -> None:
        configure(self.cluster, GROUP, SETTINGS)
        for member in self.members:
            member.start()
        self.base.start()

    def found(self) -> list[str]:
        return [*self.base.found(), *self.violations,
                *(violation for member in self.members for violation in member.violations)]

    def end_writing(self) -> None:
        self.base.end_writing()

    def compare(self) -> None:
        """The base checks that the topic has every record that was acknowledged to its writer."""
        self.base.compare()
        found = checker.read_all(self.cluster.kafka, self.topic, PARTITIONS)
        records = {(partition, offset): value
                   for partition, pairs in found.items() for offset, value in pairs}
        deadline = time.monotonic() + SECONDS
        while time.monotonic() < deadline and not self.found() and any(
                deliveries.unfinished(records, self.history, read_letters(self.cluster))):
            time.sleep(1)
        # Records that are still locked return meanwhile.
        time.sleep(LOCK_SECONDS + 1)
        end(self.members)
        self.letters = read_letters(self.cluster)
        self.violations += [f"group {GROUP}: {violation}"
                            for violation in deliveries.check(records, self.history, self.letters)]
        if all(delivery.confirmed is None for delivery in self.history):
            self.violations.append(f"group {GROUP}: no acknowledgement was confirmed")

    def summary(self) -> str:
        history = self.history
        return (f"{self.base.summary()}\nthe share group finished "
                f"{len({one.place for one in history} | self.letters.keys())} records in "
                f"{len(history)} deliveries, {sum(one.confirmed is None for one in history)} of "
                f"them unconfirmed, with {len(self.letters)} dead letters")
