# SPDX-License-Identifier: Apache-2.0
"""Three servers that form a cluster, each a process of its own."""

import pytest
from confluent_kafka.admin import AdminClient, NewTopic
from kafka.protocol.admin import DescribeQuorumRequest

from kafka_wire import Wire
from launcher import ProcessCluster, new_addresses  # noqa: F401 (tests import it from here)
from server import Server, eventually

SECONDS = 60


class Cluster(ProcessCluster):
    """A cluster with the calls of a Kafka client that tests need."""

    def __init__(self, binary, directory, count=3):
        super().__init__(binary, directory, count)
        self.client = {}  # What librdkafka needs to connect, such as the files of TLS.

    def start(self):
        super().start()
        # librdkafka ends requests to a broker that the next server does not name.
        eventually(lambda: all(
            set(AdminClient({"bootstrap.servers": server.kafka, **self.client}).list_topics(
                timeout=SECONDS).brokers) == set(self.servers)
            for server in self.servers.values()), SECONDS, "that each server names all brokers")
        # The first server founded the cluster with the only replicas of the groups' topic.
        self.wait_until_in_sync("__cordwood_groups")
        return self

    def admin(self):
        return AdminClient({"bootstrap.servers": self.kafka, **self.client})

    def metadata(self):
        """What a client learns that connects just now."""
        return self.admin().list_topics(timeout=SECONDS)

    def running(self) -> list[Server]:
        """The servers that no test has ended."""
        return [server for server in self.servers.values()
                if server.process and server.process.returncode is None]

    def controller(self) -> Server:
        """The server that leads the metadata log."""
        topic = DescribeQuorumRequest.TopicData
        request = DescribeQuorumRequest(version=0, topics=[topic(
            topic_name="__cluster_metadata", partitions=[topic.PartitionData(partition_index=0)])])

        def known():
            with Wire(self.running()[0]) as wire:
                return self.servers.get(wire.ask(request).topics[0].partitions[0].leader_id)
        return eventually(known, SECONDS, "a controller")

    def create(self, name, partitions=1):
        """A topic with a replica on each server."""
        admin = self.admin()
        admin.create_topics([NewTopic(name, partitions, len(self.servers))])[name].result(SECONDS)
        self.wait_until_in_sync(name)
        return name

    def leader(self, topic, partition=0):
        """The number of the server that leads a partition."""
        def known():
            leader = self.metadata().topics[topic].partitions[partition].leader
            return leader if leader in self.servers else None
        return eventually(known, SECONDS, f"a leader of {topic}-{partition}")

    def wait_until_in_sync(self, topic):
        """Waits until each partition has a leader, and each of its replicas has all records."""
        def whole():
            found = self.metadata().topics.get(topic)
            return found and found.error is None and found.partitions and all(
                partition.leader in self.servers
                and len(partition.isrs) >= min(3, len(self.servers))
                and set(partition.isrs) == set(partition.replicas)
                for partition in found.partitions.values())
        eventually(whole, SECONDS, f"that all replicas of {topic} are in sync")


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    """The cluster of a module's tests. Tests that kill a server start it again."""
    cluster = Cluster(binary, tmp_path_factory.mktemp("cluster"))
    try:
        yield cluster.start()
        for server in cluster.servers.values():
            assert server.is_running(), f"a test brought the server down:\n{server.log()}"
    finally:
        cluster.kill()
