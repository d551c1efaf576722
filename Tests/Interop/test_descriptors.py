# SPDX-License-Identifier: Apache-2.0
"""A server that has no file descriptor left."""

import contextlib
import resource
import signal
import socket
import time

import grpc
import pytest

from clients import Client, topics
from kafka_wire import NONE, Wire, api_versions
from server import eventually


def connect(address):
    host, port = address.rsplit(":", 1)
    return socket.create_connection((host, int(port)), timeout=60)


def is_taken(server, before):
    """Whether the server comes to have more descriptors than before."""
    deadline = time.monotonic() + 1
    while server.descriptor_count() <= before:
        if time.monotonic() > deadline:
            return False
        time.sleep(0.001)
    return True


@pytest.mark.parametrize("listener", ["kafka", "address", "gossip"])
def test_a_connection_that_finds_no_descriptor_waits_and_costs_nothing(make_server, listener):
    server = make_server({"limits.handshake": "10m"})
    # Only now, since a server shares out what it finds at its start.
    limit = server.descriptor_count() + 20
    resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (limit, limit))
    connections = []
    while True:
        before = server.descriptor_count()
        address = server.kafka if before < limit - 1 else getattr(server, listener)
        connections.append(connect(address))
        if not is_taken(server, before):
            break
    before = server.cpu_seconds()
    time.sleep(2)
    used = server.cpu_seconds() - before
    assert used < 0.2, f"{used:.2f} s of processor time in 2 s"
    for connection in connections:
        connection.close()
    assert server.is_running(), server.log()
    with Wire(server) as wire:
        assert wire.ask(api_versions()).error_code == NONE
    Client(server.channel()).topics.ListTopics(topics.ListTopicsRequest(), timeout=60)
    with connect(server.gossip) as stream:
        # A stream that is no gossip is closed, by whoever has accepted it.
        stream.sendall(b"\xff" * 100)
        try:
            while stream.recv(4096):
                pass
        except ConnectionResetError:
            pass


@contextlib.contextmanager
def without_descriptors(server):
    limits = resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (0, limits[1]))
    yield
    assert server.is_running(), server.log()
    resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, limits)


def test_a_server_without_descriptors_survives_a_backlog_of_tasks(make_server):
    server = make_server()
    client = Client(server.channel())
    client.create("kept")
    with without_descriptors(server):
        # Once a second, Dispatch opens files in /proc if a task waits for a thread. After a pause,
        # that check is due together with the timers of all tasks.
        server.process.send_signal(signal.SIGSTOP)
        time.sleep(1.1)
        server.process.send_signal(signal.SIGCONT)
        listed = client.topics.ListTopics(topics.ListTopicsRequest(), timeout=60)
        assert "kept" in [topic.name for topic in listed.topics]


def test_a_server_takes_records_again_after_its_journal_lacked_a_descriptor(make_server):
    server = make_server()
    client = Client(server.channel())
    client.create("orders")
    acknowledged = []

    def is_acknowledged():
        value = f"record {len(acknowledged)}".encode()
        try:
            acknowledged.append((client.produce("orders", [value]).base_offset, value))
        except grpc.RpcError:
            return False
        return True

    assert is_acknowledged()
    with without_descriptors(server):
        # Needs files, so the server closes its idle ones, the journal of votes among them.
        with contextlib.suppress(grpc.RpcError):
            client.topics.CreateTopic(topics.CreateTopicRequest(name="late"), timeout=2)
        # The journal records the ends of the logs once a second.
        deadline = time.monotonic() + 3
        while time.monotonic() < deadline:
            is_acknowledged()
            time.sleep(0.05)
    eventually(is_acknowledged, what="that a record is acknowledged")
    client.create("later")
    client.produce("later", [b"first"])
    server.kill()
    client = Client(server.start().channel())
    assert set(acknowledged) <= set(client.read("orders"))
    assert client.read("later") == [(0, b"first")]
