# SPDX-License-Identifier: Apache-2.0
"""Compacted topics keep the last record of each key, for every client and on every replica."""

import json
import subprocess

import pytest
from confluent_kafka import ElectionType, KafkaError, KafkaException, TopicPartition
from confluent_kafka.admin import (
    AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic)

from cluster import SECONDS, Cluster
from damage import flip_bit
from kafka_clients import CODECS, Aiokafka, Confluent, Grpc, KafkaPython, Kcat, Record
from prometheus import scrape
from server import Server, eventually
from test_cluster_identity import status

EAGER = {"compaction.interval": "100ms"}
COMPACT = {"cleanup.policy": "compact", "max.compaction.lag.ms": "200", "delete.retention.ms": "0"}


@pytest.fixture(scope="module")
def server(binary, tmp_path_factory):
    server = Server(binary, tmp_path_factory.mktemp("compaction"), EAGER).start()
    yield server
    assert server.is_running(), f"a test brought the server down:\n{server.log()}"
    assert server.stop() == 0


def create(server, name, settings=COMPACT, replicas=1):
    admin = AdminClient({"bootstrap.servers": server.kafka})
    admin.create_topics([NewTopic(name, 1, replicas, config=settings)])[name].result(SECONDS)
    return name


def records(*texts):
    """Records from text such as a=1; a= is a tombstone."""
    pairs = (text.encode().split(b"=") for text in texts)
    return [Record(key, value or None) for key, value in pairs]


def texts(read):
    return [f"{record.key.decode()}={(record.value or b'').decode()}" for record in read]


def await_content(server, topic, expected):
    eventually(lambda: texts(Grpc().read(server, topic)) == expected, SECONDS,
               f"that {topic} has {expected}")


def partition(server, topic):
    described = json.loads(server.command("topic", "describe", topic, "-o", "json"))
    return described["partition_states"][0]


def elect_preferred(cluster, topic):
    """Asks for the preferred leader, and returns the present one."""
    admin = cluster.admin()
    admin.elect_leaders(ElectionType.PREFERRED, [TopicPartition(topic, 0)]).exception(SECONDS)
    return cluster.leader(topic)


def metric(server, series):
    """The value of a series of compaction; None if the server does not have it."""
    prefix = f"cordwood_compaction_{series} "
    lines = scrape(server.admin)[1].decode().splitlines()
    return next((float(line[len(prefix):]) for line in lines if line.startswith(prefix)), None)


def change(server, topic, name, value):
    entry = ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
    resource = ConfigResource(ConfigResource.Type.TOPIC, topic, incremental_configs=[entry])
    admin = AdminClient({"bootstrap.servers": server.kafka})
    admin.incremental_alter_configs([resource])[resource].result(SECONDS)


def hold_dirty_segment(server, topic):
    """Creates a topic with a closed segment that waits for min.compaction.lag.ms."""
    create(server, topic, {"cleanup.policy": "compact", "min.compaction.lag.ms": "3600000",
                           "segment.ms": "100"})
    Confluent().write(server, topic, records("a=superseded", "b=1", "a=2"))
    return eventually(lambda: metric(server, f'dirty_bytes{{topic="{topic}",partition="0"}}'),
                      SECONDS, "that the segment is closed")


def refusal(call):
    with pytest.raises(KafkaException) as raised:
        call()
    return raised.value.args[0]


@pytest.mark.parametrize("codec", CODECS)
def test_every_client_reaches_the_end_over_thinned_and_removed_batches(server, codec):
    topic = create(server, f"thinned-{codec}")
    long = "x" * 200  # Producers do not compress what would not shrink.
    for batch in (["a=1", f"b={long}", "c=1", f"d={long}"], ["e=1"], ["a=2", "e=2"], ["c=", "e="]):
        Confluent().write(server, topic, records(*batch), codec, **{"enable.idempotence": True})
    # The last record stays, although it is a tombstone.
    expected = [f"b={long}", f"d={long}", "a=2", "e="]
    await_content(server, topic, expected)
    for client in (Confluent(), KafkaPython(), Aiokafka(), Kcat()):
        assert texts(client.read(server, topic)) == expected, client.name
        assert texts(client.read(server, topic, start=4)) == ["a=2", "e="], client.name
    assert server.command("consume", topic, "-f", "%o ") == "1 3 5 8 "
    assert partition(server, topic)["cleaned"] == 9


def test_a_record_without_a_key_is_refused_with_its_batch(server):
    topic = create(server, "keyless")
    error = refusal(lambda: Confluent().write(server, topic, [Record(None, b"1")]))
    assert error.code() == KafkaError.INVALID_RECORD
    with pytest.raises(Exception, match="has no key"):
        Grpc().write(server, topic, [Record(b"a", b"1"), Record(None, b"2")])
    assert Confluent().write(server, topic, [Record(b"", b"an empty key")]) == [0]


def test_the_policy_is_a_list_that_decides_whether_records_can_be_deleted(server):
    topic = create(server, "policy", {"cleanup.policy": "compact"})
    Confluent().write(server, topic, records("a=1", "b=1"))
    admin, resource = AdminClient({"bootstrap.servers": server.kafka}), ConfigResource.Type.TOPIC

    def alter(name, value, operation=AlterConfigOpType.SET):
        entry = ConfigEntry(name, value, incremental_operation=operation)
        change = ConfigResource(resource, topic, incremental_configs=[entry])
        admin.incremental_alter_configs([change])[change].result(SECONDS)
        [future] = admin.describe_configs([ConfigResource(resource, topic)]).values()
        found = future.result(SECONDS)[name]
        assert not found.is_read_only
        return found.value

    def delete():
        [future] = admin.delete_records([TopicPartition(topic, 0, 1)]).values()
        return future.result(SECONDS).low_watermark

    assert refusal(delete).code() == KafkaError.POLICY_VIOLATION
    assert alter("cleanup.policy", "delete", AlterConfigOpType.APPEND) == "compact,delete"
    assert delete() == 1
    assert alter("cleanup.policy", "compact", AlterConfigOpType.SUBTRACT) == "delete"
    assert alter("min.compaction.lag.ms", "5000") == "5000"
    for name, value in (("cleanup.policy", "shrink"), ("max.compaction.lag.ms", "4999"),
                        ("min.cleanable.dirty.ratio", "1.5")):
        error = refusal(lambda name=name, value=value: alter(name, value))
        assert error.code() == KafkaError.INVALID_CONFIG


def test_consume_latest_prints_the_last_value_of_each_key(server):
    topic = create(server, "latest", {})
    keyless = Record(None, b"x")
    Confluent().write(server, topic, [*records("a=1", "b=1", "c=1", "a=2", "b="), keyless])
    assert server.command("consume", topic, "--latest", "-f", "%k=%v ") == "c=1 a=2 "
    assert server.command("consume", topic, "--latest", "--key", "a", "--key", "b") == "2\n"
    with pytest.raises(AssertionError, match="exceed 200 bytes"):
        server.command("consume", topic, "--latest", "--memory", "200")


def test_metrics_count_the_dirty_bytes_and_the_bytes_of_a_pass(make_server):
    server = make_server(EAGER)
    dirty = hold_dirty_segment(server, "metered")
    read, written = (f'bytes_total{{direction="{name}"}}' for name in ("read", "written"))
    assert (metric(server, read), metric(server, written)) == (0, 0)

    change(server, "metered", "min.compaction.lag.ms", "0")
    labels = '{topic="metered",partition="0"}'
    eventually(lambda: metric(server, f"dirty_bytes{labels}") == 0, SECONDS, "the pass")
    # The pass reads the segment twice: for its keys, and to rewrite it.
    assert 0 < metric(server, written) < dirty < metric(server, read) <= 2 * dirty
    assert metric(server, "failures_total") == 0
    assert metric(server, f"horizon_age_seconds{labels}") == 0


def test_a_damaged_record_fails_the_pass_and_raises_a_warning(make_server):
    def messages(kind):
        # The command's exit status changes once the server has confirmed the damage.
        answer = subprocess.run([server.binary, "cluster", "status", "-o", "json"], timeout=SECONDS,
                                env=server.client_environment(), capture_output=True).stdout
        return [found["message"] for found in json.loads(answer)["problems"]
                if found["kind"] == kind]

    server = make_server(EAGER)
    hold_dirty_segment(server, "damaged")
    assert messages("compaction-failed") == []
    [store] = [path for path in server.data.rglob("*.store") if b"superseded" in path.read_bytes()]
    flip_bit(store, store.read_bytes().index(b"superseded"))
    change(server, "damaged", "min.compaction.lag.ms", "0")

    eventually(lambda: messages("replicas-failed"), SECONDS, "that the damage is confirmed")
    [message] = messages("compaction-failed")
    assert "cannot compact damaged-0" in message and store.name in message
    assert metric(server, "failures_total") >= 1
    assert not store.with_name("cleaned").exists()


def test_compaction_needs_its_feature_level(make_server):
    server = make_server({"cluster.feature_level_max": "4"})
    assert "feature level 5" in refusal(lambda: create(server, "early")).str()


def test_a_key_stays_deleted_when_a_replica_has_missed_its_tombstone(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    for server in cluster.servers.values():
        server.settings |= EAGER
    try:
        first, _, away = cluster.start().servers.values()
        topic = create(first, "state", replicas=3)
        cluster.wait_until_in_sync(topic)
        Confluent().write(cluster, topic, records("a=1", "b=1"), **{"enable.idempotence": True})
        held = b'cordwood_partition_high_watermark{topic="state",partition="0"} 2'
        eventually(lambda: held in scrape(away.admin)[1], SECONDS, "that all have the values")
        away.crash()
        Confluent().write(cluster, topic, records("a=", "b=2"), **{"enable.idempotence": True})

        eventually(lambda: any(
            problem["kind"] == "purge-delayed" and "server-3" in problem["message"]
            for problem in status(first)["problems"]), SECONDS, "that the status names the server")
        await_content(first, topic, ["a=", "b=2"])
        age = 'horizon_age_seconds{topic="state",partition="0"}'
        eventually(lambda: metric(first, age) > 0, SECONDS, "that the tombstone waits")

        away.start()
        await_content(first, topic, ["b=2"])
        eventually(lambda: metric(first, age) == 0, SECONDS, "that no tombstone waits")
        first.command("cluster", "move", topic, "0", "--to", "3,1,2", "--wait", within=2 * SECONDS)
        eventually(lambda: elect_preferred(cluster, topic) == 3, SECONDS, "that the third leads")
        await_content(away, topic, ["b=2"])
        assert texts(Confluent().read(away, topic)) == ["b=2"]
    finally:
        cluster.kill()
