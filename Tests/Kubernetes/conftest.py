# SPDX-License-Identifier: Apache-2.0
"""The Helm chart and the Compose file. CORDWOOD_BIN names the server.

`scripts/test` runs test_chart.py and test_rendered.py, and `.ci/soak kubernetes` all files. Tests
with servers move pytest into namespaces of its own, so run no other directory in the same session.
"""

import contextlib
import os
import pathlib
import shutil
import sys

import pytest

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parent / "Chaos"), str(HERE.parent / "Interop")]
pytest.register_assert_rewrite("release")

from chart import ROOT, Issuer  # noqa: E402
from containers import Site, isolate  # noqa: E402
from control_plane import ControlPlane  # noqa: E402
from kubelet import Kubelet  # noqa: E402
from load import CONNECTION  # noqa: E402
from release import Release  # noqa: E402

LOG_LINES_SHOWN = 25


def pytest_configure(config):
    # kafka-python reads its schemas with deprecated functions.
    config.addinivalue_line("filterwarnings", "ignore:(read|open)_text is deprecated")
    config.addinivalue_line("filterwarnings", "error::pytest.PytestUnhandledThreadExceptionWarning")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    if report.failed and "tmp_path" in item.funcargs:
        for path in sorted(item.funcargs["tmp_path"].glob("*/*.log"), key=os.path.getmtime):
            lines = path.read_text(errors="replace").splitlines()[-LOG_LINES_SHOWN:]
            report.sections.append((f"{path.parent.name}/{path.name}", "\n".join(lines)))
    return report


@pytest.fixture(autouse=True)
def environment(monkeypatch, tmp_path):
    """Finds the project's tools, and keeps them away from the user's clusters and files."""
    for name in list(os.environ):
        if name.startswith(("HELM_", "KUBE", "XDG_", "COMPOSE_", "DOCKER_", "CORDWOOD_")):
            monkeypatch.delenv(name)
    path = [HERE, *ROOT.glob(".tools/*/bin"), os.environ["PATH"], "/usr/sbin", "/sbin"]
    monkeypatch.setenv("PATH", os.pathsep.join(map(str, path)))
    monkeypatch.setenv("HOME", str(tmp_path))
    # The containers' user must be able to read what the tests create.
    previous = os.umask(0o022)
    yield
    os.umask(previous)
    shutil.rmtree(tmp_path)


@pytest.fixture
def site(tmp_path):
    if reason := isolate():
        pytest.skip(reason)
    with contextlib.closing(Site(tmp_path)) as site:
        yield site


@pytest.fixture
def configure_clients():
    """Sets properties of all Kafka clients that the test creates afterwards."""
    defaults = CONNECTION.copy()

    def configure(properties):
        CONNECTION.clear()
        CONNECTION.update(defaults | properties)

    yield configure
    configure({})


@pytest.fixture
def issuer(tmp_path, configure_clients):
    issuer = Issuer(tmp_path / "issuer")
    configure_clients(issuer.client)
    return issuer


@pytest.fixture
def release(site, issuer, monkeypatch):
    with contextlib.closing(ControlPlane(site.directory / "control-plane")) as api:
        api.start()
        monkeypatch.setenv("KUBECONFIG", str(api.kubeconfig))
        monkeypatch.setenv("PODS", str(site.directory))
        with contextlib.closing(Kubelet(site, api)) as kubelet:
            yield Release(kubelet, issuer)


@pytest.fixture
def plaintext(release, configure_clients):
    """Installs without TLS, whose handshakes are slow in a debug build."""
    release.values |= {"insecure": True, "tls.existingSecret": ""}
    configure_clients({})
