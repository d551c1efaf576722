# SPDX-License-Identifier: Apache-2.0
"""A mirror has the batches, topics and settings of its source, and reports what it lacks."""

import concurrent.futures
import signal
import subprocess
import threading

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import NewPartitions

import tiers
from batches import CODECS, batch
from browser import chromium, expect, violations
from cluster import SECONDS
from kafka_wire import NONE, Wire, metadata
from mirrors import (  # noqa: F401
    COMPACTED, QUIET, Cordwood, Source, defining, make_side, needs_kafka, source, target, targets,
    texts, unused)
from server import eventually
from stores import bucket, object_store  # noqa: F401
from tiers import EARLIEST, metric, wait_for_problem, wait_until_solved
from transaction_wire import POLICY_VIOLATION


def mirror(source, target, settings=None, records=()):
    """A new topic with one batch, which the target has copied."""
    topic = source.topic(settings)
    source.write(topic, records)
    target.add(topic)
    target.catch_up(source, topic)
    return topic


def fill_until(side, topic, condition):
    """Closes segments with records of new keys, so that compaction has work."""
    eventually(lambda: side.write(topic, [f"{unused('filler')}=x"]) and condition(
        list(side.read(topic).values())), SECONDS, f"the compaction of {topic}")


def test_batches_are_copied_unchanged_and_nobody_else_writes(source, target):
    def write_each_codec():
        for codec in CODECS:
            source.write(topic, texts(50, codec), **{"compression.type": codec})
    topic = source.topic()
    write_each_codec()
    target.add(topic)
    target.check(source, topic)
    assert {each[22] & 7 for each in target.batches(topic)} == set(CODECS.values())

    target.restart()
    assert target.send(topic, batch([b"local"])).error_code == POLICY_VIOLATION
    refused = target.attempt("produce", topic, text="local\n")
    assert refused.returncode and "read-only until it is promoted" in refused.stderr
    write_each_codec()
    target.check(source, topic)
    assert target.run("consume", topic).split() == list(source.read(topic).values())
    row = target.wait_for(topic, lambda row: row["lag_offsets"] == 0)
    assert (row["state"], row["start"], row["end"], row["source_end"]) == ("copying", 0, 500, 500)


def test_leaders_die_on_both_sides_under_load(make_side):
    source = make_side(Source, 3)
    target = make_side(Cordwood, 3, defining(source.kafka))
    topic, is_over = source.topic(partitions=3), threading.Event()
    target.add(topic)

    def load(codec):
        errors = []
        producer = Producer({"bootstrap.servers": source.kafka, "enable.idempotence": True,
                             "compression.type": codec, **QUIET})
        while not is_over.wait(0.1):
            for number, text in enumerate(texts(30, codec * 10)):
                producer.produce(topic, text, partition=number % 3,
                                 on_delivery=lambda error, _: error and errors.append(error))
            producer.poll(0)
        assert producer.flush(2 * SECONDS) == 0 and errors == []

    def advance():
        end = source.offset(topic)
        eventually(lambda: target.offset(topic) > end, SECONDS, "that the mirror continues")

    with concurrent.futures.ThreadPoolExecutor(len(CODECS)) as pool:
        loads = [pool.submit(load, codec) for codec in CODECS]
        try:
            for first, second in ((source, target), (target, source)):
                with first.without_leader(topic):
                    advance()
                    with second.without_leader(topic):
                        advance()
        finally:
            is_over.set()
    for each in loads:
        each.result()
    for partition in range(3):
        target.check(source, topic, partition)
    assert {each[22] & 7 for each in target.batches(topic)} == set(CODECS.values())
    with target.without_leader(topic):
        target.check(source, topic)


@pytest.mark.parametrize("count, start", [(0, 0), (10, 3), (10, 10)],
                         ids=["new", "inside-a-batch", "emptied"])
def test_the_mirror_starts_where_the_source_does(source, target, count, start):
    topic = source.topic()
    source.write(topic, texts(count))
    source.trim(topic, start)
    target.add(topic)
    row = target.wait_for(
        topic, lambda row: (row["start"], row["end"], row["source_end"]) == (start, count, count))
    assert row["missed"] is None
    source.write(topic, texts(2, "later"))
    target.restart()
    target.check(source, topic)
    assert target.read(topic) == source.read(topic) and min(target.read(topic)) == start
    source.trim(topic, count + 1)
    eventually(lambda: target.offset(topic, EARLIEST) == count + 1, SECONDS, "the next start")


@pytest.mark.parametrize("is_trimmed", [False, True], ids=["gap", "start"])
def test_offsets_above_32_bits(source, target, make_side, is_trimmed):
    topic = mirror(source, target, records=["first"])
    target.force(topic, "--gap", 2**33)
    offsets = target.write(topic, texts(10))
    assert offsets[0] == 2**33 + 1
    if is_trimmed:
        target.trim(topic, offsets[3])
    last = make_side(Cordwood, 1, defining(target.kafka))
    last.add(topic)
    last.catch_up(target, topic)
    last.restart()
    eventually(lambda: last.offset(topic, EARLIEST) == target.offset(topic, EARLIEST))
    last.check(target, topic)
    assert list(last.read(topic)) == (offsets[3:] if is_trimmed else [0, *offsets])


def test_a_compacted_source_keeps_its_offsets(source, target):
    topic = source.topic(COMPACTED)
    for records in (["a=old"], ["b=old", "c=kept", "d=old"], ["a=old"], ["a=new", "b=new", "d="]):
        source.write(topic, records)
    fill_until(source, topic, lambda found: not any(each.endswith("=old") for each in found))
    target.add(topic)
    target.catch_up(source, topic)
    target.restart()
    assert target.read(topic) == source.read(topic)
    assert list(target.read(topic).items())[:4] == [
        (2, "c=kept"), (5, "a=new"), (6, "b=new"), (7, "d=")]

    # The mirror cleans its own log.
    source.write(topic, ["c=new"])
    fill_until(source, topic, lambda _: "c=kept" not in target.read(topic).values())


def check_diverged(source, target, topic, kept):
    row = target.wait_for(topic, "diverged")
    wait_for_problem(target.first, "mirror-diverged", topic)
    target.restart()
    target.attempt("mirror", "resume", "old", "--accept")
    assert target.wait_for(topic, "diverged")["reason"] == row["reason"] != ""
    eventually(lambda: metric(target.first, "cordwood_mirror_stopped_partitions", topic) == [1])
    assert list(target.read(topic).values()) == kept
    # Deleting the topic copies it again.
    target.run("topic", "delete", topic, "--yes")
    target.check(source, topic)
    wait_until_solved(target.first, "mirror-diverged")


def test_a_recreated_topic_is_diverged(source, target):
    topic = mirror(source, target, records=texts(5))
    target.kill()
    source.wait(source.operator.delete_topics([topic]))
    eventually(lambda: topic not in source.metadata().topics)
    source.topic(name=topic)
    for _ in range(2):
        source.write(topic, texts(5, "other"))
    target.restart()
    check_diverged(source, target, topic, texts(5))


@pytest.mark.parametrize("sizes", [[], [8], [5, 5]], ids=["shorter", "straddling", "regrown"])
def test_a_source_that_loses_its_last_records_is_diverged(make_side, sizes):
    source = make_side(Source)
    target = make_side(Cordwood, 1, defining(source.kafka))
    topic, server = mirror(source, target, records=texts(5)), source.first
    earlier = server.directory / "earlier"
    server.process.send_signal(signal.SIGSTOP)
    subprocess.run(["cp", "-a", server.data, earlier], check=True)
    server.process.send_signal(signal.SIGCONT)
    source.write(topic, texts(5, "lost"))
    target.catch_up(source, topic)
    target.kill()
    source.kill()
    subprocess.run(["rm", "-r", server.data], check=True)
    earlier.rename(server.data)
    source.restart()
    for size in sizes:
        source.write(topic, texts(size, "other"))
    target.restart()
    check_diverged(source, target, topic, texts(5) + texts(5, "lost"))


@pytest.mark.parametrize("has_retention", [False, True], ids=["following", "own-retention"])
def test_a_pause_outlasts_the_retention_of_the_source(source, target, has_retention):
    topic = mirror(source, target, records=texts(5))
    if has_retention:
        target.configure(topic, {"retention.ms": 10**10})
    target.pause(topic)
    target.restart()
    source.write(topic, texts(5, "missed"))
    source.write(topic, texts(5, "later"))
    source.trim(topic, 10)
    assert target.status()["paused"] and target.offset(topic) == 5
    target.run("mirror", "resume", "old")
    if has_retention:
        assert "offsets 5 to 9" in target.wait_for(topic, "overtaken")["reason"]
        wait_for_problem(target.first, "mirror-overtaken", topic)
        assert list(target.read(topic).values()) == texts(5)
        target.run("mirror", "resume", "old", "--accept")
    target.catch_up(source, topic)
    wait_until_solved(target.first, "mirror-overtaken")
    target.restart()
    assert target.wait_for(topic, lambda row: row["missed"])["missed"] == {"first": 5, "end": 10}
    kept = dict(enumerate(texts(5))) if has_retention else {}
    eventually(lambda: target.offset(topic, EARLIEST) == (0 if has_retention else 10))
    assert target.read(topic) == kept | source.read(topic)


def test_a_pause_outlasts_a_tombstone(source, target):
    topic = mirror(source, target, COMPACTED | {"delete.retention.ms": 3000}, ["key=value"])
    target.pause(topic)
    source.write(topic, ["key="])
    fill_until(source, topic, lambda found: not any(each.startswith("key=") for each in found))
    target.run("mirror", "resume", "old")
    assert "delete.retention.ms" in target.wait_for(topic, "stale")["reason"]
    wait_for_problem(target.first, "mirror-stale", topic)
    assert target.offset(topic) == 1
    # An acceptance lasts as long as tombstones do, which a busy machine may let pass.
    eventually(lambda: (target.run("mirror", "resume", "old", "--accept"), target.offset(topic))[1]
               == source.offset(topic))
    assert target.read(topic) == {0: "key=value"} | source.read(topic)
    wait_until_solved(target.first, "mirror-stale")


def test_topics_partitions_and_settings_are_followed(source, target):
    prefix = unused("shop")
    first, second, taken = (f"{prefix}.{name}" for name in "abc")
    source.topic({"retention.ms": 10**9, "max.message.bytes": 500_000}, name=first)
    source.topic(name=taken)
    target.topic(name=taken)
    other = source.topic()
    target.add(f"{prefix}.*")
    assert target.setting(first, "retention.ms") == str(10**9)
    assert target.status()["skipped"] == [
        {"topic": taken, "reason": "a topic with this name exists here"}]
    assert target.write(taken, ["local"]) == [0]

    target.configure(first, {"retention.ms": 10**10})
    source.configure(first, {"retention.ms": 10**8, "max.message.bytes": 600_000})
    source.wait(source.operator.create_partitions([NewPartitions(first, 3)]))
    source.wait_until_in_sync(source.topic(name=second))
    for topic, partition in ((first, 2), (second, 0)):
        source.write(topic, texts(3), partition)
        target.check(source, topic, partition)
    eventually(lambda: target.setting(first, "max.message.bytes") == "600000")
    target.restart()
    assert target.setting(first, "retention.ms") == str(10**10)
    # Kafka's default is seven days, and ours is unlimited.
    assert target.setting(second, "retention.ms") == source.setting(second, "retention.ms")
    target.run("topic", "config", first, "--reset", "retention.ms")
    assert target.setting(first, "retention.ms") == str(10**8)
    assert other not in target.metadata().topics


@pytest.mark.parametrize("client", ["kafka", "command"])
def test_a_matching_name_is_not_created_automatically(source, target, client):
    topic = unused("absent")
    target.add(f"{topic}*")
    if client == "kafka":
        with Wire(target.first) as wire:
            assert wire.ask(metadata([topic], creates=True)).topics[0].error_code != NONE
    else:
        target.attempt("produce", topic, text="local\n")
    assert topic not in target.metadata().topics and topic not in source.metadata().topics
    source.write(source.topic(name=topic), texts(3))
    target.check(source, topic)


@needs_kafka
def test_a_setting_that_does_not_carry_over_is_listed(source, target):
    topic = source.topic({"max.message.bytes": 1 << 30})
    [planned] = target.add(topic)["topics"]
    [refused] = planned["refused_settings"]
    assert "max.message.bytes" in refused
    eventually(lambda: target.mirrored(topic)["refused_settings"] == [refused])


def test_copied_settings_are_described_and_those_without_effect_are_listed(source, target):
    topic = source.topic({"delete.retention.ms": 12345, "segment.jitter.ms": 5})
    [planned] = target.add(topic)["topics"]
    assert planned["refused_settings"] == ["segment.jitter.ms has no effect in Cordwood"]
    assert target.setting(topic, "delete.retention.ms") == "12345"


def test_a_dry_run_reports_and_changes_nothing(source, target):
    prefix = unused("shop")
    topic, taken = source.topic(partitions=2, name=f"{prefix}.a"), f"{prefix}.b"
    for side in (source, target):
        side.topic(name=taken)
    source.write(topic, texts(10))
    source.write(topic, texts(5), 1)
    source.commit(prefix, topic, 4)
    words = ("mirror", "add", "old", "--topics", f"{prefix}.*,typo", "--groups", prefix,
             "--dry-run")
    plan = target.json(*words)
    assert plan["dry_run"] and plan["cluster_id"] == source.metadata().cluster_id
    copied, skipped = plan["topics"]
    assert (copied["name"], copied["partitions"], copied["offsets"]) == (topic, 2, 15)
    assert copied["bytes"] > 15 * len("record-0") and not copied["obstacle"]
    assert copied["refused_settings"] == [] and "exists here" in skipped["obstacle"]
    assert plan["groups"] == [{"id": prefix, "partitions": 1}]
    assert (plan["missing_rights"], plan["seconds"]) == ([], 1)
    assert ["typo" in warning for warning in plan["warnings"]] == [True]
    table = target.run(*words)
    assert topic in table and "exists here" in table
    assert target.json("mirror", "status")["mirrors"] == []
    assert topic not in target.metadata().topics and "typo" not in source.metadata().topics
    assert "mirror.sources" in target.refusal("mirror", "add", "unknown", "--topics", "*")


def test_removing_keeps_only_promoted_topics(source, target):
    promoted, copied = source.topic(), source.topic()
    source.write(promoted, texts(3))
    target.add(f"{promoted},{copied}")
    target.catch_up(source, promoted)
    target.force(promoted)
    assert f"{copied} of mirror old is not promoted" in target.refusal("mirror", "remove", "old")
    target.refusal("mirror", "remove", "old", "--delete-topics")
    assert not target.status()["paused"] and copied in target.metadata().topics
    target.run("mirror", "remove", "old", "--delete-topics", "--yes")
    target.restart()
    assert target.json("mirror", "status")["mirrors"] == []
    assert copied not in target.metadata().topics and copied in source.metadata().topics
    assert target.write(promoted, ["local"]) == [3]
    target.add(copied)
    source.write(copied, texts(3))
    target.check(source, copied)


def test_a_mirror_topic_can_be_tiered(source, make_side, bucket):
    target = make_side(Cordwood, 1, defining(source.kafka) | bucket.settings)
    topic = mirror(source, target)
    target.run("topic", "config", topic, *tiers.Topic.options(tiers.TIERED))

    def write_and_evict():
        start = source.offset(topic)
        # The last batches of an idempotent producer would stay on the disk.
        for _ in range(3):
            source.write(topic, texts(6, "x" * 100_000), **{"enable.idempotence": False})
        eventually(lambda: target.offset(topic, tiers.EARLIEST_LOCAL, version=11) > start,
                   2 * SECONDS, "the eviction")
        target.restart()
        target.check(source, topic)
    write_and_evict()
    write_and_evict()
    assert any(key.endswith(".segment") for key in bucket.list())
    assert target.send(topic, batch([b"local"])).error_code == POLICY_VIOLATION
    target.force(topic)
    assert target.write(topic, ["local"]) == [36]
    assert target.read(topic) == source.read(topic) | {36: "local"}


def test_the_metrics_show_lag_and_imports(source, make_side):
    target = make_side(Cordwood, 1, defining(source.kafka, settings={"rate": "1MiB"}))
    topic = source.topic()
    source.commit(topic, topic, 0)
    target.add(topic, topic)
    labels = f'mirror="old",topic="{topic}"'

    def value(name):
        return metric(target.first, f"cordwood_mirror_{name}", labels)
    eventually(lambda: value("lag_offsets") == value("stopped_partitions") == [0])
    eventually(lambda: metric(target.first, "cordwood_mirror_import_age_seconds", 'mirror="old"'))
    target.pause(topic)
    for _ in range(20):
        source.write(topic, ["x" * 900_000])
    eventually(lambda: value("lag_seconds")[0] > 0)
    target.run("mirror", "resume", "old")
    eventually(lambda: 0 < value("lag_offsets")[0] < 20)


def test_the_console_shows_mirrors(source, target):
    topic = mirror(source, target, records=texts(5))
    with chromium() as browser:
        page = browser.new_page()
        page.goto(f"http://{target.first.admin}/")
        page.get_by_role("link", name="Mirrors", exact=True).click()
        expect(page.get_by_role("heading", name="Mirrors", exact=True)).to_be_visible()
        expect(page.locator("main")).to_contain_text(topic)
        assert violations(page) == []
        target.pause(topic)
        expect(page.locator("main")).to_contain_text("paused", ignore_case=True)
        page.get_by_role("link", name="Topics", exact=True).click()
        expect(page.locator("tr", has_text=topic).locator(".tag")).to_have_text("mirrored")
        page.get_by_role("link", name=topic, exact=True).click()
        expect(page.locator("main")).to_contain_text("A read-only copy, made by the mirror")
