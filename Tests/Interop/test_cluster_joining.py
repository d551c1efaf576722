# SPDX-License-Identifier: Apache-2.0
"""Servers that could found their own cluster: unused ones join, and the status names others."""

import pytest
from confluent_kafka import Consumer, TopicPartition

from cluster import SECONDS, new_addresses
from server import Server, eventually
from test_cluster_identity import problems, run, status, succeed, values, wait_until_whole


@pytest.fixture
def make(binary, tmp_path):
    """Makes servers with addresses for a cluster, which end with the test."""
    servers = []

    def make(name):
        servers.append(Server(binary, tmp_path / name, {
            "node.id": name, "gossip.profile": "local", **new_addresses()}))
        return servers[-1]
    yield make
    for server in servers:
        server.kill()


def run_alone(server, way, use=lambda server: None):
    """Starts and stops a server without seeds: standalone, or as the founder of a cluster."""
    settings = server.settings
    if way == "standalone":
        server.settings = {key: value for key, value in settings.items() if "peers" not in key}
    server.start()
    eventually(lambda: "default" in run(server, "topic", "list").stdout, SECONDS, "its topic")
    use(server)
    assert server.stop() == 0
    server.settings = settings


def seed(servers, seeds, **settings):
    for server in servers:
        server.settings |= {
            "gossip.seeds": ",".join(one.settings["gossip.bind"] for one in seeds), **settings}


def test_a_founder_stops_gracefully_as_soon_as_it_listens(make):
    # It is still recording its first start then.
    for attempt in range(5):
        server = make(f"founder-{attempt}").start()
        assert server.stop() == 0, server.log()
        assert "stopping" in server.log()


def test_with_one_expected_server_only_the_seed_founds(make):
    servers = [make(name) for name in ("one", "two", "three")]
    seed(servers, servers[:1], **{"cluster.expect": 1})
    servers[1].launch()
    eventually(lambda: "is not a seed" in servers[1].log(), SECONDS, "that it waits for the seed")
    for server in (servers[0], servers[2]):
        server.launch()
    for server in servers:
        wait_until_whole(server, 3)


@pytest.mark.parametrize("way", ["standalone", "founder"])
def test_an_unused_server_joins_the_cluster_of_its_seeds(make, way):
    first, second = make("one").start(), make("two")
    succeed(first, "produce", "orders", stdin="kept\n")
    run_alone(second, way)
    seed([second], [first])
    second.start()
    wait_until_whole(second, 2)
    assert "reinitializing it" in second.log()
    assert values(second, "orders") == ["kept"]
    # As a member, it is no longer unused.
    second.crash()
    second.start()
    wait_until_whole(first, 2)
    assert "reinitializing it" not in second.log()


@pytest.mark.parametrize("way", ["standalone", "founder"])
def test_unused_servers_found_a_cluster_together(make, way):
    servers = [make(name) for name in ("one", "two", "three")]
    for server in servers:
        run_alone(server, way)
    seed(servers, servers, **{"cluster.expect": 3})
    for server in servers:
        server.launch()
    for server in servers:
        wait_until_whole(server, 3)


def test_an_unused_founder_keeps_its_cluster_for_seeds_that_are_new(make):
    first, second = make("one"), make("two")
    run_alone(first, "founder")
    seed([first, second], [first, second])
    first.launch()
    second.launch()
    wait_until_whole(second, 2)


def commit_offset(server):
    consumer = Consumer({"bootstrap.servers": server.kafka, "group.id": "readers"})
    consumer.commit(offsets=[TopicPartition("default", 0, 0)], asynchronous=False)
    consumer.close()


USES = {
    "record": (lambda server: succeed(server, "produce", "default", stdin="mine\n"),
               lambda server: values(server, "default") == ["mine"]),
    "topic": (lambda server: succeed(server, "topic", "create", "mine"),
              lambda server: "mine" in succeed(server, "topic", "list")),
    "rule": (lambda server: succeed(server, "acl", "allow", "bob", "read", "--topic", "mine"),
             lambda server: "bob" in succeed(server, "acl", "list")),
    "offset": (commit_offset, lambda server: "readers" in run(server, "group", "list").stdout),
}


@pytest.mark.parametrize("way", ["standalone", "founder"])
@pytest.mark.parametrize("kind", USES)
def test_a_used_server_keeps_its_data_and_both_clusters_name_the_other(make, way, kind):
    use, is_kept = USES[kind]
    first, second = make("one").start(), make("two")
    run_alone(second, way, use)
    seed([second], [first])
    second.start()

    def names(server, other):
        return any(other.gossip in message for message in problems(server, "foreign-cluster"))
    eventually(lambda: names(first, second) and names(second, first), SECONDS,
               "that each status names the other cluster")
    assert not status(first)["healthy"] and not status(second)["healthy"]
    eventually(lambda: is_kept(second), SECONDS, "that it has its data")


def test_a_founder_is_not_healthy_before_the_expected_servers_have_joined(make):
    first, second, third = servers = [make(name) for name in ("one", "two", "three")]
    seed(servers, servers, **{"cluster.expect": 3})
    # With data it founds at once, so the others can be held back.
    settings = first.settings
    first.settings = {key: settings[key] for key in ("node.id", "listen.grpc.address")}
    run_alone(first, "standalone", USES["topic"][0])
    first.settings = settings
    first.start()
    eventually(lambda: problems(first, "not-admitted"), SECONDS, "that the status counts them")
    found = status(first)
    assert not found["healthy"] and not found["restart_allowed"]
    second.launch()
    third.launch()
    assert succeed(first, "cluster", "status", "--wait").startswith("healthy: 3 servers")
