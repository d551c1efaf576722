# SPDX-License-Identifier: Apache-2.0
"""The content of partitions, and its comparison with the replicas of one server."""

import dataclasses
import struct
from collections.abc import Iterable, Iterator

from kafka.protocol.consumer import FetchRequest

from batches import read_records
from damage import Log
from kafka_wire import NONE, Wire
from server import Server
from transaction_wire import CONTROL, READ_COMMITTED, TRANSACTIONAL

Record = tuple[bytes, bytes | None]


@dataclasses.dataclass
class Content:
    """The bounds of a partition, and the key and value of its committed records by offset."""

    is_compacted: bool = False
    start: int = 0
    end: int = 0
    records: dict[int, Record] = dataclasses.field(default_factory=dict)

    def visible(self) -> dict[int, Record]:
        """The records that a reader must get: of a compacted topic, the last one of each key."""
        records = {offset: self.records[offset] for offset in sorted(self.records)
                   if offset >= self.start}
        if not self.is_compacted:
            return records
        last = {key: offset for offset, (key, _) in records.items()}
        return {offset: records[offset] for offset in last.values()
                if records[offset][1] is not None}


@dataclasses.dataclass
class Reading(Content):
    """The content of one replica, as far as it could be read. Unknown bounds are -1."""

    error_code: int = NONE
    # The offset at which the server has returned no more records.
    reached: int = -1

    @property
    def is_complete(self) -> bool:
        return self.error_code == NONE and self.reached >= self.end

    def invented(self, expected: Content) -> list[int]:
        """The offsets of records that were aborted, or were not written."""
        return [offset for offset, record in self.records.items()
                if expected.records.get(offset) != record]

    def differences(self, expected: Content) -> Iterator[str]:
        if (self.start, self.end) != (expected.start, expected.end):
            yield (f"has the offsets {self.start}..<{self.end}, "
                   f"not {expected.start}..<{expected.end}")
        if not self.is_complete:
            yield f"is read up to offset {self.reached}, with error code {self.error_code}"
            return
        found, wanted = self.visible(), expected.visible()
        if lost := sorted(wanted.keys() - found.keys()):
            yield f"has lost {len(lost)} records, from offset {lost[0]} on"
        if returned := [found[offset][0] for offset in sorted(found.keys() - wanted.keys())]:
            yield f"has {len(returned)} deleted or superseded records, with the keys {returned[:5]}"


def read(server: Server, expected: dict[Log, Content]) -> dict[Log, Reading]:
    """Reads a server's own replicas from their expected starts on, with `read_committed`."""
    readings = {log: Reading(content.is_compacted, -1, -1) for log, content in expected.items()}
    positions = {log: content.start for log, content in expected.items()}
    places = {(log.topic, log.partition): log for log in expected}
    with Wire(server) as wire:
        while positions:
            for topic in wire.ask(_fetch(positions, server.settings["node.rack"])).responses:
                for row in topic.partitions:
                    log = places[topic.topic, row.partition_index]
                    reading, position = readings[log], positions.pop(log)
                    reading.error_code = row.error_code
                    if row.log_start_offset >= 0:
                        reading.start, reading.end = row.log_start_offset, row.high_watermark
                    reading.reached = _add_committed(row, position, reading.records)
                    if position < reading.reached < reading.end:
                        positions[log] = reading.reached
    return readings


def _fetch(positions: dict[Log, int], rack: str) -> FetchRequest:
    """A request that followers answer too, since it comes from their rack."""
    def partitions(name: str) -> Iterable[FetchRequest.FetchTopic.FetchPartition]:
        return [FetchRequest.FetchTopic.FetchPartition(
            partition=log.partition, current_leader_epoch=-1, fetch_offset=offset,
            log_start_offset=-1, partition_max_bytes=4 << 20)
            for log, offset in positions.items() if log.topic == name]
    return FetchRequest(
        version=11, replica_id=-1, max_wait_ms=0, min_bytes=0, max_bytes=16 << 20,
        isolation_level=READ_COMMITTED, session_id=0, session_epoch=-1, forgotten_topics_data=[],
        rack_id=rack, topics=[FetchRequest.FetchTopic(topic=name, partitions=partitions(name))
                              for name in sorted({log.topic for log in positions})])


def _add_committed(row, first: int, records: dict[int, Record]) -> int:
    """Adds the records of a fetched partition as a consumer would; returns the next offset."""
    data, following = bytes(row.records or b""), first
    aborted = [(found.first_offset, found.producer_id) for found in row.aborted_transactions or []]
    while data:
        base, size, attributes, last, producer, count = struct.unpack_from(">qi9xhi16xq6xi", data)
        begun = [entry for entry in aborted if entry[0] <= base and entry[1] == producer]
        if attributes & CONTROL:
            aborted = [entry for entry in aborted if entry not in begun]
        elif not (attributes & TRANSACTIONAL and begun):
            records |= {offset: (key, value) for offset, key, value, _
                        in read_records(data[61:12 + size], base, count) if offset >= first}
        data, following = data[12 + size:], base + last + 1
    return following
