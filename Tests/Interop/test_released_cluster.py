# SPDX-License-Identifier: Apache-2.0
"""Three servers start on the data directories of a released cluster and find everything in them.

Tests/Promises/RELEASE/cluster.json lists the content. The servers that wrote it were killed, so
the directories also need recovery. If the release has a bucket, a new cluster restores that and
must have the same content.
"""

import hashlib
import json
import subprocess
import sys
import tarfile

import pytest
from confluent_kafka import (
    OFFSET_BEGINNING, Consumer, KafkaError, Producer, ShareConsumer, TopicPartition)
from confluent_kafka.admin import AdminClient, ConfigResource, ConfigSource

from clients import ROOT

sys.path.insert(0, str(ROOT / "scripts"))

from promises import released_cluster  # noqa: E402

# This release also has a compacted topic, transactions, a group of the consumer protocol, and a
# write-ahead log that was not replayed.
LEVEL_8 = "3a36f178"
# This one has a bucket with evicted segments and restore points, schemas, a share group with
# unfinished jobs and dead letters, a running mirror and a promoted topic.
LEVEL_14 = "ab28b794"
RESTORED = f"{LEVEL_14}-restored"
FEATURES = (LEVEL_14, RESTORED)
SECONDS = 60


def items_of(expected, prefix):
    """The expected items whose keys start with a prefix, by the rest of the key."""
    items = {key.removeprefix(prefix): value for key, value in expected.items()
             if key.startswith(prefix)}
    assert items
    return items


def partition_named(name):
    topic, _, number = name.rpartition("-")
    return TopicPartition(topic, int(number), OFFSET_BEGINNING)


def content(release):
    return json.loads((released_cluster.PROMISES / release / "cluster.json").read_text())


@pytest.fixture(scope="module", params=[*released_cluster.RELEASES, RESTORED])
def release(request):
    return request.param


@pytest.fixture(scope="module")
def expected(release):
    if release == RESTORED:
        return content(LEVEL_14)["bucket"]
    return content(release)["disks"] if release == LEVEL_14 else content(release)


@pytest.fixture(scope="module")
def cluster(binary, release, tmp_path_factory):
    with released_cluster.start(
        binary, tmp_path_factory.mktemp("released"), release.removesuffix("-restored"),
        has_disks=release != RESTORED
    ) as cluster:
        if release == RESTORED:
            cluster.run(f"cluster restore {content(LEVEL_14)['cluster']} --yes")
            cluster.wait_for("the replicas of the restored cluster", cluster.is_healthy)
        yield cluster


@pytest.fixture(params=released_cluster.HOSTS)
def host(request):
    """Each server in turn."""
    return request.param


def kafka(host, **settings):
    return {"bootstrap.servers": f"{host}:{released_cluster.KAFKA_PORT}", **settings}


def test_topics_keep_their_partitions_replicas_and_settings(cluster, release, expected, host):
    admin = AdminClient(kafka(host))
    topics = {name: topic for name, topic in admin.list_topics(timeout=SECONDS).topics.items()
              if not name.startswith("__")}
    assert sorted(topics) == expected["topics"]
    replicas = {f"{name}-{number}": len(partition.replicas) for name, topic in topics.items()
                for number, partition in topic.partitions.items()}
    # A restore brings the topics that are not uploaded back without their records.
    stored = content(LEVEL_14)["disks"] if release == RESTORED else expected
    assert replicas == {
        name: item["replicas"] for name, item in items_of(stored, "partition ").items()}
    answers = admin.describe_configs([ConfigResource("topic", name) for name in topics])
    overrides = {
        resource.name: {key: entry.value for key, entry in answer.result(SECONDS).items()
                        if entry.source == ConfigSource.DYNAMIC_TOPIC_CONFIG.value}
        for resource, answer in answers.items()}
    assert overrides == items_of(expected, "settings ")


def test_records_are_unchanged_and_the_next_one_follows_them(cluster, expected):
    host = released_cluster.HOSTS[0]
    consumer = Consumer(kafka(host, **{
        "group.id": "reader", "enable.auto.commit": False, "fetch.wait.max.ms": 10,
        "isolation.level": "read_committed", "enable.partition.eof": True}))
    try:
        for name, item in items_of(expected, "partition ").items():
            found = read(consumer, partition_named(name))
            assert found == (item["offsets"], item["records"], item["sha256"]), name
    finally:
        consumer.close()
    results = []
    producer = Producer(kafka(host, **{"enable.idempotence": True}))
    producer.produce("orders", b"new", partition=0,
                     on_delivery=lambda error, message: results.append(error or message.offset()))
    producer.flush(SECONDS)
    assert results == [expected["partition orders-0"]["offsets"][1]]


def read(consumer, partition):
    """The start and end offsets of a partition, and the number and digest of its records."""
    start, end = consumer.get_watermark_offsets(partition, timeout=SECONDS)
    consumer.assign([partition])
    records = []
    while True:
        message = consumer.poll(SECONDS)
        assert message is not None, (partition, len(records))
        if message.error():
            assert (message.error().code(), message.offset()) == (KafkaError._PARTITION_EOF, end)
            break
        records.append(repr((message.offset(), message.key(), message.value(), message.headers(),
                             message.timestamp())))
    return [start, end], len(records), hashlib.sha256("".join(records).encode()).hexdigest()


def test_groups_keep_their_committed_offsets(cluster, expected):
    topics = AdminClient(kafka(released_cluster.HOSTS[0])).list_topics(timeout=SECONDS).topics
    partitions = [TopicPartition(name, number) for name in expected["topics"]
                  for number in sorted(topics[name].partitions)]
    for number, offsets in items_of(expected, "group-").items():
        member = Consumer(kafka(released_cluster.HOSTS[0], **{"group.id": f"group-{number}"}))
        try:
            committed = member.committed(partitions, timeout=SECONDS)
        finally:
            member.close()
        assert [partition.offset for partition in committed] == offsets, f"group-{number}"


@pytest.mark.parametrize("command", ["acl", "user", "quota"])
def test_access_rules_users_and_quotas_are_kept(cluster, expected, host, command):
    found = json.loads(cluster.run(f"{command} list -o json", host))
    # Later versions may add fields.
    assert [{key: item[key] for key in released}
            for item, released in zip(found, expected[command], strict=True)] == expected[command]


def test_groups_keep_their_protocols(cluster, release):
    groups = json.loads(cluster.run("group list -o json"))
    assert [group["group"] for group in groups if group["type"] == "consumer"] == (
        ["group-4"] if release == LEVEL_8 else [])


def test_schemas_keep_their_texts_and_levels(cluster, expected, host):
    subjects = json.loads(cluster.run("schema list -o json", host))
    assert len(subjects) == len(expected.get("schemas", {}))
    for subject, texts in expected.get("schemas", {}).items():
        assert [cluster.run(f"schema show {subject}:{version}", host)
                for version in range(1, len(texts) + 1)] == texts
    if "level" in expected:
        assert cluster.run("schema level orders-value", host).split() == expected["level"]


def test_mirrors_keep_their_topics_and_phases(cluster, release):
    mirrors = json.loads(cluster.run("mirror status -o json"))["mirrors"]
    phases = {mirror["name"]: {topic["name"]: topic["phase"] for topic in mirror["topics"]}
              for mirror in mirrors}
    assert phases == (
        {"old": {"live": "copying", "moved": "promoted"}} if release in FEATURES else {})


def test_a_share_group_delivers_only_its_unfinished_records(cluster, release):
    if release not in FEATURES:
        pytest.skip("the release has no share groups")
    unfinished = content(LEVEL_14)["disks"]["jobs"]
    end = content(LEVEL_14)["disks"]["partition jobs-0"]["offsets"][1]
    if release == RESTORED:
        # A restore keeps only the start offset.
        unfinished = list(range(unfinished[0], end))
    host = released_cluster.HOSTS[0]
    # Records are delivered in the order of their offsets, so nothing comes after this one.
    producer = Producer(kafka(host))
    producer.produce("jobs", b"last", partition=0)
    assert producer.flush(SECONDS) == 0
    delivered = set()
    with ShareConsumer(kafka(host, **{"group.id": "workers"})) as worker:
        worker.subscribe(["jobs"])

        def has_all():
            delivered.update(each.offset() for each in worker.poll(0.5) if not each.error())
            return end in delivered and len(delivered) > len(unfinished)
        cluster.wait_for("the unfinished jobs", has_all)
    assert sorted(delivered) == [*unfinished, end]


def test_a_released_write_ahead_log_restores_what_the_segments_have_lost(binary, tmp_path):
    """The segments of a killed server are complete, so this cuts them as a power cut may."""
    with tarfile.open(released_cluster.PROMISES / LEVEL_8 / "cluster.tar.gz") as archive:
        archive.extractall(tmp_path, filter="data")
    data = tmp_path / "n1"
    recorded = (data / "wal/0").read_bytes()
    stores = {path: path.read_bytes().rstrip(b"\0") for path in data.rglob("*.store")}
    cut = [path for path, content in stores.items() if content[-100:] in recorded]
    assert len(cut) == 24
    for path in cut:
        path.write_bytes(stores[path][:-8])
    subprocess.run([binary, "debug", "replay", data], check=True, timeout=SECONDS)
    assert [path for path in stores if path.read_bytes().rstrip(b"\0") != stores[path]] == []
