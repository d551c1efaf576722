# SPDX-License-Identifier: Apache-2.0
"""The requests of share groups (KIP-932), encoded and decoded by kio."""

import contextlib
import dataclasses
import datetime
import io
import itertools
import json
import subprocess
import typing
import uuid

from kafka.protocol.admin import CreateTopicsRequest
from kio.index import load_request_schema, load_response_schema
from kio.schema.errors import ErrorCode
from kio.serial import entity_reader, entity_writer

import kafka_wire
from batches import batch, read_batches
from consumer_wire import RETRIABLE, group_configs, int32, replace_group_configs, topic_id
from kafka_wire import NONE, SECONDS, Wire
from server import eventually

HEARTBEAT, DESCRIBE, FETCH, ACKNOWLEDGE = 76, 77, 78, 79
DESCRIBE_OFFSETS, ALTER_OFFSETS, DELETE_OFFSETS = 90, 91, 92
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)

START, ISOLATION = "share.auto.offset.reset", "share.isolation.level"
LOCK, IN_FLIGHT = "share.record.lock.duration.ms", "share.partition.max.record.locks"
DELIVERIES, BACKOFF = "share.delivery.count.limit", "share.retry.backoff.ms"
SESSION = "share.session.timeout.ms"
TARGET, COPY = "errors.deadletterqueue.topic.name", "errors.deadletterqueue.copy.record.enable"
ENABLE = "errors.deadletterqueue.group.enable"
REJECTED, EXHAUSTED = "Offset rejected by client.", "Offset delivery count exceeded the threshold."
HOUR = 3_600_000

numbers = itertools.count()


def build(kind, value):
    """Converts dictionaries and lists to the entities and tuples of a type of kio."""
    if isinstance(value, list):
        return tuple(build(kind, item) for item in value)
    if not isinstance(value, dict):
        return value
    while not dataclasses.is_dataclass(kind):
        kind = typing.get_args(kind)[0]
    types = {field.name: field.type for field in dataclasses.fields(kind)}
    return kind(**{name: build(types[name], item) for name, item in value.items()})


def send(wire, key, version, **fields):
    """Sends a request, and returns a function that receives its response."""
    request, frame = build(load_request_schema(key, version), fields), io.BytesIO()
    header = request.__header_schema__(
        request_api_key=key, request_api_version=version, correlation_id=next(wire.numbers),
        client_id=wire.client)
    for entity in (header, request):
        entity_writer(type(entity))(frame, entity)
    wire.send_bytes(int32(frame.tell()) + frame.getvalue())

    def receive():
        data = wire.receive_bytes()
        assert data[:5] == int32(header.correlation_id) + b"\0"
        response, size = entity_reader(load_response_schema(key, version))(data, 5)
        assert 5 + size == len(data)
        return response

    return receive


def rows(response):
    return [row for topic in response.responses for row in topic.partitions]


def error(response):
    """The first error of a response or of its partitions."""
    codes = [code for row in rows(response)
             for code in (getattr(row, "acknowledge_error_code", NONE), row.error_code)]
    return ErrorCode(next(filter(None, [response.error_code, *codes]), NONE))


def acquired(response):
    """The delivery counts of a fetch, by offset."""
    return {offset: span.delivery_count for row in rows(response) for span in row.acquired_records
            for offset in range(span.first_offset, span.last_offset + 1)}


class Queue(contextlib.ExitStack):
    """A topic and a share group with the same new name; closes its clients at the end.

    The group starts at the earliest offset. Its locks and sessions outlast the test.
    """

    def __init__(self, servers, partitions=1, connect=Wire):
        super().__init__()
        self.servers, self.connect, self.partitions = list(servers), connect, partitions
        self.name = f"jobs-{next(numbers)}"
        self.target = f"dlq.{self.name}"
        self.id = self.create(self.name, partitions)
        self.settings = {}
        self.configure({START: "earliest", LOCK: HOUR, SESSION: HOUR // 2,
                        "share.heartbeat.interval.ms": 500})

    @property
    def running(self):
        return [server for server in self.servers if server.is_running()]

    def command(self, *arguments):
        return self.running[0].command(*arguments)

    def problems(self):
        server = self.running[0]
        status = subprocess.run([server.binary, "cluster", "status", "-o", "json"], timeout=SECONDS,
                                env=server.client_environment(), capture_output=True)
        return json.loads(status.stdout)["problems"]

    def is_blocked(self):
        return any(row["kind"] == "dead-letters-blocked" and f'"{self.name}"' in row["message"]
                   for row in self.problems())

    def route(self, request, retriable=RETRIABLE):
        """Asks one server after the other, until the coordinator or the leader responds."""
        def attempt():
            for server in self.running:
                with self.connect(server) as wire:
                    if (answer := request(wire)).error_code not in retriable:
                        return [answer]
            return None

        return eventually(attempt, SECONDS, f"a response for {self.name}")[0]

    def ask(self, key, version, **fields):
        return self.route(lambda wire: send(wire, key, version, group_id=self.name, **fields)())

    # Topics and settings

    def create(self, name, partitions=1, settings=None):
        """Creates a topic, and returns its id."""
        kind = CreateTopicsRequest.CreatableTopic
        topic = kind(name=name, num_partitions=partitions, replication_factor=-1, assignments=[],
                     configs=[kind.CreatableTopicConfig(name=key, value=value)
                              for key, value in (settings or {}).items()])
        with self.connect(self.running[0]) as wire:
            [row] = wire.ask(CreateTopicsRequest(
                version=7, timeout_ms=SECONDS * 1000, validate_only=False, topics=[topic])).topics
            assert row.error_code == NONE, row
            return uuid.UUID(bytes=topic_id(wire, name))

    def try_configure(self, changes):
        """Returns the error code of a change of the group's settings; `None` resets one."""
        settings = {key: str(value) for key, value in (self.settings | changes).items()
                    if value is not None}
        with self.connect(self.running[0]) as wire:
            code = replace_group_configs(wire, self.name, settings)
        if code == NONE:
            self.settings = settings
        return code

    def configure(self, changes):
        def has_settings(server):
            with self.connect(server) as wire:
                return self.settings.items() <= group_configs(wire, self.name)[1].items()

        assert self.try_configure(changes) == NONE
        eventually(lambda: all(map(has_settings, self.running)), SECONDS, "the settings")

    def add_target(self, settings=None):
        """Gives the group a dead-letter topic that gets copies."""
        self.create(self.target, settings={ENABLE: "true", **(settings or {})})
        self.configure({TARGET: self.target, COPY: "true"})

    def enable_target(self, is_enabled):
        self.command("topic", "config", self.target, "--set", f"{ENABLE}={str(is_enabled).lower()}")

    # Records

    def ask_leader(self, request, row_of):
        row = self.route(lambda wire: row_of(wire.ask(request)), retriable=(
            ErrorCode.unknown_topic_or_partition, ErrorCode.not_leader_or_follower))
        assert row.error_code == NONE, row
        return row

    def append(self, records, partition=0, topic=None):
        """Produces an encoded batch, and returns its offset."""
        request = kafka_wire.produce(
            topic or self.name, records, partition=partition, timeout=SECONDS * 1000)
        return self.ask_leader(request, kafka_wire.produced).base_offset

    def produce(self, count, **place):
        return self.append(batch([b"%d" % number for number in range(count)]), **place)

    def letters(self):
        """Key, value and headers of each dead letter; the names of headers have no prefix."""
        found = []
        while data := self.ask_leader(
                kafka_wire.fetch(self.target, len(found)), kafka_wire.fetched).records:
            found += [{"key": key, "value": value,
                       **{name.split("__dlq.errors.")[1]: text.decode() for name, text in headers}}
                      for _, key, value, headers in read_batches(bytes(data))]
        return found

    # The group

    def heartbeat(self, member, epoch=0, topics=None):
        return self.ask(HEARTBEAT, 1, member_id=member, member_epoch=epoch,
                        subscribed_topic_names=topics)

    def describe(self):
        return self.route(lambda wire: send(
            wire, DESCRIBE, 1, group_ids=[self.name], include_authorized_operations=False
        )().groups[0])

    def describe_offsets(self, topics=None, version=1):
        return self.route(lambda wire: send(wire, DESCRIBE_OFFSETS, version, groups=[
            {"group_id": self.name, "topics": topics}])().groups[0])

    def progress(self):
        """The start offset and the lag of each partition that has a state."""
        group = self.describe_offsets()
        assert group.error_code == NONE, group
        return [(row.start_offset, row.lag) for topic in group.topics for row in topic.partitions]

    def is_drained(self):
        return [lag for _, lag in self.progress()] == [0] * self.partitions

    def wait_for_start(self, offset):
        eventually(lambda: [start for start, _ in self.progress()] == [offset], SECONDS,
                   f"the start offset {offset}")

    def reset(self, offset, partition=0, topic=None):
        return error(self.ask(ALTER_OFFSETS, 0, topics=[{
            "topic_name": topic or self.name,
            "partitions": [{"partition_index": partition, "start_offset": offset}]}]))

    def delete_offsets(self, topic=None):
        response = self.ask(DELETE_OFFSETS, 0, topics=[{"topic_name": topic or self.name}])
        return response.error_code or response.responses[0].error_code

    def worker(self, server=None, version=2):
        return Worker(self, server, version).join()


class Worker:
    """A member with a share session at one server; it sends one request for each call.

    An acknowledgement is a tuple of the first offset, the last offset and the types.
    """

    def __init__(self, queue, server=None, version=2):
        self.queue, self.version = queue, version
        self.wire = queue.enter_context(queue.connect(server or queue.running[0]))
        # The server soon closes a connection that has sent no request.
        self.wire.ask(kafka_wire.api_versions())
        self.name = f"worker-{next(numbers)}"
        self.topic_id, self.partitions = queue.id, [0]
        self.member_epoch = self.epoch = 0
        self.assigned = set()

    def beat(self, topics=None):
        """Returns the numbers of the assigned partitions."""
        answer = self.queue.heartbeat(self.name, self.member_epoch, topics)
        assert answer.error_code == NONE, answer
        self.member_epoch = answer.member_epoch
        if answer.assignment:
            self.assigned = {number for topic in answer.assignment.topic_partitions
                             for number in topic.partitions if topic.topic_id == self.topic_id}
        return self.assigned

    def join(self, topic=None):
        eventually(lambda: self.beat([topic or self.queue.name]), SECONDS, "an assignment")
        return self

    def leave(self):
        assert self.queue.heartbeat(self.name, -1).error_code == NONE

    def send(self, key, acknowledgements, epoch=None, **fields):
        if epoch is None:
            epoch, self.epoch = self.epoch, self.epoch + 1
        batches = [{"first_offset": first, "last_offset": last, "acknowledge_types": types}
                   for first, last, *types in acknowledgements]
        topics = [{"topic_id": self.topic_id, "partitions": [
            {"partition_index": number, "acknowledgement_batches": batches}
            for number in self.partitions]}]
        return send(self.wire, key, self.version, **{
            "group_id": self.queue.name, "member_id": self.name, "share_session_epoch": epoch,
            "topics": topics, **fields})

    def begin_fetch(self, *acknowledgements, wait=SECONDS, **fields):
        return self.send(FETCH, acknowledgements, **{
            "max_wait": datetime.timedelta(seconds=wait), "min_bytes": 1, "max_records": 500,
            "batch_size": 500, "forgotten_topics_data": [], **fields})

    def fetch(self, *acknowledgements, wait=0.1, **fields):
        return self.begin_fetch(*acknowledgements, wait=wait, **fields)()

    def take(self, **fields):
        """The delivery counts of the next response with records, by offset."""
        def attempt():
            response = self.fetch(wait=1, **fields)
            assert response.error_code == NONE, response
            return acquired(response)

        return eventually(attempt, SECONDS, "a delivery")

    def try_acknowledge(self, *acknowledgements, **fields):
        return error(self.send(ACKNOWLEDGE, acknowledgements, **fields)())

    def acknowledge(self, *acknowledgements, **fields):
        code = self.try_acknowledge(*acknowledgements, **fields)
        assert code == NONE, code.name

    def expect_only_new_records(self):
        """Produces a record and accepts it. An available older one would be delivered first."""
        offset = self.queue.produce(1)
        found = self.take()
        assert found == {offset: 1}, found
        self.acknowledge((offset, offset, ACCEPT))


def first_deliveries(*bounds):
    return dict.fromkeys(range(*bounds), 1)


def holding(queue, count, **options):
    """A member that has acquired the first records of a new topic."""
    queue.produce(count)
    worker = queue.worker(**options)
    assert worker.take() == first_deliveries(count)
    return worker
