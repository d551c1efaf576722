# SPDX-License-Identifier: Apache-2.0
"""The tables that clients can grow have bounds, at which the server evicts, refuses and warns."""

import contextlib
import itertools
import json

from confluent_kafka import Consumer, KafkaError
from kafka.protocol.consumer import OffsetCommitRequest
from kafka.protocol.producer import InitProducerIdRequest, ProduceRequest

from clients import Client
from kafka_wire import NONE, Wire, api_versions, batch, by_producer, fetch, fetched
from memory import SCALE, limited, metric
from server import eventually

INVALID_COMMIT_OFFSET_SIZE, POLICY_VIOLATION = 28, 44
PARTITIONS = 64
# The gate fills small tables, and the soak those that memory.limit gives.
TABLE = "1MiB" if SCALE == 1 else "auto"


def warnings(server):
    problems = json.loads(server.command("cluster", "status", "-o", "json"))["problems"]
    return " ".join(problem["message"] for problem in problems if problem["kind"] == "near-limit")


def initialize(wire, transaction=None):
    return wire.ask(InitProducerIdRequest(
        version=4, transactional_id=transaction, transaction_timeout_ms=1000, producer_id=-1,
        producer_epoch=-1))


def produce_everywhere(wire, producer):
    """The offsets of a producer's first batch in all partitions."""
    topics, data = ProduceRequest.TopicProduceData, by_producer(batch([b"x"]), producer, 0, 0)
    rows = wire.ask(ProduceRequest(
        version=9, transactional_id=None, acks=-1, timeout_ms=60_000,
        topic_data=[topics(name="orders", partition_data=[
            topics.PartitionProduceData(index=index, records=data) for index in range(PARTITIONS)])]
    )).responses[0].partition_responses
    assert {row.error_code for row in rows} == {NONE}
    return [row.base_offset for row in rows]


def commit(wire, group, partitions=1):
    topic = OffsetCommitRequest.OffsetCommitRequestTopic
    rows = [topic.OffsetCommitRequestPartition(
        partition_index=index, committed_offset=0, committed_leader_epoch=-1, committed_metadata="")
        for index in range(partitions)]
    return wire.ask(OffsetCommitRequest(
        version=7, group_id=group, member_id="", generation_id_or_member_epoch=-1,
        group_instance_id=None, topics=[topic(name="orders", partitions=rows)]
    )).topics[0].partitions[0].error_code


def test_short_lived_producers_get_no_ids_until_idle_ones_are_forgotten(binary, tmp_path):
    with limited(binary, tmp_path, 1, **{"memory.producers": TABLE}) as (server,):
        Client(server.channel()).create("orders", PARTITIONS)
        with Wire(server) as wire:
            first = initialize(wire).producer_id
            offsets = produce_everywhere(wire, first)
            while (answer := initialize(wire)).error_code == NONE:
                produce_everywhere(wire, answer.producer_id)
            assert answer.error_code == POLICY_VIOLATION
            assert produce_everywhere(wire, first) == offsets
        assert "memory.producers" in warnings(server) and "memory.producers" in server.log()
        assert metric(server, "cordwood_limit_usage_ratio", "memory.producers")[0] >= 1

    settings = {"memory.producers": TABLE, "limits.producer.idle": "1s"}
    with limited(binary, tmp_path, 1, **settings) as (server,), Wire(server) as wire:
        eventually(lambda: metric(server, "cordwood_memory_used_bytes", "producers") == [0]
                   and initialize(wire).error_code == NONE)


def test_a_new_consumer_is_told_that_abandoned_groups_fill_the_server(binary, tmp_path):
    with limited(binary, tmp_path, 1, **{"memory.groups": TABLE}) as (server,):
        Client(server.channel()).create("orders")
        with Wire(server) as wire:
            eventually(lambda: commit(wire, "first") == NONE)
            errors = (commit(wire, f"abandoned-{number}") for number in itertools.count())
            assert next(error for error in errors if error != NONE) == INVALID_COMMIT_OFFSET_SIZE
            for protocol in ("classic", "consumer"):
                consumer = Consumer({"bootstrap.servers": server.kafka, "group.id": "new",
                                     "group.protocol": protocol})
                with contextlib.closing(consumer):
                    consumer.subscribe(["orders"])
                    error = consumer.poll(60).error()
                assert error.code() in (KafkaError.GROUP_MAX_SIZE_REACHED, KafkaError._FATAL)
            assert commit(wire, "first") == NONE
            assert "memory.groups" in warnings(server) and "memory.groups" in server.log()
            for number in range(2):
                server.command("group", "delete", f"abandoned-{number}", "--yes")
            assert commit(wire, "new") == NONE


def test_an_idle_transactional_id_makes_room_for_a_new_one(make_server):
    server = make_server({"kafka.transactions.ids": 3, "limits.producer.idle": "1s"})
    with Wire(server) as wire:
        for number in range(6):
            eventually(lambda number=number: initialize(wire, f"job-{number}").error_code == NONE)
    eventually(lambda: metric(server, "cordwood_transactional_ids") == [3])


def test_consumers_go_without_a_fetch_session_while_the_sessions_are_full(make_server):
    server = make_server({"memory.fetch_sessions": "1MiB"})
    client = Client(server.channel())
    client.create("orders", PARTITIONS)
    client.produce("orders", [b"x"])
    request = fetch("orders", session_epoch=0)
    request.topics[0].partitions = [
        fetch("orders", partition=index).topics[0].partitions[0] for index in range(PARTITIONS)]
    with contextlib.ExitStack() as clients:
        answers = [clients.enter_context(Wire(server)).ask(request) for _ in range(40)]
        assert [answer.session_id != 0 for answer in answers] == [True] * 32 + [False] * 8
        assert all(fetched(answer).records for answer in answers)
        assert "memory.fetch_sessions" in warnings(server)
    eventually(lambda: metric(server, "cordwood_memory_used_bytes", "fetch_sessions") == [0])


def test_every_group_has_its_total_lag_beyond_the_rows_of_partitions(binary, tmp_path):
    groups = 160 * min(SCALE, 5)
    with limited(binary, tmp_path, 1) as (server,):
        client = Client(server.channel())
        client.create("orders", PARTITIONS)
        for partition in (0, PARTITIONS - 1):
            client.produce("orders", [b"x"] * 3, partition)
        with Wire(server) as wire:
            for number in range(groups):
                eventually(lambda number=number: commit(wire, f"g{number}", PARTITIONS) == NONE)
        assert metric(server, "cordwood_group_total_lag_records") == [6] * groups
        assert len(metric(server, "cordwood_group_lag_records")) == 10_000


def test_commands_get_through_while_kafka_clients_hold_all_connections(make_server):
    server = make_server({"limits.connection.total": 40})
    for _ in range(20):
        Client(server.channel()).producer_id()
    with contextlib.ExitStack() as clients:
        for _ in range(20):
            clients.enter_context(Wire(server)).ask(api_versions())
        assert clients.enter_context(Wire(server)).is_closed()
        assert "limits.connection.total" in warnings(server)
