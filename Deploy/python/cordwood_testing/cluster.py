# SPDX-License-Identifier: Apache-2.0
"""The servers of a test."""

from __future__ import annotations

import json
import os
import pathlib
import shutil
import subprocess
import time
from collections.abc import Mapping

from .program import CordwoodError, environment, find_program
from .server import POLL_SECONDS, TIMEOUT_SECONDS, Server

# Warnings suffice for the report of a failed test. The profile finds dead servers sooner.
DEFAULT_SETTINGS = {"log.level": "warning", "gossip.profile": "local"}


class Cluster:
    """One standalone server, or several servers that replicate their topics.

    A `with` block starts the servers. At its end it kills them and deletes their data; their logs
    stay in the directory.
    """

    def __init__(self, directory: str | os.PathLike[str], servers: int = 1,
                 settings: Mapping[str, object] | None = None) -> None:
        if servers < 1:
            raise ValueError(f"a cluster needs at least one server, not {servers}")
        settings = settings or {}
        self.directory = pathlib.Path(directory).resolve()
        self.servers = [Server(self.directory / f"server-{index + 1}") for index in range(servers)]
        for server in self.servers:
            if server.data_dir.exists():
                raise ValueError(f"{server.data_dir} exists; use an empty directory")
            fixed = self._fixed_settings(server)
            if conflicts := sorted(fixed.keys() & settings.keys()):
                raise ValueError(f"the test cluster sets {', '.join(conflicts)} itself")
            server.settings = {**DEFAULT_SETTINGS, **settings, **fixed}

    @property
    def bootstrap_servers(self) -> str:
        """The value of `bootstrap.servers` for Kafka clients."""
        return ",".join(server.kafka_address for server in self.servers)

    @property
    def grpc_address(self) -> str:
        """The gRPC address of the first server."""
        return self.servers[0].grpc_address

    @property
    def schema_registry_url(self) -> str:
        """The URL of the schema registry at the first server."""
        return f"http://{self.servers[0].schemas_address}"

    @property
    def admin_url(self) -> str:
        """The URL of the console, the HTTP API and the metrics at the first server."""
        return f"http://{self.servers[0].admin_address}"

    def start(self) -> None:
        """Starts the servers that are down, and waits until any one of the servers may fail."""
        # A server is not ready without a majority, so all start before the first wait.
        for server in self.servers:
            server.launch()
        for server in self.servers:
            server.start()
        if len(self.servers) > 1:
            self.run("cluster", "status", "--wait")

    def leader(self, topic: str, partition: int = 0) -> Server:
        """Returns the running server that leads a partition, after an election if one is due."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while time.monotonic() < deadline:
            described = json.loads(self.run("topic", "describe", topic, "-o", "json"))
            leaders = {each["partition"]: each["leader"] for each in described["partition_states"]}
            if partition not in leaders:
                raise CordwoodError(f"{topic} has no partition {partition}")
            for server in self.servers:
                if server.name == leaders[partition] and server.is_running:
                    return server
            time.sleep(POLL_SECONDS)
        raise CordwoodError(f"partition {partition} of {topic} has no leader")

    def run(self, *arguments: str, input: str = "") -> str:
        """Runs a `cordwood` command that calls these servers, and returns its standard output."""
        variables = {
            **environment(),
            "CORDWOOD_SERVER": ",".join(server.grpc_address for server in self.servers),
            # The user's client.yaml may demand TLS or a login.
            "XDG_CONFIG_HOME": str(self.directory),
        }
        result = subprocess.run(
            [find_program(), *arguments], input=input, env=variables, capture_output=True,
            encoding="utf-8", errors="backslashreplace", timeout=TIMEOUT_SECONDS)
        if result.returncode != 0:
            raise CordwoodError(
                f"cordwood {' '.join(arguments)} exited with status {result.returncode}:\n"
                f"{result.stdout}{result.stderr}")
        return result.stdout

    def close(self) -> None:
        """Kills the servers and deletes their data."""
        for server in self.servers:
            server.kill()
            if server.data_dir.exists():
                shutil.rmtree(server.data_dir)

    def __enter__(self) -> Cluster:
        try:
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _fixed_settings(self, server: Server) -> dict[str, object]:
        """Returns the settings that give a server its place, which a test cannot change."""
        own = {
            "node.id": server.name,
            "data_dir": server.data_dir,
            "listen.kafka.address": server.kafka_address,
            "listen.grpc.address": server.grpc_address,
            "listen.admin.address": server.admin_address,
            "listen.schemas.address": server.schemas_address,
        }
        if len(self.servers) == 1:
            return {**own, "gossip.bind": "none"}
        return {
            **own,
            "listen.peers.address": server.peers_address,
            "gossip.bind": server.gossip_address,
            "gossip.seeds": ",".join(each.gossip_address for each in self.servers),
            "cluster.expect": len(self.servers),
        }
