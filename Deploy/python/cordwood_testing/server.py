# SPDX-License-Identifier: Apache-2.0
"""One server process."""

from __future__ import annotations

import contextlib
import http.client
import pathlib
import secrets
import socket
import subprocess
import time
from collections.abc import Mapping

from .program import CordwoodError, environment, find_program

# The limit only catches hangs, so it allows for a very busy machine.
TIMEOUT_SECONDS = 120
POLL_SECONDS = 0.02


class Server:
    """A server on a loopback address of its own. Its ports and its data outlast its restarts.

    No other program uses that address, so the ports stay free while the server is down.
    """

    def __init__(self, directory: pathlib.Path) -> None:
        self.name = directory.name
        self.data_dir = directory / "data"
        self.log_path = directory / "log"
        self.settings: Mapping[str, object] = {}
        (self.kafka_address, self.grpc_address, self.admin_address, self.schemas_address,
         self.peers_address, self.gossip_address) = _free_addresses(6)
        self._process: _Process | None = None

    @property
    def is_running(self) -> bool:
        return self._process is not None and self._process.status is None

    def start(self) -> None:
        """Starts the server unless it runs, and waits until it is ready for clients."""
        self.launch()
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not self._is_ready():
            if not self.is_running:
                raise self._failure("exited at its start")
            if time.monotonic() > deadline:
                raise self._failure(f"was not ready within {TIMEOUT_SECONDS} s")
            time.sleep(POLL_SECONDS)

    def launch(self) -> None:
        """Starts the server unless it runs, without waiting for it."""
        if self.is_running:
            return
        self.kill()
        self.log_path.parent.mkdir(parents=True, exist_ok=True)
        options = [f"--set={key}={value}" for key, value in self.settings.items()]
        self._process = _Process([str(find_program()), "serve", *options], self.log_path)

    def stop(self) -> None:
        """Shuts the server down cleanly, and waits until it has exited."""
        if self._process is None:
            return
        status = self._process.terminate()
        self.kill()
        if status != 0:
            raise self._failure("did not stop cleanly")

    def kill(self) -> None:
        """Ends the server with SIGKILL, as a crash would."""
        if self._process is not None:
            self._process.kill()
            self._process = None

    def log(self) -> str:
        """Returns the log of all starts of the server."""
        return self.log_path.read_text(errors="replace") if self.log_path.exists() else ""

    def _is_ready(self) -> bool:
        # Unlike urllib, this client ignores the proxy variables.
        connection = http.client.HTTPConnection(self.admin_address, timeout=TIMEOUT_SECONDS)
        with contextlib.closing(connection):
            try:
                connection.request("GET", "/readyz")
                return connection.getresponse().status == 200
            except (OSError, http.client.HTTPException):
                return False

    def _failure(self, event: str) -> CordwoodError:
        return CordwoodError(f"{self.name} {event}; its log:\n{self.log()}")


class _Process:
    """A child process that does not outlive this process, even if this one is killed."""

    def __init__(self, command: list[str], log_path: pathlib.Path) -> None:
        with log_path.open("ab") as log:
            self._child = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=environment())
        # The pipe closes when this process ends, and the guard then kills the child. Linux's signal
        # at the parent's death would come too early, at the end of the thread that called this.
        self._guard = subprocess.Popen(
            ["/bin/sh", "-c", f"read -r line; kill -KILL {self._child.pid}"],
            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    @property
    def status(self) -> int | None:
        """The exit status, or `None` while the child runs."""
        return self._child.poll()

    def terminate(self) -> int | None:
        """Sends SIGTERM. Returns the exit status, or `None` if the child does not exit in time."""
        self._child.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self._child.wait(TIMEOUT_SECONDS)
        return self.status

    def kill(self) -> None:
        for process in (self._guard, self._child):
            # The end of the block closes the pipe and waits for the process.
            with process:
                process.kill()


def _free_addresses(count: int) -> list[str]:
    """Returns free ports of one new loopback address. Linux routes all of 127.0.0.0/8 locally."""
    # Tests often seed the module `random`, which would give parallel workers the same address.
    host = "127." + ".".join(str(1 + secrets.randbelow(254)) for _ in range(3))
    with contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_server((host, 0))) for _ in range(count)]
        return [f"{host}:{each.getsockname()[1]}" for each in sockets]
