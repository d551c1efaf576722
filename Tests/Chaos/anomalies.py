# SPDX-License-Identifier: Apache-2.0
"""The history of a run's transactions, and the anomalies that it must not have.

Every written value is unique. The anomalies are those of Jepsen's analyses of Redpanda and
Bufstream. Write cycles are legal, since transactions interleave. All checks take linear time.
"""

import collections
import dataclasses
import graphlib
import itertools
import typing

from checker import SHOWN

COMMITTED, ABORTED, UNKNOWN = "committed", "aborted", "unknown"


class Record(typing.NamedTuple):
    """A value at its place. A partition is named as `topic-0`."""

    partition: str
    offset: int
    value: str

    def __str__(self):
        return f"'{self.value}' at offset {self.offset} of {self.partition}"


@dataclasses.dataclass
class Transaction:
    """A transaction is aborted unless its commit began, and then unknown until that succeeds."""

    outcome: str = ABORTED
    commit_began: float | None = None
    values: list = dataclasses.field(default_factory=list)


class History:
    """The events of all clients. Moments are those of the machine's monotonic clock."""

    def __init__(self):
        self.transactions = collections.defaultdict(Transaction)
        self.writers = {}  # value -> name of its transaction
        self.acknowledged = {}  # value -> record
        self.reads = []  # (record, moment, name of the reading transaction or None)
        self.commit_moments = []
        self.errors = collections.Counter()
        self.error_texts = {}  # name -> the client's last message

    def add(self, event, name, moment, *details):
        """Adds an event of the transaction with this name, as a worker's journal has it."""
        if event == "read":
            self.reads.append((Record(*details), moment, name))
        elif event == "write":
            self.transactions[name].values.append(details[0])
            self.writers[details[0]] = name
        elif event == "acknowledged":
            self.acknowledged[details[2]] = Record(*details)
        elif event == "commit":
            self.transactions[name].outcome = UNKNOWN
            self.transactions[name].commit_began = moment
        elif event == "committed":
            self.transactions[name].outcome = COMMITTED
            self.commit_moments.append(moment)
        else:
            assert event == "error", event
            self.errors[details[0]] += 1
            self.error_texts[details[0]] = details[1]


def check(history, final):
    """Compares a history with the records that a `read_committed` reader gets in the end."""
    seen = dict.fromkeys([*(record for record, _, _ in history.reads), *final])
    for anomalies in (
            missing_writes(history, final), duplicate_writes(seen),
            inconsistent_offsets(history, seen), aborted_reads(history, seen),
            early_reads(history), torn_transactions(history, seen, final), circular_reads(history)):
        yield from abridged(anomalies)


def abridged(anomalies):
    yield from itertools.islice(anomalies, SHOWN)
    if rest := sum(1 for _ in anomalies):
        yield f"and {rest} more of this kind"


def missing_writes(history, final):
    """A committed value is lost if readers got it or a later one, and otherwise unseen."""
    visible = {record.value for record in final}
    highest = collections.defaultdict(lambda: -1)
    for record in [*(record for record, _, _ in history.reads), *final]:
        highest[record.partition] = max(highest[record.partition], record.offset)
    for name, transaction in history.transactions.items():
        for value in transaction.values:
            if transaction.outcome == COMMITTED and value not in visible:
                record = history.acknowledged.get(value)
                kind = "lost" if record and record.offset <= highest[record.partition] else "unseen"
                yield f"{kind} write: {name} has committed {record or repr(value)}"


def duplicate_writes(seen):
    first = {}
    for record in seen:
        if first.setdefault(record.value, record) != record:
            yield f"duplicate write: {first[record.value]} is also {record}"


def inconsistent_offsets(history, seen):
    by_place = {}
    for record in [*history.acknowledged.values(), *seen]:
        other = by_place.setdefault((record.partition, record.offset), record)
        if other != record:
            yield f"inconsistent offsets: {other} is also '{record.value}'"
    for record in seen:
        other = history.acknowledged.get(record.value, record)
        if other != record and other not in seen:
            yield f"inconsistent offsets: {record} was acknowledged as {other}"


def aborted_reads(history, seen):
    for record in seen:
        name = history.writers.get(record.value)
        if name is None:
            yield f"unwritten read: no transaction has written {record}"
        elif history.transactions[name].outcome == ABORTED:
            yield f"aborted read: {name} never began to commit {record}"


def early_reads(history):
    for record, moment, _ in history.reads:
        if name := history.writers.get(record.value):
            began = history.transactions[name].commit_began
            if began is not None and moment < began:
                yield f"early read: {record} was read {began - moment:.3f} s before its commit"


def torn_transactions(history, seen, final):
    """Whatever its outcome, a transaction of which anything was read is whole in the end."""
    read, visible = ({record.value for record in records} for records in (seen, final))
    for name, transaction in history.transactions.items():
        missing = [value for value in transaction.values if value not in visible]
        if missing and not read.isdisjoint(transaction.values):
            yield (f"torn transaction: {name} ({transaction.outcome}) was read, and lacks "
                   f"{len(missing)} of {len(transaction.values)} values, such as '{missing[0]}'")


def circular_reads(history):
    """No transaction reads a value that depends on one of its own (Adya's G1c)."""
    sources = collections.defaultdict(set)
    for record, _, reader in history.reads:
        if reader and record.value in history.writers:
            sources[reader].add(history.writers[record.value])
    try:
        graphlib.TopologicalSorter(sources).prepare()
    except graphlib.CycleError as error:
        yield f"circular read: {' is read by '.join(error.args[1])}"


def check_inputs(topic, inputs, outputs):
    """Each input is in a topic of the pipeline exactly once."""
    counts = collections.Counter(outputs)
    for kind, numbers in (
            ("missing", [number for number in inputs if number not in counts]),
            ("duplicated", [number for number, count in counts.items() if count > 1]),
            ("invented", list(counts.keys() - set(inputs)))):
        if numbers:
            yield f"{kind} input: {len(numbers)} in {topic}, the first is {min(numbers)}"


def check_reader(read, final):
    """A reader that ran all the time got the records of each partition once and in order."""
    for partition in sorted({record.partition for record in [*read, *final]}):
        pairs = itertools.zip_longest(*(
            [record for record in records if record.partition == partition]
            for records in (read, final)))
        for got, there in pairs:
            if got != there:
                yield f"inconsistent reader: it got {got} in place of {there}"
                break


def check_stable_offsets(stable, high):
    """No transaction is open in the end. Both arguments have an offset for each partition."""
    for partition, end in high.items():
        if stable[partition] < end:
            yield (f"hanging transaction: the last stable offset of {partition} is "
                   f"{stable[partition]}, and its high watermark {end}")


def check_group(committed, consumed):
    """The group's offsets are past all records whose outputs are visible."""
    for partition, last in {record.partition: record for record in consumed}.items():
        if committed[partition] <= last.offset:
            yield f"lost offset: the group is at {committed[partition]}, not past {last}"
