# SPDX-License-Identifier: Apache-2.0
"""What the interop tests share. CORDWOOD_BIN names the program; the newest build otherwise."""

import itertools
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parent))

import builds  # noqa: E402
from clients import Client  # noqa: E402
from server import Server  # noqa: E402

names = itertools.count()


# The commands must not read the client.yaml of the user who runs the tests.
os.environ["XDG_CONFIG_HOME"] = "/nonexistent"


def pytest_configure(config):
    # kafka-python reads its schemas in a way that Python will give up one day.
    config.addinivalue_line("filterwarnings", "ignore:(read|open)_text is deprecated")


@pytest.fixture(scope="session")
def binary():
    return builds.checked_program()


@pytest.fixture(scope="session")
def disk_path():
    """A folder on a disk. `tmp_path` and TMPDIR may be on a tmpfs, which has no nonblocking reads,
    so that a server treats every read as a miss of the page cache."""
    parent = tempfile.gettempdir()
    if subprocess.check_output(["stat", "--file-system", "--format=%T", parent]) == b"tmpfs\n":
        parent = "/var/tmp"
    with tempfile.TemporaryDirectory(prefix="cordwood-", dir=parent) as path:
        yield pathlib.Path(path)


@pytest.fixture(scope="session")
def shared(binary, disk_path):
    """A server for tests that do no harm to it; it must outlive them all."""
    server = Server(binary, disk_path / "shared").start()
    yield server
    assert server.is_running(), f"a test brought the server down:\n{server.log()}"
    assert server.stop() == 0


@pytest.fixture
def client(shared):
    channel = shared.channel()
    yield Client(channel)
    channel.close()


@pytest.fixture
def topic(client):
    """A new topic of one partition."""
    return client.create(f"topic-{next(names)}").name


@pytest.fixture
def make_server(binary, tmp_path):
    """Starts servers that are the test's own."""
    servers = []

    def make(settings=None, descriptors=None, name=None):
        directory = tmp_path / (name or f"server-{len(servers)}")
        server = Server(binary, directory, settings, descriptors)
        servers.append(server)
        return server.start()

    yield make
    for server in servers:
        server.kill()
        shutil.rmtree(server.directory, ignore_errors=True)
