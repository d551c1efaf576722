# SPDX-License-Identifier: Apache-2.0
"""Servers with users, and clients of each port that present a password or a certificate."""

import base64
import contextlib
import dataclasses
import http.client
import socket
import ssl
import struct
import subprocess

import grpc

from certificates import Authority
from clients import SECONDS, Client, logs, place
from cluster import Cluster
from server import environment, eventually

PASSWORD = "größer: =,"
SASL = {"kafka.sasl.mechanisms": "PLAIN"}


@dataclasses.dataclass(frozen=True)
class Proof:
    """The credentials that a client presents."""

    user: str | None = None
    password: str = PASSWORD
    certificate: str | None = None
    token: str | None = None

    @property
    def headers(self):
        if self.token:
            return {"authorization": f"Bearer {self.token}"}
        if not self.user:
            return {}
        token = base64.b64encode(f"{self.user}:{self.password}".encode()).decode()
        return {"authorization": f"Basic {token}"}

    @property
    def metadata(self):
        return tuple(self.headers.items())


NOTHING, ALICE = Proof(), Proof("alice")


class Site:
    """A standalone server or a cluster, with the user `alice` and the topic `orders`."""

    def __init__(self, binary, directory, settings, count=1, tls=False):
        self.binary = binary
        self.authority = Authority(directory / "ca") if tls else None
        self.issued = {}
        if tls:
            certificate, key = self.authority.issue("server")
            settings = {"tls.cert": certificate, "tls.key": key,
                        "tls.ca": self.authority.certificate, **settings}
        self.servers = list(Cluster(binary, directory, count).servers.values())
        for server in self.servers:
            server.settings = {**(server.settings if count > 1 else {}), **settings}
        self.first = self.servers[0]

    def __enter__(self):
        try:
            self.first.start()
            for server in self.servers[1:]:
                server.settings["gossip.seeds"] = self.first.gossip
                server.start()
            self.add_user("alice")
            self.run("topic", "create", "orders")
            self.run("produce", "orders", text="one\n")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for server in self.servers:
            server.kill()

    def run(self, *arguments, text="", at=None):
        """Runs a command over a server's local socket, and returns its output."""
        result = subprocess.run(
            [self.binary, *arguments], input=text, capture_output=True, text=True, timeout=SECONDS,
            env=environment({"data_dir": (at or self.first).data}))
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout

    def add_user(self, name):
        self.run("user", "add", name, text=PASSWORD)
        self.wait_for_all(lambda server: name in self.run("user", "list", at=server))

    def set_mode(self, mode):
        """Sets the mode of the access rules, and waits until all servers have it."""
        self.run("acl", "mode", mode)
        text = f'"mode":"{mode}"'.encode()
        self.wait_for_all(lambda server: text in self.get(server, "/api/v1/whoami", ALICE)[1])

    def wait_for_all(self, condition):
        eventually(lambda: all(map(condition, self.servers)), what="the change at all servers")

    def files(self, name):
        if name not in self.issued:
            self.issued[name] = self.authority.issue(name, purposes="clientAuth")
        return self.issued[name]

    def connect(self, address, proof=NOTHING, plaintext=False):
        host, port = address.rsplit(":", 1)
        connection = socket.create_connection((host, int(port)), SECONDS)
        if plaintext or not self.authority:
            return connection
        context = ssl.create_default_context(cafile=self.authority.certificate)
        if proof.certificate:
            context.load_cert_chain(*self.files(proof.certificate))
        return context.wrap_socket(connection, server_hostname="localhost")

    # The admin port

    def request(self, server, path, proof=NOTHING, method="GET", plaintext=False):
        """The connection and the response of a request."""
        connection = http.client.HTTPConnection(server.admin)
        connection.sock = self.connect(server.admin, proof, plaintext)
        connection.request(method, path, headers={"X-Cordwood": "1", **proof.headers})
        return connection, connection.getresponse()

    def get(self, server, path, proof=NOTHING, **options):
        """The status and the body of a response."""
        connection, response = self.request(server, path, proof, **options)
        with contextlib.closing(connection):
            return response.status, response.read()

    # gRPC

    def client(self, server, proof=NOTHING, plaintext=False):
        """A client with a connection of its own; passwords go into the metadata of each call."""
        if plaintext or not self.authority:
            return Client(server.channel())
        certificate, key = (
            [path.read_bytes() for path in self.files(proof.certificate)]
            if proof.certificate else (None, None))
        channel = grpc.secure_channel(
            server.address,
            grpc.ssl_channel_credentials(self.authority.certificate.read_bytes(), key, certificate),
            [("grpc.ssl_target_name_override", "localhost"), ("grpc.use_local_subchannel_pool", 1)])
        server.channels.append(channel)
        return Client(channel)

    def consume(self, server, proof=NOTHING, topic="orders", follow=False, metadata=(), **options):
        """The stream of a topic's records from its beginning."""
        request = logs.ConsumeRequest(
            positions=[logs.StartPosition(partition=place(topic), offset=0)], follow=follow)
        return self.client(server, proof, **options).log.Consume(
            request, metadata=proof.metadata + metadata, timeout=SECONDS)

    # Kafka

    def kafka(self, server, proof=NOTHING):
        """A connection, logged in by SASL if the proof has a user or a token.

        Raises an `OSError` if the server refuses."""
        connection = self.connect(server.kafka, proof)
        try:
            if proof.user or proof.token:
                log_in(connection, proof)
        except OSError:
            connection.close()
            raise
        return connection


def log_in(connection, proof):
    """Logs in by PLAIN or OAUTHBEARER, and returns the session's lifetime in milliseconds."""
    def ask(key, body):
        send(connection, key, 1, body)
        response = receive(connection)
        if response[:2] != b"\0\0":
            raise ConnectionRefusedError(f"the login failed: {response}")
        return response

    ask(17, string("OAUTHBEARER" if proof.token else "PLAIN"))
    message = (f"n,,\1auth=Bearer {proof.token}\1\1" if proof.token
               else f"\0{proof.user}\0{proof.password}").encode()
    response = ask(36, struct.pack(">i", len(message)) + message)
    if b'{"status":"invalid_token"}' in response:
        ask(36, b"\0\0\0\1\1")
    return int.from_bytes(response[-8:])


def string(text):
    return struct.pack(">h", len(text)) + text.encode()


def send(connection, key, version, body):
    """Sends a Kafka request."""
    frame = struct.pack(">hhi", key, version, 1) + string("test") + body
    connection.sendall(struct.pack(">i", len(frame)) + frame)


def receive(connection):
    """The body of a Kafka response."""
    with connection.makefile("rb") as stream:
        size = stream.read(4)
        if len(size) < 4:
            raise ConnectionResetError("the server closed the connection")
        return stream.read(struct.unpack(">i", size)[0])[4:]
