# SPDX-License-Identifier: Apache-2.0
"""`scripts/commit.sh` gives the linker the true commit of the sources, or none."""

import subprocess

import pytest

from clients import ROOT

PROGRAM = """
#include <dlfcn.h>
#include <stdio.h>
int main(void) {
    const char *commit = dlsym(0, "cordwood_commit");
    return fputs(commit ? commit : "unknown", stdout) < 0;
}
"""
LINK = 'clang -x c - -x none -o .build/debug/cordwood "${commit_options[@]}"'


@pytest.fixture
def sources(tmp_path):
    folder = tmp_path / "sources"
    (folder / ".build/debug").mkdir(parents=True)
    (folder / "Package.swift").touch()
    return folder


def commit_in(folder):
    git = ["git", "-C", folder, "-c", "user.name=Test", "-c", "user.email=test@example.org"]
    for command in ("init -q", "add --all", "commit --allow-empty -q -m Test"):
        subprocess.run([*git, *command.split()], check=True)
    return subprocess.check_output([*git, "rev-parse", "HEAD"], text=True)[:10]


def prepare(sources, then="true"):
    script = f'set -euo pipefail; source "$0"; prepare_commit .build debug; {then}'
    return subprocess.check_output(
        ["bash", "-c", script, ROOT / "scripts/commit.sh"], cwd=sources, input=PROGRAM, text=True)


def linked_commit(sources):
    return prepare(sources, f"{LINK}; .build/debug/cordwood")


def test_the_program_has_the_commit_and_tells_of_changed_sources(sources):
    commit = commit_in(sources)
    assert linked_commit(sources) == commit
    (sources / "Package.swift").write_text("changed")
    assert linked_commit(sources) == f"{commit}-dirty"


def test_sources_without_git_do_not_take_the_commit_of_an_outer_repository(sources):
    commit_in(sources.parent)
    assert linked_commit(sources) == "unknown"


def test_only_a_new_commit_makes_the_program_outdated(sources):
    commit_in(sources)
    linked_commit(sources)
    program = sources / ".build/debug/cordwood"
    linked = program.stat().st_mtime_ns
    prepare(sources)
    assert program.stat().st_mtime_ns == linked
    commit_in(sources)
    prepare(sources)
    assert program.stat().st_mtime_ns != linked
