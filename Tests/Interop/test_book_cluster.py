# SPDX-License-Identifier: Apache-2.0
"""The book's client on three servers with mutual TLS and its policy: it writes to the server that
GetServers names as the leader, and reads from the others."""

import grpc
import pytest

from certificates import Authority
from clients import Client, book, status_of
from cluster import SECONDS, Cluster
from server import eventually
from test_casbin import BOOK, MODEL
from test_tls_cluster import librdkafka


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    directory = tmp_path_factory.mktemp("book")
    cluster = Cluster(binary, directory)
    cluster.authority = Authority(directory / "certificates")
    certificate, key = cluster.authority.issue("server")
    cluster.client = librdkafka(cluster.authority.certificate, cluster.authority.issue("ops"))
    (directory / "model.conf").write_text(MODEL)
    (directory / "policy.csv").write_text(BOOK)
    for server in cluster.servers.values():
        server.settings |= {
            "tls.cert": certificate, "tls.key": key, "tls.ca": cluster.authority.certificate,
            "auth.casbin.model": directory / "model.conf", "auth.admins": "certificate:ops",
            "auth.casbin.policy": directory / "policy.csv"}
    try:
        cluster.start().wait_until_in_sync("default")
        yield cluster
    finally:
        cluster.kill()


def connect(cluster, user):
    """A stub for each server, by its address."""
    certificate, key = cluster.authority.issue(user)
    credentials = grpc.ssl_channel_credentials(
        cluster.authority.certificate.read_bytes(), key.read_bytes(), certificate.read_bytes())
    stubs = {}
    for server in cluster.servers.values():
        channel = grpc.secure_channel(
            server.address, credentials, [("grpc.ssl_target_name_override", "localhost")])
        server.channels.append(channel)
        stubs[server.address] = Client(channel).book
    return stubs


def leaders(stub):
    servers = stub.GetServers(book.GetServersRequest(), timeout=SECONDS).servers
    return [server.rpc_addr for server in servers if server.is_leader]


def produce(stub, value):
    request = book.ProduceRequest(record=book.Record(value=value))
    return stub.Produce(request, timeout=SECONDS).offset


@pytest.fixture
def root(cluster):
    """The stubs of the leader and of the followers."""
    stubs = connect(cluster, "root")
    [address] = eventually(lambda: leaders(next(iter(stubs.values()))), what="a leader")
    return stubs.pop(address), list(stubs.values())


def test_a_client_without_rights_finds_the_leader_and_is_denied(cluster):
    nobody, root = connect(cluster, "nobody"), connect(cluster, "root")
    for address, stub in nobody.items():
        [leader] = eventually(lambda address=address: leaders(root[address]), what="a leader")
        assert leaders(stub) == [leader]
        for attempt in (lambda leader=leader: produce(nobody[leader], b"no"),
                        lambda stub=stub: stub.Consume(book.ConsumeRequest(), timeout=SECONDS)):
            assert status_of(attempt)[0] == grpc.StatusCode.PERMISSION_DENIED


def test_a_follower_returns_a_record_that_was_just_acknowledged(root):
    leader, followers = root
    for number in range(100):
        value = b"record %d" % number
        request = book.ConsumeRequest(offset=produce(leader, value))
        assert followers[number % 2].Consume(request, timeout=SECONDS).record.value == value


def test_a_follower_streams_a_record_that_was_just_acknowledged(root):
    leader, followers = root
    for number in range(10):
        value = b"streamed %d" % number
        request = book.ConsumeRequest(offset=produce(leader, value))
        stream = followers[number % 2].ConsumeStream(request, timeout=SECONDS)
        assert next(stream).record.value == value
        stream.cancel()


def test_a_follower_reports_the_leaders_end_of_the_log(root):
    leader, followers = root
    for follower in followers:
        request = book.ConsumeRequest(offset=produce(leader, b"last") + 1)
        code, _, metadata = status_of(
            lambda follower=follower, request=request: follower.Consume(request, timeout=SECONDS))
        assert code == grpc.StatusCode.OUT_OF_RANGE
        assert int(metadata["next_offset"]) == request.offset
