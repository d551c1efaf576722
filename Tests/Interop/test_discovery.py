# SPDX-License-Identifier: Apache-2.0
"""Servers wait for names that DNS publishes late, and for every address behind gossip.discover."""

import base64
import os
import shutil
import signal
import subprocess

import pytest
from confluent_kafka.admin import AdminClient

from cluster import SECONDS
from gossip import next_address
from server import Server, eventually

UNSHARE = ["unshare", "--mount", *([] if os.getuid() == 0 else ["--map-root-user"])]


class ResolvingServer(Server):
    """A server that resolves names from the test's hosts file alone."""

    def _wrapper(self):
        mounts = ("mount --bind ../hosts /etc/hosts && mount --bind ../host.conf /etc/host.conf && "
                  'mount --bind ../nsswitch.conf /etc/nsswitch.conf && exec "$@"')
        return [*UNSHARE, "sh", "-c", mounts, "sh", *super()._wrapper()]


@pytest.fixture
def new_server(binary, tmp_path):
    if subprocess.run([*UNSHARE, "true"], capture_output=True, check=False).returncode:
        pytest.skip("needs a mount namespace")
    (tmp_path / "hosts").touch()
    (tmp_path / "host.conf").write_text("multi on\n")
    (tmp_path / "nsswitch.conf").write_text("hosts: files\n")
    servers = []

    def make(name, host, settings):
        servers.append(ResolvingServer(binary, tmp_path / name, {
            "node.id": name, "gossip.profile": "local", "gossip.bind": f"{host}:7946",
            "listen.peers.address": f"{host}:8402", **settings}))
        return servers[-1]
    yield make
    for server in servers:
        server.kill()


def logs(server, text):
    eventually(lambda: text in server.log() or not server.is_running(), SECONDS, f"'{text}'")
    assert server.is_running(), server.log()


def cluster_id(server):
    return AdminClient({"bootstrap.servers": server.kafka}).list_topics(timeout=SECONDS).cluster_id


def test_the_start_waits_for_the_advertised_name(new_server, tmp_path):
    host = next_address()
    server = new_server("late", host, {"gossip.advertise": "late.test:7946"})
    for _ in ("new", "restarted"):
        (tmp_path / "hosts").write_text("")
        server.launch()
        logs(server, "waiting for gossip.advertise to resolve")
        (tmp_path / "hosts").write_text(f"{host} late.test\n")
        assert f"{host}:7946" in server.wait_until_ready().command("members", "list")
        assert server.stop() == 0


def test_an_emptied_seed_founds_no_cluster_beside_a_silent_survivor(new_server, tmp_path):
    hosts = [next_address(), next_address()]
    settings = {"cluster.expect": 1, "gossip.seeds": f"{hosts[0]}:7946",
                "gossip.discover": "all.test:7946"}
    seed, other = new_server("seed", hosts[0], settings), new_server("other", hosts[1], settings)
    seed.launch()
    logs(seed, "all.test (gossip.discover) to resolve")
    (tmp_path / "hosts").write_text("".join(f"{host} all.test\n" for host in hosts))
    logs(seed, f"no response from {hosts[1]}:7946")
    other.start()
    assert cluster_id(seed.wait_until_ready()) == cluster_id(other)

    other.process.send_signal(signal.SIGSTOP)
    seed.kill()
    shutil.rmtree(seed.data)
    seed.launch()
    logs(seed, f"no response from {hosts[1]}:7946")
    other.process.send_signal(signal.SIGCONT)
    logs(seed, "admission by server 2")
    assert not (seed.data / "cluster.id").exists()


def test_a_server_restarts_with_group_access_to_its_keyring(new_server, tmp_path):
    keys, keyring = tmp_path / "keys", tmp_path / "keyring"
    keys.write_bytes(base64.b64encode(bytes(32)))
    keys.chmod(0o440)
    server = new_server(
        "pod", next_address(), {"gossip.keys.file": keys, "gossip.keyring": keyring})
    assert server.start().stop() == 0
    keyring.chmod(0o660)
    assert "alive" in server.start().command("members", "list")
