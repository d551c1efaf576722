# SPDX-License-Identifier: Apache-2.0
"""Sources that demand a login, grant few rights, or respond wrongly."""

import contextlib
import random
import shlex
import socket
import socketserver
import struct
import subprocess
import threading

import pytest
from confluent_kafka.admin import (
    AclBinding, AclBindingFilter, AclOperation, AclPermissionType, ResourcePatternType,
    ResourceType, ScramCredentialInfo, ScramMechanism, UserScramCredentialUpsertion)

from certificates import Authority
from cluster import SECONDS
from launcher import next_address
from mirrors import (  # noqa: F401
    KAFKA, Cordwood, Source, defining, make_side, source, texts, unused)
from server import eventually
from stores import free_ports
from tiers import metric, wait_for_problem, wait_until_solved
from token_issuer import AUDIENCE, CLIENT, SECRET, TokenIssuer
from token_providers import Auth0

# The user, the certificate and the token have one name, and so the same rules.
USER, PASSWORD = CLIENT, "pass=word, of.shop"
SCRAM = "SCRAM-SHA-256,SCRAM-SHA-512"
# The protocol and the mechanisms of each listener.
LISTENERS = {"scram": ("SASL_PLAINTEXT", f"PLAIN,{SCRAM}"),
             "tls": ("SASL_SSL", f"PLAIN,OAUTHBEARER,{SCRAM}"),
             "mutual": ("SSL", ""), "unnamed": ("SASL_SSL", SCRAM)}
SESSION_SECONDS = 5


def secure_cordwood(side, certificate, key):
    side.set({"tls.cert": certificate, "tls.key": key, "tls.ca": side.authority.certificate,
              "tls.mode": "off", "kafka.sasl.session": f"{SESSION_SECONDS}s",
              **side.issuer.settings(prefix="none")})
    for name, (protocol, mechanisms) in LISTENERS.items():
        side.set({f"listen.kafka.named.{name}.{key}": value for key, value in {
            "address": side.addresses[name], "sasl.mechanisms": mechanisms,
            "tls.mode": "required" if protocol.endswith("SSL") else "off",
            "tls.client_auth": "none" if mechanisms else "required"}.items()})


def secure_kafka(side, certificate, key):
    server, package = side.first, "org.apache.kafka.common.security"
    store = side.authority.folder / "store.pem"
    store.write_text(key.read_text() + certificate.read_text())
    server.options = [f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={side.issuer.url}keys"]
    server.settings |= {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS", "connections.max.reauth.ms": SESSION_SECONDS * 1000,
        "ssl.keystore.type": "PEM", "ssl.keystore.location": store,
        "ssl.truststore.type": "PEM", "ssl.truststore.location": side.authority.certificate,
        "ssl.principal.mapping.rules": "RULE:^CN=(.*)$/$1/",
        "listener.name.mutual.ssl.client.auth": "required",
        "sasl.oauthbearer.jwks.endpoint.url": f"{side.issuer.url}keys",
        "sasl.oauthbearer.expected.audience": AUDIENCE,
        "listener.name.tls.oauthbearer.sasl.server.callback.handler.class":
            f"{package}.oauthbearer.OAuthBearerValidatorCallbackHandler"}
    modules = {"PLAIN": f'plain.PlainLoginModule required user_{USER}="{PASSWORD}"',
               "OAUTHBEARER": "oauthbearer.OAuthBearerLoginModule required"}
    for name, (protocol, mechanisms) in LISTENERS.items():
        server.settings["listeners"] += f",{name.upper()}://{side.addresses[name]}"
        server.settings["listener.security.protocol.map"] += f",{name.upper()}:{protocol}"
        for mechanism in filter(None, mechanisms.split(",")):
            module = modules.get(mechanism, "scram.ScramLoginModule required")
            prefix = f"listener.name.{name}"
            server.settings |= {
                f"{prefix}.sasl.enabled.mechanisms": mechanisms,
                f"{prefix}.{mechanism.lower()}.sasl.jaas.config": f"{package}.{module};"}


def rule(kind, name, operation, pattern="LITERAL", permission="ALLOW", user=USER, host="*"):
    return AclBinding(kind, name, pattern, f"User:{user}", host, operation, permission)


def rules_of(side):
    everything = AclBindingFilter(ResourceType.ANY, None, ResourcePatternType.ANY, None, None,
                                  AclOperation.ANY, AclPermissionType.ANY)
    return set(side.operator.describe_acls(everything).result(SECONDS))


def grant(side, *rules):
    side.wait(side.operator.create_acls(list(rules)))
    eventually(lambda: rules_of(side) >= set(rules))


@pytest.fixture(scope="module")
def secured(binary, tmp_path_factory):
    """A source on whose usual port everything is allowed.

    On the others, a user may read the topics and groups `orders*`. The certificate is valid for
    127.0.0.1, but neither for localhost nor for the address of the listener `unnamed`."""
    directory = tmp_path_factory.mktemp("secured")
    side = Source(binary, directory)
    side.authority = Authority(directory / "ca")
    side.addresses = {name: f"127.0.0.1:{port}" for name, port in zip(LISTENERS, free_ports(3))}
    side.addresses["unnamed"] = f"{next_address()}:9094"
    with TokenIssuer() as side.issuer:
        (secure_kafka if KAFKA else secure_cordwood)(
            side, *side.authority.issue("server", host="source.invalid"))
        with side:
            if KAFKA:
                for mechanism in (ScramMechanism.SCRAM_SHA_256, ScramMechanism.SCRAM_SHA_512):
                    side.wait(side.operator.alter_user_scram_credentials([
                        UserScramCredentialUpsertion(
                            USER, ScramCredentialInfo(mechanism, 4096), PASSWORD.encode())]))
            else:
                side.run("user", "add", USER, text=PASSWORD)
                side.run("acl", "allow", "ANONYMOUS", "all", "--cluster", "--topic", "*",
                         "--group", "*")
                side.run("acl", "mode", "enforce")
            grant(side, rule("TOPIC", "orders", "READ", "PREFIXED"),
                  rule("TOPIC", "orders", "DESCRIBE_CONFIGS", "PREFIXED"),
                  rule("GROUP", "orders", "DESCRIBE", "PREFIXED"))
            yield side


def login(secured, folder, listener="tls", mechanism="SCRAM-SHA-512", password=None):
    """The settings of the source `old`."""
    settings = {} if listener == "scram" else {
        "tls.enabled": "true", "tls.ca": secured.authority.certificate}
    if listener == "mutual":
        settings["tls.cert"], settings["tls.key"] = secured.authority.issue(USER)
    else:
        file = folder / unused("password")
        file.touch(0o600)
        file.write_text(f"{password or (SECRET if mechanism == 'OAUTHBEARER' else PASSWORD)}\n")
        settings |= {"sasl.mechanism": mechanism, "sasl.user": USER, "sasl.password_file": file}
    if mechanism == "OAUTHBEARER":
        settings["oauth.issuer"] = secured.issuer.url
    return defining(secured.addresses[listener], settings=settings)


def check_copying(source, target, topic):
    source.write(topic, texts(3))
    target.check(source, topic)


@pytest.mark.parametrize("listener, mechanism", [
    ("scram", "SCRAM-SHA-256"), ("tls", "SCRAM-SHA-512"), ("tls", "PLAIN"), ("tls", "OAUTHBEARER"),
    ("mutual", None)])
def test_a_login_with_the_least_rights(secured, make_side, tmp_path, listener, mechanism):
    target = make_side(Cordwood, 1, login(secured, tmp_path, listener, mechanism))
    topic = secured.topic()
    assert target.add(topic, topic)["missing_rights"] == []
    check_copying(secured, target, topic)
    secured.commit(topic, topic, 2)
    target.wait_for_offset(topic, topic, 2)
    # A planned promotion outlasts a session.
    target.run("mirror", "promote", topic)
    assert target.write(topic, ["local"]) == [3] and target.status()["failures"] == []
    assert PASSWORD not in target.log() and SECRET not in target.log()
    assert not secured.issuer.leaks(target.log())


def test_the_insecure_flag_allows_plain_without_tls(secured, make_side, tmp_path):
    settings = login(secured, tmp_path, "scram", "PLAIN")
    target = make_side(Cordwood, 1, settings | {"insecure_allow_plaintext": "true"})
    topic = secured.topic()
    target.add(topic)
    check_copying(secured, target, topic)


def test_a_token_file_is_read_at_each_login(secured, make_side, tmp_path):
    file, topic = tmp_path / "token", secured.topic()
    file.write_text(secured.issuer.token(USER, aud="another"))
    target = make_side(Cordwood, 1, defining(secured.addresses["tls"], settings={
        "tls.ca": secured.authority.certificate, "sasl.mechanism": "OAUTHBEARER",
        "oauth.token_file": file, "sasl.extensions": "logicalCluster=lkc-1, identityPoolId=p-1"}))
    assert "token" in target.refusal("mirror", "add", "old", "--topics", topic)
    file.write_text(secured.issuer.token(USER) + "\n")
    target.add(topic)
    check_copying(secured, target, topic)
    assert not secured.issuer.leaks(target.log())


def test_auth0_gets_the_audience(make_side, tmp_path):
    secret, address = tmp_path / "secret", f"127.0.0.1:{free_ports(1)[0]}"
    secret.touch(0o600)
    secret.write_text(SECRET)
    with Auth0() as issuer:
        source = make_side(Cordwood, 1, issuer.settings(audiences=Auth0.API) | {
            "listen.kafka.named.tokens.address": address,
            "listen.kafka.named.tokens.sasl.mechanisms": "OAUTHBEARER"})
        target = make_side(Cordwood, 1, {"insecure_allow_plaintext": "true"} | defining(
            address, settings={
                "sasl.mechanism": "OAUTHBEARER", "sasl.user": CLIENT, "sasl.password_file": secret,
                "oauth.issuer": issuer.url, "oauth.audience": Auth0.API}))
        topic = source.topic()
        target.add(topic)
        check_copying(source, target, topic)


@pytest.mark.parametrize("mistake, words", [
    ("password", ["password"]), ("secret", ["invalid_client"]),
    ("host", ["localhost", "certificate"]), ("address", ["certificate"]),
    ("authority", ["certificate"])], ids=["password", "secret", "host", "address", "authority"])
def test_a_wrong_login_is_named_while_another_source_continues(
        secured, source, make_side, tmp_path, mistake, words):
    mechanism = "OAUTHBEARER" if mistake == "secret" else "SCRAM-SHA-512"
    right = login(secured, tmp_path, mechanism=mechanism)
    wrong = {
        "host": {"mirror.sources.old.bootstrap":
                 secured.addresses["tls"].replace("127.0.0.1", "localhost")},
        "address": {"mirror.sources.old.bootstrap": secured.addresses["unnamed"]},
        "authority": {"mirror.sources.old.tls.ca": Authority(tmp_path / "other").certificate},
    }.get(mistake) or login(secured, tmp_path, mechanism=mechanism, password="mistaken")
    target = make_side(Cordwood, 1, right | defining(source.kafka, "sound"))
    topic, other = secured.topic(), source.topic()
    target.add(topic)
    target.add(other, name="sound")
    target.set(wrong)
    target.restart()

    def names_it(text):
        return all(word in text for word in words) and "mistaken" not in text
    target.wait_for(topic, lambda row: row["state"] == "retrying" and names_it(row["reason"]))
    wait_for_problem(target.first, "mirror-failure", words[0])
    assert names_it(target.refusal("mirror", "add", "old", "--topics", topic, "--dry-run"))
    check_copying(source, target, other)
    assert target.status("sound")["failures"] == []

    target.set(right)
    target.restart()
    check_copying(secured, target, topic)
    wait_until_solved(target.first, "mirror-failure")


def test_a_dry_run_names_the_missing_rights(secured, make_side, tmp_path):
    target = make_side(Cordwood, 1, login(secured, tmp_path))
    hidden, unreadable, opaque = (secured.topic(name=unused("private")) for _ in range(3))
    grant(secured, rule("TOPIC", unreadable, "DESCRIBE"), rule("TOPIC", opaque, "READ"),
          rule("TOPIC", unreadable, "DESCRIBE_CONFIGS"))
    plan = target.json(
        "mirror", "add", "old", "--topics", f"{hidden},{unreadable},{opaque}", "--dry-run")
    assert sorted(plan["missing_rights"]) == [
        f"the source does not grant DescribeConfigs on topic {opaque}",
        f"the source does not grant Read on topic {unreadable}"]
    assert any(hidden in warning for warning in plan["warnings"])
    assert "Describe" in target.refusal("mirror", "rules", "old")

    target.add(unreadable)
    target.wait_for(unreadable, lambda row: "does not grant Read" in row["reason"])
    grant(secured, rule("TOPIC", unreadable, "READ"))
    check_copying(secured, target, unreadable)


def test_the_printed_commands_create_the_rules_of_the_source(secured, make_side):
    target = make_side(Cordwood, 1, defining(secured.kafka))
    grant(secured, rule("TOPIC", "orders-secret", "WRITE", permission="DENY", host="127.0.0.9"),
          rule("GROUP", "it's a group; really", "READ", user="CN=Ann Lee,O=Shop"),
          rule("TRANSACTIONAL_ID", "billing-", "WRITE", "PREFIXED", user="*"),
          rule("BROKER", "kafka-cluster", "IDEMPOTENT_WRITE"),
          rule("BROKER", "kafka-cluster", "ALL", user="ANONYMOUS"))
    found = target.json("mirror", "rules", "old")
    assert found["refused"] == []
    for command in found["commands"]:
        program, *words = shlex.split(command)
        assert program == "cordwood" and command in target.run("mirror", "rules", "old")
        target.run(*words)
    target.run("acl", "mode", "enforce")
    assert rules_of(target) == rules_of(secured)


def test_a_script_without_a_deny_rule_allows_no_more_than_the_source(make_side, tmp_path):
    source, intern = make_side(Cordwood, 1, {"tls.principal": "dn"}), "CN=intern,O=Shop"
    source.run("acl", "deny", intern, "read", "--topic", "salaries")
    source.run("acl", "allow", "*", "read", "--topic", "*", "--group", "*")
    source.run("acl", "mode", "watch")

    def run(script):
        program = f'cordwood() {{ {shlex.quote(str(target.first.binary))} "$@"; }}\n'
        return subprocess.run(["sh", "-c", program + script], capture_output=True, timeout=SECONDS,
                              env=target.first.client_environment()).returncode

    def stored():
        return {(each["effect"], each["resource"]) for each in target.json("acl", "list")}

    target = make_side(Cordwood, 1, defining(source.kafka) | {"tls.principal": "dn"})
    whole = target.run("mirror", "rules", "old")
    target.set({"tls.principal": "name"})
    target.restart()
    assert run(whole) != 0 and stored() == set()

    partial = target.attempt("mirror", "rules", "old")
    assert partial.returncode == 1 and "tls.principal" in partial.stdout
    assert run(partial.stdout) == 1 and stored() == {("ALLOW", "GROUP")}


class Relay(socketserver.ThreadingTCPServer):
    """Stands before a server, and passes each response through `spoil`."""

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), RelayConnection)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.behind, self.spoil, self.sockets = None, None, []
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def mend(self):
        self.spoil = None
        for each in self.sockets:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)

    def close(self):
        self.shutdown()
        self.mend()
        self.server_close()


class RelayConnection(socketserver.BaseRequestHandler):
    def handle(self):
        self.server.sockets.append(self.request)
        with contextlib.suppress(OSError), socket.create_connection(self.server.behind) as behind:
            threading.Thread(target=self.pass_responses, args=(behind,), daemon=True).start()
            try:
                while data := self.request.recv(1 << 16):
                    behind.sendall(data)
            finally:
                behind.shutdown(socket.SHUT_RDWR)

    def pass_responses(self, behind):
        with contextlib.suppress(OSError), behind.makefile("rb") as stream:
            while size := stream.read(4):
                frame = size + stream.read(int.from_bytes(size))
                self.request.sendall((self.server.spoil or bytes)(frame))


SPOILERS = {
    "silence": lambda frame: b"",
    "half": lambda frame: frame[:len(frame) // 2],
    "garbage": lambda frame: frame[:8] + random.Random(len(frame)).randbytes(len(frame) - 8),
    "huge": lambda frame: struct.pack(">i", 2**31 - 1) + frame[4:] + bytes(1 << 20),
    "http": lambda frame: b"HTTP/1.1 400 Bad Request\r\n\r\n",
    "checksum": lambda frame: frame.replace(b"record-1", b"record-X"),
}


@pytest.mark.parametrize("fault", SPOILERS)
def test_a_faulty_source_affects_no_other_topic(source, make_side, fault):
    with contextlib.closing(Relay()) as relay:
        faulty = make_side(Cordwood, 1, {"listen.kafka.advertise": relay.address})
        host, port = faulty.first.settings["listen.kafka.address"].split(":")
        relay.behind = (host, int(port))
        target = make_side(Cordwood, 1, defining(relay.address) | defining(source.kafka, "sound"))
        topic, other, local = faulty.topic(), source.topic(), target.topic()
        target.add(topic)
        target.add(other, name="sound")
        target.wait_for(topic, lambda row: row["source_end"] == 0)

        relay.spoil = SPOILERS[fault]
        faulty.run("produce", topic, text="\n".join(texts(3)))
        eventually(lambda: metric(target.first, "cordwood_mirror_lag_seconds", topic)[0] > 0)
        check_copying(source, target, other)
        assert target.write(local, ["local"]) == [0]
        reason = target.wait_for(topic, "retrying")["reason"]
        assert "wrong checksum" in reason if fault == "checksum" else reason
        check_copying(source, target, other)
        assert "record-X" not in target.read(topic).values()

        relay.mend()
        target.check(faulty, topic)
        target.wait_for(topic, "copying")
