# SPDX-License-Identifier: Apache-2.0
"""A server whose own state is damaged keeps its files in place if the others lack some of its data.

It waits a minute for its admission. In a file of its own, the test runs beside the other repairs.
"""

import shutil

import pytest

from damage import METADATA_LOG
from repairs import SECONDS, halt, unstarted  # noqa: F401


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
