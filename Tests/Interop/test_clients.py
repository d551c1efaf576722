# SPDX-License-Identifier: Apache-2.0
"""`cordwood clients` names other people's clients, and what they were refused."""

import json
import subprocess

import confluent_kafka
import grpc
import kafka
import pytest

from certificates import Authority
from clients import Client
from cluster import SECONDS, cluster  # noqa: F401
from server import Server, environment, eventually


def clients(server, *arguments):
    """The rows that the command prints."""
    result = subprocess.run(
        [str(server.binary), "clients", "-o", "json", *arguments], capture_output=True, text=True,
        check=True, timeout=SECONDS, env={**environment({}), "CORDWOOD_SERVER": server.address})
    assert not result.stderr, result.stderr
    return json.loads(result.stdout)


def produce(server, **settings):
    """Writes a record, and returns the producer, which stays connected."""
    producer = confluent_kafka.Producer({
        "bootstrap.servers": server.kafka,
        **{name.replace("_", "."): str(value) for name, value in settings.items()}})
    producer.produce("default", b"x" * 5000)
    assert producer.flush(SECONDS) == 0
    return producer


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("certificates"))


@pytest.fixture(scope="module")
def server(binary, tmp_path_factory, authority):
    """A server that takes plaintext as well, and certificates of clients."""
    certificate, key = authority.issue("server")
    server = Server(binary, tmp_path_factory.mktemp("clients"), {
        "tls.cert": certificate, "tls.key": key, "tls.ca": authority.certificate,
        "tls.mode": "optional"}).start()
    yield server
    assert server.is_running(), f"a test brought the server down:\n{server.log()}"
    assert server.stop() == 0


def test_each_client_has_its_software_and_its_proof(server, authority):
    certificate, key = authority.issue("orders")
    secure = produce(
        server, security_protocol="ssl", ssl_ca_location=authority.certificate,
        ssl_certificate_location=certificate, ssl_key_location=key)
    plain = kafka.KafkaProducer(bootstrap_servers=server.kafka)
    plain.send("default", b"one").get(SECONDS)
    channel = grpc.secure_channel(server.address, grpc.ssl_channel_credentials(
        authority.certificate.read_bytes(), key.read_bytes(), certificate.read_bytes()))
    Client(channel).end("default")

    def row(rows, software, protocol):
        found = [row for row in rows
                 if row["protocol"] == protocol and software in (row["software"] or "")]
        return max(found, key=lambda row: row["received_bytes"])

    rows = clients(server)
    known = row(rows, "confluent-kafka-python", "kafka")
    assert (known["principal"], known["proof"], known["tls"]) == ("orders", "certificate", "1.3")
    assert known["received_bytes"] > 5000 and known["sent_bytes"] > 0
    assert known["address"].startswith("127.0.0.1:") and known["certificate_end"]
    over_grpc = row(rows, "grpc-python", "grpc")
    assert (over_grpc["principal"], over_grpc["tls"]) == ("orders", "1.3")
    stranger = next(row for row in rows if (row["software"] or "").startswith("kafka-python"))
    assert (stranger["principal"], stranger["proof"], stranger["tls"]) == ("ANONYMOUS", None, None)

    software = {row["software"].split()[0] for row in clients(server, "--plaintext")}
    assert software == {"kafka-python", "cordwood-swift"}
    # The tests' certificates are good for a day.
    assert {row["principal"] for row in clients(server, "--expires", "2d")} == {"orders"}
    assert clients(server, "--expires", "1h") == []
    plain.close()
    eventually(lambda: {row["software"] for row in clients(server, "--plaintext")} == {
        "cordwood-swift"}, SECONDS, "that the client is gone")
    channel.close()
    del secure


def test_refused_clients_have_the_reason(server, authority):
    producer = confluent_kafka.Producer({
        "bootstrap.servers": server.kafka, "security.protocol": "ssl",
        "ssl.ca.location": str(authority.certificate)})
    producer.produce("default", b"x")
    producer.poll(0)
    refused = eventually(lambda: [
        row for row in clients(server, "--refused")
        if row["reason"] == "the client presented no certificate"], SECONDS, "a refusal")
    assert refused[0]["host"] == "127.0.0.1" and refused[0]["count"] >= 1
    producer.purge()


def test_a_server_knows_the_clients_of_all(cluster):  # noqa: F811
    for server in cluster.servers.values():
        Client(server.channel()).end("default")
    for server in cluster.servers.values():
        rows = [row for row in clients(server) if "grpc-python" in (row["software"] or "")]
        assert {row["server"] for row in rows} == set(cluster.servers)
