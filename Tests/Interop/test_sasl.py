# SPDX-License-Identifier: Apache-2.0
"""Other people's Kafka clients log in with a password, by each mechanism."""

import asyncio
import subprocess
import time

import aiokafka
import confluent_kafka
import kafka
import pytest
from confluent_kafka import admin as confluent
from kafka.admin import UserScramCredentialDeletion

from certificates import Authority
from kafka_clients import AIOKAFKA, CONFLUENT, KAFKA_PYTHON, KCAT, Record, by_name
from server import Server, environment, eventually

MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]
RECORDS = [Record(b"key", b"one"), Record(None, b"two")]
PASSWORD = "größer, ="


def requiring_logins(binary, directory, **settings):
    """A server with the user `bob`, who was made before logins were required."""
    server = Server(binary, directory).start()
    subprocess.run(
        [str(binary), "user", "add", "bob"], input=f"{PASSWORD}\n".encode(), check=True, timeout=60,
        env={**environment({}), "CORDWOOD_SERVER": server.address})
    assert server.stop() == 0
    server.settings = {"kafka.sasl.mechanisms": ", ".join(MECHANISMS),
                       **{key.replace("__", "."): value for key, value in settings.items()}}
    return server.start()


@pytest.fixture(scope="module")
def server(binary, tmp_path_factory):
    server = requiring_logins(binary, tmp_path_factory.mktemp("sasl"))
    yield server
    assert server.is_running(), f"a test brought the server down:\n{server.log()}"
    assert server.stop() == 0


def options(client, mechanism, user="bob", password=PASSWORD, protocol="SASL_PLAINTEXT"):
    if client in (KAFKA_PYTHON, AIOKAFKA):
        return {"security_protocol": protocol, "sasl_mechanism": mechanism,
                "sasl_plain_username": user, "sasl_plain_password": password}
    return {"security.protocol": protocol.lower(), "sasl.mechanism": mechanism,
            "sasl.username": user, "sasl.password": password}


def for_kcat(settings):
    return [part for name, value in settings.items() for part in ("-X", f"{name}={value}")]


@pytest.mark.parametrize("mechanism", MECHANISMS)
@pytest.mark.parametrize("client", [CONFLUENT, KAFKA_PYTHON, AIOKAFKA], ids=by_name)
def test_clients_log_in(server, client, mechanism):
    settings = options(client, mechanism)
    topic = f"{client.name}-{mechanism}"
    client.write(server, topic, RECORDS, **settings)
    assert [record.value for record in client.read(server, topic, 0, **settings)] == [
        b"one", b"two"]


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_kcat_logs_in(server, mechanism):
    settings = options(KCAT, mechanism)
    KCAT.write(server, f"kcat-{mechanism}", RECORDS, **settings)
    read = KCAT.run(server, "-C", "-t", f"kcat-{mechanism}", "-e", "-f", "%s ",
                    *for_kcat(settings)).stdout
    assert read == b"one two "


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_a_wrong_password_is_told_to_the_client_and_the_reason_to_the_log(server, mechanism):
    for user, reason in (("bob", "wrong password"), ("eve", "unknown user")):
        result = KCAT.run(server, "-L", "-m", 10, status=None, *for_kcat(
            options(KCAT, mechanism, user, "wrong")))
        assert result.returncode != 0
        assert b"invalid user name or password" in result.stderr
        eventually(lambda: f"the {mechanism} login of {user} failed: {reason}" in server.log())


def test_a_client_without_a_login_is_served_nothing(server):
    assert KCAT.run(server, "-L", "-m", 5, status=None).returncode != 0
    assert "from an unauthenticated client" in server.log()


def test_users_are_managed_over_the_protocol(server):
    """One client makes a user, another sees and removes it; the user's connections end."""
    login = options(KAFKA_PYTHON, "SCRAM-SHA-256")
    with_login = options(CONFLUENT, "SCRAM-SHA-512")
    admin = confluent.AdminClient({"bootstrap.servers": server.kafka, **with_login})
    made = confluent.UserScramCredentialUpsertion(
        "ann", confluent.ScramCredentialInfo(confluent.ScramMechanism.SCRAM_SHA_256, 8192),
        b"secret")
    for future in admin.alter_user_scram_credentials([made]).values():
        future.result(60)
    ann = options(KAFKA_PYTHON, "SCRAM-SHA-256", "ann", "secret")
    other = kafka.KafkaAdminClient(bootstrap_servers=server.kafka, **ann)
    try:
        seen = other.describe_user_scram_credentials()
        assert [row["iterations"] for row in seen["ann"]["credential_infos"]] == [8192]
        assert len(seen["bob"]["credential_infos"]) == 2
    finally:
        other.close()
    remover = kafka.KafkaAdminClient(bootstrap_servers=server.kafka, **login)
    try:
        removed = [UserScramCredentialDeletion("ann", "SCRAM-SHA-256")]
        assert remover.alter_user_scram_credentials(removed) == {"ann": None}
        assert "unknown user" in remover.alter_user_scram_credentials(removed)["ann"]
    finally:
        remover.close()
    result = KCAT.run(server, "-L", "-m", 10, status=None, *for_kcat(
        options(KCAT, "SCRAM-SHA-256", "ann", "secret")))
    assert result.returncode != 0


def test_logins_over_tls(binary, tmp_path):
    authority = Authority(tmp_path / "certificates")
    certificate, key = authority.issue("server")
    server = requiring_logins(binary, tmp_path / "server", tls__cert=certificate, tls__key=key)
    try:
        for mechanism in MECHANISMS:
            settings = {**options(CONFLUENT, mechanism, protocol="SASL_SSL"),
                        "ssl.ca.location": str(authority.certificate)}
            CONFLUENT.write(server, mechanism, RECORDS, **settings)
            assert len(CONFLUENT.read(server, mechanism, 0, **settings)) == 2
    finally:
        server.kill()


def test_logins_that_end_are_renewed(binary, tmp_path):
    """librdkafka 2.16 logs in again over the same connection, aiokafka over a new one."""
    server = requiring_logins(binary, tmp_path / "server", kafka__sasl__session="5s")
    late = "from an unauthenticated client"
    try:
        for client, is_cut_off in ((CONFLUENT, False), (AIOKAFKA, True)):
            settings = options(client, "SCRAM-SHA-256")
            client.write(server, client.name, RECORDS, **settings)
            slow = write_slowly(client, server, settings)
            assert slow == list(range(2, 11)), client.name
            assert (late in server.log()) == is_cut_off, client.name
    finally:
        server.kill()


def write_slowly(client, server, settings):
    """The offsets of nine records that one producer writes, one each 1.5 seconds."""
    if client is CONFLUENT:
        offsets = []
        producer = confluent_kafka.Producer({"bootstrap.servers": server.kafka, **settings})
        for _ in range(9):
            producer.produce(client.name, b"slow", partition=0,
                             on_delivery=lambda error, message: offsets.append(
                                 error or message.offset()))
            assert producer.flush(60) == 0
            time.sleep(1.5)
        return offsets

    async def run():
        producer = aiokafka.AIOKafkaProducer(bootstrap_servers=server.kafka, **settings)
        await producer.start()
        try:
            offsets = []
            for _ in range(9):
                offsets.append((await producer.send_and_wait(
                    client.name, b"slow", partition=0)).offset)
                await asyncio.sleep(1.5)
            return offsets
        finally:
            await producer.stop()

    return asyncio.run(run())
