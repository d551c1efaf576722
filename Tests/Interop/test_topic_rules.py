# SPDX-License-Identifier: Apache-2.0
"""Feature level 9: limits of timestamps, a default cleanup policy, and salts of any length."""

import json
import subprocess
import time

import grpc
import pytest
from confluent_kafka import ElectionType, KafkaException, Producer, TopicPartition
from confluent_kafka import admin as kafka

from batches import batch, record
from clients import Client, clusters
from cluster import SECONDS, Cluster, cluster  # noqa: F401 (a fixture)
from kafka_clients import CONFLUENT, Record
from kafka_wire import Wire, produce, produced
from server import eventually, refusal_of

DAY = 86_400_000
INVALID_TIMESTAMP, INVALID_RECORD = 32, 87
LIMITS = ["--set", "message.timestamp.before.max.ms=1d",
          "--set", "message.timestamp.after.max.ms=1h"]


def now():
    return int(time.time() * 1000)


def refusal(server, *arguments, text=""):
    result = subprocess.run([server.binary, *arguments], env=server.client_environment(), text=True,
                            input=text, capture_output=True, timeout=SECONDS, check=False)
    assert result.returncode != 0, result.stdout
    return result.stderr


def delivery_error(server, topic, **fields):
    errors = []
    producer = Producer({"bootstrap.servers": server.kafka})
    producer.produce(topic, b"x", on_delivery=lambda error, _: errors.append(error), **fields)
    producer.flush(SECONDS)
    return errors[0] and errors[0].code()


def lead(cluster, topic, *servers):  # noqa: F811
    """Asks for an order of replicas and its preferred leader; returns whether that one leads."""
    with grpc.insecure_channel(cluster.servers[1].address) as channel:
        Client(channel).cluster.MovePartition(
            clusters.MovePartitionRequest(topic=topic, servers=map(str, servers)), timeout=SECONDS)
    admin = cluster.admin()
    admin.elect_leaders(ElectionType.PREFERRED, [TopicPartition(topic, 0)]).exception(SECONDS)
    return cluster.leader(topic) == servers[0]


def level_of(server):
    return (server.data / "store.id").read_text().split()[2:]


def set_password(server, salt):
    admin = kafka.AdminClient({"bootstrap.servers": server.kafka})
    admin.alter_user_scram_credentials([kafka.UserScramCredentialUpsertion(
        "ann", kafka.ScramCredentialInfo(kafka.ScramMechanism.SCRAM_SHA_256, 4096), b"secret", salt)
    ])["ann"].result(SECONDS)


@pytest.mark.parametrize("codec", ["none", "gzip"])
def test_a_batch_names_its_records_with_timestamps_out_of_range(make_server, codec):
    server = make_server()
    server.command("topic", "create", "t", *LIMITS)
    deltas = [0, -2 * DAY, -DAY // 2, DAY // 48, DAY // 12]
    records = b"".join(
        record(place, b"x", timestamp_delta=delta) for place, delta in enumerate(deltas))
    encoded = batch(deltas, codec, now(), records)
    with Wire(server) as wire:
        row = produced(wire.ask(produce("t", encoded)))
        assert row.error_code == INVALID_TIMESTAMP
        assert [error.batch_index for error in row.record_errors] == [1, 4]
        assert produced(wire.ask(produce("t", batch([b"x"], codec, -1)))).base_offset == 0
        server.command("topic", "config", "t", "--set", "message.timestamp.type=LogAppendTime")
        assert produced(wire.ask(produce("t", encoded))).base_offset == 1
    assert level_of(server) == ["9"]


def test_a_response_names_at_most_a_thousand_records(make_server):
    server = make_server()
    server.command("topic", "create", "t", "--set", "cleanup.policy=compact")
    request = produce("t", batch([b""] * 600, "gzip"))
    request.topic_data[0].partition_data *= 3
    with Wire(server) as wire:
        rows = wire.ask(request).responses[0].partition_responses
    assert [(row.error_code, len(row.record_errors)) for row in rows] == [
        (INVALID_RECORD, 600), (INVALID_RECORD, 400), (INVALID_RECORD, 0)]


def test_each_leader_limits_timestamps_over_both_protocols(cluster):  # noqa: F811
    cluster.create("times")
    cluster.servers[2].command("topic", "config", "times", *LIMITS)
    for _ in range(2):
        leader = cluster.servers[cluster.leader("times")]
        assert delivery_error(leader, "times", timestamp=now() + DAY) == INVALID_TIMESTAMP
        assert delivery_error(leader, "times", timestamp=now() - DAY // 2) is None
        assert "before.max.ms" in refusal(leader, "produce", "times", "-f", "%T,%v", text="5,x\n")
        leader.stop()
        leader.start()
        cluster.wait_until_in_sync("times")
    Client(leader.channel()).produce("times", [b"stamped by the server"])
    assert len(leader.command("consume", "times").splitlines()) == 3


def test_the_default_policy_compacts_the_topics_of_users(cluster):  # noqa: F811
    first, other = cluster.servers[1], cluster.servers[3]
    first.command("topic", "create", "plain", "--set", "cleanup.policy=delete")
    other.command("topic", "defaults", "--set", "cleanup.policy=compact", "--yes")
    try:
        first.command("topic", "create", "table", "--set", "max.compaction.lag.ms=1")
        assert delivery_error(first, "table") == INVALID_RECORD
        assert delivery_error(first, "plain") is None
        CONFLUENT.write(first, "table", [Record(b"k", b"old"), Record(b"k", b"new")])
        eventually(lambda: other.command("consume", "table") == "new\n")
        for server in cluster.servers.values():
            server.kill()
        for server in cluster.servers.values():
            server.start()
        cluster.wait_until_in_sync("table")
        for number in cluster.servers:
            others = [each for each in cluster.servers if each != number]
            eventually(lambda number=number, others=others: lead(cluster, "table", number, *others))
            assert delivery_error(cluster.servers[number], "table") == INVALID_RECORD
        groups = other.command("topic", "config", "__cordwood_groups", "-o", "json")
        assert "compact" not in json.dumps(json.loads(groups))
    finally:
        first.command("topic", "defaults", "--reset", "cleanup.policy", "--yes")
    assert delivery_error(first, "table") == INVALID_RECORD
    first.command("topic", "config", "table", "--reset", "cleanup.policy")
    eventually(lambda: delivery_error(first, "table") is None)


def test_a_standalone_server_takes_the_default_policy_from_its_settings(make_server):
    server = make_server({"topics.default.cleanup.policy": "compact"})
    assert level_of(server) == ["9"]
    assert delivery_error(server, "created-automatically") == INVALID_RECORD


@pytest.mark.parametrize("salt", [b"s", b"salt", b"s" * 255], ids=len)
def test_a_user_logs_in_with_a_salt_of_any_length(make_server, salt):
    server = make_server()
    server.command("topic", "create", "t")
    server.settings["kafka.sasl.mechanisms"] = "PLAIN, SCRAM-SHA-256"
    set_password(server, salt)
    server.kill()
    server.start()
    assert level_of(server) == ["9"]
    for mechanism in ("PLAIN", "SCRAM-SHA-256"):
        CONFLUENT.write(server, "t", [Record(None, b"x")], **{
            "security.protocol": "sasl_plaintext", "sasl.mechanism": mechanism,
            "sasl.username": "ann", "sasl.password": "secret"})


def test_a_cluster_that_is_held_at_level_8_refuses_them(binary, tmp_path):
    held = Cluster(binary, tmp_path, 1)
    server = held.servers[1]
    server.settings["cluster.feature_level_max"] = "8"
    try:
        held.start()
        assert "level 9" in refusal(server, "topic", "create", "t", *LIMITS)
        assert "level 9" in refusal(
            server, "topic", "defaults", "--set", "cleanup.policy=compact", "--yes")
        for size in (7, 65):
            with pytest.raises(KafkaException, match="level 9"):
                set_password(server, b"s" * size)
        for size in (8, 64):
            set_password(server, b"s" * size)
        # Earlier releases store this value too.
        server.command("topic", "create", "t", "--set", "message.timestamp.after.max.ms=3600000")
        assert level_of(server) == ["8"]
    finally:
        held.kill()
    assert "level 9" in refusal_of(binary, {
        **server.settings, "data_dir": server.data, "topics.default.cleanup.policy": "compact"})
