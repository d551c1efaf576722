# SPDX-License-Identifier: Apache-2.0
"""The links of a leader lose large packets, so its heartbeats arrive and its records do not."""

from confluent_kafka import Producer

from clients import Client
from cluster import SECONDS, Cluster
from peer_links import MTU, PeerLinks


def test_a_leader_whose_records_do_not_arrive_gives_way(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    links = PeerLinks(cluster.servers)
    try:
        topic = cluster.start().create("orders")
        sick = links.small_mtu = cluster.leader(topic)
        values = [bytes([number]) * 2 * MTU for number in range(20)]
        errors = []
        producer = Producer({"bootstrap.servers": cluster.kafka, "enable.idempotence": True})
        for value in values:
            producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error))
            assert producer.flush(SECONDS) == 0
        assert errors == [None] * len(values)

        assert "its records do not reach the followers" in cluster.servers[sick].log()
        healthy = next(server for number, server in cluster.servers.items() if number != sick)
        assert [value for _, value in Client(healthy.channel()).read(topic)] == values
        links.small_mtu = None
        cluster.wait_until_in_sync(topic)
    finally:
        cluster.kill()
        links.close()
