# SPDX-License-Identifier: Apache-2.0
"""Disks that tests fill, and directories for automatic moves, whose target must keep 20% free."""

import contextlib
import os
import pathlib
import shutil
import tempfile

import pytest

MIB = 1 << 20


def leave_free(volume, size):
    """Fills a volume with the file `ballast`."""
    assert volume.is_mount(), "the ballast would fill a file system of the machine"
    with open(volume / "ballast", "ab") as file, contextlib.suppress(OSError):
        # The server may take the last bytes meanwhile.
        while (excess := shutil.disk_usage(volume).free - size) > 0:
            os.posix_fallocate(file.fileno(), file.seek(0, os.SEEK_END), min(excess, MIB))


def has_free_space(path):
    usage = shutil.disk_usage(path)
    # The margin is for other tests, and for builds beside them.
    return usage.free >= usage.total / 4 + (1 << 30)


@contextlib.contextmanager
def directory_with_free_space(preferred):
    """Yields `preferred`, or a directory in memory if its file system is too full."""
    if has_free_space(preferred):
        yield preferred
    elif has_free_space("/dev/shm"):
        with tempfile.TemporaryDirectory(prefix="cordwood-", dir="/dev/shm") as path:
            yield pathlib.Path(path)
    else:
        pytest.skip(f"needs 25% and 1 GiB free in {preferred} or /dev/shm")
