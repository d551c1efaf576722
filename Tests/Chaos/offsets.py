# SPDX-License-Identifier: Apache-2.0
"""The committed offsets of a consumer group, which must never go back."""

import contextlib
import threading

import confluent_kafka
from confluent_kafka import KafkaException, TopicPartition

from load import CONNECTION, SECONDS, Client


class Offsets:
    """The commits of all members. Any thread may call."""

    def __init__(self, group):
        self.group = group
        self.lock = threading.Lock()
        self.committed = {}  # partition -> highest acknowledged offset
        self.open = {}  # partition -> offsets whose commit has had no answer
        self.violations = []

    def begin(self, positions):
        with self.lock:
            for partition, offset in positions.items():
                self.open.setdefault(partition, set()).add(offset)

    def end(self, positions, was_retried=False):
        """Notes an acknowledged commit. If the client has retried it, the first request stays open."""
        with self.lock:
            for partition, offset in positions.items():
                if not was_retried:
                    self.open[partition].discard(offset)
                self.committed[partition] = max(offset, self.committed.get(partition, 0))

    def expected(self):
        """The offsets that a read must reach which begins now."""
        with self.lock:
            return dict(self.committed)

    def compare(self, expected, read):
        """Checks what the coordinator has answered. A commit without an answer may arrive late, after a
        higher one from the same member, as with Kafka."""
        with self.lock:
            for partition, least in expected.items():
                offset = read.get(partition, -1)
                if offset < least and offset not in self.open.get(partition, ()):
                    self.violations.append(
                        f"group {self.group}: the committed offset of partition {partition} was "
                        f"{least}, and is {offset}")


class OffsetReader(Client):
    """Reads a group's committed offsets again and again."""

    name = "reader of committed offsets"

    def __init__(self, cluster, topic, partitions, offsets):
        super().__init__(cluster, topic, partitions)
        self.offsets = offsets
        self.answers = 0

    def run(self):
        places = [TopicPartition(self.topic, partition) for partition in range(self.partitions)]
        with contextlib.closing(confluent_kafka.Consumer({
                "bootstrap.servers": self.kafka, "group.id": self.offsets.group,
                **CONNECTION})) as client:
            while not self.stopped.wait(0.5):
                self.read(client, places, 5)
            assert self.read(client, places, SECONDS), "no committed offsets without faults"

    def read(self, client, places, within):
        expected = self.offsets.expected()
        # While the coordinator is away, there is nothing to compare.
        with contextlib.suppress(KafkaException):
            found = client.committed(places, timeout=within)
            if any(place.error for place in found):
                return False
            self.offsets.compare(expected, {place.partition: place.offset for place in found})
            self.answers += 1
            return True
        return False
