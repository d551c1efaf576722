# SPDX-License-Identifier: Apache-2.0
"""What the workloads of single features have in common."""

import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import checker
from hosts import Cluster
from load import SECONDS, Client, Reader, Writer
from workload import PARTITIONS, end

# Seconds between the records of one writer, so that all features together leave the servers time.
PACE = 0.1


class Part:
    """The clients and checks of one feature, with the steps of `Workload`."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        # Those whose gaps between acknowledgements are reported.
        self.writers: list[Writer] = []
        self.clients: list[Client] = []
        self.violations: list[str] = []

    def create_topics(self) -> None:
        pass

    def start(self) -> None:
        for client in self.clients:
            client.start()

    def found(self) -> list[str]:
        return [*(violation for client in self.clients for violation in client.violations),
                *self.violations]

    def end_writing(self) -> None:
        end(self.writers)

    def expect(self, obstacles: Callable[[], Iterable[str]], within: float = SECONDS) -> bool:
        """Waits until a function finds no obstacle. Those that remain are violations."""
        deadline = time.monotonic() + within
        while (found := list(obstacles())) and time.monotonic() < deadline:
            time.sleep(1)
        self.violations += found[:checker.SHOWN]
        return not found

    def refusal(self, *words: str) -> Iterator[str]:
        result = self.cluster.command(*words)
        if result.returncode != 0:
            yield f"cordwood {' '.join(words)}: {result.stdout.strip()}"

    def compare_topic(self, writer: Writer, reader: Reader) -> dict[int, list[tuple[int, bytes]]]:
        """Compares the cluster's records with a writer's and a reader's, and returns them."""
        found = checker.read_all(self.cluster.kafka, writer.topic, PARTITIONS)
        reader.counts = {partition: len(records) for partition, records in found.items()}
        reader.end()
        self.violations += [*checker.check_offsets(writer.topic, found),
                            *checker.check_writer(writer, found),
                            *checker.check_reader(reader, found)]
        return found


class Combination:
    """Takes each step with each of its workloads."""

    parts: list[Any]

    @property
    def writers(self) -> list[Writer]:
        return [writer for part in self.parts for writer in part.writers]

    def create_topics(self) -> None:
        for part in self.parts:
            part.create_topics()

    def start(self) -> None:
        for part in self.parts:
            part.start()

    def found(self) -> list[str]:
        return [violation for part in self.parts for violation in part.found()]

    def end_writing(self) -> None:
        for part in self.parts:
            part.end_writing()

    def compare(self) -> None:
        for part in self.parts:
            part.compare()

    def summary(self) -> str:
        return "\n".join(part.summary() for part in self.parts)
