# SPDX-License-Identifier: Apache-2.0
"""The two sides of a mirror.

The source is a second Cordwood, or Apache Kafka if KAFKA names the folder of a distribution or a
classpath. Tests reach it only over Kafka's protocol.
"""

import contextlib
import functools
import itertools
import json
import os
import pathlib
import shutil
import struct
import subprocess
import uuid

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

from cluster import SECONDS, Cluster
from kafka_wire import NONE, Wire, fetch, fetched, list_offsets, listed, produce, produced
from server import Server, eventually
from tiers import EARLIEST, LATEST

KAFKA = os.environ.get("KAFKA")
QUIET = {"log_level": 0, "reconnect.backoff.max.ms": 200}
COMPACTED = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "segment.ms": 1}
# The errors of a server that does not lead a partition, or not yet.
NOT_READY = (3, 5, 6, 7, 19, 78)

needs_kafka = pytest.mark.skipif(not KAFKA, reason="KAFKA names no Apache Kafka")
numbers = itertools.count()


def unused(prefix):
    return f"{prefix}-{next(numbers):03}"


def texts(count, prefix="record"):
    return [f"{prefix}-{number}" for number in range(count)]


def java(*arguments):
    libraries = pathlib.Path(KAFKA, "libs")
    classpath = f"{libraries.resolve()}/*" if os.path.isdir(libraries) else KAFKA
    return ["setpriv", "--pdeathsig", "KILL", "java", "-cp", classpath, "-Xmx512m",
            "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", *map(str, arguments)]


def take(consumer, count):
    """The next messages of a consumer."""
    messages = []
    eventually(lambda: messages.extend(consumer.consume(count - len(messages), 0.05))
               or len(messages) == count, SECONDS, f"the arrival of {count} records")
    assert [message.error() for message in messages if message.error()] == []
    return messages


def places(messages):
    return [(message.offset(), message.value().decode()) for message in messages]


class Side(Cluster):
    """Servers of either kind. Records are texts such as `one`, `key=one` or a tombstone `key=`."""

    def __init__(self, binary, directory, count):
        super().__init__(binary, directory, count)
        self.directory, self.first, self.client = directory, self.servers[1], QUIET

    def __enter__(self):
        try:
            return self.start()
        except BaseException as error:
            self.__exit__(error)
            raise

    def __exit__(self, kind=None, *_):
        ended = [server for server in self.servers.values()
                 if server.process and server.process.poll() not in (None, 0, -9)]
        self.__dict__.pop("operator", None)
        self.kill()
        for server in self.servers.values():
            shutil.rmtree(server.data, ignore_errors=True)
        assert kind or not ended, f"a test brought a server down:\n{ended[0].log()[-6000:]}"

    @functools.cached_property
    def operator(self):
        """An admin client that outlives its futures."""
        return self.admin()

    def wait(self, futures):
        return [future.result(SECONDS) for future in futures.values()]

    def restart(self):
        self.kill()
        self.__dict__.pop("operator", None)
        for server in self.servers.values():
            server.launch()
        for server in self.servers.values():
            server.wait_until_ready()

    @contextlib.contextmanager
    def without_leader(self, topic):
        """Kills the leader of partition 0, and starts it again after the block."""
        self.wait_until_in_sync(topic)
        number = self.leader(topic)
        self.servers[number].crash()
        eventually(lambda: self.leader(topic) != number, SECONDS, "another leader")
        yield
        self.servers[number].start()
        self.wait_until_in_sync(topic)

    # Topics

    def topic(self, settings=None, partitions=1, name=None):
        name = name or unused("orders")
        config = {key: str(value) for key, value in (settings or {}).items()}
        self.wait(self.operator.create_topics(
            [NewTopic(name, partitions, len(self.servers), config=config)]))
        self.wait_until_in_sync(name)
        return name

    def configure(self, topic, settings):
        self.wait(self.operator.incremental_alter_configs([ConfigResource(
            "topic", topic, incremental_configs=[
                ConfigEntry(key, str(value), incremental_operation=AlterConfigOpType.SET)
                for key, value in settings.items()])]))

    def setting(self, topic, name):
        [entries] = self.wait(self.operator.describe_configs([ConfigResource("topic", topic)]))
        return entries[name].value

    def trim(self, topic, offset):
        self.wait(self.operator.delete_records([TopicPartition(topic, 0, offset)]))

    # Records

    def write(self, topic, records, partition=0, **settings):
        """Appends one batch, and returns its offsets."""
        reports = []
        producer = Producer({"bootstrap.servers": self.kafka, "enable.idempotence": True,
                             "linger.ms": 10_000, **QUIET, **settings})
        producer.list_topics(topic, SECONDS)
        for text in records:
            key, _, value = text.encode().rpartition(b"=")
            producer.produce(topic, value or None, key or None, partition,
                             on_delivery=lambda _, message: reports.append(message))
        assert producer.flush(SECONDS) == 0
        assert [report.error() for report in reports if report.error()] == []
        return [report.offset() for report in reports]

    def consumer(self, group="reader", **settings):
        return contextlib.closing(Consumer({
            "bootstrap.servers": self.kafka, "group.id": group, "enable.auto.commit": False,
            "auto.offset.reset": "error", "fetch.wait.max.ms": 20, "check.crcs": True, **QUIET,
            **settings}))

    def messages(self, topic, partition=0, isolation="read_committed"):
        start, found = self.offset(topic, EARLIEST, partition), []
        with self.consumer(**{"enable.partition.eof": True, "isolation.level": isolation}) as one:
            one.assign([TopicPartition(topic, partition, start)])
            while (message := one.poll(SECONDS)) is not None and not message.error():
                found.append(message)
        assert message is not None, f"the end of {topic} was not reached"
        assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
        return found

    def read(self, topic, partition=0, **options):
        """The records by their offsets."""
        return {each.offset(): (f"{each.key().decode()}=" if each.key() else "")
                + (each.value() or b"").decode()
                for each in self.messages(topic, partition, **options)}

    def ask(self, request, row_of):
        """The row of the response of the server that leads."""
        def attempt():
            for server in self.servers.values():
                with contextlib.suppress(ConnectionError), Wire(server) as wire:
                    row = row_of(wire.ask(request))
                    if row.error_code not in NOT_READY:
                        return [row]
            return None
        return eventually(attempt, SECONDS, "the response of a leader")[0]

    def send(self, topic, encoded):
        return self.ask(produce(topic, encoded), produced)

    def offset(self, topic, which=LATEST, partition=0, isolation=0, version=5):
        row = self.ask(list_offsets(topic, which, version, partition, isolation=isolation), listed)
        assert row.error_code == NONE, row
        return row.offset

    def settle(self, topic, partition=0):
        """Markers follow the response to a commit."""
        eventually(lambda: self.offset(topic, LATEST, partition, isolation=1)
                   == self.offset(topic, LATEST, partition), SECONDS, "the last marker")

    def batches(self, topic, partition=0):
        """The stored batches with records, in which the leader epoch is zeroed."""
        found = []
        offset, end = (self.offset(topic, which, partition) for which in (EARLIEST, LATEST))
        while offset < end:
            row = self.ask(fetch(topic, offset, wait=1000, partition=partition), fetched)
            assert row.error_code == NONE, row
            data = bytes(row.records)
            while len(data) >= 12 and len(data) >= (size := 12 + int.from_bytes(data[8:12])):
                offset = int.from_bytes(data[:8]) + int.from_bytes(data[23:27]) + 1
                if int.from_bytes(data[57:61]):
                    found.append(data[:12] + bytes(4) + data[16:size])
                data = data[size:]
        return found

    def producer_of(self, topic):
        """The producer id and epoch of the last batch."""
        return struct.unpack_from(">qh", self.batches(topic)[-1], 43)

    # Groups

    def commit(self, group, topic, offset, epoch=0):
        # This waits for the coordinator.
        self.committed(group, topic)
        with self.consumer(group) as consumer:
            consumer.commit(offsets=[TopicPartition(topic, 0, offset, "note", epoch)],
                            asynchronous=False)

    def committed(self, group, topic, partition=0):
        def attempt():
            with self.consumer(group) as consumer, contextlib.suppress(KafkaException):
                return consumer.committed([TopicPartition(topic, partition)], SECONDS)
        return eventually(attempt, SECONDS, f"a coordinator of group {group}")[0]

    def wait_for_offset(self, group, topic, offset):
        eventually(lambda: self.committed(group, topic).offset == offset, SECONDS,
                   f"offset {offset} of group {group}")


class KafkaServer(Server):
    """A broker and controller of Apache Kafka; `settings` are its properties."""

    def launch(self):
        self.directory.mkdir(parents=True, exist_ok=True)
        self.starts += 1
        self.log_path = self.directory / f"server-{self.starts}.log"
        file = self.directory / "server.properties"
        file.write_text("".join(f"{name}={value}\n" for name, value in self.settings.items()))
        with open(self.log_path, "wb") as log:
            output = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": subprocess.STDOUT}
            if not self.data.exists():
                status = subprocess.call(java("kafka.tools.StorageTool", "format", "--cluster-id",
                                              self.cluster_id, "--config", file), **output)
                assert status == 0, self.log()
            self.process = subprocess.Popen(
                java(f"-Djava.io.tmpdir={self.directory}", *self.options, "kafka.Kafka", file),
                **output)

    def wait_until_ready(self, within=180):
        def responds():
            assert self.is_running(), f"Kafka has ended:\n{self.log()[-6000:]}"
            with contextlib.suppress(OSError), Wire(self) as wire:
                return wire.ask(list_offsets("none", LATEST, 5))
        eventually(responds, within, "the start of Kafka")
        return self


class Kafka(Side):
    server_kind = KafkaServer

    def __init__(self, binary, directory, count=1):
        super().__init__(binary, directory, count)
        hosts = {number: server.settings["listen.kafka.address"].partition(":")[0]
                 for number, server in self.servers.items()}
        # A cluster id is 16 bytes in base64, which takes 22 characters.
        cluster_id = uuid.uuid4().hex[:21] + "A"
        for number, server in self.servers.items():
            server.kafka, server.cluster_id = f"{hosts[number]}:9092", cluster_id
            server.options = []
            server.settings = {
                "process.roles": "broker,controller", "node.id": number, "log.dirs": server.data,
                "listeners": f"PLAINTEXT://{server.kafka},CONTROLLER://{hosts[number]}:9093",
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
                "controller.listener.names": "CONTROLLER",
                "controller.quorum.voters": ",".join(
                    f"{voter}@{host}:9093" for voter, host in hosts.items()),
                "min.insync.replicas": count // 2 + 1,
                "offsets.topic.num.partitions": 3, "offsets.topic.replication.factor": count,
                "transaction.state.log.num.partitions": 1, "transaction.state.log.min.isr": 1,
                "transaction.state.log.replication.factor": count,
                "share.coordinator.state.topic.num.partitions": 1,
                "share.coordinator.state.topic.replication.factor": count,
                "share.coordinator.state.topic.min.isr": 1,
                "group.initial.rebalance.delay.ms": 0, "log.cleaner.backoff.ms": 100,
                "log.cleaner.dedupe.buffer.size": 8 << 20, "log.initial.task.delay.ms": 0,
                "log.retention.check.interval.ms": 1000}

    def start(self):
        self.restart()
        eventually(lambda: len(self.metadata().brokers) == len(self.servers), SECONDS)
        return self


class Cordwood(Side):
    """A standalone server or a cluster."""

    def __init__(self, binary, directory, count=1, settings=None):
        super().__init__(binary, directory, count)
        if count == 1:
            del self.first.settings["listen.peers.address"]
        self.set({"compaction.interval": "100ms", "kafka.groups.join_delay": "0s",
                  "disk.reserve": "64KiB", "wal.size": "4MiB", **(settings or {})})

    def set(self, settings):
        """Changes the settings for the next start."""
        for server in self.servers.values():
            server.settings |= settings

    def start(self):
        if len(self.servers) > 1:
            return super().start()
        self.first.start()
        return self

    def attempt(self, *words, text="", at=None):
        """Runs a command, by default at the last server that runs."""
        at = at or [server for server in self.servers.values() if server.is_running()][-1]
        return subprocess.run([at.binary, *map(str, words)], env=at.client_environment(),
                              input=text, capture_output=True, text=True, timeout=2 * SECONDS)

    def run(self, *words, **options):
        result = self.attempt(*words, **options)
        assert result.returncode == 0, f"{words}:\n{result.stdout}{result.stderr}"
        return result.stdout

    def json(self, *words, **options):
        return json.loads(self.run(*words, "-o", "json", **options))

    def refusal(self, *words):
        result = self.attempt(*words)
        assert result.returncode > 0, f"{words}:\n{result.stdout}{result.stderr}"
        return result.stderr

    # Mirrors

    def add(self, topics, groups=None, name="old"):
        more = ["--groups", groups] if groups else []
        return self.json("mirror", "add", name, "--topics", topics, *more)

    def force(self, topic, *more):
        self.run("mirror", "promote", topic, "--force", "--yes", *more)

    def status(self, name="old"):
        [mirror] = self.json("mirror", "status", name)["mirrors"]
        return mirror

    def mirrored(self, topic, name="old"):
        [found] = [each for each in self.status(name)["topics"] if each["name"] == topic]
        return found

    def wait_for(self, topic, condition, name="old"):
        """The status of partition 0, once it meets a condition or has a state."""
        seen = []

        def holds():
            seen[:] = self.mirrored(topic, name)["partitions"][:1]
            return condition(*seen) if callable(condition) else seen[0]["state"] == condition
        try:
            eventually(holds, SECONDS, f"{condition} for {topic}")
        except AssertionError as error:
            raise AssertionError(f"{error}; the last status: {seen}") from None
        return seen[0]

    def pause(self, topic):
        self.run("mirror", "pause", "old")
        self.wait_for(topic, "paused")

    def catch_up(self, source, topic, partition=0):
        end = source.offset(topic, LATEST, partition)
        try:
            eventually(lambda: self.offset(topic, LATEST, partition) >= end, SECONDS,
                       f"the copy of {topic}-{partition} up to {end}")
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.json('mirror', 'status')}") from None

    def check(self, source, topic, partition=0):
        """Waits for the source's end, and compares the batches."""
        self.catch_up(source, topic, partition)
        assert self.offset(topic, LATEST, partition) == source.offset(topic, LATEST, partition)
        assert self.batches(topic, partition) == source.batches(topic, partition)


Source = Kafka if KAFKA else Cordwood


def defining(bootstrap, name="old", settings=None):
    """The settings that define a source."""
    values = {"bootstrap": bootstrap, "topic_interval": "200ms", "offset_interval": "200ms",
              **(settings or {})}
    return {f"mirror.sources.{name}.{key}": value for key, value in values.items()}


@pytest.fixture(scope="module")
def source(binary, tmp_path_factory):
    """One server for a module's tests, which do no harm to it."""
    with Source(binary, tmp_path_factory.mktemp("source")) as side:
        yield side


@pytest.fixture
def make_side(binary, tmp_path):
    """Starts servers that are the test's own."""
    with contextlib.ExitStack() as stack:
        yield lambda kind, *arguments: stack.enter_context(
            kind(binary, tmp_path / unused("side"), *arguments))


@pytest.fixture
def target(source, make_side):
    """A standalone server that knows the source as `old`."""
    return make_side(Cordwood, 1, defining(source.kafka))


@pytest.fixture
def targets(source, make_side):
    """Three such servers."""
    return make_side(Cordwood, 3, defining(source.kafka))
