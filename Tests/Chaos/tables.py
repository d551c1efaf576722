# SPDX-License-Identifier: Apache-2.0
"""The writes to a compacted topic, and the records and tables that they permit."""

import threading
import typing


class Write(typing.NamedTuple):
    """A record without its offset. Its name travels in a header, so tombstones have one too."""

    name: bytes
    key: bytes
    value: bytes | None


class History:
    """The writes to one partition. Each key has one idempotent writer. Any thread may call."""

    def __init__(self, place):
        self.place = place
        self.lock = threading.Lock()
        self.writes = {}  # key -> writes in the order of sending
        self.ranks = {}  # write -> its position among those of its key
        self.acknowledged = set()
        # From acknowledgements and from reads of committed records.
        self.offsets = {}  # write -> offset
        self.written = {}  # offset -> write

    def send(self, write):
        with self.lock:
            writes = self.writes.setdefault(write.key, [])
            self.ranks[write] = len(writes)
            writes.append(write)

    def acknowledge(self, write, offset):
        """Returns violations. The answer to a repeated request may have no offset."""
        with self.lock:
            self.acknowledged.add(write)
        return [] if offset is None or offset < 0 else self.learn([(offset, write)])

    def learn(self, records):
        """Notes the offsets of committed records; returns violations."""
        with self.lock:
            found = list(self._check_records(records))
            if not found:
                self.offsets.update((write, offset) for offset, write in records)
                self.written.update(records)
            return found

    def check(self, records, end, is_slow=False):
        """The violations in the pairs of offset and write from a read of all offsets below `end`.

        A read that is slower than `delete.retention.ms` may have a value without its tombstone.
        Without an end, the writers have ended and the read has reached all their records."""
        with self.lock:
            found = list(self._check_records(records))
            return found or list(self._check_table(records, end, is_slow))

    def _check_records(self, records):
        last_offset, last_ranks = -1, {}
        for offset, write in records:
            said = f"{self.place}: offset {offset} has {write.name} of the key {write.key}"
            if write not in self.ranks:
                yield f"{said}, which nobody has written with this content"
            elif self.written.get(offset, write) != write:
                yield f"{said}, and had {self.written[offset].name}"
            elif self.offsets.get(write, offset) != offset:
                yield f"{said}, which was at offset {self.offsets[write]}"
            elif offset <= last_offset or self.ranks[write] <= last_ranks.get(write.key, -1):
                yield f"{said}, which is doubled or out of order"
            last_offset, last_ranks[write.key] = offset, self.ranks.get(write, -1)

    def _check_table(self, records, end, is_slow):
        table = {write.key: write for _, write in records}
        for key, writes in self.writes.items():
            due = next((write for write in reversed(writes) if self._is_due(write, end)), None)
            if due is None:
                continue
            # Later writes have an unknown outcome, or an unknown offset.
            permitted, found = writes[self.ranks[due]:], table.get(key)
            may_be_deleted = any(write.value is None for write in permitted)
            if found is None:
                if not may_be_deleted:
                    yield f"{self.place}: the key {key} has lost its value {due.name}"
            elif self.ranks[found] < self.ranks[due] and not (is_slow and may_be_deleted):
                if due.value is not None:
                    yield f"{self.place}: the key {key} has {found.name} in place of {due.name}"
                elif found.value is not None:
                    yield (f"{self.place}: the key {key} is back with {found.name}, "
                           f"although {due.name} has deleted it")

    def _is_due(self, write, end):
        return write in self.acknowledged if end is None else self.offsets.get(write, end) < end


def fold(records):
    """The offset and the last write of each key that is not deleted."""
    table = {write.key: (offset, write) for offset, write in records}
    return {key: record for key, record in table.items() if record[1].value is not None}


def check_agreement(place, records_by_replica):
    """Replicas that have all records fold to the same table."""
    (first, table), *others = (
        (name, fold(records)) for name, records in records_by_replica.items())
    for name, other in others:
        keys = sorted(key for key in {*table, *other} if table.get(key) != other.get(key))
        if keys:
            yield f"{place}: {first} and {name} differ in {len(keys)} keys, such as {keys[:3]}"


def check_cleaned(place, records):
    """In the end, compaction leaves no superseded record and no tombstone."""
    if excess := len(records) - len(fold(records)):
        yield f"{place}: {excess} of {len(records)} records are superseded or tombstones"
