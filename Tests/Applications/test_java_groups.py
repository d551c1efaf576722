# SPDX-License-Identifier: Apache-2.0
"""Kafka's Java client with group.protocol=consumer."""

import contextlib

import pytest
from confluent_kafka import Producer

from application import SECONDS
from java_client import JavaClient
from transaction_proxy import OFFSET_FETCH, Proxy
from transaction_wire import GROUPS, move_coordinator, part

TOPIC, PARTITIONS = "orders", 6


class Group(JavaClient):
    def __init__(self, java, cluster, proxy=None):
        super().__init__(java, "Groups", proxy or cluster, cluster.create(TOPIC, PARTITIONS))
        self.cluster = cluster
        self.written = 0

    def step(self, *lines, shares):
        """Writes records during a change, and waits until all are read and committed."""
        self.do(*lines)
        producer = Producer(
            {"bootstrap.servers": self.cluster.kafka, "enable.idempotence": True, "log_level": 0})
        for partition in range(PARTITIONS):
            producer.produce(TOPIC, str(self.written), partition=partition)
            self.written += 1
        assert producer.flush(SECONDS) == 0
        self.wait_for("shares", shares)
        self.wait_for("read", self.written)
        self.wait_for("committed", self.written)

    def crash_coordinator(self):
        self.cluster.wait_until_in_sync(GROUPS)
        server = self.cluster.servers[self.cluster.leader(GROUPS, part(TOPIC))]
        server.crash()
        server.start()


@pytest.fixture
def group(java, cluster):
    with contextlib.closing(Group(java, cluster)) as group:
        yield group


def test_only_moved_partitions_are_revoked_and_restarts_move_none(group):
    group.step("join a", shares=[6])
    group.step("join b static", shares=[3, 3])
    assert group.ask("revoked a") == "3"
    group.wait_for("describe", "Consumer Stable uniform")
    assert group.ask("list") == "[orders Consumer]"

    group.crash_coordinator()
    group.step(shares=[3, 3])
    group.step("leave b", "join b static", shares=[3, 3])
    assert group.ask("revoked a") == "0"
    group.ask("join twin static")
    group.wait_for("shares", "UnreleasedInstanceIdException")


def test_a_pattern_follows_a_new_topic(group, cluster):
    group.step("join a pattern range", "join b pattern range", shares=[3, 3])
    cluster.create("unrelated", 4)
    cluster.create("orders-returned", 2)
    group.wait_for("shares", [4, 4])
    group.wait_for("describe", "Consumer Stable range")


def test_a_live_group_rolls_to_the_consumer_protocol_and_back(group):
    group.step("join a classic", "join b classic", shares=[3, 3])
    group.wait_for("describe", "Classic Stable range")
    group.do("join c")
    group.crash_coordinator()
    group.step(shares=[2, 2, 2])
    group.wait_for("describe", "Consumer Stable uniform")
    group.step("leave a", "leave b", "join d", shares=[3, 3])
    group.step("leave c", "join a classic cooperative", shares=[3, 3])
    group.step("leave d", shares=[6])
    group.step("join b classic cooperative", shares=[3, 3])
    assert group.ask("revoked a") == "3"


@pytest.mark.parametrize("join", ["join a", "join a classic"])
def test_a_member_resumes_if_the_coordinator_moves_while_it_fetches_offsets(java, cluster, join):
    with Proxy(cluster.servers.values()) as proxy, contextlib.closing(
            Group(java, cluster, proxy)) as group:
        proxy.before_next[OFFSET_FETCH] = lambda: move_coordinator(cluster, TOPIC)
        group.step(join, shares=[6])
        assert not proxy.before_next
