# SPDX-License-Identifier: Apache-2.0
"""Transactions survive failovers, restarts and moves on three servers."""

import contextlib

import pytest
from confluent_kafka import TopicPartition

from cluster import SECONDS, Cluster
from kafka_wire import (
    NONE, NOT_ENOUGH_REPLICAS, NOT_LEADER, REQUEST_TIMED_OUT, UNKNOWN_TOPIC_OR_PARTITION, Wire,
    fetch, fetched)
from server import eventually
from transaction_clients import (
    PRODUCERS, AiokafkaProducer, ConfluentProducer, KafkaPythonProducer, create, read,
    stable_offset)
from transaction_proxy import Proxy
from transaction_wire import (
    GROUPS, INVALID_TXN_STATE, NOT_COORDINATOR, READ_COMMITTED, TOPIC_AUTHORIZATION_FAILED,
    Transactor, describe_producers, find_coordinator, folder_of, lead, part, settle)


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    """Each server is a rack, so that followers serve fetches."""
    cluster = Cluster(binary, tmp_path_factory.mktemp("cluster"))
    cluster.client["log_level"] = 0
    for number, server in cluster.servers.items():
        server.settings["node.rack"] = f"rack-{number}"
    try:
        yield cluster.start()
        for server in cluster.servers.values():
            assert server.is_running(), f"a test brought the server down:\n{server.log()}"
    finally:
        cluster.kill()


def names_in(number, prefix):
    """Transactional ids that share a coordinator."""
    return (name for name in (f"{prefix}-{count}" for count in range(1000)) if part(name) == number)


def test_open_transactions_end_as_told_after_each_kind_of_crash(cluster):
    """Each client has one transaction to commit and one to abort, all at one coordinator."""
    topic, names = create(cluster, replicas=3), names_in(0, "crash")
    events = {"coordinator": lambda: [cluster.leader(GROUPS, 0)],
              "leader": lambda: [cluster.leader(topic)], "all": lambda: list(cluster.servers)}
    expected = []
    with contextlib.ExitStack() as stack:
        def start(*kinds):
            return [(stack.enter_context(kind(cluster, next(names))), commits)
                    for kind in kinds for commits in (True, False)]

        producers = start(ConfluentProducer, AiokafkaProducer)
        for offset, (event, choose) in enumerate(events.items()):
            # kafka-python 3.0.12 drops its request if the coordinator refuses the connection.
            producers += start(KafkaPythonProducer) if event == "all" else []
            for name in (topic, GROUPS):
                cluster.wait_until_in_sync(name)
            for producer, commits in producers:
                producer.begin()
                producer.write(topic, f"{event} {producer.name} {commits}")
                producer.send_offset(producer.name, topic, offset if commits else 99)
            victims = [cluster.servers[number] for number in choose()]
            for server in victims:
                server.crash()
            if event == "all":
                restart(victims)
            for producer, commits in producers:
                producer.end(commits)
                expected += [f"{event} {producer.name} True"] if commits else []
            if event != "all":
                settle(cluster, topic)
                assert read(cluster, topic) == expected
                restart(victims)
    # Acknowledged outcomes survive too, whether or not their markers were written.
    for server in cluster.servers.values():
        server.crash()
    restart(cluster.servers.values())
    settle(cluster, topic)
    assert read(cluster, topic) == expected
    assert [stable_offset(cluster, kind.name, topic) for kind in PRODUCERS] == [2] * len(PRODUCERS)


def restart(servers):
    for server in servers:
        server.launch()
    for server in servers:
        server.wait_until_ready()


def test_a_delayed_end_has_no_effect_after_one_failover_or_two(cluster):
    topic, names = create(cluster, replicas=3), names_in(1, "delayed")
    for name in (topic, GROUPS):
        cluster.wait_until_in_sync(name)
    home = cluster.leader(GROUPS, 1)
    lead(cluster, GROUPS, 1, home)
    with contextlib.ExitStack() as stack:
        # Two delayed commits for each client: one for each failover.
        cases = []
        for kind in PRODUCERS * 2:
            proxy = stack.enter_context(Proxy(cluster.servers.values()))
            producer = stack.enter_context(kind(proxy, next(names)))
            proxy.delay_next_end()
            producer.transact(topic, "committed")
            producer.begin()
            producer.write(topic, "aborted")
            cases.append((proxy, producer))
        lead(cluster, GROUPS, 1, home % 3 + 1)
        for proxy, producer in cases[:3]:
            assert proxy.release() == NOT_COORDINATOR, producer.name
            producer.abort()
        lead(cluster, GROUPS, 1, home)
        with Wire(cluster.servers[home]) as wire:
            Transactor.started(wire, next(names))
        for proxy, producer in cases[3:]:
            assert proxy.release() is None, producer.name
            producer.abort()
    settle(cluster, topic)
    assert read(cluster, topic) == ["committed"] * len(cases)


def test_aborted_sequence_numbers_are_refused_after_a_failover_and_a_restart(cluster):
    """librdkafka reuses them, and as a duplicate its record would be missing from the commit."""
    topic, name = create(cluster, replicas=3), next(names_in(2, "reused"))
    for each in (topic, GROUPS):
        cluster.wait_until_in_sync(each)
    lead(cluster, GROUPS, 2, 1)
    retriable = {NOT_LEADER, NOT_ENOUGH_REPLICAS, REQUEST_TIMED_OUT, UNKNOWN_TOPIC_OR_PARTITION}

    def produce(sequence):
        def attempt():
            transactor.sequences[transactor.producer, topic, 0] = sequence
            with Wire(cluster.servers[cluster.leader(topic)]) as transactor.wire:
                return {transactor.produce(topic, b"value")} - retriable

        return eventually(attempt, SECONDS, "a final response").pop()

    with Wire(cluster.servers[1]) as wire:
        transactor = Transactor(wire, name)
        assert transactor.initialize(timeout=600_000) == NONE
        assert transactor.add((topic, 0)) == [NONE]
        assert produce(0) == NONE
        transactor.wire = wire
        assert transactor.end(False) == NONE
        transactor.wait_for("CompleteAbort")
        assert transactor.add((topic, 0)) == [NONE]
    lead(cluster, topic, 0, cluster.leader(topic) % 3 + 1)
    assert produce(0) == INVALID_TXN_STATE
    for server in cluster.servers.values():
        server.crash()
    restart(cluster.servers.values())
    assert [produce(0), produce(1)] == [INVALID_TXN_STATE, NONE]


def test_a_follower_without_derived_files_lists_an_abort_of_earlier_segments(cluster):
    topic = create(cluster, replicas=3, segment_bytes=1 << 20)
    cluster.wait_until_in_sync(topic)
    with ConfluentProducer(cluster, topic) as producer:
        producer.transact(topic, *["x" * 600_000] * 3, commits=False)
        producer.transact(topic, "committed")
    follower = cluster.servers[cluster.leader(topic) % 3 + 1]

    def aborted_producers():
        """Fetches from the second segment, once the follower has all markers."""
        request = fetch(topic, 1, isolation=READ_COMMITTED)
        request.rack_id = follower.settings["node.rack"]
        with Wire(follower) as wire:
            [row] = eventually(lambda: [row for row in [fetched(wire.ask(request))]
                                        if row.last_stable_offset == 6], SECONDS, "the markers")
        return [found.producer_id for found in row.aborted_transactions]

    before = aborted_producers()
    assert len(before) == 1
    folder = folder_of(follower, topic)
    assert follower.stop() == 0
    assert len(list(folder.glob("*.store"))) >= 3
    for path in (folder / "producers", *folder.glob("*index")):
        path.unlink()
    follower.start()
    assert aborted_producers() == before


def test_each_replica_describes_the_producers(cluster):
    def answer(server, topic, wanted):
        request = describe_producers(topic)
        with Wire(server) as wire:
            return eventually(lambda: list(filter(wanted, wire.ask(request).topics[0].partitions)),
                              SECONDS, f"the answer about {topic}")[0]

    topic, alone = create(cluster, replicas=3), create(cluster, replicas=1)
    with ConfluentProducer(cluster, topic) as producer:
        producer.begin()
        producer.write(topic, "open")
        for number, server in cluster.servers.items():
            [found] = answer(server, topic, lambda row: row.active_producers).active_producers
            assert found.current_txn_start_offset == 0
            code = NONE if number == cluster.leader(alone) else NOT_LEADER
            answer(server, alone, lambda row, code=code: row.error_code == code)
        producer.abort()


def test_a_new_replica_ends_a_transaction_whose_first_records_were_deleted(cluster):
    topic = create(cluster, segment_bytes=1 << 20)
    first, admin = cluster.leader(topic), cluster.admin()
    with ConfluentProducer(cluster, topic) as producer:
        producer.begin()
        producer.write(topic, *["x" * 600_000] * 3)
        producer.write(topic, "aborted")
        [deletion] = admin.delete_records([TopicPartition(topic, 0, 3)]).values()
        assert deletion.result(SECONDS).low_watermark == 3
        cluster.servers[first].command("cluster", "move", topic, 0, "--to", first % 3 + 1, "--wait")
        eventually(lambda: cluster.leader(topic) != first, SECONDS, "that the new replica leads")
        assert read(cluster, topic, start=3) == []
        producer.abort()
        producer.transact(topic, "committed")
    settle(cluster, topic)
    assert read(cluster, topic, start=3) == ["committed"]


def test_an_internal_topic_cannot_be_added(cluster):
    with Wire(cluster.servers[1]) as wire:
        answer = eventually(lambda: [found for found in [find_coordinator(wire, "internal")]
                                     if found.error_code == NONE], SECONDS, "a coordinator")[0]
    with Wire(cluster.servers[answer.node_id]) as wire:
        assert Transactor.started(wire, "internal").add((GROUPS, 0)) == [TOPIC_AUTHORIZATION_FAILED]
