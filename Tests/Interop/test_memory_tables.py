# SPDX-License-Identifier: Apache-2.0
"""The tables that clients can grow have bounds, at which the server evicts, refuses and warns."""

import contextlib
import itertools
import json

import grpc
import pytest
from confluent_kafka import Consumer, KafkaError
from kafka.protocol.consumer import OffsetCommitRequest
from kafka.protocol.producer import InitProducerIdRequest, ProduceRequest

from clients import Client
from kafka_wire import NONE, Wire, api_versions, batch, by_producer, fetch, fetched, metadata
from memory import SCALE, limited, metric
from server import eventually

INVALID_COMMIT_OFFSET_SIZE, POLICY_VIOLATION = 28, 44
NOT_LEADER, ASK_AGAIN = 6, (14, 15, 16)
PARTITIONS = 64
# The gate fills small tables, and the soak those that memory.limit gives.
TABLE = "1MiB" if SCALE == 1 else "auto"


@pytest.fixture(params=[1] if SCALE == 1 else [1, 3])
def count(request):
    """The number of servers."""
    return request.param


@contextlib.contextmanager
def connected(servers):
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(Wire(server)) for server in servers]


def at_coordinator(wires, ask):
    """The error code of the server that is responsible for a request."""
    return eventually(lambda: [code for wire in wires if (code := ask(wire)) not in ASK_AGAIN])[0]


def warnings(server):
    problems = json.loads(server.command("cluster", "status", "-o", "json"))["problems"]
    return " ".join(problem["message"] for problem in problems if problem["kind"] == "near-limit")


def initialize(wire, transaction=None):
    return wire.ask(InitProducerIdRequest(
        version=4, transactional_id=transaction, transaction_timeout_ms=1000, producer_id=-1,
        producer_epoch=-1))


def produce_everywhere(wires, producer):
    """The offsets of a producer's first batch in all partitions."""
    topics, data = ProduceRequest.TopicProduceData, by_producer(batch([b"x"]), producer, 0, 0)
    offsets = {}

    def send(wire):
        rows = wire.ask(ProduceRequest(
            version=9, transactional_id=None, acks=-1, timeout_ms=60_000,
            topic_data=[topics(name="orders", partition_data=[
                topics.PartitionProduceData(index=index, records=data)
                for index in range(PARTITIONS) if index not in offsets])]
        )).responses[0].partition_responses
        assert {row.error_code for row in rows} <= {NONE, NOT_LEADER if wires[1:] else NONE}
        offsets.update({row.index: row.base_offset for row in rows if row.error_code == NONE})
        return len(offsets) == PARTITIONS
    eventually(lambda: any(map(send, wires)))
    return offsets


def commit(wires, group, partitions=1):
    topic = OffsetCommitRequest.OffsetCommitRequestTopic
    rows = [topic.OffsetCommitRequestPartition(
        partition_index=index, committed_offset=0, committed_leader_epoch=-1, committed_metadata="")
        for index in range(partitions)]
    return at_coordinator(wires, lambda wire: wire.ask(OffsetCommitRequest(
        version=7, group_id=group, member_id="", generation_id_or_member_epoch=-1,
        group_instance_id=None, topics=[topic(name="orders", partitions=rows)]
    )).topics[0].partitions[0].error_code)


def create(servers, partitions=1):
    """Creates the topic, and waits until all servers know it."""
    Client(servers[0].channel()).create("orders", partitions)
    for server in servers:
        with Wire(server) as wire:
            eventually(lambda wire=wire: wire.ask(metadata(["orders"])).topics[0].partitions)


def test_short_lived_producers_get_no_ids_until_idle_ones_are_forgotten(binary, tmp_path, count):
    settings = {"memory.producers": TABLE}
    with limited(binary, tmp_path, count, **settings) as servers, connected(servers) as wires:
        create(servers, PARTITIONS)
        server, first = servers[0], initialize(wires[0]).producer_id
        offsets = produce_everywhere(wires, first)
        while (answer := initialize(wires[0])).error_code == NONE:
            produce_everywhere(wires, answer.producer_id)
        assert answer.error_code == POLICY_VIOLATION
        assert produce_everywhere(wires, first) == offsets
        assert "memory.producers" in warnings(server) and "memory.producers" in server.log()
        assert metric(server, "cordwood_limit_usage_ratio", "memory.producers")[0] >= 1
        for wire in wires[1:]:
            eventually(lambda wire=wire: initialize(wire).error_code == POLICY_VIOLATION)

        for server in servers:
            server.settings["limits.producer.idle"] = "1s"
            server.kill()
        for server in servers:
            server.start()
        # Replicas that are opened one by one stop forgetting at three quarters.
        most = 0 if count == 1 else 0.75
        for server in servers:
            with Wire(server) as wire:
                eventually(lambda server=server, wire=wire: (
                    metric(server, "cordwood_memory_used_bytes", "producers")[0]
                    <= most * metric(server, "cordwood_memory_budget_bytes", "producers")[0]
                    and initialize(wire).error_code == NONE))


def test_a_new_consumer_is_told_that_abandoned_groups_fill_the_server(binary, tmp_path, count):
    settings = {"memory.groups": TABLE}
    with limited(binary, tmp_path, count, **settings) as servers, connected(servers) as wires:
        create(servers)
        assert commit(wires, "first") == NONE
        groups = (f"abandoned-{number}" for number in itertools.count())
        # Each coordinator has a table of its own, so keep to the name that was refused.
        new = next(group for group in groups if commit(wires, group) != NONE)
        assert commit(wires, new) == INVALID_COMMIT_OFFSET_SIZE
        for protocol in ("classic", "consumer"):
            consumer = Consumer({"bootstrap.servers": servers[0].kafka, "group.id": new,
                                 "group.protocol": protocol})
            with contextlib.closing(consumer):
                consumer.subscribe(["orders"])
                error = consumer.poll(60).error()
            assert error.code() in (KafkaError.GROUP_MAX_SIZE_REACHED, KafkaError._FATAL)
        assert commit(wires, "first") == NONE
        assert "memory.groups" in warnings(servers[0])
        assert any("memory.groups" in server.log() for server in servers)
        for number in range(2 if count == 1 else 60):
            servers[0].command("group", "delete", f"abandoned-{number}", "--yes")
        assert commit(wires, new) == NONE


def test_an_idle_transactional_id_makes_room_for_a_new_one(binary, tmp_path, count):
    # The limit holds for each of a cluster's eight coordinators.
    each, most = (3, 3) if count == 1 else (1, 8)
    settings = {"kafka.transactions.ids": each, "limits.producer.idle": "1s"}
    with limited(binary, tmp_path, count, **settings) as servers, connected(servers) as wires:
        for job in (f"job-{number}" for number in range(most * (count + 1))):
            eventually(lambda job=job: at_coordinator(
                wires, lambda wire: initialize(wire, job).error_code) == NONE)
        eventually(lambda: most == sum(
            sum(metric(server, "cordwood_transactional_ids")) for server in servers))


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


def test_every_group_has_its_total_lag_beyond_the_rows_of_partitions(binary, tmp_path, count):
    groups = 160 * min(SCALE, 5)
    with limited(binary, tmp_path, count) as servers, connected(servers) as wires:
        create(servers, PARTITIONS)
        for partition in (0, PARTITIONS - 1):
            Client(servers[0].channel()).produce("orders", [b"x"] * 3, partition)
        for number in range(groups):
            assert commit(wires, f"g{number}", PARTITIONS) == NONE
        # Each server has the total of the partitions that it leads.
        totals = [metric(server, "cordwood_group_total_lag_records") for server in servers]
        assert [sum(lags) for lags in zip(*totals, strict=True)] == [6] * groups
        rows = [len(metric(server, "cordwood_group_lag_records")) for server in servers]
        assert max(rows) == 10_000


def test_streams_beyond_the_limit_are_refused_until_others_end(make_server):
    server = make_server({"memory.limit": "64MiB"})
    clients = [Client(server.channel()) for _ in range(4)]
    clients[0].create("orders")
    clients[0].produce("orders", [b"x"])
    streams = [client.consume("orders", follow=True) for client in clients for _ in range(128)]
    assert all(next(stream).records for stream in streams)
    with pytest.raises(grpc.RpcError, match="limits.open_streams"):
        clients[0].read("orders")
    assert "limits.open_streams" in warnings(server)
    for stream in streams:
        stream.cancel()
    eventually(lambda: metric(server, "cordwood_limit_usage_ratio", "open_streams") == [0])
    assert clients[0].read("orders") == [(0, b"x")]


def test_commands_get_through_while_kafka_clients_hold_all_connections(make_server):
    server = make_server({"limits.connection.total": 40})
    for _ in range(20):
        Client(server.channel()).producer_id()
    with contextlib.ExitStack() as clients:
        for _ in range(20):
            clients.enter_context(Wire(server)).ask(api_versions())
        assert clients.enter_context(Wire(server)).is_closed()
        assert "limits.connection.total" in warnings(server)
