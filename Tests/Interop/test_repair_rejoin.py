# SPDX-License-Identifier: Apache-2.0
"""A server whose own state is damaged rejoins as a new one, if the others have all its data.

The cluster first waits until the old server has been silent for 30 s.
"""

import pytest

import damage
from damage import METADATA_LOG
from repairs import SECONDS, halt, soak_only, unstarted  # noqa: F401


def store_id(server):
    return (server.data / "store.id").read_text().splitlines()[1]


def check_rejoined(cluster, server, old_number, old_store):
    name = server.settings["node.id"]
    cluster.wait_for(lambda: [] if cluster.numbers().get(name, old_number) != old_number else [
        f"{name} has no new number"])
    server.wait_until_ready(SECONDS)
    cluster.wait_until_healed(cluster.logs)
    assert len(cluster.numbers()) == 3
    assert (server.data / f"damaged-{old_store}" / "partitions").is_dir()
    cluster.check_that_it_serves(server)
    cluster.stop_and_verify()


def test_a_server_without_its_hard_state_does_not_vote_and_rejoins(unstarted):
    cluster = unstarted.start()
    first, second, third = cluster.servers.values()
    [log] = logs = cluster.topic("orders")
    cluster.write(logs, 10)
    cluster.wait_until_equal(logs)
    third.crash()
    cluster.write(logs, 100)
    first.crash()
    second.crash()
    old_store = store_id(second)
    (second.data / "hardstate").unlink()
    cluster.damage(second, log, "delete-folder")

    # With the second server's vote, the third would lead without the last 100 records.
    third.start()
    second.launch()
    with cluster.writing(logs, 1) as producer:
        producer.flush(5)
        first.start()
    check_rejoined(cluster, second, 2, old_store)


@soak_only
@pytest.mark.parametrize("fault", [
    "flip-active-batch", "cut-active", "delete-folder", "hardstate", "cluster.id"])
def test_a_server_that_starts_with_damaged_state_rejoins(unstarted, fault):
    cluster = unstarted.start()
    victim = cluster.servers[3]
    cluster.write(cluster.topic("orders", 2), 5)
    cluster.append_to_all()
    cluster.wait_until_healed(cluster.logs)
    halt(victim, "stopped")
    old_store = store_id(victim)
    if fault == "hardstate":
        # The second record, which later ones state to be synced.
        damage.flip_bit(victim.data / "hardstate", 128 + 60)
    elif fault == "cluster.id":
        (victim.data / fault).unlink()
    else:
        cluster.damage(victim, METADATA_LOG, fault)
    victim.launch()
    check_rejoined(cluster, victim, 3, old_store)
