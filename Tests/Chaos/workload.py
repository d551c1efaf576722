# SPDX-License-Identifier: Apache-2.0
"""The clients of a run, and the comparison of their records and changes with the servers'."""

import time

import checker
from load import SECONDS, Member, Reader
from offsets import OffsetReader, Offsets
from server import eventually

PARTITIONS = 3


class Workload:
    """Writers, each with a topic of its own, a reader of the first topic, a consumer group on the
    second one, and operators."""

    def __init__(self, cluster, writer_kinds, operators, members):
        self.cluster = cluster
        self.writers = [kind(cluster, kind.name, PARTITIONS) for kind in writer_kinds]
        self.operators = operators
        self.offsets = Offsets("members")
        self.reader = Reader(cluster, self.writers[0].topic, PARTITIONS)
        shared = self.writers[1].topic
        self.members = [Member(cluster, shared, PARTITIONS, self.offsets) for _ in range(members)]
        self.offset_reader = OffsetReader(cluster, shared, PARTITIONS, self.offsets)
        self.clients = [*self.writers, self.reader, *self.members, self.offset_reader, *operators]
        self.violations = []

    def create_topics(self):
        for writer in self.writers:
            # Short runs need closed segments too.
            self.cluster.create(
                writer.topic, PARTITIONS, **{"segment.bytes": str(1 << 20), "segment.ms": "20000"})

    def start(self):
        for client in self.clients:
            client.start()
        eventually(lambda: all(len(writer.times) == PARTITIONS for writer in self.writers), SECONDS,
                   "that every partition takes records")

    def found(self):
        return [*(violation for client in self.clients for violation in client.violations),
                *self.offsets.violations, *self.violations]

    def end_writing(self):
        end([*self.writers, *self.operators])

    def compare(self):
        """Reads all records and changes. Without faults, everything has to be done in time."""
        found = {writer.topic: checker.read_all(self.cluster.kafka, writer.topic, PARTITIONS)
                 for writer in self.writers}
        read, shared = found[self.reader.topic], found[self.offset_reader.topic]
        self.reader.counts = {partition: len(records) for partition, records in read.items()}
        self.reader.end()
        deadline = time.monotonic() + SECONDS
        while time.monotonic() < deadline and any(checker.check_members(self.members, shared)):
            time.sleep(0.1)
        end([*self.members, self.offset_reader])
        for writer in self.writers:
            self.violations += checker.check_offsets(writer.topic, found[writer.topic])
            self.violations += checker.check_writer(writer, found[writer.topic])
        self.violations += checker.check_reader(self.reader, read)
        self.violations += checker.check_members(self.members, shared)
        for operator in self.operators:
            if not operator.violations:
                operator.check()

    def summary(self):
        records = ", ".join(f"{len(one.acknowledged)} by {one.name}" for one in self.writers)
        changes = ", ".join(f"{one.ledger.count} of {one.name}" for one in self.operators)
        return (f"committed offsets were compared {self.offset_reader.answers} times\n"
                f"all acknowledged records are there: {records}\n"
                f"all acknowledged changes are in effect at every server: {changes}")


def end(clients):
    for client in clients:
        client.stop()
    for client in clients:
        client.end()
