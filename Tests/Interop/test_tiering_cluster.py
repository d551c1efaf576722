# SPDX-License-Identifier: Apache-2.0
"""Tiered topics on three servers: each replica leads, also a new one."""

import contextlib
import shutil
from base64 import b64decode

import pytest

from batches import batch
from cluster import SECONDS
from kafka_clients import CONFLUENT, GRPC, KAFKA_PYTHON, Record
from kafka_wire import OFFSET_OUT_OF_RANGE, list_offsets, listed, produce, produced
from server import eventually
from stores import Bucket, object_store  # noqa: F401
from tiers import (
    EARLIEST_LOCAL, FAILURE, KAFKA_STORAGE_ERROR, LATEST, LOST, MAX_TIMESTAMP, Topic, api, problems,
    three_servers, wait_for_problem, wait_until_solved)
from transaction_clients import ConfluentProducer
from transaction_wire import lead

DEFAULTS = {"topics.default.remote.storage.enable": "true", "limits.producer.idle": "1s",
            "topics.default.local.retention.bytes": 0, "topics.default.segment.bytes": "1MiB"}


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory, object_store):
    """Its topics are tiered by its defaults."""
    with three_servers(
            binary, tmp_path_factory.mktemp("tiering"), object_store, DEFAULTS) as cluster:
        yield cluster


def create(cluster, settings=None):
    topic = Topic(cluster.servers[1], settings, base={})
    return hand_over(cluster, topic, 1)


def hand_over(cluster, topic, number):
    """Makes a server lead. Of two replicas, the other one is on the first other server."""
    partition = eventually(lambda: getattr(
        cluster.metadata().topics.get(topic.name), "partitions", None), what=topic.name)[0]
    lead(cluster, topic.name, 0, number, len(partition.replicas))
    topic.server = cluster.servers[number]
    topic.offset(LATEST)
    return topic


def epoch(topic):
    return topic.ask(list_offsets(topic.name, LATEST), listed).leader_epoch


def wait_for_eviction(cluster, topic):
    return topic.wait_for_eviction(*cluster.servers.values())


def wipe(cluster, topic, number):
    """Deletes a follower's replica, and waits for its new copy."""
    server = cluster.servers[number]
    assert server.stop() == 0
    shutil.rmtree(topic.folder(server))
    server.start()
    eventually(lambda: topic.stores(server)[-1:] == topic.stores()[-1:], SECONDS, "the copy")
    cluster.wait_until_in_sync(topic.name)


def test_replicas_lead_in_turn(cluster):
    topic, ends = create(cluster), {}
    for number in 1, 2, 3:
        hand_over(cluster, topic, number).write(2).wait_for_upload()
        ends[epoch(topic)] = len(topic.records)
    wait_for_eviction(cluster, topic)
    assert len(topic.objects(cluster.bucket)) == 5
    for number in 3, 1, 2:
        hand_over(cluster, topic, number).check()
        assert [topic.end_of_epoch(each) for each in ends] == list(ends.items())
        assert topic.offset(topic.first_time + 15) == 15
    follower = cluster.servers[1]
    assert GRPC.read(follower, topic.name)[0] == topic.records[0]
    [record] = api(follower, f"topics/{topic.name}/records?offset=1&limit=1")["records"]
    assert b64decode(record["key"]) == b"key-1"
    [partition] = api(follower, f"topics/{topic.name}")["partitions"]
    assert partition["tiers"]["local_start_offset"] == 30


def test_replicas_with_different_boundaries_lead_in_turn(cluster):
    topic = create(cluster, {"segment.bytes": "2MiB"})
    late = cluster.servers[2]
    assert late.stop() == 0
    topic.write(4)
    topic.configure({"segment.bytes": "1MiB"})
    late.start()
    cluster.wait_until_in_sync(topic.name)
    for number in 2, 3, 2, 1:
        hand_over(cluster, topic, number).write().wait_for_upload()
    wait_for_eviction(cluster, topic)
    for number in 1, 2, 3:
        hand_over(cluster, topic, number).check()


@pytest.mark.parametrize("kind", ["new", "wiped"])
def test_a_new_replica_copies_the_local_part_and_leads(cluster, kind):
    topic, new = create(cluster, {"replicas": 2 if kind == "new" else 3}), cluster.servers[3]
    first_epoch = epoch(topic)
    topic.write(2)
    hand_over(cluster, topic, 2).write(time=topic.first_time + 1000).write(2)
    topic.wait_for_eviction(cluster.servers[1], topic.server).trim(3)
    with topic.client() as client:
        request = produce(topic.name, batch([b"once"], producer=(client.producer_id(), 0, 0)))
    assert topic.ask(request, produced).base_offset == 30
    topic.records.append(Record(None, b"once", [], 1_700_000_000_000))

    cluster.bucket.proxy.refuse()
    try:
        if kind == "new":
            eventually(lambda: not topic.stores(new), SECONDS, "that server 3 has no replica")
            # Only add the replica: the removal of one waits for a check of the bucket.
            topic.configure({"replicas": 3})
            eventually(
                lambda: len(cluster.metadata().topics[topic.name].partitions[0].replicas) == 3,
                SECONDS, "the third replica")
        else:
            wipe(cluster, topic, 3)
        hand_over(cluster, topic, 3)
        assert topic.stores() == [24] and topic.offset(EARLIEST_LOCAL) == 24
    finally:
        cluster.bucket.proxy.resume()
    assert topic.ask(request, produced).base_offset == 30
    topic.check(3)
    assert topic.fetch(2).error_code == OFFSET_OUT_OF_RANGE
    assert topic.end_of_epoch(first_epoch) == (first_epoch, 12)
    assert topic.offset(MAX_TIMESTAMP) == 17

    topic.write(2).wait_for_eviction(cluster.servers[1], new)
    new.crash()
    new.start()
    hand_over(cluster, topic, 3).check(3)
    hand_over(cluster, topic, 1).check(3)


def test_an_aborted_transaction_is_never_visible(cluster):
    """One lies in the bucket, and one spans the bucket and the disk of a new replica."""
    topic, filler = create(cluster), "." * 600_000
    with ConfluentProducer(cluster, "tiered") as producer:
        producer.transact(topic.name, f"a={filler}", commits=False)
        producer.transact(topic.name, f"b={filler}")
        producer.begin()
        for key in "cde":
            producer.write(topic.name, f"{key}={filler}")
        producer.abort()
        producer.transact(topic.name, "f=small")
    eventually(lambda: topic.describe().high_watermark == 10, SECONDS, "the last marker")
    topic.wait_for_eviction(*cluster.servers.values(), start=6)
    wipe(cluster, topic, 3)
    for number in 1, 3:
        server = hand_over(cluster, topic, number).server
        assert topic.stores() == [6]

        def keys(records):
            return b"".join(record.key for record in records)

        assert keys(CONFLUENT.read(
            server, topic.name, **{"isolation.level": "read_uncommitted"})) == b"abcdef"
        for start, expected in (0, b"bf"), (5, b"f"), (6, b"f"):
            assert keys(CONFLUENT.read(server, topic.name, start)) == expected
            assert keys(KAFKA_PYTHON.read(
                server, topic.name, start, isolation_level="read_committed")) == expected
            assert keys(GRPC.read(server, topic.name, start)) == expected


def test_a_follower_that_was_down_during_an_eviction_leads(cluster):
    topic = create(cluster).write()
    cluster.servers[2].crash()
    try:
        topic.write(3).wait_for_eviction()
    finally:
        cluster.servers[2].start()
    cluster.wait_until_in_sync(topic.name)
    hand_over(cluster, topic, 2).check()
    assert topic.stores() == [18]


def test_a_leader_dies_during_an_upload(cluster):
    topic = wait_for_eviction(cluster, create(cluster).write(2))
    dead, before = topic.server, len(topic.requests(cluster.bucket))
    cluster.bucket.proxy.hang()
    try:
        topic.write(2)
        eventually(lambda: len(topic.requests(cluster.bucket)) > before, SECONDS, "the upload")
        dead.crash()
        cluster.bucket.proxy.resume()
        successor = eventually(lambda: {cluster.leader(topic.name)} - {1}, SECONDS, "a failover")
        topic.server = cluster.servers[successor.pop()]
        topic.check()
        topic.write().wait_for_eviction().check()
    finally:
        cluster.bucket.proxy.resume()
        if not dead.is_running():
            dead.start()
    cluster.wait_until_in_sync(topic.name)
    wait_for_eviction(cluster, topic)
    hand_over(cluster, topic, 1).check()


def test_retention_and_disabling_hold_at_every_replica(cluster):
    topic = wait_for_eviction(cluster, create(cluster).write(5))
    topic.configure({"retention.bytes": 1_500_000})
    topic.wait_for_start(12)
    topic.configure({"retention.bytes": -1})
    hand_over(cluster, topic, 2).check(12)
    assert "remote.log.delete.on.disable" in topic.refusal({"remote.storage.enable": "false"})
    topic.configure({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
    topic.wait_for_start(24)
    hand_over(cluster, topic, 3).check(24)


def test_a_changed_default_deletes_nothing(cluster):
    topic = wait_for_eviction(cluster, create(cluster).write(3))
    command = cluster.servers[2].command
    command("topic", "defaults", "--set", "remote.storage.enable=false")
    try:
        hand_over(cluster, topic.write(2), 2).check()
        # An existing topic keeps its value, so it still uploads and evicts.
        wait_for_eviction(cluster, topic).check()
    finally:
        command("topic", "defaults", "--set", "remote.storage.enable=true")
    wait_for_eviction(cluster, topic).check()


def test_a_server_that_names_another_bucket_uploads_and_deletes_nothing(cluster, object_store):
    topic, wrong = wait_for_eviction(cluster, create(cluster).write(2)), cluster.servers[3]
    settings = wrong.settings
    with contextlib.closing(Bucket(object_store)) as other:
        assert wrong.stop() == 0
        wrong.settings = settings | other.settings
        try:
            wrong.start()
            cluster.wait_until_in_sync(topic.name)
            hand_over(cluster, topic, 3).write(2)
            message = wait_for_problem(cluster.servers[1], FAILURE, "lacks this cluster's object")
            assert "server 3" in message
            assert topic.stores() == [6, 12, 18] and not other.list()
            # The records are not lost, so no message may advise to delete them.
            assert topic.fetch(0).error_code == KAFKA_STORAGE_ERROR
            assert problems(wrong, LOST) == []
        finally:
            wrong.kill()
            wrong.settings = settings
            wrong.start()
    cluster.wait_until_in_sync(topic.name)
    wait_for_eviction(cluster, hand_over(cluster, topic, 3)).check()
    wait_until_solved(cluster.servers[1], FAILURE)
