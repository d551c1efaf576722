# SPDX-License-Identifier: Apache-2.0
"""A server whose own state is damaged keeps its files in place if the others lack some of its data.

It waits a minute for its admission. In a file of its own, the test runs beside the other repairs.
"""

import os
import shutil
import struct

import pytest

from damage import METADATA_LOG, Replica
from kafka_wire import Wire, batch, produce
from repairs import SECONDS, halt, unstarted  # noqa: F401
from server import eventually


def test_a_server_with_an_only_replica_and_damaged_state_stops_and_moves_nothing(unstarted):
    cluster = unstarted.start()
    [log] = logs = cluster.topic("single", replicas=1)
    cluster.write(logs, 5)
    [victim] = [server for server in cluster.servers.values() if log.folder(server.data)]
    cluster.wait_until_healed([METADATA_LOG])
    halt(victim, "stopped")
    saved = shutil.copytree(victim.data / "meta", victim.directory / "saved")
    cluster.damage(victim, METADATA_LOG, "flip-active-batch")

    victim.launch()
    assert victim.wait(2 * SECONDS) > 0, victim.log()
    assert "cordwood cluster" in victim.log()
    assert "onward can be read" not in victim.log()
    assert not list(victim.data.glob("damaged-*"))

    # The records are still there once the damage is undone.
    shutil.rmtree(victim.data / "meta")
    saved.rename(victim.data / "meta")
    victim.start()
    cluster.check_records(logs)


@pytest.mark.parametrize("fault", ["missing", "another number"])
def test_a_server_with_a_wrong_identity_removes_no_replica(unstarted, fault):
    cluster = unstarted.start()
    victim = cluster.servers[2]
    logs = cluster.topic("single", 3, replicas=1)
    cluster.write(logs, 5)
    cluster.wait_until_healed([METADATA_LOG])
    halt(victim, "stopped")
    folders = sorted((victim.data / "partitions").iterdir())
    identity = victim.data / "cluster.id"
    saved = identity.read_text()
    if fault == "missing":
        identity.unlink()
    else:
        identity.write_text(saved.replace("\n2\n", "\n3\n", 1))

    victim.launch()
    cluster.wait_for(lambda: [] if "requesting to rejoin" in victim.log() else [
        "the server has not noticed the damage"])
    victim.crash()
    assert sorted((victim.data / "partitions").iterdir()) == folders
    identity.write_text(saved)
    victim.start()
    cluster.check_records(logs)


def test_a_survivor_without_its_pinned_entries_takes_the_cluster_on_after_a_repair(unstarted):
    survivor = unstarted.servers[1]
    survivor.settings["wal.size"] = "0"
    cluster = unstarted.start()
    [log] = logs = cluster.topic("orders")
    cluster.write(logs, 5)

    def appends_alone():
        """On a busy machine the survivor may step down before the record arrives."""
        for server in cluster.servers.values():
            if server not in cluster.running():
                server.start()
        cluster.wait_until_healed([METADATA_LOG, log])
        cluster.lead({log: 1})
        with Wire(survivor) as wire:
            for server in cluster.others(survivor):
                server.crash()
            wire.ask(produce(log.topic, batch([b"never committed"])))
        return Replica(log.folder(survivor.data)).batches()[-1].end_offset == 6
    eventually(appends_alone, 3 * SECONDS, "that the survivor has an entry of its own")

    def is_pinned():
        journal = (survivor.data / "hardstate").read_bytes()
        own = [record for record in struct.iter_unpack(">12xI16s56xQ32x", journal)
               if record[1].hex() == log.folder(survivor.data).name[:32]]
        last = Replica(log.folder(survivor.data)).batches()[-1]
        return last.end_offset == 6 and own[-1][0] + own[-1][2] == last.entry_index and last
    last = eventually(is_pinned, SECONDS, "that the journal has the last entry")
    survivor.crash()
    os.truncate(last.store, last.position)
    (last.store.parent / "checkpoint").unlink()

    assert "synced entries are missing" in cluster.run("debug", "verify", survivor.data).stdout
    assert cluster.run("debug", "repair", survivor.data, "--yes").returncode == 0
    assert cluster.run("debug", "verify", survivor.data).returncode == 0
    survivor.start()
    eventually(lambda: "recover 2 3 --yes" in cluster.run("cluster", "recover").stdout, SECONDS)
    recovered = cluster.run("cluster", "recover", "2", "3", "--yes")
    assert recovered.returncode == 0, recovered.stdout
    cluster.write(logs, 1)
    cluster.check_records(logs)
