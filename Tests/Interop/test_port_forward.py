# SPDX-License-Identifier: Apache-2.0
"""The commands work when they reach one server, but none of the advertised addresses."""

import contextlib
import itertools
import os
import pathlib
import select
import socket
import subprocess
import threading

import pytest

from cluster import SECONDS, Cluster
from server import eventually


def relay(first, second):
    other = {first: second, second: first}
    while data := (source := select.select(list(other), [], [])[0][0]).recv(65536):
        other[source].sendall(data)


@contextlib.contextmanager
def load_balancer(cluster):
    """An address that leads each connection to the next running server."""
    targets = itertools.cycle(gate.target for gate in cluster.gates)

    def serve(connection):
        with contextlib.suppress(OSError), connection:
            for address in itertools.islice(targets, len(cluster.gates)):
                with (contextlib.suppress(ConnectionRefusedError),
                      socket.create_connection(address) as target):
                    relay(connection, target)
                    break

    def accept():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=listener.accept()[:1], daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, daemon=True).start()
        try:
            yield f"127.0.0.1:{listener.getsockname()[1]}"
        finally:
            listener.shutdown(socket.SHUT_RDWR)


class Gate:
    """An advertised address that only the servers reach. Others are closed or get no answer."""

    def __init__(self, cluster, server):
        self.cluster = cluster
        host, port = server.settings["listen.grpc.address"].split(":")
        self.target = (host, int(port))
        self.is_silent = False
        self.strangers = 0
        self.listener = socket.create_server((host, 0))
        server.settings["listen.grpc.advertise"] = f"{host}:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                accepted = self.listener.accept()
                threading.Thread(target=self.serve, args=accepted, daemon=True).start()

    def serve(self, connection, peer):
        with contextlib.suppress(OSError), connection:
            if not self.is_server(peer[1]):
                self.strangers += 1
                while self.is_silent and connection.recv(65536):
                    pass
                return
            with socket.create_connection(self.target) as target:
                relay(connection, target)

    def is_server(self, port):
        """Whether a server's process has the socket with this local port."""
        rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
        sockets = {f"socket:[{row[9]}]" for row in rows if row[1].endswith(f":{port:04X}")}
        for server in self.cluster.servers.values():
            if server.process and server.is_running():
                for descriptor in pathlib.Path(f"/proc/{server.process.pid}/fd").iterdir():
                    with contextlib.suppress(OSError):
                        if os.readlink(descriptor) in sockets:
                            return True
        return False


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    cluster = Cluster(binary, tmp_path_factory.mktemp("forward"))
    cluster.gates = [Gate(cluster, server) for server in cluster.servers.values()]
    try:
        yield cluster.start()
    finally:
        cluster.kill()
        for gate in cluster.gates:
            gate.close()


def start(server, *arguments, stdout=subprocess.PIPE):
    environment = {**server.client_environment(),
                   "CORDWOOD_SERVER": server.settings["listen.grpc.address"]}
    return subprocess.Popen(
        ["setpriv", "--pdeathsig", "KILL", server.binary, *arguments], env=environment, text=True,
        stdin=subprocess.PIPE, stdout=stdout, stderr=subprocess.PIPE)


def run(server, *arguments, text=""):
    with start(server, *arguments) as command:
        try:
            output, errors = command.communicate(text, timeout=2 * SECONDS)
        finally:
            command.kill()
    assert command.returncode == 0, errors
    return output


@pytest.mark.parametrize("is_silent", [False, True], ids=["closed", "silent"])
def test_one_reachable_address_is_enough(cluster, is_silent):
    topic = cluster.create(f"forwarded-{is_silent}", partitions=3)
    for gate in cluster.gates:
        gate.is_silent, gate.strangers = is_silent, 0
    for partition in range(3):
        run(cluster.servers[1], "produce", topic, "-p", str(partition),
            text=f"a{partition}\nb{partition}\n")
    values = run(cluster.servers[2], "consume", topic, "--from", "start").split()
    assert sorted(values) == ["a0", "a1", "a2", "b0", "b1", "b2"]
    assert any(gate.strangers for gate in cluster.gates), "no command tried a leader's address"


def test_forwarded_streams_continue_at_the_next_leader(cluster, tmp_path):
    topic = cluster.create("continued")
    for gate in cluster.gates:
        gate.is_silent = False
    leader = cluster.servers[cluster.leader(topic)]
    entry = next(server for server in cluster.servers.values() if server is not leader)
    consumed = tmp_path / "consumed"
    values = [str(number) for number in range(200)]
    with (open(consumed, "w") as output,
          start(entry, "consume", topic, "--from", "start", "--follow", stdout=output) as consumer,
          start(entry, "produce", topic) as producer):
        try:
            producer.stdin.write("\n".join(values[:100]) + "\n")
            producer.stdin.flush()
            eventually(lambda: consumed.read_text().split() == values[:100], SECONDS, "100 records")
            leader.crash()
            errors = producer.communicate("\n".join(values[100:]) + "\n", timeout=2 * SECONDS)[1]
            assert producer.returncode == 0, errors
            eventually(lambda: consumed.read_text().split() == values, SECONDS, "each record once")
        finally:
            producer.kill()
            consumer.kill()
            leader.start()


def test_streams_through_a_load_balancer_survive_the_loss_of_each_server(cluster, tmp_path):
    topic = cluster.create("balanced", partitions=3)
    for gate in cluster.gates:
        gate.is_silent = True
    consumed, values, first = tmp_path / "consumed", [], cluster.servers[1]

    def pass_records():
        values.extend(str(len(values)) for _ in range(30))
        producer.stdin.write("\n".join(values[-30:]) + "\n")
        producer.stdin.flush()
        eventually(lambda: sorted(consumed.read_text().split(), key=int) == values, SECONDS,
                   "each record once")

    with (load_balancer(cluster) as address, open(consumed, "w") as output,
          start(first, "consume", topic, "--server", address, "--from", "start", "--follow",
                stdout=output) as consumer,
          start(first, "produce", topic, "--server", address) as producer):
        try:
            pass_records()
            for server in cluster.servers.values():
                server.crash()
                pass_records()
                server.start()
                run(first, "cluster", "status", "--wait", "--server", address)
        finally:
            producer.kill()
            consumer.kill()
