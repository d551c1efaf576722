# SPDX-License-Identifier: Apache-2.0
"""The dead letters of share groups (KIP-1191) on one server."""

import pytest
from kafka.record.default_records import DefaultRecordBatchBuilder
from kio.schema.errors import ErrorCode

from batches import CODECS, batch
from kafka_fixtures import server  # noqa: F401
from kafka_wire import NONE
from memory import MIB
from server import eventually
from share_wire import (
    ACCEPT, COPY, DELIVERIES, ENABLE, EXHAUSTED, IN_FLIGHT, LOCK, REJECT, REJECTED, RELEASE,
    TARGET, Queue, Worker, acquired, first_deliveries, holding)


@pytest.fixture
def queue(server):
    with Queue([server]) as queue:
        yield queue


def test_dead_letters_name_their_records(server):
    with Queue([server], partitions=2) as queue:
        queue.add_target()
        queue.configure({COPY: None, DELIVERIES: 2})
        queue.produce(3, partition=1)
        worker = queue.worker()
        worker.partitions = [1]
        assert worker.take() == first_deliveries(3)
        worker.acknowledge((0, 2, ACCEPT, REJECT, RELEASE))
        queue.configure({LOCK: 1000})
        assert worker.take() == {2: 2}
        queue.wait_for_start(3)
        common = {"key": None, "value": None, "topic": queue.name, "partition": "1",
                  "group": queue.name}
        assert queue.letters() == [
            {**common, "offset": "1", "delivery.count": "1", "message": REJECTED},
            {**common, "offset": "2", "delivery.count": "2", "message": EXHAUSTED}]


@pytest.mark.parametrize("codec", CODECS)
def test_dead_letters_copy_key_and_value(queue, codec):
    queue.add_target()
    records = [(b"a", b"1" * 500), (b"b", b"2" * 500), (None, b""), (b"d", b"4"), (b"e", None)]
    builder = DefaultRecordBatchBuilder(2, CODECS[codec], False, -1, -1, -1, MIB)
    for offset, (key, value) in enumerate(records):
        builder.append(offset, None, key, value, [("origin", b"shop")])
    encoded = bytes(builder.build())
    assert encoded[22] & 7 == CODECS[codec]
    queue.append(encoded)
    worker = queue.worker()
    assert worker.take() == first_deliveries(5)
    worker.acknowledge((0, 4, ACCEPT, REJECT, REJECT, ACCEPT, REJECT))
    queue.wait_for_start(5)
    assert [(letter["key"], letter["value"], letter["message"]) for letter in queue.letters()] == [
        (*records[offset], REJECTED) for offset in (1, 2, 4)]


def test_dead_letters_copy_a_record_of_a_batch_that_decompresses_to_much(make_server):
    with Queue([make_server({"memory.limit": "256MiB"})]) as queue:
        queue.add_target()
        queue.append(batch([bytes(4 * MIB), b"small"], codec="gzip"))
        worker = queue.worker()
        assert worker.take() == first_deliveries(2)
        worker.acknowledge((0, 1, ACCEPT, REJECT))
        queue.wait_for_start(2)
        assert [letter["value"] for letter in queue.letters()] == [b"small"]


def test_expired_and_large_records_are_not_copied(queue):
    queue.add_target({"max.message.bytes": "2000"})
    # The last values fit into the target only one at a time.
    values = [b"expired", b"x" * 2000, b"a" * 1000, b"b" * 1000, b"c" * 1000]
    queue.append(batch(values, "gzip"))
    worker = queue.worker()
    assert worker.take() == first_deliveries(5)
    queue.command("topic", "trim", queue.name, "--before", 1, "--yes")
    worker.acknowledge((0, 4, REJECT))
    queue.wait_for_start(5)
    letters = queue.letters()
    assert [letter["value"] for letter in letters] == [None, None, *values[2:]]
    assert "has expired" in letters[0]["message"] and "is too large" in letters[1]["message"]


@pytest.mark.parametrize("fault", ["disabled", "deleted", "unwritable"])
def test_dead_letters_wait_for_a_repair_of_their_topic(queue, fault):
    def set_policy(policy):
        queue.command("topic", "config", queue.target, "--set", f"cleanup.policy={policy}")

    damage, repair = {
        "disabled": (lambda: queue.enable_target(False), lambda: queue.enable_target(True)),
        "deleted": (lambda: queue.command("topic", "delete", queue.target, "--yes"),
                    lambda: queue.create(queue.target, settings={ENABLE: "true"})),
        "unwritable": (lambda: set_policy("compact"), lambda: set_policy("delete"))}[fault]
    queue.add_target()
    queue.configure({IN_FLIGHT: 2})
    damage()
    worker = holding(queue, 2)
    worker.acknowledge((0, 1, REJECT))
    queue.produce(1)
    eventually(queue.is_blocked)
    assert not acquired(worker.fetch())
    repair()
    assert worker.take() == {2: 1}
    assert [letter["value"] for letter in queue.letters()] == [b"0", b"1"]
    eventually(lambda: not queue.is_blocked())


@pytest.mark.parametrize("setting", [
    {"cleanup.policy": "delete,compact"}, {"confluent.value.schema.validation": "true"}], ids=str)
def test_a_topic_that_refuses_some_records_takes_no_dead_letters(queue, setting):
    queue.create(queue.target, settings={ENABLE: "true", **setting})
    assert queue.try_configure({TARGET: queue.target}) == ErrorCode.invalid_config


@pytest.mark.parametrize("remedy", ["setting", "reset", "deletion"])
def test_pending_dead_letters_can_be_discarded(queue, remedy):
    queue.add_target()
    queue.enable_target(False)
    worker = holding(queue, 2)
    worker.acknowledge((0, 1, REJECT), epoch=-1)
    worker.leave()
    eventually(queue.is_blocked)
    if remedy == "setting":
        queue.configure({TARGET: None})
    elif remedy == "reset":
        assert queue.reset(2) == NONE
    else:
        assert queue.delete_offsets() == NONE
    eventually(lambda: not queue.is_blocked())
    queue.enable_target(True)
    if remedy == "deletion":
        assert queue.worker().take() == first_deliveries(2)
    else:
        queue.worker().expect_only_new_records()
        queue.wait_for_start(3)
    assert queue.letters() == []


def test_a_rejected_dead_letter_gets_no_dead_letter(queue):
    worker = Worker(queue)
    worker.topic_id = queue.create(queue.target, settings={ENABLE: "true"})
    queue.configure({TARGET: queue.target})
    holding(queue, 1).acknowledge((0, 0, REJECT))
    assert worker.join(queue.target).take() == {0: 1}
    worker.acknowledge((0, 0, REJECT))
    eventually(lambda: queue.progress() == [(1, 0), (1, 0)])
    assert len(queue.letters()) == 1


def test_the_prefix_of_dead_letter_topics_is_a_server_setting(make_server):
    with Queue([make_server({"kafka.groups.dead_letter_prefix": "failed-"})]) as queue:
        queue.create(queue.target, settings={ENABLE: "true"})
        assert queue.try_configure({TARGET: queue.target}) == ErrorCode.invalid_config
        queue.target = "failed-jobs"
        queue.add_target()
        holding(queue, 1).acknowledge((0, 0, REJECT))
        eventually(queue.letters)
