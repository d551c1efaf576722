# SPDX-License-Identifier: Apache-2.0
"""A cluster that remembers all it has acknowledged, for tests that damage its files."""

import contextlib
import itertools
import os
import pathlib
import random
import re
import shutil
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator

import grpc
import pytest
from confluent_kafka import Consumer, ElectionType, KafkaError, Message, Producer, TopicPartition
from kafka.protocol.consumer import OffsetCommitRequest, OffsetFetchRequest

import damage
from batches import crc32c
from clients import Client, access, clusters
from cluster import Cluster
from damage import GROUP_LOGS, METADATA_LOG, Log, Replica
from kafka_wire import NONE, Wire
from prometheus import scrape
from server import Server

SECONDS = 120
IS_WHOLE_MATRIX = os.environ.get("REPAIR_MATRIX") == "all"
CLIENT = {"log_level": 0, "reconnect.backoff.ms": 20, "reconnect.backoff.max.ms": 200,
          "retry.backoff.ms": 20, "retry.backoff.max.ms": 200,
          "topic.metadata.refresh.interval.ms": 1_000}
SEGMENT_SIZE = 1 << 20
# Five records of this size fill a segment.
LARGE = 200_000

soak_only = pytest.mark.skipif(not IS_WHOLE_MATRIX, reason="needs REPAIR_MATRIX=all")


class RepairCluster(Cluster):
    """Three servers. Their keys in `servers` are their first numbers, which a rejoin changes."""

    def __init__(self, binary: pathlib.Path, directory: pathlib.Path, count: int = 3) -> None:
        super().__init__(binary, directory, count)
        self.binary = binary
        self.client = CLIENT
        self.chance = random.Random(os.environ.get("SEED", "1"))
        self.records: dict[Log, list[bytes]] = {}
        # The committed offset and its metadata, for each partition of `offsets_topic`.
        self.offsets: dict[str, list[tuple[int, str]]] = {}
        self.offsets_topic = "default"
        self.principals: set[str] = set()
        self.names = itertools.count()
        for number, server in self.servers.items():
            server.settings |= {"disk.scrub": "32MiB", "shutdown.grace": "50s"}
            if number > 1:
                server.settings["gossip.seeds"] = self.servers[1].settings["gossip.bind"]

    # Servers

    def start(self) -> "RepairCluster":
        self.servers[1].start()
        self.grow()
        self.wait_until_in_sync(damage.GROUPS_TOPIC)
        return self

    def grow(self) -> None:
        """Adds two servers to the founder, and returns as soon as `status --wait` does."""
        for number in (2, 3):
            self.servers[number].start()
            self.wait_for(lambda count=number: self.lacking_servers(count))
        self.servers[1].settings["gossip.seeds"] = ",".join(
            self.servers[number].gossip for number in (2, 3))
        self.wait_until_healthy()

    def lacking_servers(self, count: int) -> Iterator[str]:
        if len(self.numbers()) < count:
            yield f"the cluster has fewer than {count} servers"

    @property
    def kafka(self) -> str:
        return ",".join(server.kafka for server in self.running())

    @property
    def directories(self) -> list[pathlib.Path]:
        return [server.data for server in self.servers.values()]

    def others(self, server: Server) -> list[Server]:
        return [other for other in self.servers.values() if other is not server]

    @contextlib.contextmanager
    def connect(self, server: Server | None = None) -> Iterator[Client]:
        with grpc.insecure_channel((server or self.running()[0]).address) as channel:
            yield Client(channel)

    def numbers(self) -> dict[str, int]:
        """The present number of each server, by its name."""
        with self.connect() as client:
            answer = client.cluster.ListServers(clusters.ListServersRequest(), timeout=SECONDS)
        return {server.name: server.number for server in answer.servers}

    def run(self, *arguments: str | pathlib.Path) -> subprocess.CompletedProcess[str]:
        """Runs a command, which calls any running server."""
        addresses = ",".join(server.address for server in self.running())
        return subprocess.run(
            [self.binary, *arguments], text=True, timeout=4 * SECONDS, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env={**self.servers[1].client_environment(), "CORDWOOD_SERVER": addresses})

    def repairs(self, server: Server, kind: str) -> float:
        """The repairs of a kind that a server has counted since its start."""
        match = re.search(rf'^cordwood_repairs_total{{[^}}]*kind="{kind}"[^}}]*}} (\S+)',
                          scrape(server.admin)[1].decode(), re.MULTILINE)
        return float(match[1]) if match else 0

    # Waiting

    def wait_for(self, obstacles: Callable[[], Iterable[str]]) -> None:
        """Waits until a function finds no obstacle. No server may end meanwhile."""
        deadline = time.monotonic() + SECONDS
        while True:
            self.check_running()
            try:
                found = list(obstacles())
            except grpc.RpcError as error:
                found = [f"{error.code().name}: {error.details()}"]
            if not found:
                return
            assert time.monotonic() < deadline, "\n".join(
                [f"after {SECONDS} s:", *found[:30], self.run("cluster", "status").stdout])
            time.sleep(0.2)

    def check_running(self) -> None:
        for server in self.running():
            assert server.is_running(), (
                f"{server.directory} ended with {server.process.returncode}:\n"
                f"{server.log()[-5_000:]}")

    def wait_until_healthy(self) -> None:
        status = self.run("cluster", "status", "--wait")
        self.check_running()
        assert status.returncode == 0, status.stdout

    def wait_until_equal(self, logs: Iterable[Log]) -> None:
        """Waits until all servers have the same entries. This sends them no request."""
        pending = list(logs)

        def obstacles() -> list[str]:
            found = {log: list(damage.differences(log, self.directories)) for log in pending}
            pending[:] = [log for log in pending if found[log]]
            return [*itertools.chain(*found.values()),
                    *damage.unfinished_rebuilds(self.directories)]
        self.wait_for(obstacles)

    def wait_until_healed(self, logs: Iterable[Log]) -> None:
        self.wait_until_equal(logs)
        self.wait_until_healthy()

    def lead(self, leaders: dict[Log, int]) -> None:
        """Makes servers the preferred and the present leaders of partitions."""
        with self.connect() as client:
            for log, leader in leaders.items():
                order = sorted(self.servers, key=lambda number: number != leader)
                client.cluster.MovePartition(clusters.MovePartitionRequest(
                    topic=log.topic, partition=log.partition, servers=map(str, order)),
                    timeout=SECONDS)
        admin = self.admin()

        def obstacles() -> list[str]:
            topics = admin.list_topics(timeout=SECONDS).topics
            wrong = [log for log, leader in leaders.items() if log.topic not in topics
                     or topics[log.topic].partitions[log.partition].leader != leader]
            if wrong:
                places = [TopicPartition(log.topic, log.partition) for log in wrong]
                admin.elect_leaders(ElectionType.PREFERRED, places).exception(SECONDS)
            return [f"server {leaders[log]} does not lead {log}" for log in wrong]
        self.wait_for(obstacles)

    # Records

    def topic(self, name: str, partitions: int = 1, **settings: int) -> list[Log]:
        with self.connect() as client:
            topic = client.create(name, partitions, segment_bytes=SEGMENT_SIZE, **settings)
        logs = [Log(name, topic.id, number) for number in range(partitions)]
        self.records |= {log: [] for log in logs}
        return logs

    @contextlib.contextmanager
    def writing(self, logs: Iterable[Log], count: int, size: int = 100) -> Iterator[Producer]:
        """Sends records, one a batch. All must be acknowledged in the end, at the next offsets."""
        addresses = ",".join(server.kafka for server in self.servers.values() if server.kafka)
        producer = Producer({
            "bootstrap.servers": addresses, "enable.idempotence": True, "linger.ms": 0,
            "batch.num.messages": 1, "message.timeout.ms": SECONDS * 1000, **CLIENT})
        wrong = []

        def delivered(log: Log, offset: int, error: KafkaError | None, message: Message) -> None:
            # The answer to a repeated request may have no offset.
            if error or message.offset() not in (offset, None):
                wrong.append(f"record {offset} of {log}: {error or message.offset()}")

        for log in logs:
            for _ in range(count):
                offset = len(self.records[log])
                self.records[log].append(self.chance.randbytes(size))
                producer.produce(
                    log.topic, self.records[log][-1], partition=log.partition,
                    on_delivery=lambda *report, place=(log, offset): delivered(*place, *report))
        yield producer
        self.wait_for(lambda: ["records are not acknowledged"] if producer.flush(1) else [])
        assert not wrong, wrong[:10]

    def write(self, logs: Iterable[Log], count: int, size: int = 100) -> None:
        with self.writing(logs, count, size):
            pass

    def check_records(self, logs: Iterable[Log]) -> None:
        """A consumer gets exactly the written records, and no error."""
        read = {(log.topic, log.partition): (log, []) for log in logs}
        pending = set(read)
        with contextlib.closing(Consumer({
                "bootstrap.servers": self.kafka, "group.id": "none", "enable.auto.commit": False,
                "auto.offset.reset": "error", "enable.partition.eof": True, "check.crcs": True,
                "fetch.wait.max.ms": 50, "fetch.error.backoff.ms": 50, **CLIENT})) as consumer:
            consumer.assign([TopicPartition(*place, 0) for place in read])

            def obstacles() -> list[str]:
                while pending and (message := consumer.poll(1)) is not None:
                    place, error = (message.topic(), message.partition()), message.error()
                    if error is None:
                        read[place][1].append((message.offset(), message.value()))
                    else:
                        assert error.code() == KafkaError._PARTITION_EOF, f"{place}: {error}"
                        pending.discard(place)
                return [f"{read[place][0]} is read up to record {len(read[place][1])}"
                        for place in sorted(pending)]
            self.wait_for(obstacles)
        for log, records in read.values():
            is_equal = records == list(enumerate(self.records[log]))
            assert is_equal, f"{log}: read {len(records)} records, wrote {len(self.records[log])}"

    # Committed offsets

    def commit(self, log: Log, partitions: int = 1, size: int = 10, group: str = "") -> str:
        """Commits offsets of a group whose facts are in this log, by default a new one."""
        group = group or next(name for name in (f"group-{number}" for number in self.names)
                              if crc32c(name.encode()) % len(GROUP_LOGS) == log.partition)
        offsets = [(self.chance.randrange(1000), self.chance.randbytes(size // 2).hex())
                   for _ in range(partitions)]
        topic = OffsetCommitRequest.OffsetCommitRequestTopic
        places = [topic.OffsetCommitRequestPartition(
            partition_index=number, committed_offset=offset, committed_leader_epoch=-1,
            committed_metadata=text) for number, (offset, text) in enumerate(offsets)]

        def is_taken(server: Server) -> bool:
            with Wire(server) as wire:
                answer = wire.ask(OffsetCommitRequest(
                    version=7, group_id=group, member_id="", generation_id_or_member_epoch=-1,
                    group_instance_id=None,
                    topics=[topic(name=self.offsets_topic, partitions=places)]))
            return all(place.error_code == NONE for place in answer.topics[0].partitions)
        self.wait_for(lambda: [] if any(map(is_taken, self.running())) else [f"{log} is closed"])
        self.offsets[group] = offsets
        return group

    def check_offsets(self) -> None:
        pending = set(self.offsets)

        def obstacles() -> list[str]:
            for server in self.running():
                asked = [OffsetFetchRequest.OffsetFetchRequestGroup(group_id=group, topics=None)
                         for group in self.offsets]
                with Wire(server) as wire:
                    answer = wire.ask(
                        OffsetFetchRequest(version=8, groups=asked, require_stable=False))
                for group in (group for group in answer.groups if group.error_code == NONE):
                    found = sorted((place.partition_index, (place.committed_offset, place.metadata))
                                   for topic in group.topics for place in topic.partitions)
                    is_equal = found == list(enumerate(self.offsets[group.group_id]))
                    assert is_equal, f"{group.group_id} has other offsets at {server.directory}"
                    pending.discard(group.group_id)
            return [f"{group} has no coordinator" for group in sorted(pending)]
        if pending:
            self.wait_for(obstacles)

    # Metadata

    def add_rules(self, count: int = 1, size: int = 10) -> None:
        """Appends one event with access rules to the metadata log."""
        principals = [f"user-{next(self.names)}".ljust(size, "x") for _ in range(count)]
        request = access.AddAccessRulesRequest(rules=[access.AccessRule(
            effect="ALLOW", principal=principal, operation="READ", resource_type="GROUP",
            name="n" * size) for principal in principals])

        def attempt() -> list[str]:
            with self.connect() as client:
                client.access.AddAccessRules(request, timeout=SECONDS)
            return []
        self.wait_for(attempt)
        self.principals.update(principals)

    def fill_metadata(self) -> None:
        """Lets the metadata log begin with a snapshot, and have a closed segment behind that."""
        def is_filled(replica: Replica) -> bool:
            return bool(replica.start_offset and replica.batches(closed=True))
        while not all(is_filled(Replica(data / "meta")) for data in self.directories):
            self.add_rules(50, 1000)

    def check_rules(self) -> None:
        def obstacles() -> Iterator[str]:
            for server in self.running():
                with self.connect(server) as client:
                    rules = client.access.ListAccessRules(
                        access.ListAccessRulesRequest(), timeout=SECONDS).rules
                if {rule.principal for rule in rules} != self.principals:
                    yield f"{server.directory} has {len(rules)} rules of {len(self.principals)}"
        self.wait_for(obstacles)

    # Everything

    @property
    def logs(self) -> list[Log]:
        return [METADATA_LOG, *GROUP_LOGS, *self.records]

    def damage(self, server: Server, log: Log, fault: str) -> None:
        print(f"{fault}: {log} of {server.directory.name}")
        damage.FAULTS[fault](log.folder(server.data), self.chance)

    def append_to_all(self) -> None:
        self.add_rules()
        self.write(self.records, 1)
        for log in GROUP_LOGS:
            self.commit(log)

    def check_all(self) -> None:
        self.check_records(self.records)
        self.check_offsets()
        self.check_rules()

    def check_that_it_serves(self, server: Server) -> None:
        """Leaves a server as the only one with the latest entries, so that it has to lead."""
        first, second = self.others(server)
        first.crash()
        self.append_to_all()
        second.crash()
        first.start()
        self.check_all()
        second.start()
        self.wait_until_healed(self.logs)

    def stop_and_verify(self) -> None:
        """Stops all servers, whose files must then be sound and equal."""
        self.wait_until_equal(self.logs)
        for server in self.servers.values():
            server.process.terminate()
        for server in self.servers.values():
            assert server.wait(SECONDS) == 0, server.log()[-5_000:]
        for data in self.directories:
            result = self.run("debug", "verify", data)
            assert result.returncode == 0, result.stdout
        for log in self.logs:
            assert not list(damage.differences(log, self.directories, are_stopped=True))


@contextlib.contextmanager
def temporary_cluster(binary: pathlib.Path, directory: pathlib.Path, session: pytest.Session,
                      kind: type[RepairCluster] = RepairCluster) -> Iterator[RepairCluster]:
    """A cluster whose files are removed in the end, unless a test has failed meanwhile."""
    cluster = kind(binary, directory)
    failures = session.testsfailed
    try:
        yield cluster
    finally:
        cluster.kill()
    if session.testsfailed == failures:
        shutil.rmtree(directory)


@pytest.fixture
def unstarted(binary: pathlib.Path, tmp_path: pathlib.Path,
              request: pytest.FixtureRequest) -> Iterator[RepairCluster]:
    with temporary_cluster(binary, tmp_path, request.session) as cluster:
        yield cluster


def halt(server: Server, moment: str) -> None:
    """Brings a server to the moment of a fault: `running`, `killed` or `stopped`."""
    if moment == "killed":
        server.crash()
    elif moment == "stopped":
        assert server.stop(SECONDS) == 0, server.log()[-5_000:]
