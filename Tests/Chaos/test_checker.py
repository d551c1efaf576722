# SPDX-License-Identifier: Apache-2.0
"""The checker finds each kind of violation, and nothing in a run without any."""

import pathlib
import subprocess
import sys
import time
import types

import pytest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "Interop"), str(HERE.parent / "PowerCut")]

import changes  # noqa: E402
import checker  # noqa: E402
import clocks  # noqa: E402
import faults  # noqa: E402
import tables  # noqa: E402
from epochs import EpochChecker  # noqa: E402
from load import value  # noqa: E402
from offsets import Offsets  # noqa: E402
from report import Timeline  # noqa: E402


def partition(*numbers):
    return {0: [(offset, value(number)) for offset, number in enumerate(numbers)]}


def writer(*numbers, is_idempotent=True, acknowledged=None):
    """A writer whose records have the offsets of their numbers."""
    return types.SimpleNamespace(
        topic="t", partitions=1, sent=len(numbers), is_idempotent=is_idempotent,
        acknowledged={(0, number): number for number in numbers} if acknowledged is None else acknowledged)


def test_a_run_without_violations():
    found = partition(0, 1, 2)
    assert not list(checker.check_offsets("t", found))
    assert not list(checker.check_writer(writer(0, 1, 2), found))
    assert not list(checker.check_reader(types.SimpleNamespace(topic="t", read=found), found))


@pytest.mark.parametrize("numbers, said", [
    ((0, 1), "record 2 was acknowledged at offset 2, where there is nothing"),
    ((0, 2, 1), "record 1 comes after 2"),
    ((0, 1, 1, 2), "1 records are doubled, the first is 1"),
    ((0, 2), "1 records are missing, the first is 1"),
])
def test_records_of_idempotent_producers(numbers, said):
    assert any(said in violation
               for violation in checker.check_writer(writer(0, 1, 2), partition(*numbers)))


def test_plain_producers_may_repeat_records_but_not_lose_them():
    plain = writer(0, 1, 2, is_idempotent=False, acknowledged={(0, 0): 0, (0, 2): 1, (0, 3): 2})
    assert not list(checker.check_writer(plain, partition(0, 1, 1, 2)))
    assert any("1 records are missing" in violation
               for violation in checker.check_writer(plain, partition(0, 1, 1)))


def test_gaps_and_changes_of_offsets():
    found = partition(0, 1, 2)
    assert list(checker.check_offsets("t", {0: [found[0][0], found[0][2]]}))
    reader = types.SimpleNamespace(topic="t", read=partition(0, 2))
    assert "now there is" in next(checker.check_reader(reader, found))
    reader.read = partition(0, 1)
    assert "2 records of 3" in next(checker.check_reader(reader, found))


def test_a_record_that_has_changed():
    found = partition(0, 1, 2)
    offset, data = found[0][1]
    found[0][1] = (offset, data[:-1] + b"?")
    for is_idempotent in (True, False):
        changed = writer(0, 1, 2, is_idempotent=is_idempotent, acknowledged={})
        assert list(checker.check_writer(changed, found)) == [
            "t-0: the record at offset 1 has changed"]


def test_records_that_a_group_has_skipped():
    def member(*offsets):
        return types.SimpleNamespace(topic="t", seen={0: set(offsets)})
    found = partition(0, 1, 2)
    assert not list(checker.check_members([member(0, 2), member(1, 2)], found))
    assert list(checker.check_members([member(0), member(2)], found)) == [
        "t-0: the group has skipped 1 records, the first at 1"]


def test_committed_offsets_that_go_back():
    offsets = Offsets("g")
    offsets.begin({0: 5})
    offsets.end({0: 5})
    offsets.begin({0: 7})
    for read in (5, 7, 8):
        offsets.compare(offsets.expected(), {0: read})
    assert not offsets.violations
    offsets.end({0: 7})
    offsets.compare(offsets.expected(), {0: 5})
    offsets.compare(offsets.expected(), {})
    assert len(offsets.violations) == 2


def test_only_the_offset_of_a_retried_commit_may_come_back():
    offsets = Offsets("g")
    for offset, was_retried in ((3, False), (5, True), (7, False)):
        offsets.begin({0: offset})
        offsets.end({0: offset}, was_retried)
    offsets.compare(offsets.expected(), {0: 5})
    assert not offsets.violations
    offsets.compare(offsets.expected(), {0: 3})
    assert len(offsets.violations) == 1


def test_equal_seeds_give_equal_faults_of_every_kind():
    planned = faults.plan(7, 5, faults.KINDS)
    assert planned == faults.plan(7, 5, reversed(faults.KINDS))
    assert planned != faults.plan(8, 5, faults.KINDS)
    assert {fault.kind for fault in planned} == set(faults.KINDS)


def test_a_fault_chooses_a_server_of_the_cluster():
    cluster = types.SimpleNamespace(hosts={1: None, 2: None, 4: None})
    victims = {faults.choose(cluster, fault).victim for fault in faults.plan(7, 5, faults.KINDS)}
    assert victims == {1, 2, 4}


def test_a_clock_is_wrong_for_its_own_processes(tmp_path):
    assert clocks.build(tmp_path) is None
    clock = clocks.Clock(tmp_path / "clock")
    for shift in (-86_400, 0, 3_600):
        clock.shift(shift)
        now = int(subprocess.check_output([*clock.wrapper(), "date", "+%s"]))
        assert abs(now - time.time() - shift) < 600


def test_gaps_belong_to_the_fault_that_caused_them():
    timeline = Timeline()
    for moment in (10, 20):
        timeline.add(moment, None)
    writer = types.SimpleNamespace(topic="t", times={0: [1, 9, 14, 19.5, 22, 29]})
    assert timeline.gaps([writer], 30) == [(5.5, 14, "t-0"), (7, 22, "t-0")]


def ledger(*steps):
    """A ledger with the changes of the topic t; each step is a method's name and its values."""
    result = changes.Ledger()
    for method, values in steps:
        getattr(result, method)("t", values)
    return result


def differences(history, state):
    return list(changes.check_server(history, ["t"], "s", {} if state is None else {"t": state}))


CREATED = ("acknowledge", {changes.EXISTS: True, "a": 1, "b": 1})
DELETED = ("acknowledge", {changes.EXISTS: False})


def test_a_server_has_the_last_acknowledged_value_of_each_setting():
    history = ledger(CREATED, ("acknowledge", {"a": 2}), ("acknowledge", {"b": 3}))
    assert not differences(history, {"a": 2, "b": 3, "other": 0})
    assert differences(history, {"a": 1, "b": 3}) == ["t: a is 1 at s, not 2"]
    assert differences(history, {"a": 2}) == ["t: b is None at s, not 3"]


def test_a_change_with_an_unknown_outcome_may_take_effect_even_after_a_later_one():
    history = ledger(CREATED, ("doubt", {"a": 2}))
    assert not differences(history, {"a": 1, "b": 1})
    assert not differences(history, {"a": 2, "b": 1})
    assert differences(history, {"a": 1, "b": 2}) == ["t: b is 2 at s, not 1"]
    history.acknowledge("t", {"a": 3})
    assert not differences(history, {"a": 2, "b": 1})
    assert differences(history, {"a": 1, "b": 1}) == ["t: a is 1 at s, not 2 or 3"]


def test_a_lost_creation_and_a_lost_deletion():
    assert differences(ledger(CREATED), None) == ["t is missing at s"]
    assert differences(ledger(CREATED, DELETED), {"a": 1, "b": 1}) == ["t still exists at s"]
    assert not differences(ledger(CREATED, DELETED), None)


def test_a_creation_with_an_unknown_outcome():
    attempt = ("doubt", {changes.EXISTS: True})
    assert not differences(ledger(attempt), None)
    assert not differences(ledger(attempt), {"a": 1})
    assert differences(ledger(attempt, CREATED), None) == ["t is missing at s"]
    # The first attempt arrives after the deletion.
    assert not differences(ledger(attempt, CREATED, ("acknowledge", {"a": 2}), DELETED), {"a": 1})


def test_a_deletion_with_an_unknown_outcome_excuses_no_lost_setting():
    history = ledger(CREATED, ("acknowledge", {"a": 2}), ("doubt", {changes.EXISTS: False}))
    assert not differences(history, None)
    assert not differences(history, {"a": 2, "b": 1})
    assert differences(history, {"a": 1, "b": 1}) == ["t: a is 1 at s, not 2"]


def test_a_subject_that_nobody_has_created():
    assert list(changes.check_server(ledger(), [], "s", {"t": {}})) == [
        "t exists at s, but was never created"]


def test_servers_agree_on_a_change_with_an_unknown_outcome():
    assert not list(changes.check_agreement(["t", "u"], {"r": {"t": {"a": 1}}, "s": {"t": {"a": 1}}}))
    assert list(changes.check_agreement(["t"], {"q": {"t": {}}, "r": {"t": {}}, "s": {}})) == [
        "t is {} at q, and None at s"]


def test_a_record_that_an_outdated_retention_has_deleted():
    written = {(0, 0): b"x", (1, 1): b"y"}
    assert not list(changes.check_retained("t", written, {0: [(0, b"x")], 1: [(1, b"y")]}))
    violation, = changes.check_retained("t", written, {0: [(0, b"x")], 1: []})
    assert violation.startswith("t-1: the record at offset 1 is gone")


def test_a_size_limit_that_is_not_in_effect():
    assert not list(changes.check_limit("t", 20, {(0, 10): True, (0, 30): False}))
    assert list(changes.check_limit("t", 20, {(0, 30): True, (1, 10): False})) == [
        "t-0 accepts a record of 30 bytes, and max.message.bytes is 20",
        "t-1 refuses a record of 10 bytes, and max.message.bytes is 20"]


# A key that is overwritten, one that is deleted, and a write with an unknown outcome.
WRITES = [tables.Write(b"w%d" % number, key, data) for number, (key, data) in enumerate(
    [(b"a", b"1"), (b"b", b"1"), (b"a", b"2"), (b"b", None), (b"a", b"3")])]


def history():
    """The writes, of which all but the last are acknowledged at the offsets of their numbers."""
    history = tables.History("t-0")
    for offset, write in enumerate(WRITES):
        history.send(write)
        if write != WRITES[-1]:
            assert not history.acknowledge(write, offset)
    return history


def kept(*offsets):
    return [(offset, WRITES[offset]) for offset in offsets]


@pytest.mark.parametrize("offsets", [(0, 1, 2, 3, 4), (0, 1, 2, 3), (2, 3), (2,), (4,)])
def test_compaction_may_remove_superseded_records_and_tombstones(offsets):
    assert not history().check(kept(*offsets), None)


@pytest.mark.parametrize("records, said", [
    (kept(1, 2), "the key b'b' is back with b'w1'"),
    (kept(3), "the key b'a' has lost its value b'w2'"),
    (kept(0, 3), "the key b'a' has b'w0' in place of b'w2'"),
    ([(2, WRITES[2]._replace(value=b"x"))], "nobody has written"),
    ([(2, WRITES[4])], "and had b'w2'"),
    ([(7, WRITES[2])], "was at offset 2"),
    ([(4, WRITES[4]), (5, WRITES[4])], "doubled or out of order"),
])
def test_records_and_tables_that_compaction_must_not_leave(records, said):
    for end in (None, 8):
        violation, = history().check(records, end)
        assert said in violation


def test_an_early_or_slow_read_may_have_a_deleted_value():
    assert not history().check(kept(1, 2), 3)
    assert not history().check(kept(1, 2), 4, is_slow=True)
    assert history().check(kept(0, 3), 4, is_slow=True)


def test_replicas_that_differ_or_are_not_cleaned():
    assert not list(tables.check_agreement("t-0", {"p": kept(0, 1, 2, 3), "q": kept(2)}))
    assert list(tables.check_agreement("t-0", {"p": kept(2), "q": kept(4)})) == [
        "t-0: p and q differ in 1 keys, such as [b'a']"]
    assert not list(tables.check_cleaned("t-0", kept(2)))
    assert list(tables.check_cleaned("t-0", kept(0, 2, 3))) == [
        "t-0: 2 of 3 records are superseded or tombstones"]


def test_a_leader_must_have_the_epoch_and_offset_that_were_read():
    fake = types.SimpleNamespace
    epochs = EpochChecker(fake(kafka=""), fake(topic="t", partitions=1))

    def check(epoch, end, error=0):
        row = fake(partition=0, error_code=error, leader_epoch=epoch, end_offset=end)
        epochs.check(fake(ask=lambda _: fake(topics=[fake(partitions=[row])])), {0: (2, 328)})

    check(2, 329)
    check(-1, -1, error=6)
    assert epochs.answers == 1
    for epoch, end in [(1, 321), (2, 328), (1, 329), (-1, -1)]:
        with pytest.raises(AssertionError, match="was read in epoch 2"):
            check(epoch, end)
