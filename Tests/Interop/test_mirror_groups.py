# SPDX-License-Identifier: Apache-2.0
"""Each group of a source is carried over by a promotion, or named with its consequence."""

import concurrent.futures
import copy
import re
import shlex
import time
import uuid

import pytest
from confluent_kafka import TopicPartition
from kafka.protocol.consumer import OffsetCommitRequest

from consumer_wire import group_configs, topic_id
from kafka_wire import NONE, Wire
from mirrors import (  # noqa: F401
    Cordwood, Source, defining, make_side, source, take, target, targets, texts, unused)
from server import eventually
from share_wire import ACCEPT, DELIVERIES, ISOLATION, Queue, acquired, first_deliveries


def mirror(source, target, topic=None, count=20):
    """A topic with records, of which the group with the same name has consumed 2."""
    if not topic:
        topic = source.topic()
        source.write(topic, texts(count))
        source.commit(topic, topic, 2)
    target.add(topic, f"{topic}*")
    target.catch_up(source, topic)
    return topic


def inventory(target, **options):
    [found] = target.json("mirror", "status", "old", "--groups", **options)["mirrors"]
    return found["inventory"]


def positions(target, **options):
    """The offset at the source, the offset here and the state of each group in partition 0."""
    return {group["id"]: (row["source_offset"], row["offset"], row["state"])
            for group in inventory(target, **options)["groups"]
            for row in group["positions"] if row["partition"] == 0}


def wait_for_position(target, group, *expected):
    eventually(lambda: positions(target).get(group) == expected, what=f"{expected} for {group}")


def copy_again(source, target, topic):
    target.run("topic", "delete", topic, "--yes")
    eventually(lambda: [each for each in target.status()["topics"] if each["name"] == topic])
    target.catch_up(source, topic)


def test_a_trial_run_is_refused_until_it_is_overwritten(source, targets):
    topic = mirror(source, targets)
    targets.wait_for_offset(topic, topic, 2)
    targets.commit(topic, topic, 18)
    source.commit(topic, topic, 6)
    targets.restart()
    wait_for_position(targets, topic, 6, 18, "conflict")
    assert positions(targets, at=targets.first) == {topic: (6, 18, "conflict")}

    refusal = targets.refusal("mirror", "promote", topic)
    assert f'group "{topic}"' in refusal and "skip 12 records" in refusal
    targets.run(*shlex.split(re.search(r"cordwood (mirror sync .* --overwrite)", refusal)[1]))
    source.commit(topic, topic, 7)
    wait_for_position(targets, topic, 7, 7, "follows")
    targets.run("mirror", "promote", topic)
    assert targets.committed(topic, topic).offset == 7

    # A consumer that was forgotten at the source needs other advice after the promotion.
    targets.commit(topic, topic, 12)
    source.commit(topic, topic, 9)
    [group] = inventory(targets)["groups"]
    assert group["state"] == "conflict" and "group reset" in group["remedy"]


def test_only_a_group_that_runs_here_or_is_kept_counts_as_moved(source, target):
    topic = mirror(source, target)
    tried, kept, joined, assigned = groups = [f"{topic}.{name}" for name in "abcd"]
    for group in groups:
        source.commit(group, topic, 2)
    # At the source, this group has no offset in the mirror's topic.
    new = f"{topic}.e"
    source.commit(new, source.topic(), 0)
    target.run("mirror", "sync")
    for group in (*groups, new):
        target.commit(group, topic, 9)
    target.run("mirror", "sync", "--group", kept, "--keep")

    def promote():
        with target.consumer(assigned) as one, concurrent.futures.ThreadPoolExecutor(1) as pool:
            result = pool.submit(target.attempt, "mirror", "promote", topic)
            while concurrent.futures.wait([result], 0.2).not_done:
                one.commit(offsets=[TopicPartition(topic, 0, 9)], asynchronous=False)
        return result.result()

    with target.consumer(joined) as member:
        member.subscribe([topic])
        take(member, 1)
        refusal = promote()
        assert refusal.returncode > 0 and "skip 7 records" in refusal.stderr
        assert re.findall(r'group "(.*?)"', refusal.stderr) == [tried, new]
        target.run("mirror", "sync", "--group", tried, "--overwrite")
        target.run("mirror", "sync", "--group", new, "--keep")
        assert promote().returncode == 0
    assert [target.committed(group, topic).offset for group in groups] == [2, 9, 9, 9]


def test_a_confirmed_move_covers_partitions_that_the_group_reaches_later(source, target):
    topic = source.topic(partitions=2)
    source.commit(topic, topic, 0)
    mirror(source, target, topic)
    target.commit(topic, topic, 5)
    target.run("mirror", "sync", "--group", topic, "--keep")
    with target.consumer(topic) as later:
        later.commit(offsets=[TopicPartition(topic, 1, 5)], asynchronous=False)
    [group] = inventory(target)["groups"]
    assert [row["state"] for row in group["positions"]] == ["moved", "moved"]


def test_the_status_compares_each_group(source, target):
    topic = mirror(source, target)
    moved, tried, late = (f"{topic}.{name}" for name in ("moved", "tried", "late"))
    unmatched = unused("group")
    for group in (moved, tried, late, unmatched):
        source.commit(group, topic, 2)
    target.run("mirror", "sync")
    for group in (moved, tried, late):
        target.commit(group, topic, 9)
    for group in (tried, late):
        source.commit(group, topic, 4)
    assert positions(target) == {
        topic: (2, 2, "follows"), moved: (2, 9, "unconfirmed"), tried: (4, 9, "conflict"),
        late: (4, 9, "conflict"), unmatched: (2, None, "left_out")}
    assert re.search(rf"{tried} +consumer +{topic} +0 +4 +9 +conflict",
                     target.run("mirror", "status", "--groups"))

    assert "--group" in target.refusal("mirror", "sync", "--overwrite")
    with target.consumer(tried) as member:
        member.subscribe([topic])
        take(member, 1)
        assert "not overwritten" in target.refusal(
            "mirror", "sync", "--group", tried, "--overwrite")
    target.run("mirror", "sync", "--group", tried, "--overwrite")
    target.run("mirror", "sync", "--group", late, "--keep")
    target.commit(late, topic, 10)
    target.restart()
    found = positions(target)
    assert (found[tried], found[late]) == ((4, 4, "follows"), (4, 10, "moved"))


def test_an_overwrite_removes_offsets_that_the_source_lacks(source, target):
    topic = source.topic(partitions=2)
    source.commit(topic, topic, 0)
    mirror(source, target, topic)
    target.wait_for_offset(topic, topic, 0)
    with target.consumer(topic) as trial:
        trial.commit(offsets=[TopicPartition(topic, 1, 5)], asynchronous=False)
    target.run("mirror", "sync", "--group", topic, "--overwrite")
    assert [target.committed(topic, topic, number).offset >= 0 for number in (0, 1)] == [
        True, False]


def test_a_consumer_without_membership_prevents_a_promotion(source, target):
    topic = mirror(source, target, count=1000)
    offset = 2
    with source.consumer(topic) as consumer, concurrent.futures.ThreadPoolExecutor(1) as pool:
        refusal = pool.submit(target.refusal, "mirror", "promote", topic)
        while concurrent.futures.wait([refusal], 0.2).not_done:
            offset += 1
            consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
    assert f'group "{topic}" still commits in {topic}-0' in refusal.result()
    target.run("mirror", "promote", topic)
    assert target.committed(topic, topic).offset == offset


def test_a_consumer_that_commits_rarely_prevents_a_promotion(source, targets):
    topic = mirror(source, targets)
    targets.wait_for_offset(topic, topic, 2)
    source.commit(topic, topic, 3)
    targets.wait_for_offset(topic, topic, 3)
    # The consumer's interval must exceed the promotion's quiet time of 5 s, and two intervals
    # must outlast an election and two promotions.
    time.sleep(15)
    source.commit(topic, topic, 4)
    targets.wait_for_offset(topic, topic, 4)
    assert "at long intervals" in targets.refusal("mirror", "promote", topic)

    former = targets.controller()
    former.crash()
    eventually(lambda: targets.controller() is not former, what="another controller")
    targets.wait_for(topic, "copying")
    targets.wait_for_offset(topic, topic, 4)
    refusal = targets.refusal("mirror", "promote", topic)
    assert "at long intervals" in refusal
    targets.run(*shlex.split(re.search(r"cordwood (mirror sync .*'),", refusal)[1]))
    targets.run("mirror", "promote", topic)


@pytest.mark.parametrize("count", [1, 3], ids=["standalone", "cluster"])
def test_groups_keep_their_offsets_when_a_topic_is_copied_again(source, make_side, count):
    target = make_side(Cordwood, count, defining(source.kafka))
    topic = mirror(source, target)
    follower, local = f"{topic}.follower", unused("group")
    source.commit(follower, topic, 3)
    target.run("mirror", "sync")
    target.commit(topic, topic, 16)
    target.commit(local, topic, 5)
    target.pause(topic)
    target.run("topic", "delete", topic, "--yes")
    target.restart()
    source.commit(follower, topic, 4)
    eventually(lambda: not target.attempt("mirror", "resume", "old").returncode)
    wait_for_position(target, follower, 4, 4, "follows")
    assert positions(target)[topic] == (2, 16, "unconfirmed")
    assert [target.committed(group, topic).offset for group in (topic, local)] == [16, 5]


def test_an_unrelated_topic_inherits_no_offsets(source, target):
    topic = mirror(source, target)
    target.wait_for_offset(topic, topic, 2)
    target.commit(topic, topic, 16)
    target.pause(topic)
    target.run("topic", "delete", topic, "--yes")
    target.topic(name=topic)
    assert target.committed(topic, topic).offset < 0
    target.restart()
    assert target.committed(topic, topic).offset < 0


def moved(queue, target):
    """The same queue, as its clients see it at the mirror."""
    there = copy.copy(queue)
    there.servers = [target.first]
    with Wire(target.first) as wire:
        there.id = uuid.UUID(bytes=topic_id(wire, queue.name))
    return there


@pytest.fixture
def queue(make_side):
    """A server and its share group, which has finished 4 of 10 jobs, and the group's member."""
    old = make_side(Cordwood, 1)
    with Queue([old.first]) as jobs:
        jobs.configure({DELIVERIES: 9, ISOLATION: "read_committed"})
        jobs.produce(10)
        worker = jobs.worker()
        worker.take()
        worker.acknowledge((0, 3, ACCEPT))
        jobs.wait_for_start(4)
        yield old, jobs, worker


def test_a_share_group_keeps_its_start_offsets_and_settings(queue, make_side):
    old, jobs, worker = queue
    target = make_side(Cordwood, 1, defining(old.kafka))
    topic = mirror(old, target, jobs.name)
    wait_for_position(target, topic, 4, 4, "follows")
    assert inventory(target)["groups"][0]["active"]
    jobs.configure({DELIVERIES: 7})
    target.run("mirror", "sync")
    worker.leave()
    target.restart()
    with Wire(target.first) as wire:
        assert jobs.settings.items() <= group_configs(wire, topic)[1].items()

    there = moved(jobs, target)
    worker = there.worker()
    assert worker.take() == first_deliveries(4, 10)
    worker.acknowledge((4, 7, ACCEPT))
    wait_for_position(target, topic, 4, 8, "moved")
    worker.leave()
    copy_again(old, target, topic)
    wait_for_position(target, topic, 4, 8, "unconfirmed")
    target.run("mirror", "sync", "--group", topic, "--keep")
    wait_for_position(target, topic, 4, 8, "moved")
    assert moved(jobs, target).worker().take() == first_deliveries(8, 10)


def test_a_worker_ahead_of_the_mirror_waits(queue, make_side):
    old, jobs, worker = queue
    target = make_side(Cordwood, 1, defining(old.kafka))
    topic = mirror(old, target, jobs.name)
    target.pause(topic)
    jobs.produce(5)
    assert worker.take() == first_deliveries(10, 15)
    worker.acknowledge((4, 11, ACCEPT))
    worker.leave()
    target.run("mirror", "sync")
    worker = moved(jobs, target).worker()
    assert acquired(worker.fetch(wait=0.5)) == {}
    target.run("mirror", "resume", "old")
    assert worker.take() == first_deliveries(12, 15)


def test_a_share_group_is_promoted_once_it_has_left_the_source(queue, make_side):
    old, jobs, worker = queue
    target = make_side(Cordwood, 1, defining(old.kafka))
    topic = mirror(old, target, jobs.name)
    wait_for_position(target, topic, 4, 4, "follows")
    trial = moved(jobs, target).worker()
    trial.take()
    trial.acknowledge((4, 9, ACCEPT))
    trial.leave()
    assert f'share group "{topic}" still consumes' in target.refusal("mirror", "promote", topic)
    worker.acknowledge((4, 5, ACCEPT), (8, 8, ACCEPT))
    worker.leave()
    wait_for_position(target, topic, 6, 10, "conflict")
    target.run("mirror", "sync", "--group", topic, "--overwrite")
    [warning] = target.json("mirror", "promote", topic)["warnings"]
    assert "delivered again" in warning
    assert moved(jobs, target).worker().take() == first_deliveries(6, 10)


def commit_without_group(wire, topic, offset):
    kind = OffsetCommitRequest.OffsetCommitRequestTopic
    row = kind.OffsetCommitRequestPartition(
        partition_index=0, committed_offset=offset, committed_metadata="")
    response = wire.ask(OffsetCommitRequest(
        version=5, group_id="", generation_id_or_member_epoch=-1, member_id="",
        topics=[kind(name=topic, partitions=[row])]))
    return response.topics[0].partitions[0].error_code


def test_a_group_with_an_empty_id_is_carried_over(make_side):
    old = make_side(Source, 1)
    target = make_side(Cordwood, 1, defining(old.kafka))
    topic = old.topic()
    old.write(topic, texts(5))
    # This starts the coordinators.
    old.committed(topic, topic)
    with Wire(old.first) as wire:
        eventually(lambda: commit_without_group(wire, topic, 3) == NONE)
    target.add(topic, "*")
    target.catch_up(old, topic)
    target.run("mirror", "promote", topic)
    assert positions(target) == {"": (3, 3, "follows")}


def test_the_dry_run_names_users_quotas_rules_and_schemas(make_side):
    old = make_side(Cordwood, 1)
    target = make_side(Cordwood, 1, defining(old.kafka))
    topic = old.topic()
    old.topic(name="_schemas")

    def items():
        plan = target.json("mirror", "add", "old", "--topics", topic, "--dry-run")
        return {item["kind"]: item["carried_over"] for item in plan["inventory"]["items"]}

    def prepare(side):
        side.run("user", "add", "ann", text="a long password")
        side.run("quota", "set", "--user", "ann", "--write", "1MiB")
        side.run("acl", "deny", "ann", "read", "--topic", topic)
    prepare(old)
    old.run("acl", "mode", "watch")
    assert items() == {"schema": False, "rule": False, "user": False, "quota": False}
    report = target.run("mirror", "add", "old", "--topics", topic, "--dry-run")
    assert 'user "ann" is missing' in report and "producer_byte_rate=1048576" in report
    prepare(target)
    assert "not enforced here" in target.run("mirror", "add", "old", "--topics", topic, "--dry-run")
    target.run("acl", "allow", "ANONYMOUS", "all", "--cluster", "--topic", "*")
    target.run("acl", "mode", "enforce")
    assert "not enforced" not in target.run("mirror", "add", "old", "--topics", topic, "--dry-run")
    assert items() == {"schema": False, "rule": True, "user": True, "quota": True}
