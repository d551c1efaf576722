# SPDX-License-Identifier: Apache-2.0
"""A light load with each kind of request, and the check that none of them stalls."""

import contextlib
import itertools
import pathlib
import time
from collections.abc import Callable, Iterator, Mapping

import confluent_kafka

from calls import Caller
from hosts import Cluster
from load import CONNECTION, Client, Idempotent, Plain, Reader, Writer
from mirroring import Mirroring
from operators import Topics
from parts import Combination
from shares import SharingWorkload
from transactions import TransactionalWorkload
from workload import PARTITIONS, Workload

# Seconds between the records of one writer. A stall must come from the fault, not from the load.
PACE = 0.3

Counts = Mapping[str, int]


class Large(Idempotent):
    """Each of its records needs several packets."""

    name = "large"
    headers = {"padding": b"." * 3000}


class Joiner(Client):
    """Joins one new group after the other, so that all coordinators get requests."""

    name = "joiner"

    def __init__(self, cluster: Cluster, topic: str) -> None:
        super().__init__(cluster, topic, PARTITIONS)
        self.count = 0

    def run(self) -> None:
        for number in itertools.count():
            with contextlib.closing(confluent_kafka.Consumer({
                    "bootstrap.servers": self.kafka, "group.id": f"joiner-{number}",
                    "group.protocol": "consumer", "enable.auto.commit": False,
                    **CONNECTION})) as client:
                client.subscribe([self.topic])
                while not client.assignment() and not self.stopped.is_set():
                    client.poll(0.2)
                self.count += 1
            if self.stopped.wait(1):
                return


def count_requests(shares: SharingWorkload, pipeline: TransactionalWorkload,
                   more_writers: list[Writer], more_readers: list[Reader]) -> Counts:
    """For each kind of request, a number that grows while it is served."""
    usual = shares.base
    counts = {"administration": sum(operator.ledger.count for operator in usual.operators),
              "transactions": len(pipeline.reader.reads)}
    shared = [one.place[0] for one in shares.history if one.confirmed is not None]
    for partition in range(PARTITIONS):
        for writer in (*usual.writers, *more_writers):
            counts[f"producing to {writer.topic}-{partition}"] = len(
                writer.times.get(partition, ()))
        for reader in (usual.reader, *more_readers):
            counts[f"fetching from {reader.topic}-{partition}"] = len(reader.read[partition])
        for group in usual.groups:
            counts[f"commits of group {group.protocol} for partition {partition}"] = (
                group.offsets.expected().get(partition, 0))
        counts[f"the share group in partition {partition}"] = shared.count(partition)
    return counts


class EveryRequest(Combination):
    """Producers, consumers, groups, a share group, transactions, an operator and a mirror."""

    def __init__(self, cluster: Cluster, seed: int, services: contextlib.ExitStack) -> None:
        self.usual = Workload(cluster, (Large, Plain, Caller), [Topics(cluster, seed)])
        self.joiner = Joiner(cluster, self.usual.writers[0].topic)
        self.usual.clients.append(self.joiner)
        self.shares = SharingWorkload(self.usual, seed)
        self.pipeline = TransactionalWorkload(cluster, seed, "mixed", disturbs_workers=False)
        self.mirroring = Mirroring(cluster, services)
        self.parts = [self.shares, self.pipeline, self.mirroring]
        for writer in (*self.usual.writers, self.pipeline.feeder, self.mirroring.writer):
            writer.pace = PACE

    def counts(self) -> Counts:
        return {"joins": self.joiner.count,
                **count_requests(self.shares, self.pipeline, [], [self.mirroring.reader])}

    def end_writing(self) -> None:
        self.joiner.end()
        super().end_writing()

    def keep(self, folder: pathlib.Path) -> None:
        for part in (self.pipeline, self.mirroring):
            part.keep(folder)


class Stalls:
    """The longest time for which each of some counts has not grown."""

    def __init__(self, counts: Callable[[], Counts],
                 clock: Callable[[], float] = time.monotonic) -> None:
        self.counts, self.clock = counts, clock
        self.last = {name: (count, clock()) for name, count in counts().items()}
        self.longest = dict.fromkeys(self.last, 0.0)

    def watch(self, seconds: float, meanwhile: Callable[[], None] = lambda: None) -> None:
        end = self.clock() + seconds
        while self.clock() < end:
            meanwhile()
            time.sleep(0.25)
            self.look()

    def look(self) -> None:
        now = self.clock()
        for name, count in self.counts().items():
            known, since = self.last[name]
            self.longest[name] = max(self.longest[name], now - since)
            if count > known:
                self.last[name] = count, now

    def beyond(self, limit: float) -> Iterator[str]:
        return (f"no progress of {name} for {seconds:.0f} s"
                for name, seconds in self.longest.items() if seconds > limit)

    def __str__(self) -> str:
        names = sorted(self.longest, key=self.longest.__getitem__, reverse=True)[:3]
        return ", ".join(f"{self.longest[name]:.1f} s of {name}" for name in names)
