# SPDX-License-Identifier: Apache-2.0
"""Faults, and their order for a seed.

At most one server is away at a time, or all of them are and come back: a majority can always go on,
whatever was acknowledged.
"""

import contextlib
import itertools
import os
import random
import signal
import time
import typing

import files
import rollbacks
from load import SECONDS
from network import CLIENT
from server import eventually

# What a server's clock may differ by, in seconds: less and more than the minute that servers tolerate, but
# less than records and committed offsets are kept by default.
CLOCKS = (30, 3_600, 3 * 86_400)


class Fault(typing.NamedTuple):
    kind: str
    # In the plan any number, and then the number of a host.
    victim: int
    seconds: float
    # Before the next fault, either a pause or a wait until all replicas are in sync.
    pause: float
    waits: bool
    # The fault of the bucket during which it occurs, if any.
    outage: str = ""

    def __str__(self):
        victim = "" if self.kind.startswith("bucket") else f" server {self.victim}"
        return f"{self.kind}{victim} {self.seconds:.1f} s" + (self.outage and f" during {self.outage}")


def plan(seed, minutes, kinds):
    """The faults of a run. Equal arguments give equal faults."""
    kinds = sorted(kinds)
    chance = random.Random(f"{seed} {kinds}")
    faults, left = [], minutes * 60
    while left > 0:
        # Each kind comes once before any comes again.
        for kind in chance.sample(kinds, len(kinds)):
            fault = draw(kind, chance)
            faults.append(fault)
            left -= fault.seconds + fault.pause
    return faults


def draw(kind, chance):
    low, high = KINDS[kind][1]
    return Fault(kind, chance.randrange(2**32), chance.uniform(low, high), chance.uniform(0.2, 3),
                 chance.random() < 0.4)


def kill(cluster, fault):
    """SIGKILL; the server is started again after a while."""
    host = cluster.hosts[fault.victim]
    host.crash()
    time.sleep(fault.seconds)
    host.start(SECONDS)


def kill_again(cluster, fault):
    """The same, and again while the server starts."""
    host = cluster.hosts[fault.victim]
    for _ in range(3):
        host.crash()
        host.launch()
        time.sleep(fault.seconds)
    host.crash()
    host.start(SECONDS)


def kill_all(cluster, fault):
    """All servers die at once."""
    for host in cluster.hosts.values():
        host.process.kill()
    time.sleep(fault.seconds)
    restart_all(cluster)


def restart_all(cluster):
    for host in cluster.hosts.values():
        host.process.wait()
        host.launch()
    for host in cluster.hosts.values():
        host.wait_until_ready(SECONDS)


def pause(cluster, fault):
    """SIGSTOP: the server is silent, and its connections stay open. Afterwards it believes that no time
    has passed."""
    process = cluster.hosts[fault.victim].process
    process.send_signal(signal.SIGSTOP)
    time.sleep(fault.seconds)
    process.send_signal(signal.SIGCONT)


def stop(cluster, fault):
    """SIGTERM, as for maintenance."""
    host = cluster.hosts[fault.victim]
    status = host.stop()
    assert status == 0, f"server {host.number} stopped with {status}: {host.last_words()}"
    time.sleep(fault.seconds)
    host.start(SECONDS)


def rolling(cluster, fault):
    """Each server is stopped and started in turn, as for an upgrade."""
    for number in list(cluster.hosts):
        # Waiting also removes servers that have been drained.
        if number in cluster.hosts:
            stop(cluster, fault._replace(victim=number))
            cluster.wait_until_in_sync()


def isolate(cluster, fault):
    """The server reaches nobody, and nobody reaches it."""
    others = {CLIENT, *cluster.hosts} - {fault.victim}
    cut(cluster, fault, [pair for other in others
                         for pair in ((fault.victim, other), (other, fault.victim))])


def separate(cluster, fault):
    """The server reaches clients, but no server."""
    cut(cluster, fault, [pair for other in others(cluster, fault)
                         for pair in ((fault.victim, other), (other, fault.victim))])


def mute(cluster, fault):
    """The other servers hear nothing of the server, which hears them."""
    cut(cluster, fault, [(fault.victim, other) for other in others(cluster, fault)])


def deafen(cluster, fault):
    """The server hears nothing of the others, which hear it."""
    cut(cluster, fault, [(other, fault.victim) for other in others(cluster, fault)])


def bridge(cluster, fault):
    """Only the server is connected to the others."""
    cut(cluster, fault, list(itertools.permutations(others(cluster, fault), 2)))


def others(cluster, fault):
    return [number for number in cluster.hosts if number != fault.victim]


def cut(cluster, fault, pairs):
    cluster.network.cut(*pairs)
    time.sleep(fault.seconds)
    cluster.network.heal()


def flap(cluster, fault):
    """The server's link goes down and up."""
    for _ in range(5):
        cluster.network.set_link(fault.victim, False)
        time.sleep(fault.seconds)
        cluster.network.set_link(fault.victim, True)
        time.sleep(fault.seconds)


def power(cluster, fault):
    """The server loses its power, and its disk what was not synced."""
    host = cluster.hosts[fault.victim]
    host.cut_power()
    time.sleep(fault.seconds)
    host.start(SECONDS)


def power_all(cluster, fault):
    """All servers lose their power at once."""
    for number in cluster.hosts:
        cluster.network.set_link(number, False)
    for host in cluster.hosts.values():
        host.disk.cut()
    for host in cluster.hosts.values():
        host.crash()
    for host in cluster.hosts.values():
        host.disk.remount()
        cluster.network.set_link(host.number, True)
    time.sleep(fault.seconds)
    restart_all(cluster)


def full(cluster, fault):
    """The server's disk has no free space."""
    with filled(cluster.hosts[fault.victim].disk.path):
        time.sleep(fault.seconds)


@contextlib.contextmanager
def filled(disk):
    filling = disk / "filling"
    with open(filling, "wb") as file:
        while True:
            space = os.statvfs(disk)
            free = space.f_bfree * space.f_frsize
            if free < space.f_frsize * 16:
                break
            try:
                os.posix_fallocate(file.fileno(), file.seek(0, os.SEEK_END), free // 2)
            except OSError:
                break
    yield
    filling.unlink()
    # Otherwise a power cut may bring the file back, and the disk stays full.
    folder = os.open(disk, os.O_RDONLY | os.O_DIRECTORY)
    try:
        os.fsync(folder)
    finally:
        os.close(folder)


def slow(cluster, fault):
    """The server's disk takes a few writes a second."""
    disk = cluster.hosts[fault.victim].disk
    disk.slow_down(5 + int(fault.seconds * 1000) % 20)
    time.sleep(fault.seconds)
    disk.slow_down(0)


def freeze(cluster, fault):
    """The server's disk takes no writes."""
    disk = cluster.hosts[fault.victim].disk
    disk.freeze()
    time.sleep(fault.seconds)
    disk.thaw()


def clock(cluster, fault):
    """The server's clock is wrong, and stays so until this fault chooses the server again.

    Buckets and tokens need the right time, so with them it is set right after a few seconds."""
    choices = [sign * seconds for seconds in CLOCKS for sign in (-1, 1)]
    host = cluster.hosts[fault.victim]
    host.clock.shift(choices[int(fault.seconds * 1000) % len(choices)])
    time.sleep(fault.seconds)
    if not cluster.keeps_wrong_clocks:
        time.sleep(3 * fault.seconds)
        host.clock.shift(0)


def members(cluster, fault):
    """A fourth server joins. If there are four, one is drained while the run goes on."""
    if cluster.spares:
        cluster.add(min(cluster.spares))
    elif not cluster.leaving:
        host = cluster.hosts[fault.victim]
        cluster.drain(host.name, host)


def wipe(cluster, fault):
    """The server's disk is lost, and a new server joins with an empty one.

    The cluster has to tolerate that first: the founder is the only voter of the first partitions until the
    others have caught up, and after an earlier loss the remaining disks may have the only copies."""
    cluster.wait_until_drained()
    # The victim itself may have been removed meanwhile.
    host = cluster.hosts.get(fault.victim) or cluster.hosts[min(cluster.hosts)]
    eventually(lambda: cluster.crash_if_dispensable(host), SECONDS,
               f"that the cluster tolerates the loss of {host.name}")
    time.sleep(fault.seconds)
    cluster.replace(host)


def idle(cluster, fault):
    """No packet of a client reaches a server, for long enough that all groups fall quiet."""
    with without_clients(cluster):
        time.sleep(fault.seconds)


@contextlib.contextmanager
def without_clients(cluster):
    cluster.network.cut(*((CLIENT, number) for number in cluster.hosts))
    try:
        yield
    finally:
        cluster.network.heal()


def damage(cluster, fault):
    """Files of the running server are damaged."""
    with files.damaging(cluster, fault) as harm:
        harm.logs(with_metadata=True)


def damage_idle(cluster, fault):
    """The same in a cluster that is idle before, and until it has healed."""
    with files.damaging(cluster, fault) as harm, without_clients(cluster):
        time.sleep(fault.seconds)
        harm.logs(with_metadata=True)
        harm.wait_until_repaired()


def damage_down(cluster, fault):
    """Files of partitions are damaged after SIGKILL or SIGTERM."""
    with files.damaging(cluster, fault) as harm, harm.while_down():
        harm.logs(with_metadata=False)
        time.sleep(fault.seconds)


def damage_state(cluster, fault):
    """The server starts with a damaged metadata log or without its votes, and has to rejoin."""
    with files.damaging(cluster, fault) as harm, harm.while_down():
        harm.state()


# How a fault is done, and how many seconds it lasts.
KINDS = {
    "kill": (kill, (0, 5)),
    "kill-again": (kill_again, (0.05, 1)),
    "kill-all": (kill_all, (0, 1)),
    "pause": (pause, (2, 2)),
    "long-pause": (pause, (10, 10)),
    "stop": (stop, (0, 3)),
    "rolling": (rolling, (0, 0.5)),
    "isolate": (isolate, (1, 8)),
    "separate": (separate, (1, 8)),
    "mute": (mute, (1, 8)),
    "deafen": (deafen, (1, 8)),
    "bridge": (bridge, (1, 8)),
    "flap": (flap, (0.05, 0.6)),
    "power": (power, (0, 2)),
    "power-all": (power_all, (0, 1)),
    "full": (full, (2, 6)),
    "slow": (slow, (3, 8)),
    "freeze": (freeze, (0.5, 6)),
    "clock": (clock, (1, 2)),
    "members": (members, (0, 0)),
    "wipe": (wipe, (0, 2)),
    "idle": (idle, (4, 6)),
    "damage": (damage, (0, 0)),
    "damage-idle": (damage_idle, (4, 6)),
    "damage-down": (damage_down, (0, 2)),
    "damage-state": (damage_state, (0, 0)),
    "rollback": (rollbacks.whole_directory, (2, 12)),
    "rollback-logs": (rollbacks.some_logs, (2, 12)),
    "rollback-old": (rollbacks.before_last_start, (0, 2)),
}
# These copy a data directory, which only tiering keeps small. Other runs have them on request.
ROLLBACKS = {"rollback", "rollback-logs", "rollback-old"}
# The cluster waits 30 s before it lets the server rejoin, so shorter runs leave these out.
LONG, LONG_MINUTES_MIN = {"damage-state"}, 5
# These need disks that can be cut, filled or frozen.
ON_DISKS = {"power", "power-all", "full", "slow", "freeze"}


def choose(cluster, fault):
    """The fault with a server of the cluster as its victim."""
    servers = sorted(cluster.hosts)
    return fault._replace(victim=servers[fault.victim % len(servers)])


def carry_out(cluster, fault):
    KINDS[fault.kind][0](cluster, fault)
