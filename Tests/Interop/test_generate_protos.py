# SPDX-License-Identifier: Apache-2.0
"""`scripts/generate-protos --check` finds stale code without generating it."""

import shutil
import subprocess

import pytest

from clients import ROOT

SCRIPT = "scripts/generate-protos"
GENERATED = "Sources/Protocols/LogAPI/Generated"


@pytest.mark.parametrize("changed", [
    SCRIPT, "proto/cordwood/v1/mirror.proto", "proto/cordwood/v1/new.proto",
    f"{GENERATED}/log_v1_log.pb.swift", f"{GENERATED}/DescriptorSet.swift",
    f"{GENERATED}/New.swift"])
def test_the_check_fails_after_a_change_of_an_input_or_of_the_output(tmp_path, changed):
    for folder in ("proto", GENERATED):
        shutil.copytree(ROOT / folder, tmp_path / folder)
    (tmp_path / "scripts").mkdir()
    shutil.copy(ROOT / SCRIPT, tmp_path / SCRIPT)

    def check():
        return subprocess.run([tmp_path / SCRIPT, "--check"], capture_output=True, timeout=60)

    assert check().returncode == 0
    with (tmp_path / changed).open("a") as file:
        file.write("\n")
    result = check()
    assert result.returncode == 1 and b"is out of date" in result.stderr
