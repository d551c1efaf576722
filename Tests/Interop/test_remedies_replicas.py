# SPDX-License-Identifier: Apache-2.0
"""The remedies of `cordwood cluster status` for replicas, disks and racks."""

import json
import os
import shutil
import signal
import subprocess
import time

import pytest
from confluent_kafka import Producer

from clients import Client, clusters
from damage import METADATA_LOG, Log, Replica
from free_space import MIB, leave_free
from repairs import CLIENT, LARGE, SEGMENT_SIZE, soak_only
from server import eventually
from test_disk import make_volume  # noqa: F401
from test_remedies import SECONDS, restart, site  # noqa: F401

pytestmark = soak_only

# A copy of the topic of `fill` is then behind for about 15 s, in which the status can be seen.
THROTTLED = {"leader.replication.throttled.rate": "1MiB"}


def create(site, server, name="orders", **settings):
    topic = Client(server.channel()).create(name, segment_bytes=SEGMENT_SIZE, **settings)
    site.wait_until_healthy()
    return Log(name, topic.id)


def produce(server, log, count, size=LARGE):
    """Appends records, one a batch."""
    errors = []
    producer = Producer({"bootstrap.servers": server.kafka, "enable.idempotence": True,
                         "linger.ms": 0, "batch.num.messages": 1, **CLIENT})
    for _ in range(count):
        producer.produce(log.topic, os.urandom(size), on_delivery=lambda e, _: errors.append(e))
    assert producer.flush(SECONDS) == 0 and not any(errors), errors


def fill(site, server):
    """Creates a topic of twice the 16 MiB that an in-sync replica may lack."""
    log = create(site, server)
    produce(server, log, 256, size=MIB // 8)
    site.wait_until_healthy()
    return log


# Waiting


def test_new_servers_catch_up(site):
    [first] = site.start(1, THROTTLED)
    fill(site, first)
    for _ in range(2):
        site.make(THROTTLED).start()
    site.expect("Wait, and do not restart any other server: cordwood cluster status --wait")
    site.succeed("cluster", "status", "--wait")
    site.wait_until_solved(servers=3)


def test_a_damaged_replica_is_repaired(site):
    first, _, third = site.start(3, THROTTLED)
    log = fill(site, first)
    shutil.rmtree(log.folder(third.data))
    site.expect("Wait for the repair from the other replicas", "Wait for the repair, and")
    site.succeed("cluster", "status", "--wait")
    site.wait_until_solved()


def test_an_election_succeeds(site):
    servers = site.start(3)

    # The election may be over before the status is asked for, and the command starts too slowly.
    def remedies_without_a_leader():
        site.wait_until_solved()
        rows = json.loads(site.succeed("cluster", "servers", "-o", "json"))
        leader = servers[max(rows, key=lambda row: row["leaders"])["number"] - 1]
        other = next(server for server in servers if server is not leader)
        ask = Client(other.channel()).cluster.GetClusterStatus
        ask(clusters.GetClusterStatusRequest(), timeout=SECONDS)
        leader.process.send_signal(signal.SIGSTOP)
        status = ask(clusters.GetClusterStatusRequest(), timeout=SECONDS)
        site.wait(lambda: site.status(other), lambda later: (
            later["servers"] and not {"no-leader", "no-controller"}
            & {problem["kind"] for problem in later["problems"]}), "new leaders")
        leader.process.send_signal(signal.SIGCONT)
        return " ".join(problem.remedy for problem in status.problems)
    site.wait(remedies_without_a_leader, lambda text: "few seconds for a leader election." in text,
              "an election")
    site.wait_until_solved()


# Replicas that need an operator


def test_a_disk_that_keeps_failing_is_replaced(site):
    first, _, third = site.start(3)
    log = create(site, first)
    produce(first, log, 1)

    def is_complete():
        folder = log.folder(third.data)
        return folder and Replica(folder).batches() and not list(third.data.glob("*/*.damaged"))
    for _ in range(4):
        eventually(is_complete, SECONDS, "a complete replica")
        site.wait_until_solved()
        log.folder(third.data).rename(third.directory / "removed")
        shutil.rmtree(third.directory / "removed")
    site.expect("Replace the disk, and start the server with an empty data directory.")
    assert third.stop(SECONDS) == 0
    shutil.rmtree(third.data)
    third.start(SECONDS)
    site.wait_until_solved(servers=3)
    assert is_complete()


def wait_for_the_last_metadata(servers):
    """A healthy cluster still records that its groups' logs have moved, and its topic defaults."""
    def ends():
        return {Replica(METADATA_LOG.folder(server.data)).last_entry_index for server in servers}

    def is_complete():
        before = ends()
        # The controller's slowest task recurs after 5 s.
        time.sleep(8)
        return len(before) == 1 and ends() == before
    eventually(is_complete, SECONDS, "the end of the metadata log")


def diverge(site, count, knows_later_term):
    """Gives the third server a log with some records, while the cluster has one of 16 other ones.

    Returns the server and the log. Its `hardstate` may know the term of the other records."""
    first, _, third = servers = site.start(3)
    log = create(site, first)

    def wait_for(count, running):
        eventually(lambda: all(len(Replica(log.folder(server.data)).batches()) == count
                               for server in running), SECONDS, "that all have the records")

    # The metadata log ends at the backup: no server restarts, no producer gets an id.
    site.wait_until_solved()
    wait_for_the_last_metadata(servers)
    for server in servers:
        server.process.send_signal(signal.SIGSTOP)
    for server in servers:
        shutil.copytree(server.data, server.directory / "backup",
                        ignore=shutil.ignore_patterns("socket"))
    for server in servers:
        server.process.send_signal(signal.SIGCONT)
    client = Client(first.channel())
    for _ in range(count):
        client.produce(log.topic, [b"other"])
    wait_for(count, servers)
    # If two servers outlived the other one, they would begin a new term.
    for server in servers[:2]:
        server.process.send_signal(signal.SIGSTOP)
    for server in servers[:2]:
        server.kill()
    assert third.stop(SECONDS) == 0
    folder = log.folder(third.data)
    other_history = shutil.copytree(folder, third.directory / "other-history")
    restored = servers if knows_later_term else servers[:2]
    for server in restored:
        shutil.rmtree(server.data)
        (server.directory / "backup").rename(server.data)
    for server in restored:
        server.start()
    produce(first, log, 15, size=10)
    wait_for(15, restored)
    if knows_later_term:
        assert third.stop(SECONDS) == 0
        shutil.rmtree(folder)
        other_history.rename(folder)
    third.start()
    # Only an append compares the logs.
    produce(first, log, 1, size=10)
    return third, log


def wait_for_the_rebuild(site, server, log):
    eventually(lambda: (new := log.folder(server.data)) and len(Replica(new).batches()) == 16,
               SECONDS, "the rebuild")
    site.wait_until_solved()


def test_a_replica_whose_log_is_older_than_its_hard_state_is_rebuilt(site):
    wait_for_the_rebuild(site, *diverge(site, 30, knows_later_term=True))


def test_a_replica_that_contradicts_its_leader_is_moved_away(site):
    third, log = diverge(site, 10, knows_later_term=False)
    site.expect("Stop the server, move the replica's directory out of the data directory")
    assert third.stop(SECONDS) == 0
    kept = log.folder(third.data).rename(third.directory / "kept")
    third.start()
    wait_for_the_rebuild(site, third, log)
    assert len(Replica(kept).batches()) == 10
    assert subprocess.run([site.binary, "debug", "dump-segment", *Replica(kept).stores],
                          capture_output=True, check=True, timeout=SECONDS).stdout


# Disks


def start_on_small_disk(site, make_volume):
    server = site.make({"disk.low": "128MiB", "disk.critical": "64MiB"})
    make_volume(server.directory, "size=256m")
    return server.start()


@pytest.mark.parametrize("free, remedy", [
    (124, "Free disk space, or shorten topic retention."),
    (60, "delete records or topics, or shorten topic retention"),
], ids=["low", "full"])
def test_a_shorter_retention_makes_room(site, make_volume, free, remedy):
    server = start_on_small_disk(site, make_volume)
    log = create(site, server)
    produce(server, log, 150)
    leave_free(server.directory, free * MIB)
    site.expect(remedy)
    changed = site.run("topic", "config", log.topic, "--set", "retention.bytes=1MiB")
    assert changed.returncode == 0, changed.stderr
    site.wait_until_healthy(without=[remedy])
    produce(server, log, 1)


def test_a_server_catches_up_once_its_disk_has_room(site, make_volume):
    first, _ = site.start(2)
    third = start_on_small_disk(site, make_volume)
    site.wait_until_solved(servers=3)
    log = create(site, first)
    leave_free(third.directory, 100 * MIB)
    site.expect("Free disk space")
    leave_free(third.directory, 32 * MIB)
    site.expect("Writes then resume automatically.")
    # A follower copies records until a write fails.
    leave_free(third.directory, 0)
    produce(first, log, 1000, size=10_000)
    site.expect("Fix the cause; the server then catches up automatically.")
    (third.directory / "ballast").unlink()
    site.wait_until_solved()


# Racks


@pytest.mark.parametrize("is_upgraded", [True, False], ids=["upgraded", "held"])
def test_replicas_move_to_another_rack_once_its_server_is_in_use(site, is_upgraded):
    hold = {} if is_upgraded else {"cluster.feature_level_max": 3}
    [first] = site.start(1, {**THROTTLED, **hold, "node.rack": "a"})
    for rack in "bca":
        site.start(1, {**THROTTLED, "node.rack": rack})
    site.succeed("cluster", "maintenance", 3, "on")
    fill(site, first)
    site.expect("Replicas move once their servers and a target server in another rack are up")
    site.succeed("cluster", "maintenance", 3, "off")
    if is_upgraded:
        site.expect("Wait: the controller moves replicas to other racks.")
    else:
        site.expect("Upgrade all servers: the controller then moves replicas to other racks.")
        restart(first, {"cluster.feature_level_max": None})
    site.wait_until_solved()


def test_a_partition_survives_the_loss_of_a_rack_with_an_odd_number_of_replicas(site):
    for rack in "abca":
        site.start(1, {"node.rack": rack})
    site.succeed("topic", "create", "orders", "--set", "replicas=4")
    site.expect("Add servers to the other racks, and use an odd number of replicas.")
    site.start(1, {"node.rack": "b"})
    site.succeed("topic", "config", "orders", "--set", "replicas=5")
    site.wait_until_solved(servers=5)
