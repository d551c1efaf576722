# SPDX-License-Identifier: Apache-2.0
"""Access rules for the users and groups of tokens, on three servers."""

import json
import time

import pytest
from confluent_kafka.admin import AclBinding, AclBindingFilter, AdminClient

from clients import SECONDS, access
from logins import PASSWORD, Proof, log_in
from token_site import DENIED, OK, REFUSED, describe, token_site


@pytest.fixture(scope="module")
def site(binary, tmp_path_factory):
    settings = {"auth.admins": "password:alice, token:corp/root", "log.level": "info"}
    with token_site(binary, tmp_path_factory.mktemp("rules"), settings, count=3) as site:
        site.run("acl", "allow", "Group:corp/ops", "read", "--topic", "orders")
        site.run("acl", "deny", "Group:corp/interns", "all", "--topic", "orders")
        site.run("acl", "allow", "corp/bob", "read", "--topic", "orders")
        site.wait_for_all(lambda server: "corp/bob" in site.run("acl", "list", at=server))
        yield site


def test_groups_count_at_every_server(site):
    """Two of the servers forward the call, and the leader asks the rules again."""
    token = site.issuer.token
    many = [f"{number:040}" for number in range(255)]
    for server in site.servers:
        for allowed in (token(groups="ops"), token("bob"), token(groups=[*many, "ops"])):
            assert site.outcomes(allowed, server) == [OK] * 4
        for denied in (token(), token("bob", groups=["ops", "interns"])):
            assert site.outcomes(denied, server) == [DENIED] * 4


def test_a_new_deny_of_a_group_ends_open_streams(site):
    proof = Proof(token=site.issuer.token("bob", groups=["leavers"]))
    streams = [site.consume(server, proof, follow=True) for server in site.servers]
    assert all(next(stream).records for stream in streams)
    site.run("acl", "deny", "Group:corp/leavers", "read", "--topic", "orders")
    assert {stream.code().name for stream in streams} == {"PERMISSION_DENIED"}


def test_reauthentication_changes_the_groups_but_not_the_user(site):
    token = site.issuer.token

    def again(text):
        # A connection may log in once in each second of the server's clock.
        time.sleep(3)
        return log_in(connection, Proof(token=text))

    with site.kafka(site.first, Proof(token=token(groups=["ops"], lifetime=30))) as connection:
        assert describe(connection) == OK
        assert 3_000_000 < again(token()) <= 3_600_000
        assert describe(connection) == DENIED
        with pytest.raises(ConnectionRefusedError, match="invalid token"):
            again(token("bob"))


def test_names_gain_nothing_across_types(site):
    token = site.issuer.token
    assert site.outcomes(token("root")) == [OK] * 4
    for text in (token("alice"), token("Group:corp/ops"), token("ops"), token(groups=["bob"])):
        assert site.outcomes(text) == [DENIED] * 4
    with pytest.raises(AssertionError, match="reserved for tokens"):
        site.add_user("corp/bob")
    with pytest.raises(AssertionError, match="not to a group"):
        site.run("quota", "set", "--user", "Group:corp/ops", "--write", "1MB")
    user = Proof("Group:corp/ops")
    site.add_user(user.user)
    assert site.over_kafka(site.first, user) == DENIED
    site.run("acl", "allow", "User:Group:corp/ops", "read", "--topic", "orders")
    assert site.over_kafka(site.first, user) == OK
    for name in ("Group:corp/ops", "User:Group:corp/ops"):
        listed = json.loads(site.run("acl", "list", name, "-o", "json"))
        assert [rule["principal"] for rule in listed] == [name]
    site.run("acl", "remove", "User:Group:corp/ops")
    assert site.over_kafka(site.first, user) == DENIED
    assert "yes" in site.run("acl", "check", "Group:corp/ops", "read", "--topic", "orders")


def test_kafka_tools_manage_rules_that_outlast_a_restart(site):
    admin = AdminClient(
        {
            "bootstrap.servers": site.first.kafka,
            "security.protocol": "sasl_plaintext",
            "sasl.mechanism": "PLAIN",
            "sasl.username": "alice",
            "sasl.password": PASSWORD,
        }
    )
    fields = ("TOPIC", "ord", "PREFIXED", "Group:corp/sales team", "*", "READ", "ALLOW")
    rule, chosen = AclBinding(*fields), AclBindingFilter(*fields)
    proof, server = Proof(token=site.issuer.token(groups=["sales team"])), site.servers[2]
    admin.create_acls([rule])[rule].result(SECONDS)
    assert admin.describe_acls(chosen).result(SECONDS) == [rule]
    server.stop()
    server.start()
    site.wait_for_all(lambda each: site.over_grpc(each, proof) == OK)
    assert admin.delete_acls([chosen])[chosen].result(SECONDS) == [rule]
    site.wait_for_all(lambda each: site.over_grpc(each, proof) == DENIED)
    caller = site.client(server).access.DescribeCaller(
        access.DescribeCallerRequest(), metadata=proof.metadata
    )
    assert (caller.principal, caller.groups) == ("corp/ann", ["corp/sales team"])


def test_a_rule_that_would_not_act_is_refused(binary, tmp_path):
    settings = {"cluster.feature_level_max": 10, "auth.issuers.corp.groups_claim": ""}
    with token_site(binary, tmp_path, settings) as site:
        for group, reason in (
            ("ops", "as in Group:corp/ops"),
            ("corp/ops", "groups_claim is not set"),
            ("corp/system:serviceaccounts:*", "not a wildcard"),
            ("corp/system:serviceaccounts:shop", "needs feature level 11"),
        ):
            with pytest.raises(AssertionError, match=reason):
                site.run("acl", "deny", f"Group:{group}", "read", "--topic", "orders")


def test_gaps_in_the_rules_get_warnings_until_they_are_closed(binary, tmp_path):
    def restart(settings):
        site.first.stop()
        site.first.settings |= settings
        site.first.start()

    with token_site(binary, tmp_path, {"auth.admins": "password:alice"}) as site:
        token = site.issuer.token
        site.set_mode("enforce")
        site.add_user("staff/bob")
        site.run("acl", "allow", "*", "read", "--topic", "orders")
        site.run("acl", "allow", "staff/bob", "write", "--topic", "orders")
        local = ("--server", f"unix:{site.first.data}/admin/socket")
        rule = ("Group:corp/interns", "all", "--topic", "orders")
        assert "require_groups" in site.command(tmp_path, "acl", "deny", *rule, *local)
        assert "require_groups" in site.command(tmp_path, "acl", "list", *local)
        assert "require_groups" in site.first.log()
        assert site.outcomes(token()) == [OK] * 4

        restart({"auth.issuers.corp.require_groups": "true"})
        assert "warning" not in site.command(tmp_path, "acl", "list", *local)
        assert site.outcomes(token()) == [REFUSED] * 4
        assert site.outcomes(token(groups=[])) == [OK] * 4
        assert site.outcomes(token(groups=["interns"])) == [DENIED] * 4
        assert "staff/bob" not in site.run("cluster", "status")

        for name in ("a", "b"):
            keys = {"url": name, "keys_url": site.issuer.url + "keys", "prefix": "staff/"}
            site.first.settings |= site.issuer.settings(name, **keys)
        restart({})
        assert "auth.issuers.a.prefix and auth.issuers.b.prefix overlap" in site.first.log()
        assert "a password user has this name" in site.command(tmp_path, "acl", "list", *local)
        status = site.run("cluster", "status", "-o", "json")
        assert "shared-prefix" in status and "staff/bob" in status
