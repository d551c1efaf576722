# SPDX-License-Identifier: Apache-2.0
"""Servers with the same settings found one cluster, whichever starts first or dies meanwhile."""

import itertools
import shutil
import socket
import subprocess

import pytest
from confluent_kafka.admin import AdminClient

from cluster import SECONDS, Cluster
from gossip import next_address
from server import Server, environment, eventually

PLACES = (0, 1, 2)


class Template:
    """Servers that differ only in their names and addresses, as instances of a template do."""

    def __init__(self, binary, directory):
        hosts = [next_address() for _ in PLACES]
        self.binary = binary
        self.servers = [Server(binary, directory / str(place), {
            "node.id": f"seed-{place}", "cluster.expect": len(PLACES),
            "gossip.seeds": ",".join(f"{host}:7946" for host in hosts), "gossip.profile": "local",
            "gossip.bind": f"{host}:7946", "listen.peers.address": f"{host}:8402",
            "listen.grpc.address": f"{host}:8400", "listen.kafka.address": f"{host}:9092",
        }) for place, host in enumerate(hosts)]

    def status(self, place):
        """The answer of `cordwood cluster status` for one server."""
        server = self.servers[place].settings["listen.grpc.address"]
        return subprocess.run(
            [self.binary, "cluster", "status"], capture_output=True, text=True, timeout=SECONDS,
            env={**environment({}), "CORDWOOD_SERVER": server, "NO_COLOR": "1"})

    def check(self):
        """All servers belong to one cluster of three."""
        for server in self.servers:
            server.wait_until_ready(SECONDS * 4)

        def views():
            found = [AdminClient({"bootstrap.servers": server.kafka}).list_topics(timeout=SECONDS)
                     for server in self.servers]
            return all(set(view.brokers) == {1, 2, 3} for view in found) and {
                view.cluster_id for view in found}
        assert len(eventually(views, SECONDS * 4, "that each server names all")) == 1
        # SwiftNIO prints this if the listener of a waiting server outlives its event loop.
        assert "Cannot schedule tasks" not in self.log()

    def log(self):
        return "\n".join(server.log() for server in self.servers)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for server in self.servers:
            server.kill()


@pytest.mark.parametrize("order", list(itertools.permutations(PLACES))[::2])
def test_servers_that_start_together_found_one_cluster(binary, tmp_path, order):
    with Template(binary, tmp_path) as template:
        for place in order:
            template.servers[place].launch()
        template.check()


@pytest.mark.parametrize("victim", PLACES)
def test_one_that_is_killed_meanwhile_finds_the_others_again(binary, tmp_path, victim):
    with Template(binary, tmp_path) as template:
        for server in template.servers:
            server.launch()
        killed = template.servers[victim]
        eventually((killed.data / "store.id").exists, SECONDS, "that it has a store")
        killed.crash()
        killed.launch()
        template.check()


def test_a_missing_seed_is_waited_for_and_named(binary, tmp_path):
    with Template(binary, tmp_path) as template:
        first, second, third = template.servers
        first.launch()
        second.launch()
        missing = f"{third.settings['gossip.bind']} has not responded"

        def waits():
            report = template.status(0)
            return report.returncode == 6 and report.stdout
        eventually(lambda: missing in (waits() or ""), SECONDS, "that the status names the seed")
        assert missing in first.log()
        # The others have promised to join it, and still do after a crash.
        eventually((second.data / "cluster.promise").exists, SECONDS, "the promise")
        second.crash()
        second.launch()
        third.launch()
        template.check()


def free_port():
    with socket.socket() as probe:
        probe.bind(("", 0))
        return probe.getsockname()[1]


def test_a_first_server_that_lost_its_disk_founds_no_second_cluster(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    first = cluster.servers[1]
    # Only a server that others can reach from elsewhere has to ask.
    host, port = first.settings["listen.peers.address"].split(":")[0], free_port()
    first.settings.update({
        "listen.peers.address": f"0.0.0.0:{port}", "listen.peers.advertise": f"{host}:{port}",
        "insecure_allow_plaintext": "true"})
    try:
        cluster.start()
        identity = cluster.metadata().cluster_id
        # Until the others may vote, nobody can admit a server without the first one.
        subprocess.run(
            [binary, "cluster", "status", "--wait"], check=True, capture_output=True,
            timeout=SECONDS * 4, env={**environment({}), "CORDWOOD_SERVER": first.address})
        first.crash()
        shutil.rmtree(first.data)
        first.settings["node.id"] = "server-4"
        assert "gossip.seeds" not in first.settings
        first.start()

        def view():
            found = AdminClient({"bootstrap.servers": first.kafka}).list_topics(timeout=SECONDS)
            assert found.cluster_id == identity, first.log()
            return {2, 3, 4} <= set(found.brokers)
        eventually(view, SECONDS * 4, "that it names the others")
    finally:
        cluster.kill()
