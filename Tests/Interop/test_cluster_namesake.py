# SPDX-License-Identifier: Apache-2.0
"""Servers that come back under their name: with an empty disk, or at another address."""

import json
import os
import shutil
import subprocess

from cluster import SECONDS, Cluster, new_addresses
from gossip import Members
from server import Server, eventually


def ask(binary, server, *command):
    told = subprocess.run(
        [binary, "cluster", *command, "-o", "json"], capture_output=True, text=True,
        timeout=2 * SECONDS, env={**os.environ, "CORDWOOD_SERVER": server.address})
    return json.loads(told.stdout)


def known_address(binary, server, name):
    """Where a server sees a living member; none if it is gone."""
    member = Members(binary, server).list().get(name, {})
    return member["gossip"] if member.get("status") == "alive" else None


def test_an_empty_server_takes_the_place_of_the_lost_one_with_its_name(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    first, lost = cluster.servers[1], cluster.servers[3]
    try:
        cluster.start()
        cluster.create("orders", 2)
        lost.crash()
        shutil.rmtree(lost.data)
        # It is admitted after half a minute, long before cluster.replace_after.
        lost.start(10 * SECONDS)

        def replaced():
            servers = {server["number"]: server for server in ask(binary, first, "servers")}
            return (servers.keys() == {1, 2, 4} and servers[4]["name"] == "server-3"
                    and servers[4]["replicas"] > 0)
        eventually(replaced, 10 * SECONDS, "that server 4 has replaced server 3")
        # Scripts may still remove the old number; a number that never existed stays an error.
        first.command("cluster", "drain", 3, "--wait")
        first.command("cluster", "remove", 3, "--yes")
        for words in (["remove", "5", "--yes"], ["maintenance", "3", "off"]):
            refused = subprocess.run([binary, "cluster", *words], capture_output=True, text=True,
                                     timeout=2 * SECONDS, env=first.client_environment())
            assert refused.returncode != 0 and "has no server" in refused.stderr, refused.stderr
        eventually(lambda: ask(binary, first, "status")["healthy"], 2 * SECONDS, "good health")
    finally:
        cluster.kill()


def test_a_copy_of_a_servers_settings_takes_its_place_only_once_it_is_lost(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    first, lost = cluster.servers[1], cluster.servers[3]
    twin = Server(binary, tmp_path / "twin")
    try:
        cluster.start()
        cluster.create("orders", 2)
        twin.settings = {**lost.settings, **new_addresses()}
        twin.launch()
        eventually(lambda: "has the name" in twin.log(), SECONDS, "that the copy is refused")
        assert {server["number"] for server in ask(binary, first, "servers")} == {1, 2, 3}
        for server in cluster.servers.values():
            assert known_address(binary, server, "server-3") == lost.gossip

        lost.crash()
        twin.wait_until_ready(10 * SECONDS)

        def replaced():
            servers = {server["number"]: server for server in ask(binary, first, "servers")}
            return (servers.keys() == {1, 2, 4} and servers[4]["name"] == "server-3"
                    and servers[4]["replicas"] > 0)
        eventually(replaced, 10 * SECONDS, "that server 4 has replaced server 3")
        eventually(lambda: known_address(binary, first, "server-3") == twin.gossip,
                   10 * SECONDS, "that gossip knows the new server")
    finally:
        twin.kill()
        cluster.kill()


def test_a_server_that_crashed_returns_at_another_address(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    moved = cluster.servers[3]
    # Gossip takes longer to find a server dead than the server to come back.
    for server in cluster.servers.values():
        server.settings["gossip.profile"] = "lan"
    try:
        cluster.start()
        cluster.create("orders", 2)
        moved.crash()
        moved.settings |= new_addresses()
        moved.start()
        eventually(lambda: ask(binary, cluster.servers[1], "status")["healthy"], 2 * SECONDS,
                   "that its replicas are in sync")
        for server in cluster.servers.values():
            eventually(lambda: known_address(binary, server, "server-3") == moved.gossip,
                       10 * SECONDS, "that gossip knows the new address")
    finally:
        cluster.kill()
