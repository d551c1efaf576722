# SPDX-License-Identifier: Apache-2.0
"""A memory limit for all servers, and what their processes use."""

import contextlib

import memory
from hosts import Cluster
from load import Client
from memory import MIB
from parts import Part

LIMIT = 512 * MIB
ADMIN_PORT = 8480


class Gauge(Client):
    """Measures the resident memory of each server, without mapped files."""

    name = "memory gauge"

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster, None, 0)
        self.cluster = cluster
        self.peak = 0

    def run(self) -> None:
        while not self.stopped.wait(0.1) and not self.violations:
            for host in (*self.cluster.running(), *self.cluster.sick):
                # The number of a process that has ended may belong to another one.
                if host.process.returncode is None:
                    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                        self.note(host.name, memory.anonymous_bytes(host))

    def note(self, server: str, size: int) -> None:
        self.peak = max(self.peak, size)
        if size > LIMIT:
            self.violations.append(f"{server} uses {size // MIB} MiB of {LIMIT // MIB}")


class Footprint(Part):
    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        cluster.settings["memory.limit"] = f"{LIMIT // MIB}MiB"
        cluster.ports["listen.admin.address"] = ADMIN_PORT
        self.gauge = Gauge(cluster)
        self.clients = [self.gauge]

    def compare(self) -> None:
        self.gauge.end()
        if not self.gauge.peak:
            self.violations.append(f"{self.gauge.name} has measured nothing")
        for host in self.cluster.running():
            if (limits := memory.metric(host, "cordwood_memory_limit_bytes")) != [LIMIT]:
                self.violations.append(f"{host.name} reports the memory limit {limits}")

    def summary(self) -> str:
        return f"no server has used more than {self.gauge.peak // MIB} MiB of {LIMIT // MIB}"
