# SPDX-License-Identifier: Apache-2.0
"""A bucket to which all topics are uploaded, and a reader of the records that only it has."""

import contextlib
import json
import pathlib
import random
from collections.abc import Iterator

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException, TopicPartition

import damage
import files
from clients import clusters
from hosts import Cluster
from load import CONNECTION, SECONDS, Client, Writer, value
from network import CLIENT
from outages import FAILURE, Gateway, Problem
from parts import Part
from server import eventually
from stores import Bucket, Store
from transactions import listed
from workload import PARTITIONS

# The last batches of a producer stay on the disks for this long, which must exceed its retries.
PRODUCER_IDLE_SECONDS = SECONDS + 20
SETTINGS = {
    "topics.default.remote.storage.enable": "true", "topics.default.segment.ms": "20s",
    # Long enough that damage finds closed segments.
    "topics.default.local.retention.ms": "15s",
    "limits.producer.idle": f"{PRODUCER_IDLE_SECONDS}s",
    # Garbage is deleted after every twelfth point.
    "remote.point.interval": "4s", "remote.points": "3"}
SAMPLE_RECORDS, SAMPLE_SECONDS = 50, 2


class Sampler(Client):
    """Reads from random acknowledged offsets, which are soon mostly in the bucket."""

    name = "reader of old records"

    def __init__(self, cluster: Cluster, seed: int, writers: list[Writer]) -> None:
        super().__init__(cluster, None, PARTITIONS)
        self.chance = random.Random(f"{seed} {self.name}")
        self.writers = writers
        self.count = 0

    def run(self) -> None:
        with contextlib.closing(confluent_kafka.Consumer({
                "bootstrap.servers": self.kafka, "group.id": "none", "enable.auto.commit": False,
                "auto.offset.reset": "error", "check.crcs": True, "fetch.wait.max.ms": 100,
                "max.partition.fetch.bytes": 1 << 16, "queued.min.messages": SAMPLE_RECORDS,
                **CONNECTION})) as client:
            while not self.stopped.wait(1) and not self.violations:
                writer = self.chance.choice(self.writers)
                if places := list(writer.acknowledged):
                    self.sample(client, writer, *self.chance.choice(places))

    def sample(self, client: confluent_kafka.Consumer, writer: Writer, partition: int,
               first: int) -> None:
        client.assign([TopicPartition(writer.topic, partition, first)])
        messages = client.consume(SAMPLE_RECORDS, SAMPLE_SECONDS)
        client.unassign()
        for message in messages:
            if message.error() and message.error().code() == KafkaError._AUTO_OFFSET_RESET:
                raise KafkaException(message.error())
        records = [(one.offset(), one.value()) for one in messages if not one.error()]
        self.violations += check_sample(writer, partition, first, records)
        self.count += len(records)


def check_sample(writer: Writer, partition: int, first: int,
                 records: list[tuple[int, bytes]]) -> Iterator[str]:
    """A read from an offset on has no gap, and the acknowledged values."""
    for expected, (offset, data) in enumerate(records, first):
        number = writer.acknowledged.get((partition, offset))
        if offset != expected or number is not None and data != value(number):
            yield (f"{writer.topic}-{partition}: a read from {first} on has {data[:20]} at offset "
                   f"{offset}, in place of record {number} at {expected}")
            return


def check_remote(status: dict, servers: int, point: int) -> Iterator[str]:
    """The output of `remote status` shows sound uploads, and a whole point after a given one."""
    newest = status["newest_point"]
    # A point that lacks a partition has the time 0.
    if not newest or newest["number"] <= point or newest["oldest_time"].startswith("1970"):
        yield f"no whole restore point after number {point}; the newest is {newest}"
    if status["disputed"]:
        yield "the bucket is disputed"
    if status["topics_not_uploaded"]:
        yield f"these topics are not uploaded: {status['topics_not_uploaded']}"
    if len(status["servers"]) != servers:
        yield f"{len(status['servers'])} of {servers} servers use the bucket"
    yield from (f"the uploads of a server are behind or fail: {row}"
                for row in status["servers"] if row["failures"] or row["backlog_bytes"])


class Tiering(Part):
    """MinIO and its gateway run on the clients' host, whose network faults cut them off too."""

    def __init__(self, cluster: Cluster, seed: int, writers: list[Writer],
                 services: contextlib.ExitStack) -> None:
        super().__init__(cluster)
        self.store = Store("minio", cluster.network.address(CLIENT))
        services.callback(self.store.stop)
        self.bucket = Bucket(self.store.start())
        services.callback(self.bucket.proxy.close)
        self.gateway = Gateway(self.bucket, seed)
        services.callback(self.gateway.close)
        cluster.settings |= self.bucket.direct_settings | SETTINGS | {
            "remote.endpoint": self.gateway.endpoint}
        self.sampler = Sampler(cluster, seed, writers)
        self.clients = [self.sampler]
        self.starts: dict[damage.Log, int] = {}
        self.point = 0

    def compare(self) -> None:
        self.sampler.end()
        if not self.sampler.count:
            self.violations.append(f"{self.sampler.name} got none")

    def problems(self) -> set[Problem]:
        """The problems with the bucket in the cluster's status."""
        request = clusters.GetClusterStatusRequest()
        status = eventually(
            lambda: self.cluster.ask("GetClusterStatus", request), SECONDS, "a status")
        return {(one.kind, one.message) for one in status.problems if one.kind.startswith("bucket")}

    def newest_point(self) -> int:
        """The number of the newest restore point; 0 without one, or without an answer."""
        output = self.cluster.command("remote", "status", "-o", "json").stdout
        point = json.loads(output)["newest_point"] if output.startswith("{") else None
        return point["number"] if point else 0

    def wait_until_recovered(self) -> None:
        """Waits for a new restore point, and until no object counts as lost.

        A failure may remain in the status: that of a sweep stays until the next sweep has ended,
        which takes minutes under load."""
        point = eventually(self.newest_point, SECONDS, "a restore point")
        eventually(lambda: self.newest_point() > point, SECONDS, f"a restore point after {point}")
        eventually(lambda: all(kind == FAILURE for kind, _ in self.problems()), SECONDS,
                   "that the status has no error of the bucket")

    def verify(self, *options: str) -> None:
        """Waits until the bucket has every object that a manifest names."""
        self.expect(lambda: self.refusal("remote", "verify", *options))

    def wait_for_evictions(self) -> None:
        """Afterwards, a read from offset 0 on begins in the bucket at every server."""
        self.expect(self.unevicted, PRODUCER_IDLE_SECONDS + SECONDS)

    def unevicted(self) -> Iterator[str]:
        """The logs whose offset 0 is on any disk."""
        for log in files.all_logs(self.cluster):
            if log.topic in self.cluster.topics and log.topic not in self.cluster.compacted:
                replicas = [damage.Replica(folder) for data in files.directories(self.cluster)
                            if (folder := log.folder(data))]
                self.starts[log] = min(replica.start_offset for replica in replicas)
                if not self.starts[log] and any(replica.batches() for replica in replicas):
                    yield f"{log}: a replica has evicted nothing"

    def check_status(self) -> None:
        """Only reads show that an object is lost, so this comes after all of them."""
        def obstacles() -> Iterator[str]:
            result = self.cluster.command("remote", "status", "-o", "json")
            status = self.cluster.ask("GetClusterStatus", clusters.GetClusterStatusRequest())
            if not status or not result.stdout.startswith("{"):
                yield f"no status: {result.stdout}"
                return
            remote = json.loads(result.stdout)
            self.point = self.point or (remote["newest_point"] or {"number": 0})["number"]
            yield from check_remote(remote, len(self.cluster.hosts), self.point)
            yield from (f"the status has {problem.kind}: {problem.message}"
                        for problem in status.problems
                        if problem.severity == "error" or problem.kind.startswith("bucket"))
        self.expect(obstacles)

    def keep(self, folder: pathlib.Path) -> None:
        for key in self.bucket.list():
            path = folder / "bucket" / key
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(self.bucket.get(key))

    def summary(self) -> str:
        return (f"{sum(self.starts.values())} offsets of {sum(map(bool, self.starts.values()))} "
                f"partitions were read from the bucket in the end, and {self.sampler.count} old "
                f"records during the faults; restore points continue after number {self.point}\n"
                f"requests or packets that the bucket's faults hit: {listed(self.gateway.hits)}")
