# SPDX-License-Identifier: Apache-2.0
"""Clients that stall, or send a lot at once, keep a server within memory.limit and stop nobody."""

import concurrent.futures
import contextlib
import os
import queue
import select
import socket
import struct
import time

import grpc
import pytest

import http2
from clients import Client, logs, place, records
from kafka_wire import (NONE, Wire, api_versions, batch, fetch, fetched, list_offsets, listed,
                        metadata, produce, produce_to, produced)
from memory import MIB, SCALE, anonymous_bytes, limited, metric, wait_until_released
from server import eventually

STALL = 3
BATCH_COUNT = 6


@pytest.fixture(params=[1, 3], ids=["standalone", "cluster"])
def servers(binary, tmp_path, request):
    count, name = request.param, request.node.name
    if count > 1 and SCALE == 1 and "grpc]" not in name and "stays" not in name:
        pytest.skip("the gate runs only forwarded consumers on three servers")
    with limited(binary, tmp_path, count, **{"limits.connection.stall": f"{STALL}s"}) as servers:
        yield servers
        wait_until_released(servers)


def create(servers, topic, partitions=1):
    """Creates a topic; returns the leader of its first partition, and a server that forwards."""
    Client(servers[0].channel()).create(topic, partitions, max_message_bytes=9 * MIB)

    def leader():
        with Wire(servers[0]) as wire:
            found = wire.ask(metadata([topic])).topics[0].partitions
        return all(row.leader_id > 0 for row in found) and found and found[0].leader_id
    number = eventually(leader)
    return servers[number - 1], servers[number % len(servers)]


def backlog(servers, size):
    """A topic of batches with one record each; returns like `create`, and the record."""
    leader, other = create(servers, "backlog")
    value, client = os.urandom(size), Client(leader.channel())
    for _ in range(BATCH_COUNT * 8 * MIB // size):
        client.produce("backlog", [value])
    return leader, other, value


def stalled_fetch(server):
    wire = Wire(server)
    wire.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    wire.send(fetch("backlog"))
    return wire


def stalled_consume(server):
    """A gRPC consumer that never opens its window."""
    connection = http2.Connection(server.address)
    request = logs.ConsumeRequest(
        positions=[logs.StartPosition(partition=place("backlog"), offset=0)], follow=True)
    path = http2.headers("/cordwood.v1.LogService/Consume")
    connection.send(http2.frame(http2.HEADERS, http2.END_HEADERS, 1, path),
                    http2.message(1, request.SerializeToString()),
                    http2.frame(http2.DATA, http2.END_STREAM, 1))
    return contextlib.closing(connection)


def stalled_tail(server):
    host, port = server.admin.split(":")
    connection = socket.create_connection((host, int(port)))
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    connection.sendall(b"GET /api/v1/topics/backlog/tail?from=0=0 HTTP/1.1\r\n"
                       b"Host: " + server.admin.encode() + b"\r\n\r\n")
    return connection


def waiters(server):
    return sum(metric(server, "cordwood_memory_waiters"))


def check_small_records_flow(servers):
    leader, other = create(servers, "small")
    with Wire(leader) as wire:
        for offset in range(5):
            assert produced(wire.ask(produce("small", batch([b"x" * 50_000])))).error_code == NONE
            assert fetched(wire.ask(fetch("small", offset))).records
    Client(leader.channel()).produce("small", [b"x" * 100] * 1000)
    assert len(Client(other.channel()).read("small")) == 1005


@pytest.mark.parametrize("stalled, size", [
    (stalled_fetch, 8 * MIB), (stalled_consume, 8 * MIB), (stalled_consume, MIB // 2),
    (stalled_tail, 4 * MIB)], ids=["kafka", "grpc", "grpc-small", "http"])
def test_stalled_consumers_stop_nobody_and_lose_their_memory(servers, stalled, size):
    leader, other, value = backlog(servers, size)
    target = leader if stalled is stalled_fetch else other
    with contextlib.ExitStack() as clients:
        def add_consumers(count):
            for _ in range(count):
                clients.enter_context(stalled(target))

        def some_wait():
            # On a slow machine the first stalls end before a scrape, and all others are served.
            if "limits.connection.stall" in target.log():
                add_consumers(10)
            return waiters(target) > 0

        add_consumers(100 * SCALE)
        eventually(some_wait, what="that consumers wait for memory")
        check_small_records_flow(servers)
        with Wire(leader) as wire:
            # Stalled Kafka consumers leave the queue, and hold memory until somebody needs it.
            eventually(lambda: "limits.connection.stall" in target.log()
                       or wire.ask(fetch("backlog")) is None, what="the end of a stall")
    wait_until_released(servers)
    found = Client(other.channel()).read("backlog")
    assert [record for _, record in found] == [value] * (BATCH_COUNT * 8 * MIB // size)


def test_a_stalled_consumer_stays_while_nobody_waits(servers):
    _, other, value = backlog(servers, MIB)
    messages = Client(other.channel(**{"http2.bdp_probe": 0})).consume("backlog")
    first = next(messages)
    time.sleep(2 * STALL)
    assert [record.value for message in [first, *messages] for record in message.records] == (
        [value] * BATCH_COUNT * 8)


def test_slow_readers_are_served_to_the_end_while_others_wait(servers):
    leader, _, value = backlog(servers, 8 * MIB)

    def read_slowly(_):
        """Reads one response for longer than a stall may last."""
        with Wire(leader) as wire:
            wire.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 256 << 10)
            while True:
                wire.send(fetch("backlog"))
                size, = struct.unpack(">i", wire._receive(4))
                data = b""
                while len(data) < size:
                    data += wire._receive(min(size - len(data), 128 << 10))
                    time.sleep(2 * STALL / 64)
                if value in data:
                    return

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        readers = pool.map(read_slowly, range(6))
        eventually(lambda: waiters(leader) > 0, what="that readers wait for memory")
        check_small_records_flow(servers)
        list(readers)


def test_compressed_batches_are_decoded_a_few_at_a_time(binary, tmp_path):
    with limited(binary, tmp_path, 1) as (server,):
        client, encoded = Client(server.channel()), batch([b"x" * MIB], codec="gzip")
        client.create("packed")
        for _ in range(300):
            client.produce_encoded("packed", encoded)
        assert [record.offset for message in client.consume("packed")
                for record in message.records] == list(range(300))
        assert metric(server, "cordwood_records_read_total", "packed") == [300]


def test_batches_that_decompress_to_much_are_opened_in_turn(binary, tmp_path):
    with limited(binary, tmp_path, 1, **{"listen.threads": 12}) as (server,):
        encoded, client = batch([b"x" * MIB] * 32, codec="gzip"), Client(server.channel())
        client.create("packed")

        def store_and_find(_):
            with Wire(server) as wire:
                answer = produced(wire.ask(produce("packed", encoded, timeout=60_000)))
                assert answer.error_code == NONE
                assert listed(wire.ask(list_offsets("packed", 1))).offset == 0
            return next(client.consume("packed", answer.base_offset + 31)).records[0].offset

        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            assert sorted(pool.map(store_and_find, range(12))) == list(range(31, 12 * 32, 32))
        with contextlib.ExitStack() as clients:
            client.create("backlog")
            client.produce_encoded("backlog", encoded)
            for _ in range(10):
                clients.enter_context(stalled_consume(server))
            eventually(lambda: waiters(server) == 9, what="that one consumer has the batch")


def test_other_clients_are_answered_while_large_batches_are_opened(make_server):
    server = make_server({"memory.limit": "256MiB", "listen.threads": 1})
    Client(server.channel()).create("packed", 16, durability="os")
    request = produce_to("packed", [batch([b"x" * MIB] * 32, codec="gzip")] * 16)
    with Wire(server) as producer, Wire(server) as other:
        producer.send(request)
        count = 0
        while not select.select([producer.socket], [], [], 0)[0]:
            other.ask(api_versions())
            count += 1
        rows = producer.receive(request).responses[0].partition_responses
    assert [row.error_code for row in rows] == [NONE] * 16
    # An event loop that opens the batches answers only before the first and after the last.
    assert count > 32


def test_small_batches_do_not_overtake_large_ones(make_server):
    server = make_server({"memory.limit": "256MiB"})
    client = Client(server.channel())
    client.create("packed")
    batches = [batch([b"x" * size], codec="gzip") for size in (8 * MIB, 1)] * 4
    with Wire(server) as wire:
        requests = [produce("packed", encoded, timeout=60_000) for encoded in batches]
        numbers = [wire.send(request) for request in requests]
        assert [produced(answer).base_offset
                for answer in map(wire.receive, requests, numbers)] == list(range(8))
    answers = client.log.ProduceStream(
        logs.ProduceStreamRequest(partition=place("packed"), encoded_batch=encoded)
        for encoded in batches)
    assert [answer.base_offset for answer in answers] == list(range(8, 16))


def test_requests_without_acks_are_stored_although_their_client_closes_at_once(make_server):
    server = make_server({"memory.limit": "256MiB"})
    Client(server.channel()).create("packed")
    requests = [produce("packed", batch([b"x" * size], codec="gzip"), acks=0)
                for size in (8 * MIB, 1) * 2]
    with Wire(server) as wire:
        for request in requests:
            wire.send(request)
    with Wire(server) as wire:
        eventually(lambda: listed(wire.ask(list_offsets("packed", -1))).offset == 4,
                   what="all four records")


def test_a_batch_may_decompress_to_half_of_the_memory_limit(make_server):
    server = make_server({"memory.limit": "64MiB"})
    Client(server.channel()).create("packed")
    with Wire(server) as wire:
        fitting, excessive = (
            produced(wire.ask(produce("packed", batch([b"x" * MIB] * count, codec="gzip"))))
            for count in (31, 33))
    assert fitting.error_code == NONE and excessive.error_code != NONE
    assert f"exceed {32 * MIB} bytes" in excessive.error_message


def test_unread_responses_without_records_stay_within_their_budget(make_server):
    server = make_server({"memory.responses": "2MiB", "limits.connection.stall": "1s"})
    request = metadata([f"{number:0200}" for number in range(500)])

    def has_closed_one():
        assert metric(server, "cordwood_memory_used_bytes", "memory.responses")[0] <= 2 * MIB
        return "limits.connection.stall" in server.log()

    with contextlib.ExitStack() as clients:
        for _ in range(4):
            wire = clients.enter_context(Wire(server))
            wire.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            for _ in range(60):
                wire.send(request)
        eventually(has_closed_one, what="the end of a stall")
        with Wire(server) as wire:
            assert len(wire.ask(request).topics) == 500
    wait_until_released([server])


def test_a_batch_of_tiny_records_is_decoded_in_parts(binary, tmp_path):
    count = 150_000 * SCALE
    with limited(binary, tmp_path, 1) as (server,):
        client = Client(server.channel())
        client.create("tiny", max_message_bytes=9 * MIB)
        client.produce_encoded("tiny", batch([b""] * count, codec="gzip"))
        assert [offset for offset, _ in client.read("tiny", timeout=600)] == list(range(count))
        assert metric(server, "cordwood_records_read_total", "tiny") == [count]


def idle_kafka_producer(server, value, encoded, clients):
    wire = clients.enter_context(Wire(server))
    assert produced(wire.ask(produce("orders", encoded, timeout=60_000))).error_code == NONE


def idle_grpc_producer(server, value, encoded, clients):
    requests = queue.SimpleQueue()
    requests.put(logs.ProduceStreamRequest(
        partition=place("orders"), records=[records.Record(value=value)]))
    answers = Client(server.channel()).log.ProduceStream(iter(requests.get, None))
    clients.callback(lambda: (requests.put(None), list(answers)))
    assert not next(answers).HasField("error")


def idle_grpc_consumer(server, value, encoded, clients):
    messages = Client(server.channel()).consume("orders", follow=True, timeout=600)
    clients.callback(messages.cancel)
    assert next(messages).records[0].value == value


@pytest.mark.parametrize("idle", [idle_kafka_producer, idle_grpc_producer, idle_grpc_consumer],
                         ids=["kafka", "producer", "grpc"])
def test_idle_clients_do_not_keep_their_last_message(servers, idle):
    leader, other = create(servers, "orders")
    target, value = leader if idle is idle_kafka_producer else other, b"x" * 900_000
    Client(leader.channel()).produce("orders", [value])
    with contextlib.ExitStack() as clients:
        encoded = bytes(fetched(clients.enter_context(Wire(leader)).ask(fetch("orders"))).records)
        for _ in range(100 * min(SCALE, 4)):
            idle(target, value, encoded, clients)
        eventually(lambda: max(map(anonymous_bytes, servers)) < (60 + 4 * SCALE) * MIB,
                   what="that the messages are released")


def test_servers_that_forward_to_each_other_do_not_wait_for_each_other(binary, tmp_path):
    settings = {"memory.responses": "8MiB", "memory.forwarding": "4MiB"}
    with limited(binary, tmp_path, 3, **settings) as servers:
        clients = [Client(server.channel()) for server in servers]
        create(servers, "orders", 3)
        for partition in (0, 1, 2) * 4:
            clients[0].produce("orders", [b"x" * 900_000], partition)
        with concurrent.futures.ThreadPoolExecutor(48) as pool:
            counts = pool.map(
                lambda number: len(clients[number % 3].read("orders", partition=number // 3 % 3)),
                range(48))
            assert list(counts) == [4] * 48


def test_the_end_of_a_large_unary_request_is_read_in_a_full_budget(make_server):
    server = make_server({"memory.grpc_requests": "1MiB"})
    Client(server.channel()).create("orders")
    request = logs.ProduceRequest(
        partition=place("orders"), records=[records.Record(value=b"x" * 900_000)]
    ).SerializeToString()
    data = b"\0" + struct.pack(">I", len(request)) + request
    with contextlib.closing(http2.Connection(server.address)) as connection:
        path = http2.headers("/cordwood.v1.LogService/Produce")
        connection.send(http2.frame(http2.HEADERS, http2.END_HEADERS, 1, path))
        window = 65_535
        for start in range(0, len(data), 16_000):
            while window < 16_000:
                window += struct.unpack(">I", connection.expect(http2.WINDOW_UPDATE, 1))[0]
            connection.send(http2.frame(http2.DATA, 0, 1, data[start:start + 16_000]))
            window -= 16_000
        time.sleep(0.5)
        connection.send(http2.frame(http2.DATA, http2.END_STREAM, 1))
        connection.expect(http2.DATA, 1)
    assert Client(server.channel()).end("orders") == 1


def test_many_large_producers_take_turns(servers):
    leader, other = create(servers, "orders")
    value = b"x" * (4 * MIB)
    with Wire(leader) as wire:
        # Python computes checksums slowly.
        Client(leader.channel()).produce("orders", [value])
        encoded = bytes(fetched(wire.ask(fetch("orders"))).records)

    def send(number):
        if number % 2:
            with Wire(leader, timeout=300) as wire:
                answer = produced(wire.ask(produce("orders", encoded, timeout=300_000)))
                assert answer.error_code == NONE
                return answer.base_offset
        request = logs.ProduceStreamRequest(
            partition=place("orders"), records=[records.Record(value=value)])
        options = [("grpc.use_local_subchannel_pool", 1)]
        with grpc.insecure_channel(other.address, options) as channel:
            [answer] = Client(channel).log.ProduceStream(iter([request]), timeout=300)
        assert not answer.HasField("error"), answer
        return answer.base_offset

    senders = 80 * min(SCALE, 4)
    with concurrent.futures.ThreadPoolExecutor(senders) as pool:
        assert sorted(pool.map(send, range(senders))) == list(range(1, senders + 1))
