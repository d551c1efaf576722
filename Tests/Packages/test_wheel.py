# SPDX-License-Identifier: Apache-2.0
"""The wheel is installed into a new virtual environment outside the checkout, where the tests of
its guide run with a real Kafka client. These tests do not need root."""

import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys

import pytest

from machine import ROOT, eventually

REQUIREMENTS = ROOT / "Tests/Interop/requirements.txt"

RESTARTS = """
import json
import urllib.request

import pytest
from cordwood_testing import Cluster, CordwoodError


def test_one_server_keeps_its_records_and_addresses(cordwood):
    cordwood.run("produce", "parcels", input="packed\\n")
    for end in (cordwood.servers[0].kill, cordwood.servers[0].stop):
        end()
        assert not cordwood.servers[0].is_running
        cordwood.servers[0].start()
        assert cordwood.run("consume", "parcels") == "packed\\n"
    assert json.load(urllib.request.urlopen(cordwood.schema_registry_url + "/subjects")) == []
    assert b"cordwood_build_info" in urllib.request.urlopen(cordwood.admin_url + "/metrics").read()


def test_three_servers_elect_a_leader_and_return(cordwood_cluster):
    cordwood_cluster.run("produce", "parcels", input="packed\\n")
    first = cordwood_cluster.leader("parcels")
    first.kill()
    assert cordwood_cluster.leader("parcels") is not first
    for server in cordwood_cluster.servers:
        server.kill()
    cordwood_cluster.start()
    assert cordwood_cluster.run("consume", "parcels") == "packed\\n"


def test_mistakes_are_named(cordwood, tmp_path):
    with pytest.raises(CordwoodError, match="status 3"):
        cordwood.leader("missing")
    with pytest.raises(CordwoodError, match="(?s)exited at its start.*no.such.setting"):
        with Cluster(tmp_path, settings={"no.such.setting": 1}):
            pass
    with pytest.raises(ValueError, match="sets data_dir itself"):
        Cluster(tmp_path, settings={"data_dir": tmp_path})
    with pytest.raises(ValueError, match="use an empty directory"):
        Cluster(cordwood.directory)
"""

KILLED = """
import os
import signal


def test_pytest_is_killed(cordwood):
    os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.fixture(scope="module")
def wheel(build_packages):
    return next(build_packages("wheel").glob("*.whl"))


@pytest.fixture(scope="module")
def programs(wheel, tmp_path_factory):
    """The folder `bin` of a new virtual environment with the wheel, pytest and a Kafka client."""
    folder = tmp_path_factory.mktemp("venv")
    assert ROOT not in folder.parents
    subprocess.run([sys.executable, "-m", "venv", folder], check=True)
    pinned = re.findall(r"^(?:pytest|confluent-kafka)==.*", REQUIREMENTS.read_text(), re.MULTILINE)
    subprocess.run([folder / "bin/pip", "install", "--quiet", wheel, *pinned], check=True)
    return folder / "bin"


@pytest.fixture
def run_pytest(programs, tmp_path):
    """Runs a file of tests as a user would, and checks that no server is left."""
    # The fixtures must ignore the user's own settings and client.yaml, which would be refused.
    (tmp_path / "cordwood").mkdir()
    (tmp_path / "cordwood/client.yaml").write_text("no_such_key: 1\n")
    variables = {"PATH": os.defpath, "XDG_CONFIG_HOME": str(tmp_path),
                 "CORDWOOD_MEMORY_LIMIT": "no size"}

    def run(text):
        (tmp_path / "test_parcels.py").write_text(text)
        result = subprocess.run(
            [programs / "pytest", "-W", "error", "--basetemp", tmp_path / "servers"], cwd=tmp_path,
            env=variables, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=600)
        eventually(lambda: not is_running(programs / "cordwood"), what="the end of all servers")
        return result

    return run


def is_running(program):
    for process in pathlib.Path("/proc").iterdir():
        # An entry may be no process, one that has just ended, or one of another user.
        with contextlib.suppress(OSError):
            if (process / "exe").samefile(program):
                return True
    return False


def test_the_tests_of_the_guide_pass_and_leave_no_data(run_pytest, tmp_path):
    page = (ROOT / "docs/guides/python-testing.md").read_text()
    result = run_pytest("\n\n".join(re.findall(r"```python\n(.*?)```", page, re.DOTALL)))
    assert result.returncode == 0 and " 4 passed" in result.stdout, result.stdout
    assert not list(tmp_path.glob("servers/*/server-*/data"))


def test_servers_restart_and_mistakes_are_named(run_pytest):
    result = run_pytest(RESTARTS)
    assert result.returncode == 0, result.stdout


def test_a_server_ends_with_a_killed_pytest(run_pytest):
    assert run_pytest(KILLED).returncode == -signal.SIGKILL


def test_the_wheel_is_named_for_its_program(wheel, programs):
    program = programs / "cordwood"
    version = json.loads(subprocess.check_output([program, "version", "--json"]))
    tag = re.match(rf"cordwood-{version['version']}-py3-none-manylinux_2_(\d+)_", wheel.name)
    symbols = subprocess.check_output(["readelf", "--version-info", program], text=True)
    assert max(map(int, re.findall(r"GLIBC_2\.(\d+)", symbols))) <= int(tag[1])
    if not os.environ.get("CORDWOOD_BIN"):
        head = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=ROOT, text=True)
        assert head.startswith(version["commit"].removesuffix("-dirty"))


def test_a_second_build_gives_the_same_wheel(wheel, build_packages):
    assert (build_packages("wheel") / wheel.name).read_bytes() == wheel.read_bytes()
