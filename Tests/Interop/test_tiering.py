# SPDX-License-Identifier: Apache-2.0
"""Tiered topics on one server: reads from the bucket, retention, and the settings."""

import json
import re
import time
from base64 import b64decode
from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import ShareConsumer

from batches import batch
from clients import ROOT
from cluster import SECONDS
from consumer_wire import replace_group_configs
from kafka_clients import EVERYONE, KAFKA_PYTHON, KCAT, Record, by_name
from kafka_wire import (
    NONE, OFFSET_OUT_OF_RANGE, Wire, fetch, fetch_from, fetched, produce, produced)
from server import eventually, refusal_of
from share_wire import START
from stores import object_store  # noqa: F401
from tiers import (
    BATCH, EARLIEST, EARLIEST_LOCAL, EARLIEST_PENDING, LATEST, LATEST_TIERED, MAX_TIMESTAMP, Topic,
    api, expect_equal, metric, remote_status, run, standalone, wait_for_eviction_pass)

CACHE = 16 << 20


@pytest.fixture(scope="module")
def server(binary, tmp_path_factory, object_store):
    with standalone(binary, tmp_path_factory.mktemp("tiering"), object_store,
                    {"remote.cache": CACHE}) as server:
        yield server


@pytest.fixture
def own_server(binary, tmp_path, object_store):
    return lambda settings: standalone(binary, tmp_path, object_store, settings)


@pytest.fixture(scope="module")
def cold(server):
    """Four segments in the bucket, the third with the highest times, and one on the disk."""
    topic = Topic(server).write(2)
    topic.write(time=topic.first_time + 1000).write(2).wait_for_eviction()
    assert len(topic.objects(server.bucket)) == 4
    server.crash()
    server.start()
    return topic


# Reading


@pytest.mark.parametrize("reader", EVERYONE, ids=by_name)
def test_evicted_records_come_back_identical(cold, reader):
    assert cold.stores() == [4 * BATCH]
    cold.check(0, reader)


def test_a_read_begins_within_an_object(cold):
    expect_equal(KAFKA_PYTHON.read(cold.server, cold.name, 8), cold.records[8:])
    with cold.client() as client:
        read = client.read(cold.name, 8)
    assert [offset for offset, _ in read] == list(range(8, 5 * BATCH))
    assert all(value == cold.records[offset].value for offset, value in read)


def test_http_returns_evicted_records(cold):
    found, offset = [], 0
    while offset < len(cold.records):
        page = api(cold.server, f"topics/{cold.name}/records?offset={offset}")
        assert int(page["next_offset"]) > offset
        found, offset = found + page["records"], int(page["next_offset"])
    assert [b64decode(row["key"]) for row in found] == [each.key for each in cold.records]
    assert all(b64decode(row["value"]) == each.value for row, each in zip(found, cold.records))
    last = api(cold.server, f"topics/{cold.name}/records?last={BATCH + 2}")["records"]
    assert b64decode(last[0]["key"]) == cold.records[-BATCH - 2].key


def test_a_share_group_gets_evicted_records(cold):
    def is_configured():
        with Wire(cold.server) as wire:
            return replace_group_configs(wire, "workers", {START: "earliest"}) == NONE

    eventually(is_configured)
    values = {}
    with ShareConsumer({"bootstrap.servers": cold.server.kafka, "group.id": "workers",
                        "fetch.wait.max.ms": 100}) as consumer:
        consumer.subscribe([cold.name])

        def has_all():
            values.update((each.offset(), each.value()) for each in consumer.poll(0.1))
            return len(values) == len(cold.records)

        eventually(has_all, SECONDS, "all records")
    assert all(values[offset] == each.value for offset, each in enumerate(cold.records))


def test_list_offsets_finds_the_tiers_and_times(cold):
    places = [EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING, LATEST, MAX_TIMESTAMP]
    assert [cold.offset(each) for each in places] == [0, 24, 23, 24, 30, 17]
    times = [-5, 0, 7, 11, 12, 27, 1003, 1006]
    assert [cold.offset(cold.first_time + each) for each in times] == [0, 0, 7, 11, 12, 12, 15, -1]


def test_a_topic_without_the_setting_has_no_tier(server):
    topic = Topic(server, {"remote.storage.enable": "false"}).write(2)
    wait_for_eviction_pass(server)
    places = [EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING]
    assert [topic.offset(each) for each in places] == [0, -1, -1]
    assert topic.stores() == [0, BATCH] and not topic.requests(server.bucket)
    assert topic.name in remote_status(server)["topics_not_uploaded"]


def test_describe_and_the_console_show_the_tiers(cold):
    stored = cold.server.bucket.list()
    size = sum(stored[key] for key in cold.objects(cold.server.bucket))
    described = json.loads(cold.server.command("topic", "describe", cold.name, "-o", "json"))
    [row] = described["partition_states"]
    assert [row[name] for name in ("start", "local_start", "tiered_end", "end")] == [0, 24, 24, 30]
    assert 0.99 * size <= row["remote_bytes"] <= 1.3 * size
    assert re.search(r"(?i)local.start +tiered.end",
                     cold.server.command("topic", "describe", cold.name))
    tiers = api(cold.server, f"topics/{cold.name}")["partitions"][0]["tiers"]
    assert (tiers["local_start_offset"], tiers["tiered_end_offset"]) == (24, 24)
    assert cold.name not in remote_status(cold.server)["topics_not_uploaded"]


def test_the_metrics_of_dashboards_and_alerts_exist(cold):
    cold.check()
    wait_for_eviction_pass(cold.server)
    files = [*(ROOT / "Deploy/grafana").glob("*.json"), ROOT / "Deploy/prometheus/alerts.yaml"]
    names = {name for path in files
             for name in re.findall(r"cordwood_remote_\w+", path.read_text())}
    assert len(names) >= 7
    assert [name for name in names if not metric(cold.server, name)] == []
    for name, label in [("requests_total", 'call="get"'), ("requests_total", 'call="put"')]:
        assert metric(cold.server, f"cordwood_remote_{name}", label)[0] > 0
    assert [value > 500_000 for value in metric(cold.server, "cordwood_remote_bytes_total")] == [
        True, True]
    assert metric(cold.server, "cordwood_remote_problems") == [0]
    assert 0 < metric(cold.server, "cordwood_memory_used_bytes", "remote.cache")[0] <= CACHE


def test_many_cold_readers_finish_within_the_smallest_cache(server):
    count = 48
    topic = Topic(server).write(count).wait_for_eviction()

    def read(number):
        """Reads four batches from its own place; returns the cache's size."""
        with Wire(server) as wire:
            for step in range(4):
                offset = (number + step) * 7 % count * BATCH + number % BATCH
                request = fetch(topic.name, offset, wait=1000, partition_most=700_000)
                row = eventually(lambda request=request: [
                    row for row in [fetched(wire.ask(request))] if row.error_code or row.records],
                    2 * SECONDS)[0]
                assert row.error_code == NONE
                is_found = topic.records[offset].value in bytes(row.records)
                assert is_found, offset
        return metric(server, "cordwood_memory_used_bytes", "remote.cache")[0]

    with ThreadPoolExecutor(100) as pool:
        assert max(pool.map(read, range(100))) <= CACHE


def test_archived_partitions_share_the_limit_of_a_fetch(server):
    topic = Topic(server, partitions=4)
    with topic.client() as client:
        for number in [0, 1, 2, 3] * 2:
            client.produce(topic.name, [b"x" * 600_000], number)
    eventually(lambda: not list(server.data.glob(f"partitions/{topic.id}-*/{0:020}.store")))
    waiting = {0, 1, 2, 3}

    def has_all(wire):
        request = fetch_from(topic.name, sorted(waiting))
        request.max_bytes, request.max_wait_ms = 1_300_000, 1000
        rows = wire.ask(request).responses[0].partitions
        assert sum(len(row.records or b"") for row in rows) <= request.max_bytes
        waiting.difference_update(row.partition_index for row in rows if row.records)
        return not waiting

    with Wire(server) as wire:
        eventually(lambda: has_all(wire))


# Eviction


def test_by_default_uploaded_segments_stay_until_the_disk_is_low(own_server):
    with own_server({}) as server:
        topic = Topic(server, {"local.retention.bytes": "-2"}).write(3).wait_for_upload()
        wait_for_eviction_pass(server)
        assert topic.stores() == [0, 6, 12]
        assert server.stop() == 0
        server.settings["disk.low"] = "1024TiB"
        server.start()
        topic.wait_for_eviction().check()


def test_local_retention_by_time_evicts_only_old_segments(server):
    topic = Topic(server, {"local.retention.bytes": "-1", "local.retention.ms": "30m"}).write(2)
    topic.write(2, time=int(time.time() * 1000)).wait_for_upload().wait_for_eviction(start=12)
    wait_for_eviction_pass(server)
    assert topic.stores() == [12, 18]
    topic.check()


def test_an_idle_topic_leaves_the_disk_whole(server):
    topic = Topic(server, {"local.retention.ms": "1s"}).write(2)
    topic.wait_for_eviction(start=12).check()
    assert topic.offset(MAX_TIMESTAMP) == 11
    server.crash()
    server.start()
    topic.write().check()


def test_a_batch_that_its_producer_may_repeat_stays(server):
    topic = Topic(server).write(2)
    with topic.client() as client:
        request = produce(topic.name, batch([b"once"], producer=(client.producer_id(), 0, 0)))
    assert topic.ask(request, produced).base_offset == 12
    topic.records.append(Record(None, b"once", [], 1_700_000_000_000))
    topic.write(2).wait_for_upload().wait_for_eviction(start=6)
    wait_for_eviction_pass(server)
    assert topic.stores()[0] == 6
    assert topic.ask(request, produced).base_offset == 12
    topic.check()


def test_a_damaged_segment_that_is_archived_is_read_from_the_bucket(server):
    topic = Topic(server, {"local.retention.bytes": "-1"}).write(3).wait_for_upload()
    assert server.stop() == 0
    store = topic.folder() / f"{6:020}.store"
    data = bytearray(store.read_bytes())
    data[300_000] ^= 1
    store.write_bytes(data)
    server.start()
    topic.check()
    topic.wait_for_eviction()


def test_an_idle_partition_is_only_checked(own_server):
    with own_server({"remote.point.interval": "1s", "remote.points": 2}) as server:
        def wait_for_point(number):
            def is_kept():
                time.sleep(0.5)
                return (remote_status(server)["newest_point"] or {"number": 0})["number"] >= number
            eventually(is_kept, 2 * SECONDS, f"point {number}")

        wait_for_point(1)
        topic = Topic(server).write(3).wait_for_eviction()
        # A sweep follows each twelfth point. The first one removes the garbage of the uploads.
        sweep = (remote_status(server)["newest_point"]["number"] + 4) // 12 * 12 + 12
        wait_for_point(sweep + 1)
        before = len(topic.requests(server.bucket))
        wait_for_point(sweep + 13)
        # The check for lost objects reads the manifest, lists the folder and opens the oldest
        # segment and tail, once for each sweep.
        requests = topic.requests(server.bucket)[before:]
        assert len(requests) <= 8
        assert {method for method, _ in requests} == {"GET", "LIST"}
        assert len({target for _, target in requests if target.endswith(".segment")}) == 1
        topic.check()


# Deleting


def test_delete_records_moves_the_start_within_the_bucket(server):
    topic = Topic(server).write(4).wait_for_eviction()
    topic.trim(8)
    server.crash()
    server.start()
    assert topic.fetch(7).error_code == OFFSET_OUT_OF_RANGE
    assert topic.offset(topic.first_time) == 8
    topic.check(8, KCAT)
    topic.trim(20)
    assert [topic.offset(EARLIEST_LOCAL), topic.offset(LATEST_TIERED)] == [20, -1]
    topic.write(2).wait_for_eviction().check(20)


def test_retention_deletes_archived_records(server):
    by_size = Topic(server).write(6)
    # The local segments count once, although they are in both places.
    overlapping = Topic(server, {"local.retention.bytes": "-1"}).write(6)
    by_time = Topic(server).write(3).write(3, time=int(time.time() * 1000))
    for topic in by_size, by_time:
        topic.wait_for_eviction()
    for topic in by_size, overlapping.wait_for_upload():
        topic.configure({"retention.bytes": 1_500_000})
    by_time.configure({"retention.ms": "30m"})
    for topic in by_size, overlapping, by_time:
        topic.wait_for_start(18)
    assert server.stop() == 0
    server.start()
    for topic in by_size, overlapping, by_time:
        topic.check(18)
        assert topic.fetch(17).error_code == OFFSET_OUT_OF_RANGE


def test_uploads_continue_after_retention_has_emptied_the_archive(server):
    topic = Topic(server).write(3).wait_for_eviction()
    topic.configure({"retention.ms": "30m"})
    topic.wait_for_start(18)
    topic.write(3, time=int(time.time() * 1000)).wait_for_eviction().check(18)


# Settings


def test_a_topic_that_becomes_tiered_uploads_its_old_segments(server):
    topic = Topic(server, base={"segment.bytes": "1MiB"}).write(3)
    guide = (ROOT / "docs/guides/object-storage.md").read_text()
    [command] = re.findall(r"(?m)^    cordwood (topic config .*storage\.enable=true.*)$", guide)
    server.command(*command.replace("clickstream", topic.name).split())
    topic.wait_for_upload().configure({"local.retention.bytes": 0})
    topic.wait_for_eviction().check()


def test_copy_disable_stops_uploads_and_keeps_the_records(server):
    topic = Topic(server).write(3).wait_for_eviction()
    topic.configure({"remote.log.copy.disable": "true"})
    topic.write(2)
    wait_for_eviction_pass(server)
    assert topic.stores() == [12, 18, 24] and len(topic.objects(server.bucket)) == 2
    assert topic.name in remote_status(server)["topics_not_uploaded"]
    topic.check()
    topic.configure({"remote.log.copy.disable": "false"})
    topic.wait_for_eviction().check()


def test_disabling_and_compacting_are_refused(cold):
    assert "remote.log.delete.on.disable" in cold.refusal({"remote.storage.enable": "false"})
    reset = run(cold.server, "topic", "config", cold.name, "--reset", "remote.storage.enable")
    assert "remote.log.delete.on.disable" in reset.stderr
    for policy in "compact", "compact,delete":
        assert "cannot become compacted" in cold.refusal({"cleanup.policy": policy})
    cold.check()


def test_disabling_deletes_evicted_records_and_enabling_uploads_the_rest(server):
    topic = Topic(server, {"local.retention.bytes": 1_000_000}).write(4)
    topic.wait_for_upload().wait_for_eviction(start=12)
    topic.configure({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
    topic.wait_for_start(12)
    topic.write(2).wait_for_eviction(start=12)
    eventually(lambda: topic.describe().tiers.remote_bytes == 0, SECONDS, "an empty manifest")
    topic.check(12)
    assert topic.stores() == [12, 18, 24, 30]
    topic.configure({"remote.storage.enable": "true", "local.retention.bytes": 0})
    topic.wait_for_eviction().check(12)


def test_a_compacted_topic_evicts_nothing(server):
    topic = Topic(server, {"cleanup.policy": "compact"}).write(3)
    wait_for_eviction_pass(server)
    assert topic.stores()[0] == 0 and not topic.objects(server.bucket)
    topic.check()


def test_the_configured_default_tiers_topics_and_its_removal_deletes_nothing(own_server):
    defaults = {"topics.default.remote.storage.enable": "true",
                "topics.default.local.retention.bytes": 0}
    with own_server(defaults) as server:
        topic = Topic(server, base={"segment.bytes": "1MiB"}).write(3).wait_for_eviction()
        assert server.stop() == 0
        for name in defaults:
            del server.settings[name]
        server.start()
        wait_for_eviction_pass(server)
        topic.check()
        assert topic.name not in remote_status(server)["topics_not_uploaded"]


def test_tiering_requires_a_bucket(binary, shared, tmp_path):
    assert "remote.bucket" in refusal_of(
        binary, {"data_dir": tmp_path, "topics.default.remote.storage.enable": "true"})
    refused = run(shared, "topic", "create", "tiered", "--set", "remote.storage.enable=true")
    assert refused.returncode != 0 and "remote.bucket" in refused.stderr
    assert "has no bucket" in run(shared, "remote", "status").stderr


def test_tiering_requires_feature_level_13(own_server):
    with own_server({"cluster.feature_level_max": 12}) as server:
        topic = Topic(server, base={"segment.bytes": "1MiB", "local.retention.bytes": 0}).write(2)
        assert "feature level 13" in topic.refusal({"remote.storage.enable": "true"})
        assert server.stop() == 0
        assert not server.bucket.list()
        del server.settings["cluster.feature_level_max"]
        server.start()
        topic.configure({"remote.storage.enable": "true"})
        topic.wait_for_eviction().check()
