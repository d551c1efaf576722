# SPDX-License-Identifier: Apache-2.0
"""The targets for Cordwood with `fsync`, each a ratio of two medians of the same run."""

import dataclasses
from collections.abc import Callable

from .cases import OTHER, RATES, SECONDS, Case
from .results import Result, Run

SYNCED = "fsync"

# Computes the value that the target's figure is divided by, if it was measured.
Baseline = Callable[[Run, Result, str], float | None]


def other_server(run: Run, result: Result, figure: str) -> float | None:
    return result.median(OTHER, figure)


def one_partition(run: Run, result: Result, figure: str) -> float | None:
    case = dataclasses.replace(result.case, partitions=1)
    return next((each.median(SYNCED, figure) for each in run.results if each.case == case), None)


def own(baseline_figure: str) -> Baseline:
    return lambda run, result, figure: result.median(SYNCED, baseline_figure)


@dataclasses.dataclass(frozen=True)
class Target:
    text: str
    kind: str
    servers: int
    # None for the only number that the kind has.
    partitions: int | None
    figure: str
    baseline: Baseline
    bound: float
    is_minimum: bool = False

    def applies_to(self, case: Case) -> bool:
        return (case.kind, case.servers, case.partitions) == (
            self.kind, self.servers, self.partitions or case.partitions)

    def uses(self, case: Case) -> bool:
        if self.baseline is one_partition and self.partitions and case.partitions == 1:
            case = dataclasses.replace(case, partitions=self.partitions)
        return self.applies_to(case)


TARGETS = [
    # Beside the other server.
    Target("three servers, one partition: CPU a record / other's",
           "latency", 3, 1, "cpu_us", other_server, 1),
    Target("1,000 partitions: full speed / other's",
           "speed", 1, 1000, "records_per_second", other_server, 1.1, is_minimum=True),
    Target("1,000 partitions: CPU a record at full speed / other's",
           "speed", 1, 1000, "cpu_us", other_server, 1),
    Target("catching up: bytes a second / other's",
           "catch-up", 1, None, "read_megabytes_per_second", other_server, 1, is_minimum=True),
    Target("catching up: CPU a byte / other's",
           "catch-up", 1, None, "cpu_ms_per_gigabyte", other_server, 1),
    # Cordwood alone.
    Target("1,000 partitions: memory / 150 MiB",
           "latency", 1, 1000, "memory_mib", lambda *_: 150, 1),
    Target("throughput at 1.5 times the saturating load / peak", "overload", 1, None,
           "records_per_second", own("peak_records_per_second"), 0.9, is_minimum=True),
    *(Target(f"TLS: {mode} / plaintext", "tls", 1, None, f"tls_{mode}_records_per_second",
             own(f"plain_{mode}_records_per_second"), 0.65, is_minimum=True)
      for mode in ("produce", "consume")),
    Target("three servers: p50 on 100 partitions / on one",
           "latency", 3, 100, "acknowledged_p50_ms", one_partition, 2),
    Target("rolls and retention: worst minute's p99 / median's",
           "long", 1, 100, "worst_window_p99_ms", own("median_window_p99_ms"), 2),
    Target("1,000 partitions: start after a kill / clean start",
           "restart", 1, 1000, "start_after_kill_ms", own("clean_start_ms"), 5),
]


@dataclasses.dataclass(frozen=True)
class Verdict:
    target: str
    relation: str
    bound: float
    # Both are None if the run lacks the figures.
    ratio: float | None = None
    holds: bool | None = None
    conditions: str = "not measured"


def is_needed(case: Case) -> bool:
    """Whether a target uses the figures of a case."""
    return any(target.uses(case) for target in TARGETS)


def verdicts(run: Run) -> list[Verdict]:
    """A verdict on each target, for each client and number of producers that was measured."""
    found = []
    for target in TARGETS:
        unmeasured = Verdict(
            target.text, "at least" if target.is_minimum else "at most", target.bound)
        found += [judge(target, run, result, unmeasured) for result in run.results
                  if target.applies_to(result.case)] or [unmeasured]
    return found


def judge(target: Target, run: Run, result: Result, verdict: Verdict) -> Verdict:
    case = result.case
    conditions = f"{case.client} x {case.producers}"
    if case.rate not in (None, RATES[case.servers]):
        conditions += f", at {case.rate:,}/s instead of {RATES[case.servers]:,}/s"
    if case.seconds != SECONDS[case.kind][1] and case.kind != "restart":
        conditions += f", for {case.seconds:.3g} s"
    if result.failures:
        return dataclasses.replace(verdict, holds=False, conditions=f"{conditions}, a trial failed")
    if result.median(SYNCED, "deleted_records") == 0:
        return dataclasses.replace(verdict, conditions=f"{conditions}, retention deleted nothing")
    value = result.median(SYNCED, target.figure)
    baseline = target.baseline(run, result, target.figure)
    if value is None or not baseline:
        return dataclasses.replace(verdict, conditions=f"{conditions}, a side was not measured")
    ratio = value / baseline
    holds = ratio >= target.bound if target.is_minimum else ratio <= target.bound
    return dataclasses.replace(verdict, ratio=ratio, holds=holds, conditions=conditions)
