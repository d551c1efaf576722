# SPDX-License-Identifier: Apache-2.0
"""Consumer groups of the classic protocol and of the consumer protocol (KIP-848)."""

import contextlib
import time

import confluent_kafka
from confluent_kafka import KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

import checker
from hosts import Cluster
from load import CONNECTION, SECONDS, Client
from offsets import OffsetReader, Offsets

CLASSIC, CONSUMER = "classic", "consumer"
SESSION_SECONDS = 6
COMMIT_SECONDS = 0.3


def set_session_timeout(cluster, group, seconds):
    """In the consumer protocol, the session timeout is a setting of the group."""
    configure(cluster, group, {"consumer.session.timeout.ms": seconds * 1000})


def configure(cluster: Cluster, group: str, settings: dict[str, object]) -> None:
    admin = AdminClient(
        {"bootstrap.servers": cluster.kafka, **CONNECTION, "socket.timeout.ms": SECONDS * 1000})
    resource = ConfigResource("group", group, incremental_configs=[
        ConfigEntry(name, str(value), incremental_operation=AlterConfigOpType.SET)
        for name, value in settings.items()])
    deadline = time.monotonic() + SECONDS
    while True:
        try:
            return admin.incremental_alter_configs([resource])[resource].result(SECONDS)
        except KafkaException:
            # A new cluster may not have reached the feature level yet.
            if time.monotonic() > deadline:
                raise
            time.sleep(0.5)


class Group:
    """Two members with one protocol, after which the group is named, and a reader of offsets."""

    def __init__(self, cluster, topic, partitions, protocol, session_seconds):
        self.cluster = cluster
        self.topic = topic
        self.partitions = partitions
        self.protocol = protocol
        self.session_seconds = session_seconds
        self.offsets = Offsets(protocol)
        self.members = [Member(self, protocol) for _ in range(2)]
        self.offset_reader = OffsetReader(cluster, topic, partitions, self.offsets)

    @property
    def clients(self):
        return [*self.members, self.offset_reader]

    def configure(self):
        if self.protocol == CONSUMER:
            set_session_timeout(self.cluster, self.offsets.group, self.session_seconds)

    def is_settled(self):
        """Whether each member has a partition, and each partition one owner."""
        shares = [member.owned for member in self.members]
        owned = sorted(partition for share in shares for partition in share)
        return all(shares) and owned == list(range(self.partitions))

    def finish(self, records):
        """Waits until the group has settled and read all records; returns the violations."""
        deadline = time.monotonic() + SECONDS
        while True:
            found = list(checker.check_members(self.members, records))
            if not self.is_settled():
                found.append(f"the members own {[sorted(one.owned) for one in self.members]}")
            if not found or time.monotonic() > deadline:
                break
            time.sleep(0.1)
        for client in self.clients:
            client.stop()
        for client in self.clients:
            client.end()
        if found:
            found.append(f"the members' last errors: {[one.errors[-3:] for one in self.members]}")
        return [f"group {self.offsets.group}: {violation}" for violation in found]


class Member(Client):
    """A member that commits what it has read. A failed commit has an unknown outcome."""

    def __init__(self, group, protocol):
        self.name = f"{protocol} member"
        super().__init__(group.cluster, group.topic, group.partitions)
        self.offsets = group.offsets
        self.settings = {"group.protocol": protocol}
        if protocol == CLASSIC:
            self.settings |= {
                "session.timeout.ms": group.session_seconds * 1000, "heartbeat.interval.ms": 500}
        self.seen = {partition: set() for partition in range(self.partitions)}
        self.owned = frozenset()
        self.positions = {}  # partition -> offset to commit
        self.revocations = 0
        self.errors = []

    def run(self):
        with contextlib.closing(confluent_kafka.Consumer({
                "bootstrap.servers": self.kafka, "group.id": self.offsets.group,
                "enable.auto.commit": False, "auto.offset.reset": "earliest",
                "fetch.wait.max.ms": 100, **self.settings, **CONNECTION})) as client:
            client.subscribe([self.topic], on_assign=self.assigned, on_revoke=self.revoked)
            while not self.stopped.is_set():
                self.positions = {}
                self.read(client)
                if self.positions:
                    self.commit(client, self.positions)

    def assigned(self, _client, places):
        self.owned |= {place.partition for place in places}

    def revoked(self, _client, places):
        """Also called for lost partitions. A later commit could overwrite the next owner's."""
        self.revocations += 1
        self.owned -= {place.partition for place in places}
        for place in places:
            self.positions.pop(place.partition, None)

    def read(self, client):
        deadline = time.monotonic() + COMMIT_SECONDS
        while (left := deadline - time.monotonic()) > 0:
            message = client.poll(left)
            if message is None:
                return
            if message.error() is None:
                self.seen[message.partition()].add(message.offset())
                self.positions[message.partition()] = message.offset() + 1
            else:
                self.errors.append(message.error())

    def commit(self, client, positions):
        self.offsets.begin(positions)
        start = time.monotonic()
        try:
            answered = client.commit(asynchronous=False, offsets=[
                TopicPartition(self.topic, partition, offset)
                for partition, offset in positions.items()])
        except KafkaException as error:
            self.errors.append(error)
            return
        self.errors += [place.error for place in answered if place.error]
        # librdkafka retries a request that has timed out, and does not say so.
        self.offsets.end(
            {place.partition: place.offset for place in answered if place.error is None},
            was_retried=1_000 * (time.monotonic() - start) >= CONNECTION["socket.timeout.ms"])
