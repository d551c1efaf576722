# SPDX-License-Identifier: Apache-2.0
"""The requests of the consumer group protocol (KIP-848), for members that misbehave on purpose.

kafka-python has no schemas for ConsumerGroupHeartbeat and ConsumerGroupDescribe.
"""

import io
import struct
import types

from kafka.protocol import admin, consumer

from kafka_wire import NONE, SECONDS, metadata
from server import eventually

ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, GROUP_ID_NOT_FOUND = 22, 25, 69
FENCED_MEMBER_EPOCH, UNSUPPORTED_ASSIGNOR = 110, 112
STALE_MEMBER_EPOCH, INVALID_REGULAR_EXPRESSION = 113, 128
# The coordinator is loading, unavailable or on another server.
RETRIABLE = (14, 15, 16)
NO_TAGS = NULL = b"\0"


def varint(value):
    return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + varint(value >> 7)


def int32(value):
    return struct.pack(">i", value)


def string(text):
    return NULL if text is None else varint(len(text.encode()) + 1) + text.encode()


def array(items, encode):
    return NULL if items is None else varint(len(items) + 1) + b"".join(map(encode, items))


class Reader(io.BytesIO):
    """Decodes a response in a flexible version."""

    def number(self, size=4):
        return int.from_bytes(self.read(size), "big", signed=True)

    def varint(self):
        byte, = self.read(1)
        return byte if byte < 128 else byte & 127 | self.varint() << 7

    def string(self):
        size = self.varint()
        return self.read(size - 1).decode() if size else None

    def array(self, decode):
        return [decode() for _ in range(self.varint() - 1)]

    def structure(self, **fields):
        """Ends a structure whose fields the caller has decoded."""
        assert self.read(1) == NO_TAGS
        return types.SimpleNamespace(**fields)

    def assignment(self, has_names=False):
        """A set of pairs: topic id and partition."""
        topics = self.array(lambda: self.structure(
            id=self.read(16), name=has_names and self.string(), numbers=self.array(self.number)))
        self.structure()
        return {(topic.id, number) for topic in topics for number in topic.numbers}


def call(wire, key, version, body):
    """Returns the response after its throttle time."""
    frame = struct.pack(">hhih", key, version, next(wire.numbers), -1) + NO_TAGS + body + NO_TAGS
    wire.send_bytes(int32(len(frame)) + frame)
    return Reader(wire.receive_bytes()[9:])


def topic_id(wire, name):
    rows = eventually(
        lambda: [row for row in wire.ask(metadata([name], 12)).topics if row.error_code == NONE],
        SECONDS, f"the topic {name}")
    return rows[0].topic_id.bytes


def group_configs(wire, name):
    """The error code of DescribeConfigs, and a group's settings."""
    kind = admin.DescribeConfigsRequest
    [row] = wire.ask(kind(
        version=4, include_synonyms=False, include_documentation=False,
        resources=[kind.DescribeConfigsResource(
            resource_type=32, resource_name=name, configuration_keys=None)])).results
    return row.error_code, {config.name: config.value for config in row.configs}


def replace_group_configs(wire, name, values, validate_only=False):
    """The error code of AlterConfigs."""
    kind = admin.AlterConfigsRequest.AlterConfigsResource
    configs = [kind.AlterableConfig(name=key, value=value) for key, value in values.items()]
    return wire.ask(admin.AlterConfigsRequest(version=2, validate_only=validate_only, resources=[
        kind(resource_type=32, resource_name=name, configs=configs)])).responses[0].error_code


class RawGroup:
    """Sends each request to one server after the other, until the coordinator responds."""

    def __init__(self, name, wires):
        self.name, self.wires = name, wires

    def ask(self, request):
        def attempt():
            answers = (request(wire) for wire in self.wires)
            return next(([row] for row in answers if row.error_code not in RETRIABLE), None)

        return eventually(attempt, SECONDS, f"a coordinator of {self.name}")[0]

    def describe(self):
        def request(wire):
            data = call(wire, 69, 1, array([self.name] * 2, string) + b"\0")
            [group] = data.array(lambda: data.structure(
                error_code=data.number(2), message=data.string(), id=data.string(),
                state=data.string(), epoch=data.number(), assignment_epoch=data.number(),
                assignor=data.string(), members=data.array(lambda: data.structure(
                    id=data.string(), instance=data.string(), rack=data.string(),
                    epoch=data.number(), client=data.string(), host=data.string(),
                    topics=data.array(data.string), pattern=data.string(),
                    assignment=data.assignment(True), target=data.assignment(True),
                    type=data.number(1))),
                operations=data.number()))
            return group

        return self.ask(request)


class RawMember:
    """A member that sends one request for each call."""

    def __init__(self, group, name):
        self.group, self.name = group, name
        self.epoch, self.owned = 0, set()

    def send(self, epoch=None, owned=None, topics=None, pattern=None, assignor=None, timeout=-1,
             version=1):
        """Sends a heartbeat, and ignores the response as if it were lost."""
        body = b"".join([
            string(self.group.name), string(self.name),
            int32(self.epoch if epoch is None else epoch), NULL, NULL, int32(timeout),
            array(topics, string), string(pattern) if version else b"", string(assignor),
            array(owned, lambda pair: pair[0] + array([pair[1]], int32) + NO_TAGS)])

        def request(wire):
            data = call(wire, 68, version, body)
            return data.structure(
                error_code=data.number(2), message=data.string(), member=data.string(),
                epoch=data.number(), interval=data.number(),
                assignment=data.assignment() if data.number(1) == 1 else None)

        return self.group.ask(request)

    def beat(self, **fields):
        """Reports the owned partitions, and follows the response."""
        answer = self.send(owned=self.owned, **fields)
        assert answer.error_code == NONE, answer
        self.name, self.epoch = answer.member, answer.epoch
        if answer.assignment is not None:
            self.owned = answer.assignment
        return answer

    def join(self, timeout=600_000, **fields):
        self.beat(timeout=timeout, **fields)
        return self

    def wait_for(self, partitions):
        eventually(lambda: self.beat() and self.owned == partitions, SECONDS, "the assignment")
        self.beat()

    def commit(self, topic, partition, epoch):
        topics = consumer.OffsetCommitRequest.OffsetCommitRequestTopic
        row = topics.OffsetCommitRequestPartition(
            partition_index=partition, committed_offset=1, committed_leader_epoch=-1,
            committed_metadata="")
        request = consumer.OffsetCommitRequest(
            version=9, group_id=self.group.name, generation_id_or_member_epoch=epoch,
            member_id=self.name, group_instance_id=None,
            topics=[topics(name=topic, partitions=[row])])
        return self.group.ask(lambda wire: wire.ask(request).topics[0].partitions[0]).error_code

    def fetch_offsets(self, epoch, topic=None):
        kind = consumer.OffsetFetchRequest
        topics = topic and [kind.OffsetFetchRequestGroup.OffsetFetchRequestTopics(
            name=topic, partition_indexes=[0])]
        request = kind(version=9, require_stable=False, groups=[kind.OffsetFetchRequestGroup(
            group_id=self.group.name, member_id=self.name, member_epoch=epoch, topics=topics)])
        return self.group.ask(lambda wire: wire.ask(request).groups[0])
