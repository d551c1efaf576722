# SPDX-License-Identifier: Apache-2.0
"""Chooses the build that the Python tests run."""

import os
import pathlib
import warnings

ROOT = pathlib.Path(__file__).resolve().parents[2]
# The folders of `scripts/build` and of `swift build`.
FOLDERS = (".build/tests/debug", ".build/debug")


def modified(path: pathlib.Path) -> float:
    return path.stat().st_mtime if path.exists() else 0


def folder(root: pathlib.Path = ROOT) -> pathlib.Path:
    """The folder that CORDWOOD_BUILD names, or else the build with the newest server."""
    if named := os.environ.get("CORDWOOD_BUILD"):
        return pathlib.Path(named)
    return max((root / name for name in FOLDERS), key=lambda path: modified(path / "cordwood"))


def program(root: pathlib.Path = ROOT) -> pathlib.Path:
    """The program that CORDWOOD_BIN names, or else the server of the build."""
    return pathlib.Path(os.environ.get("CORDWOOD_BIN") or folder(root) / "cordwood").resolve()


def checked_program(root: pathlib.Path = ROOT) -> pathlib.Path:
    """The program, which must exist. Warns if it was chosen by default and may be stale."""
    path = program(root)
    assert path.exists(), f"{path} is missing: run scripts/build"
    if not os.environ.get("CORDWOOD_BIN"):
        newest = max(root.glob("Sources/**/*.swift"), key=modified)
        # Only a warning: the server is not linked again after an edit of the simulator.
        if modified(newest) > modified(path):
            warnings.warn(f"{path} is older than {newest}: run scripts/build", stacklevel=2)
    return path
