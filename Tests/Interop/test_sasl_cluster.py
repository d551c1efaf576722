# SPDX-License-Identifier: Apache-2.0
"""Three servers begin to want logins and rights, one after the other, and then agree on both."""

import subprocess

import confluent_kafka
import pytest

from cluster import SECONDS, Cluster
from kafka_clients import AIOKAFKA, CONFLUENT, KAFKA_PYTHON, Record, by_name
from server import environment, eventually
from test_sasl import MECHANISMS, PASSWORD, options
from transaction_wire import lead

TOPIC = "orders"
RECORDS = [Record(b"key", b"one"), Record(None, b"two")]


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    cluster = Cluster(binary, tmp_path_factory.mktemp("logins"))
    try:
        cluster.start().create(TOPIC)
        # Each change is asked of another server than the last one.
        ask(binary, cluster, 1, "user", "add", "bob", password=PASSWORD)
        ask(binary, cluster, 2, "user", "add", "eve", password=PASSWORD)
        cluster.client = options(CONFLUENT, "SCRAM-SHA-256")
        for server in cluster.servers.values():
            assert server.stop() == 0
            server.settings["kafka.sasl.mechanisms"] = ", ".join(MECHANISMS)
            server.start()
        cluster.wait_until_in_sync(TOPIC)
        yield cluster
    finally:
        cluster.kill()


def ask(binary, cluster, number, *arguments, password=""):
    subprocess.run(
        [str(binary), *arguments], input=f"{password}\n".encode(), check=True, timeout=SECONDS,
        env={**environment({}), "CORDWOOD_SERVER": cluster.servers[number].address})


@pytest.mark.parametrize("mechanism", MECHANISMS)
@pytest.mark.parametrize("client", [CONFLUENT, KAFKA_PYTHON, AIOKAFKA], ids=by_name)
def test_clients_log_in_to_each_server(cluster, client, mechanism):
    login = options(client, mechanism)
    for server in cluster.servers.values():
        before = len(client.read(server, TOPIC, 0, **login))
        client.write(server, TOPIC, RECORDS, **login)
        read = client.read(server, TOPIC, 0, **login)
        assert [record.value for record in read[before:]] == [b"one", b"two"]


def test_rules_are_in_force_on_all_servers(cluster, binary):
    ask(binary, cluster, 1, "acl", "allow", "bob", "read,write", "--topic", TOPIC)
    ask(binary, cluster, 2, "acl", "allow", "ANONYMOUS", "alter", "--cluster")
    ask(binary, cluster, 3, "acl", "mode", "enforce")
    try:
        for server in cluster.servers.values():
            for user, code in (("bob", None), ("eve", 29)):
                eventually(lambda user=user, code=code, server=server:
                           outcome(server, user) == code, SECONDS, f"the right answer to {user}")
    finally:
        ask(binary, cluster, 1, "acl", "mode", "off")


def test_a_server_that_was_dead_applies_a_new_user_and_quota(cluster, binary):
    topic = cluster.create("throttled")
    dead = cluster.servers[3]
    dead.kill()
    try:
        # The others may have to elect a controller first.
        timeout = ("--timeout", f"{SECONDS}s")
        ask(binary, cluster, 1, "user", "add", "carol", *timeout, password=PASSWORD)
        ask(binary, cluster, 2, "quota", "set", "--user", "carol", "--write", "10000", *timeout)
    finally:
        dead.start()
    cluster.wait_until_in_sync(topic)
    lead(cluster, topic, 0, 3)
    events = []
    producer = confluent_kafka.Producer({
        "bootstrap.servers": dead.kafka, "throttle_cb": events.append,
        **options(CONFLUENT, "SCRAM-SHA-512", "carol")})

    def is_throttled():
        producer.produce(topic, bytes(30_000))
        assert producer.flush(SECONDS) == 0
        return any(event.broker_id == 3 and event.throttle_time > 0 for event in events)
    eventually(is_throttled, SECONDS, "that server 3 throttles the new user")


def outcome(server, user):
    """Writes a record as a user; the error code, or nothing."""
    errors = []
    producer = confluent_kafka.Producer({
        "bootstrap.servers": server.kafka, "message.timeout.ms": SECONDS * 1000,
        **options(CONFLUENT, "SCRAM-SHA-512", user)})
    producer.produce(TOPIC, b"x", on_delivery=lambda error, _: errors.append(error))
    producer.flush(SECONDS)
    return errors[0] and errors[0].code()
