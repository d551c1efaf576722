# SPDX-License-Identifier: Apache-2.0
"""Commands that have several addresses, of which the first belongs to a frozen server."""

import signal
import subprocess

from cluster import SECONDS, cluster  # noqa: F401 (a fixture)


def test_commands_go_to_the_next_address(cluster):  # noqa: F811
    cluster.create("orders", 3)
    frozen = cluster.controller()
    others = [server for server in cluster.servers.values() if server is not frozen]
    addresses = ",".join(server.address for server in [frozen, *others])

    def run(*arguments, text=""):
        result = subprocess.run(
            [frozen.binary, *arguments], input=text, text=True, capture_output=True,
            env={**frozen.client_environment(), "CORDWOOD_SERVER": addresses}, timeout=SECONDS)
        assert result.returncode == 0, result.stderr
        return result.stdout

    frozen.process.send_signal(signal.SIGSTOP)
    try:
        assert "orders" in run("topic", "list")
        run("topic", "create", "later", "--replicas", "2")
        run("produce", "orders", text="one\ntwo\n")
        assert sorted(run("consume", "orders").split()) == ["one", "two"]
        assert run("group", "consume", "billing", "orders", "-n", "1").strip() in ("one", "two")
        assert frozen.settings["node.id"] in run("members", "list")
        run("members", "event", "deploy")
    finally:
        frozen.process.send_signal(signal.SIGCONT)
    assert "later" in others[0].command("topic", "list")
