# SPDX-License-Identifier: Apache-2.0
"""Another Kafka server or cluster, started by a program: `PROGRAM DIR PORT...`."""

import contextlib
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from typing import Self

import usage

START_SECONDS_MAX = 300
STOP_SECONDS_MAX = 60
LOG_TAIL_BYTES = 4000


class Other:
    """The other servers, with the interface of `Standalone`."""

    def __init__(self, program: str, parent: str, count: int = 1):
        self.program = str(pathlib.Path(program).resolve())
        self.ports = free_ports(count)
        self.kafka = ",".join(f"127.0.0.1:{port}" for port in self.ports)
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="other-bench-", dir=parent)).resolve()

    def __enter__(self) -> Self:
        with tempfile.TemporaryFile() as log:
            # A session of its own, so that all its processes are measured and ended.
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "TERM", self.program, self.directory,
                 *map(str, self.ports)],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
            try:
                deadline = time.monotonic() + START_SECONDS_MAX
                while not all(map(listens, self.ports)):
                    if self.process.poll() is not None or time.monotonic() > deadline:
                        log.seek(max(0, log.tell() - LOG_TAIL_BYTES))
                        raise SystemExit(f"{self.program} did not listen on {self.kafka}:\n"
                                         + log.read().decode(errors="replace"))
                    time.sleep(0.2)
            except BaseException:
                self.__exit__()
                raise
        return self

    def __exit__(self, *_: object) -> None:
        for number in (signal.SIGTERM, signal.SIGKILL):
            # The group may be gone already; after a timeout, SIGKILL follows.
            with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
                os.killpg(self.process.pid, number)
                self.process.wait(STOP_SECONDS_MAX)
        shutil.rmtree(self.directory, ignore_errors=True)

    def create(self, topic: str, durability: str) -> None:
        """The first record creates the topic."""

    def process_ids(self) -> list[int]:
        return usage.session_members(self.process.pid)

    def cpu_seconds(self) -> float:
        return usage.cpu_seconds(self.process_ids())


def kafka_classpath(kafka: str) -> str:
    """The classpath for the folder of a Kafka distribution; any other value is a classpath."""
    libraries = pathlib.Path(kafka, "libs")
    return f"{libraries.resolve()}/*" if os.path.isdir(libraries) else kafka


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        return [stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
                for _ in range(count)]


def listens(port: int) -> bool:
    try:
        socket.create_connection(("127.0.0.1", port), timeout=1).close()
        return True
    except OSError:
        return False
