# SPDX-License-Identifier: Apache-2.0
"""Real clients and the command line, with tokens that last five seconds."""

import os
import time

import confluent_kafka
import kafka
import pytest
from kafka.net.sasl.oauth import AbstractTokenProvider

from clients import SECONDS
from logins import Proof
from server import eventually
from token_issuer import CLIENT, SECRET, TokenIssuer, public_key
from token_site import describe, token_site

# The soak runs the transactions for a minute.
TRANSACTION_SECONDS = int(os.environ.get("TOKEN_SECONDS", 12))
DENIED_STATUS = 4


@pytest.fixture(scope="module")
def site(binary, tmp_path_factory):
    directory, issuer = tmp_path_factory.mktemp("clients"), TokenIssuer(lifetime=5)
    with token_site(binary, directory, {"log.level": "info"}, count=2, issuer=issuer) as site:
        yield site


def librdkafka(site):
    return {
        "bootstrap.servers": site.first.kafka,
        "security.protocol": "sasl_plaintext",
        "sasl.mechanism": "OAUTHBEARER",
    }


def log_in_as_client(site, home, *options, secret=SECRET, **more):
    (home / "secret").write_text(secret + "\r\n")
    client = ("--client-id", CLIENT, "--client-secret-file", home / "secret")
    return site.command(home, "login", "--issuer", site.issuer.url, *client, *options, **more)


def test_librdkafka_runs_transactions_across_expiries(site):
    site.run("topic", "create", "ledger")
    errors = []
    methods = {
        "oidc": {
            "sasl.oauthbearer.method": "oidc",
            "sasl.oauthbearer.token.endpoint.url": site.issuer.url + "token",
            "sasl.oauthbearer.client.id": CLIENT,
            "sasl.oauthbearer.client.secret": SECRET,
            "sasl.oauthbearer.extensions": "logicalCluster=ignored",
        },
        "callback": {"oauth_cb": lambda _: (site.issuer.token(), time.time() + 4)},
    }
    producers = [
        confluent_kafka.Producer(
            librdkafka(site) | method | {"transactional.id": name, "error_cb": errors.append}
        )
        for name, method in methods.items()
    ]
    for producer in producers:
        producer.init_transactions(SECONDS)
    count, end = 0, time.monotonic() + TRANSACTION_SECONDS
    while time.monotonic() < end:
        for producer in producers:
            producer.begin_transaction()
            producer.produce("ledger", str(count))
            producer.commit_transaction(SECONDS)
            producer.poll(0.1)
            count += 1
    assert errors == []
    assert site.run("consume", "ledger").split() == [str(number) for number in range(count)]


def test_librdkafka_reports_a_refusal(site):
    errors, token = [], site.issuer.token(lifetime=-100)
    callbacks = {"oauth_cb": lambda _: (token, time.time() + 600), "error_cb": errors.append}
    producer = confluent_kafka.Producer(librdkafka(site) | callbacks)
    eventually(lambda: producer.poll(0.1) and "the token has expired" in str(errors))


def test_kafka_python_logs_in(site):
    class Provider(AbstractTokenProvider):
        def token(self):
            return site.issuer.token()

    consumer = kafka.KafkaConsumer(
        "orders",
        bootstrap_servers=site.first.kafka,
        security_protocol="SASL_PLAINTEXT",
        sasl_mechanism="OAUTHBEARER",
        sasl_oauth_token_provider=Provider(),
        auto_offset_reset="earliest",
        consumer_timeout_ms=SECONDS * 1000,
    )
    assert next(consumer).value == b"one"
    consumer.close()


def test_sessions_end_with_their_token(site):
    proof = Proof(token=site.issuer.token(lifetime=2))
    streams = [site.consume(server, proof, follow=True) for server in site.servers]
    tail, events = site.request(site.first, "/api/v1/topics/orders/tail", proof)
    with site.kafka(site.first, proof) as connection, pytest.raises(ConnectionResetError):
        eventually(lambda: time.sleep(0.2) or not describe(connection))
    for stream in streams:
        assert next(stream).records
        assert stream.code().name == "UNAVAILABLE" and "new token" in stream.details()
    assert b"new token" in events.read()
    tail.close()


def test_commands_continue_across_expiries_without_loss_or_duplicates(site, tmp_path):
    """A topic with one replica has no producer ids. One of the two servers forwards the calls."""
    site.run("topic", "create", "long", "--replicas", "1")
    producers = []
    for server in site.servers:
        log_in_as_client(site, tmp_path, at=server)
        producers.append(site.launch(tmp_path, "produce", "long", at=server))
    count = 1500
    consumer = site.launch(tmp_path, "consume", "long", "--follow", "-n", 2 * count)
    for number in range(count):
        for side, producer in enumerate(producers):
            print(2 * number + side, file=producer.stdin, flush=True)
        time.sleep(0.007)
    for producer in producers:
        assert "warning" not in site.finish(producer)
    stored = site.run("consume", "long").split()
    assert sorted(map(int, stored)) == list(range(2 * count))
    assert site.finish(consumer).split() == stored


def test_a_command_reads_its_token_file_again(site, tmp_path):
    issuer, file = site.issuer, tmp_path / "token"
    site.run("topic", "create", "quiet")
    file.write_text(f"Bearer {issuer.token()}\r\n", encoding="utf-16")
    site.run("produce", "quiet", text="before\n")
    options = ("--follow", "-n", 2, "--auth-token-file", file)
    consumer = site.launch(tmp_path, "consume", "quiet", *options)
    assert consumer.stdout.readline() == "before\n"
    (tmp_path / "next").write_text(issuer.token("renewed", lifetime=3600))
    (tmp_path / "next").replace(file)
    eventually(lambda: time.sleep(1) or "corp/renewed" in site.run("clients"))
    site.run("produce", "quiet", text="after\n")
    assert site.finish(consumer) == "after\n"
    assert site.command(tmp_path, "consume", "orders", CORDWOOD_CLIENT_TOKEN=issuer.token())


def test_a_login_outlasts_the_withdrawal_of_its_key(binary, tmp_path):
    with token_site(binary, tmp_path) as site:
        issuer = site.issuer
        log_in_as_client(site, tmp_path)
        assert site.command(tmp_path, "consume", "orders") == "one\n"
        issuer.keys, issuer.signer = [public_key("other")], "other"
        site.outcomes(issuer.token())
        assert site.command(tmp_path, "consume", "orders") == "one\n"
        assert len(issuer.requests["token"]) == 2


def test_a_person_logs_in_by_the_device_flow(site, tmp_path):
    issuer, stored = site.issuer, tmp_path / "cordwood/tokens.json"
    stored.parent.mkdir()
    stored.with_name("client.yaml").write_text(f"auth:\n  issuer: {issuer.url}\n  client_id: cli\n")
    login = site.launch(tmp_path, "login")
    assert "WDJB-MJHT" in login.stdout.readline()
    eventually(lambda: None in issuer.requests["token"], what="the first poll")
    issuer.is_confirmed.set()
    site.finish(login)
    assert stored.stat().st_mode & 0o777 == 0o600

    # The issuer takes each refresh token once.
    first = stored.read_text()
    time.sleep(issuer.lifetime)
    for check in [site.launch(tmp_path, "login", "--check") for _ in range(3)]:
        assert site.finish(check).split()[-4:] == ["user", "corp/ann", "groups", "Group:corp/ops"]
    assert stored.read_text() != first

    def refusal(**options):
        return site.command(tmp_path, "topic", "list", status=DENIED_STATUS, **options)

    assert "authentication required" in refusal(at=site.servers[1])
    stored.write_text(first)
    assert "cannot be renewed" in refusal()
    site.command(tmp_path, "logout")
    assert "authentication required" in refusal() and not issuer.leaks(stored.read_text())


def test_login_check_finds_wrong_settings_before_a_rollout(site, shared, tmp_path):
    def check(status, **values):
        lines = (f"{key}: {value}\n" for key, value in site.issuer.settings(**values).items())
        (tmp_path / "next.yaml").write_text("".join(lines))
        options = ("--check", "--config", tmp_path / "next.yaml")
        return log_in_as_client(site, tmp_path, *options, status=status)

    assert "corp/shop" in check(0) and "no groups in the claim" in check(0)
    assert "auth.issuers.corp.audiences" in check(DENIED_STATUS, audiences="kafka")
    assert "auth.issuers.corp.user_claim" in check(DENIED_STATUS, user_claim="email")
    assert "invalid_client" in log_in_as_client(site, tmp_path, secret="x", status=DENIED_STATUS)
    assert "ignores tokens" in log_in_as_client(
        site, tmp_path, "--check", at=shared, status=DENIED_STATUS
    )
    assert not (tmp_path / "cordwood").exists()
