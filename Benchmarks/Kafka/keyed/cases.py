# SPDX-License-Identifier: Apache-2.0
"""The combinations of load, client and servers that are measured."""

import dataclasses
import itertools

RECORD_BYTES = 1024
# The clients and partitions of the kinds that always use librdkafka and one server.
FIXED = {"catch-up": (8, 16), "cold": (1, 16), "commits": (16, 16), "overload": (50, 1000),
         "tls": (1, 1)}
KINDS = ("latency", "speed", "long", "restart", *FIXED)
# The kinds that compare Cordwood with itself.
OWN_KINDS = ("restart", "overload", "tls")
CLIENTS = ("java", "librdkafka")
DURABILITIES = ("fsync", "os")
# A subject is Cordwood, named by its durability, or the other server.
OTHER = "other"
# Records a second, by the number of servers.
RATES = {1: 5000, 3: 2000}
# Seconds of warm-up and of measured load. A JVM needs the warm-up to compile the server.
SECONDS = {"latency": (20, 15), "speed": (10, 10), "long": (20, 600), "restart": (20, 600),
           "catch-up": (10, 10), "cold": (20, 10), "commits": (15, 10), "overload": (2, 4),
           "tls": (2, 5)}
UNPACED = ("speed", "catch-up", "commits", "tls")
LONG_WINDOWS = 10
# The offered records per second of an overload.
OVERLOAD_RATES = [round(2000 * 1.5 ** step) for step in range(14)]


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
        if self.kind in FIXED:
            return (f"{self.kind}: {counted(self.producers, 'client')}, "
                    f"{counted(self.partitions, 'partition')}")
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
        fixed = [(kind, "librdkafka", 1, *sizes)
                 for kind, sizes in FIXED.items() if kind in self.kinds]
        return [self.case(*values) for values in (*matrix, *singles, *fixed)]

    def short_cases(self) -> list[Case]:
        """The cases of --short, for one client."""
        client = self.clients[0]
        matrix = [(kind, client, servers, 1, partitions) for kind, servers, partitions in (
            ("latency", 1, 100), ("latency", 1, 1000), ("speed", 1, 100), ("speed", 1, 1000),
            ("latency", 3, 1), ("latency", 3, 100), ("speed", 3, 100))]
        fixed = [(kind, "librdkafka", 1, *sizes) for kind, sizes in FIXED.items()]
        return [self.case(*values) for values in (*matrix, ("speed", "librdkafka", 1, 1, 1), *fixed)
                if values[0] in self.kinds]

    def case(self, kind: str, client: str, servers: int, producers: int, partitions: int) -> Case:
        warm_up, seconds = (self.scale * value for value in SECONDS[kind])
        return Case(kind, client, servers, producers, partitions,
                    None if kind in UNPACED else self.rates[servers],
                    warm_up if self.warm_up_seconds is None else self.warm_up_seconds, seconds)


def counted(count: int, noun: str) -> str:
    return f"{count:,} {noun}{'' if count == 1 else 's'}"
