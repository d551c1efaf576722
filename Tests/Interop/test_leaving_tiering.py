# SPDX-License-Identifier: Apache-2.0
"""Topics that leave tiering: with the records on their disks, or with all records."""

import pytest

from cluster import SECONDS
from kafka_clients import CONFLUENT, GRPC
from restores import TIERED, make_site  # noqa: F401
from server import eventually
from stores import bucket, object_store  # noqa: F401
from test_tiering_cluster import DEFAULTS, create, epoch, hand_over, wait_for_eviction, wipe
from tiers import (
    EARLIEST_LOCAL, FAILURE, LOST, MAX_TIMESTAMP, Topic, standalone, three_servers,
    wait_for_eviction_pass, wait_for_problem, wait_until_solved)
from transaction_clients import ConfluentProducer

DELETE = {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"}
DOWNLOAD = {"remote.storage.enable": "false", "remote.log.download.on.disable": "true"}


@pytest.fixture(scope="module")
def server(binary, tmp_path_factory, object_store):
    with standalone(binary, tmp_path_factory.mktemp("leaving"), object_store,
                    {"compaction.interval": "100ms"}) as server:
        yield server


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory, object_store):
    with three_servers(
            binary, tmp_path_factory.mktemp("leaving"), object_store, DEFAULTS) as cluster:
        yield cluster


def wait_for_end(topic):
    eventually(lambda: topic.describe().tiers.remote_bytes == 0, 3 * SECONDS, "the archive's end")
    return topic


def delete_objects(topic, bucket):
    for key in topic.objects(bucket, ""):
        bucket.delete(key)


def object_at(topic, bucket, offset):
    """The key of the segment object whose header has a base offset."""
    [key] = [key for key in topic.objects(bucket)
             if int.from_bytes(bucket.get(key)[32:40]) == offset]
    return key


def restart(server):
    server.crash()
    server.start()


def downloads(topic, bucket):
    return [target for method, target in topic.requests(bucket)
            if method == "GET" and target.endswith("segment")]


# One server


def test_disabling_deletes_only_the_evicted_records(server):
    local = Topic(server, {"local.retention.bytes": -1}).write(4)
    evicted = Topic(server, {"local.retention.bytes": 1_000_000}).write(4)
    evicted.wait_for_upload().wait_for_eviction(start=12)
    reads = downloads(evicted, server.bucket)
    for topic in local.wait_for_upload(), evicted:
        topic.configure(DELETE)
    for topic in local, evicted:
        delete_objects(wait_for_end(topic), server.bucket)
    assert downloads(evicted, server.bucket) == reads
    restart(server)
    local.check(0)
    evicted.check(12)


def test_a_download_survives_a_kill_and_the_topic_can_be_tiered_again(server):
    topic = Topic(server).write(2)
    topic.write(time=topic.first_time + 1000).write(3).wait_for_eviction()
    assert "remote.log.download.on.disable" in topic.refusal({"remote.storage.enable": "false"})
    assert "exclude each other" in topic.refusal(DELETE | DOWNLOAD)
    # The download cannot pass this object, so the kill finds it unfinished.
    key = object_at(topic, server.bucket, 6)
    content = server.bucket.get(key)
    server.bucket.delete(key)
    topic.configure(DOWNLOAD)
    wait_for_problem(server, FAILURE, "the offsets before 12")
    tiers = topic.describe().tiers
    assert (tiers.local_start_offset, tiers.tiered_end_offset) == (12, 30)
    server.crash()
    server.bucket.put(key, content)
    server.start()

    delete_objects(wait_for_end(topic), server.bucket)
    restart(server)
    topic.check()
    assert topic.stores() == [0, 6, 12, 18, 24, 30]
    places = [EARLIEST_LOCAL, MAX_TIMESTAMP, topic.first_time + 7]
    assert [topic.offset(each) for each in places] == [0, 17, 7]
    topic.configure({"remote.storage.enable": "true"})
    topic.wait_for_eviction().check()


def test_a_downloaded_topic_is_compacted(server):
    topic = Topic(server).write(2)
    topic.append(topic.records[:6])
    topic.write().wait_for_eviction()
    topic.configure(DOWNLOAD | {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0.01})
    eventually(lambda: topic.describe().clean_offset >= 18, 2 * SECONDS, "the compaction")
    delete_objects(topic, server.bucket)
    restart(server)
    assert CONFLUENT.read(server, topic.name) == topic.records[6:]


def test_the_records_of_a_lost_object_go_only_by_a_trim(server):
    topic = Topic(server).write(4).wait_for_eviction()
    server.bucket.delete(object_at(topic, server.bucket, 0))
    topic.configure(DOWNLOAD)
    wait_for_problem(server, FAILURE, "the offsets before 6")
    assert "before 6 cannot be read" in wait_for_problem(server, LOST, topic.name)
    assert topic.describe().log_start_offset == 0 < topic.describe().tiers.remote_bytes
    topic.trim(6)
    wait_for_end(topic).check(6)
    wait_until_solved(server, LOST)


def test_a_download_waits_for_room_and_the_sweeps_follow_it(binary, tmp_path, object_store):
    settings = {"remote.point.interval": "1s", "remote.points": 2, "remote.sweep.points": 1,
                "disk.low": "1024TiB"}
    with standalone(binary, tmp_path, object_store, settings) as server:
        topic = Topic(server).write(3).wait_for_eviction()
        topic.configure(DOWNLOAD)
        wait_for_problem(server, FAILURE, "below disk.low")
        assert topic.stores() == [12]
        topic.check()
        assert server.stop() == 0
        del server.settings["disk.low"]
        server.start()
        eventually(lambda: not topic.objects(server.bucket), 3 * SECONDS, "the sweep")
        topic.check()


def test_a_download_needs_the_setting_and_its_feature_level(binary, tmp_path, object_store):
    default = "topics.default.remote.storage.enable"
    with standalone(binary, tmp_path, object_store,
                    {default: "true", "cluster.feature_level_max": 14}) as server:
        topic = Topic(server, base={"segment.bytes": "1MiB", "local.retention.bytes": 0})
        topic.write(3).wait_for_eviction()
        assert "feature level 15" in topic.refusal(DOWNLOAD)
        assert server.stop() == 0
        del server.settings[default], server.settings["cluster.feature_level_max"]
        server.start()
        wait_for_eviction_pass(server)
        assert topic.stores() == [12] and not (topic.folder() / "download.new").exists()


# Three servers


def test_every_replica_downloads_and_leads_without_the_bucket(cluster):
    """Server 3 is killed during the download, and is rebuilt after the end of the archive."""
    topic, bucket = create(cluster), cluster.bucket
    first_epoch = epoch(topic)
    hand_over(cluster, topic.write(2), 2).write(2)
    wait_for_eviction(cluster, topic)
    bucket.proxy.hang()
    try:
        topic.configure(DOWNLOAD)
        eventually((topic.folder(cluster.servers[3]) / "download.new").exists, SECONDS, "the start")
        cluster.servers[3].crash()
    finally:
        bucket.proxy.resume()
    try:
        eventually(lambda: topic.describe().tiers.local_start_offset == 0, SECONDS, "the download")
        assert topic.write().describe().tiers.remote_bytes > 0
    finally:
        cluster.servers[3].start()
    delete_objects(wait_for_end(topic), bucket)
    hand_over(cluster, topic, 3).check()
    wipe(cluster, hand_over(cluster, topic, 1), 3)
    restart(cluster.servers[3])
    for number in 3, 1:
        hand_over(cluster, topic, number).check()
        assert topic.end_of_epoch(first_epoch) == (first_epoch, 12)


def test_aborted_transactions_stay_hidden_after_a_download(cluster):
    """One spans the bucket and the disk of a replica that has never had its beginning."""
    topic, filler = create(cluster), "." * 600_000
    with ConfluentProducer(cluster, "leaving") as producer:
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
    topic.configure(DOWNLOAD)
    delete_objects(wait_for_end(topic), cluster.bucket)
    restart(cluster.servers[3])
    for number in 1, 3:
        server = hand_over(cluster, topic, number).server
        for reader in CONFLUENT, GRPC:
            assert [record.key for record in reader.read(server, topic.name)] == [b"b", b"f"]


@pytest.mark.parametrize("case", ["delete", "delete-lost", "download-lost"])
def test_disabling_keeps_the_records_that_any_replica_has(cluster, case):
    """Only server 3 has evicted, for lack of space, and it leads."""
    topic, low = create(cluster, {"local.retention.bytes": -1}), cluster.servers[3]
    topic.write(4).wait_for_upload()
    assert low.stop() == 0
    low.settings["disk.low"] = "1024TiB"
    low.start()
    topic.wait_for_eviction(low)
    assert low.stop() == 0
    del low.settings["disk.low"]
    low.start()
    assert hand_over(cluster, topic, 3).offset(EARLIEST_LOCAL) == 18
    if case.endswith("lost"):
        for key in topic.objects(cluster.bucket):
            cluster.bucket.delete(key)
    topic.configure(DELETE if case.startswith("delete") else DOWNLOAD)
    delete_objects(wait_for_end(topic), cluster.bucket)
    for number in 3, 1:
        hand_over(cluster, topic, number).check()


def test_a_follower_that_was_down_learns_the_start_after_disabling(cluster):
    topic = create(cluster, {"local.retention.bytes": 1_000_000}).write()
    cluster.servers[2].crash()
    try:
        topic.write(3).wait_for_eviction(cluster.servers[1], cluster.servers[3], start=12)
        topic.configure(DELETE)
        topic.wait_for_start(12)
    finally:
        cluster.servers[2].start()
    delete_objects(wait_for_end(topic), cluster.bucket)
    hand_over(cluster, topic, 2).check(12)


def test_a_restored_topic_is_downloaded_and_copied_to_a_new_replica(make_site):
    old = make_site()
    old.run("topic", "create", "orders", *TIERED)
    values = old.write_evicted("orders")
    old.save()
    old.vanish()
    new = make_site(3).restore(old)
    new.run("topic", "config", "orders", *Topic.options(DOWNLOAD))
    eventually(lambda: new.partitions("orders")[0]["remote_bytes"] == 0, 3 * SECONDS, "the end")
    for key in new.bucket.list():
        if key.endswith("segment"):
            new.bucket.delete(key)
    new.run("topic", "config", "orders", "--set", "replicas=1")
    for number in 1, 2, 3:
        eventually(lambda number=number: new.attempt(
            "cluster", "move", "orders", 0, "--to", number, "--wait").returncode == 0, SECONDS)
        assert new.read("orders") == values
