# SPDX-License-Identifier: Apache-2.0
"""Plain pytest runs the newest build, and warns if the sources are newer."""

import os
import warnings

import pytest

import builds


@pytest.fixture
def touch(tmp_path, monkeypatch):
    for variable in ("CORDWOOD_BIN", "CORDWOOD_BUILD"):
        monkeypatch.delenv(variable, raising=False)

    def touch(name, time):
        path = tmp_path / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
        os.utime(path, (time, time))
        return path.resolve()
    return touch


@pytest.mark.parametrize("older, newer", [builds.FOLDERS, builds.FOLDERS[::-1]])
def test_the_newest_build_runs_unless_another_is_named(tmp_path, monkeypatch, touch, older, newer):
    old, new = touch(f"{older}/cordwood", 1), touch(f"{newer}/cordwood", 2)
    assert builds.program(tmp_path) == new
    monkeypatch.setenv("CORDWOOD_BIN", str(old))
    assert builds.program(tmp_path) == old


def test_a_program_that_is_older_than_a_source_causes_a_warning(tmp_path, touch):
    touch(".build/debug/cordwood", 2)
    touch("Sources/Module/Old.swift", 1)
    with warnings.catch_warnings(action="error"):
        builds.checked_program(tmp_path)
    touch("Sources/Module/New.swift", 3)
    with pytest.warns(UserWarning, match="older than .*New.swift"):
        builds.checked_program(tmp_path)
