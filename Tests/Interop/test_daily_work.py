# SPDX-License-Identifier: Apache-2.0
"""Lag, lookups, partitions, contexts and odd names, as the command line shows them."""

import json
import subprocess

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from clients import Client
from cluster import cluster  # noqa: F401 (a fixture)
from kafka_wire import Wire, list_offsets, listed
from memory import metric
from server import eventually

MAX_TIMESTAMP = -3


def commit(server, group, topic, offset):
    consumer = Consumer({"bootstrap.servers": server.kafka, "group.id": group})
    consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
    consumer.close()


def lag(server, group):
    return json.loads(server.command("group", "lag", group, "-o", "json"))


def test_partitions_without_a_commit_count_in_the_lag(cluster):  # noqa: F811
    servers = list(cluster.servers.values())
    cluster.create("orders", 3)
    servers[0].command("topic", "add-partitions", "orders", "--total", "6")
    cluster.wait_until_in_sync("orders")
    for partition in range(6):
        Client(servers[1].channel()).produce("orders", [b"x"] * 100, partition)
    commit(servers[0], "billing", "orders", 50)

    def assert_lag():
        for server in servers:
            eventually(lambda server=server: [
                (row["committed"], row["lag_records"])
                for row in lag(server, "billing")["partitions"]] == [(50, 50)] + [(None, 100)] * 5)
        for name in ("cordwood_group_total_lag_records", "cordwood_group_lag_records"):
            eventually(lambda name=name: sum(
                sum(metric(server, name, "billing")) for server in servers) == 550)

    assert_lag()
    for server in servers:
        server.kill()
    for server in servers:
        server.start()
    cluster.wait_until_in_sync("orders")
    assert_lag()


def test_a_topic_gets_the_replicas_that_are_asked_for(cluster):  # noqa: F811
    cluster.servers[2].command("topic", "create", "single", "--replicas", "1")
    topic = eventually(lambda: cluster.metadata().topics.get("single"))
    assert len(topic.partitions[0].replicas) == 1


def test_aborted_batches_and_markers_are_neither_lag_nor_records(make_server):
    server = make_server()
    server.command("topic", "create", "paid")
    producer = Producer({"bootstrap.servers": server.kafka, "transactional.id": "payer"})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("paid", b"x", timestamp=2000)
    producer.commit_transaction(60)
    producer.begin_transaction()
    for _ in range(100):
        producer.produce("paid", b"x" * 20_000, timestamp=1000)
        producer.flush(60)
    producer.abort_transaction(60)
    commit(server, "done", "paid", 1)
    eventually(lambda: lag(server, "done")["lag_records"] == 0)
    with Wire(server) as wire:
        assert listed(wire.ask(list_offsets("paid", 2001))).offset == -1
        latest = listed(wire.ask(list_offsets("paid", MAX_TIMESTAMP)))
        assert (latest.offset, latest.timestamp) == (0, 2000)


@pytest.mark.parametrize("group", ["a; echo b", "it's \x1b[2Jred"])
def test_a_suggested_command_means_the_group_and_no_name_controls_the_terminal(
        make_server, binary, group):
    server = make_server()
    server.command("topic", "create", "orders")

    def shell(line, *arguments):
        result = subprocess.run(
            ["bash", "-c", f'cordwood() {{ "$0" "$@"; }}; {line}', binary, *arguments], text=True,
            env={"CORDWOOD_SERVER": server.address}, stdin=subprocess.DEVNULL, check=False,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert "\x1b" not in result.stdout
        return result.stdout

    assert "does not exist" in shell('cordwood group describe "$1"', group)
    assert "would create it" in shell('cordwood group reset "$1" -t orders --to 0', group)
    assert "created the group" in shell('cordwood group reset "$1" -t orders --to 0 --yes', group)
    suggestion = shell('cordwood group delete "$1"', group).partition("try:")[2]
    assert shell(suggestion).startswith("deleted")
    assert server.command("group", "list", "-o", "jsonl") == ""


def test_contexts_choose_the_server(make_server, binary, tmp_path):
    servers = {name: make_server() for name in ("default", "eu.prod", "test")}
    for name, server in servers.items():
        server.command("topic", "create", f"at-{name}")
    path = tmp_path / "cordwood" / "client.yaml"
    path.parent.mkdir()
    path.write_text(f"server: {servers['default'].address}\ncontexts:\n" + "".join(
        f"  {name}: {{server: '{servers[name].address}'}}\n" for name in ("eu.prod", "test")))

    def run(*arguments, **variables):
        return subprocess.run([binary, *arguments], text=True, capture_output=True, check=False,
                              env={"XDG_CONFIG_HOME": tmp_path, **variables})

    def reached(*arguments, **variables):
        topics = run("topic", "list", "-o", "jsonl", *arguments, **variables)
        return json.loads(topics.stdout.splitlines()[0])["topic"].removeprefix("at-")

    assert reached() == "default"
    assert "eu.prod, test" in run("context", "use", "eu").stderr
    run("context", "use", "eu.prod")
    assert (reached(), reached(CORDWOOD_CONTEXT="test")) == ("eu.prod", "test")
    assert reached("--context", "default", CORDWOOD_SERVER=servers["test"].address) == "default"
    assert [(row["name"], row["current"]) for row in json.loads(
        run("context", "list", "-o", "json").stdout)] == [
            ("default", False), ("eu.prod", True), ("test", False)]
    run("context", "use", "default")
    assert reached() == "default"
