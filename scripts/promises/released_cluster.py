# SPDX-License-Identifier: Apache-2.0
"""Three servers on a copy of the data directories and the bucket that a released cluster wrote."""

import contextlib
import dataclasses
import os
import pathlib
import socket
import subprocess
import tarfile
import time
from collections.abc import Callable, Iterator
from typing import TypeVar

from . import released_bucket

PROMISES = pathlib.Path(__file__).resolve().parents[2] / "Tests/Promises"
# The releases whose folders have a cluster, oldest first.
RELEASES = ("ffc0c46e", "3a36f178", "ab28b794")
# The stored metadata contains these addresses, so only one such cluster can run at a time.
HOSTS = ("127.78.0.1", "127.78.0.2", "127.78.0.3")
GRPC_PORT, GOSSIP_PORT, PEER_PORT, ADMIN_PORT, KAFKA_PORT = 8400, 8401, 8402, 8480, 9092
SECONDS = 120
# The source of mirrors: that of the stored mirror `old` is down, and `new` may be started.
SOURCE_HOST = "127.78.0.8"
SOURCES = {"CORDWOOD_MIRROR_SOURCES_OLD_BOOTSTRAP": f"{SOURCE_HOST}:{KAFKA_PORT + 1}",
           "CORDWOOD_MIRROR_SOURCES_NEW_BOOTSTRAP": f"{SOURCE_HOST}:{KAFKA_PORT}"}

Value = TypeVar("Value")


@dataclasses.dataclass
class Cluster:
    binary: pathlib.Path
    directory: pathlib.Path
    # The variables of the three servers, and of commands.
    settings: dict[str, str] = dataclasses.field(default_factory=dict)
    servers: list[subprocess.Popen[bytes]] = dataclasses.field(default_factory=list)

    def environment(self) -> dict[str, str]:
        """The environment without the user's settings and client.yaml."""
        kept = {key: value for key, value in os.environ.items()
                if not key.startswith(("CORDWOOD_", "OTEL_", "AWS_"))}
        return {**kept, "XDG_CONFIG_HOME": str(self.directory)}

    def launch(self, arguments: str, settings: dict[str, str] | None = None) -> pathlib.Path:
        """Starts a server that ends with this process at the latest. Returns its log file."""
        path = self.directory / f"server-{len(self.servers) + 1}.log"
        with path.open("wb") as log:
            self.servers.append(subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", self.binary, *arguments.split()],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.directory,
                env={**self.environment(), **(settings or {})}))
        return path

    def launch_alone(self, host: str, settings: dict[str, str]) -> None:
        """Starts a new cluster of one server."""
        self.launch(f"serve --data-dir {host} {listeners(host)}", settings)

    def attempt(self, arguments: str, host: str = HOSTS[0]) -> subprocess.CompletedProcess[str]:
        """Runs a command against one server."""
        return subprocess.run(
            [self.binary, *arguments.split()], stdin=subprocess.DEVNULL, capture_output=True,
            text=True, timeout=SECONDS, cwd=self.directory,
            env={**self.environment(), **self.settings, "CORDWOOD_SERVER": f"{host}:{GRPC_PORT}"})

    def run(self, arguments: str, host: str = HOSTS[0]) -> str:
        """Returns the output of a command that must succeed."""
        result = self.attempt(arguments, host)
        if result.returncode:
            raise LookupError(f"cordwood {arguments} failed: {result.stderr}")
        return result.stdout

    def wait_for(self, what: str, probe: Callable[[], Value | None]) -> Value:
        """Returns the first true result of a probe. Fails at once if a server has exited."""
        deadline = time.monotonic() + SECONDS
        while time.monotonic() < deadline and all(server.poll() is None for server in self.servers):
            if result := probe():
                return result
            time.sleep(0.1)
        logs = "".join(f"\n{path.name}:\n{path.read_text(errors='replace')[-2000:]}"
                       for path in sorted(self.directory.glob("server-*.log")))
        raise LookupError(f"gave up waiting for {what}{logs}")

    def is_healthy(self) -> bool:
        return all(self.attempt("cluster status", host).stdout.startswith("healthy: 3")
                   for host in HOSTS)

    def kill(self) -> None:
        for server in self.servers:
            server.kill()
            server.wait()


def listeners(host: str) -> str:
    return (f"--listen {host}:{GRPC_PORT} --gossip {host}:{GOSSIP_PORT} --peers {host}:{PEER_PORT}"
            f" --kafka {host}:{KAFKA_PORT} --admin {host}:{ADMIN_PORT}")


@contextlib.contextmanager
def start(
    binary: pathlib.Path, directory: pathlib.Path, release: str, has_disks: bool = True
) -> Iterator[Cluster]:
    """Runs the cluster in a directory, and yields it when every server reports it as healthy.

    Without its disks it is a new cluster beside the released bucket.
    """
    with tarfile.open(PROMISES / release / "cluster.tar.gz") as archive:
        archive.extractall(directory, filter="data", members=[
            member for member in archive if has_disks or member.name.startswith("bucket")])
    cluster = Cluster(binary, directory)
    with contextlib.ExitStack() as stack:
        if (directory / "bucket").exists():
            stack.enter_context(released_bucket.start(directory / "bucket"))
            # The port of the source that is down stays reserved.
            stack.enter_context(socket.socket()).bind((SOURCE_HOST, KAFKA_PORT + 1))
            cluster.settings = {**released_bucket.SETTINGS, **SOURCES}
        stack.callback(cluster.kill)
        for number, host in enumerate(HOSTS, 1):
            join = f"--join {HOSTS[0]}:{GOSSIP_PORT}" if number > 1 else ""
            cluster.launch(
                f"serve --data-dir n{number} --set node.id=n{number} {listeners(host)} {join}",
                cluster.settings)
        cluster.wait_for("a healthy cluster", cluster.is_healthy)
        yield cluster
