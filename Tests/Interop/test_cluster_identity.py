# SPDX-License-Identifier: Apache-2.0
"""Copies of servers, servers at new addresses, and servers that have missed changes of members."""

import json
import shutil
import signal
import subprocess
import urllib.error
import urllib.request

import pytest

from cluster import SECONDS, Cluster, new_addresses
from gossip import Members, new_key
from server import Server, environment, eventually


def run(server, *command, stdin=""):
    return subprocess.run(
        [server.binary, *command], capture_output=True, text=True, timeout=4 * SECONDS, input=stdin,
        env={**environment({}), "CORDWOOD_SERVER": server.settings["listen.grpc.address"]})


def succeed(server, *command, stdin=""):
    result = run(server, *command, stdin=stdin)
    assert result.returncode == 0, result.stderr
    return result.stdout


def status(server):
    """The cluster's status; that of an unhealthy one without servers if there is no answer."""
    answer = run(server, "cluster", "status", "-o", "json").stdout
    return json.loads(answer) if answer else {"healthy": False, "servers": 0, "problems": []}


def problems(server, kind):
    return [problem["message"] for problem in status(server)["problems"] if problem["kind"] == kind]


def wait_until_whole(server, count):
    def whole():
        found = status(server)
        return found["healthy"] and found["restart_allowed"] and found["servers"] == count
    eventually(whole, 2 * SECONDS, f"a healthy cluster of {count}")


def remove(server, number):
    """Drains and removes a server; each step may have to wait for replicas that still move."""
    eventually(lambda: run(server, "cluster", "drain", str(number), "--wait").returncode == 0,
               2 * SECONDS, "the drain")
    eventually(lambda: run(server, "cluster", "remove", str(number), "--yes").returncode == 0,
               SECONDS, "the removal")


def values(server, topic):
    return succeed(server, "consume", topic, "--from", "0", "-f", "%v\n").split()


def is_ready(server):
    try:
        with urllib.request.urlopen(f"http://{server.admin}/readyz", timeout=SECONDS):
            return True
    except urllib.error.HTTPError as error:
        assert error.code == 503
        return False


@pytest.fixture
def three(binary, tmp_path):
    """Three servers with a gossip key, and the topic `orders` with one record."""
    cluster = Cluster(binary, tmp_path)
    new_key(tmp_path / "gossip.keys")
    for server in cluster.servers.values():
        server.settings["gossip.keys.file"] = tmp_path / "gossip.keys"
    try:
        cluster.start()
        cluster.create("orders")
        succeed(cluster.servers[1], "produce", "orders", stdin="before\n")
        wait_until_whole(cluster.servers[1], 3)
        yield cluster
    finally:
        cluster.kill()


@pytest.fixture
def others():
    """A list for further servers, which end with the test."""
    servers = []
    yield servers
    for server in servers:
        server.kill()


def copy_of(server, settings=()):
    """A server at new addresses, on a snapshot of a running server's data directory."""
    copy = Server(server.binary, server.directory / "copy",
                  {**server.settings, **new_addresses(), **dict(settings)})
    server.process.send_signal(signal.SIGSTOP)
    try:
        shutil.copytree(server.data, copy.data, ignore=shutil.ignore_patterns("admin", "reserve"))
    finally:
        server.process.send_signal(signal.SIGCONT)
    return copy


def test_a_restore_drill_leaves_the_original_cluster_alone(three, others):
    others += [copy_of(server, {"cluster.name": "staging"}) for server in three.servers.values()]
    for copy in others:
        copy.settings["gossip.seeds"] = ",".join(one.settings["gossip.bind"] for one in others)
    first = three.servers[1]
    # A copy does not take the place of a server that is down either.
    three.servers[3].crash()
    others[2].start()
    address = others[2].settings["listen.peers.address"]
    eventually(lambda: any(f"server 3 at {address}" in message and "staging" in message
                           for message in problems(first, "copy-refused")),
               SECONDS, "that the status names the copy")
    assert "has the cluster.name staging" in first.log()
    three.servers[3].start()
    for copy in others[:2]:
        copy.start()

    wait_until_whole(others[0], 3)
    wait_until_whole(first, 3)
    succeed(first, "produce", "orders", stdin="original\n")
    succeed(others[0], "produce", "orders", stdin="drill\n")
    assert values(three.servers[3], "orders") == ["before", "original"]
    assert values(others[2], "orders") == ["before", "drill"]


def test_a_copy_with_the_same_settings_is_stopped_beside_its_living_server(three, others):
    first, living = three.servers[1], three.servers[3]
    others.append(copy_of(living))
    others[0].launch()
    assert others[0].wait(2 * SECONDS) != 0
    assert "server 3 is running and connected" in others[0].log()
    assert problems(first, "copy-refused")
    assert living.is_running()
    wait_until_whole(living, 3)
    # The server itself may still restart.
    living.crash()
    living.start()
    succeed(living, "produce", "orders", stdin="after\n")
    wait_until_whole(first, 3)


def test_a_restart_outlasts_the_connections_that_a_power_cut_left_open(three, others):
    first, dead = three.servers[1], three.servers[3]
    # Like a machine without power, a paused process neither answers nor closes its connections.
    restarted = copy_of(dead)
    dead.process.send_signal(signal.SIGSTOP)
    others.append(restarted)
    restarted.start()
    eventually(lambda: not restarted.is_running()
               or all(f"connected to server {number}" in restarted.log() for number in (1, 2)),
               2 * SECONDS, "the verdict of the others")
    assert restarted.is_running(), restarted.log()
    succeed(restarted, "produce", "orders", stdin="after\n")
    wait_until_whole(first, 3)
    assert values(restarted, "orders") == ["before", "after"]


def test_a_server_at_a_new_address_needs_no_gossip_to_return(three):
    first, moved = three.servers[1], three.servers[3]
    moved.crash()
    succeed(first, "topic", "create", "missed")
    moved.settings |= new_addresses()
    del moved.settings["gossip.seeds"]
    moved.start()
    eventually(lambda: is_ready(moved), SECONDS, "that it is ready")
    # Ready means that it has what it missed.
    assert "missed" in succeed(moved, "topic", "list")
    wait_until_whole(first, 3)


def test_gossip_finds_a_server_at_a_new_address(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    for server in cluster.servers.values():
        # This profile keeps the name of a dead member for longer than the test waits.
        server.settings["gossip.profile"] = "wan"
    try:
        cluster.start()
        moved = cluster.servers[3]
        moved.crash()
        moved.settings |= new_addresses()
        moved.start()
        members = Members(binary, cluster.servers[1])
        eventually(lambda: members.list()["server-3"]["gossip"] == moved.gossip, SECONDS,
                   "that gossip has the new address")
    finally:
        cluster.kill()


def test_a_server_that_the_others_cannot_reach_is_not_ready(three):
    hidden = three.servers[3]
    hidden.crash()
    # Nothing listens there.
    hidden.settings["listen.peers.advertise"] = new_addresses()["listen.peers.address"]
    hidden.settings["listen.peers.address"] = new_addresses()["listen.peers.address"]
    hidden.start()
    eventually(lambda: all(f"connected to server {number}" in hidden.log() for number in (1, 2)),
               SECONDS, "that it reaches the others")
    assert not is_ready(hidden)


def test_a_server_catches_up_with_a_controller_that_it_does_not_know(three, others):
    away = three.servers[3]
    # The controller records the end of a move a moment after the last replica is in sync.
    eventually(lambda: run(away, "cluster", "maintenance", "3", "on").returncode == 0, SECONDS,
               "maintenance")
    assert away.stop() == 0
    for number in (4, 5, 6):
        others.append(Server(away.binary, away.directory.parent / f"server-{number}", {
            **away.settings, "node.id": f"server-{number}", **new_addresses()}))
        others[-1].start()
    new = others[0]
    for number in (1, 2):
        remove(new, number)
    succeed(new, "topic", "create", "missed")
    # It knows none of the servers that are left.
    away.settings["gossip.seeds"] = new.gossip
    away.start()
    eventually(lambda: "missed" in run(away, "topic", "list").stdout, SECONDS, "that it catches up")
    succeed(away, "cluster", "maintenance", "3", "off")
    wait_until_whole(away, 4)


@pytest.mark.parametrize("is_up", [True, False], ids=["running", "down"])
def test_a_removed_server_says_so_and_stops(three, others, is_up):
    first = three.servers[1]
    # The highest number, which others could take for that of a newcomer.
    removed = Server(first.binary, first.directory.parent / "server-4", {
        **three.servers[3].settings, "node.id": "server-4", **new_addresses()})
    others.append(removed)
    removed.start()
    wait_until_whole(first, 4)
    if not is_up:
        removed.crash()
    remove(first, 4)
    for is_restart in (False, True) if is_up else (True,):
        if is_restart:
            removed.launch()
        assert removed.wait(SECONDS) != 0
        assert "server 4 was removed from the cluster" in removed.log()
    wait_until_whole(first, 3)
