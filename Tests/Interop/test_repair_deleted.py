# SPDX-License-Identifier: Apache-2.0
"""A lost file is not taken for a deletion, and an old file does not undo one."""

import shutil

import pytest

from outcomes import check_member, check_standalone
from repairs import halt, soak_only
from sites import COMPACTED, Verdict, cluster, standalone  # noqa: F401

# This offset is in the middle of the second of three segments.
START = 150


def fill(site, server):
    """Writes three segments, and returns their log and the server's folder."""
    [log] = logs = site.topic("orders")
    site.lead({log: 1})
    for _ in range(270):
        site.put(logs, b"key", size=10_000)
    site.commit(site.group_logs[0])
    site.check_records(logs)
    folder = site.folder(log, server)
    assert len(list(folder.glob("*.store"))) == 3
    return log, folder


def trim(site, log, folder):
    site.trim(log, START)
    site.wait_for(lambda: [] if len(list(folder.glob("*.store"))) == 2 else ["no store is removed"])
    assert int(min(folder.glob("*.store")).stem) < START


def lose_the_beginning(site, server):
    _, folder = fill(site, server)
    halt(server, "stopped")
    return delete(min(folder.glob("*.store")), folder / "checkpoint")


def lose_the_beginning_after_a_trim(site, server):
    log, folder = fill(site, server)
    trim(site, log, folder)
    halt(server, "stopped")
    return delete(min(folder.glob("*.store")), folder / "checkpoint")


def put_the_trimmed_beginning_back(site, server):
    log, folder = fill(site, server)
    saved = {path: path.read_bytes() for path in (min(folder.glob("*.store")),
                                                  folder / "checkpoint")}
    trim(site, log, folder)
    halt(server, "stopped")
    for path, data in saved.items():
        path.write_bytes(data)
    return list(saved)


def delete(*paths):
    for path in paths:
        path.unlink()
    return list(paths)


LOSSES = [lose_the_beginning, lose_the_beginning_after_a_trim]


@pytest.mark.parametrize("fault", [*LOSSES, put_the_trimmed_beginning_back])
def test_the_files_of_a_follower_do_not_move_the_log_start(cluster, fault):
    follower = cluster.servers[3]
    paths = fault(cluster, follower)
    is_found = not Verdict(cluster.binary, follower.data).is_sound
    check_member(cluster, follower, paths)
    assert follower.process.returncode == 0, "the server has not healed"
    assert is_found or fault not in LOSSES, "debug verify has found nothing"


@pytest.mark.parametrize("fault", [*LOSSES, put_the_trimmed_beginning_back])
def test_the_files_of_a_standalone_server_do_not_move_the_log_start(standalone, fault):
    paths = fault(standalone, standalone.server)
    # The second start meets the files that the first one has written.
    for _ in range(2):
        check_standalone(standalone, paths)
        standalone.server.stop()


def restore_the_snapshot(follower, log, snapshot):
    shutil.rmtree(follower.data)
    snapshot.rename(follower.data)


def lose_the_tail(follower, log, snapshot):
    """The log ends before the tombstone, and the journal knows that it was longer."""
    shutil.rmtree(folder := log.folder(follower.data))
    log.folder(snapshot).rename(folder)


def lose_the_tail_and_its_witnesses(follower, log, snapshot):
    lose_the_tail(follower, log, snapshot)
    (snapshot / "hardstate").rename(follower.data / "hardstate")
    shutil.rmtree(follower.data / "wal", ignore_errors=True)
    if (snapshot / "wal").exists():
        (snapshot / "wal").rename(follower.data / "wal")


@pytest.mark.parametrize("fault", [
    restore_the_snapshot, lose_the_tail_and_its_witnesses,
    pytest.param(lose_the_tail, marks=soak_only)])
def test_a_key_stays_deleted_when_a_follower_falls_behind_its_purged_tombstone(cluster, fault):
    follower = cluster.servers[3]
    [log] = logs = cluster.topic("table", **COMPACTED)
    cluster.lead({log: 1})
    cluster.put(logs, b"kept", b"deleted")
    cluster.check_records(logs)
    snapshot = cluster.snapshot(follower, follower.directory / "snapshot")
    cluster.purge(logs, b"deleted")

    halt(follower, "killed")
    fault(follower, log, snapshot)
    follower.start()
    cluster.wait_until_healthy()
    cluster.check_leading(follower)
    cluster.stop_and_verify()
