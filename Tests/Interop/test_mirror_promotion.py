# SPDX-License-Identifier: Apache-2.0
"""Groups, producers and transactions move from a source to its mirror."""

import concurrent.futures
import pathlib
import re
import subprocess
import time

import pytest
from confluent_kafka import TopicPartition

from batches import batch
from clients import Client
from cluster import SECONDS
from kafka_wire import NONE, Wire
from mirrors import (  # noqa: F401
    java, make_side, needs_kafka, places, source, take, target, targets, texts, unused)
from server import eventually
from tiers import wait_for_problem
from transaction_clients import ConfluentProducer
from transaction_wire import POLICY_VIOLATION, write_marker


def mirror(source, target, count=5):
    """A new topic with records; it and the groups whose names begin with its own are mirrored."""
    topic = source.topic()
    source.write(topic, texts(count))
    target.add(topic, f"{topic}*")
    target.catch_up(source, topic)
    return topic


def with_librdkafka(side, group, topic, count, protocol):
    with side.consumer(group, **{"group.protocol": protocol}) as consumer:
        consumer.subscribe([topic])
        offsets = [message.offset() for message in take(consumer, count)]
        consumer.commit(asynchronous=False)
    return offsets


def with_java(side, group, topic, count, protocol):
    program = pathlib.Path(__file__).with_name("Resume.java")
    result = subprocess.run(java(program, side.kafka, group, topic, count, protocol),
                            capture_output=True, text=True, timeout=2 * SECONDS)
    assert result.returncode == 0, result.stderr[-4000:]
    return [int(offset) for offset in re.findall(r"(?m)^offset (\d+)$", result.stdout)]


@pytest.mark.parametrize("epoch, protocol", [(0, "classic"), (57, "consumer")])
@pytest.mark.parametrize("consume", [with_librdkafka, pytest.param(with_java, marks=needs_kafka)])
def test_a_group_continues_exactly(source, target, consume, epoch, protocol):
    topic = mirror(source, target, 10)
    source.commit(topic, topic, 8, epoch)
    target.wait_for_offset(topic, topic, 8)
    source.commit(topic, topic, 4, epoch)
    row = {"group": topic, "topic": topic, "partition": 0, "offset": 4, "imported": True}
    assert target.json("mirror", "sync", "old", "--group", topic) == {
        "offsets": [row], "active_groups": [], "warnings": []}
    target.restart()
    place = target.committed(topic, topic)
    assert (place.offset, place.leader_epoch, place.metadata) == (4, None, "note")
    assert consume(target, topic, topic, 3, protocol) == [4, 5, 6]
    target.force(topic)
    target.write(topic, ["local"])
    assert consume(target, topic, topic, 4, protocol) == [7, 8, 9, 10]


def test_local_commits_and_members_win_over_imports(source, target):
    topic = mirror(source, target, 10)
    committed, joined, idle = groups = [f"{topic}.{name}" for name in ("a", "b", "c")]
    unmatched = unused("group")
    for group in (unmatched, *groups):
        source.commit(group, topic, 2)
    for group in groups:
        target.wait_for_offset(group, topic, 2)
    target.commit(committed, topic, 3)
    target.restart()
    with target.consumer(joined) as member:
        member.subscribe([topic])
        assert take(member, 1)[0].offset() == 2
        for group in groups:
            source.commit(group, topic, 7)
        rows = target.json("mirror", "sync")["offsets"]
        assert {row["group"]: row["imported"] for row in rows} == {
            committed: False, joined: False, idle: True}
        assert [target.committed(group, topic).offset for group in groups] == [3, 2, 7]
    assert target.committed(unmatched, topic).offset < 0

    target.force(topic)
    source.commit(idle, topic, 9)
    assert target.json("mirror", "sync")["offsets"] == []
    assert target.committed(idle, topic).offset == 7


@pytest.mark.parametrize("ending", ["resume", "force"])
def test_a_consumer_ahead_of_the_mirror_waits(source, target, ending):
    topic = mirror(source, target)
    target.pause(topic)
    source.write(topic, texts(5, "consumed"))
    source.commit(topic, topic, 10)
    target.run("mirror", "sync")
    assert (target.committed(topic, topic).offset, target.offset(topic)) == (10, 5)
    stream = Client(target.first.channel()).consume(topic, 10, follow=True)
    with target.consumer(topic) as consumer:
        consumer.subscribe([topic])
        eventually(lambda: consumer.poll(0.05) is None and consumer.assignment())
        assert consumer.poll(1) is None and not stream.done()
        if ending == "force":
            target.force(topic)
            target.write(topic, texts(8, "new"))
        else:
            source.write(topic, texts(8, "new"))
            target.run("mirror", "resume", "old")
        expected = list(enumerate(texts(8, "new"), 10))
        assert places(take(consumer, 8)) == expected
    found = ((each.offset, each.value.decode()) for message in stream for each in message.records)
    assert [next(found) for _ in expected] == expected


def test_a_group_of_the_command_keeps_its_position_beyond_the_end(source, target):
    topic = mirror(source, target)
    target.pause(topic)
    source.write(topic, texts(5, "consumed"))
    source.commit(topic, topic, 10)
    target.run("mirror", "sync")
    source.write(topic, ["next"])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        consumed = pool.submit(target.run, "group", "consume", topic, topic, "-n", "1")
        eventually(lambda: consumed.done() or target.json("group", "describe", topic)["members"])
        time.sleep(1)
        target.run("mirror", "resume", "old")
        assert consumed.result().split()[-1] == "next"


def test_a_new_producer_may_have_a_mirrored_id_and_sequence(source, targets):
    names = {when: source.topic() for when in ("at once", "failover", "restart")}
    for topic in names.values():
        source.write(topic, ["mirrored"])
    targets.add(",".join(names.values()))
    for topic in names.values():
        targets.catch_up(source, topic)
    targets.run("mirror", "promote", *names.values(), "--force", "--yes")

    def check(topic):
        again = batch([b"local"], producer=(*source.producer_of(topic), 0))
        # The second one is a real duplicate.
        for _ in range(2):
            row = targets.send(topic, again)
            assert (row.error_code, row.base_offset) == (NONE, 1)
        assert targets.read(topic) == {0: "mirrored", 1: "local"}
    check(names["at once"])
    with targets.without_leader(names["failover"]):
        check(names["failover"])
    targets.restart()
    for topic in names.values():
        check(topic)
    targets.write(topic, ["new"])
    assert targets.producer_of(topic)[0] >= 2**40


def open_transaction(source, target, topic):
    producer = ConfluentProducer(source, topic)
    producer.transact(topic, "aborted", commits=False)
    producer.begin()
    producer.write(topic, "open")
    target.catch_up(source, topic)
    return producer


# The servers ask about open transactions of unknown origin within a minute.
@pytest.mark.parametrize("seconds", [0, 75], ids=["short", "long"])
def test_an_open_transaction_waits_for_the_marker_of_the_source(source, target, seconds):
    topic = mirror(source, target, 1)
    with open_transaction(source, target, topic) as producer:
        target.restart()
        target.catch_up(source, topic)
        with Wire(target.first) as wire:
            write_marker(wire, source.producer_of(topic), topic)
        time.sleep(seconds)
        assert target.read(topic) == {0: "record-0"}
        assert target.offset(topic) == source.offset(topic)
        producer.commit()
    source.settle(topic)
    target.check(source, topic)
    assert target.read(topic) == {0: "record-0", 3: "open"}


def test_a_forced_promotion_aborts_an_open_transaction(source, target):
    topic = mirror(source, target, 1)
    with open_transaction(source, target, topic) as producer:
        target.refusal("mirror", "promote", topic, "--force")
        assert target.mirrored(topic)["phase"] == "copying"
        target.force(topic)
        producer.commit()
    assert target.offset(topic, isolation=1) == target.offset(topic) == 5
    with ConfluentProducer(target, topic) as producer:
        producer.transact(topic, "local")
    target.settle(topic)
    target.restart()
    assert target.read(topic) == {0: "record-0", 5: "local"}
    assert target.read(topic, isolation="read_uncommitted")[3] == "open"


def check_refused(target, topic, reason):
    assert reason in target.refusal("mirror", "promote", topic)
    assert target.mirrored(topic)["phase"] == "copying"
    assert target.send(topic, batch([b"local"])).error_code == POLICY_VIOLATION


def test_a_source_that_grows_is_not_promoted(source, target):
    topic = mirror(source, target)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        refusal = pool.submit(target.refusal, "mirror", "promote", topic)
        while concurrent.futures.wait([refusal], 0.2).not_done:
            source.write(topic, ["more"])
    # The last records may still be on their way.
    assert re.search(f"{topic}-0 (still grows|ends at offset)", refusal.result())
    target.check(source, topic)


def test_a_mirror_that_lags_is_not_promoted(source, target):
    topic = mirror(source, target)
    target.pause(topic)
    source.write(topic, ["more"])
    check_refused(target, topic, f"{topic}-0 ends at offset 5, and at 6 at the source")


def test_an_open_transaction_is_not_promoted(source, target):
    topic = mirror(source, target, 1)
    with open_transaction(source, target, topic) as producer:
        check_refused(target, topic, f"{topic}-0 has an open transaction from offset 3")
        producer.abort()


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_topic_is_promoted_once_its_groups_have_left_the_source(source, target, protocol):
    topic = mirror(source, target)
    source.commit(topic, topic, 0)
    with source.consumer(topic, **{"group.protocol": protocol}) as consumer:
        consumer.subscribe([topic])
        take(consumer, 1)
        assert target.json("mirror", "sync")["active_groups"] == [topic]
        check_refused(target, topic, f"still consumes {topic} at the source")
        consumer.commit(offsets=[TopicPartition(topic, 0, 3)], asynchronous=False)
    target.run("mirror", "promote", topic)
    assert target.committed(topic, topic).offset == 3
    assert target.write(topic, ["local"]) == [5]

    source.write(topic, texts(2, "forgotten"))
    eventually(lambda: target.mirrored(topic)["source_surplus"] == 2)
    wait_for_problem(target.first, "mirror-failure", "still grows at the source")
    assert target.read(topic) == dict(enumerate([*texts(5), "local"]))


def test_a_promotion_is_finished_after_all_servers_have_died(source, targets):
    topic = source.topic(partitions=3)
    for partition in range(3):
        source.write(topic, texts(5), partition)
    targets.add(topic)
    targets.run("topic", "config", topic, "--set", "replicas=1")
    # The move is refused until the partition is placed on one server.
    eventually(lambda: not targets.attempt(
        "cluster", "move", topic, 0, "--to", 2, "--wait").returncode)
    for partition in range(3):
        targets.catch_up(source, topic, partition)
    targets.servers[2].crash()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        # Partition 0 has no leader, so the command cannot end.
        command = pool.submit(targets.attempt, "mirror", "promote", topic, "--force", "--yes")
        eventually(lambda: command.done() or targets.mirrored(topic)["phase"] == "promoting")
        assert targets.mirrored(topic)["phase"] == "promoting", command.result()
        targets.restart()
    eventually(lambda: targets.mirrored(topic)["phase"] == "promoted")
    for partition in range(3):
        assert targets.write(topic, ["local"], partition) == [5]
