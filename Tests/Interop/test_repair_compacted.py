# SPDX-License-Identifier: Apache-2.0
"""Replicas with damaged compacted segments are rebuilt without taking their partition down."""

from cluster import SECONDS, Cluster
from damage import flip_bit
from kafka_clients import Confluent
from prometheus import scrape
from repairs import soak_only
from server import eventually
from test_cluster_identity import status
from test_compaction import EAGER, await_content, create, records


def cleaned_store(server):
    """The first store of the server's only compacted log, once a pass has ended."""
    return next((min(state.parent.glob("*.store"))
                 for state in server.data.glob("partitions/*/cleaned")), None)


@soak_only
def test_two_followers_that_find_damage_in_the_same_pass_take_turns(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    for server in cluster.servers.values():
        server.settings |= EAGER
    try:
        topic = create(cluster.start().servers[1], "state", replicas=3)
        cluster.wait_until_in_sync(topic)
        Confluent().write(cluster, topic, records("a=1", "b=1", "a=2"))
        followers = [server for number, server in cluster.servers.items()
                     if number != cluster.leader(topic)]
        stores = [eventually(lambda server=server: cleaned_store(server)) for server in followers]
        for store in stores:
            flip_bit(store, store.stat().st_size - 2)
        Confluent().write(cluster, topic, records("b=2"))

        rebuilt = b'cordwood_repairs_total{kind="rebuild"} 1'
        for server in followers:
            eventually(lambda server=server: rebuilt in scrape(server.admin)[1], SECONDS)
        eventually(lambda: status(followers[0])["healthy"], SECONDS, "that the cluster is healthy")
        await_content(followers[0], topic, ["a=2", "b=2"])
    finally:
        cluster.kill()
