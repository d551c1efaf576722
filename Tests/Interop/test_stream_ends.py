# SPDX-License-Identifier: Apache-2.0
"""Every stream ends with its connection, its user and its rights."""

import itertools
import queue
import random
import re
import socket
import struct
import subprocess
import time

import grpc
import pytest

from clients import SECONDS, book, logs, place, records
from logins import ALICE, SASL, Proof, Site, receive, send, string

numbers = itertools.count()


@pytest.fixture(scope="module")
def site(binary, tmp_path_factory):
    with Site(binary, tmp_path_factory.mktemp("streams"), SASL, count=3) as site:
        site.run("cluster", "status", "--wait")
        site.run("produce", "default", text="one\n")
        yield site


@pytest.fixture
def alone(binary, tmp_path):
    with Site(binary, tmp_path, {}) as site:
        yield site


def new_user(site):
    name = f"user-{next(numbers)}-"
    site.add_user(name)
    return Proof(name)


def remove(site, proof):
    site.run("user", "remove", proof.user)
    site.wait_for_all(lambda server: proof.user not in site.run("user", "list", at=server))


def tail(site, server, proof, topic="orders"):
    connection, response = site.request(server, f"/api/v1/topics/{topic}/tail", proof)
    assert response.status == 200 and response.readline().startswith(b":")
    return connection, response


def readers(site, server, proof):
    """A stream of each kind that the server writes, after its first message."""
    client = site.client(server)
    options = {"metadata": proof.metadata, "timeout": SECONDS}
    streams = [
        site.consume(server, proof, follow=True),
        client.book.ConsumeStream(book.ConsumeRequest(offset=0), **options),
        client.channel.unary_stream("/cordwood.v1.MemberService/WatchMembers")(b"", **options)]
    for stream in streams:
        next(stream)
    return streams


def end_of(stream):
    """The status that a stream ends with, and its messages until then."""
    messages = []
    with pytest.raises(grpc.RpcError) as error:
        for message in stream:
            messages.append(str(message))
    return error.value.code(), "".join(messages)


def records_read(site, topic):
    page = site.get(site.first, "/metrics")[1].decode()
    found = re.search(rf'cordwood_records_read_total{{topic="{topic}"}} (\d+)', page)
    return int(found[1]) if found else 0


def test_a_tail_ends_when_its_client_leaves(alone):
    connection, response = tail(alone, alone.first, ALICE)
    # The server sees the same as after a close, and the test can see the server's reaction.
    connection.sock.shutdown(socket.SHUT_WR)
    while line := response.readline():
        assert line != b":\n", "the tail still sends signs of life"
    connection.close()
    alone.run("produce", "orders", text="two\n")
    assert alone.run("consume", "orders") == "one\ntwo\n"
    assert records_read(alone, "orders") == 2


def shorten(files, authority, seconds):
    """Issues a certificate again, valid for some seconds."""
    (certificate, key), folder = files, authority.folder
    (folder / "index").touch()
    (folder / "ca.cnf").write_text(
        "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nserial=serial\nnew_certs_dir=.\n"
        "default_md=sha256\npolicy=names\n[names]\ncommonName=supplied\n")
    end = time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + seconds))
    for arguments in (
            ["x509", "-x509toreq", "-in", certificate, "-key", key, "-out", "request"],
            ["ca", "-batch", "-notext", "-config", "ca.cnf", "-rand_serial", "-enddate", end,
             "-cert", authority.certificate, "-keyfile", authority.key, "-in", "request",
             "-out", certificate]):
        subprocess.run(["openssl", *arguments], cwd=folder, check=True, capture_output=True)


def test_a_tail_ends_with_its_certificate(binary, tmp_path):
    with Site(binary, tmp_path, {}, tls=True) as site:
        shorten(site.files("carol"), site.authority, seconds=20)
        connection, response = tail(site, site.first, Proof(certificate="carol"))
        assert next(line for line in response if line.strip(b":\n")) == b"event: error\n"
        response.read()
        # The connection is still open, but no longer proves a name.
        connection.request("GET", "/api/v1/topics")
        assert connection.getresponse().status == 401
        connection.close()


def test_a_page_does_not_read_the_rest_of_the_partition(alone):
    client = alone.client(alone.first)
    client.create("large")
    value = random.Random(1).randbytes(700_000)  # Does not compress.
    for _ in range(16):
        client.produce("large", [value])
    assert alone.get(alone.first, "/api/v1/topics/large/records?limit=1")[0] == 200
    assert len(client.read("large")) == 16
    assert records_read(alone, "large") - 16 <= 8


def test_tails_end_with_their_user(site):
    proof = new_user(site)
    tails = [tail(site, server, proof) for server in site.servers]
    remove(site, proof)
    site.run("produce", "orders", text="secret\n")
    for connection, response in tails:
        line = next(line for line in response if line.strip() not in (b"", b":"))
        assert line == b"event: error\n" and b"CW-1021" in response.read()
        connection.close()


@pytest.mark.parametrize("change", ["removal", "new password"])
def test_grpc_readers_end_with_their_login(site, change):
    proof = new_user(site)
    streams = [stream for server in site.servers for stream in readers(site, server, proof)]
    secret = f"secret-{next(numbers)}"
    if change == "removal":
        remove(site, proof)
        for topic in ("orders", "default"):
            site.run("produce", topic, text=secret)
    else:
        site.run("user", "passwd", proof.user, text="another")
    for stream in streams:
        code, messages = end_of(stream)
        assert code == grpc.StatusCode.UNAUTHENTICATED and secret not in messages


def test_grpc_writers_end_with_their_user(site):
    proof = new_user(site)

    def request(value):
        return logs.ProduceStreamRequest(
            partition=place("orders"), records=[records.Record(value=value)])

    writers = []
    for server in site.servers:
        requests = queue.Queue()
        requests.put(request(b"allowed"))
        stream = site.client(server).log.ProduceStream(
            iter(requests.get, None), metadata=proof.metadata, timeout=SECONDS)
        assert not next(stream).HasField("error")
        writers.append((requests, stream))
    remove(site, proof)
    for requests, stream in writers:
        requests.put(request(b"intruder"))
        assert end_of(stream) == (grpc.StatusCode.UNAUTHENTICATED, "")
        requests.put(None)
    assert "intruder" not in site.run("consume", "orders")


def test_a_waiting_kafka_fetch_ends_with_its_user(binary, tmp_path):
    with Site(binary, tmp_path, SASL) as site, site.kafka(site.first, ALICE) as connection:
        client = site.client(site.first)
        # Fetch v4 of the second record, which does not exist yet.
        send(connection, 1, 4, struct.pack(">iiiibi", -1, 50_000, 1, 1 << 20, 0, 1)
             + string("orders") + struct.pack(">iiqi", 1, 0, 1, 1 << 20))
        site.run("user", "remove", "alice")
        client.produce("orders", [b"secret"])
        with pytest.raises(ConnectionResetError):
            receive(connection)


def test_idle_streams_end_with_their_right(site):
    proof = new_user(site)
    for rule in (["read", "--topic", "*"], ["describe", "--cluster"]):
        site.run("acl", "allow", "alice", *rule)
    # These streams lose their right when the rules are enforced, and alice's keep theirs.
    streams = [stream for server in site.servers for stream in readers(site, server, proof)]
    tails = [tail(site, server, proof) for server in site.servers]
    kept = site.consume(site.servers[-1], ALICE, follow=True)
    next(kept)
    site.set_mode("enforce")
    try:
        for stream in streams:
            assert end_of(stream)[0] == grpc.StatusCode.PERMISSION_DENIED
        for connection, response in tails:
            assert b"event: error" in response.read()
            connection.close()
        site.run("produce", "orders", text="later\n")
        assert any(record.value == b"later" for message in kept for record in message.records)
    finally:
        kept.cancel()
        site.set_mode("off")
