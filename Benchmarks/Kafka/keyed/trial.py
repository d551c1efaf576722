# SPDX-License-Identifier: Apache-2.0
"""Measures one case once, on servers that are started for it."""

import concurrent.futures
import contextlib
import dataclasses
import math
import signal
import statistics
import threading
import time
from collections.abc import Iterator, Sequence

import load
import usage
from measured import Cluster, Standalone
from other import Other

from . import clients
from .cases import LONG_WINDOWS, OTHER, RECORD_BYTES, Case
from .clients import TOPIC, TrialFailed
from .results import Figures

Servers = Standalone | Cluster | Other

MEMORY_INTERVAL_SECONDS = 0.25


@dataclasses.dataclass(frozen=True)
class Setup:
    cordwood: str
    other: str | None
    classpath: str | None
    directory: str


def measure(setup: Setup, case: Case, subject: str) -> Figures:
    with new_servers(setup, case, subject) as servers:
        create_topic(servers, case, subject)
        if case.kind != "restart":
            return measure_load(setup, case, servers)
        assert isinstance(servers, Standalone)
        return measure_restart(setup, case, servers)


def new_servers(setup: Setup, case: Case, subject: str) -> Servers:
    if subject == OTHER:
        assert setup.other
        return Other(setup.other, setup.directory, case.servers)
    if case.servers == 1:
        return Standalone(setup.cordwood, setup.directory)
    return Cluster(setup.cordwood, setup.directory)


def create_topic(servers: Servers, case: Case, subject: str) -> None:
    settings: dict[str, object] = {} if subject == OTHER else {"durability": subject}
    if case.kind == "long":
        # At the default rate a segment is full after 20 s. The ages make shorter runs roll too.
        window_ms = max(1000, round(case.seconds / LONG_WINDOWS * 1000))
        settings |= {"segment.bytes": 1 << 20, "segment.ms": window_ms, "retention.ms": window_ms}
    ask(servers, case, "create", "--replicas", case.servers,
        *(f"--set={name}={value}" for name, value in settings.items()))
    ask(servers, case, "offsets")
    if isinstance(servers, Cluster):
        servers.command("cluster", "status", "--wait")


def ask(servers: Servers, case: Case, mode: str, *arguments: object) -> Figures:
    return load.kload(mode, "--brokers", servers.kafka, "--topic", TOPIC,
                      "--partitions", case.partitions, *arguments)


def measure_load(setup: Setup, case: Case, servers: Servers) -> Figures:
    pids = servers.process_ids()
    device_before, dirtied_before = usage.device_bytes(servers.directory), usage.dirtied_bytes(pids)
    with clients.running(case, str(servers.kafka), setup.classpath) as client:
        with watching_memory(pids) as memory:
            first = client.next_mark()
            cpu_before = usage.cpu_seconds(pids)
            last = client.next_mark()
            cpu = usage.cpu_seconds(pids) - cpu_before
        samples = client.finish()
    samples.check()
    acknowledged = last.acknowledged - first.acknowledged
    if len(samples.reads) != last.sent:
        raise TrialFailed(f"{len(samples.reads)} samples for {last.sent} records")
    if acknowledged == 0 or last.sent == first.sent:
        raise TrialFailed("no record was sent and acknowledged in the measured time")
    # Dirty pages cannot be told apart by age, so the bytes include the warm-up.
    payload = last.sent * RECORD_BYTES
    figures = {"records_per_second": acknowledged / (last.seconds - first.seconds),
               "cpu_us": cpu * 1e6 / acknowledged, "memory_mib": memory.result(),
               "dirtied_ratio": (usage.dirtied_bytes(pids) - dirtied_before) / payload}
    device_after = usage.device_bytes(servers.directory)
    if device_before is not None and device_after is not None:
        figures["disk_ratio"] = (device_after - device_before) / payload
    if case.rate:
        for name, times in (("acknowledged", samples.acknowledged), ("consumed", samples.consumed)):
            ordered = sorted(times[first.sent:])
            figures[f"{name}_p50_ms"] = quantile_ms(ordered, 0.5)
            figures[f"{name}_p99_ms"] = quantile_ms(ordered, 0.99)
    if case.kind == "long":
        figures |= window_figures(samples.acknowledged[first.sent:])
        figures["deleted_records"] = ask(servers, case, "offsets")["deleted"]
    return figures


def window_figures(times: Sequence[int]) -> Figures:
    """The p99 of each tenth of the records, which is a minute at the default duration."""
    if len(times) < LONG_WINDOWS:
        raise TrialFailed(f"{len(times)} records are too few for {LONG_WINDOWS} windows")
    bounds = [len(times) * window // LONG_WINDOWS for window in range(LONG_WINDOWS + 1)]
    p99s = [quantile_ms(sorted(times[begin:end]), 0.99) for begin, end in zip(bounds, bounds[1:])]
    return {"worst_window_p99_ms": max(p99s), "median_window_p99_ms": statistics.median(p99s),
            **{f"window_{number}_p99_ms": p99 for number, p99 in enumerate(p99s, 1)}}


def quantile_ms(ordered_microseconds: list[int], part: float) -> float:
    return ordered_microseconds[math.ceil(part * len(ordered_microseconds)) - 1] / 1000


@contextlib.contextmanager
def watching_memory(pids: list[int]) -> Iterator[concurrent.futures.Future[float]]:
    """Yields the future peak, in MiB, of the largest process during the block."""
    ended = threading.Event()

    def watch() -> float:
        peak = usage.resident_mib(pids)
        while not ended.wait(MEMORY_INTERVAL_SECONDS):
            peak = max(peak, usage.resident_mib(pids))
        return peak

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        try:
            yield pool.submit(watch)
        finally:
            ended.set()


def measure_restart(setup: Setup, case: Case, server: Standalone) -> Figures:
    """Kills the server under load and starts it; then stops it and starts it on the same data."""
    with clients.running(case, str(server.kafka), setup.classpath) as client:
        acknowledged = client.next_mark().acknowledged
        server.end(signal.SIGKILL)
    after_kill, recovered = timed_start(server, case)
    # Each partition also holds its opening marker.
    if recovered - case.partitions < acknowledged:
        raise TrialFailed(f"{acknowledged} records were acknowledged before the kill, "
                          f"and {recovered - case.partitions:.0f} are left")
    if status := server.stop():
        raise TrialFailed(f"the server stopped with {status}:\n{server.log()}")
    after_stop, _ = timed_start(server, case)
    return {"start_after_kill_ms": after_kill * 1000, "clean_start_ms": after_stop * 1000}


def timed_start(server: Standalone, case: Case) -> tuple[float, float]:
    """Returns the seconds until every partition reports its end, and the number of records."""
    began = time.monotonic()
    server.start()
    listening = time.monotonic() - began
    offsets = ask(server, case, "offsets")
    return listening + offsets["seconds"], offsets["written"]
