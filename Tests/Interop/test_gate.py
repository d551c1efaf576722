# SPDX-License-Identifier: Apache-2.0
"""The gate runs the tests that the manual names, and its list of slow tests is up to date."""

import ast
import re

import pytest

import slow_tests
from builds import ROOT


def table(page, heading):
    """The rows of the table in a section of the manual."""
    section = (ROOT / page).read_text().partition(f"# {heading}\n")[2].partition("\n#")[0]
    _, _, *rows = [line for line in section.splitlines() if line.startswith("|")]
    assert rows
    return rows


def marks(file, test):
    """The source of a test's decorators, and of the marks of its whole file."""
    nodes = ast.parse((ROOT / "Tests/Interop" / file).read_text()).body
    functions = {node.name: node for node in nodes if isinstance(node, ast.FunctionDef)}
    assert test in functions, f"{file} has no {test}"
    assignments = [ast.unparse(node) for node in nodes if isinstance(node, ast.Assign)]
    return [*map(ast.unparse, functions[test].decorator_list),
            *(text for text in assignments if text.startswith("pytestmark"))]


def cases_in_the_gate(file, test):
    """The cases of a test that the gate runs, or None for all. Fails if it runs none."""
    assert not re.search("skip|soak_only", " ".join(marks(file, test))), f"{test} is skipped"
    entries = slow_tests.entries()
    assert [file] not in entries and [file, test] not in entries, f"{test} is listed as slow"
    return next((entry[2:] for entry in entries if entry[:2] == [file, test]), None)


def test_the_gate_runs_the_crash_test_of_each_feature():
    for row in table("docs/internals/testing.md", "A crash test for each feature"):
        file, test, case = re.search(r"`(\w+\.py)::(\w+)(?:\[(.+)])?`", row).groups()
        cases = cases_in_the_gate(file, test)
        assert cases is None or case in cases, f"the gate runs only the cases {cases} of {test}"


def test_the_gate_runs_the_tests_of_each_path_that_deletes():
    rows = "\n".join(table("docs/internals/deletions.md", "Paths that delete"))
    # A test belongs to the last file that the table has named.
    for name in re.findall(r"`(test_[\w.]+)`", rows):
        if name.endswith(".py"):
            file = name
        else:
            cases_in_the_gate(file, name)


def files_of(location):
    """A Python file, or the files of a Swift suite's module: extensions may spread a suite."""
    pattern = location if location.endswith(".py") else f"{location.partition('.')[0]}/**/*.swift"
    return list((ROOT / "Tests").glob(f"*/{pattern}"))


def test_each_slow_test_exists():
    for location, *words in slow_tests.entries():
        texts = [file.read_text() for file in files_of(location)]
        assert texts, location
        assert not words or any(f" {words[0]}(" in text for text in texts), words[0]


@pytest.mark.parametrize("kept, slow", [
    ([], {"t[a-1]", "t[a-2]", "t[ba-1]"}), (["a-1"], {"t[a-2]", "t[ba-1]"}),
    (["a-*"], {"t[ba-1]"}), (["a-1", "renamed"], set())])
def test_the_named_cases_of_a_slow_test_stay_in_the_gate(kept, slow):
    assert slow_tests.slow_cases(["t[a-1]", "t[a-2]", "t[ba-1]"], kept) == slow
