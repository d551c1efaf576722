# SPDX-License-Identifier: Apache-2.0
"""TLS on the ports for clients, with other people's clients and openssl."""

import json
import signal
import socket
import ssl
import subprocess

import grpc
import pytest

from certificates import Authority
from clients import Client, status_of
from kafka_clients import AIOKAFKA, CONFLUENT, KAFKA_PYTHON, KCAT, Record, by_name
from server import Server, environment, eventually, refusal_of

SECONDS = 60
RECORDS = [Record(b"key", b"one"), Record(None, b"two")]


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("certificates"))


@pytest.fixture(scope="module")
def identity(authority):
    """The certificate of a client, and its key."""
    return authority.issue("client")


def settings_of(authority, name="server", **more):
    certificate, key = authority.issue(name)
    return {"tls.cert": certificate, "tls.key": key,
            **{key.replace("__", "."): value for key, value in more.items()}}


@pytest.fixture(scope="module")
def server(binary, tmp_path_factory, authority):
    """A server whose clients need certificates."""
    server = Server(binary, tmp_path_factory.mktemp("tls"),
                    settings_of(authority, tls__ca=authority.certificate)).start()
    yield server
    assert server.is_running(), f"a test brought the server down:\n{server.log()}"
    assert server.stop() == 0


@pytest.fixture
def open_server(make_server, authority):
    """A server that asks clients for no certificate."""
    return make_server(settings_of(authority, "open"))


def channel(server, authority, identity=None):
    certificate, key = [file.read_bytes() for file in identity] if identity else (None, None)
    credentials = grpc.ssl_channel_credentials(
        authority.certificate.read_bytes(), key, certificate)
    made = grpc.secure_channel(
        server.address, credentials, options=[("grpc.use_local_subchannel_pool", 1)])
    server.channels.append(made)
    return made


def s_client(address, *arguments):
    """What openssl's client says of a connection."""
    result = subprocess.run(
        ["openssl", "s_client", "-connect", address, *map(str, arguments)], input=b"",
        capture_output=True, timeout=SECONDS)
    return (result.stdout + result.stderr).decode(errors="replace")


def librdkafka(authority, identity):
    return {"security.protocol": "ssl", "ssl.ca.location": str(authority.certificate),
            "ssl.certificate.location": str(identity[0]), "ssl.key.location": str(identity[1])}


def options(client, authority, identity):
    """The settings of a Kafka client for mutual TLS."""
    certificate, key = map(str, identity)
    if client is KAFKA_PYTHON:
        return {"security_protocol": "SSL", "ssl_cafile": str(authority.certificate),
                "ssl_certfile": certificate, "ssl_keyfile": key}
    if client is AIOKAFKA:
        context = ssl.create_default_context(cafile=authority.certificate)
        context.load_cert_chain(certificate, key)
        return {"security_protocol": "SSL", "ssl_context": context}
    return librdkafka(authority, identity)


@pytest.mark.parametrize("client", [CONFLUENT, KAFKA_PYTHON, AIOKAFKA], ids=by_name)
def test_kafka_clients_with_certificates(server, authority, identity, client):
    settings = options(client, authority, identity)
    topic = f"of-{client.name}"
    client.write(server, topic, RECORDS, **settings)
    assert [record.value for record in client.read(server, topic, 0, **settings)] == [
        b"one", b"two"]


def test_kcat_with_a_certificate(server, authority, identity):
    settings = librdkafka(authority, identity)
    KCAT.write(server, "of-kcat", RECORDS, **settings)
    named = [part for name, value in settings.items() for part in ("-X", f"{name}={value}")]
    read = KCAT.run(server, "-C", "-t", "of-kcat", "-e", "-f", "%s ", *named).stdout
    assert read == b"one two "


def test_grpc_with_a_certificate_and_not_without(server, authority, identity):
    client = Client(channel(server, authority, identity))
    client.create("of-grpc")
    client.produce("of-grpc", [b"one"])
    assert client.read("of-grpc") == [(0, b"one")]
    for stranger in (channel(server, authority), server.channel()):
        code, *_ = status_of(lambda: Client(stranger).end("of-grpc"))
        assert code == grpc.StatusCode.UNAVAILABLE
    eventually(lambda: "the client presented no certificate" in server.log())
    eventually(lambda: "the client does not use TLS" in server.log())


def test_commands_connect_with_the_saved_certificate(server, authority, tmp_path):
    def run(*arguments):
        return subprocess.run(
            [server.binary, *arguments], capture_output=True, text=True, timeout=SECONDS,
            env={**environment({}), "XDG_CONFIG_HOME": str(tmp_path)})

    assert run("clients", "--server", server.address).returncode != 0
    saved = run("cert", "client", "ann", "--save", "--dir", authority.folder)
    assert saved.returncode == 0, saved.stderr
    for arguments in (["--server", server.address], []):
        clients = run("clients", "-o", "json", *arguments)
        assert clients.returncode == 0, clients.stderr
        assert "ann" in [client["principal"] for client in json.loads(clients.stdout)]
        with open(tmp_path / "cordwood/client.yaml", "a") as file:
            file.write(f"server: {server.address}\n")


def test_only_tls_1_2_and_1_3(open_server):
    old = ["-cipher", "DEFAULT@SECLEVEL=0"]
    for address in (open_server.address, open_server.kafka):
        assert "New, TLSv1.3" in s_client(address, "-tls1_3")
        assert "New, TLSv1.2" in s_client(address, "-tls1_2")
        for version in ("-tls1_1", "-tls1"):
            assert "New, (NONE)" in s_client(address, version, *old)
    assert "ALPN protocol: h2" in s_client(open_server.address, "-alpn", "h2")


def test_a_handshake_that_stops_is_closed_in_time(make_server, authority):
    """Each connection ends, whether it stops in the first message, behind it or after the last."""
    server = make_server(settings_of(authority, "hasty", limits__handshake="5s"))
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    hello, connections = client_hello(), []
    for address in (server.address, server.kafka):
        host, port = address.rsplit(":", 1)
        for part in (hello[:0], hello[:100], hello):
            connection = socket.create_connection((host, int(port)), timeout=SECONDS)
            connection.sendall(part)
            connections.append(connection)
        connection = socket.create_connection((host, int(port)), timeout=SECONDS)
        connections.append(context.wrap_socket(connection))
    wait_for_the_end(connections)


def client_hello():
    """The first message of a TLS handshake."""
    context = ssl.create_default_context()
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    with pytest.raises(ssl.SSLWantReadError):
        context.wrap_bio(incoming, outgoing, server_hostname="localhost").do_handshake()
    return outgoing.read()


def wait_for_the_end(connections):
    for connection in connections:
        try:
            while connection.recv(1 << 16):
                pass
        except (ConnectionResetError, ssl.SSLError):
            pass
        connection.close()


def test_200_clients_that_stop_are_closed_and_hold_up_nobody(make_server, authority):
    """More handshakes begin at once than the limit of an address: the others wait, and succeed."""
    server = make_server(settings_of(authority, "busy", limits__handshake="5s"))
    context = ssl.create_default_context(cafile=authority.certificate)
    stopped = []
    for number in range(200):
        host, port = (server.address, server.kafka)[number % 2].rsplit(":", 1)
        connection = socket.create_connection((host, int(port)), timeout=SECONDS)
        if number < 40:
            connection.sendall(b"\x16\x03\x01\x02")
        elif number < 80:
            connection.sendall(client_hello())
        else:
            connection = context.wrap_socket(connection, server_hostname="localhost")
        stopped.append(connection)
    settings = {"security.protocol": "ssl", "ssl.ca.location": str(authority.certificate)}
    CONFLUENT.write(server, "orders", RECORDS, **settings)
    wait_for_the_end(stopped)


def test_a_port_may_differ_from_the_others(make_server, authority, identity):
    server = make_server(settings_of(
        authority, "ports", tls__ca=authority.certificate, tls__kafka__mode="optional",
        tls__kafka__client_auth="none"))
    CONFLUENT.write(server, "both", RECORDS[:1])
    CONFLUENT.write(server, "both", RECORDS[1:], **{
        "security.protocol": "ssl", "ssl.ca.location": str(authority.certificate)})
    read = Client(channel(server, authority, identity)).read("both")
    assert read == [(0, b"one"), (1, b"two")]
    for stranger in (channel(server, authority), server.channel()):
        code, *_ = status_of(lambda: Client(stranger).end("both"))
        assert code == grpc.StatusCode.UNAVAILABLE


def test_a_large_fetch_comes_whole_beside_small_ones(open_server, authority):
    settings = {"security.protocol": "ssl", "ssl.ca.location": str(authority.certificate)}
    large = [Record(None, bytes([number]) * 900_000) for number in range(24)]
    CONFLUENT.write(open_server, "large", large, **settings)
    CONFLUENT.write(open_server, "small", RECORDS, **settings)
    read = CONFLUENT.read(open_server, "large", 0, **settings, **{
        "fetch.message.max.bytes": 32 << 20, "fetch.max.bytes": 64 << 20,
        "receive.message.max.bytes": 100 << 20})
    assert [record.value for record in read] == [record.value for record in large]
    assert len(CONFLUENT.read(open_server, "small", 0, **settings)) == 2


def test_plaintext_and_tls_on_the_same_ports(make_server, authority):
    server = make_server(settings_of(authority, "both", tls__mode="optional"))
    settings = {"security.protocol": "ssl", "ssl.ca.location": str(authority.certificate)}
    CONFLUENT.write(server, "both", RECORDS[:1])
    CONFLUENT.write(server, "both", RECORDS[1:], **settings)
    for connection in (server.channel(), channel(server, authority)):
        assert Client(connection).read("both") == [(0, b"one"), (1, b"two")]


def test_new_files_are_used_without_a_restart_and_end_old_sessions(
        make_server, authority, identity, tmp_path):
    server = make_server(settings_of(authority, "changing", tls__ca=authority.certificate))
    client = Client(channel(server, authority, identity))
    client.create("kept")
    session, (certificate, key) = tmp_path / "session", identity
    shown = ["-tls1_2", "-cert", certificate, "-key", key]
    s_client(server.address, *shown, "-sess_out", session)
    assert "Reused, TLSv1.2" in s_client(server.address, *shown, "-sess_in", session)

    def reload(says):
        before = len(server.log())
        server.process.send_signal(signal.SIGHUP)
        return eventually(lambda: next(
            (line for line in map(json.loads, server.log()[before:].splitlines())
             if says in line["msg"]), None), what=f"a line that says {says!r}")

    authority.issue("successor", into="changing")
    reload("use the new TLS files")
    said = s_client(server.address, *shown, "-sess_in", session)
    assert "New, TLSv1.2" in said and "CN = successor" in said
    client.produce("kept", [b"over the old connection"])
    # A key that does not fit changes nothing.
    (authority.folder / "changing-key.pem").write_bytes(key.read_bytes())
    assert "does not match the certificate" in reload("the previous certificate")["error"]
    assert "CN = successor" in s_client(server.address, *shown)


def test_files_that_cannot_be_used_stop_the_start(binary, authority, tmp_path):
    settings = {**settings_of(authority, "bad"), "data_dir": tmp_path,
                "listen.grpc.address": "127.0.0.1:0", "listen.kafka.address": "none",
                "gossip.bind": "none"}
    missing = refusal_of(binary, {**settings, "tls.key": tmp_path / "missing.pem"})
    assert "CW-4004" in missing and "missing.pem cannot be read: No such file" in missing
    other = refusal_of(binary, {**settings, "tls.key": authority.key})
    assert "CW-4004" in other and "does not match the certificate" in other
