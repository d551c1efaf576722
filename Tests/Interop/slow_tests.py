# SPDX-License-Identifier: Apache-2.0
"""Leaves out the tests of .ci/slow-tests.txt: `python -m pytest -p Tests.Interop.slow_tests`."""

import fnmatch
import pathlib

LIST = pathlib.Path(__file__).resolve().parents[2] / ".ci/slow-tests.txt"


def entries():
    """The words of each line: a file or a Swift suite, a test if any, and the kept cases."""
    lines = (line.partition("#")[0].split() for line in LIST.read_text().splitlines())
    return [words for words in lines if words]


def slow_cases(names, kept):
    """The names that match no kept case. An outdated case must not take a whole test away."""
    matches = [fnmatch.filter(names, f"*[[]{case}]") for case in kept]
    return set(names).difference(*matches) if all(matches) else set()


def pytest_collection_modifyitems(config, items):
    tests = {}
    for item in items:
        tests.setdefault((item.path.name, item.originalname), {})[item.name] = item
    slow = set()
    for file, *words in entries():
        if words:
            cases = tests.get((file, words[0]), {})
            slow.update(cases[name] for name in slow_cases(cases, words[1:]))
        else:
            slow.update(item for item in items if item.path.name == file)
    config.hook.pytest_deselected(items=list(slow))
    items[:] = [item for item in items if item not in slow]
