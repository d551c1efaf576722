# SPDX-License-Identifier: Apache-2.0
"""A producer's p99 beside background work, as a ratio to its p99 without that work."""

import statistics
from typing import NamedTuple

import load

TOPIC, RATE, SIZE = "timed", 5000, 1024
RATIO_MAX = 2.0


class Round(NamedTuple):
    """Two p99s in milliseconds, and the speed of the work beside the second."""

    alone: float
    beside: float
    bytes_per_second: float


def spread(values: list[float], unit: str) -> str:
    return f"{statistics.median(values):.4g} {unit} ({min(values):.4g} to {max(values):.4g})"


def producer_p99(brokers: object, seconds: float, *options: object, topic: str = TOPIC,
                 rate: int = RATE) -> float:
    """In milliseconds, from the time at which each record was due."""
    figures: dict[str, float] = load.kload(
        "rate", "--brokers", brokers, "--topic", topic, "--size", SIZE, "--rate", rate,
        "--records", int(rate * seconds), *options)
    return figures["p99_us"] / 1000


def report(work: str, rounds: list[Round]) -> None:
    """Prints the median of the rounds' ratios, with the speed that shows that the work went on."""
    ratio = statistics.median(each.beside / each.alone for each in rounds)
    alone, beside, speeds = map(list, zip(*rounds))
    print(f"p99 during {work}: {ratio:.2f}; {spread(beside, 'ms')}, without {spread(alone, 'ms')}; "
          f"work at {spread([speed / (1 << 20) for speed in speeds], 'MiB/s')}; "
          f"{'ok' if ratio <= RATIO_MAX else 'MISS'} (at most {RATIO_MAX:g})", flush=True)
