# SPDX-License-Identifier: Apache-2.0
"""Damage that meets readers, idle groups, lagging servers and growth; and what "healthy" means."""

import json
import os
import shutil
import signal
import time

import pytest

import damage
from damage import Replica
from repairs import LARGE, soak_only, temporary_cluster, unstarted  # noqa: F401


@pytest.fixture(scope="module")
def shared_cluster(binary, tmp_path_factory, request):
    with temporary_cluster(binary, tmp_path_factory.mktemp("repairs"), request.session) as cluster:
        yield cluster.start()
        cluster.stop_and_verify()


@pytest.fixture
def cluster(shared_cluster):
    """A healthy cluster. Tests start the servers again that they end."""
    shared_cluster.wait_until_healthy()
    return shared_cluster


def replica(cluster, number, log):
    return Replica(log.folder(cluster.servers[number].data))


def test_a_consumer_reads_past_a_flipped_bit_in_the_leaders_closed_segment(cluster):
    [log] = logs = cluster.topic("read")
    cluster.lead({log: 1})
    cluster.write(logs, 270, 10_000)
    damage.flip_bit_in(replica(cluster, 1, log).batches(closed=True)[50], cluster.chance)
    cluster.check_records(logs)
    cluster.wait_until_healed(logs)


def test_an_idle_partition_elects_another_leader_when_its_storage_fails(cluster):
    [log] = logs = cluster.topic("idle")
    cluster.lead({log: 2})
    cluster.write(logs, 5)
    cluster.wait_until_equal(logs)
    term = replica(cluster, 3, log).frames[-1].term
    # Without requests for this long, the followers stop their election timers.
    time.sleep(4)
    cluster.damage(cluster.servers[2], log, "delete-folder")
    cluster.wait_for(lambda: [] if replica(cluster, 3, log).frames[-1].term > term else [
        f"{log} has had no election"])
    cluster.write(logs, 5)
    cluster.check_records(logs)
    cluster.wait_until_healed(logs)


def test_a_log_cut_back_into_an_earlier_term_ends_no_server_and_loses_nothing(cluster):
    first, second, third = cluster.servers.values()
    [log] = logs = cluster.topic("terms")
    for leader in (3, 1):
        cluster.lead({log: leader})
        cluster.write(logs, 5)
    cluster.wait_until_equal(logs)
    # A cut of entries that the journal does not have yet looks like an incomplete write.
    cluster.wait_for(lambda: [] if damage.recorded_ends(second.data).get(log[1:]) == 10 else [
        f"the journal lacks the end of {log}"])
    third.crash()
    cluster.write(logs, 1)
    first.crash()
    second.crash()
    batches = replica(cluster, 2, log).batches()
    assert batches[3].term < batches[-1].term
    os.truncate(batches[3].store, batches[3].position)

    second.start()
    third.start()
    cluster.add_rules()
    # Only the first server has the last record. The others must not give its offset away.
    with cluster.writing(logs, 1) as producer:
        producer.flush(2)
        cluster.check_running()
        first.start()
    cluster.check_records(logs)
    cluster.wait_until_healed(logs)


def test_replicas_that_each_have_another_flipped_bit_repair_each_other(cluster):
    [log] = logs = cluster.topic("everywhere")
    cluster.write(logs, 200)
    cluster.wait_until_equal(logs)
    for server in cluster.servers.values():
        server.crash()
    for number in cluster.servers:
        damage.flip_bit_in(replica(cluster, number, log).batches()[50 * number], cluster.chance)
    for server in cluster.servers.values():
        server.start()
    cluster.check_records(logs)
    cluster.write(logs, 1)
    cluster.wait_until_healed(logs)


def test_a_follower_restored_from_a_snapshot_of_its_running_disk_catches_up(cluster):
    follower = cluster.servers[3]
    snapshot = follower.directory / "snapshot"
    [log] = logs = cluster.topic("restored")
    cluster.lead({log: 1})
    cluster.write(logs, 1)
    cluster.wait_until_equal(logs)
    follower.process.send_signal(signal.SIGSTOP)
    try:
        shutil.copytree(follower.data, snapshot, ignore=shutil.ignore_patterns("admin", "reserve"))
    finally:
        follower.process.send_signal(signal.SIGCONT)
    cluster.write(logs, 11)
    cluster.wait_until_equal(logs)

    follower.crash()
    shutil.rmtree(follower.data)
    snapshot.rename(follower.data)
    follower.start()
    # No further record shows the leader that the log has become shorter.
    cluster.wait_until_healed(cluster.logs)
    cluster.lead({log: 3})
    cluster.check_records(logs)


def test_repairs_are_counted_by_their_kind(cluster):
    victim = cluster.servers[3]
    flipped, deleted = logs = cluster.topic("counted", 2)
    cluster.write(logs, 5)
    cluster.wait_until_equal(logs)
    before = {kind: cluster.repairs(victim, kind) for kind in ("range", "rebuild")}
    cluster.damage(victim, flipped, "flip-active-batch")
    cluster.damage(victim, deleted, "delete-folder")
    cluster.wait_until_healed(logs)
    cluster.wait_for(lambda: [f"no {kind} is counted" for kind, count in before.items()
                              if cluster.repairs(victim, kind) <= count])


@soak_only
def test_a_replica_that_keeps_failing_is_reported_and_not_rebuilt_again(unstarted):
    cluster = unstarted.start()
    victim = cluster.servers[3]
    [log] = logs = cluster.topic("failing")
    cluster.write(logs, 5)
    for _ in range(4):
        cluster.wait_until_healed(logs)
        cluster.damage(victim, log, "delete-folder")

    def obstacles():
        problems = json.loads(cluster.run("cluster", "status", "-o", "json").stdout)["problems"]
        if not any("disk" in problem["message"] + problem["remedy"] for problem in problems):
            yield "the status does not name the disk"
    cluster.wait_for(obstacles)
    assert cluster.run("cluster", "status", "--wait", "--stall-timeout", "20s").returncode != 0
    assert cluster.repairs(victim, "rebuild") == 3
    cluster.write(logs, 5)
    cluster.check_records(logs)


def test_a_topic_from_before_the_cluster_grew_is_repaired_on_the_founder(unstarted):
    cluster = unstarted
    founder = cluster.servers[1].start()
    logs = cluster.topic("early", 3)
    cluster.write(logs, 7, LARGE)
    cluster.grow()
    cluster.wait_until_equal(logs)
    for log, fault in zip(logs, ("flip-closed", "flip-active-batch", "delete-closed")):
        cluster.damage(founder, log, fault)
    cluster.check_records(logs)
    cluster.wait_until_healed(logs)
    cluster.stop_and_verify()


@pytest.mark.parametrize("number", [1, *(pytest.param(n, marks=soak_only) for n in (2, 3))])
def test_any_server_may_die_once_a_grown_cluster_is_healthy(unstarted, number):
    cluster = unstarted
    # The copies take a few seconds, in which the cluster is not healthy.
    cluster.servers[1].settings["leader.replication.throttled.rate"] = "2MiB"
    cluster.servers[1].start()
    cluster.write(cluster.topic("early", 2), 7, LARGE)
    cluster.append_to_all()
    cluster.grow()
    cluster.servers[number].crash()
    cluster.append_to_all()
    cluster.check_all()


def test_one_of_two_replicas_is_replaced_by_a_copy_of_the_other_as_the_guide_says(unstarted):
    cluster = unstarted.start()
    [log] = logs = cluster.topic("pair", replicas=2)
    cluster.write(logs, 7, LARGE)
    holders = [server for server in cluster.running() if log.folder(server.data)]
    lost, sound = (log.folder(server.data) for server in holders)
    cluster.damage(holders[0], log, "delete-folder")
    cluster.wait_for(lambda: [] if "docs/durability.md#damage" in cluster.run(
        "cluster", "status").stdout else ["the status does not name the guide"])
    for server in holders:
        assert server.stop() == 0
    shutil.copytree(sound, lost)
    for server in holders:
        server.start()
    cluster.wait_until_healthy()
    cluster.write(logs, 3)
    cluster.check_records(logs)


def test_a_hard_state_that_is_deleted_while_the_server_runs_is_written_again(cluster):
    server = cluster.servers[3]
    (server.data / "hardstate").unlink()
    cluster.wait_for(lambda: [] if (server.data / "hardstate").exists() else ["no hardstate"])
    numbers = cluster.numbers()
    server.crash()
    server.start()
    cluster.wait_until_healthy()
    assert cluster.numbers() == numbers
