# SPDX-License-Identifier: Apache-2.0
"""`scripts/test` names tests that hang, and ends them."""

import os
import pathlib
import shutil
import subprocess
import sys

from clients import ROOT
from server import eventually

# Stands for the built tests: one hangs with a process of its own.
TESTS = """#!/bin/bash
echo '◇ Test "has failed quickly" started.'
echo '✔ Test "has failed quickly" passed after 0.001 seconds.'
echo '◇ Test "hangs" started.'
setsid sleep 1000 &
echo $! >>"$PROCESSES"
wait
"""


def test_a_test_that_hangs_is_named_and_ends_with_all_that_it_started(tmp_path):
    for folder in ("scripts", ".venv/bin", ".build/tests/debug"):
        (tmp_path / folder).mkdir(parents=True)
    for script in ("scripts/test", "scripts/processes.sh"):
        shutil.copy(ROOT / script, tmp_path / script)
    programs = {"scripts/install-tools": "#!/bin/bash\n", "scripts/build": "#!/bin/bash\n",
                ".build/tests/debug/cordwoodPackageTests.xctest": TESTS,
                ".venv/bin/python": f"#!/bin/bash\nexec {sys.executable} \"$@\"\n"}
    for path, text in programs.items():
        (tmp_path / path).write_text(text)
        (tmp_path / path).chmod(0o755)
    (tmp_path / "scripts/modules.txt").touch()
    processes = tmp_path / "processes"
    result = subprocess.run(
        [tmp_path / "scripts/test"], capture_output=True, text=True, timeout=60, env={
            **os.environ, "CORDWOOD_BUILD": "", "MINUTES": "0.03", "PROCESSES": str(processes)})
    assert result.returncode == 1
    assert result.stdout.splitlines()[-1] == "0 passed, 1 failed"
    assert '"hangs"' in result.stderr and '"has failed quickly"' not in result.stderr
    started = processes.read_text().split()
    assert started
    eventually(lambda: not any(map(is_running, started)), what="the end of what was started")


def is_running(process):
    try:
        state = pathlib.Path(f"/proc/{process}/stat").read_text().rsplit(")", 1)[1].split()[0]
    except FileNotFoundError:
        return False
    return state != "Z"
