# SPDX-License-Identifier: Apache-2.0
"""The topics, records and settings that a mirror takes, and the sources on which it must finish."""

import concurrent.futures
import subprocess
import time

import grpc
import pytest
from confluent_kafka import Producer

import tiers
from batches import batch
from cluster import SECONDS
from kafka_wire import NONE
from mirrors import (  # noqa: F401
    COMPACTED, KAFKA, QUIET, Cordwood, defining, make_side, source, target, targets, texts, unused)
from server import eventually
from stores import bucket, object_store  # noqa: F401
from tiers import EARLIEST

HOUR = 3_600_000
# The attribute of a batch that holds a marker.
CONTROL = 0x20


def write_at(side, topic, hours_ago, values):
    timestamp = int(time.time() * 1000) - hours_ago * HOUR
    assert side.send(topic, batch(values, timestamp=timestamp)).error_code == NONE


def transactional(side):
    producer = Producer({"bootstrap.servers": side.kafka, "transactional.id": unused("id"),
                         **QUIET})
    producer.init_transactions(SECONDS)
    producer.begin_transaction()
    return producer


def test_patterns_exclude_topics_and_groups(source, target):
    prefix = unused("shop")
    kept, excluded = (source.topic(name=f"{prefix}.{name}") for name in ("orders", "tmp"))
    source.write(kept, texts(3))
    for group in ("billing", "test"):
        source.commit(f"{prefix}.{group}", kept, 2)
    plan = target.add(f"{prefix}.*,!*.tmp*", f"!*.test,{prefix}.*")
    assert [each["name"] for each in plan["topics"]] == [kept]
    target.restart()
    source.topic(name=f"{prefix}.tmp2")
    later = source.topic(name=f"{prefix}.z")
    eventually(lambda: later in target.metadata().topics)
    assert {name for name in target.metadata().topics if prefix in name} == {kept, later}
    target.wait_for_offset(f"{prefix}.billing", kept, 2)
    assert target.committed(f"{prefix}.test", kept).offset < 0
    target.force(f"{prefix}.*", f"!{later}")
    assert [target.mirrored(each)["phase"] for each in (kept, later)] == ["promoted", "copying"]
    # The name is free for a topic of this cluster.
    target.run("produce", excluded, text="local\n")
    assert "all patterns exclude" in target.refusal("mirror", "add", "old", "--topics", "!a")


def test_a_mirror_starts_at_a_time(source, targets):
    recent, idle, state = source.topic(), source.topic(), source.topic(COMPACTED)
    for topic in (recent, idle):
        write_at(source, topic, 3, [b"old"] * 4)
    write_at(source, recent, 1, [b"new"] * 2)
    producer = transactional(source)
    producer.produce(state, "value", "key", 0, timestamp=int(time.time() * 1000) - 3 * HOUR)
    assert producer.flush(SECONDS) == 0
    words = ("mirror", "add", "old", "--topics", f"{recent},{idle},{state}", "--from")
    assert "between 1970 and now" in targets.refusal(*words, "@2999-01-01")
    assert "takes a time" in targets.refusal(*words, "17")
    assert "--from @20" in targets.run(*words, "@-2h", "--dry-run")
    plan = targets.json(*words, "@-2h")
    assert [each["offsets"] for each in plan["topics"][:2]] == [2, 0]
    assert f"{state} is compacted, so it is copied whole" in plan["warnings"]
    eventually(lambda: [targets.offset(each, EARLIEST) for each in (recent, idle)] == [4, 4],
               SECONDS, "the starts")
    targets.catch_up(source, state)
    for server in targets.servers.values():
        [listed] = targets.json("transaction", "list", at=server)
        assert listed["partitions"] == [{"topic": state, "partition": 0}]
    producer.commit_transaction(SECONDS)
    source.settle(state)
    with targets.without_leader(recent):
        # Only the first record has to be recent.
        for topic in (recent, idle):
            write_at(source, topic, 3, [b"late"])
        for topic in (recent, idle, state):
            targets.catch_up(source, topic)
        assert targets.read(recent) == {4: "new", 5: "new", 6: "late"}
        assert targets.read(idle) == {4: "late"} and targets.read(state) == {0: "key=value"}
        assert targets.wait_for(recent, "copying")["missed"] is None
    targets.run("mirror", "verify", recent, idle)


def test_a_group_before_the_start_is_named_and_prevents_the_promotion(source, target):
    topic, group = source.topic(), unused("slow")
    write_at(source, topic, 3, [b"old"] * 4)
    write_at(source, topic, 1, [b"new"] * 2)
    source.commit(group, topic, 1)
    words = ("mirror", "add", "old", "--topics", topic, "--groups", group, "--from", "@-2h")
    assert "offsets 1 to 3" in target.run(*words, "--dry-run")
    target.run(*words)
    target.catch_up(source, topic)
    target.add(topic, group)
    target.restart()
    assert "offsets 1 to 3" in target.json("mirror", "sync", "old")["warnings"][0]
    assert "offsets 1 to 3" in target.refusal("mirror", "promote", topic)
    source.commit(group, topic, 4)
    target.run("mirror", "promote", topic)
    assert target.committed(group, topic).offset == 4


@pytest.mark.parametrize("end", ["commit", "abort"])
def test_a_transaction_across_the_start_is_listed_and_ends_as_at_the_source(source, target, end):
    topic, producer, now = source.topic(), transactional(source), int(time.time() * 1000)
    for value, hours in (("before", 3), ("after", 1)):
        producer.produce(topic, value, partition=0, timestamp=now - hours * HOUR)
        assert producer.flush(SECONDS) == 0
    target.run("mirror", "add", "old", "--topics", topic, "--from", "@-2h")
    target.catch_up(source, topic)
    target.restart()
    [listed] = eventually(lambda: target.json("transaction", "list"))
    assert (listed["state"], listed["mirror"]) == ("Mirrored", "old")
    assert listed["partitions"] == [{"topic": topic, "partition": 0}]
    assert (listed["producer_id"], listed["producer_epoch"]) == source.producer_of(topic)
    assert "of old" in target.run("transaction", "list")
    getattr(producer, f"{end}_transaction")(SECONDS)
    source.settle(topic)
    target.catch_up(source, topic)
    assert target.read(topic) == ({1: "after"} if end == "commit" else {})
    assert target.json("transaction", "list") == []


def test_a_larger_message_limit_becomes_the_largest_one_here(source, make_side):
    target = make_side(Cordwood, 1, defining(source.kafka) | {"limits.record": "4MiB"})
    topic = source.topic({"max.message.bytes": 8 << 20})
    [planned] = target.add(topic)["topics"]
    [refused] = planned["refused_settings"]
    assert refused.startswith('max.message.bytes "8388608" becomes "4194304"')
    eventually(lambda: target.mirrored(topic)["refused_settings"] == [refused])
    target.force(topic)
    target.restart()
    assert target.write(topic, ["x" * (3 << 20)], **{"message.max.bytes": 8 << 20}) == [0]


def test_a_compacted_topic_that_keeps_no_tombstones_is_copied(source, make_side):
    topic = source.topic(COMPACTED | {"delete.retention.ms": 0})
    for number in range(4):
        source.write(topic, ["same=old", f"key{number}={'x' * 2000}"])
    eventually(lambda: source.write(topic, ["same=new"]) and 0 not in source.read(topic), SECONDS,
               "the compaction")
    target = make_side(Cordwood, 1, defining(source.kafka, settings={"rate": "16KiB"}))
    assert any("delete.retention.ms=0" in each for each in target.add(topic)["warnings"])
    target.catch_up(source, topic)
    assert target.wait_for(topic, lambda row: row["lag_offsets"] == 0)["state"] == "copying"
    assert "a deleted key can stay" in target.run("mirror", "status")
    assert {1, 3, 5, 7} < set(target.read(topic))


def compact_until(side, topic, condition):
    """Closes segments with a key that no test deletes, so that compaction has work."""
    eventually(lambda: side.write(topic, ["filler=x"]) and condition(), SECONDS, "the compaction")


def test_transactions_end_as_at_a_source_that_has_removed_their_markers(source, target):
    topic = source.topic(COMPACTED | {"delete.retention.ms": 0})
    first, second = transactional(source), transactional(source)

    def send(producer, key):
        producer.produce(topic, "value", key, 0)
        assert producer.flush(SECONDS) == 0

    def is_compacted():
        # Kafka removes the aborted record, but keeps the last marker of each producer.
        if KAFKA:
            return 0 not in source.read(topic, isolation="read_uncommitted")
        return not any(each[22] & CONTROL for each in source.batches(topic))

    send(first, "aborted")
    send(second, "committed")
    target.add(topic)
    target.wait_for(topic, lambda row: row["source_end"] == 2)
    target.pause(topic)
    first.abort_transaction(SECONDS)
    second.commit_transaction(SECONDS)
    source.settle(topic)
    compact_until(source, topic, is_compacted)
    source.configure(topic, {"min.compaction.lag.ms": HOUR})
    for producer, key in ((first, "next"), (second, "dropped")):
        producer.begin_transaction()
        send(producer, key)
    first.commit_transaction(SECONDS)
    second.abort_transaction(SECONDS)
    source.settle(topic)
    target.run("mirror", "resume", "old")
    target.catch_up(source, topic)
    assert set(target.read(topic).values()) == {"committed=value", "next=value", "filler=x"}


def lose_a_tombstone(source, target):
    """Returns a topic whose source has deleted a key and its tombstone during a pause."""
    topic = source.topic(COMPACTED | {"delete.retention.ms": 0})
    source.write(topic, ["gone=value", "kept=value"])
    target.add(topic)
    target.catch_up(source, topic)
    target.pause(topic)
    source.write(topic, ["gone="])
    compact_until(source, topic, lambda: not {0, 2} & set(source.read(topic)))
    return topic


def test_a_key_whose_tombstone_was_never_copied_prevents_the_promotion(source, target):
    topic = lose_a_tombstone(source, target)
    target.run("mirror", "resume", "old")
    target.catch_up(source, topic)
    # A longer retention does not bring the tombstone back.
    source.configure(topic, {"delete.retention.ms": HOUR})
    eventually(lambda: target.setting(topic, "delete.retention.ms") == str(HOUR))
    target.restart()
    assert "1 record only in this cluster, from offset 0" in target.refusal(
        "mirror", "promote", topic)

    source.configure(topic, {"delete.retention.ms": 0})
    target.run("topic", "delete", topic, "--yes")
    eventually(lambda: target.status()["topics"])
    target.catch_up(source, topic)
    # The request of an earlier client has only field 1, the topic.
    promote = target.first.channel().unary_unary("/cordwood.v1.ClusterService/PromoteTopics")
    with pytest.raises(grpc.RpcError, match="records were not compared"):
        promote(bytes([0x0a, len(topic)]) + topic.encode(), timeout=SECONDS)
    target.run("mirror", "promote", topic)
    assert set(target.read(topic).values()) == {"kept=value", "filler=x"}


def test_a_restart_does_not_hide_that_the_source_kept_no_tombstones(source, target):
    topic = lose_a_tombstone(source, target)
    source.configure(topic, {"delete.retention.ms": HOUR})
    # A repeated `add` reads the new setting, while the mirror stays paused.
    eventually(lambda: target.add(topic)
               and target.setting(topic, "delete.retention.ms") == str(HOUR))
    target.restart()
    target.run("mirror", "resume", "old")
    target.catch_up(source, topic)
    assert "1 record only in this cluster, from offset 0" in target.refusal(
        "mirror", "promote", topic)


def test_a_forced_promotion_after_a_restart_skips_the_offsets_of_the_source(make_side):
    source = make_side(Cordwood)
    target = make_side(Cordwood, 3, defining(source.kafka, settings={"rate": "16KiB"}))
    topic = source.topic()
    # The copy takes a second for each of these batches.
    source.write(topic, ["x" * 16_000] * 200, **{"batch.num.messages": 1})
    target.add(topic)
    target.wait_for(topic, lambda row: row["source_end"] == 200)
    source.kill()
    # The retries begin later than the end is recorded.
    target.wait_for(topic, "retrying")
    target.restart()
    row = target.wait_for(topic, "retrying")
    assert row["end"] < row["source_end"] == 200
    assert "copying" not in target.run("mirror", "status")

    def is_promoted():
        result = target.attempt("mirror", "promote", topic, "--force", "--yes")
        # Until the servers have elected a controller, the command asks for another attempt.
        assert result.returncode == 0 or "[CW-3006]" in result.stderr, result.stderr
        return result.returncode == 0

    eventually(is_promoted, SECONDS, "the promotion")
    assert target.write(topic, ["local"]) == [200]


def test_a_cluster_is_not_its_own_source(make_side):
    side = make_side(Cordwood)
    side.set(defining(side.kafka))
    side.restart()
    assert "this cluster itself" in side.refusal("mirror", "add", "old", "--topics", "*")
    assert side.json("mirror", "status")["mirrors"] == []


def test_exclusions_and_start_times_wait_for_their_feature_level(source, make_side):
    target = make_side(Cordwood, 1, defining(source.kafka) | {"cluster.feature_level_max": 14})
    for words in (["none,!a"], ["none", "--groups", "*,!a"], ["none", "--from", "@-1h"]):
        assert "feature level 15" in target.refusal("mirror", "add", "old", "--topics", *words)


def test_a_server_that_would_ignore_the_start_time_gets_no_mirror(binary):
    requests = []

    def add(request, _):
        """Like an earlier release, responds with a plan that has no inventory."""
        requests.append(request)
        return b""

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        server = grpc.server(pool, [grpc.method_handlers_generic_handler(
            "cordwood.v1.ClusterService", {"AddMirror": grpc.unary_unary_rpc_method_handler(add)})])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        try:
            result = subprocess.run(
                [binary, "mirror", "add", "old", "--topics", "*", "--from", "@-1h"],
                env={"CORDWOOD_SERVER": f"127.0.0.1:{port}"}, capture_output=True, text=True,
                timeout=SECONDS)
        finally:
            server.stop(None).wait()
    assert result.returncode > 0 and "does not support --from" in result.stderr
    # The only request is the dry run.
    assert len(requests) == 1


def test_the_dry_run_counts_the_bytes_in_the_bucket_of_the_source(make_side, bucket):
    source = make_side(Cordwood, 1, bucket.settings)
    topic = source.topic()
    source.run("topic", "config", topic, *tiers.Topic.options(tiers.TIERED))
    for _ in range(8):
        source.write(topic, texts(6, "x" * 100_000), **{"enable.idempotence": False})
    eventually(lambda: source.offset(topic, tiers.EARLIEST_LOCAL, version=11) >= 24, 2 * SECONDS,
               "the eviction")
    target = make_side(Cordwood, 1, defining(source.kafka))
    plan = target.json("mirror", "add", "old", "--topics", topic, "--dry-run")
    assert plan["topics"][0]["bytes"] == pytest.approx(48 * 100_000, rel=0.05)
    assert any("estimates" in each for each in plan["warnings"])
