# SPDX-License-Identifier: Apache-2.0
"""Compares what the servers keep with what they acknowledged."""

import contextlib
import time

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException, TopicPartition

from load import CONNECTION, SECONDS, value

# A fault can harm thousands of records; the first show enough.
SHOWN = 5


def read_all(kafka, topic, partitions, within=SECONDS, content=confluent_kafka.Message.value):
    """All records of each partition, as pairs of offset and content."""
    found = {partition: [] for partition in range(partitions)}
    open_partitions = set(found)
    with contextlib.closing(confluent_kafka.Consumer({
            "bootstrap.servers": kafka, "group.id": "checker", "enable.auto.commit": False,
            "auto.offset.reset": "error", "enable.partition.eof": True, "check.crcs": True,
            **CONNECTION})) as client:
        client.assign([TopicPartition(topic, partition, 0) for partition in found])
        deadline = time.monotonic() + within
        while open_partitions:
            # The call waits for all of these messages, or until its time is over.
            messages = client.consume(1000, 0.2)
            if messages:
                deadline = time.monotonic() + within
            elif time.monotonic() > deadline:
                raise AssertionError(f"{topic}: partitions {sorted(open_partitions)} are not readable")
            for message in messages:
                if message.error() is None:
                    found[message.partition()].append((message.offset(), content(message)))
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    open_partitions.discard(message.partition())
                elif not message.error().retriable() and message.error().code() in (
                        KafkaError._AUTO_OFFSET_RESET, KafkaError.OFFSET_OUT_OF_RANGE):
                    raise KafkaException(message.error())
    return found


def check_offsets(topic, found):
    """Offsets are those from 0 on, without a gap."""
    for partition, records in found.items():
        for expected, (offset, _) in enumerate(records):
            if offset != expected:
                yield f"{topic}-{partition}: offset {offset} comes in place of {expected}"
                break


def check_writer(writer, found):
    """Each acknowledged record is where its acknowledgement said, and an idempotent producer's records
    are there once and in order."""
    missing = []
    for (partition, offset), number in writer.acknowledged.items():
        records = found[partition]
        if offset >= len(records) or records[offset][1] != value(number):
            there = records[offset][1][:20] if offset < len(records) else "nothing"
            missing.append(f"{writer.topic}-{partition}: record {number} was acknowledged at offset "
                           f"{offset}, where there is {there}")
    yield from missing[:SHOWN]
    if len(missing) > SHOWN:
        yield f"{writer.topic}: {len(missing)} acknowledged records are not where they were"
    for partition, records in found.items():
        expected = range(partition, writer.sent, writer.partitions)
        numbers = [int(data.split(b" ", 1)[0]) for _, data in records]
        if writer.is_idempotent:
            yield from check_order(f"{writer.topic}-{partition}", numbers, expected)
        else:
            lost = sorted(set(expected) - set(numbers))
            if lost:
                yield f"{writer.topic}-{partition}: {len(lost)} records are missing, the first is {lost[0]}"
        for offset, (_, data) in enumerate(records):
            if data != value(numbers[offset]):
                yield f"{writer.topic}-{partition}: the record at offset {offset} has changed"
                break


def check_order(place, numbers, expected):
    if numbers == list(expected):
        return
    if len(numbers) != len(set(numbers)):
        seen = set()
        again = next(number for number in numbers if number in seen or seen.add(number))
        yield f"{place}: {len(numbers) - len(set(numbers))} records are doubled, the first is {again}"
    lost = sorted(set(expected) - set(numbers))
    if lost:
        yield f"{place}: {len(lost)} records are missing, the first is {lost[0]}"
    for before, after in zip(numbers, numbers[1:]):
        if after < before:
            yield f"{place}: record {after} comes after {before}"
            break


def check_reader(reader, found):
    """A reader got each record once, and the same as all later ones."""
    for partition, records in reader.read.items():
        for read, there in zip(records, found[partition]):
            if read != there:
                yield (f"{reader.topic}-{partition}: a reader got {read[1][:20]} at offset {read[0]}, and "
                       f"now there is {there[1][:20]} at {there[0]}")
                break
        else:
            if len(records) != len(found[partition]):
                yield (f"{reader.topic}-{partition}: a reader got {len(records)} records of "
                       f"{len(found[partition])}")


def check_members(members, found):
    """Together, the members of a group have got every record."""
    for partition, records in found.items():
        seen = set().union(*(member.seen[partition] for member in members))
        lost = [offset for offset, _ in records if offset not in seen]
        if lost:
            yield (f"{members[0].topic}-{partition}: the group has skipped {len(lost)} records, the first "
                   f"at {lost[0]}")
