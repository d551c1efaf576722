# SPDX-License-Identifier: Apache-2.0
"""Trials of consumers that catch up, offset commits, and more load than the server can take."""

import concurrent.futures
import dataclasses
import itertools
import os
import pathlib
import threading
import time

import load

from . import trial
from .cases import OVERLOAD_RATES, RECORD_BYTES, Case
from .clients import TrialFailed
from .results import Figures
from .trial import Servers, Setup

HISTORY = "history"
HISTORY_RECORDS = 500_000
# A server is saturated once it acknowledges less than this share of the offered records.
SATURATED_SHARE = 0.9


def write_history(servers: Servers, case: Case) -> None:
    place = ("--brokers", servers.kafka, "--topic", HISTORY, "--partitions", case.partitions)
    load.kload("create", *place)
    load.kload("offsets", *place)
    load.kload("produce", *place, "--records", HISTORY_RECORDS, "--size", RECORD_BYTES)


def read_history(servers: Servers, case: Case) -> None:
    # With a full queue the client pauses for a second.
    figures = load.kload(
        "consume", "--brokers", servers.kafka, "--topic", HISTORY, "--partitions", case.partitions,
        "--records", HISTORY_RECORDS, "-X", "queued.max.messages.kbytes=1048576")
    if figures["records"] != HISTORY_RECORDS:
        raise TrialFailed(f"{figures['records']} of {HISTORY_RECORDS} records were read")


def catch_up(setup: Setup, case: Case, subject: str) -> Figures:
    """All consumers read the history from the page cache, again and again."""
    def read_for(seconds: float) -> Figures:
        began, cpu, passes = time.monotonic(), servers.cpu_seconds(), 0
        while not passes or time.monotonic() - began < seconds:
            for reader in [pool.submit(read_history, servers, case) for _ in range(case.producers)]:
                reader.result()
                passes += 1
        size = passes * HISTORY_RECORDS * RECORD_BYTES
        return {"read_megabytes_per_second": size / 1e6 / (time.monotonic() - began),
                "cpu_ms_per_gigabyte": (servers.cpu_seconds() - cpu) * 1e12 / size}

    with (trial.new_servers(setup, case, subject) as servers,
          concurrent.futures.ThreadPoolExecutor(case.producers) as pool):
        write_history(servers, case)
        read_for(case.warm_up_seconds)
        return read_for(case.seconds)


def cold(setup: Setup, case: Case, subject: str) -> Figures:
    """The load of `latency`, beside a consumer that reads the history from the disk."""
    ended = threading.Event()

    def read(files: list[pathlib.Path]) -> None:
        while not ended.is_set():
            for path in files:
                evict(path)
            read_history(servers, case)

    with (trial.new_servers(setup, case, subject) as servers,
          concurrent.futures.ThreadPoolExecutor(1) as pool):
        write_history(servers, case)
        # Stores and segments of the history; a write-ahead log is not read.
        files = [path for path in servers.directory.rglob("*")
                 if path.suffix in (".store", ".log") and path.stat().st_size > 1 << 20]
        if not files:
            raise TrialFailed("the files of the history were not found")
        trial.create_topic(servers, case, subject)
        reading = pool.submit(read, files)
        try:
            figures = trial.measure_load(setup, case, servers)
        finally:
            ended.set()
        reading.result()
    return {name: value for name, value in figures.items() if name.endswith("_ms")}


def evict(path: pathlib.Path) -> None:
    with path.open("rb") as file:
        os.fdatasync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def commits(setup: Setup, case: Case, subject: str) -> Figures:
    with trial.new_servers(setup, case, subject) as servers:
        trial.create_topic(servers, case, subject)
        return trial.ask(servers, case, "commits", "--producers", case.producers,
                         "--warm-up", case.warm_up_seconds, "--seconds", case.seconds)


def overload(setup: Setup, case: Case, subject: str) -> Figures:
    """Measures the throughput at each offered rate of the sweep."""
    throughputs = {}
    for rate in OVERLOAD_RATES:
        figures = trial.measure(setup, dataclasses.replace(case, rate=rate), subject)
        throughputs[rate] = figures["records_per_second"]
    return worst_step(throughputs) | {
        f"at_{rate}_records_per_second": throughput for rate, throughput in throughputs.items()}


def worst_step(throughputs: dict[int, float]) -> Figures:
    """The step beyond a saturating rate that keeps the least of the peak throughput so far.

    The first saturating rate does not give the peak: batches grow with the clients' queues, so the
    throughput can dip and then rise until those queues are full.
    """
    steps, peak = [], 0.0
    for rate, next_rate in itertools.pairwise(throughputs):
        peak = max(peak, throughputs[rate])
        if throughputs[rate] < SATURATED_SHARE * rate:
            steps.append({"saturating_records_per_second": rate, "peak_records_per_second": peak,
                          "records_per_second": throughputs[next_rate]})
    if not steps:
        raise TrialFailed(f"no rate below {max(throughputs):,} records/s saturated the server")
    return min(steps, key=lambda step: step["records_per_second"] / step["peak_records_per_second"])
