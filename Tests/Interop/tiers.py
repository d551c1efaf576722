# SPDX-License-Identifier: Apache-2.0
"""Servers with a bucket, and tiered topics that know which records they must return."""

import contextlib
import itertools
import json
import random
import re
import shutil
import subprocess
import time
import urllib.request

import grpc
from kafka.protocol.consumer import OffsetForLeaderEpochRequest

from batches import read_batches
from clients import Client, logs, place, records, topics
from cluster import SECONDS, Cluster
from kafka_clients import CONFLUENT, Record
from kafka_wire import NONE, NOT_LEADER, Wire, fetch, fetched, list_offsets, listed
from prometheus import scrape
from server import Server, eventually
from stores import Bucket

KAFKA_STORAGE_ERROR = 56
FAILURE, LOST = "bucket-failure", "bucket-object-lost"
LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING = range(-1, -7, -1)
# The records of a batch. Two batches do not fit into a segment, so each batch begins one.
BATCH = 6
VALUE_BYTES = 100_000
TIERED = {"remote.storage.enable": "true", "segment.bytes": "1MiB", "local.retention.bytes": "0"}

numbers = itertools.count()


def run(server, *words):
    """Runs a command that may fail."""
    return subprocess.run([server.binary, *map(str, words)], env=server.client_environment(),
                          stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=2 * SECONDS)


def problems(server, kind):
    """The messages of one kind in `cordwood cluster status`."""
    status = json.loads(run(server, "cluster", "status", "-o", "json").stdout)
    return [row["message"] for row in status["problems"] if row["kind"] == kind]


def wait_for_problem(server, kind, text):
    return eventually(lambda: [each for each in problems(server, kind) if text in each],
                      2 * SECONDS, f"the problem {kind} with {text!r}")[0]


def wait_until_solved(server, kind):
    eventually(lambda: not problems(server, kind), 2 * SECONDS, f"the end of {kind}")


def remote_status(server):
    return json.loads(server.command("remote", "status", "-o", "json"))


def api(server, path):
    with urllib.request.urlopen(f"http://{server.admin}/api/v1/{path}", timeout=SECONDS) as answer:
        return json.load(answer)


def metric(server, name, label=""):
    """The values of the series that have a name and a label."""
    page = scrape(server.admin)[1].decode()
    return [float(value) for labels, value in re.findall(rf"(?m)^{name}({{.*}})? (\S+)$", page)
            if label in labels]


@contextlib.contextmanager
def standalone(binary, directory, store, settings=None):
    """A server with a new bucket, as `server.bucket`."""
    with contextlib.closing(Bucket(store)) as bucket:
        server = Server(
            binary, directory, {**bucket.settings, "gossip.bind": "none", **(settings or {})})
        server.bucket = bucket
        try:
            yield server.start()
            assert server.is_running(), f"a test brought the server down:\n{server.log()}"
        finally:
            server.kill()
            shutil.rmtree(server.data, ignore_errors=True)


@contextlib.contextmanager
def three_servers(binary, directory, store, settings=None):
    """A cluster with a new bucket, as `cluster.bucket`."""
    with contextlib.closing(Bucket(store)) as bucket:
        cluster = Cluster(binary, directory)
        cluster.bucket = bucket
        for server in cluster.servers.values():
            server.settings |= {**bucket.settings, **(settings or {})}
        try:
            yield cluster.start()
        finally:
            cluster.kill()
            for server in cluster.servers.values():
                shutil.rmtree(server.data, ignore_errors=True)


class Topic:
    """A new topic, by default a tiered one that evicts each closed segment.

    `records` are those written to partition 0. The calls go to `server`, which must lead it for
    those of the Kafka protocol.
    """

    def __init__(self, server, settings=None, base=TIERED, partitions=1):
        self.server = server
        self.name = f"tiered-{next(numbers)}"
        self.records = []
        self.random = random.Random(self.name)
        self.first_time = int(time.time() * 1000) - 3_600_000
        with self.client() as client:
            self.id = client.create(self.name, partitions, **{**base, **(settings or {})}).id

    @contextlib.contextmanager
    def client(self):
        with grpc.insecure_channel(
                self.server.address, options=[("grpc.use_local_subchannel_pool", 1)]) as channel:
            yield Client(channel)

    def configure(self, settings):
        self.server.command("topic", "config", self.name, *self.options(settings))

    def refusal(self, settings):
        result = run(self.server, "topic", "config", self.name, *self.options(settings))
        assert result.returncode != 0, result.stdout
        return result.stderr

    @staticmethod
    def options(settings):
        return [f"--set={name}={value}" for name, value in settings.items()]

    def trim(self, offset):
        self.server.command("topic", "trim", self.name, "--before", offset, "--yes")

    # Writing

    def write(self, batches=1, time=None):
        """Appends batches. Their times begin at `time`, or else an hour ago and rise by offset."""
        for _ in range(batches):
            first = len(self.records)
            start = time or self.first_time + first
            self.append([
                Record(b"key-%d" % (first + number),
                       self.random.randbytes(VALUE_BYTES // 2).hex().encode(),
                       [("offset", b"%d" % (first + number))], start + number)
                for number in range(BATCH)])
        return self

    def append(self, new):
        request = logs.ProduceRequest(partition=place(self.name), records=[
            records.Record(key=each.key, value=each.value, timestamp_ms=each.timestamp, headers=[
                records.Header(name=name, value=value) for name, value in each.headers])
            for each in new])
        with self.client() as client:
            assert client.log.Produce(request, timeout=SECONDS).base_offset == len(self.records)
        self.records += new

    # The tiers

    def describe(self):
        request = topics.DescribeTopicRequest(name=self.name)
        with self.client() as client:
            return client.topics.DescribeTopic(request, timeout=SECONDS).partitions[0]

    @property
    def last_segment(self):
        """The first offset of the active segment, after `write`."""
        return len(self.records) - BATCH

    def stores(self, server=None):
        """The first offsets of the segments on a server's disk."""
        paths = (server or self.server).data.glob(f"partitions/{self.id}-0*/*.store")
        return sorted(int(path.stem) for path in paths)

    def folder(self, server=None):
        """The folder of partition 0; that of a moved replica has a suffix."""
        [path] = (server or self.server).data.glob(f"partitions/{self.id}-0*")
        return path

    def objects(self, bucket, kind="segment"):
        """The keys of partition 0, the oldest upload first."""
        return [key for key in bucket.list() if f"/{self.id}-0/" in key and key.endswith(kind)]

    def requests(self, bucket):
        return [(method, target) for method, target in list(bucket.proxy.log) if self.id in target]

    def wait_for_upload(self):
        eventually(lambda: self.describe().tiers.tiered_end_offset >= self.last_segment,
                   2 * SECONDS, f"the upload of {self.name}")
        return self

    def wait_for_eviction(self, *servers, start=None):
        """Waits until the files before an offset are gone; by default all closed segments."""
        start = self.last_segment if start is None else start
        for server in servers or [self.server]:
            eventually(lambda server=server: min(self.stores(server), default=-1) >= start,
                       2 * SECONDS, f"the eviction of {self.name} at {server.directory.name}")
        return self

    def wait_for_start(self, offset):
        eventually(lambda: self.describe().log_start_offset >= offset, SECONDS, "the log start")
        assert self.describe().log_start_offset == offset

    # Reading

    def ask(self, request, row_of):
        """The row of a response, once the server leads."""
        def attempt():
            with Wire(self.server) as wire:
                row = row_of(wire.ask(request))
            return row.error_code != NOT_LEADER and [row]

        return eventually(attempt, SECONDS, f"that {self.server.directory.name} leads")[0]

    def offset(self, timestamp):
        row = self.ask(list_offsets(self.name, timestamp, version=11), listed)
        assert row.error_code == NONE, row
        return row.offset

    def end_of_epoch(self, epoch):
        kind = OffsetForLeaderEpochRequest.OffsetForLeaderTopic
        partition = kind.OffsetForLeaderPartition(
            partition=0, current_leader_epoch=-1, leader_epoch=epoch)
        row = self.ask(OffsetForLeaderEpochRequest(
            version=4, replica_id=-1, topics=[kind(topic=self.name, partitions=[partition])]),
            lambda response: response.topics[0].partitions[0])
        assert row.error_code == NONE, row
        return row.leader_epoch, row.end_offset

    def fetch(self, offset):
        """The first response with records or an error, for one batch."""
        def attempt():
            row = self.ask(fetch(self.name, offset, wait=1000, partition_most=1), fetched)
            return (row.error_code or row.records) and [row]

        return eventually(attempt, 2 * SECONDS, f"a response for offset {offset}")[0]

    def wait_for_loss(self, offset):
        """Fetches until the status reports a lost object; returns the message."""
        def attempt():
            assert self.fetch(offset).error_code == KAFKA_STORAGE_ERROR
            return [each for each in problems(self.server, LOST) if self.name in each]

        return eventually(attempt, SECONDS, "the report of a lost object")[0]

    def first_fetched(self, offset):
        row = self.fetch(offset)
        assert row.error_code == NONE, row.error_code
        return next(read_batches(bytes(row.records)))[0]

    def check(self, start=0, reader=CONFLUENT):
        """Asserts that the log begins at an offset, and has all records from there."""
        assert self.offset(EARLIEST) == start
        expect_equal(reader.read(self.server, self.name, start), self.records[start:])


def expect_equal(read, written):
    """Compares records without printing their values."""
    assert [record.key for record in read] == [record.key for record in written]
    assert [left.key for left, right in zip(read, written) if left != right] == []


def wait_for_eviction_pass(server):
    """Returns once a server has uploaded and evicted segments that were written after this call."""
    Topic(server, {"replicas": 1}).write(2).wait_for_eviction()
