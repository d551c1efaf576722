# SPDX-License-Identifier: Apache-2.0
"""The checkers of `--all-features` find each anomaly, and none in a correct state."""

import json
import pathlib
import sys
import types
import unittest.mock

import pytest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "Interop"), str(HERE.parent / "PowerCut")]

import faults  # noqa: E402
from footprint import LIMIT, Gauge  # noqa: E402
from load import value  # noqa: E402
from mirroring import check_copy  # noqa: E402
from run import Run  # noqa: E402
from schemas import framed, record  # noqa: E402
from tiering import check_remote, check_sample  # noqa: E402
from validation import check_ids, check_stored  # noqa: E402

POINT = {"number": 8, "oldest_time": "2026-01-01T00:00:00.000Z"}
SERVER = {"backlog_bytes": 0, "failures": []}
REMOTE = {"newest_point": POINT, "disputed": False, "topics_not_uploaded": [], "servers": [SERVER]}


@pytest.mark.parametrize("records, is_wrong", [
    ([], False),
    ([(4, value(12)), (5, b"not acknowledged"), (6, value(18))], False),
    ([(6, value(18))], True),
    ([(4, value(12)), (6, value(18))], True),
    ([(4, value(18))], True)])
def test_a_sample_has_the_acknowledged_values_without_a_gap(records, is_wrong):
    writer = types.SimpleNamespace(topic="old", acknowledged={(0, 4): 12, (0, 6): 18})
    assert any(check_sample(writer, 0, 4, records)) == is_wrong


def test_sound_uploads_pass():
    assert not any(check_remote(REMOTE, servers=1, point=7))


@pytest.mark.parametrize("change", [
    {"newest_point": None},
    {"newest_point": POINT | {"number": 7}},
    {"newest_point": POINT | {"oldest_time": "1970-01-01T00:00:00.000Z"}},
    {"disputed": True},
    {"topics_not_uploaded": ["plain"]},
    {"servers": []},
    {"servers": [SERVER | {"backlog_bytes": 1}]},
    {"servers": [SERVER | {"failures": ["cannot reach"]}]}])
def test_each_flaw_of_the_uploads_is_found(change):
    assert len(list(check_remote(REMOTE | change, servers=1, point=7))) == 1


@pytest.mark.parametrize("copy, offset", [
    ([(0, b"a"), (1, b"b")], None),
    ([(0, b"a")], 1),
    ([(0, b"a"), (1, b"c")], 1),
    ([(1, b"a"), (2, b"b")], 0),
    ([(0, b"a"), (1, b"b"), (2, b"b")], 2)])
def test_a_mirror_has_exactly_the_records_of_its_source(copy, offset):
    found = check_copy({0: [(0, b"a"), (1, b"b")]}, {0: copy})
    assert [int(line.split()[-2]) for line in found] == ([] if offset is None else [offset])


@pytest.mark.parametrize("data, is_wrong", [
    (framed(1, b"one"), False), (framed(2, b"one"), True), (b"one", True)])
def test_only_valid_records_are_stored(data, is_wrong):
    assert any(check_stored({framed(1, b"one")}, {0: [(0, data)]})) == is_wrong


@pytest.mark.parametrize("acknowledged, listed, is_wrong", [
    ({"a": 1, "b": 2}, [("b", 2), ("a", 1)], False),
    ({"a": 1, "b": 2}, [("a", 1)], True),
    ({"a": 1, "b": 2}, [("a", 2), ("b", 1)], True),
    ({"a": 1}, [("a", 1), ("a", 2)], True),
    ({"a": 1}, [("a", 1), ("a", 1)], True),
    ({"a": 1, "b": 1}, [("a", 1), ("b", 1)], True)])
def test_a_server_has_the_acknowledged_ids(acknowledged, listed, is_wrong):
    ids = {field: ("subject", number) for field, number in acknowledged.items()}
    rows = [{"subject": "subject", "id": number,
             "schema": json.dumps(record("R", **{field: "int"}))}
            for field, number in listed]
    assert any(check_ids("server", ids, rows)) == is_wrong


def test_memory_above_the_limit_is_found():
    gauge = Gauge(types.SimpleNamespace(kafka=""))
    gauge.note("server", LIMIT)
    assert not gauge.violations
    gauge.note("server", LIMIT + 1)
    assert gauge.violations


def test_each_kind_of_fault_occurs_even_if_the_time_is_over(monkeypatch):
    kinds = []
    monkeypatch.setattr(faults, "choose", lambda _, fault: fault)
    monkeypatch.setattr(faults, "carry_out", lambda _, fault: kinds.append(fault.kind))
    monkeypatch.setattr("time.sleep", lambda _: None)
    run = Run(unittest.mock.MagicMock(), unittest.mock.MagicMock())
    run.cluster.ended.return_value = []
    run.disturb(faults.plan(1, 60, faults.KINDS), seconds=0, count_min=len(faults.KINDS))
    assert sorted(kinds) == sorted(faults.KINDS)
