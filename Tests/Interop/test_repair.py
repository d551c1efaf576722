# SPDX-License-Identifier: Apache-2.0
"""Each file fault heals, at each moment, in each role and in each kind of log.

The gate runs a sample. REPAIR_MATRIX=all runs every case, and SEED chooses the damaged bytes.
"""

import itertools

import pytest

from damage import FAULTS, GROUP_LOGS, METADATA_LOG, ON_CLOSED
from repairs import IS_WHOLE_MATRIX, LARGE, halt, unstarted  # noqa: F401

MOMENTS = ("running", "killed", "stopped")
ROLES = ("leader", "follower")


def cases(sample, *dimensions):
    return list(itertools.product(*dimensions)) if IS_WHOLE_MATRIX else sample


@pytest.mark.parametrize("moment, number", cases([("running", 1), ("killed", 2)], MOMENTS, (1, 2)))
def test_damaged_topics_and_group_logs_heal(unstarted, moment, number):
    """One server has all faults at once, in a partition for each fault and role.

    There are only as many group logs as faults, so their roles swap with the server."""
    cluster = unstarted.start()
    victim = cluster.servers[number]
    partitions = cluster.topic("orders", len(FAULTS) * len(ROLES))
    cluster.offsets_topic = "orders"
    plan = dict(zip(partitions, itertools.product(FAULTS, ROLES)))
    plan |= {log: (fault, ROLES[(log.partition + number) % 2])
             for log, fault in zip(GROUP_LOGS, FAULTS)}
    cluster.lead({log: number if role == "leader" else 3 for log, (_, role) in plan.items()})

    with_closed = [log for log, (fault, _) in plan.items()
                   if fault in (*ON_CLOSED, "delete-active")]
    cluster.write([log for log in partitions if log in with_closed], 11, LARGE)
    cluster.write(partitions, 5)
    for log in GROUP_LOGS:
        for _ in range(20 if log in with_closed else 0):
            cluster.commit(log, len(partitions), 4_000)
        for _ in range(3):
            cluster.commit(log)
    cluster.wait_until_equal(plan)

    halt(victim, moment)
    for log, (fault, _) in plan.items():
        cluster.damage(victim, log, fault)
    if moment != "running":
        victim.start()

    # No client reads meanwhile, so the servers have to find the damage by themselves.
    cluster.wait_until_healed(plan)
    cluster.check_that_it_serves(victim)
    cluster.stop_and_verify()


@pytest.mark.parametrize("fault, moment, role", cases(
    [("cut-active", "running", "leader")], FAULTS, MOMENTS, ROLES))
def test_a_damaged_metadata_log_heals(unstarted, fault, moment, role):
    cluster = unstarted.start()
    cluster.write(cluster.topic("orders", 2), 5)
    if fault in ON_CLOSED:
        cluster.fill_metadata()
    for _ in range(3):
        cluster.append_to_all()
    cluster.wait_until_healed(cluster.logs)
    controller = cluster.controller()
    victim = controller if role == "leader" else cluster.others(controller)[0]

    halt(victim, moment)
    cluster.damage(victim, METADATA_LOG, fault)
    if moment != "running":
        victim.start()

    cluster.wait_until_healed(cluster.logs)
    cluster.check_that_it_serves(victim)
    cluster.stop_and_verify()
