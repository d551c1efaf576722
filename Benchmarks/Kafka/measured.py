# SPDX-License-Identifier: Apache-2.0
"""The tests' servers and clusters, on temporary directories and with what benchmarks measure."""

import contextlib
import glob
import pathlib
import shutil
import sys
import tempfile
from typing import Self

import usage

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "Tests" / "Interop"))

from launcher import ProcessCluster  # noqa: E402
from server import Server  # noqa: E402


def new_directory(parent: str) -> pathlib.Path:
    return pathlib.Path(tempfile.mkdtemp(prefix="cordwood-bench-", dir=parent)).resolve()


class MeasuredServer(Server):
    def end(self, number: int) -> None:
        """Ends the process by a signal, and keeps its files."""
        assert self.process
        self.process.send_signal(number)
        self.process.wait()

    def create(self, topic: str, durability: str) -> None:
        self.command("topic", "create", topic, "--partitions", 1,
                     "--set", f"durability={durability}")

    def delete(self, topic: str) -> None:
        self.command("topic", "delete", topic, "--yes")

    def process_ids(self) -> list[int]:
        assert self.process
        return [self.process.pid]

    def stored_bytes(self) -> int:
        """The size of the stores of all partitions."""
        total = 0
        # Unlike Path.glob, this function passes over a folder that vanishes.
        for name in glob.glob("partitions/*/*.store", root_dir=self.data):
            with contextlib.suppress(FileNotFoundError):
                total += (self.data / name).stat().st_size
        return total

    def resident_mib(self) -> float:
        """Memory that is resident and no mapped file."""
        return usage.resident_mib(self.process_ids())


class Standalone(MeasuredServer):
    """A server without a cluster, whose directory is gone with it."""

    def __init__(self, program: str, parent: str, settings: dict[str, object] | None = None):
        super().__init__(pathlib.Path(program).resolve(), new_directory(parent),
                         {"gossip.bind": "none", **(settings or {})})

    def __enter__(self) -> Self:
        try:
            return self.start()
        except BaseException:
            self.__exit__()
            raise

    def __exit__(self, *_: object) -> None:
        self.kill()
        shutil.rmtree(self.directory, ignore_errors=True)


class Cluster(ProcessCluster):
    """Three servers with the interface of a single one, whose directory is gone with them."""

    server_kind = MeasuredServer
    servers: dict[int, MeasuredServer]

    def __init__(self, program: str, parent: str):
        self.directory = new_directory(parent)
        super().__init__(pathlib.Path(program).resolve(), self.directory)
        for server in self.servers.values():
            # The cost of an idle cluster includes gossip at its default pace.
            del server.settings["gossip.profile"]

    def __enter__(self) -> Self:
        try:
            self.start()
            self.command("cluster", "status", "--wait")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        shutil.rmtree(self.directory, ignore_errors=True)

    def command(self, *arguments: object) -> str:
        return self.servers[1].command(*arguments)

    def create(self, topic: str, durability: str) -> None:
        self.servers[1].create(topic, durability)

    def delete(self, topic: str) -> None:
        self.servers[1].delete(topic)

    def process_ids(self) -> list[int]:
        return [pid for server in self.servers.values() for pid in server.process_ids()]

    def cpu_seconds(self) -> float:
        """The time of all servers together."""
        return sum(server.cpu_seconds() for server in self.servers.values())

    def resident_mib(self) -> float:
        """The memory of the server that has most."""
        return max(server.resident_mib() for server in self.servers.values())
