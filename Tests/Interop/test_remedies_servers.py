# SPDX-License-Identifier: Apache-2.0
"""The remedies of `cordwood cluster status` for servers that join, are down, or are out of use."""

import shutil
import signal
import subprocess

import pytest

from gossip import Members
from launcher import new_addresses
from repairs import soak_only
from server import environment, eventually
from test_remedies import SECONDS, printed, restart, site  # noqa: F401
from test_remedies_replicas import THROTTLED, fill

pytestmark = soak_only


def test_maintenance_ends_and_partitions_get_their_replicas(site):
    *_, third = site.start(3)
    site.succeed("topic", "create", "single", "--set", "replicas=1")
    site.expect("cordwood topic config TOPIC --set replicas=auto")
    site.succeed("topic", "config", "single", "--set", "replicas=auto")
    site.wait_until_solved()

    site.succeed("cluster", "maintenance", 3, "on")
    site.succeed("topic", "create", "meanwhile")
    site.expect("Wait: replicas are added as soon as three servers accept new ones.")
    assert third.stop(SECONDS) == 0
    site.expect("Start it again when maintenance is complete.")
    third.start()
    site.expect("When maintenance is complete: cordwood cluster maintenance 3 off")
    site.succeed("cluster", "maintenance", 3, "off")
    site.wait_until_solved()


# Servers that are down


def test_a_lost_majority_is_started_again_and_admits_a_waiting_server(site):
    _, *others = site.start(3)
    for server in others:
        server.crash()
    site.expect("Start servers 2 and 3 again.", "Start it again. If its disk is lost: cordwood "
                "cluster recover")
    new = site.make()
    new.launch()
    site.expect("If this persists, check its log.")
    eventually(lambda: "this server is waiting" in new.log(), SECONDS, "the reason in its log")
    # It has no local socket yet.
    site.wait(lambda: subprocess.run(
        [site.binary, "cluster", "status", "--server", new.settings["listen.grpc.address"]],
        capture_output=True, text=True, timeout=SECONDS, env=environment({})).stdout,
        lambda text: "Start the missing servers" in text, "the new server's own status")
    for server in others:
        server.start()
    site.wait_until_solved(servers=4)


def test_a_lost_majority_is_given_up(site):
    _, *others = site.start(3)
    for server in others:
        server.crash()
    site.expect("If the disks are permanently lost: cordwood cluster recover",
                "If its disk is lost: cordwood cluster recover")
    site.wait(lambda: site.run("cluster", "recover").stdout,
              lambda text: "cordwood cluster recover 2 3 --yes" in text, "the next command")
    site.succeed("cluster", "recover", 2, 3, "--yes")
    site.wait_until_solved(servers=1)


@pytest.mark.parametrize("is_lost", [False, True], ids=["running", "lost"])
def test_a_server_is_drained_and_removed(site, is_lost):
    first, _, third = site.start(3, THROTTLED)
    fill(site, first)
    site.start(1, THROTTLED)
    if is_lost:
        third.crash()
        site.expect("Start it again. If its disk is lost: cordwood cluster drain 3")
    site.succeed("cluster", "drain", 3)
    site.expect("Its replicas are being reassigned to other servers." if is_lost
                else "Wait until they have moved to other servers.")
    site.expect("Remove the server: cordwood cluster remove 3")
    site.succeed("cluster", "remove", 3, "--yes")
    site.wait_until_solved(servers=3)


@pytest.mark.parametrize("has_latest", [True, False], ids=["latest", "empty"])
def test_an_old_copy_is_replaced(site, has_latest):
    *_, third = site.start(3)
    old, latest = third.directory / "old", third.directory / "latest"
    assert third.stop(SECONDS) == 0
    shutil.copytree(third.data, old)
    third.start()
    site.wait_until_solved()
    assert third.stop(SECONDS) == 0
    third.data.rename(latest)
    old.rename(third.data)
    third.launch()
    assert third.wait(SECONDS) != 0
    remedy = "Start it with the latest data directory. If that is lost, start it with an empty one"
    site.expect(remedy)

    shutil.rmtree(third.data)
    if has_latest:
        latest.rename(third.data)
    third.start(SECONDS)
    if not has_latest:
        assert not printed(site.status(at=third), [remedy])
    site.wait_until_solved(servers=3)


def test_a_server_whose_place_was_taken_is_removed(site):
    first, _, third = site.start(3, THROTTLED)
    fill(site, first)
    third.crash()
    shutil.rmtree(third.data)
    third.launch()
    site.expect("Wait until server 4 has copied its replicas.")
    site.wait_until_solved(servers=3)


def test_a_server_that_cannot_be_reached_gets_the_right_address(site):
    _, second = site.start(2)
    # The address belongs to this test, and nothing listens there.
    restart(second, {"listen.peers.advertise": new_addresses()["listen.peers.address"],
                     "listen.peers.address": new_addresses()["listen.peers.address"]})
    site.expect("check that the servers can reach each other's listen.peers.address")
    restart(second, {"listen.peers.advertise": None})
    site.wait_until_solved(servers=2)


# Names


def test_a_new_server_gets_a_name_of_its_own(site):
    site.start(2)
    new = site.make({"node.id": "server-2"})
    new.launch()
    site.expect("Start the new server with a unique node.id.")
    new.crash()
    new.settings["node.id"] = "server-3"
    new.start()
    site.wait_until_solved(servers=3)


@pytest.mark.parametrize("stays", [True, False], ids=["renamed", "removed"])
def test_a_server_that_returns_during_a_takeover_is_renamed_or_removed(site, stays):
    *_, third = site.start(3)
    third.crash()
    new = site.make({"node.id": "server-3"})
    new.launch()
    # The old number is not removed while the new server lacks its replicas.
    eventually(lambda: any('"server":"4"' in server.log() for server in site.servers[:2]),
               SECONDS, "the admission")
    new.process.send_signal(signal.SIGSTOP)
    third.start()
    site.expect("Wait until they have moved to other servers.")
    new.process.send_signal(signal.SIGCONT)
    site.expect("Restart one of them with a unique node.id. Server 4 took over the replicas of "
                "server 3 while it was down; to return it to service: "
                "cordwood cluster maintenance 3 off")
    site.expect("Remove the server: cordwood cluster remove 3")
    if stays:
        restart(third, {"node.id": "returned"})
        site.succeed("cluster", "maintenance", 3, "off")
    else:
        third.crash()
        site.expect("Remove it: cordwood cluster remove 3")
        site.succeed("cluster", "remove", 3, "--yes")
    site.wait_until_solved(servers=4 if stays else 3)


def test_a_server_that_lost_gossip_over_its_name_is_restarted_with_another(site):
    site.start(2)
    # Only a standalone server gives way in a conflict of names.
    alone = site.make({"node.id": "server-2"})
    del alone.settings["listen.peers.address"]
    alone.start()
    site.expect("Fix the cause, then restart the server.", at=alone)
    restart(alone, {"node.id": "alone"})
    members = Members(site.binary, alone)
    eventually(lambda: members.status("server-1") == "alive", SECONDS, "that it gossips again")
    site.wait_until_solved(at=alone)


# Other clusters


def test_a_standalone_server_joins(site):
    site.start(1)
    alone = site.make()
    peers = alone.settings.pop("listen.peers.address")
    alone.start()
    site.expect("To let it join, restart it with listen.peers.address.")
    restart(alone, {"listen.peers.address": peers})
    site.wait_until_solved(servers=2)


@pytest.mark.parametrize("joins", [True, False], ids=["joins", "renamed"])
def test_another_cluster_with_the_same_name_joins_or_is_renamed(site, joins):
    site.start(1)
    other = site.make()
    seeds = other.settings.pop("gossip.seeds")
    other.start()
    site.succeed("topic", "create", "mine", at=other)
    restart(other, {"gossip.seeds": seeds})
    site.expect("Clusters do not merge.")
    if joins:
        assert other.stop(SECONDS) == 0
        shutil.rmtree(other.data)
        other.start()
    else:
        restart(other, {"cluster.name": "other"})
        assert "mine" in site.succeed("topic", "list", at=other)
    for server in site.servers:
        site.wait_until_solved(servers=2 if joins else 1, at=server)
