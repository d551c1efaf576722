# SPDX-License-Identifier: Apache-2.0
"""Three servers start on the data directories of a released cluster and find everything in them.

Tests/Promises/ffc0c46e/cluster.json lists the content. The servers that wrote it were killed, so
the directories also need recovery.
"""

import hashlib
import json
import sys

import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, ConfigSource

from clients import ROOT

sys.path.insert(0, str(ROOT / "scripts"))

from promises import released_cluster  # noqa: E402

EXPECTED = json.loads(released_cluster.ARCHIVE.with_name("cluster.json").read_text())
SECONDS = 60


def expected(prefix):
    """The expected items whose keys start with a prefix, by the rest of the key."""
    items = {key.removeprefix(prefix): value for key, value in EXPECTED.items()
             if key.startswith(prefix)}
    assert items
    return items


def partition_named(name):
    topic, _, number = name.rpartition("-")
    return TopicPartition(topic, int(number), OFFSET_BEGINNING)


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    with released_cluster.start(binary, tmp_path_factory.mktemp("released")) as cluster:
        yield cluster


@pytest.fixture(params=released_cluster.HOSTS)
def host(request):
    """Each server in turn."""
    return request.param


def kafka(host, **settings):
    return {"bootstrap.servers": f"{host}:{released_cluster.KAFKA_PORT}", **settings}


def test_topics_keep_their_partitions_replicas_and_settings(cluster, host):
    admin = AdminClient(kafka(host))
    topics = {name: topic for name, topic in admin.list_topics(timeout=SECONDS).topics.items()
              if not name.startswith("__")}
    assert sorted(topics) == EXPECTED["topics"]
    replicas = {f"{name}-{number}": len(partition.replicas) for name, topic in topics.items()
                for number, partition in topic.partitions.items()}
    assert replicas == {name: item["replicas"] for name, item in expected("partition ").items()}
    answers = admin.describe_configs([ConfigResource("topic", name) for name in topics])
    overrides = {
        resource.name: {key: entry.value for key, entry in answer.result(SECONDS).items()
                        if entry.source == ConfigSource.DYNAMIC_TOPIC_CONFIG.value}
        for resource, answer in answers.items()}
    assert overrides == expected("settings ")


def test_records_are_unchanged_and_the_next_one_follows_them(cluster):
    host = released_cluster.HOSTS[0]
    consumer = Consumer(kafka(host, **{
        "group.id": "reader", "enable.auto.commit": False, "fetch.wait.max.ms": 10}))
    try:
        for name, item in expected("partition ").items():
            found = read(consumer, partition_named(name))
            assert found == (item["offsets"], item["records"], item["sha256"]), name
    finally:
        consumer.close()
    results = []
    producer = Producer(kafka(host, **{"enable.idempotence": True}))
    producer.produce("orders", b"new", partition=0,
                     on_delivery=lambda error, message: results.append(error or message.offset()))
    producer.flush(SECONDS)
    assert results == [EXPECTED["partition orders-0"]["offsets"][1]]


def read(consumer, partition):
    """The start and end offsets of a partition, and the number and digest of its records."""
    start, end = consumer.get_watermark_offsets(partition, timeout=SECONDS)
    consumer.assign([partition])
    records = []
    while len(records) < end - start:
        message = consumer.poll(SECONDS)
        assert message is not None and message.error() is None, (partition, len(records))
        records.append(repr((message.offset(), message.key(), message.value(), message.headers(),
                             message.timestamp())))
    return [start, end], len(records), hashlib.sha256("".join(records).encode()).hexdigest()


def test_groups_keep_their_committed_offsets(cluster):
    partitions = [partition_named(name) for name in expected("partition ")]
    for number, offsets in expected("group-").items():
        member = Consumer(kafka(released_cluster.HOSTS[0], **{"group.id": f"group-{number}"}))
        try:
            committed = member.committed(partitions, timeout=SECONDS)
        finally:
            member.close()
        assert [partition.offset for partition in committed] == offsets, f"group-{number}"


@pytest.mark.parametrize("command", ["acl", "user", "quota"])
def test_access_rules_users_and_quotas_are_kept(cluster, host, command):
    found = json.loads(cluster.run(f"{command} list -o json", host))
    # Later versions may add fields.
    fields = EXPECTED[command][0].keys()
    assert [{key: item[key] for key in fields} for item in found] == EXPECTED[command]
