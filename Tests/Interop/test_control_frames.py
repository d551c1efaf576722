# SPDX-License-Identifier: Apache-2.0
"""Pings, cancelled calls and the end of a connection harm no other call on it."""

import os
import pathlib
import shutil
import struct
import subprocess

import grpc
import pytest

import http2
from clients import Client, book, status_of
from http2 import ACK, CANCEL, DATA, END_STREAM, GOAWAY, HEADERS, PING, RST_STREAM, frame, message

# Twice what swift-nio-http2 allows in 30 s.
MANY = 400


def request(value):
    return book.ProduceRequest(record=book.Record(value=value)).SerializeToString()


def test_a_client_may_ping_behind_every_answer(shared):
    connection = http2.Connection(shared.address)
    stream = connection.call("ProduceStream")
    for number in range(MANY):
        connection.send(message(stream, request(b"pinged")))
        connection.expect(DATA, stream)
        data = struct.pack(">Q", number)
        connection.send(frame(PING, 0, 0, data))
        assert connection.expect(PING, flags=ACK) == data
    connection.close()


def test_cancelled_calls_leave_the_others_alone(shared):
    connection = http2.Connection(shared.address)
    healthy = connection.call("ProduceStream", request(b"healthy"))
    connection.expect(DATA, healthy)
    for number in range(MANY):
        cancelled = connection.call("ConsumeStream", b"", ends=True)
        if number % 2:
            # Cancelled once it has begun; the others are before.
            connection.expect(HEADERS, cancelled)
        connection.send(frame(RST_STREAM, 0, cancelled, CANCEL))
    connection.send(message(healthy, request(b"healthy")))
    connection.expect(DATA, healthy)
    connection.close()


def test_pings_without_calls_are_refused(shared):
    connection = http2.Connection(shared.address)
    connection.send(*[frame(PING, 0, 0, bytes(8))] * 10)
    found = connection.receive()
    while found and found[0] != GOAWAY:
        found = connection.receive()
    assert found and b"too_many_pings" in found[3]
    connection.close()


def test_calls_outlive_the_age_of_their_connection(make_server):
    server = make_server({"limits.connection.age": "1s"})
    connection = http2.Connection(server.address)
    stream = connection.call("ProduceStream", request(b"young"))
    connection.expect(DATA, stream)
    ends = []
    while len(ends) < 2:
        kind, flags, _, payload = connection.receive()
        if kind == PING and not flags & ACK:
            connection.send(frame(PING, ACK, 0, payload))
        elif kind == GOAWAY:
            ends.append(struct.unpack(">II", payload[:8]))
        else:
            assert not flags & END_STREAM
    # First that there will be an end, then which call was the last.
    assert ends == [(2**31 - 1, 0), (stream, 0)]
    connection.send(message(stream, request(b"old")))
    connection.expect(DATA, stream)
    connection.send(frame(DATA, END_STREAM, stream))
    connection.expect(HEADERS, stream, END_STREAM)
    while connection.receive():
        pass
    connection.close()


@pytest.mark.parametrize("goaways", [1, 2])
def test_a_call_that_crosses_goaway_leaves_the_others_alone(make_server, goaways):
    server = make_server({"limits.connection.age": "1s"})
    connection = http2.Connection(server.address)
    running = connection.call("ProduceStream", request(b"before"))
    connection.expect(GOAWAY)
    if goaways == 2:
        connection.send(frame(PING, ACK, 0, connection.expect(PING)))
        connection.expect(GOAWAY)
    late = connection.call("ProduceStream")
    discarded = message(late, request(b"late"))
    connection.send(discarded, frame(http2.WINDOW_UPDATE, 0, late, struct.pack(">I", 1)))
    assert connection.expect(http2.WINDOW_UPDATE) == struct.pack(">I", len(discarded) - 9)
    connection.send(message(running, request(b"after")), frame(DATA, END_STREAM, running))
    connection.expect(HEADERS, running, END_STREAM)
    connection.close()
    stored = Client(server.channel()).read("default")
    assert [value for _, value in stored] == [b"before", b"after"]


@pytest.mark.parametrize("last_call", ["finished", "cancelled"])
def test_frames_after_goaway_and_the_last_call_are_no_error(make_server, last_call):
    server = make_server({"limits.connection.age": "1s"})
    connection = http2.Connection(server.address)
    last = connection.call("ProduceStream")
    connection.expect(GOAWAY)
    ping = connection.expect(PING)
    frames = [frame(http2.WINDOW_UPDATE, 0, stream, struct.pack(">I", 1)) for stream in (0, last)]
    frames += [frame(http2.SETTINGS), frame(http2.PRIORITY, 0, last, bytes(5))]
    if last_call == "finished":
        connection.send(frame(DATA, END_STREAM, last))
        connection.expect(HEADERS, last, END_STREAM)
    else:
        frames.insert(0, frame(RST_STREAM, 0, last, CANCEL))
    connection.send(*frames, frame(PING, ACK, 0, ping))
    # Only this GOAWAY tells a client that it may safely repeat its later calls.
    assert connection.expect(GOAWAY) == struct.pack(">II", last, 0)
    connection.close()


def test_a_call_gets_window_updates_after_goaway(make_server):
    server = make_server({"limits.connection.age": "1s"})
    connection = http2.Connection(server.address)
    # Streams begin with an empty window.
    connection.send(frame(http2.SETTINGS, 0, 0, struct.pack(">HI", 4, 0)))
    stream = connection.call("Produce", request(b"waiting"), ends=True)
    connection.expect(GOAWAY)
    connection.send(frame(http2.WINDOW_UPDATE, 0, stream, struct.pack(">I", 1000)))
    connection.expect(DATA, stream)
    connection.close()


def test_hundreds_of_calls_may_cross_goaway(make_server):
    server = make_server({"limits.connection.age": "1s"})
    connection = http2.Connection(server.address)
    running = connection.call("ProduceStream")
    connection.expect(GOAWAY)
    ping = connection.expect(PING)
    for _ in range(250):
        connection.call("Produce", request(b"late"), ends=True)
    connection.send(frame(PING, ACK, 0, ping))
    for _ in range(2):
        assert connection.expect(GOAWAY) == struct.pack(">II", running, 0)
    connection.send(message(running, request(b"after")))
    connection.expect(DATA, running)
    connection.close()
    assert [value for _, value in Client(server.channel()).read("default")] == [b"after"]


def test_reads_that_end_inside_a_frame_take_no_memory(make_server):
    server = make_server({"limits.connection.age": "1s"})
    connection = http2.Connection(server.address)
    connection.call("ProduceStream")
    connection.expect(GOAWAY)
    data = frame(DATA, 0, connection.call("ProduceStream"), bytes(60_000))
    statm = pathlib.Path(f"/proc/{server.process.pid}/statm")
    before = int(statm.read_text().split()[1])
    connection.send(data[:100])
    for _ in range(2000):
        connection.send(data[100:], data[:100])
        connection.expect(http2.WINDOW_UPDATE)
    growth = (int(statm.read_text().split()[1]) - before) * os.sysconf("SC_PAGE_SIZE")
    assert growth < 2000 * len(data) / 2
    connection.close()


def test_a_call_that_the_server_ends_says_so(make_server):
    server = make_server({"limits.connection.age": "1s", "limits.connection.grace": "5s"})
    client = Client(server.channel())
    client.create("quiet")
    code, reason, _ = status_of(lambda: client.consume("quiet", follow=True))
    assert (code, reason) == (grpc.StatusCode.UNAVAILABLE, "CW-3001")


@pytest.fixture(scope="session")
def go_client(tmp_path_factory):
    """The program in Tests/Interop/grpc_go, built against Debian's grpc-go."""
    sources = "/usr/share/gocode"
    if not shutil.which("go") or not os.path.exists(f"{sources}/src/google.golang.org/grpc"):
        pytest.skip("needs grpc-go: apt-get install golang-go golang-google-grpc-dev")
    directory = tmp_path_factory.mktemp("go")
    program = directory / "client"
    environment = {**os.environ, "GO111MODULE": "off", "GOPATH": sources,
                   "GOCACHE": str(directory / "cache")}
    subprocess.run(
        ["go", "build", "-o", program, os.path.join(os.path.dirname(__file__), "grpc_go", "main.go")],
        check=True, env=environment, timeout=300)
    shutil.rmtree(directory / "cache")
    return program


def test_grpc_go_stores_each_record_once(go_client, make_server):
    server = make_server()
    client = Client(server.channel())
    client.book.Produce(book.ProduceRequest(record=book.Record(value=b"first")), timeout=20)
    subprocess.run([go_client, server.address, "2", "500", str(MANY)], check=True, timeout=600)
    values = sorted(value.decode() for _, value in client.read("default"))
    wanted = [f"stream {stream} record {number}" for stream in range(2) for number in range(500)]
    assert values == sorted(["first", *wanted])
