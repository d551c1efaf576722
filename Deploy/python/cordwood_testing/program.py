# SPDX-License-Identifier: Apache-2.0
"""The `cordwood` program that the wheel has installed."""

import functools
import importlib.metadata
import os
import pathlib


class CordwoodError(Exception):
    """A server did not start or stop, or a command failed."""


@functools.cache
def find_program() -> pathlib.Path:
    """Returns the path of the program of this installation, which need not be on the PATH."""
    files = importlib.metadata.files("cordwood") or []
    recorded = [pathlib.Path(file.locate()) for file in files if file.name == "cordwood"]
    # `pip install --target` moves the program beside the package, and records another path.
    moved = pathlib.Path(__file__).parent.parent / "bin/cordwood"
    for path in [moved, *recorded]:
        if path.is_file():
            return path.resolve()
    raise CordwoodError("the cordwood program is missing; install the wheel again")


def environment() -> dict[str, str]:
    """Returns this process's variables without those that could name the user's own cluster."""
    return {name: value for name, value in os.environ.items() if not name.startswith("CORDWOOD_")}
