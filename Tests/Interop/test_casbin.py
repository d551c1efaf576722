# SPDX-License-Identifier: Apache-2.0
"""Casbin's files decide on a server as Casbin itself would."""

import json
import os
import random
import signal
import subprocess

import casbin
import pytest

from certificates import Authority
from cluster import new_addresses
from server import environment, eventually

MODEL = """
[request_definition]
r = sub, obj, act

[policy_definition]
p = sub, obj, act

[policy_effect]
e = some(where (p.eft == allow))

[matchers]
m = r.sub == p.sub && r.obj == p.obj && r.act == p.act
"""
BOOK = "p, root, *, produce\np, root, *, consume\n"
ACTIONS = {"produce": "write", "consume": "read"}


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("certificates"))


@pytest.fixture
def files(tmp_path):
    (tmp_path / "model.conf").write_text(MODEL)
    (tmp_path / "policy.csv").write_text(BOOK)
    return tmp_path / "model.conf", tmp_path / "policy.csv"


@pytest.fixture
def server(make_server, authority, files):
    certificate, key = authority.issue("server")
    return make_server({
        "tls.cert": certificate, "tls.key": key, "tls.ca": authority.certificate,
        "auth.casbin.model": files[0], "auth.casbin.policy": files[1],
        "auth.admins": "certificate:ops"})


@pytest.fixture
def cordwood(binary, server, authority):
    """Runs a command with the certificate of a user."""
    def run(user, *arguments, data=None):
        certificate, key = authority.issue(user)
        return subprocess.run(
            [str(binary), *arguments], input=data, capture_output=True, text=True, timeout=60,
            env={**os.environ, "CORDWOOD_SERVER": server.address,
                 "CORDWOOD_CLIENT_CA": str(authority.certificate),
                 "CORDWOOD_CLIENT_CERT": str(certificate), "CORDWOOD_CLIENT_KEY": str(key)})
    return run


def test_the_files_of_the_book_let_root_in_and_nobody_else(cordwood):
    assert cordwood("root", "produce", "default", data="one\n").returncode == 0
    assert cordwood("root", "consume", "default", "--from", "start", "-n", "1").stdout == "one\n"
    refused = cordwood("nobody", "produce", "default", data="two\n")
    assert refused.returncode == 4 and "nobody has no" in refused.stderr
    kept = cordwood("ops", "acl", "allow", "nobody", "write", "--topic", "default")
    assert kept.returncode != 0 and "policy.csv" in kept.stderr


def test_random_policies_are_judged_like_casbin_does(server, cordwood, files):
    generator = random.Random(13)
    users, topics = ["ann", "bob"], ["*", "orders", "billing"]
    for _ in range(3):
        lines = {f"p, {generator.choice(users)}, {generator.choice(topics)}, "
                 f"{generator.choice(list(ACTIONS))}\n" for _ in range(5)}
        logged = server.log().count("access rules reloaded")
        files[1].write_text("".join(sorted(lines)))
        server.process.send_signal(signal.SIGHUP)
        eventually(lambda: server.log().count("access rules reloaded") > logged, 60)
        judge = casbin.Enforcer(*map(str, files))
        for user in users:
            for action, operation in ACTIONS.items():
                # The topic of log.v1 is the book's *.
                names = ["default" if topic == "*" else topic for topic in topics]
                options = [part for name in names for part in ("--topic", name)]
                answer = cordwood("ops", "acl", "check", user, operation, *options, "-o", "json")
                allowed = {row["name"]: row["allowed"] for row in json.loads(answer.stdout)}
                assert allowed == {
                    name: judge.enforce(user, topic, action)
                    for name, topic in zip(names, topics)}, (lines, user, action)


def test_the_policy_is_csv_and_ignored_deny_lines_are_reported(server, cordwood, files):
    def reload(model):
        logged = server.log().count("access rules reloaded")
        files[0].write_text(model)
        server.process.send_signal(signal.SIGHUP)
        eventually(lambda: server.log().count("access rules reloaded") > logged, 60)

    users = ["bob", "eve", "Doe, Jane", "ann"]
    policy = "".join(f'p, "{user}", *, produce, allow\n' for user in users)
    policy += 'p, "bob", *, produce, deny\np, User:eve, "*", produce, deny\n'
    policy += 'p,"Doe, Jane",*,"produce","deny"\n'
    files[1].write_text(policy)
    with_effects = MODEL.replace("p = sub, obj, act", "p = sub, obj, act, eft")
    reload(with_effects)
    assert "policy_effect ignores" in server.log()
    reload(with_effects.replace("allow))", "allow)) && !some(where (p.eft == deny))"))
    statuses = [cordwood(user, "produce", "default", data="one\n").returncode for user in users]
    assert statuses == [4, 4, 4, 0]


def test_a_broken_policy_leaves_the_old_one_in_force(server, cordwood, files):
    files[1].write_text(BOOK + "p, root, *, destroy\n")
    server.process.send_signal(signal.SIGHUP)
    eventually(lambda: "line 3 of the policy" in server.log(), 60)
    assert cordwood("root", "produce", "default", data="one\n").returncode == 0


def test_the_status_of_a_cluster_names_the_server_with_other_files(
        binary, make_server, files, tmp_path):
    other = tmp_path / "other.csv"
    other.write_text(BOOK)
    settings = {"auth.casbin.model": files[0], "gossip.profile": "local"}
    first = make_server({
        **settings, **new_addresses(), "node.id": "one", "auth.casbin.policy": files[1]})
    second = make_server({
        **settings, **new_addresses(), "node.id": "two", "auth.casbin.policy": other,
        "gossip.seeds": first.gossip})

    def problems():
        result = subprocess.run(
            [str(binary), "cluster", "status", "-o", "json", "--server",
             f"unix:{first.data}/admin/socket"],
            capture_output=True, text=True, timeout=60, env=environment({}))
        return [problem for problem in json.loads(result.stdout)["problems"]
                if problem["kind"] == "rules-differ"]

    assert problems() == []
    other.write_text("p, root, *, consume\n")
    second.process.send_signal(signal.SIGHUP)
    found = eventually(problems, 60, "that the status names the server")
    assert found[0]["servers"] == [2], found
