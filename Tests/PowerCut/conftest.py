# SPDX-License-Identifier: Apache-2.0
"""Fixtures of the power cut tests. CORDWOOD_BIN names the program; the default is the newest build.

Without root, loop devices or a required program, all tests are skipped with the same reason.
"""

import itertools
import os
import pathlib
import random
import shutil
import sys
import tempfile

import pytest

HERE = pathlib.Path(__file__).parent
sys.path[:0] = [str(HERE), str(HERE.parent / "Interop")]

import builds  # noqa: E402
import disks  # noqa: E402

SEED = int(os.environ.get("SEED", random.SystemRandom().randrange(2**32)))


def pytest_collection_modifyitems(items):
    with tempfile.TemporaryDirectory(prefix="cordwood-power-") as scratch:
        reason = disks.missing(scratch)
    faults = reason or disks.missing_faults()
    for item in items:
        why = faults if "faulty_disk" in item.fixturenames else reason
        if why:
            item.add_marker(pytest.mark.skip(reason=why))


@pytest.fixture
def chance(request):
    """Random numbers that depend only on SEED and the test, not on which other tests run."""
    print(f"SEED={SEED}")
    return random.Random(f"{SEED} {request.node.name}")


@pytest.fixture(scope="session")
def binary():
    return builds.checked_program()


@pytest.fixture
def disk(tmp_path):
    disk = disks.Disk(tmp_path / "disk")
    yield disk
    disk.close()


@pytest.fixture
def faulty_disk(tmp_path):
    disk = disks.FaultyDisk(tmp_path / "disk")
    yield disk
    disk.close()


@pytest.fixture
def make_server(binary, tmp_path):
    """Starts servers with their data on a disk. Tests must request the disk fixture first, so that
    the servers end before the disk is closed."""
    from server import Server
    servers, numbers = [], itertools.count()

    def make(disk, settings=None):
        server = Server(binary, tmp_path / f"server-{next(numbers)}",
                        {"data_dir": disk.path / "data", **(settings or {})})
        servers.append(server)
        return server.start()

    yield make
    for server in servers:
        server.kill()
        shutil.rmtree(server.directory, ignore_errors=True)
