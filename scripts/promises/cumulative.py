# SPDX-License-Identifier: Apache-2.0
"""The stored lists, each with the promises of one kind from all releases."""

import pathlib


def read(path: pathlib.Path) -> set[str]:
    return {line for line in path.read_text().splitlines() if line and not line.startswith("#")}


def add(path: pathlib.Path, release: str, promises: set[str]) -> None:
    """Adds the promises of the newest release to a list.

    A line `SUBJECT  is required` records a duty of the user. It is dropped once a release has
    lifted the duty, so that the check reports its return.
    """
    earlier = read(path) if path.exists() else set()
    kept = {line for line in earlier if not line.endswith("  is required")}
    heading = f"# All releases up to {release}. Written by scripts/check-promises --write."
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("\n".join([heading, *sorted(kept | promises)]) + "\n")
