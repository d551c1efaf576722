# SPDX-License-Identifier: Apache-2.0
"""Faults that last, and leave a majority well. Each kind of request must be served meanwhile.

A fault occurs alone, or on an occasion: `mtu+drain` is a wrong MTU during a drain.
"""

import contextlib
import itertools
import random
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from typing import NamedTuple

import faults
from clients import clusters
from faults import Fault
from faulty_disk import HANG
from hosts import SERVERS, Cluster, FaultyDiskHost
from load import SECONDS
from network import LARGE_PACKETS, TO_PEER_PORT
from progress import Counts, Stalls
from server import eventually

# The promise, and as much again for the timeouts and retries of the clients.
STALL_SECONDS = 10 + 10
# The syncs that a request may wait for, as in the simulator.
SYNCS_MAX, SLOW_SYNC_SECONDS = 16, 0.7
# The status must name a fault after this time.
NAMING_SECONDS = 30


def others(cluster: Cluster, victim: FaultyDiskHost) -> list[FaultyDiskHost]:
    """The other hosts, beginning with the victim's successor."""
    return sorted((host for host in cluster.hosts.values() if host is not victim),
                  key=lambda host: (host.number < victim.number, host.number))


@contextlib.contextmanager
def dropping(cluster: Cluster, pairs: list[tuple[int, int]], only: str = "") -> Iterator[None]:
    cluster.network.cut(*pairs, only=only)
    yield
    cluster.network.heal()


def mtu(cluster: Cluster, victim: FaultyDiskHost) -> AbstractContextManager[None]:
    """The links between the server and the others lose large packets."""
    return dropping(cluster, [pair for other in others(cluster, victim) for pair in
                              itertools.permutations((victim.number, other.number))], LARGE_PACKETS)


def link(cluster: Cluster, victim: FaultyDiskHost) -> AbstractContextManager[None]:
    """The link to one other server is cut."""
    other = others(cluster, victim)[0]
    return dropping(cluster, [(victim.number, other.number), (other.number, victim.number)])


def one_way(cluster: Cluster, victim: FaultyDiskHost) -> AbstractContextManager[None]:
    """No packet of the server reaches one other server."""
    return dropping(cluster, [(victim.number, others(cluster, victim)[0].number)])


def firewall(cluster: Cluster, victim: FaultyDiskHost) -> AbstractContextManager[None]:
    """The server cannot connect to one other server, which can connect to it."""
    return dropping(cluster, [(victim.number, others(cluster, victim)[0].number)], TO_PEER_PORT)


@contextlib.contextmanager
def hung(_cluster: Cluster, victim: FaultyDiskHost) -> Iterator[None]:
    """No write or sync of the server returns."""
    victim.set_delays(writes=HANG, syncs=HANG)
    yield
    victim.mend_disk()


@contextlib.contextmanager
def slow_all(cluster: Cluster, _victim: FaultyDiskHost) -> Iterator[None]:
    """Each sync of each server is slow."""
    for host in cluster.hosts.values():
        host.set_delays(syncs=int(SLOW_SYNC_SECONDS * 1000))
    yield
    for host in cluster.hosts.values():
        host.mend_disk()


def no_space(_cluster: Cluster, victim: FaultyDiskHost) -> AbstractContextManager[None]:
    """The server's disk is full."""
    return faults.filled(victim.disk.path)


class Sickness(NamedTuple):
    inflict: Callable[[Cluster, FaultyDiskHost], AbstractContextManager[None]]
    # The kind of the problem in the cluster's status.
    problem: str
    # Whether the victim is no part of the healthy majority.
    disables: bool
    stall_seconds: float = STALL_SECONDS


SICKNESSES = {
    "mtu": Sickness(mtu, "link-loses-packets", True),
    "link": Sickness(link, "link-cut", False),
    "one-way": Sickness(one_way, "link-cut", False),
    "firewall": Sickness(firewall, "link-cut", False),
    "hung": Sickness(hung, "disk-hung", True),
    "slow-all": Sickness(slow_all, "disk-slow", False,
                         STALL_SECONDS + SYNCS_MAX * SLOW_SYNC_SECONDS),
    "no-space": Sickness(no_space, "disk-full", True),
}


class Occasion:
    """The operator's work around a fault; here there is none."""

    # Whether the victim runs all the time, so that the status can name its fault.
    keeps_victim = True

    def __init__(self, cluster: Cluster, victim: FaultyDiskHost, chance: random.Random) -> None:
        self.cluster, self.victim, self.chance = cluster, victim, chance

    def begin(self) -> None:
        """Called just before the fault."""

    def proceed(self) -> None:
        """Called again and again during the fault, and must not wait."""

    def finish(self) -> None:
        """Called after the fault."""

    def add_spare(self) -> None:
        if self.cluster.spares:
            self.cluster.add(min(self.cluster.spares))


class Drain(Occasion):
    """One of four servers is drained, which may be the victim."""

    def begin(self) -> None:
        self.add_spare()
        host = self.chance.choice(list(self.cluster.hosts.values()))
        self.cluster.drain(host.name, host)

    def finish(self) -> None:
        self.cluster.wait_until_drained()


class Move(Occasion):
    """The first partition of each topic moves to three of four servers."""

    def begin(self) -> None:
        self.add_spare()
        names = [host.name for host in self.cluster.hosts.values()]
        for topic in self.cluster.topics:
            self.move(clusters.MovePartitionRequest(
                topic=topic, partition=0, servers=self.chance.sample(names, SERVERS)))

    def move(self, request: object) -> None:
        eventually(lambda: self.cluster.ask("MovePartition", request), SECONDS, "a move")


class Rolling(Occasion):
    """One server restarts before the fault, the victim during it, and the rest after it.

    The majority needs all others while the fault lasts."""

    keeps_victim = False

    def begin(self) -> None:
        first, *self.rest = others(self.cluster, self.victim)
        self.restart(first)
        self.starts = self.victim.starts
        self.is_stopping = False

    def proceed(self) -> None:
        if not self.is_stopping:
            self.cluster.sick = frozenset([self.victim])
            self.victim.process.terminate()
            self.is_stopping = True
        elif self.victim.starts == self.starts and not self.victim.is_running():
            self.launch(self.victim)

    def finish(self) -> None:
        if self.victim.starts == self.starts:
            self.launch(self.victim)
        self.victim.wait_until_ready(SECONDS)
        for host in self.rest:
            self.cluster.wait_until_in_sync()
            self.restart(host)

    def restart(self, host: FaultyDiskHost) -> None:
        host.process.terminate()
        self.launch(host)
        host.wait_until_ready(SECONDS)

    def launch(self, host: FaultyDiskHost) -> None:
        status = host.wait(SECONDS)
        assert status == 0, f"server {host.number} stopped with {status}: {host.last_words()}"
        host.launch()


OCCASIONS = {"": Occasion, "+drain": Drain, "+move": Move, "+rolling": Rolling}
KINDS = [sickness + occasion for sickness in SICKNESSES for occasion in OCCASIONS]
ON_DISKS = {kind for kind in KINDS if kind.startswith("no-space")}


def parts(kind: str) -> tuple[Sickness, type[Occasion]]:
    sickness, plus, occasion = kind.partition("+")
    return SICKNESSES[sickness], OCCASIONS[plus + occasion]


def plan(seed: int, kinds: list[str]) -> Iterator[Fault]:
    """Endless faults. Each sickness comes once before any comes again, and so does each kind."""
    chance = random.Random(f"{seed} {sorted(kinds)}")
    while True:
        by_sickness: dict[Sickness, list[str]] = {}
        for kind in chance.sample(sorted(kinds), len(kinds)):
            by_sickness.setdefault(parts(kind)[0], []).append(kind)
        for kind in filter(None, itertools.chain(*itertools.zip_longest(*by_sickness.values()))):
            yield draw(kind, chance)


def draw(kind: str, chance: random.Random) -> Fault:
    seconds = max(NAMING_SECONDS, parts(kind)[0].stall_seconds + 10)
    return Fault(kind, chance.randrange(2**32), seconds, 0, True)


def count_min(kinds: list[str]) -> int:
    """The number of faults after which each sickness has occurred."""
    return len({parts(kind)[0] for kind in kinds})


def carry_out(cluster: Cluster, fault: Fault, counts: Callable[[], Counts],
              say: Callable[[str], None]) -> list[str]:
    """Returns the violations of progress, and of the status."""
    sickness, occasion_kind = parts(fault.kind)
    victim = cluster.hosts[fault.victim]
    wait_for_progress(counts)
    occasion = occasion_kind(cluster, victim, random.Random(f"{fault} {victim.starts}"))
    occasion.begin()
    cluster.sick = frozenset([victim] if sickness.disables else [])
    with sickness.inflict(cluster, victim):
        stalls = Stalls(counts)
        stalls.watch(fault.seconds, occasion.proceed)
        violations = list(stalls.beyond(sickness.stall_seconds))
        if occasion.keeps_victim:
            violations += check_status(cluster, sickness.problem)
        if violations:
            say(cluster.describe())
    say(f"longest stalls: {stalls}")
    occasion.finish()
    cluster.sick = frozenset()
    return [f"during {fault}: {violation}" for violation in violations]


def wait_for_progress(counts: Callable[[], Counts]) -> None:
    """Waits until each kind of request is served, so that a stall belongs to the next fault."""
    before, deadline = counts(), time.monotonic() + SECONDS
    while stalled := [name for name, count in counts().items() if count <= before[name]]:
        assert time.monotonic() < deadline, f"no progress without a fault: {', '.join(stalled)}"
        time.sleep(0.25)


def check_status(cluster: Cluster, kind: str) -> list[str]:
    """Each healthy server names the problem, and calls no server down."""
    violations = []
    for host in cluster.running():
        # A busy server may miss the second that the status waits for its report.
        for _ in range(3):
            status = cluster.ask("GetClusterStatus", clusters.GetClusterStatusRequest(), host)
            found = [problem.kind for problem in status.problems] if status else []
            if kind in found and "server-down" not in found:
                break
        else:
            violations.append(
                f"the status at server {host.number} has {found}, and should name {kind}")
    return violations
