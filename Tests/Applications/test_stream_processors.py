# SPDX-License-Identifier: Apache-2.0
"""Quix Streams and Faust restore their state from a changelog that compaction has cleaned."""

import collections

import pytest
from confluent_kafka import ConsumerGroupTopicPartitions, Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

from application import EAGER, SECONDS, Application, read, written
from installation import PROGRAMS, python_with
from server import eventually

KEYS = [f"key-{number}" for number in range(20)]
DELETE = 0


class Sums:
    """Sends events to an application, and checks each sum that it puts out."""

    def __init__(self, cluster, application):
        self.cluster, self.application = cluster, application
        self.state = {}
        self.outputs = collections.defaultdict(list)
        self.producer = Producer({"bootstrap.servers": cluster.kafka, "enable.idempotence": True,
                                  "partitioner": "murmur2", "log_level": 0})

    def send(self, keys, amount):
        for key in keys:
            self.producer.produce("events", key=key, value=str(amount))
            if amount == DELETE:
                del self.state[key]
            else:
                self.state[key] = self.state.get(key, 0) + amount
            self.outputs[key].append(self.state.get(key, 0))
        assert self.producer.flush(SECONDS) == 0
        # Both frameworks repeat uncommitted events after a kill, which would change the sums.
        count = sum(map(len, self.outputs.values()))
        self.application.wait_for(lambda: written(self.cluster, "events"), count, "the events")
        self.application.wait_for(self.committed, count, "the committed offsets")
        self.application.wait_for(lambda: written(self.cluster, "sums") >= count, True, "the sums")
        found = collections.defaultdict(list)
        for record in read(self.cluster, "sums"):
            found[record.key.decode()].append(int(record.value))
        assert found == self.outputs

    def committed(self):
        admin = self.cluster.admin()
        [found] = admin.list_consumer_group_offsets(
            [ConsumerGroupTopicPartitions("counts")]).values()
        return sum(max(place.offset, 0) for place in found.result(SECONDS).topic_partitions
                   if place.topic == "events")


def compact_eagerly(cluster, topic):
    """Shortens the delays of a topic that the application has created as compacted."""
    admin = cluster.admin()
    change = ConfigResource(ConfigResource.Type.TOPIC, topic, incremental_configs=[
        ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
        for name, value in EAGER.items()])
    admin.incremental_alter_configs([change])[change].result(SECONDS)


def wait_until_two_brokers_are_listed(cluster):
    """Faust exits at its start if it cannot connect to a listed broker."""
    for server in cluster.servers.values():
        if server.is_running():
            admin = AdminClient({"bootstrap.servers": server.kafka, "log_level": 0})
            eventually(lambda admin=admin: len(admin.list_topics(timeout=SECONDS).brokers) == 2,
                       SECONDS, "that the killed server is not listed")


@pytest.mark.parametrize("framework, program, changelog", [
    pytest.param("quixstreams", "quix_counts.py", "changelog__counts--events--default", id="quix"),
    pytest.param("faust", "faust_counts.py", "counts-sums-changelog", id="faust")])
def test_state_is_restored_from_a_cleaned_changelog(
        cluster, directory, framework, program, changelog):
    cluster.create("events", 2)
    cluster.create("sums", 2)
    command = [python_with(framework), PROGRAMS / program, cluster.kafka]
    with Application(command, directory) as application:
        sums = Sums(cluster, application)
        sums.send(KEYS * 10, 1)
        compact_eagerly(cluster, changelog)
        # The second restoration also needs what was written while a server was down.
        for starts, deleted in enumerate((KEYS[:3], KEYS[3:6]), 2):
            sums.send(deleted, DELETE)
            sums.send(KEYS[6:] * 3, 7)
            application.wait_for(lambda: len(read(cluster, changelog)), len(sums.state),
                                 "one record for each live key")
            assert written(cluster, changelog) >= 2 * len(sums.state)

            cluster.wait_until_in_sync(changelog)
            leader = cluster.servers[cluster.leader(changelog)]
            application.destroy()
            leader.crash()
            wait_until_two_brokers_are_listed(cluster)
            application.start()
            if framework == "faust":
                # Faust may handle an event twice if it arrives during the restoration.
                application.wait_for(lambda: application.log.read_text().count("[^Worker]: Ready"),
                                     starts, "the end of the restoration")
            sums.send(KEYS, 1000)
            leader.start()
