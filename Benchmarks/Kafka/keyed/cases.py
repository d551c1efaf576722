# SPDX-License-Identifier: Apache-2.0
"""The combinations of load, client and servers that are measured."""

import dataclasses
import itertools

RECORD_BYTES = 1024
KINDS = ("latency", "speed", "long", "restart")
CLIENTS = ("java", "librdkafka")
DURABILITIES = ("fsync", "os")
# A subject is Cordwood, named by its durability, or the other server.
OTHER = "other"
# Records a second, by the number of servers.
RATES = {1: 5000, 3: 2000}
# Seconds of warm-up and of measured load. A JVM needs the warm-up to compile the server.
SECONDS = {"latency": (20, 15), "speed": (10, 10), "long": (20, 600), "restart": (20, 600)}
LONG_WINDOWS = 10


@dataclasses.dataclass(frozen=True)
class Case:
    kind: str
    client: str
    servers: int
    producers: int
    partitions: int
    # Records a second; None at full speed.
    rate: int | None
    warm_up_seconds: float
    seconds: float

    def __str__(self) -> str:
        pace = f"{self.rate:,}/s" if self.rate else "full speed"
        return (f"{self.kind}: {self.client}, {counted(self.servers, 'server')}, "
                f"{counted(self.producers, 'producer')}, "
                f"{counted(self.partitions, 'partition')}, {pace}")

    @property
    def load_seconds(self) -> float:
        """A restart kills the server at the end of the warm-up."""
        return self.warm_up_seconds + (0 if self.kind == "restart" else self.seconds)


@dataclasses.dataclass(frozen=True)
class Selection:
    kinds: list[str]
    clients: list[str]
    servers: list[int]
    producers: list[int]
    partitions: list[int]
    rates: dict[int, int]
    scale: float
    warm_up_seconds: float | None
    long_partitions: int
    restart_partitions: int

    def cases(self) -> list[Case]:
        matrix = itertools.product(
            [kind for kind in ("latency", "speed") if kind in self.kinds],
            self.clients, self.servers, self.producers, self.partitions)
        # These two measure the server against itself, so one client is enough.
        singles = [(kind, self.clients[0], 1, 1, partitions)
                   for kind, partitions in (("restart", self.restart_partitions),
                                            ("long", self.long_partitions)) if kind in self.kinds]
        return [self.case(*values) for values in (*matrix, *singles)]

    def case(self, kind: str, client: str, servers: int, producers: int, partitions: int) -> Case:
        warm_up, seconds = (self.scale * value for value in SECONDS[kind])
        return Case(kind, client, servers, producers, partitions,
                    None if kind == "speed" else self.rates[servers],
                    warm_up if self.warm_up_seconds is None else self.warm_up_seconds, seconds)


def counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'' if count == 1 else 's'}"
