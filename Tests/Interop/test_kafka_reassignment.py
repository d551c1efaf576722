# SPDX-License-Identifier: Apache-2.0
"""Kafka's admins move partitions between servers, and ask who leads and decides."""

import kafka
import pytest
from confluent_kafka import ElectionType, KafkaError, TopicPartition
from confluent_kafka.admin import NewTopic

from cluster import SECONDS, cluster  # noqa: F401
from server import eventually


@pytest.fixture
def admin(cluster):
    admin = kafka.KafkaAdminClient(bootstrap_servers=cluster.kafka.split(","))
    yield admin
    admin.close()


def replicas(cluster, topic):
    found = cluster.metadata().topics.get(topic)
    return found and found.partitions and found.partitions[0].replicas


def test_a_partition_moves_to_another_broker(cluster, admin):
    client = cluster.admin()
    client.create_topics([NewTopic("moved", 1, 1)])["moved"].result(SECONDS)
    [before] = eventually(lambda: replicas(cluster, "moved"), SECONDS, "the topic")
    target = next(number for number in cluster.servers if number != before)
    place = kafka.TopicPartition("moved", 0)
    assert admin.alter_partition_reassignments({place: [target]}) == {place: None}
    eventually(lambda: replicas(cluster, "moved") == [target], SECONDS, "the move")
    eventually(lambda: not admin.list_partition_reassignments(), SECONDS, "the end of the move")
    # There is nothing to take back any more.
    [error] = admin.alter_partition_reassignments({place: None}).values()
    assert error is kafka.errors.NoReassignmentInProgressError
    [error] = admin.alter_partition_reassignments({place: [77]}).values()
    assert error is kafka.errors.InvalidReplicationAssignmentError


def test_the_preferred_leader_is_elected(cluster, admin):
    topic = cluster.create("elected")
    preferred = replicas(cluster, topic)[0]
    cluster.servers[preferred].crash()
    eventually(lambda: cluster.leader(topic) != preferred, SECONDS, "another leader")
    cluster.servers[preferred].start()
    cluster.wait_until_in_sync(topic)
    place = TopicPartition(topic, 0)
    client = cluster.admin()

    def elect():
        """The cluster may do it by itself meanwhile, and has no leader during that transfer."""
        error = client.elect_leaders(ElectionType.PREFERRED, [place]).result(SECONDS)[place]
        has_leader = error is None or error.code() != KafkaError.ELIGIBLE_LEADERS_NOT_AVAILABLE
        return has_leader and [error]

    [error] = eventually(elect, SECONDS, "that the partition has a leader")
    assert error is None or error.code() == KafkaError.ELECTION_NOT_NEEDED, error
    assert cluster.leader(topic) == preferred
    admin.elect_leaders(0, {topic: [0]})


def test_the_quorum_is_that_of_the_controller(cluster, admin):
    [topic] = admin.describe_metadata_quorum()["topics"]
    [partition] = topic["partitions"]
    voters = {voter["replica_id"] for voter in partition["current_voters"]}
    assert partition["leader_id"] in voters
    assert voters == set(cluster.servers)
    assert partition["high_watermark"] > 0
