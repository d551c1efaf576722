# SPDX-License-Identifier: Apache-2.0
"""Starts clusters of server processes on the loopback, for the tests and the benchmarks.

This module and `server` need only Python's standard library to do so.
"""

import ipaddress
import itertools
import os

from server import Server

# Each process has an address of the loopback's own, as it would have on a network. Test runs at the
# same time take different ones; FIRST_ADDRESS chooses them.
_first = (ipaddress.IPv4Address(os.environ["FIRST_ADDRESS"]) if "FIRST_ADDRESS" in os.environ
          else ipaddress.IPv4Address("127.20.0.2") + os.getpid() % 4096 * 256)
_addresses = itertools.count(int(_first))


def next_address():
    return str(ipaddress.IPv4Address(next(_addresses)))


def new_addresses():
    """Settings with an address of the loopback's own and the usual ports."""
    host = next_address()
    return {"listen.grpc.address": f"{host}:8400", "listen.peers.address": f"{host}:8402",
            "listen.kafka.address": f"{host}:9092", "gossip.bind": f"{host}:7946"}


class ProcessCluster:
    """Servers by their number in the cluster.

    Each has an address of the loopback's own and the usual ports, so that a server that was killed
    finds its ports free again, whatever connections have begun meanwhile.
    """

    server_kind = Server
    servers: dict  # Of that kind.

    def __init__(self, binary, directory, count=3):
        self.servers = {number: self.server_kind(binary, directory / f"server-{number}")
                        for number in range(1, count + 1)}
        for number, server in self.servers.items():
            server.settings = {
                "node.id": f"server-{number}", "gossip.profile": "local", **new_addresses()}

    def start(self):
        """Starts one server after the other, so that their numbers are known."""
        first = self.servers[1].start()
        for number in range(2, len(self.servers) + 1):
            self.servers[number].settings["gossip.seeds"] = first.gossip
            self.servers[number].start()
        return self

    @property
    def kafka(self):
        """The addresses of all servers, for clients that are to survive the death of any."""
        return ",".join(server.kafka for server in self.servers.values())

    @property
    def grpc(self):
        return ",".join(server.address for server in self.servers.values())

    def log(self):
        return "\n".join(server.log() for server in self.servers.values())

    def kill(self):
        for server in self.servers.values():
            server.kill()
