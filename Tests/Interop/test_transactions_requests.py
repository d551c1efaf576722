# SPDX-License-Identifier: Apache-2.0
"""Single requests of transactions: both protocols, refusals, administration, access and limits."""

import copy

import pytest
from kafka.protocol import admin, sasl

from kafka_fixtures import make_topic, server, topic  # noqa: F401
from kafka_wire import (
    CORRUPT_MESSAGE, INVALID_PRODUCER_EPOCH, INVALID_RECORD, NONE, SECONDS,
    UNKNOWN_TOPIC_OR_PARTITION, Wire, api_versions, batch, fetch, fetched, list_offsets, listed,
    produce, produced)
from logins import PASSWORD, Site
from server import eventually
from transaction_clients import create, read
from transaction_wire import (
    CLUSTER_AUTHORIZATION_FAILED, CONTROL, COORDINATOR_NOT_AVAILABLE, GROUP_AUTHORIZATION_FAILED,
    INVALID_PRODUCER_ID_MAPPING, INVALID_REQUEST, INVALID_TRANSACTION_TIMEOUT, INVALID_TXN_STATE,
    OPERATION_NOT_ATTEMPTED, POLICY_VIOLATION, PRODUCER_FENCED, READ_COMMITTED,
    TOPIC_AUTHORIZATION_FAILED, TRANSACTION_ABORTABLE, TRANSACTIONAL,
    TRANSACTIONAL_ID_AUTHORIZATION_FAILED, TRANSACTIONAL_ID_NOT_FOUND, UNSTABLE_OFFSET_COMMIT,
    Transactor, aborted, describe_producers, ends, fetch_offset, find_coordinator, folder_of,
    list_transactions, settle, write_marker)

ILLEGAL_GENERATION, UNKNOWN_MEMBER_ID, NON_EMPTY_GROUP = 22, 25, 68
TIME = 1_700_000_000_000  # Of the records that `batch` makes.
each_protocol = pytest.mark.parametrize("is_v2", [False, True], ids=["old", "v2"])


@pytest.fixture
def wire(server):
    with Wire(server) as wire:
        yield wire


def features(wire):
    return {row.name: row.max_version_level for row in wire.ask(api_versions()).finalized_features}


def test_version_2_adds_by_itself_and_raises_the_epoch_with_each_end(server, wire, topic):
    assert features(wire)["transaction.version"] == 2
    producer = Transactor.started(wire, topic, is_v2=True)
    number, _ = producer.producer
    assert producer.end(True) == INVALID_TXN_STATE, "a commit of nothing"
    producer.write(topic, b"one")
    assert producer.commit_offset(topic, topic, 1) == NONE
    first, repeated = copy.copy(producer), copy.copy(producer)
    assert (producer.end(True), producer.producer) == (NONE, (number, 1))

    # Requests of the first transaction meet the second.
    producer.write(topic, b"two")
    assert (repeated.end(True), repeated.producer) == (NONE, (number, 1))
    assert first.end(False) == INVALID_TXN_STATE
    assert first.produce(topic, b"late") == INVALID_PRODUCER_EPOCH
    assert first.commit_offset(topic, topic, 9) == INVALID_PRODUCER_EPOCH
    assert producer.describe().transaction_state == "Ongoing"

    assert (producer.end(False), producer.producer) == (NONE, (number, 2))
    assert (producer.end(False), producer.producer) == (NONE, (number, 3)), "an abort of nothing"
    assert first.end(True) == PRODUCER_FENCED
    settle(server, topic)
    assert read(server, topic) == ["one"]
    assert fetch_offset(wire, topic, topic) == (NONE, 1)


def test_the_old_protocol_repeats_an_outcome_and_refuses_the_other(wire, topic):
    producer = Transactor.started(wire, topic)
    for commits in (True, False):
        producer.write(topic, b"one")
        assert [producer.end(outcome) for outcome in (commits, commits, not commits)] == [
            NONE, NONE, INVALID_TXN_STATE]
    Transactor.started(wire, topic)
    assert [wire.ask(producer.end_request(True, version)).error_code for version in (1, 2)] == [
        INVALID_PRODUCER_EPOCH, PRODUCER_FENCED]


def test_partitions_are_added_all_or_none(wire, topic):
    producer = Transactor.started(wire, topic)
    assert producer.add((topic, 0), ("missing", 0), (topic, 1)) == [
        OPERATION_NOT_ATTEMPTED, UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_OR_PARTITION]
    assert producer.describe().transaction_state == "Empty"


def test_only_what_was_added_can_be_written(wire, make_topic):
    added, other = make_topic(), make_topic()
    producer = Transactor.started(wire, added)
    producer.write(added, b"one")
    assert [producer.produce(other, b"x", version=version) for version in (10, 11)] == [
        INVALID_TXN_STATE, TRANSACTION_ABORTABLE]
    assert producer.commit_offset(added, added, 1) == INVALID_TXN_STATE
    assert producer.produce(added, b"outside", attributes=0) == INVALID_TXN_STATE
    assert producer.end(True) == NONE
    producer.wait_for("CompleteCommit")
    assert producer.produce(added, b"late") == INVALID_TXN_STATE
    assert (ends(wire, added), ends(wire, other)) == ((2, 2), (0, 0))


@pytest.mark.parametrize("attributes", [CONTROL, CONTROL | TRANSACTIONAL])
def test_a_client_cannot_write_a_marker(wire, topic, attributes):
    producer = Transactor.started(wire, topic)
    producer.write(topic, b"one")
    assert producer.produce(topic, bytes(6), attributes=attributes) in (
        INVALID_RECORD, CORRUPT_MESSAGE)
    assert ends(wire, topic) == (0, 1)


def test_fetches_and_offsets_end_at_the_last_stable_offset(wire, topic):
    wire.ask(produce(topic, batch([b"before"], timestamp=TIME - 1)))
    producer = Transactor.started(wire, topic)
    producer.write(topic, b"open")
    wire.ask(produce(topic, batch([b"behind"])))
    assert ends(wire, topic) == (1, 3)
    assert [listed(wire.ask(list_offsets(topic, TIME, isolation=isolation))).offset
            for isolation in (READ_COMMITTED, 0)] == [-1, 1]
    for offset, is_empty in enumerate((False, True, True, True)):
        row = fetched(wire.ask(fetch(topic, offset, isolation=READ_COMMITTED)))
        assert (row.error_code, row.last_stable_offset, row.high_watermark) == (NONE, 1, 3)
        assert b"open" not in bytes(row.records) and (not row.records) == is_empty


@pytest.mark.parametrize("commits", [True, False])
def test_a_waiting_fetch_session_wakes_when_the_transaction_ends(server, wire, topic, commits):
    producer = Transactor.started(wire, topic)
    producer.write(topic, b"open")
    with Wire(server) as reader:
        session = reader.ask(fetch(topic, session_epoch=0, isolation=READ_COMMITTED)).session_id
        assert session != 0
        # The wait is longer than the socket's timeout.
        request = fetch(topic, wait=2000 * SECONDS, session=session, session_epoch=1,
                        isolation=READ_COMMITTED)
        request.topics = []
        reader.send(request)
        assert reader.says_nothing(0.2)
        assert producer.end(commits) == NONE
        row = fetched(reader.receive(request))
    assert b"open" in bytes(row.records) and row.last_stable_offset == 2
    assert len(row.aborted_transactions or []) == (not commits)


@each_protocol
def test_a_pending_offset_is_unstable_until_its_transaction_ends(wire, topic, is_v2):
    producer = Transactor.started(wire, topic, is_v2)
    for offset, commits, before in ((5, True, -1), (6, False, 5)):
        assert is_v2 or producer.add_group(topic) == NONE
        assert producer.commit_offset(topic, topic, 9, generation=3, member="gone") in (
            UNKNOWN_MEMBER_ID, ILLEGAL_GENERATION)
        assert producer.commit_offset(topic, topic, offset) == NONE
        assert fetch_offset(wire, topic, topic) == (UNSTABLE_OFFSET_COMMIT, -1000)
        assert fetch_offset(wire, topic, topic, is_stable=False) == (NONE, before)
        deletion = wire.ask(admin.DeleteGroupsRequest(version=2, groups_names=[topic]))
        assert deletion.results[0].error_code == NON_EMPTY_GROUP
        assert producer.end(commits) == NONE
        producer.wait_for("CompleteCommit" if commits else "CompleteAbort")
        assert fetch_offset(wire, topic, topic) == (NONE, 5)


def test_transactions_and_producers_are_described_and_listed(wire, make_topic):
    topic = make_topic(2)
    idle, busy = (Transactor.started(wire, f"{topic}-{name}") for name in ("idle", "busy"))
    wire.ask(produce(topic, batch([b"plain"])))
    for partition in (0, 0, 1):
        busy.write(topic, b"one", partition)
    row = busy.describe()
    assert (row.transaction_state, row.transaction_timeout_ms) == ("Ongoing", 120_000)
    assert (row.producer_id, row.producer_epoch) == busy.producer
    assert row.transaction_start_time_ms > TIME
    assert [(found.topic, found.partitions) for found in row.topics] == [(topic, [0, 1])]
    assert Transactor(wire, "unknown").describe().error_code == TRANSACTIONAL_ID_NOT_FOUND

    def names(**filters):
        rows = list_transactions(wire, **filters).transaction_states
        return {row.transactional_id for row in rows} & {idle.name, busy.name}

    assert names() == {idle.name, busy.name}
    assert names(states=["Ongoing"]) == {busy.name}
    assert names(producers=[idle.producer[0]]) == {idle.name}
    assert names(states=["Ongoing"], producers=[idle.producer[0]]) == set()
    assert eventually(lambda: names(duration=0)) == {busy.name}
    assert names(duration=3_600_000) == set()
    assert list_transactions(wire, ["Dead", "Odd"]).unknown_state_filters == ["Odd"]

    [found] = wire.ask(describe_producers(topic)).topics[0].partitions[0].active_producers
    assert (found.producer_id, found.producer_epoch) == busy.producer
    assert (found.last_sequence, found.current_txn_start_offset) == (1, 1)


def test_a_marker_request_aborts_the_whole_transaction_and_never_commits(server, wire, make_topic):
    topic = make_topic(2)
    producer = Transactor.started(wire, topic)
    number, epoch = producer.producer
    for partition in (0, 1):
        producer.write(topic, b"one", partition)
    assert write_marker(wire, producer.producer, topic, commits=True) == INVALID_REQUEST
    assert write_marker(wire, (number, epoch + 1), topic) == INVALID_PRODUCER_EPOCH
    assert write_marker(wire, (number + 1, epoch), topic) == INVALID_TXN_STATE
    assert ends(wire, topic) == (0, 1)
    assert write_marker(wire, producer.producer, topic) == NONE
    assert producer.end(True) == PRODUCER_FENCED
    settle(server, topic)
    assert read(server, topic, partition=1) == []
    # As after a timeout, the producer may go on with its next epoch.
    assert (producer.initialize(), producer.producer) == (NONE, (number, epoch + 1))


def test_an_abort_over_three_segments_is_found_again_without_derived_files(make_server):
    server = make_server()
    topic = create(server, segment_bytes=1 << 20)
    with Wire(server) as wire:
        loser, winner, unfinished = (Transactor.started(wire, name) for name in "abc")
        filler = produce(topic, batch([bytes(600_000)]))
        for _ in range(3):
            loser.write(topic, b"aborted")
            winner.write(topic, b"committed")
            assert produced(wire.ask(filler)).error_code == NONE
        assert (loser.end(False), winner.end(True)) == (NONE, NONE)
        settle(server, topic)
        unfinished.write(topic, b"open")
    folder = folder_of(server, topic)
    assert server.stop() == 0
    assert len(list(folder.glob("*.store"))) >= 3
    for path in (folder / "producers", folder / "checkpoint", *folder.glob("*index")):
        path.unlink()

    with Wire(server.start()) as wire:
        assert ends(wire, topic) == (11, 12)
        assert aborted(wire, topic, 6) == [loser.producer[0]]
        values = [text for text in read(server, topic, start=3) if len(text) < 99]
        assert values == ["committed"] * 2
        unfinished.wire = wire
        assert unfinished.end(True) == NONE
    settle(server, topic)
    assert read(server, topic, start=9) == ["open"]


def log_in(server, user):
    wire = Wire(server)
    wire.ask(sasl.SaslHandshakeRequest(version=1, mechanism="PLAIN"))
    assert wire.ask(sasl.SaslAuthenticateRequest(
        version=1, auth_bytes=f"\0{user}\0{PASSWORD}".encode())).error_code == NONE
    return wire


def test_access_rules_guard_transactional_ids_and_their_producers(binary, tmp_path):
    with Site(binary, tmp_path, {"kafka.sasl.mechanisms": "PLAIN"}) as site:
        site.add_user("bob")
        site.run("topic", "create", "secret")
        for user in ("alice", "bob"):
            site.run("acl", "allow", user, "write", "--topic", "orders",
                     "--transactional-id", f"{user}-*")
        site.run("acl", "mode", "enforce")
        with log_in(site.first, "alice") as alice, log_in(site.first, "bob") as bob:
            owner = Transactor.started(alice, "alice-1")
            assert owner.add(("orders", 0), ("secret", 0)) == [
                OPERATION_NOT_ATTEMPTED, TOPIC_AUTHORIZATION_FAILED]
            assert owner.add_group("billing") == GROUP_AUTHORIZATION_FAILED
            owner.write("orders", b"two")

            other = copy.copy(owner)
            other.wire = bob
            assert {find_coordinator(bob, owner.name).error_code, other.initialize(),
                    *other.add(("orders", 0)), other.produce("orders", b"x"),
                    other.add_group("billing"), other.commit_offset("billing", "orders", 1),
                    other.end(False), other.describe().error_code} == {
                TRANSACTIONAL_ID_AUTHORIZATION_FAILED}
            assert list_transactions(bob).transaction_states == []
            assert write_marker(bob, owner.producer, "orders") == CLUSTER_AUTHORIZATION_FAILED
            assert bob.ask(describe_producers("orders")).topics[0].partitions[0].error_code == (
                TOPIC_AUTHORIZATION_FAILED)

            # The open transaction's producer id, under the other's own transactional id or none.
            other.name = Transactor.started(bob, "bob-1").name
            for version in (9, 12):
                assert other.produce("orders", b"x", version=version) == INVALID_PRODUCER_ID_MAPPING
            assert other.end(False) == INVALID_PRODUCER_ID_MAPPING
            other.name = None
            assert other.produce("orders", b"x") != NONE
            assert other.produce("orders", b"x", attributes=0) != NONE

            assert ends(alice, "orders") == (1, 2)
            owner.write("orders", b"three")
            assert owner.end(True) == NONE


def test_transactions_need_their_feature_level_and_keep_their_limits(make_server):
    server = make_server({"cluster.feature_level_max": 5})
    with Wire(server) as wire:
        assert "transaction.version" not in features(wire)
        answer = find_coordinator(wire, "early")
        assert answer.error_code == COORDINATOR_NOT_AVAILABLE
        assert "feature level 6" in answer.error_message
        assert Transactor(wire, "early").initialize() == COORDINATOR_NOT_AVAILABLE
    assert server.stop() == 0
    unmarked = (server.data / "store.id").read_text()

    server.settings = {"kafka.transactions.ids": 2, "kafka.transactions.timeout_max": "2m"}
    with Wire(server.start()) as wire:
        eventually(lambda: "transaction.version" in features(wire), SECONDS, "the feature level")
        assert (server.data / "store.id").read_text() == unmarked, "an older release could start"
        Transactor.started(wire, "first")
        assert (server.data / "store.id").read_text() != unmarked

        for timeout in (0, 120_001):
            assert Transactor(wire, "first").initialize(timeout) == INVALID_TRANSACTION_TIMEOUT
        assert Transactor(wire, "x" * 1025).initialize() == INVALID_REQUEST
        Transactor.started(wire, "x" * 1024)
    # The log has one refusal a minute of each client.
    with Wire(server, client="third") as wire:
        assert Transactor(wire, "third").initialize() == POLICY_VIOLATION
        Transactor.started(wire, "first")
    eventually(lambda: "kafka.transactions.ids" in server.log(), SECONDS, "the line in the log")
    # librdkafka retries this refusal, so only the server's log tells the reason.
    with Wire(server, client="fourth") as wire:
        assert find_coordinator(wire, "x" * 1026).error_code == INVALID_REQUEST
    eventually(lambda: "1024 bytes, not 1026" in server.log(), SECONDS, "the limit in the log")
