# SPDX-License-Identifier: Apache-2.0
"""`scripts/lint` checks new files with each tool and skips exempt ones, in a tree without Git."""

import shutil
import subprocess

import pytest

from clients import ROOT

UNQUOTED = "#!/usr/bin/env bash\nrm $1\n"
UNUSED_IMPORT = "import os\n"
WRONG_PYTHON_TYPE = '#!/usr/bin/env python3\ncount: int = "1"\n'
UNDEFINED = "export const count = missing;\n"
WRONG_JAVASCRIPT_TYPE = "export const count = (1).length;\n"
WORKFLOW_WITHOUT_JOBS = {".github/workflows/new.yml": "on: push\n"}


@pytest.fixture
def lint(tmp_path):
    """Lints a tree with the given files."""
    shutil.copytree(ROOT / "scripts/linting", tmp_path / "scripts/linting")
    shutil.copy(ROOT / "scripts/lint", tmp_path / "scripts")
    (tmp_path / ".venv").symlink_to(ROOT / ".venv")

    def run(files, exempt=()):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)
        (tmp_path / "scripts/linting/exempt.txt").write_text("\n".join(["scripts/lint", *exempt]))
        return subprocess.run([tmp_path / "scripts/lint"], capture_output=True, text=True)

    return run


@pytest.mark.parametrize("name, text, finding", [
    (".ci/new", UNQUOTED, "SC2086"), ("Tests/new.py", UNUSED_IMPORT, "F401"),
    ("scripts/new-tool", WRONG_PYTHON_TYPE, "[assignment]"),
    ("Tests/new.js", UNDEFINED, "no-undef"), ("Sources/new.js", WRONG_JAVASCRIPT_TYPE, "TS2339")],
    ids=["shellcheck", "ruff", "mypy", "eslint", "tsc"])
def test_each_tool_fails_on_a_new_file(lint, name, text, finding):
    result = lint({name: text})
    assert result.returncode == 1
    assert name in result.stderr and finding in result.stderr


def test_exempt_files_are_skipped_and_tests_are_not_type_checked(lint):
    old = {"scripts/old": UNQUOTED, "scripts/old.py": UNUSED_IMPORT,
           "Sources/old.js": WRONG_JAVASCRIPT_TYPE}
    new = {"Tests/new.py": WRONG_PYTHON_TYPE, "Tests/new.js": WRONG_JAVASCRIPT_TYPE,
           "Sources/new.js": 'export { count } from "./old.js";\n'}
    result = lint(old | new, exempt=old)
    assert result.stdout == (
        "lint: 0 shell, 1 python, 2 javascript, 0 workflow files passed\n"), result.stderr


@pytest.mark.skipif(not (ROOT / ".tools/actionlint/bin").exists(), reason="actionlint is missing")
def test_actionlint_fails_on_a_wrong_workflow(lint, tmp_path):
    (tmp_path / ".tools").symlink_to(ROOT / ".tools")
    result = lint(WORKFLOW_WITHOUT_JOBS)
    assert result.returncode == 1 and '"jobs" section is missing' in result.stderr


def test_workflows_are_reported_as_skipped_without_actionlint(lint):
    result = lint(WORKFLOW_WITHOUT_JOBS)
    assert result.returncode == 0 and "workflows skipped without actionlint" in result.stdout


def test_an_exemption_for_a_missing_file_fails(lint):
    result = lint({}, exempt=["scripts/deleted"])
    assert result.returncode == 1 and "scripts/deleted does not exist" in result.stderr
