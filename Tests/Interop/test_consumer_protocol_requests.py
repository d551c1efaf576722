# SPDX-License-Identifier: Apache-2.0
"""The consumer protocol (KIP-848) on one server: validation, access, feature level, metrics."""

import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka.admin import AdminClient, NewTopic
from kafka.protocol.admin import DescribeGroupsRequest

from consumer_wire import (
    INVALID_REGULAR_EXPRESSION, UNKNOWN_MEMBER_ID, UNSUPPORTED_ASSIGNOR, RawGroup, RawMember,
    group_configs, replace_group_configs, topic_id)
from kafka_fixtures import make_topic, server, topic  # noqa: F401
from kafka_groups import settle, start_member
from kafka_wire import NONE, SECONDS, UNSUPPORTED_VERSION, Wire, api_versions
from launcher import new_addresses
from logins import ALICE, SASL, Site
from server import eventually
from transaction_wire import (
    GROUP_AUTHORIZATION_FAILED, INVALID_REQUEST, TOPIC_AUTHORIZATION_FAILED)

INVALID_CONFIG = 40
SESSION, INTERVAL = "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"


@pytest.fixture
def wire(server):
    with Wire(server) as wire:
        yield wire


def join_error(group, name="member", **fields):
    return RawMember(group, name).send(**{"timeout": 1000, "owned": [], **fields}).error_code


def test_invalid_heartbeats_are_rejected(wire, topic):
    group = RawGroup(topic, [wire])
    assert join_error(group) == INVALID_REQUEST
    assert join_error(group, "", topics=[topic]) == INVALID_REQUEST
    assert join_error(group, topics=[topic], timeout=-1) == INVALID_REQUEST
    assert join_error(group, topics=[topic], epoch=-3) == INVALID_REQUEST
    assert join_error(group, topics=[topic], epoch=5) == UNKNOWN_MEMBER_ID
    assert join_error(group, topics=[topic], assignor="sticky") == UNSUPPORTED_ASSIGNOR
    for pattern in ("(", "(?=a)", "(a{1000}){1000}", "(" * 4000 + ")" * 4000, "a" * 9000):
        assert join_error(group, pattern=pattern) == INVALID_REGULAR_EXPRESSION
    # In version 0 the coordinator chooses the id.
    member = RawMember(group, "").join(topics=[topic], version=0)
    assert member.name and [row.id for row in group.describe().members] == [member.name]


def test_a_pattern_does_not_backtrack(server, wire):
    for name in ("a" * 200, "aab"):
        server.command("topic", "create", name)
    member = RawMember(RawGroup("linear", [wire]), "member").join(pattern="(a*)*b")
    member.wait_for({(topic_id(wire, "aab"), 0)})


def test_an_expensive_pattern_does_not_block_other_patterns(make_server):
    server = make_server()
    admin = AdminClient({"bootstrap.servers": server.kafka})
    topics = [NewTopic(f"{number:030}", 1) for number in range(60)]
    for future in admin.create_topics(topics).values():
        future.result(SECONDS)
    with Wire(server, timeout=600) as slow, Wire(server) as fast, ThreadPoolExecutor() as pool:
        # Rejections come from the matcher and need no disk write.
        def probe():
            assert join_error(RawGroup("fast", [fast]), pattern="(") == INVALID_REGULAR_EXPRESSION

        probe()
        idle = server.cpu_seconds()
        joining = pool.submit(join_error, RawGroup("slow", [slow]), pattern="(.*){1000}" * 3)
        eventually(lambda: joining.done() or server.cpu_seconds() > idle + 0.2)
        probe()
        # CPU time, unlike elapsed time, does not depend on the machine's load.
        answered = server.cpu_seconds() - idle
        assert joining.result() == NONE
        assert answered < 0.5 + (server.cpu_seconds() - idle) / 2


def test_the_classic_description_names_the_other_protocol(wire, topic):
    RawMember(RawGroup(topic, [wire]), "member").join(topics=[topic])
    [row] = wire.ask(DescribeGroupsRequest(
        version=6, groups=[topic], include_authorized_operations=False)).groups
    assert "uses the consumer protocol" in row.error_message


def test_group_settings_are_validated_and_replaced(wire):
    _, defaults = group_configs(wire, "tuned")
    for values in ({"color": "1"}, {SESSION: "5"}, {SESSION: "long"}, {INTERVAL: "45000"}):
        assert replace_group_configs(wire, "tuned", values) == INVALID_CONFIG
    assert replace_group_configs(wire, "", {SESSION: "9000"}) == INVALID_REQUEST
    assert replace_group_configs(wire, "tuned", {SESSION: "9000"}, validate_only=True) == NONE
    assert group_configs(wire, "tuned") == (NONE, defaults)
    for values in ({SESSION: "9000"}, {INTERVAL: "200"}, {}):
        assert replace_group_configs(wire, "tuned", values) == NONE
        assert group_configs(wire, "tuned") == (NONE, {**defaults, **values})


def test_metrics_and_descriptions_show_a_pending_handover(server, wire, make_topic):
    name = make_topic(2)
    group = RawGroup(name, [wire])

    def has_gauge(value):
        with urllib.request.urlopen(f"http://{server.admin}/metrics", timeout=SECONDS) as page:
            lines = page.read().decode().splitlines()
        return f'cordwood_group_rebalancing{{group="{name}",type="consumer"}} {value}' in lines

    first, second = (RawMember(group, member).join(topics=[name]) for member in "ab")
    eventually(lambda: second.beat() and group.describe().state == "Reconciling")
    assert [len(row.target) for row in group.describe().members] == [1, 1]
    assert not second.owned and has_gauge(1)
    eventually(lambda: first.beat() and second.beat() and has_gauge(0))


def test_a_member_is_assigned_only_topics_that_it_may_describe(binary, tmp_path):
    with Site(binary, tmp_path, SASL) as site, Wire(site.first) as wire:
        wire.socket.close()
        wire.socket = site.kafka(site.first, ALICE)
        site.run("topic", "create", "secret")
        orders, secret = ((topic_id(wire, name), 0) for name in ("orders", "secret"))
        site.run("acl", "allow", "alice", "read", "--topic", "orders", "--group", "billing")
        site.set_mode("enforce")
        group, foreign = RawGroup("billing", [wire]), RawGroup("foreign", [wire])
        assert join_error(foreign, topics=["orders"]) == GROUP_AUTHORIZATION_FAILED
        assert foreign.describe().error_code == GROUP_AUTHORIZATION_FAILED
        assert join_error(group, topics=["orders", "secret"]) == TOPIC_AUTHORIZATION_FAILED

        member = RawMember(group, "member").join(pattern=".*")
        member.wait_for({orders})
        site.run("acl", "allow", "alice", "describe", "--topic", "secret")
        member.wait_for({orders, secret})
        site.run("acl", "deny", "alice", "describe", "--topic", "secret")
        assert group.describe().error_code == TOPIC_AUTHORIZATION_FAILED
        member.wait_for({orders})
        assert group.describe().members[0].pattern == ".*"

        assert group_configs(wire, "billing") == (GROUP_AUTHORIZATION_FAILED, {})
        assert replace_group_configs(wire, "billing", {}) == GROUP_AUTHORIZATION_FAILED
        site.run("acl", "allow", "alice", "alter-configs", "--group", "billing")
        assert replace_group_configs(wire, "billing", {SESSION: "9000"}) == NONE
        eventually(lambda: f"set {SESSION}=9000" in site.first.log(), what="the audit record")


@pytest.mark.parametrize("has_cluster", [False, True], ids=["standalone", "cluster"])
def test_the_protocol_needs_feature_level_8(make_server, has_cluster):
    def has_feature(wire):
        return "group.version" in [row.name for row in wire.ask(api_versions()).finalized_features]

    def marks():
        return (server.data / "store.id").read_text().split()[2:]

    settings = new_addresses() if has_cluster else {}
    server = make_server({**settings, "cluster.feature_level_max": 7})
    server.command("topic", "create", "orders")
    with Wire(server) as wire:
        group = RawGroup("early", [wire])
        assert join_error(group, topics=["orders"]) == UNSUPPORTED_VERSION
        assert group.describe().error_code == UNSUPPORTED_VERSION
        assert replace_group_configs(wire, "early", {SESSION: "9000"}) == INVALID_CONFIG
        assert not has_feature(wire) and marks() == (["7"] if has_cluster else [])
    assert server.stop() == 0

    server.settings = settings
    with Wire(server.start()) as wire:
        eventually(lambda: has_feature(wire), SECONDS, "the feature level")
    # A standalone server can roll back until the first use, and then needs no more than level 8.
    assert marks() == (["15"] if has_cluster else [])
    member = start_member(server, "confluent", "early", "orders", protocol="consumer")
    try:
        settle([member], 1)
    finally:
        member.kill()
    assert marks() == ["15" if has_cluster else "8"]


def test_members_and_settings_survive_a_crash_and_the_founding_of_a_cluster(make_server):
    server = make_server()
    server.command("topic", "create", "orders")
    with Wire(server) as wire:
        assert replace_group_configs(wire, "kept", {INTERVAL: "700"}) == NONE
        member = RawMember(RawGroup("kept", [wire]), "member").join(pattern="orders|__.*")
        member.wait_for({(topic_id(wire, "orders"), 0)})
    before = (700, member.epoch, member.owned)
    for settings in ({}, new_addresses()):
        server.kill()
        server.settings = settings
        with Wire(server.start()) as wire:
            member.group.wires = [wire]
            assert (member.beat().interval, member.epoch, member.owned) == before
