# SPDX-License-Identifier: Apache-2.0
"""An application's process, and the tests' view of its topics."""

import json
import os
import pathlib
import shutil
import subprocess
import time
from collections.abc import Callable, Sequence
from typing import Any, Self

from cluster import Cluster
from kafka_clients import Confluent, Record

SECONDS = 240
# Topic settings with which records are compacted, and tombstones purged, within a second.
EAGER = {"max.compaction.lag.ms": "200", "delete.retention.ms": "0"}
# Quix Streams exits with this error if the coordinator moves while it takes an assignment. That can
# happen at any time, since leadership returns to the preferred replicas by itself.
COORDINATOR_MOVED = b"Failed to get committed offsets: Broker: Not coordinator"


class Application:
    """A process whose local state is in its working directory. It dies with the tests."""

    def __init__(self, command: Sequence[str | pathlib.Path], directory: pathlib.Path) -> None:
        self.command = command
        self.state = directory / "state"
        self.log = directory / "application.log"

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.destroy()
        # pytest shows this output if the test has failed.
        print(f"--- {self.log.name}\n{self.log.read_text(errors='replace')[-8000:]}")

    def start(self) -> None:
        self.state.mkdir()
        with open(self.log, "ab") as log:
            self.log_start = log.tell()
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *self.command], cwd=self.state,
                # Without bytecode files, each start compiles the application's libraries again.
                env=os.environ | {"PYTHONDONTWRITEBYTECODE": ""},
                stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT)

    def destroy(self) -> None:
        """Sends SIGKILL and deletes the local state."""
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.state, ignore_errors=True)

    def restart_if_coordinator_moved(self) -> bool:
        """Restarts an ended process, as its supervisor would; returns False for any other exit."""
        if COORDINATOR_MOVED not in self.log.read_bytes()[self.log_start:]:
            return False
        self.destroy()
        self.start()
        return True

    def wait_for(self, observe: Callable[[], object], expected: object, what: str) -> None:
        """Waits until the observation is as expected. Fails at once if the process ends."""
        deadline = time.monotonic() + SECONDS
        while (found := observe()) != expected:
            assert self.process.poll() is None or self.restart_if_coordinator_moved(), (
                f"the application ended while waiting for {what}")
            assert time.monotonic() < deadline, f"{what}: expected {expected}, found {found}"
            time.sleep(0.25)


def partitions(cluster: Cluster, topic: str) -> list[dict[str, Any]]:
    server = next(server for server in cluster.servers.values() if server.is_running())
    return json.loads(server.command("topic", "describe", topic, "-o", "json"))["partition_states"]


def read(cluster: Cluster, topic: str) -> list[Record]:
    """Returns all records that are left, partition by partition."""
    return [record for number in range(len(partitions(cluster, topic)))
            for record in Confluent().read(cluster, topic, partition=number, log_level=0)]


def written(cluster: Cluster, topic: str) -> int:
    """Returns how many records the topic has ever had."""
    return sum(partition["end"] for partition in partitions(cluster, topic))
