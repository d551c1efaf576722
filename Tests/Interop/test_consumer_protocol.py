# SPDX-License-Identifier: Apache-2.0
"""Groups of the consumer protocol (KIP-848) on three servers, with librdkafka and raw requests."""

import contextlib
import itertools
import random

import confluent_kafka
import pytest
from confluent_kafka import ConsumerGroupState, ConsumerGroupType
from confluent_kafka.admin import (
    AlterConfigOpType, ConfigEntry, ConfigResource, ConfigSource, NewPartitions, ResourceType)

from cluster import SECONDS, cluster  # noqa: F401
from consumer_wire import (
    FENCED_MEMBER_EPOCH, GROUP_ID_NOT_FOUND, ILLEGAL_GENERATION, STALE_MEMBER_EPOCH,
    UNKNOWN_MEMBER_ID, RawGroup, RawMember, group_configs, topic_id)
from kafka_groups import consumed, nobody_shared, settle, start_member
from kafka_wire import NONE, Wire
from server import eventually
from transaction_wire import GROUPS, Transactor, part

PARTITIONS = 6
SESSION, INTERVAL = "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"
numbers = itertools.count()


@pytest.fixture
def name(cluster):
    """The name of a new topic, and of its group."""
    return cluster.create(f"orders-{next(numbers)}", PARTITIONS)


@contextlib.contextmanager
def connected(cluster, name):
    with contextlib.ExitStack() as stack:
        yield RawGroup(name, [stack.enter_context(Wire(server))
                              for server in cluster.servers.values() if server.is_running()])


@pytest.fixture
def group(cluster, name):
    with connected(cluster, name) as group:
        yield group


@pytest.fixture
def start(cluster, name):
    """Starts members of the group."""
    members = []

    def start(protocol="consumer", assignor="uniform", **options):
        members.append(start_member(
            cluster, "confluent", name, name, protocol=protocol, assignor=assignor, session=45_000,
            **options))
        return members[-1]

    yield start
    for member in members:
        member.kill()


def describe(cluster, name):
    with connected(cluster, name) as group:
        return group.describe()


def partitions(group):
    """The partitions of the group's topic, once all servers know it."""
    [topic] = {topic_id(wire, group.name) for wire in group.wires}
    return {(topic, number) for number in range(PARTITIONS)}


def produce(cluster, topic):
    """Writes new values to each partition, and returns them."""
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": cluster.kafka, "enable.idempotence": True})
    values = [str(next(numbers)) for _ in range(2 * PARTITIONS)]
    for place, value in enumerate(values):
        producer.produce(topic, value, partition=place % PARTITIONS)
    assert producer.flush(SECONDS) == 0
    return set(values)


def wait_for_values(members, values):
    eventually(lambda: values <= set(consumed(members)), 2 * SECONDS, "all records")


@contextlib.contextmanager
def coordinator_down(cluster, name):
    server = cluster.servers[cluster.leader(GROUPS, part(name))]
    server.kill()
    try:
        yield
    finally:
        server.start()
        cluster.wait_until_in_sync(GROUPS)


def test_partitions_have_one_owner_through_joins_and_a_failover(cluster, name, start):
    members = [start(), start()]
    settle(members, PARTITIONS)
    values = produce(cluster, name)
    wait_for_values(members, values)
    revocations = [member.of("revoked", "lost") for member in members]
    with coordinator_down(cluster, name):
        values |= produce(cluster, name)
        wait_for_values(members, values)
        assert [member.of("revoked", "lost") for member in members] == revocations
        kept = [member.partitions() for member in members]
        members.append(start())
        settle(members, PARTITIONS)
    assert all(member.partitions() < before for member, before in zip(members, kept))
    members[0].leave()
    settle(members[1:], PARTITIONS)
    wait_for_values(members, produce(cluster, name))
    assert nobody_shared(members)


def test_an_admin_client_sees_both_types_of_groups(cluster, name, start):
    admin = cluster.admin()

    def wait_for(kind, other):
        def stable():
            future = admin.describe_consumer_groups([name])[name]
            found = None if future.exception(SECONDS) else future.result()
            return found and found.state == ConsumerGroupState.STABLE and found

        def is_listed(kind):
            listing = admin.list_consumer_groups(types={kind}).result(SECONDS)
            return (name, kind) in [(row.group_id, row.type) for row in listing.valid]

        found = eventually(stable, SECONDS, "a stable group")
        assert (found.type, found.partition_assignor) == (kind, "range")
        assert len(found.members[0].assignment.topic_partitions) == PARTITIONS
        eventually(lambda: is_listed(kind), SECONDS, "the group in the list")
        assert not is_listed(other)
        return found

    classic = start("classic", "range")
    settle([classic], PARTITIONS)
    wait_for(ConsumerGroupType.CLASSIC, ConsumerGroupType.CONSUMER)
    assert describe(cluster, name).error_code == GROUP_ID_NOT_FOUND
    classic.leave()
    settle([start(assignor="range")], PARTITIONS)
    found = wait_for(ConsumerGroupType.CONSUMER, ConsumerGroupType.CLASSIC)
    assert len(found.members[0].target_assignment.topic_partitions) == PARTITIONS


def test_lost_and_repeated_heartbeats_give_no_partition_two_owners(group, name):
    chance, everything = random.Random(848), partitions(group)
    members = []

    def step():
        for member in members:
            for _ in range(chance.randrange(3)):
                assert member.send(owned=member.owned).error_code == NONE
            member.beat()
            owned = [place for other in members for place in other.owned]
            assert len(owned) == len(set(owned))
        return all(len(member.owned) == PARTITIONS // len(members) for member in members)

    for member in "abc":
        members.append(RawMember(group, member).join(topics=[name]))
        eventually(step, SECONDS, "an even assignment")
    late = members[0].send(epoch=1, owned=everything)
    assert late.error_code == FENCED_MEMBER_EPOCH


def test_a_member_that_never_revokes_is_removed(group, name, start):
    stuck = RawMember(group, "stuck").join(topics=[name], timeout=1000)
    stuck.wait_for(partitions(group))
    other = start()

    def is_removed():
        taken = other.partitions()
        answer = stuck.send(owned=stuck.owned)
        if answer.error_code == NONE:
            assert not taken
            stuck.epoch = answer.epoch
        return answer.error_code

    assert eventually(is_removed, SECONDS, "the removal") == UNKNOWN_MEMBER_ID
    assert stuck.commit(name, 0, stuck.epoch) == UNKNOWN_MEMBER_ID
    fetched = stuck.fetch_offsets(stuck.epoch, name)
    assert (fetched.error_code, fetched.topics) == (UNKNOWN_MEMBER_ID, [])
    settle([other], PARTITIONS)


def test_an_older_epoch_commits_only_the_partitions_that_the_member_kept(group, name):
    first = RawMember(group, "first").join(topics=[name])
    first.wait_for(partitions(group))
    old = first.epoch
    second = RawMember(group, "second").join(topics=[name])
    eventually(lambda: first.beat() and second.beat() and second.owned, SECONDS, "the handover")
    kept, lost = min(first.owned)[1], min(second.owned)[1]
    assert first.commit(name, kept, old) == NONE
    assert first.commit(name, lost, old) == STALE_MEMBER_EPOCH
    assert first.fetch_offsets(first.epoch + 9).error_code == STALE_MEMBER_EPOCH

    producer = Transactor(None, name, is_v2=True)

    def initialize(wire):
        producer.wire = wire
        return producer.initialize() == NONE

    def commit(partition):
        request = producer.offset_request(name, name, 7, 5, generation=old, member=first.name)
        request.topics[0].partitions[0].partition_index = partition
        return group.ask(lambda wire: wire.ask(request).topics[0].partitions[0]).error_code

    def offsets():
        return {row.partition_index: row.committed_offset
                for row in first.fetch_offsets(first.epoch).topics[0].partitions}

    eventually(lambda: any(map(initialize, group.wires)), SECONDS, "a producer id")
    assert (commit(kept), commit(lost)) == (NONE, ILLEGAL_GENERATION)
    end = producer.end_request(True)
    eventually(lambda: group.ask(lambda wire: wire.ask(end)).error_code == NONE,
               SECONDS, "the commit")
    eventually(lambda: offsets() == {kept: 7}, SECONDS, "the transaction's offset")


def test_a_static_member_restarts_in_place_and_its_twin_is_rejected(cluster, name, start):
    static, other = start(instance="pod-0"), start()
    settle([static, other], PARTITIONS)
    owned, changes = static.partitions(), other.of("revoked", "lost")
    epoch = describe(cluster, name).epoch

    twin = start(instance="pod-0")
    # librdkafka reports UNRELEASED_INSTANCE_ID only in the text of a fatal error.
    eventually(lambda: "still used by another member" in twin.text(), SECONDS, "the rejection")
    twin.kill()
    static.leave()
    successor = start(instance="pod-0")
    settle([successor, other], PARTITIONS)
    assert (successor.partitions(), other.of("revoked", "lost")) == (owned, changes)
    assert describe(cluster, name).epoch == epoch
    assert nobody_shared([static, other, twin, successor])


@pytest.mark.parametrize("assignor", ["range", "cooperative-sticky"])
def test_a_live_group_rolls_to_the_consumer_protocol_and_back(cluster, name, start, assignor):
    members = []
    # From the second rebalance on, librdkafka's sticky assignments have user data.
    for _ in range(2):
        members.append(start("classic", assignor))
        settle(members, PARTITIONS)
    values = produce(cluster, name)

    def member_types():
        return sorted(member.type for member in describe(cluster, name).members)

    members.append(start())
    # The group is converted, and its partitions have yet to move.
    eventually(lambda: 1 in member_types(), SECONDS, "the conversion")
    with coordinator_down(cluster, name):
        values |= produce(cluster, name)
        settle(members, PARTITIONS)
    members[0].leave()
    for protocol, types in (("consumer", [1, 1]), ("classic", [0, 1]), ("classic", [0, 0])):
        members[-2].leave()
        members.append(start(protocol, assignor if protocol == "classic" else "uniform"))
        values |= produce(cluster, name)
        settle(members[-2:], PARTITIONS)
        assert member_types() == types
    wait_for_values(members, values)
    assert nobody_shared(members)


def test_a_pattern_follows_created_grown_and_recreated_topics(cluster):
    admin = cluster.admin()
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": cluster.kafka, "group.id": "pattern", "group.protocol": "consumer",
        "enable.auto.commit": False, "topic.metadata.refresh.interval.ms": 1000})

    def wait_for(*expected):
        def is_assigned():
            consumer.poll(0.05)
            return {(row.topic, row.partition) for row in consumer.assignment()} == set(expected)

        eventually(is_assigned, SECONDS, f"the assignment {expected}")

    with contextlib.closing(consumer):
        consumer.subscribe(["^eu-[0-9]+"])
        for topic in ("eu-1-retry", "eu-1", "eu-2"):
            cluster.create(topic)
        wait_for(("eu-1", 0), ("eu-2", 0))
        admin.create_partitions([NewPartitions("eu-1", 2)])["eu-1"].result(SECONDS)
        wait_for(("eu-1", 0), ("eu-1", 1), ("eu-2", 0))
        admin.delete_topics(["eu-2"])["eu-2"].result(SECONDS)
        wait_for(("eu-1", 0), ("eu-1", 1))
        cluster.create("eu-2")
        wait_for(("eu-1", 0), ("eu-1", 1), ("eu-2", 0))


def test_group_settings_act_at_every_server_and_after_a_restart(cluster, name):
    def configure(setting, value):
        admin = cluster.admin()
        resource = ConfigResource(ResourceType.GROUP, name, incremental_configs=[
            ConfigEntry(setting, value, incremental_operation=AlterConfigOpType.SET)])
        admin.incremental_alter_configs([resource])[resource].result(SECONDS)
        return admin, resource

    admin, resource = configure(INTERVAL, "700")
    eventually(lambda: admin.describe_configs([resource])[resource].result(SECONDS)[INTERVAL].source
               == ConfigSource.GROUP_CONFIG.value, SECONDS, "the setting")
    with coordinator_down(cluster, name), connected(cluster, name) as group:
        member = RawMember(group, "member").join(topics=[name])
        eventually(lambda: member.beat().interval == 700, SECONDS, "the interval")
    configure(SESSION, "1500")
    with connected(cluster, name) as group:
        wires = group.wires
        _, defaults = group_configs(wires[0], "unconfigured")
        expected = (NONE, {**defaults, INTERVAL: "700", SESSION: "1500"})
        eventually(lambda: all(group_configs(wire, name) == expected for wire in wires),
                   SECONDS, "the settings at all servers")
        # The session may have expired during the restart, so the member joins again.
        member = RawMember(group, "member")
        eventually(lambda: member.send(timeout=1000, topics=[name], owned=[]).interval == 500,
                   SECONDS, "an interval of a third of the session")
        eventually(lambda: group.describe().state == "Empty", SECONDS, "the expiry")
