# SPDX-License-Identifier: Apache-2.0
"""`.ci/run` and `.ci/soak` select, order and count their stages. All tools are stand-ins."""

import os
import re
import shutil
import subprocess

import pytest

from clients import ROOT

# Records its call, and fails if the call matches the pattern in FAIL.
STAND_IN = """#!/bin/bash
call="${0##*/} $*"
echo "SEED=${SEED:-} ${call% }" >>"$CALLS"
status=0
[[ -z ${FAIL:-} || ! $call =~ $FAIL ]] || status=1
[ "${0##*/}" != test ] || echo "$((100 - 3 * status)) passed, $((3 * status)) failed"
exit "$status"
"""
TOOLS = ["bin/swift", "bin/promtool", ".venv/bin/python", ".venv/bin/buf", "Benchmarks/run",
         ".build/tests/debug/cordwood", ".build/tests/debug/simulate",
         ".build/tests/debug/cordwoodPackageTests.xctest", ".build/planted-bugs/release/simulate"]


@pytest.fixture
def ci(tmp_path):
    """Runs a script in a copy of .ci. Returns its exit status, its lines and the tools' calls."""
    shutil.copytree(ROOT / ".ci", tmp_path / ".ci", ignore=shutil.ignore_patterns("*-passes.txt"))
    scripts = [f"scripts/{path.name}" for path in (ROOT / "scripts").iterdir()
               if path.is_file() and os.access(path, os.X_OK)]
    for name in TOOLS + scripts:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(STAND_IN)
        (tmp_path / name).chmod(0o755)
    shutil.copy(ROOT / "scripts/processes.sh", tmp_path / "scripts")
    calls = tmp_path / "calls"

    def run(command, **variables):
        calls.write_text("")
        result = subprocess.run(
            ["bash", *f".ci/{command}".split()], cwd=tmp_path, text=True, timeout=300,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env={"PATH": f"{tmp_path}/bin:{os.defpath}", "CALLS": str(calls), **variables})
        return result.returncode, result.stdout.splitlines(), calls.read_text().splitlines()

    return run


def stages(lines, result="ok"):
    return [line.split()[1] for line in lines if line.startswith(f"{result} ")]


def test_the_gate_uses_fixed_seeds_and_ends_with_the_count(ci):
    status, lines, calls = ci("run")
    assert status == 0
    assert lines[-1] == f"{100 + len(stages(lines)) - 1} passed, 0 failed"
    assert {"SEED=1 test gate", "SEED=1 power-cut quick", "SEED=1 chaos --minutes 1",
            "SEED=1 hunt 30", "SEED=1 lint", "SEED=1 check-promises", "SEED=1 count-instructions"
            } <= set(calls)
    assert not [call for call in calls
                if re.search(r" (fuzz|check-model|planted-bugs build)\b", call)]
    assert sorted(ci("run")[2]) == sorted(calls)


@pytest.mark.parametrize("command, stage, next_command", [
    ("^lint", "lint", "generate-docs"), ("^build", "build", "generate-docs"),
    ("^generate-docs", "generated-docs", "hunt"),
    ("^planted-bugs check", "planted-bugs-patch", "generate-docs")])
def test_the_gate_stops_after_a_failed_cheap_stage(ci, command, stage, next_command):
    status, lines, calls = ci("run", FAIL=command)
    assert (status, stages(lines, "FAIL")) == (1, [stage])
    assert lines[-1].endswith(" passed, 1 failed")
    assert not [call for call in calls if next_command in call or call == "SEED=1 test gate"]


@pytest.mark.parametrize("command, stage, count", [
    ("^test", "tests", 3), ("^hunt 200 gossip", "gossip", 1),
    ("--seed [0-9]{3,}$", "failed-seeds", 1),
    ("^simulate cluster --seed 7", "determinism", 1)])
def test_a_failed_long_stage_fails_the_gate_after_the_others_have_run(ci, command, stage, count):
    status, lines, _ = ci("run", FAIL=command)
    assert (status, stages(lines, "FAIL")) == (1, [stage])
    assert {"chaos", "servers"} <= set(stages(lines))
    assert f"      repeat with: SEED=1 .ci/run {stage}" in lines
    assert lines[-1].endswith(f" passed, {count} failed")


@pytest.mark.parametrize("script, first", [("run", 11), ("soak", 1)])
def test_the_gate_repeats_the_newest_failed_seeds_and_the_soak_all(ci, tmp_path, script, first):
    (tmp_path / ".ci/failed-seeds.txt").write_text("".join(
        f"# A comment.\n\n{seed} simulate gossip  # A fault.\n" for seed in range(1, 41)))
    status, lines, calls = ci(f"{script} failed-seeds", FAIL="--seed 20$")
    assert (status, stages(lines, "FAIL")) == (1, ["failed-seeds"])
    assert "      | failed: 20 simulate gossip" in lines
    assert [call for call in calls if " simulate " in call] == [
        f"SEED={seed} simulate gossip --seed {seed}" for seed in range(first, 41)]


@pytest.mark.parametrize("command, expected", [
    ("run lint", ["tools", "lint"]), ("run chaos", ["tools", "build", "chaos"]),
    ("soak kubernetes", ["tools", "build", "kubernetes"]),
    ("soak file-pairs", ["tools", "build", "file-pairs"]),
    ("run servers", ["tools", "build", "servers"]),
    ("soak determinism", ["tools", "build", "optimized-build", "determinism"]),
    ("soak gossip-figures", ["tools", "optimized-build", "gossip-figures"])])
def test_a_named_stage_runs_with_its_prerequisites_only(ci, command, expected):
    status, lines, _ = ci(command)
    assert (status, stages(lines)) == (0, expected)


@pytest.mark.parametrize("stage, builds", [("aging", []), ("all-tests", ["build"])])
def test_the_soak_builds_no_server_if_it_is_given_one(ci, stage, builds):
    status, lines, _ = ci(f"soak {stage}", CORDWOOD_BIN="/usr/bin/cordwood")
    assert (status, stages(lines)) == (0, ["tools", *builds, stage])


def test_the_quick_gate_simulates_only_histories(ci):
    status, _, calls = ci("run quick")
    assert status == 0
    assert {"SEED=1 test quick", "SEED=1 simulate --seed 1 --count 50"} <= set(calls)
    assert not [call for call in calls if "hunt" in call]


@pytest.mark.parametrize("command, variables", [
    ("run lnit", {}), ("run", {"SEED": "-1"}), ("soak", {"SOAK_MINUTES": "0"}),
    ("soak chaos", {"CHAOS_MINUTES": "1m"})])
def test_invalid_arguments_are_rejected_before_anything_runs(ci, command, variables):
    status, _, calls = ci(command, **variables)
    assert (status, calls) == (64, [])


def test_a_failed_source_check_ends_the_build(ci, tmp_path):
    (tmp_path / "scripts/build").write_text("#!/bin/bash\nflock lock -c 'touch began; sleep 1000'")
    (tmp_path / "scripts/lint").write_text(
        "#!/bin/bash\nuntil [ -e began ]; do sleep 0.01; done; exit 1")
    status, lines, _ = ci("run lint build")
    assert (status, lines[-1]) == (1, "1 passed, 1 failed")
    assert "not run: build" in lines
    subprocess.run(["flock", "--timeout", "60", tmp_path / "lock", "true"], check=True)


def test_the_tools_are_installed_beside_the_build(ci, tmp_path):
    (tmp_path / "scripts/build").write_text("#!/bin/bash\n[ -e headers ] && touch began")
    (tmp_path / "scripts/install-tools").write_text(
        '#!/bin/bash\nif [ "$1" = build ]; then exec touch headers; fi\n'
        "timeout 60 sh -c 'until [ -e began ]; do sleep 0.01; done'")
    status, lines, _ = ci("run build")
    assert (status, stages(lines)) == (0, ["tools", "build"])


@pytest.mark.parametrize("command", ["^install-tools build", "^install-tools $"])
def test_the_gate_stops_without_its_tools(ci, command):
    status, _, calls = ci("run", FAIL=command)
    assert status == 1 and not [call for call in calls if "lint" in call or "hunt" in call]


def test_the_soak_runs_the_slow_tests(ci):
    status, _, calls = ci("soak all-tests release-packages", SEED="7")
    assert status == 0 and "SEED=7 test" in calls
    assert "Tests/Packages" in calls[-1] and "slow_tests" not in calls[-1]


def test_the_soak_draws_a_seed_for_each_run(ci):
    assert len({ci("soak model")[2][-1] for _ in range(3)}) > 1


def test_the_soak_continues_with_the_next_seeds_until_a_batch_fails(ci, tmp_path):
    (tmp_path / "scripts/hunt").write_text(STAND_IN.replace('exit "$status"', '[ "$SEED" != 407 ]'))
    status, lines, calls = ci("soak clusters chaos", SEED="7", CHAOS_MINUTES="0.5")
    assert (status, stages(lines, "FAIL")) == (1, ["clusters"])
    assert calls[-6:] == ["SEED=7 hunt 200", "SEED=207 hunt 200", "SEED=407 hunt 200",
                          "SEED=7 chaos --minutes 0.5 --compaction --shares",
                          "SEED=7 chaos --minutes 0.5 --transactions classic",
                          "SEED=7 chaos --minutes 0.5 --transactions mixed"]


def test_a_timed_stage_of_the_soak_ends_after_its_duration(ci):
    status, lines, _ = ci("soak power-cuts", POWER_CUTS_MINUTES="0.01", SOAK_MINUTES="60")
    assert (status, lines[-1]) == (0, "3 passed, 0 failed")


def soak_stages(lines):
    return [name for name in stages(lines) if name not in ("tools", "build", "optimized-build")]


def write_passes(ci, tmp_path, commit, **others):
    """Records a pass of ten minutes for each stage, or the given line."""
    names = [line.split()[0] for line in ci("soak --status")[1][:-1]]
    lines = dict.fromkeys(names, f"9 {commit} 600") | others
    passes = tmp_path / ".ci/soak-passes.txt"
    passes.write_text("".join(f"{name} {line}\n" for name, line in lines.items() if line))
    return passes


def test_the_soak_goes_on_with_the_stages_that_passed_longest_ago(ci, tmp_path):
    passes = write_passes(ci, tmp_path, "abc", repairs="1 abc 300", applications="2 abc 300",
                          model=None)
    assert soak_stages(ci("soak --for 26")[1]) == ["model", "repairs", "applications"]
    assert not re.search(r"^(model|repairs) \d+ abc ", passes.read_text(), re.MULTILINE)
    # A stage that takes longer than the whole time still runs.
    write_passes(ci, tmp_path, "abc", kubernetes="1 abc 600")
    assert soak_stages(ci("soak --for 1")[1]) == ["kubernetes"]
    assert ci("soak --for soon")[0] == 64


def commit(checkout, message):
    (checkout / ".gitignore").write_text("calls\n.build\n")
    git = ["git", "-C", checkout, "-c", "user.name=test", "-c", "user.email=test@localhost"]
    for arguments in (["init"], ["add", "."], ["commit", "-m", message]):
        subprocess.run(git + arguments, check=True, capture_output=True)
    return subprocess.check_output(git + ["rev-parse", "--short=10", "HEAD"], text=True).strip()


def test_the_status_of_the_soak_counts_whole_passes_on_the_present_commit(ci, tmp_path):
    def status():
        code, lines, _ = ci("soak --status")
        return code, [line.split()[0] for line in lines[:-1] if "has not" not in line], lines[-1]

    first = commit(tmp_path, "first")
    ci("soak model repairs file-pairs fuzz", FILE_PAIRS_SLICE="1/2", FUZZ_MINUTES="1")
    (tmp_path / "docs").mkdir()
    for document in ("Benchmarks/README.md", "docs/picture.png"):
        (tmp_path / document).touch()
    commit(tmp_path, "the passes, and documents")
    assert status() == (1, ["repairs", "model"], f"2 of 37 stages have passed on {first}")
    ci("soak model", FAIL="^check-model")
    (tmp_path / "change").touch()
    assert status() == (1, ["repairs"], f"0 of 37 stages have passed on {first}+")
    write_passes(ci, tmp_path, commit(tmp_path, "second"))
    assert status()[0] == 0


def test_a_pass_counts_only_with_a_server_of_the_present_sources(ci, tmp_path):
    def counts(built):
        program.write_text(f"#!/bin/sh\necho 'cordwood 0.5.0 (commit {built}, feature level 15)'")
        ci("soak aging", CORDWOOD_BIN=str(program))
        return ci("soak --status")[1][-1].startswith("1 of ")

    program = tmp_path / ".build/tests/debug/cordwood"
    first = commit(tmp_path, "first")
    (tmp_path / "change").touch()
    commit(tmp_path, "no change of the server")
    assert counts(first)
    assert not counts(f"{first}-dirty") and not counts("unknown")
    (tmp_path / "Package.swift").touch()
    commit(tmp_path, "a change of the server")
    assert not counts(first)


def test_the_stage_of_mirrors_passes_only_with_kafka(ci, tmp_path):
    passes = write_passes(ci, tmp_path, "abc", mirrors=None)
    status, _, calls = ci("soak mirrors")
    assert status == 0 and "pytest" not in calls[-1] and "mirrors" not in passes.read_text()
    status, _, calls = ci("soak mirrors", KAFKA="kafka.jar")
    assert status == 0 and "test_mirror" in calls[-1] and "mirrors" in passes.read_text()


@pytest.mark.parametrize("output, is_recorded", [
    ("chaos: skipped: not root", False), ("chaos: no power cuts: no loop device", False),
    ("all is compared", True)])
def test_chaos_without_its_faults_is_no_pass(ci, tmp_path, output, is_recorded):
    passes = write_passes(ci, tmp_path, "abc", features=None)
    (tmp_path / "scripts/chaos").write_text(f"#!/bin/bash\necho '{output}'")
    assert ci("soak features")[0] == 0
    assert ("features" in passes.read_text()) == is_recorded


def test_all_features_pass_only_after_an_hour(ci, tmp_path):
    passes = write_passes(ci, tmp_path, "abc", features=None)
    assert ci("soak features", SOAK_MINUTES="59")[0] == 0
    assert "features" not in passes.read_text()
    assert ci("soak features", SEED="7")[2][-1] == "SEED=7 chaos --minutes 60 --all-features"
    assert "features" in passes.read_text()


def test_a_soak_keeps_the_logs_of_other_stages(ci, tmp_path):
    ci("soak model", FAIL="^check-model")
    assert ci("soak repairs")[0] == 0
    assert (tmp_path / ".build/ci-logs/soak/model.log").exists()
