# SPDX-License-Identifier: Apache-2.0
"""`scripts/test cores` builds only what it needs, and `scripts/check-modules` keeps that small."""

import json
import shutil
import subprocess

import pytest

from clients import ROOT

CORES = [line for line in (ROOT / "scripts/cores.txt").read_text().splitlines()
         if not line.startswith("#")]


def call(*words):
    """The output of a function of scripts/cores.sh."""
    return subprocess.run(
        ["bash", "-c", 'source scripts/cores.sh && "$@"', "bash", *words], cwd=ROOT, check=True,
        capture_output=True, text=True).stdout


@pytest.mark.parametrize("pattern, targets", [
    ("DiskTests", ["DiskTests"]),
    (r"^DiskTests\.|CommitLogTests.WAL", ["DiskTests", "CommitLogTests"]),
    ("", CORES), ("WALCrashTests", CORES), ("DiskTests|torn tail", CORES),
    ("DiskTests.(a|b)", CORES), ("DiskTestsOfOthers", CORES)])
def test_a_filter_selects_the_targets_that_it_names(pattern, targets):
    assert call("targets_of_filter", pattern).split() == targets


def test_the_reduced_manifest_has_the_chosen_tests_and_no_network_stack(tmp_path):
    (tmp_path / "Package.swift").write_text(call("core_manifest", "DiskTests", "HostCoreTests"))
    package = json.loads(subprocess.run(
        ["swift", "package", "dump-package"], cwd=tmp_path, check=True,
        stdout=subprocess.PIPE).stdout)
    tests = {target["name"] for target in package["targets"] if target["type"] == "test"}
    assert tests == {"DiskTests", "HostCoreTests"}
    assert {item["sourceControl"][0]["identity"] for item in package["dependencies"]} == {
        "swift-collections", "swift-distributed-tracing", "swift-log", "swift-metrics"}


def test_check_modules_refuses_heavy_dependencies_of_cores_and_a_wrong_list(tmp_path):
    for name in ("scripts/check-modules", "scripts/modules.txt", "docs/internals/modules.md"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    for name in ("Sources", "Tests", "Benchmarks"):
        (tmp_path / name).symlink_to(ROOT / name)
    (tmp_path / "Package.swift").write_text((ROOT / "Package.swift").read_text() + """
package.targets.first { $0.name == "BytesTests" }?.dependencies.append(nioCore)
package.targets.first { $0.name == "DiskTests" }?.dependencies.append("Sasl")
""")
    (tmp_path / "scripts/cores.txt").write_text("\n".join({*CORES, "GoneTests"} - {"MetersTests"}))
    result = subprocess.run([tmp_path / "scripts/check-modules"], capture_output=True, text=True)
    assert result.returncode == 1
    for complaint in ("BytesTests -> swift-nio;", "DiskTests -> Sasl -> swift-crypto;",
                      "'GoneTests' is not a test target", "add MetersTests"):
        assert complaint in result.stderr
