# SPDX-License-Identifier: Apache-2.0
"""Keys of certificates that are refused: on the ports for clients, and of removed servers."""

import hashlib
import subprocess

import confluent_kafka
import grpc
import pytest

from certificates import Authority
from clients import Client, status_of
from cluster import SECONDS, Cluster
from server import Server, environment, eventually


def run(server, authority, identity, *command):
    """A command of an administrator with a certificate."""
    certificate, key = identity
    variables = {"CORDWOOD_SERVER": server.address, "CORDWOOD_CLIENT_CA": str(authority.certificate),
                 "CORDWOOD_CLIENT_CERT": str(certificate), "CORDWOOD_CLIENT_KEY": str(key)}
    return subprocess.run(
        [str(server.binary), *map(str, command)], capture_output=True, text=True,
        timeout=2 * SECONDS, env={**environment({}), **variables})


def channel(server, authority, identity):
    certificate, key = [file.read_bytes() for file in identity]
    credentials = grpc.ssl_channel_credentials(
        authority.certificate.read_bytes(), key, certificate)
    made = grpc.secure_channel(
        server.address, credentials, options=[("grpc.use_local_subchannel_pool", 1)])
    server.channels.append(made)
    return made


def kafka_client(server, authority, identity):
    return confluent_kafka.Producer({
        "bootstrap.servers": server.kafka, "security.protocol": "ssl",
        "ssl.ca.location": str(authority.certificate), "ssl.certificate.location": str(identity[0]),
        "ssl.key.location": str(identity[1])})


def is_served(client):
    """Whether a Kafka client learns of the topics, over the connection that it has or a new one."""
    try:
        return "default" in client.list_topics(timeout=3).topics
    except confluent_kafka.KafkaException:
        return False


def fingerprint(certificate):
    """The SHA-256 of a certificate's public key, by openssl."""
    key = subprocess.run(["openssl", "x509", "-in", certificate, "-pubkey", "-noout"],
                         check=True, capture_output=True).stdout
    encoded = subprocess.run(["openssl", "pkey", "-pubin", "-outform", "der"], input=key,
                             check=True, capture_output=True).stdout
    return hashlib.sha256(encoded).hexdigest()


@pytest.mark.parametrize("mode", ["required", "optional"])
def test_a_stolen_key_is_cut_off_at_once(binary, tmp_path, mode):
    authority = Authority(tmp_path / "certificates")
    certificate, key = authority.issue("server")
    admin, stolen, other = [authority.issue(name) for name in ("admin", "stolen", "other")]
    server = Server(binary, tmp_path, {
        "tls.cert": certificate, "tls.key": key, "tls.ca": authority.certificate,
        "tls.mode": mode}).start()
    try:
        open_call = Client(channel(server, authority, stolen)).consume("default", follow=True)
        thief, friend = [kafka_client(server, authority, identity) for identity in (stolen, other)]
        assert is_served(thief) and is_served(friend)

        refused = run(server, authority, admin, "cert", "refuse", stolen[0])
        assert refused.returncode == 0, refused.stderr
        assert fingerprint(stolen[0]) in refused.stderr
        code, *_ = status_of(lambda: open_call)
        assert code == grpc.StatusCode.UNAVAILABLE
        assert not is_served(thief) and is_served(friend)
        code, *_ = status_of(lambda: Client(channel(server, authority, stolen)).end("default"))
        assert code == grpc.StatusCode.UNAVAILABLE
        eventually(lambda: "stolen was refused: its key" in server.log())

        own = run(server, authority, admin, "cert", "refuse", admin[0])
        assert own.returncode != 0 and "lock yourself out" in own.stderr, own.stderr
        servers = run(server, authority, admin, "cert", "refuse", certificate)
        assert servers.returncode != 0 and "uses this key" in servers.stderr, servers.stderr

        assert fingerprint(stolen[0]) in run(server, authority, admin, "cert", "refused").stdout
        accepted = run(server, authority, admin, "cert", "accept", fingerprint(stolen[0]))
        assert accepted.returncode == 0, accepted.stderr
        assert is_served(kafka_client(server, authority, stolen))
        assert server.stop() == 0
    finally:
        server.kill()


def test_the_key_of_a_removed_server_is_refused(binary, tmp_path):
    """The servers have certificates of their own, and the removed one cannot come back with its."""
    authority = Authority(tmp_path / "certificates")
    admin = authority.issue("admin")
    cluster = Cluster(binary, tmp_path, count=4)
    cluster.client = {
        "security.protocol": "ssl", "ssl.ca.location": str(authority.certificate),
        "ssl.certificate.location": str(admin[0]), "ssl.key.location": str(admin[1]),
        "ssl.endpoint.identification.algorithm": "none"}
    for number, server in cluster.servers.items():
        certificate, key = authority.issue(f"server-{number}")
        server.settings |= {
            "tls.cert": certificate, "tls.key": key, "tls.ca": authority.certificate,
            "tls.servers": "server-1, server-2, server-3, server-4"}
    try:
        cluster.start()
        first = cluster.servers[1]

        def command(*words):
            """Over the socket in the data directory: no certificate has the server's address."""
            return subprocess.run(
                [str(binary), *words, "--server", f"unix:{first.data}/admin/socket"],
                capture_output=True, text=True, timeout=2 * SECONDS, env=environment({}))

        drained = command("cluster", "drain", "server-4", "--wait")
        assert drained.returncode == 0, drained.stderr
        said = eventually(lambda: next(
            (result.stderr for result in [command("cluster", "remove", "server-4", "--yes")]
             if result.returncode == 0), None), SECONDS, "the removal of the drained server")
        assert "its certificate key is now refused" in said
        key = fingerprint(cluster.servers[4].settings["tls.cert"])
        assert key in command("cert", "refused").stdout
        eventually(lambda: "server-4 was refused: its key" in first.log(), SECONDS,
                   "that the removed server is cut off")
        cluster.servers.pop(4).kill()
        assert set(cluster.metadata().brokers) == {1, 2, 3}
    finally:
        cluster.kill()
