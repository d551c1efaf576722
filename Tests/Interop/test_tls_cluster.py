# SPDX-License-Identifier: Apache-2.0
"""TLS on all ports of a cluster, and new certificates and authorities, while clients produce."""

import signal
import socket
import ssl
import subprocess
import threading

import confluent_kafka
import pytest

from certificates import Authority
from cluster import SECONDS, Cluster
from server import environment, eventually


class Load:
    """A client that writes one record after the other, and notes what fails."""

    def __init__(self, cluster, topic, authority=None, identity=None):
        self.count, self.failures, self.ends = 0, [], threading.Event()
        self.producer = confluent_kafka.Producer({
            "bootstrap.servers": cluster.kafka, "linger.ms": 0,
            "message.timeout.ms": SECONDS * 1000,
            **(librdkafka(authority, identity) if authority else {})})
        self.topic = topic
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        while not self.ends.is_set():
            self.producer.produce(self.topic, b"x", on_delivery=self.delivered)
            self.producer.flush(SECONDS)

    def delivered(self, error, _):
        if error is None:
            self.count += 1
        else:
            self.failures.append(error)

    def wait_for_more(self):
        before = self.count
        eventually(lambda: self.count > before + 10, SECONDS, "that records go on")

    def end(self):
        self.ends.set()
        self.thread.join()
        assert not self.failures and self.count > 0


def librdkafka(authority, identity):
    return {"security.protocol": "ssl", "ssl.ca.location": str(authority),
            "ssl.certificate.location": str(identity[0]), "ssl.key.location": str(identity[1]),
            # The servers have addresses of the loopback's own.
            "ssl.endpoint.identification.algorithm": "none"}


@pytest.fixture
def cluster(binary, tmp_path, request):
    """Three servers with TLS between them; by default they take plaintext as well."""
    mode = getattr(request, "param", "optional")
    old = Authority(tmp_path / "old")
    cluster = Cluster(binary, tmp_path)
    if mode == "required":
        cluster.client = librdkafka(old.certificate, old.issue("client"))
    (tmp_path / "ca.pem").write_bytes(old.certificate.read_bytes())
    for number, server in cluster.servers.items():
        server.files = tmp_path / f"files-{number}"
        server.files.mkdir()
        server.settings |= {"tls.cert": server.files / "cert.pem",
                            "tls.key": server.files / "key.pem", "tls.ca": tmp_path / "ca.pem",
                            "tls.mode": mode}
        give(server, old)
    cluster.old = old
    try:
        yield cluster.start()
    finally:
        cluster.kill()


def give(server, authority):
    """Gives a server a certificate with the name that all servers have."""
    certificate, key = authority.issue("server")
    (server.files / "cert.pem").write_bytes(certificate.read_bytes())
    (server.files / "key.pem").write_bytes(key.read_bytes())


def reload(cluster):
    before = {server: len(server.log()) for server in cluster.servers.values()}
    for server in before:
        server.process.send_signal(signal.SIGHUP)
    eventually(lambda: all(
        "use the new TLS files" in server.log()[start:] for server, start in before.items()),
        SECONDS, "that all servers use the new files")


def send(server, port, content, identity=None):
    """Sends bytes, behind a TLS handshake with a certificate if there is one; reads to the end."""
    with socket.create_connection((server.address.split(":")[0], port), SECONDS) as connection:
        if identity:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            context.load_cert_chain(*identity)
            connection = context.wrap_socket(connection)
        try:
            connection.sendall(content)
            while connection.recv(1 << 16):
                pass
        except (ConnectionError, ssl.SSLError):
            pass  # The server's refusal; its log says why.
        finally:
            connection.close()


@pytest.mark.parametrize("cluster", ["required"], indirect=True)
def test_no_port_takes_plaintext_nor_a_client_between_servers(cluster):
    """Each connection has a port of a server at one end, so none of them is without TLS."""
    topic = cluster.create("orders", 3)
    client, request = cluster.old.issue("client"), b"GET / HTTP/1.1\r\n\r\n"
    load = Load(cluster, topic, cluster.old.certificate, client)
    load.wait_for_more()
    # It has the servers' name, but is not good for servers.
    disguised = cluster.old.issue("server", into="disguised", purposes="clientAuth")
    for server in cluster.servers.values():
        for count, port in enumerate((8400, 9092, 8402), 1):
            send(server, port, request)
            eventually(lambda: server.log().count("the client does not use TLS") == count,
                       what=f"that port {port} refuses plaintext")
        for identity, reason in ((client, "which is not in tls.servers"),
                                 (disguised, "its certificate is not valid for server authentication"),
                                 (cluster.old.issue("server"), "received an HTTP request")):
            assert reason not in server.log()
            send(server, 8402, request, identity)
            eventually(lambda: reason in server.log(), what=reason)
    # A server that comes back finds the others by TLS.
    cluster.servers[2].stop()
    cluster.servers[2].start()
    cluster.wait_until_in_sync(topic)
    load.wait_for_more()
    load.end()


def test_plaintext_and_no_rules_become_tls_and_rules_under_load(binary, tmp_path):
    cluster, authority = Cluster(binary, tmp_path), Authority(tmp_path / "authority")

    def restart(mode):
        for number, server in cluster.servers.items():
            assert server.stop() == 0
            server.files = tmp_path / f"files-{number}"
            server.files.mkdir(exist_ok=True)
            give(server, authority)
            server.settings |= {
                "tls.cert": server.files / "cert.pem", "tls.key": server.files / "key.pem",
                "tls.ca": authority.certificate, "tls.mode": mode}
            server.start()
            cluster.wait_until_in_sync(topic)

    try:
        topic = cluster.start().create("orders", 3)
        plain = Load(cluster, topic)
        plain.wait_for_more()
        restart("optional")
        plain.wait_for_more()
        identity = authority.issue("client")
        secure = Load(cluster, topic, authority.certificate, identity)
        secure.wait_for_more()
        plain.end()
        cluster.client = librdkafka(authority.certificate, identity)
        restart("required")
        secure.wait_for_more()
        socket_path = cluster.servers[1].data / "admin/socket"
        for rule in (["allow", "client", "write", "--topic", topic], ["mode", "enforce"]):
            subprocess.run([str(binary), "acl", *rule, "--server", f"unix:{socket_path}"],
                           check=True, timeout=SECONDS, env=environment({}))
        secure.wait_for_more()
        secure.end()
    finally:
        cluster.kill()


def test_a_new_authority_replaces_the_old_one_under_load(cluster, tmp_path):
    topic, trusted = cluster.create("orders", 3), tmp_path / "ca.pem"
    new = Authority(tmp_path / "new")
    both = cluster.old.certificate.read_bytes() + new.certificate.read_bytes()
    everyone = tmp_path / "both.pem"
    everyone.write_bytes(both)
    first = Load(cluster, topic, everyone, cluster.old.issue("client"))
    first.wait_for_more()
    trusted.write_bytes(both)
    reload(cluster)
    for server in cluster.servers.values():
        give(server, new)
    reload(cluster)
    second = Load(cluster, topic, new.certificate, new.issue("client"))
    second.wait_for_more()
    first.wait_for_more()
    first.end()
    trusted.write_bytes(new.certificate.read_bytes())
    reload(cluster)
    second.wait_for_more()
    second.end()
    # Only the new authority counts, also between the servers after a restart.
    cluster.servers[2].stop()
    cluster.servers[2].start()
    cluster.wait_until_in_sync(topic)
    old = (cluster.old.folder / "client.pem", cluster.old.folder / "client-key.pem")
    refused = confluent_kafka.Producer(
        {"bootstrap.servers": cluster.kafka, **librdkafka(everyone, old)})
    with pytest.raises(confluent_kafka.KafkaException):
        refused.list_topics(timeout=1)
