# SPDX-License-Identifier: Apache-2.0
"""The links of a leader lose large packets, so its heartbeats arrive and its records do not."""

import contextlib
import json
import pathlib
import subprocess
import sys

import pytest
from confluent_kafka import Producer
from kafka.protocol.metadata import FindCoordinatorRequest

from clients import Client
from cluster import SECONDS, Cluster
from kafka_wire import Wire, api_versions
from peer_links import PeerLinks
from prometheus import scrape
from server import eventually
from transaction_wire import GROUPS, lead, part

# Above the size of the servers' probes.
UNPROBED_MTU = 12_000


@pytest.fixture
def site(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    links = PeerLinks(cluster.servers)
    try:
        yield cluster.start(), links
    finally:
        cluster.kill()
        links.close()


def errors(server):
    """The errors in the status at a server."""
    result = subprocess.run([server.binary, "cluster", "status", "-o", "json"],
                            env=server.client_environment(), capture_output=True, timeout=SECONDS)
    return [row for row in json.loads(result.stdout)["problems"] if row["severity"] == "error"]


def test_a_leader_whose_records_do_not_arrive_gives_way(site):
    cluster, links = site
    topic = cluster.create("orders")
    links.mtu = UNPROBED_MTU
    sick = links.small_mtu = cluster.leader(topic)
    values = [bytes([number]) * 2 * UNPROBED_MTU for number in range(20)]
    outcomes = []
    producer = Producer({"bootstrap.servers": cluster.kafka, "enable.idempotence": True})
    for value in values:
        producer.produce(topic, value, on_delivery=lambda error, _: outcomes.append(error))
        assert producer.flush(SECONDS) == 0
    assert outcomes == [None] * len(values)

    assert "its records do not reach the followers" in cluster.servers[sick].log()
    healthy = next(server for number, server in cluster.servers.items() if number != sick)
    assert [value for _, value in Client(healthy.channel()).read(topic)] == values
    links.small_mtu = None
    cluster.wait_until_in_sync(topic)


def test_an_idle_server_with_a_small_mtu_is_named_and_gives_up_its_roles(site):
    cluster, links = site
    sick, healthy = cluster.servers[3], cluster.servers[1]
    lead(cluster, GROUPS, part("payments"), 3)
    links.small_mtu = 3

    named = [("link-loses-packets", [1, 3]), ("link-loses-packets", [2, 3])]
    eventually(lambda: [(row["kind"], row["servers"]) for row in errors(healthy)] == named,
               SECONDS, "a status with only the links")
    eventually(lambda: [(row["kind"], row["servers"]) for row in errors(sick)][:2] == named,
               SECONDS, "the links in the status of the server behind them")
    assert not [row for row in errors(sick) if row["remedy"].startswith(("Wait", "Start"))]
    assert "loses large packets" in healthy.log()
    lines = scrape(healthy.admin)[1].decode().splitlines()
    assert 'cordwood_link_loses_packets{peer="3"} 1' in lines
    assert 'cordwood_link_loses_packets{peer="2"} 0' in lines

    producer = Producer({"bootstrap.servers": healthy.kafka, "transactional.id": "payments"})
    producer.init_transactions(SECONDS)
    assert producer.list_topics(timeout=SECONDS).topics[GROUPS].partitions[
        part("payments")].leader in (1, 2)

    links.small_mtu = None
    healthy.command("cluster", "status", "--wait")


def test_a_client_without_a_coordinator_cannot_return_to_the_isolated_server_at_once(site):
    """librdkafka would otherwise keep asking that server."""
    cluster, links = site
    sick = cluster.servers[3]
    lead(cluster, GROUPS, part("payments"), 3)
    links.small_mtu = 3

    def is_accepted(client):
        with Wire(sick, client) as wire, contextlib.suppress(ConnectionError):
            return wire.ask(api_versions()) is not None
        return False

    def is_refused_after_a_search():
        with Wire(sick, "seeker") as wire:
            wire.ask(FindCoordinatorRequest(version=2, key="payments", key_type=0))
        return not is_accepted("seeker")

    eventually(is_refused_after_a_search, SECONDS, "a refusal")
    assert is_accepted("other")
    eventually(lambda: is_accepted("seeker"), SECONDS, "the end of the refusal")


def test_records_are_stored_while_nftables_drops_large_packets(binary, tmp_path):
    """The script moves into a network of its own before it starts a server or sets a rule."""
    script = pathlib.Path(__file__).parents[1] / "Chaos" / "wrong_mtu.py"
    result = subprocess.run([sys.executable, "-B", script, binary, tmp_path], text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=10 * SECONDS)
    assert result.returncode == 0, result.stdout
    if result.stdout.startswith("skipped: "):
        pytest.skip(result.stdout.removeprefix("skipped: ").strip())
