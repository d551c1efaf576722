# SPDX-License-Identifier: Apache-2.0
"""The commands of docs/guides/kubernetes.md work in their order."""

import contextlib
import os

import guide
from chart import BINARY, ROOT
from release import until


def test_the_guide_leads_from_the_installation_to_access_from_outside(
        release, tmp_path, monkeypatch):
    monkeypatch.setattr(guide, "SECONDS", 300)
    home = tmp_path / "home"
    home.mkdir()
    (home / "Deploy").symlink_to(ROOT / "Deploy")
    page = (ROOT / "docs/guides/kubernetes.md").read_text()
    release.kubelet.services.is_client_outside = True
    with contextlib.closing(guide.Reader(page, BINARY, home)) as reader:
        reader.run(f"export KUBECONFIG={os.environ['KUBECONFIG']} PODS={os.environ['PODS']}")
        assert reader.follow("consume greetings") == "hello\n"
        reader.follow("cluster balance")
        assert [server["replicas"] > 0 for server in release.ask("servers")] == [True] * 4
        reader.follow("cluster status --wait")
        pods = release.settle()
        assert {one["name"]: one["number"] for one in release.ask("servers")}["cordwood-1"] == 5
        reader.follow("storage.size")
        assert release.settle() == pods
        assert reader.follow("kcat") == "hello\n"
        assert reader.follow("consume greetings") == "hello\n"
        reader.finish()
    until(lambda: not release.kubelet.pods, "the end of all pods")
