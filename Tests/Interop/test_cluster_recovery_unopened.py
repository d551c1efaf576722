# SPDX-License-Identifier: Apache-2.0
"""A recovery does not pass over files that a remaining server has and cannot open."""

import shutil

import pytest

from cluster import SECONDS, Cluster
from server import eventually
from test_cluster_recovery import consume, produce, run


@pytest.fixture
def cluster(binary, tmp_path):
    """Server 3 is lost. Server 1 has 10 records of `orders`, and server 2 all 20."""
    cluster = Cluster(binary, tmp_path)
    first, second, third = cluster.servers.values()
    try:
        before = set(cluster.start().servers[2].data.glob("partitions/*"))
        topic = cluster.create("orders")
        (cluster.folder,) = set(second.data.glob("partitions/*")) - before
        produce(first, topic, range(10))
        cluster.wait_until_in_sync(topic)
        first.stop()
        produce(second, topic, range(10, 20))
        third.crash()
        second.stop()
        yield cluster
    finally:
        cluster.kill()


def start_both(cluster):
    for number in (1, 2):
        cluster.servers[number].launch()
    for number in (1, 2):
        cluster.servers[number].wait_until_ready()


def recover(binary, cluster):
    """Repeats the command until it succeeds or names the partition."""
    def answered():
        done = run(binary, cluster.servers[1], "cluster", "recover", "3", "--yes")
        return (done.returncode == 0 or "orders-0" in done.stderr) and done
    return eventually(answered, SECONDS, "an answer about the recovery")


@pytest.mark.parametrize("remedy", ["mend", "discard"])
def test_a_replica_that_does_not_open_stops_the_recovery(binary, cluster, tmp_path, remedy):
    first, second = cluster.servers[1], cluster.servers[2]
    store = min(cluster.folder.glob("*.store"))
    store.rename(tmp_path / "store")
    store.mkdir()
    start_both(cluster)

    refused = recover(binary, cluster)
    assert refused.returncode != 0, refused.stdout
    assert f"orders-0 in partitions/{cluster.folder.name} on server 2" in refused.stderr
    assert not (first.data / "cluster.lost").exists()
    preview = first.command("cluster", "recover")
    assert "orders-0: cannot be recovered, because the replica on server 2" in preview

    if remedy == "mend":
        second.stop()
        store.rmdir()
        (tmp_path / "store").rename(store)
        second.start()
    else:
        shutil.move(cluster.folder, tmp_path / "discarded")
    done = recover(binary, cluster)
    assert done.returncode == 0, done.stderr
    produce(first, "orders", [20])
    kept = [*range(20 if remedy == "mend" else 10), 20]
    assert sorted(consume(first, "orders", len(kept), "readers")) == kept


def test_newer_files_that_a_rebuild_has_set_aside_stop_the_recovery(binary, cluster, tmp_path):
    aside = cluster.folder.with_name(f"{cluster.folder.name}.damaged")
    aside.mkdir()
    cluster.folder.rename(aside / "log")
    start_both(cluster)

    refused = recover(binary, cluster)
    assert refused.returncode != 0, refused.stdout
    assert f"orders-0 in partitions/{aside.name}/log on server 2" in refused.stderr

    second = cluster.servers[2]
    second.stop()
    shutil.rmtree(cluster.folder)
    (aside / "log").rename(cluster.folder)
    shutil.rmtree(aside)
    second.start()
    done = recover(binary, cluster)
    assert done.returncode == 0, done.stderr
    assert sorted(consume(cluster.servers[1], "orders", 20, "readers")) == list(range(20))
