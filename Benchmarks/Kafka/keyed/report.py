# SPDX-License-Identifier: Apache-2.0
"""Prints results and verdicts as text."""

from .cases import LONG_WINDOWS, OTHER, OVERLOAD_RATES
from .results import Result, Run
from .targets import Verdict

LABELS = {
    "records_per_second": "records/s",
    "device_records_per_second": "the device alone, synced",
    "peak_records_per_second": "records/s at the peak so far",
    "saturating_records_per_second": "saturated at an offered rate of",
    **{f"at_{rate}_records_per_second": f"records/s with {rate:,} offered"
       for rate in OVERLOAD_RATES},
    **{f"{way}_{mode}_records_per_second": f"{mode} {label}, records/s"
       for mode in ("produce", "consume")
       for way, label in (("plain", "in plaintext"), ("tls", "with TLS"))},
    "cipher_records_per_second": "the cipher alone, records/s",
    "read_megabytes_per_second": "read, MB/s",
    "cpu_ms_per_gigabyte": "server CPU a GB, ms",
    "commits_per_second": "commits/s",
    "acknowledged_p50_ms": "acknowledged p50, ms",
    "acknowledged_p99_ms": "acknowledged p99, ms",
    "consumed_p50_ms": "consumed p50, ms",
    "consumed_p99_ms": "consumed p99, ms",
    "cpu_us": "server CPU a record, us",
    "disk_ratio": "disk bytes a payload byte",
    "dirtied_ratio": "dirtied bytes a payload byte",
    "memory_mib": "server memory, MiB",
    **{f"window_{number}_p99_ms": f"p99 in tenth {number}, ms"
       for number in range(1, LONG_WINDOWS + 1)},
    "deleted_records": "records deleted by retention",
    "start_after_kill_ms": "start after a kill, ms",
    "clean_start_ms": "clean start, ms",
}


def print_result(run: Run, result: Result) -> None:
    """Prints each figure's median and range by subject, and the ratios to the other server."""
    subjects = list(result.rounds)
    compared = [subject for subject in subjects if subject != OTHER and OTHER in subjects]
    rows = [["", *(run.other_name if subject == OTHER else subject for subject in subjects),
             *(f"{subject} / {run.other_name}" for subject in compared)]]
    for figure, label in LABELS.items():
        if any(result.values(subject, figure) for subject in subjects):
            rows.append([label, *(spread(result, subject, figure) for subject in subjects),
                         *(ratio(result, subject, figure) for subject in compared)])
    widths = [max(map(len, column)) for column in zip(*rows)]
    print(f"\n{result.case}")
    for row in rows:
        print("  " + "   ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip())
    for failure in result.failures:
        print(f"  FAILED {failure}")


def print_verdicts(verdicts: list[Verdict]) -> None:
    print("\ntargets, with fsync")
    width = max(len(verdict.target) for verdict in verdicts)
    for verdict in verdicts:
        word = {True: "ok", False: "MISS", None: "-"}[verdict.holds]
        value = "" if verdict.ratio is None else f"{verdict.ratio:.2f}"
        bound = f"{verdict.relation} {verdict.bound:g}"
        print(f"{word:4} {verdict.target:{width}} {value:>7}  {bound:11}  [{verdict.conditions}]")


def spread(result: Result, subject: str, figure: str) -> str:
    median, values = result.median(subject, figure), result.values(subject, figure)
    if median is None:
        return "-"
    if len(values) == 1:
        return number(median)
    return f"{number(median)} ({number(min(values))} to {number(max(values))})"


def ratio(result: Result, subject: str, figure: str) -> str:
    ours, theirs = result.median(subject, figure), result.median(OTHER, figure)
    return f"{ours / theirs:.2f}" if ours is not None and theirs else "-"


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"
