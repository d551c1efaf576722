# SPDX-License-Identifier: Apache-2.0
"""The effect of topic settings and of their defaults, on other servers than the one that was asked.

That retention keeps records shows in a second topic: once its expired records are gone from every
server, each of them has checked retention."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
from confluent_kafka import TIMESTAMP_LOG_APPEND_TIME, Consumer, Producer, TopicPartition
from confluent_kafka.admin import ConfigResource

from clients import Client, logs, place, records, topics
from cluster import SECONDS, Cluster
from server import environment, eventually
from transaction_wire import lead

PARTITIONS = range(3)


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    """Three servers, of which the third is configured with a retention of its own."""
    cluster = Cluster(binary, tmp_path_factory.mktemp("settings"))
    cluster.servers[3].settings.update({
        "topics.default.retention.ms": "1s", "topics.default.segment.ms": "1s",
        "topics.default.partitions": "5"})
    try:
        yield cluster.start()
    finally:
        cluster.kill()


def run(server, *words):
    return subprocess.run([server.binary, *words, "--server", server.address], text=True,
                          capture_output=True, timeout=SECONDS, env=environment({}), check=False)


def create(cluster, name, **settings):
    """A topic with a partition for each server to lead."""
    Client(cluster.servers[1].channel()).create(name, 3, **settings)
    eventually(lambda: {cluster.leader(name, number) for number in PARTITIONS} == {1, 2, 3},
               2 * SECONDS, f"that each server leads a partition of {name}")
    return name


def configure(server, name, settings):
    request = topics.ConfigureTopicRequest(name=name, set=settings)
    with grpc.insecure_channel(server.address) as channel:
        Client(channel).topics.ConfigureTopic(request, timeout=SECONDS, wait_for_ready=True)


def write(cluster, name, count=100, value=b"x", **options):
    """Writes to each partition with librdkafka, and returns the errors."""
    errors = []
    producer = Producer({"bootstrap.servers": cluster.kafka, "enable.idempotence": True})
    for number in PARTITIONS:
        for _ in range(count):
            producer.produce(name, value, partition=number,
                             on_delivery=lambda error, _: errors.append(error), **options)
    assert producer.flush(SECONDS) == 0
    return [error.name() for error in errors if error]


def describe(cluster, name, server=1):
    request = topics.DescribeTopicRequest(name=name)
    with grpc.insecure_channel(cluster.servers[server].address) as channel:
        return Client(channel).topics.DescribeTopic(request, timeout=SECONDS)


def counts(cluster, name):
    return [partition.high_watermark - partition.log_start_offset
            for partition in describe(cluster, name).partitions]


def settings_of(cluster, name, server):
    return {row.name: row.value for row in describe(cluster, name, server).topic.settings}


@pytest.fixture(scope="module")
def await_retention(cluster):
    """Returns once every server has applied retention to records that are newer than all before."""
    name = create(cluster, "expiring", retention_ms=2000, segment_ms=1000)

    def wait():
        assert write(cluster, name, 1) == []
        eventually(lambda: counts(cluster, name) == [0, 0, 0], SECONDS, "that records expire")
    return wait


def test_raised_retention_keeps_the_records_of_every_leader(cluster, await_retention):
    name = create(cluster, "raised", retention_ms=2000, segment_ms=1000)
    configure(cluster.servers[2], name, {"retention.ms": "-1"})
    assert write(cluster, name) == []
    await_retention()
    assert counts(cluster, name) == [100, 100, 100]


def test_an_idle_topic_loses_its_expired_records_before_segment_ms(cluster):
    name = create(cluster, "idle")
    assert write(cluster, name) == []
    configure(cluster.servers[3], name, {"retention.ms": "1000"})
    eventually(lambda: counts(cluster, name) == [0, 0, 0], SECONDS, "that the records expire")
    assert [partition.high_watermark for partition in describe(cluster, name).partitions] \
        == [100] * 3
    # Followers release the space too.
    folders = f"partitions/{describe(cluster, name).topic.id}-*/{0:020}.store"
    eventually(lambda: not any(list(server.data.glob(folders))
                               for server in cluster.servers.values()),
               SECONDS, "that all replicas delete their first segment")


def test_an_idle_topic_of_a_standalone_server_loses_its_expired_records(client):
    client.create("idle-alone", retention_ms=1000)
    client.produce("idle-alone", [b"x"] * 3)
    request = topics.DescribeTopicRequest(name="idle-alone")
    eventually(lambda: client.topics.DescribeTopic(request).partitions[0].log_start_offset == 3,
               SECONDS, "that the records expire")


def test_size_limit_codec_and_timestamp_type_act_at_every_leader(cluster):
    name = create(cluster, "shaped")
    configure(cluster.servers[2], name, {
        "compression.type": "gzip", "message.timestamp.type": "LogAppendTime"})
    eventually(lambda: all(settings_of(cluster, name, server)["compression.type"] == "gzip"
                           for server in cluster.servers), SECONDS, "that all servers know")
    assert write(cluster, name, 1, b"x" * 500_000, timestamp=1000) == []
    assert all(partition.size_bytes < 100_000 for partition in describe(cluster, name).partitions)
    consumer = Consumer({"bootstrap.servers": cluster.kafka, "group.id": "shaped"})
    consumer.assign([TopicPartition(name, number, 0) for number in PARTITIONS])
    kinds = [message.timestamp()[0] for message in consumer.consume(3, SECONDS)]
    consumer.close()
    assert kinds == [TIMESTAMP_LOG_APPEND_TIME] * 3

    configure(cluster.servers[3], name, {
        "max.message.bytes": "1024", "compression.type": "producer"})
    eventually(lambda: all(settings_of(cluster, name, server)["max.message.bytes"] == "1024"
                           for server in cluster.servers), SECONDS, "that all servers know")
    assert write(cluster, name, 1, b"x" * 2000) == ["MSG_SIZE_TOO_LARGE"] * 3


def test_segment_size_and_retention_size_act_at_every_leader(cluster):
    name = create(cluster, "sized")
    configure(cluster.servers[2], name, {"segment.bytes": str(1 << 20), "retention.bytes": "1"})
    eventually(lambda: all(settings_of(cluster, name, server)["retention.bytes"] == "1"
                           for server in cluster.servers), SECONDS, "that all servers know")
    assert write(cluster, name, 3, b"x" * 600_000) == []
    eventually(lambda: counts(cluster, name) == [1, 1, 1], SECONDS, "that old segments are deleted")


def test_retention_continues_after_a_failover_and_reaches_the_dead_leader(cluster):
    name = "failed-over"
    client = Client(cluster.servers[1].channel())
    topic = client.create(name, segment_bytes=1 << 20)
    cluster.wait_until_in_sync(name)
    # Each value begins a segment, and the last three are needed to reach retention.bytes.
    values = [bytes([number]) * 600_000 for number in range(4)]
    for value in values:
        client.produce(name, [value])

    def stores(server):
        paths = server.data.glob(f"partitions/{topic.id}-0/*.store")
        return sorted(int(path.stem) for path in paths)

    eventually(lambda: all(len(stores(server)) == 4 for server in cluster.servers.values()),
               SECONDS, "that each replica has four segments")
    leader = cluster.leader(name)
    dead = cluster.servers[leader]
    dead.kill()
    try:
        survivors = cluster.running()
        eventually(lambda: succeeds(configure, survivors[0], name, {"retention.bytes": "1500000"}),
                   SECONDS, "that retention is lowered")
        eventually(lambda: all(stores(server) == [1, 2, 3] for server in survivors),
                   SECONDS, "that the survivors delete their first segment")
    finally:
        dead.start()
    eventually(lambda: stores(dead) == [1, 2, 3], SECONDS, "that the returned server deletes too")
    cluster.wait_until_in_sync(name)
    lead(cluster, name, 0, leader)
    assert describe(cluster, name, leader).partitions[0].log_start_offset == 1
    assert Client(dead.channel()).read(name, 1) == list(enumerate(values))[1:]


def test_concurrent_changes_of_different_settings_are_all_kept(cluster):
    name = create(cluster, "concurrent")
    names = {1: "retention.ms", 2: "retention.bytes", 3: "segment.ms"}
    with ThreadPoolExecutor(3) as pool:
        for value in map(str, range(10**9, 10**9 + 20)):
            changes = [pool.submit(configure, cluster.servers[server], name, {setting: value})
                       for server, setting in names.items()]
            for change in changes:
                change.result()
            for server in cluster.servers:
                eventually(lambda server=server, value=value: {
                    settings_of(cluster, name, server)[setting] for setting in names.values()
                } == {value}, 20, f"that server {server} has all three changes")


def test_the_defaults_of_one_server_do_not_act_when_it_leads(cluster, await_retention):
    name = create(cluster, "defaulted")
    assert write(cluster, name) == []
    await_retention()
    assert counts(cluster, name) == [100, 100, 100]
    assert settings_of(cluster, name, 3)["retention.ms"] == "-1"
    assert Client(cluster.servers[3].channel()).create("uncounted", 0).partition_count == 1
    admin, broker = cluster.admin(), ConfigResource("broker", "3")
    described = admin.describe_configs([broker])[broker].result(SECONDS)
    assert described["log.retention.ms"].value == "-1"

    status = json.loads(run(cluster.servers[1], "cluster", "status", "-o", "json").stdout)
    differing = [problem for problem in status["problems"] if problem["kind"] == "defaults-differ"]
    assert [problem["servers"] for problem in differing] == [[3]]
    assert "retention.ms=1000" in differing[0]["message"]
    assert "topics.default.* differs" in cluster.servers[3].log()


def defaults_of(server):
    rows = json.loads(run(server, "topic", "defaults", "-o", "json").stdout)
    return {row["setting"]: row["value"] for row in rows}


def test_the_command_changes_the_defaults_of_existing_topics(cluster):
    name = create(cluster, "following")
    assert write(cluster, name) == []
    before = defaults_of(cluster.servers[1])
    changes = {1: "partitions=2", 2: "retention.ms=1s", 3: "segment.bytes=64MiB"}
    with ThreadPoolExecutor(3) as pool:
        results = list(pool.map(lambda server: run(
            cluster.servers[server], "topic", "defaults", "--set", changes[server]), changes))
    assert [result.stderr for result in results if result.returncode] == []
    eventually(lambda: counts(cluster, name) == [0, 0, 0], SECONDS, "that the records expire")
    for server in cluster.servers.values():
        assert defaults_of(server) == {
            **before, "partitions": "2", "retention.ms": "1000", "segment.bytes": str(64 << 20)}

    refused = run(cluster.servers[2], "topic", "defaults", "--set", "retention=1")
    assert refused.returncode != 0 and "retention.ms" in refused.stderr
    resets = [word for change in changes.values() for word in ("--reset", change.split("=")[0])]
    assert run(cluster.servers[2], "topic", "defaults", *resets).returncode == 0
    assert defaults_of(cluster.servers[2]) == before


def test_a_standalone_server_follows_its_own_settings(make_server):
    server = make_server({"topics.default.retention.ms": "1h"})
    refused = run(server, "topic", "defaults", "--set", "retention.ms=1d")
    assert refused.returncode != 0 and "topics.default.*" in refused.stderr
    server.stop()
    server.settings["topics.default.retention.ms"] = "2h"
    assert defaults_of(server.start())["retention.ms"] == "7200000"


def succeeds(call, *arguments):
    try:
        call(*arguments)
    except grpc.RpcError:
        return False
    return True


def test_a_server_that_missed_the_change_deletes_nothing_when_it_returns(cluster):
    """The only replica is on a server that returns while the cluster has no controller."""
    Client(cluster.servers[1].channel()).create("missed", 3, retention_ms=3_600_000, replicas=1)
    owner = cluster.leader("missed", 0)
    others = [server for number, server in cluster.servers.items() if number != owner]
    eventually(lambda: run(cluster.servers[owner], "topic", "config", "missed").returncode == 0,
               SECONDS, "that the server knows the topic")
    # A crash could also lose the server's knowledge that the topic is committed.
    assert cluster.servers[owner].stop() == 0

    eventually(lambda: succeeds(configure, others[0], "missed", {"retention.ms": "-1"}),
               SECONDS, "that retention is raised")
    for server in others:
        server.kill()
    returned = cluster.servers[owner].start()
    # By the settings that this server knows, these records have expired.
    request = logs.ProduceRequest(
        partition=place("missed"), records=[records.Record(value=b"x", timestamp_ms=1000)] * 100)
    client = Client(returned.channel())
    eventually(lambda: succeeds(client.log.Produce, request, SECONDS), SECONDS, "the append")
    eventually(lambda: "retention is paused" in returned.log(), 2 * SECONDS, "the warning")

    for server in others:
        server.start()
    eventually(lambda: settings_of(cluster, "missed", owner)["retention.ms"] == "-1",
               SECONDS, "that the server catches up")
    partition = describe(cluster, "missed", owner).partitions[0]
    assert (partition.log_start_offset, partition.high_watermark) == (0, 100)
