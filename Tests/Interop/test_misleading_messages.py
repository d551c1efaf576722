# SPDX-License-Identifier: Apache-2.0
"""Commands and Kafka's metadata report ports, starting servers and stopped ones correctly."""

import json
import subprocess

import pytest
from confluent_kafka.admin import AdminClient, ConfigResource

from certificates import Authority
from cluster import SECONDS, cluster  # noqa: F401 (a fixture)
from guide import Reader
from kafka_wire import Wire, metadata
from server import eventually

UNKNOWN_TOPIC_OR_PARTITION = 3


def failure(server, *arguments):
    result = subprocess.run([server.binary, *arguments], env=server.client_environment(), text=True,
                            capture_output=True, timeout=SECONDS, check=False)
    assert result.returncode != 0
    return result.stderr


@pytest.mark.parametrize("has_tls", [False, True])
def test_a_command_names_the_port_that_it_has_found(make_server, tmp_path, has_tls):
    settings, options = {}, []
    if has_tls:
        authority = Authority(tmp_path / "ca")
        settings = dict(zip(("tls.cert", "tls.key"), authority.issue("server"), strict=True))
        options = ["--tls-ca", authority.certificate]
    server = make_server(settings)
    for address, text in ((server.kafka, "is a Kafka port"), (server.admin, "is an HTTP port")):
        # The probe gives up after a second.
        eventually(lambda address=address, text=text: f"{address} {text}" in failure(
            server, "topic", "list", "--server", address, "--timeout", "2s", *options))
    eventually(lambda: "is a Kafka port" in failure(
        server, "group", "consume", "g", "t", "--server", server.kafka, "--timeout", "2s",
        *options))
    assert " is a" not in failure(
        server, "topic", "list", "--server", server.gossip, "--timeout", "2s", *options)


def test_the_hint_for_an_unknown_setting_names_those_with_an_effect(make_server):
    hint = failure(make_server(), "topic", "create", "t", "--set", "retention=1")
    for name in ("cleanup.policy", "min.compaction.lag.ms", "message.timestamp.after.max.ms"):
        assert name in hint


def test_waiting_for_a_development_cluster_ends_with_all_its_servers(binary, tmp_path):
    with Reader("", binary, tmp_path, isolated=True) as reader:
        reader.run("cordwood dev --servers 3 &> .dev.log &")
        assert reader.run("cordwood cluster status --wait --timeout 100s").startswith("healthy: 3 ")


def test_a_broker_describes_its_rack(make_server):
    admin = AdminClient({"bootstrap.servers": make_server({"node.rack": "eu-1a"}).kafka})
    [broker] = admin.describe_cluster().result(SECONDS).nodes
    [future] = admin.describe_configs([ConfigResource("broker", str(broker.id))]).values()
    assert future.result(SECONDS)["broker.rack"].value == broker.rack == "eu-1a"


def test_a_stopped_server_is_no_broker_and_a_minority_creates_no_topic(cluster):  # noqa: F811
    first = cluster.servers[1]

    def brokers():
        with Wire(first) as wire:
            return {broker.node_id for broker in wire.ask(metadata([])).brokers}

    def states():
        rows = json.loads(first.command("cluster", "servers", "-o", "json"))
        return [row["state"] for row in rows]

    assert cluster.servers[3].stop() == 0
    eventually(lambda: states()[2] != "connected")
    assert brokers() == {1, 2}

    cluster.servers[2].kill()
    with Wire(first) as wire:
        [topic] = wire.ask(metadata(["new"], creates=True)).topics
    assert topic.error_code == UNKNOWN_TOPIC_OR_PARTITION
    for number in (2, 3):
        cluster.servers[number].start()
    eventually(lambda: brokers() == {1, 2, 3})
