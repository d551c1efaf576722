# SPDX-License-Identifier: Apache-2.0
"""The checker of transactions finds each anomaly, and none in a correct history."""

import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))

import anomalies  # noqa: E402
from anomalies import ABORTED, COMMITTED, UNKNOWN, History, Record  # noqa: E402

A, B = Record("t-0", 0, "a"), Record("t-1", 0, "b")
C, D = Record("t-0", 2, "c"), Record("t-1", 2, "d")
BEFORE, COMMIT, AFTER = 1, 2, 3


def transaction(name, outcome, *records):
    events = [("write", name, 0, record.value) for record in records]
    events += [("acknowledged", name, 0, *record) for record in records]
    return events + [(event, name, COMMIT) for event in {
        ABORTED: [], UNKNOWN: ["commit"], COMMITTED: ["commit", "committed"]}[outcome]]


def read(record, by=None, moment=AFTER):
    return [("read", by, moment, *record)]


def found(events, final):
    history = History()
    for event in events:
        history.add(*event)
    return list(anomalies.check(history, final))


def kinds(violations):
    return {violation.split(":")[0] for violation in violations}


FIRST, SECOND = transaction("first", COMMITTED, A, B), transaction("second", COMMITTED, C, D)
DOUBTFUL = transaction("first", UNKNOWN, A, B)


@pytest.mark.parametrize("events, final", [
    (FIRST + SECOND + read(A) + read(B, by="second"), [A, B, C, D]),
    (transaction("first", ABORTED, A, B) + SECOND, [C, D]),
    (DOUBTFUL + SECOND, [C, D]),
    (DOUBTFUL + SECOND + read(A), [A, B, C, D]),
    # A write cycle: each transaction comes first in one partition.
    (transaction("first", COMMITTED, A, D) + transaction("second", COMMITTED, B, C), [A, B, C, D]),
])
def test_a_correct_history_has_no_anomaly(events, final):
    assert found(events, final) == []


@pytest.mark.parametrize("events, final, expected", [
    (FIRST + SECOND, [C, D], {"lost write"}),
    (FIRST + SECOND, [A, B], {"unseen write"}),
    (FIRST + read(A) + read(B), [], {"lost write", "torn transaction"}),
    (FIRST, [A, B, A._replace(offset=5)], {"duplicate write"}),
    (FIRST, [A._replace(offset=5), B], {"inconsistent offsets"}),
    (FIRST + transaction("second", ABORTED, C._replace(offset=0)), [A, B],
     {"inconsistent offsets"}),
    (transaction("first", ABORTED, A, B), [A, B], {"aborted read"}),
    (transaction("first", ABORTED, A) + read(A), [], {"aborted read", "torn transaction"}),
    (FIRST, [A, B, C], {"unwritten read"}),
    (FIRST + read(A, moment=BEFORE), [A, B], {"early read"}),
    (DOUBTFUL, [A], {"torn transaction"}),
    (DOUBTFUL + read(A), [], {"torn transaction"}),
    (FIRST + SECOND + read(A, by="second") + read(D, by="first"), [A, B, C, D], {"circular read"}),
    (FIRST + read(A, by="first"), [A, B], {"circular read"}),
])
def test_each_anomaly_is_found(events, final, expected):
    assert kinds(found(events, final)) == expected


def test_a_long_chain_of_reads_is_checked_and_the_report_is_short():
    records = [Record("t-0", offset, str(offset)) for offset in range(5_000)]
    events = [event for record in records for event in transaction(record.value, COMMITTED, record)]
    events += [read(source, by=record.value)[0] for source, record in zip(records, records[1:])]
    assert found(events, records) == []
    assert found(events, records[100:])[anomalies.SHOWN] == "and 95 more of this kind"


@pytest.mark.parametrize("outputs, expected", [
    ([2, 0, 1], set()), ([0, 2], {"missing input"}), ([0, 1, 1, 2], {"duplicated input"}),
    ([0, 1, 2, 3], {"invented input"})])
def test_each_input_must_be_in_the_output_once(outputs, expected):
    assert kinds(anomalies.check_inputs("output", range(3), outputs)) == expected


@pytest.mark.parametrize("got, is_right", [
    ([B, A, D, C], True), ([C, A, B, D], False), ([C, B, D], False), ([A, B, D], False),
    ([A, A, C, B, D], False)])
def test_the_reader_must_get_each_partition_whole_and_in_order(got, is_right):
    assert (not list(anomalies.check_reader(got, [A, C, B, D]))) == is_right


def test_each_last_stable_offset_must_reach_its_high_watermark():
    high = {"t-0": 4, "t-1": 7}
    assert not list(anomalies.check_stable_offsets(high, high))
    assert kinds(anomalies.check_stable_offsets({"t-0": 4, "t-1": 6}, high)) == {
        "hanging transaction"}


def test_the_group_must_be_past_the_consumed_records():
    assert not list(anomalies.check_group({"t-0": 3}, [A, C]))
    assert kinds(anomalies.check_group({"t-0": 2}, [A, C])) == {"lost offset"}
