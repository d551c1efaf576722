# SPDX-License-Identifier: Apache-2.0
"""A stored access rule takes effect or is reported, and `acl check` agrees with real requests."""

import json
import ssl
import subprocess

import confluent_kafka
import pytest
from confluent_kafka.admin import (
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
)

from certificates import CURVE, Authority, request
from kafka_clients import SECONDS
from server import Server, environment, eventually
from test_admin import ANY, call

DENIED = 4  # The exit status of a command that the access rules refuse.
NOT_ENFORCED = "auth.admins is set, but the access rules are not enforced"
KELVIN = "\u212a"  # Canonically equivalent to K.


def run(server, *arguments, variables=None, data=None):
    """Runs a command; over the local socket unless the variables name a server."""
    return subprocess.run(
        [str(server.binary), *arguments], input=data, capture_output=True, text=True,
        timeout=SECONDS, check=False,
        env={**environment({"data_dir": server.data}), **(variables or {})})


def local(server, *arguments, data=None):
    result = run(server, *arguments, data=data)
    assert result.returncode == 0, result.stderr
    return result


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("certificates"))


@pytest.fixture(scope="module")
def server(binary, tmp_path_factory, authority):
    certificate, key = authority.issue("server")
    server = Server(binary, tmp_path_factory.mktemp("rules"), {
        **ANY, "tls.cert": certificate, "tls.key": key, "tls.ca": authority.certificate,
        "auth.admins": "certificate:root, certificate:Kim"}).start()
    try:
        local(server, "acl", "mode", "enforce")
        local(server, "topic", "create", "orders")
        local(server, "acl", "allow", "*", "write", "--topic", "orders")
        yield server
    finally:
        server.kill()


@pytest.fixture
def as_user(server, authority):
    def run_as(user, *arguments, data=None):
        certificate, key = authority.issue(user)
        return run(server, *arguments, data=data, variables={
            "CORDWOOD_SERVER": server.address, "CORDWOOD_CLIENT_CA": str(authority.certificate),
            "CORDWOOD_CLIENT_CERT": str(certificate), "CORDWOOD_CLIENT_KEY": str(key)})
    return run_as


@pytest.fixture
def may_write(as_user):
    def produce(user):
        result = as_user(user, "produce", "orders", data="one\n")
        assert result.returncode in (0, DENIED), result.stderr
        return result.returncode == 0
    return produce


@pytest.fixture
def admin(server, authority):
    certificate, key = authority.issue("root", into="kafka-root")
    return AdminClient({
        "bootstrap.servers": server.kafka, "security.protocol": "ssl",
        "ssl.ca.location": str(authority.certificate),
        "ssl.certificate.location": str(certificate), "ssl.key.location": str(key)})


def binding(principal, name="orders", pattern=ResourcePatternType.LITERAL,
            effect=AclPermissionType.DENY, operation=AclOperation.WRITE):
    return AclBinding(ResourceType.TOPIC, name, pattern, principal, "*", operation, effect)


def create(admin, rule):
    admin.create_acls([rule])[rule].result(SECONDS)


def check(server, *arguments):
    return json.loads(local(server, "acl", "check", *arguments, "-o", "json").stdout)[0]


def test_auth_admins_enforces_the_rules_of_a_new_standalone_server(make_server):
    server = make_server({"listen.peers.address": "none", "auth.admins": "certificate:root"})
    anonymous = {"CORDWOOD_SERVER": server.address}
    for _ in range(2):
        assert local(server, "acl", "mode").stdout == "enforce\n"
        assert run(server, "topic", "create", "open", variables=anonymous).returncode == DENIED
        assert NOT_ENFORCED not in server.log()
        assert server.stop() == 0
        anonymous = {"CORDWOOD_SERVER": server.start().address}
    # The operator's choice outlasts a restart.
    local(server, "acl", "mode", "watch")
    assert server.stop() == 0
    assert local(server.start(), "acl", "mode").stdout == "watch\n"
    assert NOT_ENFORCED in server.log()


@pytest.mark.parametrize("peers", ["none", "127.0.0.1:0"])
def test_an_existing_directory_keeps_its_mode_and_warns(make_server, peers):
    server = make_server({"listen.peers.address": peers})
    local(server, "topic", "create", "orders")
    assert NOT_ENFORCED not in server.log()
    server.kill()
    server.settings["auth.admins"] = "certificate:root"
    assert local(server.start(), "acl", "mode").stdout == "off\n"
    eventually(lambda: NOT_ENFORCED in server.log(), what="the warning")


def test_a_principal_may_be_written_as_in_kafka(server, authority, may_write):
    assert "alice DENY" in local(
        server, "acl", "deny", "User:alice", "write", "--topic", "orders").stderr
    assert not may_write("alice")
    assert not check(server, "User:alice", "write", "--topic", "orders")["allowed"]
    context = ssl.create_default_context(cafile=authority.certificate)
    context.load_cert_chain(*authority.issue("root"))
    query = "principal=User:alice&operation=WRITE&resource_type=TOPIC&name=orders"
    _, _, answer = call(server, f"/api/v1/access/check?{query}", context=context)
    assert (answer["rule"]["principal"], answer["rule"]["effect"]) == ("alice", "DENY")
    local(server, "acl", "remove", "User:alice")
    assert may_write("alice")

    local(server, "quota", "set", "--user", "User:alice", "--write", "1MB")
    quotas = json.loads(local(server, "quota", "list", "-o", "json").stdout)
    assert [quota["user"] for quota in quotas] == ["alice"]
    local(server, "quota", "remove", "--user", "User:alice")


def test_rules_that_are_stored_with_the_prefix_deny_but_do_not_allow(
        server, admin, as_user, may_write):
    # These are the rules that earlier releases stored for `cordwood acl deny User:carol`.
    create(admin, binding("User:User:carol"))
    create(admin, binding("User:User:carol", effect=AclPermissionType.ALLOW,
                          operation=AclOperation.READ))
    assert not may_write("carol")
    assert check(server, "carol", "write", "--topic", "orders")["rule"].startswith("User:carol")
    assert as_user("carol", "consume", "orders", "--from", "start").returncode == DENIED
    assert "warning: ALLOW User:carol READ" in local(server, "acl", "list", "carol").stderr
    local(server, "acl", "deny", "carol", "write", "--topic", "orders")
    local(server, "acl", "remove", "User:carol")
    left = json.loads(local(server, "acl", "list", "carol", "-o", "json").stdout)
    assert [rule["principal"] for rule in left] == ["carol"]


@pytest.mark.parametrize(("rule", "reason"), [
    (binding("User:CN=intern,O=Example"), "tls.principal"),
    (binding("User: dave"), "whitespace"),
    (binding("User:dave", "orders*"), "literally"),
    (binding("User:dave", "*", ResourcePatternType.PREFIXED), "literally"),
    (binding("User:dave", "orders,billing"), "characters other than"),
    (binding("User:dave", "__cordwood_", ResourcePatternType.PREFIXED), "full names"),
], ids=["dn", "space", "literal-star", "prefix-star", "list", "internal"])
def test_a_deny_rule_that_cannot_match_is_rejected(server, admin, rule, reason):
    good = binding("User:erin", "other")
    futures = admin.create_acls([rule, good])
    futures[good].result(SECONDS)
    with pytest.raises(confluent_kafka.KafkaException, match=f"never match.*{reason}"):
        futures[rule].result(SECONDS)
    listed = local(server, "acl", "list").stdout
    assert "dave" not in listed
    assert "intern" not in listed


def test_the_command_line_rejects_it_too(server):
    for principal in ["CN=intern,O=Example", "user:dave", "password:dave", "dave ", '"dave"']:
        result = run(server, "acl", "deny", principal, "write", "--topic", "orders")
        assert result.returncode != 0
        assert "would never match" in result.stderr


def test_a_doubtful_rule_is_stored_with_a_warning(server):
    local(server, "user", "add", "frank", data="secret\n")
    for arguments, reason in [
            (["Frank", "read", "--topic", "orders"], "differs from frank"),
            (["gina", "read", "--topic", "Orders"], "differs from orders"),
            (["team-*", "read", "--topic", "orders"], "not a wildcard"),
            (["root", "read", "--topic", "orders"], "administrator certificate:root"),
            (["hal", "write", "--cluster"], "no request needs WRITE")]:
        assert reason in local(server, "acl", "deny", *arguments).stderr
        assert reason in local(server, "acl", "list").stderr
        assert reason in server.log()
    assert "warning" not in local(server, "acl", "deny", "frank", "read", "--group", "g").stderr
    assert "administrator" in local(server, "acl", "check", "root", "read", "--cluster").stderr


def test_acl_check_agrees_with_requests_of_a_cluster_operator(server, as_user):
    local(server, "acl", "allow", "ops", "all", "--cluster")
    local(server, "acl", "allow", "ops", "describe", "--topic", "*")
    local(server, "acl", "deny", "ops", "create,delete", "--topic", "kept-*")
    for topic, allowed in [("scratch", True), ("kept-a", False)]:
        for operation, command in [
                ("create", ["create", topic]),
                ("delete", ["trim", topic, "--before", "0", "--yes"]),
                ("delete", ["delete", topic, "--yes"])]:
            answer = check(server, "ops", operation, "--topic", topic)
            assert answer["allowed"] == allowed
            assert answer["rule"].startswith("ops ALLOW ALL CLUSTER" if allowed else "ops DENY")
            result = as_user("ops", "topic", *command)
            assert result.returncode == (0 if allowed else DENIED), result.stderr
            if operation == "create" and not allowed:
                local(server, "topic", "create", topic)
    # Everybody may write to orders, which is enough for an idempotent producer.
    assert check(server, "ivan", "idempotent-write", "--cluster")["allowed"]


def test_a_denied_group_is_not_listed_for_a_cluster_monitor(server, as_user):
    for group in ("public", "secret"):
        local(server, "group", "reset", group, "--topic", "orders", "--to", "start", "--yes")
    local(server, "acl", "allow", "monitor", "describe", "--cluster")
    local(server, "acl", "deny", "monitor", "describe", "--group", "secret")
    listed = as_user("monitor", "group", "list").stdout
    assert "public" in listed
    assert "secret" not in listed


def test_names_are_compared_by_bytes(server, admin):
    for name in ("Kate", f"{KELVIN}ate"):
        local(server, "user", "add", name, data="secret\n")
    described = admin.describe_user_scram_credentials().result(SECONDS)
    assert {"Kate", f"{KELVIN}ate"} <= set(described)
    # A combining mark does not hide the prefix before it, nor a prepended mark the star after it.
    create(admin, binding("User:\u0301x"))
    local(server, "acl", "deny", "judy", "read", "--group", "a\u0600*")
    assert check(server, "judy", "read", "--group", "a\u0600b")["rule"].startswith("judy DENY")


def test_a_lookalike_of_an_administrator_is_none(server, authority):
    certificate, key = authority.folder / "kelvin.pem", authority.folder / "kelvin-key.pem"
    request("-x509", "-CA", authority.certificate, "-CAkey", authority.key, *CURVE, "-days", "1",
            "-utf8", "-subj", f"/CN={KELVIN}im", "-keyout", key, "-out", certificate,
            "-addext", "basicConstraints=critical,CA:FALSE")
    for identity, status in [(authority.issue("Kim"), 200), ((certificate, key), 403)]:
        context = ssl.create_default_context(cafile=authority.certificate)
        context.load_cert_chain(*identity)
        assert call(server, "/api/v1/users", context=context)[0] == status
