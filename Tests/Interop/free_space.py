# SPDX-License-Identifier: Apache-2.0
"""Data directories for tests of automatic moves, whose target must keep 20% of its disk free."""

import contextlib
import pathlib
import shutil
import tempfile

import pytest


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
