# SPDX-License-Identifier: Apache-2.0
"""The clients of a run, and the comparison of their records and changes with the servers'."""

import checker
from epochs import EpochChecker
from groups import CLASSIC, CONSUMER, SESSION_SECONDS, Group
from load import SECONDS, Reader
from server import eventually

PARTITIONS = 3


class Workload:
    """Writers, each with a topic of its own, a reader of the first topic, a consumer group of each
    protocol on the second one, and operators."""

    def __init__(self, cluster, writer_kinds, operators, protocols=(CLASSIC, CONSUMER),
                 session_seconds=SESSION_SECONDS):
        self.cluster = cluster
        self.writers = [kind(cluster, kind.name, PARTITIONS) for kind in writer_kinds]
        self.operators = operators
        self.reader = Reader(cluster, self.writers[0].topic, PARTITIONS)
        self.epochs = EpochChecker(cluster, self.reader)
        self.groups = [Group(cluster, self.writers[1].topic, PARTITIONS, protocol, session_seconds)
                       for protocol in protocols]
        self.clients = [*self.writers, self.reader, self.epochs, *operators,
                        *(client for group in self.groups for client in group.clients)]
        self.violations = []

    def create_topics(self):
        for writer in self.writers:
            # Short runs need closed segments too.
            self.cluster.create(
                writer.topic, PARTITIONS, **{"segment.bytes": str(1 << 20), "segment.ms": "20000"})

    def start(self):
        for group in self.groups:
            group.configure()
        for client in self.clients:
            client.start()
        eventually(lambda: all(len(writer.times) == PARTITIONS for writer in self.writers), SECONDS,
                   "that every partition takes records")

    def found(self):
        return [*(violation for client in self.clients for violation in client.violations),
                *(violation for group in self.groups for violation in group.offsets.violations),
                *self.violations]

    def end_writing(self):
        end([*self.writers, *self.operators])

    def compare(self):
        """Reads all records and changes. Without faults, everything has to be done in time."""
        found = {writer.topic: checker.read_all(self.cluster.kafka, writer.topic, PARTITIONS)
                 for writer in self.writers}
        read = found[self.reader.topic]
        self.reader.counts = {partition: len(records) for partition, records in read.items()}
        self.reader.end()
        self.epochs.end()
        for group in self.groups:
            self.violations += group.finish(found[group.topic])
        for writer in self.writers:
            self.violations += checker.check_offsets(writer.topic, found[writer.topic])
            self.violations += checker.check_writer(writer, found[writer.topic])
        self.violations += checker.check_reader(self.reader, read)
        for operator in self.operators:
            if not operator.violations:
                operator.check()

    def summary(self):
        records = ", ".join(f"{len(one.acknowledged)} by {one.name}" for one in self.writers)
        changes = ", ".join(f"{one.ledger.count} of {one.name}" for one in self.operators)
        answers = ", ".join(
            f"{one.offset_reader.answers} times in group {one.protocol}" for one in self.groups)
        return (f"committed offsets were compared {answers}\n"
                f"the ends of leader epochs were compared {self.epochs.answers} times\n"
                f"all acknowledged records are there: {records}\n"
                f"all acknowledged changes are in effect at every server: {changes}")


def end(clients):
    for client in clients:
        client.stop()
    for client in clients:
        client.end()
