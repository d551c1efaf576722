# SPDX-License-Identifier: Apache-2.0
"""A cluster or a standalone server with trimmed and compacted topics, whose content is known."""

import collections
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
from collections.abc import Iterable, Iterator

import grpc
import pytest
from confluent_kafka import Producer

import batches
import content
from clients import clusters, topics
from content import Content, Record
from damage import GROUP_LOGS, METADATA_LOG, Log
from repairs import CLIENT, SECONDS, RepairCluster, temporary_cluster
from server import READY, Server, eventually
from transaction_wire import settle

COMPACTED = {"cleanup_policy": "compact", "min_cleanable_dirty_ratio": 0, "delete_retention_ms": 0}


class Verdict:
    """The result of `debug verify` for a data directory."""

    def __init__(self, binary: pathlib.Path, data: pathlib.Path) -> None:
        result = subprocess.run(
            [binary, "debug", "verify", data, "-o", "json"], text=True,
            stdin=subprocess.DEVNULL, capture_output=True, timeout=SECONDS)
        assert result.returncode >= 0, f"debug verify has crashed:\n{result.stderr}"
        self.is_sound = result.returncode == 0
        self.text = result.stderr
        self.damaged = {pathlib.Path(row["log"]) for row in json.loads(result.stdout or "[]")
                        if row["state"] == "damaged"}

    def about(self, folder: pathlib.Path) -> list[str]:
        return [line for line in self.text.splitlines() if str(folder) in line]


class Site(RepairCluster):
    """Three servers, of which each is compared with everything that was acknowledged."""

    def __init__(self, binary: pathlib.Path, directory: pathlib.Path, count: int = 3) -> None:
        super().__init__(binary, directory, count)
        self.contents: dict[Log, Content] = {}
        self.producer = 0
        self.sequences: collections.Counter[Log] = collections.Counter()
        for number, server in self.servers.items():
            server.settings |= {"node.rack": f"rack-{number}", "compaction.interval": "200ms",
                                "disk.reserve": "64KiB", "wal.size": "4MiB"}

    @property
    def group_logs(self) -> list[Log]:
        return GROUP_LOGS

    @property
    def all_logs(self) -> list[Log]:
        return [METADATA_LOG, *self.group_logs, *self.contents]

    @property
    def logs(self) -> list[Log]:
        """The logs whose files can be compared: each replica compacts its log by itself."""
        return [log for log in self.all_logs if not self.contents.get(log, Content()).is_compacted]

    def folder(self, log: Log, server: Server) -> pathlib.Path:
        return log.folder(server.data)

    def named(self, topic: str) -> list[Log]:
        return [log for log in self.contents if log.topic == topic]

    def snapshot(self, server: Server, target: pathlib.Path) -> pathlib.Path:
        """Copies a data directory as of one moment, also while its server runs."""
        server.process.send_signal(signal.SIGSTOP)
        try:
            if server.is_running():
                os.waitid(os.P_PID, server.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
            return shutil.copytree(server.data, target, ignore=shutil.ignore_patterns("admin"))
        finally:
            server.process.send_signal(signal.SIGCONT)

    # Changes

    def repeat(self, call):
        """The result of a call with a client, repeated until it succeeds."""
        results = []

        def attempt() -> list[str]:
            with self.connect() as client:
                results.append(call(client))
            return []
        self.wait_for(attempt)
        return results[0]

    def topic(self, name: str, partitions: int = 1, **settings: int | str) -> list[Log]:
        logs = super().topic(name, partitions, **settings)
        self.contents |= {log: Content("cleanup_policy" in settings) for log in logs}
        return logs

    def delete_topic(self, name: str) -> None:
        with self.connect() as client:
            client.topics.DeleteTopic(topics.DeleteTopicRequest(name=name), timeout=SECONDS)
        for log in self.named(name):
            del self.contents[log], self.records[log]

    def configure(self, logs: Iterable[Log], **change) -> None:
        for name in sorted({log.topic for log in logs}):
            request = topics.ConfigureTopicRequest(name=name, **change)
            self.repeat(lambda client, request=request: client.topics.ConfigureTopic(
                request, timeout=SECONDS))

    def append(self, client, log: Log, records: list[Record]) -> None:
        """Appends one batch of an idempotent producer, so a failed call can be repeated."""
        self.producer = self.producer or client.producer_id()
        encoded = batches.batch(
            records, producer=(self.producer, 0, self.sequences[log]),
            records=b"".join(batches.record(delta, value, key)
                             for delta, (key, value) in enumerate(records)))
        offset = client.produce_encoded(log.topic, encoded, log.partition).base_offset
        expected = self.contents[log]
        assert offset == expected.end, f"{log} appends at offset {offset}, not {expected.end}"
        self.sequences[log] += len(records)
        expected.records |= dict(enumerate(records, offset))
        expected.end += len(records)

    def put(self, logs: Iterable[Log], *keys: bytes, size: int | None = 20) -> None:
        """Appends a batch with these keys to each log. Without a size they are tombstones."""
        pending = [(log, [(key, size and self.chance.randbytes(size)) for key in keys])
                   for log in logs]

        def append_all(client) -> None:
            while pending:
                self.append(client, *pending[0])
                del pending[0]
        self.repeat(append_all)

    def transact(self, logs: list[Log]) -> None:
        """Aborts a transaction over all logs, and commits the next one."""
        producer = Producer({"bootstrap.servers": self.kafka, "transactional.id": "site", **CLIENT})
        producer.init_transactions(SECONDS)
        for commits in (False, True):
            producer.begin_transaction()
            for log in logs:
                expected = self.contents[log]
                record = (b"committed" if commits else b"aborted", self.chance.randbytes(20))
                producer.produce(log.topic, record[1], record[0], log.partition)
                expected.records |= {expected.end: record} if commits else {}
                expected.end += 2
            assert producer.flush(SECONDS) == 0
            (producer.commit_transaction if commits else producer.abort_transaction)(SECONDS)
        for name in {log.topic for log in logs}:
            settle(self, name)

    def trim(self, log: Log, offset: int) -> None:
        request = topics.DeleteRecordsRequest(
            topic=log.topic, partition=log.partition, before_offset=offset)
        self.repeat(lambda client: client.topics.DeleteRecords(request, timeout=SECONDS))
        self.contents[log].start = offset

    def roll(self, logs: list[Log]) -> None:
        """Begins a new segment in each running replica."""
        def newest(log: Log) -> list[pathlib.Path]:
            return [max(self.folder(log, server).glob("*.store")) for server in self.running()]

        def obstacles() -> list[str]:
            pending = [log for log in logs if set(newest(log)) & set(before[log])]
            self.put(pending, b"roll")
            return [f"{log} has no new segment" for log in pending]
        self.check_records(logs)
        before = {log: newest(log) for log in logs}
        self.configure(logs, set={"segment.ms": "1"})
        # A timer may roll first. Without this record a tombstone would stay, as the last one.
        self.put(logs, b"roll")
        self.wait_for(obstacles)
        self.configure(logs, reset=["segment.ms"])

    def purge(self, logs: list[Log], key: bytes) -> None:
        """Deletes a key, and waits until no replica has its values or its tombstone."""
        def obstacles() -> Iterator[str]:
            for server in self.running():
                for log, reading in self.read(server, logs).items():
                    if not reading.is_complete or key in dict(reading.records.values()):
                        yield f"{server.directory.name} has not purged {log}"
        self.put(logs, key, size=None)
        self.roll(logs)
        self.check_records(logs)
        self.wait_for(obstacles)

    def append_to_all(self) -> None:
        self.add_rules()
        for log in self.group_logs:
            self.commit(log)
        self.put(self.contents, b"later")

    # Comparisons

    def read(self, server: Server, logs: Iterable[Log]) -> dict[Log, content.Reading]:
        return content.read(server, {log: self.contents[log] for log in logs})

    def wait_until_healthy(self) -> None:
        """Unlike `cluster status --wait` alone, this fails as soon as a server ends."""
        def obstacles() -> list[str]:
            with self.connect() as client:
                status = client.cluster.GetClusterStatus(
                    clusters.GetClusterStatusRequest(), timeout=SECONDS)
            return [] if status.healthy else ["the cluster is not healthy"]
        self.wait_for(obstacles)
        super().wait_until_healthy()

    def check_records(self, logs: Iterable[Log]) -> None:
        """Waits until each running server has the bounds and the records of these logs."""
        pending = {server: list(logs) for server in self.running()}

        def obstacles() -> Iterator[str]:
            for server, unequal in pending.items():
                for log, reading in self.read(server, unequal).items():
                    expected, place = self.contents[log], f"{log} of {server.directory.name}"
                    found = [f"{place} {text}" for text in reading.differences(expected)]
                    assert not reading.invented(expected), f"{place} has {reading.records}"
                    # A replica may be behind. It cannot recover from these differences.
                    assert reading.start <= expected.start, found
                    assert not (found and reading.is_complete and (
                        reading.start, reading.end) == (expected.start, expected.end)), found
                    yield from found
                    if not found:
                        unequal.remove(log)
        self.wait_for(obstacles)

    def check_topics(self) -> None:
        expected = {(log.topic, log.topic_id, len(self.named(log.topic))) for log in self.contents}

        def obstacles() -> Iterator[str]:
            for server in self.running():
                with self.connect(server) as client:
                    listed = client.topics.ListTopics(topics.ListTopicsRequest(), timeout=SECONDS)
                found = {(topic.name, topic.id, topic.partition_count) for topic in listed.topics
                         if topic.name != "default" and not topic.name.startswith("__")}
                if found != expected:
                    yield f"{server.directory.name} has other topics: {sorted(found ^ expected)}"
        self.wait_for(obstacles)

    def check_all(self) -> None:
        self.check_topics()
        super().check_all()

    def check_leading(self, server: Server) -> None:
        """Lets a server of a healthy cluster lead all logs, and then compares all servers."""
        self.check_that_it_serves(server)
        self.check_all()


class Standalone(Site):
    """One server without a cluster."""

    def __init__(self, binary: pathlib.Path, directory: pathlib.Path) -> None:
        super().__init__(binary, directory, 1)
        self.server = self.servers[1]
        del self.server.settings["listen.peers.address"]

    def start(self) -> "Standalone":
        self.server.start()
        return self

    @property
    def group_logs(self) -> list[Log]:
        return GROUP_LOGS[:1]

    def folder(self, log: Log, server: Server) -> pathlib.Path:
        if log in self.contents:
            return server.data / "partitions" / f"{log.topic_id}-{log.partition}"
        return server.data / ("groups" if log in GROUP_LOGS else "meta")

    def lead(self, leaders: dict[Log, int]) -> None:
        pass

    def read_refusal(self, log: Log) -> str:
        return self._refusal(lambda client: client.read(
            log.topic, self.contents[log].start, log.partition))

    def write_refusal(self, log: Log) -> str:
        return self._refusal(lambda client: self.append(client, log, [(b"later", b"value")]))

    def _refusal(self, call) -> str:
        try:
            with self.connect() as client:
                call(client)
        except grpc.RpcError as error:
            return error.details()
        return ""


def launch(server: Server, until: str = "") -> bool:
    """Starts a server; returns false if it ends or logs a text before it is ready."""
    def has_decided() -> bool:
        log = server.log()
        return not server.is_running() or bool(READY.search(log) or until and until in log)
    server.launch()
    eventually(has_decided, SECONDS, f"that {server.directory.name} is ready or has ended")
    is_ready = server.is_running() and not (until and until in server.log())
    return is_ready and bool(server.wait_until_ready())


def errors(server: Server) -> list[str]:
    """The lines of a server's log that report an error, and any that are not JSON."""
    return [line.replace("\\/", "/") for line in server.log().splitlines()
            if not line.startswith("{") or re.search(r'"level":"(error|critical)"', line)]


def _temporary(kind: type[Site]):
    @pytest.fixture
    def fixture(binary, tmp_path, request) -> Iterator[Site]:
        with temporary_cluster(binary, tmp_path, request.session, kind) as site:
            yield site.start()
    return fixture


cluster, standalone = _temporary(Site), _temporary(Standalone)
