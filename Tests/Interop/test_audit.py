# SPDX-License-Identifier: Apache-2.0
"""The audit, as a Kafka client reads it that has a rule for the topic's name."""

import json
import subprocess

import confluent_kafka
import pytest
from confluent_kafka import admin as kafka

from kafka_clients import SECONDS, Confluent, Record
from server import Server, environment, eventually
from test_admin import ANY, CHANGE, call


def audit_of(server):
    """The lines of the audit topic, which is created with its first line."""
    try:
        return [json.loads(record.value) for record in Confluent().read(server, "__cordwood_audit")]
    except confluent_kafka.KafkaException as error:
        assert "AUTHORIZATION" not in error.args[0].name(), error
        return []


def test_a_kafka_client_reads_who_was_refused(binary, make_server):
    server = make_server()

    def cordwood(*arguments):
        result = subprocess.run(
            [str(binary), *arguments], capture_output=True, text=True, timeout=60,
            env=environment({"data_dir": server.data}))
        assert result.returncode == 0, result.stderr

    cordwood("topic", "create", "orders")
    cordwood("acl", "mode", "enforce")
    # librdkafka looks for its group's coordinator even if it is assigned a partition.
    cordwood("acl", "allow", "*", "read", "--topic", "__cordwood_audit", "--group", "reader")
    for _ in range(3):
        with pytest.raises(confluent_kafka.KafkaException):
            Confluent().write(server, "orders", [Record(None, b"secret")])

    def refusals():
        lines = audit_of(server)
        return lines if any(line["resource"] == "orders" for line in lines) else None

    lines = eventually(refusals, what="a refusal in the audit")
    acts = [line for line in lines if line["outcome"] == "allowed"]
    assert [line["request"] for line in acts] == ["SetAccessMode", *2 * ["AddAccessRules"]]
    assert all(line["proof"] == "local" and line["rule"] == "administrator" for line in acts)
    refused = [line for line in lines if line["resource"] == "orders"]
    assert all(line["outcome"] == "refused" and line["principal"] == "ANONYMOUS"
               and line["from"] == "127.0.0.1" and line["rule"] == "none" for line in refused)
    assert "secret" not in json.dumps(lines) + server.log()
    assert '"category":"audit"' in server.log()
    with pytest.raises(confluent_kafka.KafkaException):
        Confluent().write(server, "__cordwood_audit", [Record(None, b"forged")])


def run(server, *arguments, data=None):
    result = subprocess.run(
        [str(server.binary), *arguments], input=data, capture_output=True, text=True, check=False,
        timeout=SECONDS, env=environment({"data_dir": server.data}))
    assert result.returncode == 0, result.stderr
    return result.stdout


@pytest.fixture(scope="module")
def server(binary, tmp_path_factory):
    """A server that enforces its rules, and lets everybody do everything."""
    server = Server(binary, tmp_path_factory.mktemp("audit"), {
        **ANY, "listen.peers.address": "127.0.0.1:0"}).start()
    try:
        run(server, "acl", "allow", "*", "all", "--cluster", "--topic", "*", "--group", "*",
            "--topic", "__cordwood_audit")
        run(server, "acl", "mode", "enforce")
        yield server
    finally:
        server.kill()


@pytest.fixture
def changes(server, request):
    """Returns the resource and the change of each record that the test has caused."""
    def mark(name):
        """Returns all records up to that of a new event, and the place of this record."""
        run(server, "members", "event", name)
        count = server.log().count('"request":"SendEvent"')

        def read():
            lines = audit_of(server)
            return lines if sum(line["request"] == "SendEvent" for line in lines) == count else None
        return eventually(read, what="the event in the audit")

    start = len(mark(f"begin {request.node.name}"))

    def since():
        *lines, last = mark(f"end {request.node.name}")[start:]
        assert last.get("change") == f"send event end {request.node.name}"
        return [(line["resource"], line["change"]) for line in lines]
    return since


CLUSTER = "kafka-cluster"


def test_the_audit_says_what_commands_change(server, changes):
    run(server, "topic", "create", "a", "-p", "2", "--set", "retention.ms=60000")
    run(server, "topic", "config", "a", "--set", "segment.ms=90000", "--reset", "retention.ms")
    run(server, "topic", "trim", "a", "--before", "0", "-p", "1", "--yes")
    run(server, "group", "reset", "g", "--topic", "a", "--to", "start", "--yes")
    run(server, "group", "delete", "g", "--topic", "a", "--yes")
    run(server, "group", "reset", "g", "--topic", "a", "--to", "start", "--yes")
    run(server, "group", "delete", "g", "--yes")
    run(server, "topic", "delete", "a", "--yes")
    run(server, "user", "add", "bob", data="hunter2\n")
    run(server, "user", "remove", "bob")
    run(server, "acl", "deny", "bob", "read,write", "--topic", "pay-*", "--from", "10.0.0.0/8")
    run(server, "acl", "remove", "bob", "read")
    run(server, "quota", "set", "--user", "bob", "--write", "1000")
    run(server, "quota", "remove", "--user", "bob")
    run(server, "cert", "accept", "ab" * 32)
    run(server, "cluster", "balance", "--dry-run")
    run(server, "acl", "mode", "enforce")
    assert changes() == [
        ("a", "create topic with partitions=2, retention.ms=60000"),
        ("a", "set segment.ms=90000; reset retention.ms"),
        ("a", "delete records of partition 1 before offset 0"),
        ("g", "reset offsets: a-0=0, a-1=0"),
        ("g", "delete offsets of a"),
        ("g", "reset offsets: a-0=0, a-1=0"),
        ("g", "delete group"),
        ("a", "delete topic"),
        (CLUSTER, "set password of user bob for SCRAM-SHA-256, SCRAM-SHA-512"),
        (CLUSTER, "remove user bob"),
        (CLUSTER, "add rule DENY bob READ on TOPIC pay-* from 10.0.0.0/8"),
        (CLUSTER, "add rule DENY bob WRITE on TOPIC pay-* from 10.0.0.0/8"),
        (CLUSTER, "remove rules with principal=bob, operation=READ"),
        (CLUSTER, "removed rule DENY bob READ on TOPIC pay-* from 10.0.0.0/8"),
        (CLUSTER, "set quota producer_byte_rate=1000 for user=bob"),
        (CLUSTER, "remove quota producer_byte_rate for user=bob"),
        (CLUSTER, "accept key " + "ab" * 32),
        (CLUSTER, "dry run: balance replicas"),
        (CLUSTER, "set access mode enforce")]
    assert "hunter2" not in server.log()


def test_the_audit_says_what_kafka_clients_change(server, changes):
    admin = kafka.AdminClient({"bootstrap.servers": server.kafka})

    def wait(futures):
        for future in futures.values():
            future.result(SECONDS)

    rule = (kafka.ResourceType.TOPIC, "b", kafka.ResourcePatternType.LITERAL, "User:eve", "*",
            kafka.AclOperation.READ, kafka.AclPermissionType.DENY)
    mechanism = kafka.ScramMechanism.SCRAM_SHA_512
    entry = kafka.ConfigEntry(
        "retention.ms", "-1", incremental_operation=kafka.AlterConfigOpType.SET)
    with pytest.raises(confluent_kafka.KafkaException):
        wait(admin.create_topics([kafka.NewTopic("b", config={"ssl.key.password": "hunter2"})]))
    wait(admin.create_topics([kafka.NewTopic("b", 1, 1, config={"retention.ms": "60000"})]))
    wait(admin.create_partitions([kafka.NewPartitions("b", 2)], validate_only=True))
    wait(admin.incremental_alter_configs(
        [kafka.ConfigResource("topic", "b", incremental_configs=[entry])]))
    wait(admin.delete_records([confluent_kafka.TopicPartition("b", 0, confluent_kafka.OFFSET_END)]))
    wait(admin.delete_topics(["b"]))
    wait(admin.create_acls([kafka.AclBinding(*rule)]))
    wait(admin.delete_acls([kafka.AclBindingFilter(*rule)]))
    wait(admin.alter_user_scram_credentials([kafka.UserScramCredentialUpsertion(
        "eve", kafka.ScramCredentialInfo(mechanism, 4096), b"hunter2")]))
    wait(admin.alter_user_scram_credentials([kafka.UserScramCredentialDeletion("eve", mechanism)]))
    assert changes() == [
        ("b", "create topic with ssl.key.password=***"),
        ("b", "create topic with partitions=1, replicas=1, retention.ms=60000"),
        ("b", "dry run: increase partitions to 2"),
        ("b", "set retention.ms=-1"),
        ("b", "delete all records of partition 0"),
        ("b", "delete topic"),
        (CLUSTER, "add rule DENY eve READ on TOPIC b from *"),
        (CLUSTER, "remove rules with effect=DENY, principal=eve, operation=READ, "
                  "resource_type=TOPIC, name=b, name_match=LITERAL, host=*"),
        (CLUSTER, "removed rule DENY eve READ on TOPIC b from *"),
        (CLUSTER, "set password of user eve for SCRAM-SHA-512"),
        (CLUSTER, "remove password of user eve for SCRAM-SHA-512")]
    assert "hunter2" not in server.log()


def test_the_audit_says_what_http_requests_change(server, changes):
    for method, path, body in [
            ("POST", "/api/v1/topics", {"name": "c"}),
            ("PATCH", "/api/v1/topics/c", {"set": {"retention.bytes": "1000000"}}),
            ("DELETE", "/api/v1/topics/c", {})]:
        assert call(server, path, method, CHANGE, json.dumps(body))[0] == 200
    assert changes() == [
        ("c", "create topic"), ("c", "set retention.bytes=1000000"), ("c", "delete topic")]
