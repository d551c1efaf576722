# SPDX-License-Identifier: Apache-2.0
"""A mirror of a standalone server with a producer of its own. In the end it is promoted."""

import contextlib
import pathlib
import shutil
from collections.abc import Iterator

import checker
import mirrors
from hosts import Cluster
from load import SECONDS, Idempotent, Reader, value
from network import CLIENT
from parts import PACE, Part
from server import eventually
from workload import PARTITIONS

SOURCE, TOPIC = "source", "mirrored"

Records = dict[int, list[tuple[int, bytes]]]


class SourceWriter(Idempotent):
    name = "writer of the source"
    pace = PACE


def check_copy(source: Records, copy: Records) -> Iterator[str]:
    """The copy has the records of the source at their offsets, and no others."""
    for partition, records in source.items():
        if unequal := set(records) ^ set(copy[partition]):
            yield (f"{TOPIC}-{partition}: the source has {len(records)} records and the mirror "
                   f"{len(copy[partition])}; they differ from offset {min(unequal)[0]} on")


class Mirroring(Part):
    """The source runs on the clients' host. It never fails, but their network faults cut it off."""

    def __init__(self, cluster: Cluster, services: contextlib.ExitStack) -> None:
        super().__init__(cluster)
        self.source = services.enter_context(mirrors.Cordwood(
            cluster.binary, cluster.directory / SOURCE, settings={
                "listen.kafka.address": f"{cluster.network.address(CLIENT)}:9092",
                "insecure_allow_plaintext": "true", "compaction.interval": "1m"}))
        cluster.settings |= mirrors.defining(
            self.source.kafka, SOURCE, {"topic_interval": "2s", "offset_interval": "2s"})
        self.writer = SourceWriter(self.source, TOPIC, PARTITIONS)
        self.reader = Reader(cluster, TOPIC, PARTITIONS)
        self.reader.name = "reader of the mirror"
        self.clients = [self.writer, self.reader]

    def create_topics(self) -> None:
        # The mirror copies these settings, and has the cluster's defaults for tiering.
        self.source.topic({"segment.bytes": 1 << 20, "segment.ms": 20_000}, PARTITIONS, TOPIC)
        self.expect(lambda: self.refusal("mirror", "add", SOURCE, "--topics", TOPIC))
        self.cluster.topics.append(TOPIC)

    def end_writing(self) -> None:
        self.writer.end()

    def compare(self) -> None:
        written = checker.read_all(self.source.kafka, TOPIC, PARTITIONS)
        if not self.expect(lambda: check_copy(written, self.read())):
            self.violations.append(self.cluster.command("mirror", "status", "--partitions").stdout)
            return
        self.compare_topic(self.writer, self.reader)
        if self.expect(lambda: self.refusal("mirror", "promote", TOPIC)):
            self.continue_after(written)

    def read(self) -> Records:
        return checker.read_all(self.cluster.kafka, TOPIC, PARTITIONS)

    def continue_after(self, written: Records) -> None:
        """A new record directly follows the source's last one in each partition."""
        successor = Idempotent(self.cluster, TOPIC, PARTITIONS)
        self.clients.append(successor.start())
        eventually(lambda: len(successor.times) == PARTITIONS or successor.violations, SECONDS,
                   "that the promoted topic takes records")
        successor.end()
        expected = {
            partition: records + list(enumerate(
                map(value, range(partition, successor.sent, PARTITIONS)), len(records)))
            for partition, records in written.items()}
        self.violations += (f"after the promotion, {violation}"
                            for violation in check_copy(expected, self.read()))

    def keep(self, folder: pathlib.Path) -> None:
        self.source.kill()
        shutil.copytree(self.source.first.directory, folder / SOURCE, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("admin"))

    def summary(self) -> str:
        return (f"the mirror has the source's {self.writer.sent} records at their offsets, and new "
                f"ones follow after its promotion")
