# SPDX-License-Identifier: Apache-2.0
"""Follows docs/guides/security.md from an empty directory to its end.

Every command on the page runs and must succeed. The tests share the cluster and are in the order
of the page; each one first takes the steps that earlier ones have left.
"""

import json
import os

import pytest

from clients import ROOT
from guide import Reader
from server import eventually

# Loopback addresses that no other test, and no other run of this one, uses.
NETWORK = f"127.{40 + os.getpid() // 256 % 16}.{os.getpid() % 256}."
RECORDS = sorted(f"charge-{number}:paid" for number in range(1, 301))
SHORT_RETENTION = "--set retention.ms=2s --set segment.ms=1s"


@pytest.fixture(scope="module")
def reader(binary, tmp_path_factory):
    page = (ROOT / "docs/guides/security.md").read_text()
    reader = Reader(page.replace("127.0.0.", NETWORK), binary, tmp_path_factory.mktemp("guide"))
    yield reader
    reader.close()


def leaders(reader, topic):
    """The leader of each partition, by the number that the guide gives to the server."""
    metadata = json.loads(reader.run(f"kcat -F kcat.conf -L -J -t {topic}"))
    numbers = {broker["id"]: int(broker["name"].removeprefix(NETWORK).split(":")[0])
               for broker in metadata["brokers"]}
    return [numbers.get(partition["leader"]) for partition in metadata["topics"][0]["partitions"]]


def elected(reader, topic):
    return eventually(lambda: all(found := leaders(reader, topic)) and found, what="leaders")


def wait_for_retention(reader):
    """Returns once each leader of `charges` has deleted a newer record from `control`."""
    led_by = elected(reader, "control")
    for server in set(elected(reader, "charges")):
        reader.run(f"echo newer | kcat -F kcat.conf -P -t control -p {led_by.index(server)}")
    eventually(lambda: not reader.run("kcat -F kcat.conf -C -t control -e"), what="retention")


def test_three_servers_keep_every_record_after_a_change_of_retention_and_a_kill(reader):
    assert reader.follow("cluster status --wait").startswith("healthy: 3 servers")
    # A day becomes two seconds, so that a server which misses the change deletes the records.
    reader.adapt("--set retention.ms=1d", SHORT_RETENTION)
    assert "3 brokers" in reader.follow("kcat -F kcat.conf -L")
    leader = elected(reader, "charges")[0]
    follower = leader % 3 + 1
    reader.adapt(f"--server {NETWORK}2:", f"--server {NETWORK}{follower}:")
    assert sorted(reader.follow("-C -t charges").split()) == RECORDS
    reader.run(f"cordwood topic create control --partitions 12 {SHORT_RETENTION}")
    wait_for_retention(reader)

    reader.adapt("server-1.pid", f"server-{leader}.pid")
    reader.adapt("start 1", f"start {leader}")
    assert sorted(reader.follow("-C -t charges").split()) == RECORDS
    # The new leader, too, must have the new retention.
    eventually(lambda: leader not in leaders(reader, "charges") + leaders(reader, "control"),
               what="new leaders")
    wait_for_retention(reader)
    assert sorted(reader.run("kcat -F kcat.conf -C -t charges -e -K :").split()) == RECORDS
    assert reader.follow("cluster status --wait").startswith("healthy: 3 servers")


def test_other_clients_connect_with_a_certificate_and_not_without(reader):
    assert "cordwood.v1.LogService" in reader.follow("grpcurl")
    topics = json.loads(reader.follow("curl "))["topics"]
    assert "charges" in [topic["name"] for topic in topics]
    assert "charges" in reader.follow("topic list --tls-ca")
    assert "charges" in reader.follow("CORDWOOD_CLIENT_CERT")
    host = f"{NETWORK}3"
    for command in (
        f"kcat -b {host}:9092 -L -m 2 -X security.protocol=ssl -X ssl.ca.location=certs/ca.pem",
        f"grpcurl -connect-timeout 2 -cacert certs/ca.pem {host}:8400 list",
        f"curl --fail --cacert certs/ca.pem https://{host}:8480/api/v1/topics",
    ):
        assert reader.attempt(command).returncode != 0, command


def test_a_renewed_certificate_is_served(reader):
    reader.follow("cert check")
    renewed = (reader.home / "certs/server.pem").read_text().strip()
    commands = [f"openssl s_client -connect {NETWORK}{server}:9092" for server in (1, 2, 3)]
    eventually(lambda: all(renewed in reader.attempt(command).stdout for command in commands),
               what="the new certificate")


def test_a_refused_key_is_listed_and_locked_out_until_it_is_accepted(reader):
    listed = reader.follow("cert refused")
    assert reader.follow("sha256sum").split()[0] in listed
    assert reader.attempt("kcat -F kcat.conf -L -m 2").returncode != 0
    reader.follow("cert accept")
    eventually(lambda: reader.attempt("kcat -F kcat.conf -L").returncode == 0, what="access")


def test_a_password_replaces_the_certificate_and_no_port_is_left_open(reader):
    assert 'topic "charges"' in reader.follow("sasl.password")
    assert "charges" in reader.follow("--auth-user")
    identity = json.loads(reader.follow("whoami"))
    assert (identity["principal"], identity["proof"]) == ("checkout", "password")
    host = f"{NETWORK}3"
    anonymous = f"XDG_CONFIG_HOME=~/none cordwood topic list --server {host}:8400"
    anonymous += " --tls-ca certs/ca.pem"
    login = "--auth-user checkout --auth-password-file checkout.txt"
    assert "charges" in reader.run(f"{anonymous} {login}")
    assert "CW-1021" in reader.attempt(anonymous).stderr
    assert reader.attempt("kcat -F kcat.conf -L -m 2").returncode != 0
    for path in ("api/v1/topics", "metrics"):
        command = f"curl --fail --cacert certs/ca.pem https://{host}:8480/{path}"
        assert "401" in reader.attempt(command).stderr


def test_the_operator_sees_the_topics_once_the_rules_are_enforced(reader):
    reader.follow("acl mode enforce")
    assert "charges" in reader.follow("cordwood topic list")
    stranger = "--tls-cert certs/guest-client.pem --tls-key certs/guest-client-key.pem"
    reader.run("cordwood cert client guest")
    assert "charges" not in reader.run(f"cordwood topic list {stranger}")


def test_the_audit_names_the_operator_and_the_other_commands_succeed(reader):
    reader.follow("consume __cordwood_audit")
    eventually(lambda: '"principal":"ops"' in reader.run("cordwood consume __cordwood_audit"),
               what="an audit record")
    reader.finish()
