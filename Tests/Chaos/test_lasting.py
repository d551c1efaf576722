# SPDX-License-Identifier: Apache-2.0
"""The check of progress, and the plan of lasting faults."""

import itertools
import pathlib
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "Interop"), str(HERE.parent / "PowerCut")]

import lasting  # noqa: E402
from progress import Stalls  # noqa: E402


def test_a_count_that_stands_still_beyond_the_limit_is_a_stall():
    counts, now = {"steady": 0, "late": 0, "stuck": 0}, 0
    stalls = Stalls(lambda: counts, lambda: now)
    for now in range(1, 31):
        counts["steady"] += 1
        counts["late"] += now >= 21
        counts["stuck"] += now <= 5
        stalls.look()
    assert list(stalls.beyond(20)) == [
        "no progress of late for 21 s", "no progress of stuck for 25 s"]
    assert list(stalls.beyond(25)) == []


def test_each_sickness_and_then_each_kind_comes_before_any_repeats():
    planned = list(itertools.islice(lasting.plan(7, lasting.KINDS), len(lasting.KINDS)))
    first = planned[:lasting.count_min(lasting.KINDS)]
    assert {fault.kind.partition("+")[0] for fault in first} == set(lasting.SICKNESSES)
    assert sorted(fault.kind for fault in planned) == sorted(lasting.KINDS)
    assert all(fault.seconds > lasting.parts(fault.kind)[0].stall_seconds for fault in planned)
