# SPDX-License-Identifier: Apache-2.0
"""Share groups (KIP-932) on one server, request by request."""

import random
import socket
import time
import uuid

import pytest
from kafka.protocol.admin import ListGroupsRequest
from kio.schema.errors import ErrorCode

from batches import batch, read_batches
from consumer_wire import RawGroup, RawMember, replace_group_configs
from kafka_fixtures import server  # noqa: F401
from kafka_wire import NONE, SECONDS, Wire, api_versions
from launcher import new_addresses
from logins import ALICE, SASL, Site
from memory import MIB, limited, metric, wait_until_released
from server import eventually
from share_wire import (
    ACCEPT, ALTER_OFFSETS, BACKOFF, COPY, DELIVERIES, ENABLE, GAP, HEARTBEAT, HOUR,
    IN_FLIGHT, ISOLATION, LOCK, REJECT, RELEASE, RENEW, SESSION, START, TARGET, Queue,
    Worker, acquired, error, first_deliveries, holding, rows, send)
from test_kafka_versions import join as classic_join
from transaction_wire import Transactor


@pytest.fixture
def queue(server):
    with Queue([server]) as queue:
        yield queue


# Members

def test_every_partition_has_a_member_and_every_member_a_partition(server):
    def is_assigned():
        shares = [worker.beat() for worker in workers]
        described = {member.member_id: {
            number for topic in member.assignment.topic_partitions for number in topic.partitions}
            for member in queue.describe().members}
        return (all(shares) and set().union(*shares) == {0, 1, 2}
                and described == {worker.name: worker.assigned for worker in workers})

    with Queue([server], partitions=3) as queue:
        workers = [Worker(queue) for _ in range(5)]
        for worker in workers:
            worker.beat([queue.name])
        for count in (3, 2):
            eventually(lambda: is_assigned() and queue.describe().group_state == "Stable")
            for _ in range(count):
                workers.pop().leave()
        assert queue.describe().group_state == "Empty"


def test_invalid_heartbeats_are_rejected(queue):
    assert queue.describe().error_code == ErrorCode.group_id_not_found
    worker = queue.worker()
    for member, epoch, topics, code in [
            ("", 0, [queue.name], ErrorCode.invalid_request),
            ("new", 0, None, ErrorCode.invalid_request),
            (worker.name, -2, None, ErrorCode.invalid_request),
            ("new", 5, None, ErrorCode.unknown_member_id),
            (worker.name, 99, None, ErrorCode.fenced_member_epoch)]:
        assert queue.heartbeat(member, epoch, topics).error_code == code, (member, epoch)


def test_a_silent_member_is_removed(queue):
    queue.configure({SESSION: 1000})
    assert queue.heartbeat("silent", topics=[queue.name]).error_code == NONE
    eventually(lambda: queue.describe().group_state == "Empty")


def test_a_share_group_keeps_its_type_until_it_is_deleted(server, queue):
    wire = queue.enter_context(Wire(server))
    consumer = RawMember(RawGroup(queue.name, [wire]), "consumer")
    classic = classic_join(3, queue.name)
    classic.group_id = queue.name

    def expect_share_group():
        assert {consumer.send(topics=[queue.name], timeout=1000, owned=[]).error_code,
                consumer.group.describe().error_code,
                RawMember(consumer.group, "").commit(queue.name, 0, -1),
                } == {ErrorCode.group_id_not_found}
        assert wire.ask(classic).error_code == ErrorCode.inconsistent_group_protocol
        listed = wire.ask(ListGroupsRequest(version=5, states_filter=[], types_filter=["share"]))
        assert (queue.name, "share") in [(row.group_id, row.group_type) for row in listed.groups]

    worker = holding(queue, 1)
    expect_share_group()
    worker.leave()
    assert queue.delete_offsets() == NONE
    expect_share_group()
    queue.command("group", "delete", queue.name, "--yes")
    consumer.join(topics=[queue.name])


@pytest.mark.parametrize("content", ["member", "offset"])
def test_a_consumer_group_does_not_become_a_share_group(server, queue, content):
    group = RawGroup(queue.name, [queue.enter_context(Wire(server))])
    queue.produce(1)
    if content == "member":
        RawMember(group, "consumer").join(topics=[queue.name])
    else:
        assert RawMember(group, "").commit(queue.name, 0, -1) == NONE
    assert {queue.heartbeat("worker", topics=[queue.name]).error_code, queue.describe().error_code,
            queue.reset(0), queue.delete_offsets()} == {ErrorCode.group_id_not_found}
    assert not acquired(Worker(queue).fetch())


# Sessions and acknowledgements

@pytest.mark.parametrize("version", [1, 2])
def test_only_released_records_are_delivered_again(queue, version):
    worker = holding(queue, 5, version=version)
    worker.acknowledge((0, 3, ACCEPT, RELEASE, REJECT, GAP))
    response = worker.fetch((4, 4, RELEASE), wait=SECONDS)
    assert (error(response), acquired(response)) == (NONE, {1: 2, 4: 2})
    assert response.acquisition_lock_timeout.total_seconds() * 1000 == HOUR
    assert (4, None, b"4", []) in read_batches(rows(response)[0].records)
    worker.acknowledge((1, 1, ACCEPT), (4, 4, ACCEPT))
    assert queue.progress() == [(5, 0)]
    worker.expect_only_new_records()


def test_session_epochs(queue):
    worker = queue.worker()
    assert error(worker.fetch(epoch=1)) == ErrorCode.share_session_not_found
    assert worker.try_acknowledge(epoch=-1) == ErrorCode.share_session_not_found
    assert worker.try_acknowledge(epoch=0) == ErrorCode.invalid_share_session_epoch
    assert error(worker.fetch((0, 0, ACCEPT), epoch=0)) == ErrorCode.invalid_request
    for fields in ({"member_id": None}, {"group_id": None}, {"member_id": "m" * 2000},
                   {"share_acquire_mode": 2}, {"is_renew_ack": True}):
        assert error(worker.fetch(epoch=0, **fields)) == ErrorCode.invalid_request, fields

    queue.produce(2)
    assert worker.take() == first_deliveries(2)
    worker.acknowledge()
    for epoch in (worker.epoch - 1, worker.epoch + 1, -2):
        code = worker.try_acknowledge((0, 1, ACCEPT), epoch=epoch)
        assert code == ErrorCode.invalid_share_session_epoch
    # The closing request applies its acknowledgements, and releases the other records.
    worker.acknowledge((0, 0, ACCEPT), epoch=-1)
    assert error(worker.fetch()) == ErrorCode.share_session_not_found
    for count in (2, 3):
        worker.epoch = 0
        assert worker.take() == {1: count}


def test_a_session_keeps_its_partitions_until_they_are_forgotten(queue):
    worker = holding(queue, 1)
    queue.produce(1)
    assert worker.take(topics=[]) == {1: 1}
    queue.produce(1)
    forgotten = [{"topic_id": queue.id, "partitions": [0]}]
    assert not acquired(worker.fetch(topics=[], forgotten_topics_data=forgotten))
    worker.acknowledge((0, 0, ACCEPT), epoch=-1)
    assert queue.worker().take() == {1: 2, 2: 1}


def test_unknown_partitions_do_not_affect_the_others(queue):
    worker, stranger = holding(queue, 1), Worker(queue)
    worker.partitions, stranger.topic_id = [-1, 0, 1], uuid.uuid4()
    unknown = ErrorCode.unknown_topic_or_partition
    assert [row.error_code for row in rows(worker.fetch())] == [unknown, NONE, unknown]
    assert error(stranger.fetch()) == ErrorCode.unknown_topic_id
    queue.produce(1)
    assert worker.take() == {1: 1}


def test_invalid_acknowledgements_change_nothing(queue):
    worker, other = holding(queue, 4), queue.worker()
    for invalid in [(0, 1, ACCEPT), (-1, 1, ACCEPT), (2, 1, ACCEPT), (1, 3, ACCEPT, ACCEPT), (1, 1),
                    (1, 1, 5), (1, 1, -1), (1, 1, RENEW), (1, 2**63 - 1, ACCEPT)]:
        assert worker.try_acknowledge((0, 0, ACCEPT), invalid) == ErrorCode.invalid_request, invalid
    for unheld in [(3, 4, ACCEPT), (9, 9, REJECT), (1, 2**63 - 2, RELEASE)]:
        assert worker.try_acknowledge((0, 0, ACCEPT), unheld) == ErrorCode.invalid_record_state
    assert not acquired(other.fetch())
    assert other.try_acknowledge((0, 3, ACCEPT)) == ErrorCode.invalid_record_state
    other.try_acknowledge((0, 2**62, GAP))

    worker.acknowledge((0, 3, ACCEPT))
    assert worker.try_acknowledge((0, 3, RELEASE)) == ErrorCode.invalid_record_state
    worker.expect_only_new_records()


def test_the_record_limit_is_exact_on_request(queue):
    for _ in range(3):
        queue.produce(10)
    first, second = queue.worker(), queue.worker()
    assert first.take(max_records=3, share_acquire_mode=1) == first_deliveries(3)
    assert second.take(max_records=9, share_acquire_mode=1) == first_deliveries(3, 12)
    assert first.take(max_records=1) == first_deliveries(12, 20)
    assert first.take(max_bytes=1) == first_deliveries(20, 30)
    second.acknowledge((3, 11, RELEASE))
    assert first.take(max_records=2, share_acquire_mode=1) == {3: 2, 4: 2}


def sent_batches(response):
    return b"".join(bytes(row.records or b"") for row in rows(response))


def work_off(queue, failures):
    """Releases each record some times, and then accepts it; returns the responses with records."""
    worker, responses = queue.worker(), []
    while not responses or not queue.is_drained():
        response = worker.fetch(wait=SECONDS)
        assert acquired(response), error(response)
        responses.append(response)
        worker.acknowledge(*((offset, offset, RELEASE if count <= failures else ACCEPT)
                             for offset, count in acquired(response).items()))
    return responses


def test_one_retry_of_a_batch_takes_one_more_poll(queue):
    queue.configure({DELIVERIES: 3})
    jobs = batch([bytes(1000)] * 900)
    queue.append(jobs)
    responses = work_off(queue, failures=1)
    assert [len(sent_batches(response)) for response in responses] == [len(jobs)] * 2


@pytest.mark.parametrize(("codec", "padding"), [("none", 0), ("gzip", 0), ("gzip", 3 * MIB)])
def test_a_last_delivery_has_only_its_record(queue, codec, padding):
    """With the padding, the batch is too large to be opened on the share thread."""
    queue.configure({DELIVERIES: 3})
    values = [random.Random(number).randbytes(1000) for number in range(10)] + [bytes(padding)]
    queue.append(batch(values, codec))
    responses = work_off(queue, failures=2)
    assert [len(acquired(response)) for response in responses] == [11, 11] + [1] * 11
    for offset, response in enumerate(responses[2:12]):
        assert list(read_batches(sent_batches(response))) == [(offset, None, values[offset], [])]
        assert len(sent_batches(response)) < 1100


def test_only_unfinished_records_count_as_in_flight(queue):
    queue.configure({IN_FLIGHT: 3})
    worker = holding(queue, 1)
    queue.produce(6)
    for offset in (1, 3, 5):
        assert worker.take() == first_deliveries(offset, offset + 2)
        assert not acquired(worker.fetch())
        worker.acknowledge((offset, offset + 1, ACCEPT))
    assert queue.progress() == [(0, 1)]


# Locks and backoff

@pytest.mark.parametrize("is_fetching", [False, True], ids=["idle", "fetching"])
def test_a_closed_connection_releases_its_records(queue, is_fetching):
    worker, other = holding(queue, 2), queue.worker()
    if is_fetching:
        worker.begin_fetch(wait=3600)
    worker.wire.socket.close()
    assert other.take() == {0: 2, 1: 2}


def test_an_acknowledgement_fails_after_the_lock_has_moved(queue):
    queue.configure({LOCK: 1000})
    slow, other = holding(queue, 1), queue.worker()
    queue.configure({LOCK: HOUR})
    assert other.take() == {0: 2}
    for kind in (ACCEPT, RELEASE, REJECT, RENEW):
        code = slow.try_acknowledge((0, 0, kind), is_renew_ack=kind == RENEW)
        assert code == ErrorCode.invalid_record_state
    other.acknowledge((0, 0, ACCEPT))


def test_a_renewed_lock_holds(server):
    # On a busy machine, a short lock may end before its renewal.
    for duration in (1000, 5000, 30_000):
        with Queue([server]) as queue:
            queue.configure({LOCK: duration})
            worker = holding(queue, 3)
            queue.configure({LOCK: HOUR})
            if (worker.try_acknowledge((0, 0, RENEW), is_renew_ack=True)
                    or error(worker.fetch((1, 1, RENEW), is_renew_ack=True, max_records=0))):
                continue
            assert queue.worker().take() == {2: 2}
            queue.configure({"share.renew.acknowledge.enable": "false"})
            code = worker.try_acknowledge((0, 0, RENEW), is_renew_ack=True)
            assert code == ErrorCode.invalid_record_state
            worker.acknowledge((0, 1, ACCEPT))
            return
    pytest.fail("no renewal succeeded")


def test_locks_outlast_the_idle_timeout(make_server):
    server = make_server({"limits.connection.idle": "2s"})
    with Queue([server]) as queue:
        worker = holding(queue, 1)
        with Wire(server) as later:
            later.ask(api_versions())
            assert later.socket.recv(1) == b""
        worker.acknowledge((0, 0, ACCEPT))


def test_a_quota_delays_records_and_no_acknowledgement(make_server):
    server = make_server({})
    server.command("quota", "set", "--client-id", "*", "--read", "1KB")
    with Queue([server]) as queue:
        queue.append(batch([bytes(100_000)]))
        worker = queue.worker()
        response = worker.fetch(wait=SECONDS)
        assert acquired(response) == {0: 1} and not response.throttle_time
        queue.produce(1)
        response = worker.fetch((0, 0, ACCEPT), wait=1)
        assert error(response) == NONE and not acquired(response)
        server.command("quota", "remove", "--client-id", "*")
        assert worker.take() == {1: 1}


def test_other_records_pass_one_in_backoff(queue):
    queue.configure({BACKOFF: HOUR, "share.retry.backoff.max.ms": HOUR})
    worker = holding(queue, 1)
    worker.acknowledge((0, 0, RELEASE))
    worker.expect_only_new_records()
    assert queue.progress() == [(0, 1)]


def test_the_backoff_has_a_maximum(queue):
    # Without it, the last delivery would come after more than an hour.
    queue.configure({BACKOFF: 10, "share.retry.backoff.max.ms": 20, DELIVERIES: 20})
    worker = holding(queue, 1)
    for count in range(2, 21):
        worker.acknowledge((0, 0, RELEASE))
        assert worker.take() == {0: count}


# Start offsets

@pytest.mark.parametrize(("setting", "start"), [
    (None, 3), ("earliest", 0), ("by_duration:P1DT12H", 1), ("by_duration:PT2H", 2),
    ("by_duration:PT0.5S", 3)])
def test_the_first_start_offset(queue, setting, start):
    queue.configure({START: setting})
    for hours in (48, 24, 1):
        queue.append(batch([b"old"], timestamp=int(time.time() * 1000) - hours * HOUR))
    worker = queue.worker()
    receive = worker.begin_fetch()
    queue.wait_for_start(start)
    queue.produce(1)
    assert min(acquired(receive()) or worker.take()) == start


@pytest.mark.parametrize("has_members", [True, False])
def test_an_added_partition_starts_at_its_first_record(queue, has_members):
    queue.configure({START: "latest"})
    queue.produce(1)
    worker = queue.worker()
    eventually(lambda: not acquired(worker.fetch()) and queue.progress() == [(1, 0)])
    if not has_members:
        worker.leave()
    queue.command("topic", "add-partitions", queue.name, "--total", 2)
    queue.produce(3, partition=1)
    if not has_members:
        worker = queue.worker()
    eventually(lambda: 1 in worker.beat())
    worker.partitions = [1]
    worker.fetch(max_records=1, share_acquire_mode=1)
    eventually(lambda: len(queue.progress()) == 2)
    assert queue.progress() == [(1, 0), (0, 3)]


def test_invalid_settings_are_rejected(queue):
    queue.create(f"{queue.name}-failed", settings={ENABLE: "true"})
    queue.create(queue.target)
    for changes in [
            {START: "none"}, {START: "by_duration:P1M"}, {START: "by_duration:-PT1H"}, {LOCK: 999},
            {START: f"by_duration:P{2**63 - 1}D"}, {DELIVERIES: 0}, {IN_FLIGHT: 10_001},
            {BACKOFF: -1}, {ISOLATION: "serial"}, {COPY: "yes"}, {TARGET: "dlq.missing"},
            {TARGET: queue.target}, {TARGET: f"{queue.name}-failed"},
            {SESSION: 1000, "share.heartbeat.interval.ms": 2000}]:
        assert queue.try_configure(changes) == ErrorCode.invalid_config, changes


def test_offsets_are_described_altered_and_deleted(queue):
    queue.produce(5)
    assert queue.progress() == [] and queue.delete_offsets() == ErrorCode.group_id_not_found
    assert queue.reset(2) == NONE
    assert queue.reset(-1) == ErrorCode.invalid_request
    assert {queue.reset(0, partition=1), queue.reset(0, topic="missing"),
            queue.delete_offsets("missing")} == {ErrorCode.unknown_topic_or_partition}
    [topic] = queue.describe_offsets([{"topic_name": queue.name, "partitions": [0, 1]}], 0).topics
    assert (topic.topic_id, [row.start_offset for row in topic.partitions]) == (queue.id, [2, -1])

    worker = queue.worker()
    assert worker.take() == first_deliveries(2, 5)
    worker.acknowledge((2, 4, ACCEPT, RELEASE, ACCEPT))
    assert queue.reset(0) == queue.delete_offsets() == ErrorCode.non_empty_group
    assert queue.progress() == [(3, 1)]
    worker.leave()
    assert queue.delete_offsets() == NONE and queue.progress() == []
    assert queue.worker().take() == first_deliveries(5)


@pytest.mark.parametrize("change", ["reset", "deletion"])
def test_an_idle_leader_learns_of_a_new_state(queue, change):
    # The open session keeps the former state loaded.
    former = holding(queue, 3)
    former.acknowledge((0, 1, ACCEPT))
    former.leave()
    if change == "reset":
        assert queue.reset(0) == NONE
    else:
        queue.command("group", "delete", queue.name, "--yes")
        queue.configure({})
    assert queue.worker().take() == first_deliveries(3)
    assert former.try_acknowledge((2, 2, ACCEPT)) == ErrorCode.invalid_record_state


@pytest.mark.parametrize(("isolation", "offsets"), [
    ("read_uncommitted", [0, 2, 4]), ("read_committed", [2])])
def test_transactions(server, queue, isolation, offsets):
    queue.configure({ISOLATION: isolation})
    producer = Transactor.started(queue.enter_context(Wire(server)), queue.name)
    for commits, state in ((False, "CompleteAbort"), (True, "CompleteCommit")):
        producer.write(queue.name, b"ended")
        assert producer.end(commits) == NONE
        producer.wait_for(state)
    producer.write(queue.name, b"open")
    worker = queue.worker()
    assert list(worker.take()) == offsets
    assert not acquired(worker.fetch(*((offset, offset, ACCEPT) for offset in offsets)))
    assert producer.end(False) == NONE
    producer.wait_for("CompleteAbort")
    worker.expect_only_new_records()
    assert queue.progress() == [(7, 0)]


def test_the_log_start_passes_records_in_flight(queue):
    worker = holding(queue, 2)
    worker.acknowledge((0, 0, RELEASE))
    queue.produce(4)
    queue.command("topic", "trim", queue.name, "--before", 4, "--yes")
    assert worker.take() == first_deliveries(4, 6)
    worker.acknowledge((1, 1, RELEASE), (4, 5, ACCEPT))
    worker.expect_only_new_records()
    queue.wait_for_start(7)


@pytest.mark.parametrize("end", ["stop", "kill", "founding"])
def test_the_state_survives_a_restart(make_server, end):
    server = make_server()
    with Queue([server]) as queue:
        queue.add_target()
        queue.enable_target(False)
        former = holding(queue, 5)
        former.acknowledge((0, 3, ACCEPT, RELEASE, REJECT, ACCEPT))
        if end == "stop":
            assert server.stop() == 0
        server.kill()
        server.settings = new_addresses() if end == "founding" else {}
        server.start()

        queue.enable_target(True)
        assert [letter["value"] for letter in eventually(queue.letters)] == [b"2"]
        assert former.beat() == {0}
        # A delivery that the server has ended does not count.
        assert queue.worker().take() == {1: 2, 4: 1}


# Access rules

@pytest.fixture
def site(binary, tmp_path):
    with Site(binary, tmp_path, SASL) as site:
        yield site


@pytest.fixture
def guarded(site):
    """A queue with one record, whose client has no rights."""
    def connect(server):
        wire = Wire(server)
        wire.socket.close()
        wire.socket = site.kafka(server, ALICE)
        return wire

    with Queue(site.servers, connect=connect) as queue:
        queue.create(queue.target, settings={ENABLE: "true"})
        queue.produce(1)
        site.set_mode("enforce")
        yield queue


def test_each_request_needs_its_rights(site, guarded):
    def allow(operation, kind, name=guarded.name):
        site.run("acl", "allow", "alice", operation, f"--{kind}", name)

    queue, worker = guarded, Worker(guarded)
    no_group, no_topic = ErrorCode.group_authorization_failed, ErrorCode.topic_authorization_failed
    assert queue.describe().error_code == queue.describe_offsets().error_code == no_group
    allow("describe", "group")
    assert {queue.heartbeat("a", topics=[queue.name]).error_code, worker.try_acknowledge(epoch=1),
            error(worker.fetch(epoch=0)), queue.reset(0)} == {no_group}

    allow("read", "group")
    assert queue.delete_offsets() == queue.try_configure({}) == no_group
    [topic] = queue.describe_offsets([{"topic_name": queue.name, "partitions": [0]}]).topics
    assert topic.partitions[0].error_code == no_topic
    assert queue.heartbeat("a", topics=[queue.name]).error_code == no_topic

    allow("describe", "topic")
    allow("delete", "group")
    assert error(worker.join().fetch()) == no_topic
    worker.leave()
    assert queue.reset(1) == queue.delete_offsets() == no_topic
    allow("read", "topic")
    assert queue.worker().take() == {0: 1}

    allow("alter-configs", "group")
    assert queue.try_configure({TARGET: queue.target}) in (no_group, no_topic)
    allow("write", "topic", queue.target)
    queue.configure({TARGET: queue.target})

    site.run("acl", "deny", "alice", "describe", "--topic", queue.name)
    assert queue.describe().error_code == no_topic and queue.progress() == []


@pytest.mark.parametrize("kind", ["group", "topic"])
def test_a_waiting_fetch_gets_no_records_after_a_revocation(site, guarded, kind):
    queue = guarded
    site.run("acl", "allow", "alice", "all", "--topic", queue.name, "--group", queue.name)
    queue.produce(1)
    worker = queue.worker()
    assert worker.take() == first_deliveries(2)
    receive = worker.begin_fetch((0, 0, ACCEPT))
    queue.wait_for_start(1)
    site.run("acl", "deny", "alice", "read", f"--{kind}", queue.name)
    queue.produce(1)
    response = receive()
    assert not acquired(response) and not any(row.records for row in rows(response))
    assert worker.try_acknowledge((1, 1, ACCEPT)).name == f"{kind}_authorization_failed"
    assert queue.progress() == [(1, 2)]


# Feature level and memory

@pytest.mark.parametrize("has_cluster", [False, True], ids=["standalone", "cluster"])
def test_share_groups_need_feature_level_12(make_server, has_cluster):
    def feature(wire):
        return [row.max_version_level for row in wire.ask(api_versions()).finalized_features
                if row.name == "share.version"]

    def marks():
        return (server.data / "store.id").read_text().split()[2:]

    settings = new_addresses() if has_cluster else {}
    server = make_server({**settings, "cluster.feature_level_max": 11})
    server.command("topic", "create", "orders")
    with pytest.raises(AssertionError, match="feature level 12"):
        server.command("topic", "create", "dlq.orders", "--set", f"{ENABLE}=true")
    with Wire(server) as wire:
        group = RawGroup("early", [wire])
        joined = group.ask(lambda wire: send(
            wire, HEARTBEAT, 1, group_id="early", member_id="a", member_epoch=0,
            subscribed_topic_names=["orders"])())
        reset = group.ask(lambda wire: send(wire, ALTER_OFFSETS, 0, group_id="early", topics=[
            {"topic_name": "orders", "partitions": [{"partition_index": 0, "start_offset": 0}]}])())
        assert joined.error_code == reset.error_code == ErrorCode.unsupported_version
        assert "feature level 12" in joined.error_message
        assert replace_group_configs(wire, "early", {START: "earliest"}) == ErrorCode.invalid_config
        # This resets the settings of share groups too, which must not need their level.
        assert replace_group_configs(wire, "early", {"consumer.session.timeout.ms": "9000"}) == NONE
        assert not feature(wire) and marks() == ["11" if has_cluster else "8"]
    assert server.stop() == 0

    server.settings = settings
    with Wire(server.start()) as wire:
        eventually(lambda: feature(wire) == [2], SECONDS, "the feature level")
    with Queue([server]) as queue:
        holding(queue, 1)
    assert int(marks()[0]) >= 12


def share_bytes(server):
    return metric(server, "cordwood_memory_used_bytes", "memory.share_groups")[0]


def test_a_full_budget_refuses_new_sessions_and_serves_the_others(make_server):
    server = make_server({"memory.share_groups": "1MiB"})
    with Queue([server]) as queue, Queue([server]) as backlog:
        worker, hoarder = holding(queue, 1), Worker(queue)
        backlog.configure({IN_FLIGHT: 10_000})
        stalled = holding(backlog, 1)
        codes = (error(hoarder.fetch(epoch=0, member_id=f"{number:01000}", max_records=0))
                 for number in range(1000))
        assert next(filter(None, codes)) == ErrorCode.share_session_limit_reached
        eventually(lambda: "memory.share_groups" in str(queue.problems()))

        backlog.produce(9000)
        held = stalled.take()
        while more := acquired(stalled.fetch()):
            held |= more
        assert len(held) < 9000 and share_bytes(server) <= MIB
        worker.expect_only_new_records()

        hoarder.wire.socket.close()
        eventually(lambda: "memory.share_groups" not in str(queue.problems()))
        # The records in flight have filled only their own part.
        queue.worker().expect_only_new_records()
        stalled.acknowledge((min(held), max(held), ACCEPT))
        assert min(stalled.take()) == max(held) + 1
        stalled.wire.socket.close()
    eventually(lambda: share_bytes(server) == 0)


def test_clients_that_do_not_read_stay_within_the_memory_limit(binary, tmp_path):
    with limited(binary, tmp_path, 1) as servers:
        with Queue(servers) as queue, Queue(servers) as backlog:
            large = batch([bytes(MIB // 2)])
            for _ in range(600):
                backlog.append(large)
            backlog.worker()
            for stalled in [Worker(backlog) for _ in range(40)]:
                stalled.wire.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
                for _ in range(30):
                    stalled.begin_fetch()
            eventually(lambda: metric(
                servers[0], "cordwood_memory_used_bytes", "memory.responses")[0] > 8 * MIB)
            worker = queue.worker()
            for _ in range(100):
                worker.expect_only_new_records()
        wait_until_released(servers)
        eventually(lambda: share_bytes(servers[0]) == 0)


def test_stalled_share_consumers_stay_within_the_budget_of_responses(make_server):
    server = make_server({"memory.responses": "8MiB"})

    def used():
        return metric(server, "cordwood_memory_used_bytes", "memory.responses")[0]

    with Queue([server]) as queue:
        large = batch([bytes(MIB // 4)])
        for _ in range(300):
            queue.append(large)
        queue.worker()
        for stalled in [Worker(queue) for _ in range(12)]:
            stalled.wire.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            for _ in range(25):
                stalled.begin_fetch(max_records=1)
        eventually(lambda: used() > 8 * MIB or any(metric(server, "cordwood_memory_waiters")),
                   what="that the budget is full")
        assert used() <= 8 * MIB
    wait_until_released([server])
