# SPDX-License-Identifier: Apache-2.0
"""Each version of each request that is advertised is served, as another's schemas read the answer."""

import itertools

import pytest
from kafka.protocol import admin, consumer
from kafka.protocol import metadata as places
from kafka.protocol import producer, sasl

from kafka_fixtures import make_topic, server, topic  # noqa: F401
from kafka_wire import (
    NONE, Wire, answer_to, api_versions, batch, fetch, fetched, list_offsets, listed, metadata,
    produce, produced)
from transaction_wire import Transactor, describe_producers, marker

names = itertools.count()


def row(kind, nested, **fields):
    """A row of a request, by the name of its type."""
    found = kind
    for name in nested.split("."):
        found = getattr(found, name)
    return found(**fields)


def offset_fetch(version, topic):
    kind = consumer.OffsetFetchRequest
    if version < 8:
        return kind(version=version, group_id="versions", require_stable=False, topics=[
            row(kind, "OffsetFetchRequestTopic", name=topic, partition_indexes=[0])])
    return kind(version=version, require_stable=False, groups=[
        row(kind, "OffsetFetchRequestGroup", group_id="versions", member_id=None, member_epoch=-1,
            topics=[row(kind, "OffsetFetchRequestGroup.OffsetFetchRequestTopics", name=topic,
                        partition_indexes=[0])])])


def offset_commit(version, topic):
    kind = consumer.OffsetCommitRequest
    place = row(kind, "OffsetCommitRequestTopic.OffsetCommitRequestPartition", partition_index=0,
                committed_offset=1, committed_leader_epoch=-1, committed_metadata="")
    return kind(version=version, group_id="versions", generation_id_or_member_epoch=-1,
                member_id="", group_instance_id=None, retention_time_ms=-1,
                topics=[row(kind, "OffsetCommitRequestTopic", name=topic, partitions=[place])])


def join(version, topic):
    kind = consumer.JoinGroupRequest
    return kind(version=version, group_id=f"join-{next(names)}", session_timeout_ms=6000,
                rebalance_timeout_ms=6000, member_id="", group_instance_id=None,
                protocol_type="consumer", reason="a test", protocols=[
                    row(kind, "JoinGroupRequestProtocol", name="range", metadata=b"")])


def leave(version, topic):
    kind = consumer.LeaveGroupRequest
    return kind(version=version, group_id="nobody", member_id="nobody", members=[
        row(kind, "MemberIdentity", member_id="nobody", group_instance_id=None, reason=None)])


def coordinator(version, topic):
    return places.FindCoordinatorRequest(
        version=version, key="versions", key_type=0, coordinator_keys=["versions", "more"])


def describe_configs(version, topic):
    kind = admin.DescribeConfigsRequest
    return kind(version=version, include_synonyms=True, include_documentation=True, resources=[
        row(kind, "DescribeConfigsResource", resource_type=2, resource_name=topic,
            configuration_keys=None)])


def alter_configs(version, topic):
    kind = admin.AlterConfigsRequest
    config = row(kind, "AlterConfigsResource.AlterableConfig", name="retention.ms", value="60000")
    return kind(version=version, validate_only=True, resources=[
        row(kind, "AlterConfigsResource", resource_type=2, resource_name=topic, configs=[config])])


def incremental(version, topic):
    kind = admin.IncrementalAlterConfigsRequest
    config = row(kind, "AlterConfigsResource.AlterableConfig", name="retention.ms",
                 config_operation=0, value="60000")
    return kind(version=version, validate_only=True, resources=[
        row(kind, "AlterConfigsResource", resource_type=2, resource_name=topic, configs=[config])])


def create_topics(version, topic):
    kind = admin.CreateTopicsRequest
    return kind(version=version, timeout_ms=5000, validate_only=False, topics=[
        row(kind, "CreatableTopic", name=f"created-{next(names)}", num_partitions=1,
            replication_factor=1, assignments=[], configs=[])])


def delete_topics(version, topic):
    kind = admin.DeleteTopicsRequest
    return kind(version=version, timeout_ms=5000, topic_names=[topic], topics=[
        row(kind, "DeleteTopicState", name=topic)])


def create_partitions(version, topic):
    kind = admin.CreatePartitionsRequest
    return kind(version=version, timeout_ms=5000, validate_only=False, topics=[
        row(kind, "CreatePartitionsTopic", name=topic, count=3, assignments=None)])


def delete_records(version, topic):
    kind = admin.DeleteRecordsRequest
    return kind(version=version, timeout_ms=5000, topics=[
        row(kind, "DeleteRecordsTopic", name=topic, partitions=[
            row(kind, "DeleteRecordsTopic.DeleteRecordsPartition", partition_index=0, offset=1)])])


def epochs(version, topic):
    kind = consumer.OffsetForLeaderEpochRequest
    return kind(version=version, replica_id=-1, topics=[
        row(kind, "OffsetForLeaderTopic", topic=topic, partitions=[
            row(kind, "OffsetForLeaderTopic.OffsetForLeaderPartition", partition=0,
                current_leader_epoch=-1, leader_epoch=1)])])


def offset_delete(version, topic):
    kind = consumer.OffsetDeleteRequest
    return kind(version=version, group_id="versions", topics=[
        row(kind, "OffsetDeleteRequestTopic", name=topic, partitions=[
            row(kind, "OffsetDeleteRequestTopic.OffsetDeleteRequestPartition",
                partition_index=0)])])


def topic_partitions(version, topic):
    kind = admin.DescribeTopicPartitionsRequest
    return kind(version=version, response_partition_limit=10, cursor=None,
                topics=[row(kind, "TopicRequest", name=topic)])


def elect_leaders(version, topic):
    kind = admin.ElectLeadersRequest
    return kind(version=version, election_type=0, timeout_ms=5000, topic_partitions=[
        row(kind, "TopicPartitions", topic=topic, partitions=[0])])


def reassign(version, topic):
    kind = admin.AlterPartitionReassignmentsRequest
    return kind(version=version, timeout_ms=5000, allow_replication_factor_change=True, topics=[
        row(kind, "ReassignableTopic", name=topic, partitions=[
            row(kind, "ReassignableTopic.ReassignablePartition", partition_index=0,
                replicas=None)])])


def log_dirs(version, topic):
    kind = admin.AlterReplicaLogDirsRequest
    return kind(version=version, dirs=[
        row(kind, "AlterReplicaLogDir", path="/elsewhere", topics=[
            row(kind, "AlterReplicaLogDir.AlterReplicaLogDirTopic", name=topic, partitions=[0])])])


def quorum(version, topic):
    kind = admin.DescribeQuorumRequest
    return kind(version=version, topics=[
        row(kind, "TopicData", topic_name="__cluster_metadata", partitions=[
            row(kind, "TopicData.PartitionData", partition_index=0)])])


def describe_acls(version, topic):
    return admin.DescribeAclsRequest(
        version=version, resource_type_filter=1, resource_name_filter=None, pattern_type_filter=1,
        principal_filter=None, host_filter=None, operation=1, permission_type=1)


def create_acls(version, topic):
    kind = admin.CreateAclsRequest
    return kind(version=version, creations=[
        row(kind, "AclCreation", resource_type=2, resource_name=topic, resource_pattern_type=3,
            principal="User:a", host="*", operation=3, permission_type=3)])


def delete_acls(version, topic):
    kind = admin.DeleteAclsRequest
    return kind(version=version, filters=[
        row(kind, "DeleteAclsFilter", resource_type_filter=2, resource_name_filter=topic,
            pattern_type_filter=3, principal_filter=None, host_filter=None, operation=1,
            permission_type=1)])


# A request of each kind, and the error codes that it may be answered with beside none.
REQUESTS = {
    0: (lambda version, topic: produce(topic, batch([b"x"]), version=version), ()),
    1: (lambda version, topic: fetch(topic, version=version), ()),
    2: (lambda version, topic: list_offsets(topic, -1, version=version), ()),
    3: (lambda version, topic: metadata([topic], version), ()),
    8: (offset_commit, ()),
    9: (offset_fetch, ()),
    10: (coordinator, ()),
    11: (join, (79,)),
    12: (lambda version, topic: consumer.HeartbeatRequest(
        version=version, group_id="nobody", generation_id=1, member_id="nobody",
        group_instance_id=None), (25,)),
    13: (leave, (25,)),
    14: (lambda version, topic: consumer.SyncGroupRequest(
        version=version, group_id="nobody", generation_id=1, member_id="nobody",
        group_instance_id=None, protocol_type="consumer", protocol_name="range",
        assignments=[]), (25,)),
    15: (lambda version, topic: admin.DescribeGroupsRequest(
        version=version, groups=["versions"], include_authorized_operations=True), ()),
    16: (lambda version, topic: admin.ListGroupsRequest(
        version=version, states_filter=[], types_filter=[]), ()),
    17: (lambda version, topic: sasl.SaslHandshakeRequest(version=version, mechanism="PLAIN"),
         (34,)),
    18: (lambda version, topic: api_versions(version), ()),
    19: (create_topics, ()),
    20: (delete_topics, ()),
    21: (delete_records, ()),
    22: (lambda version, topic: producer.InitProducerIdRequest(
        version=version, transactional_id=None, transaction_timeout_ms=1000, producer_id=-1,
        producer_epoch=-1), ()),
    23: (epochs, ()),
    29: (describe_acls, (54,)),
    30: (create_acls, (54,)),
    31: (delete_acls, (54,)),
    32: (describe_configs, ()),
    33: (alter_configs, ()),
    34: (log_dirs, (57,)),
    35: (lambda version, topic: admin.DescribeLogDirsRequest(version=version, topics=None), ()),
    36: (lambda version, topic: sasl.SaslAuthenticateRequest(version=version, auth_bytes=b""),
         (34,)),
    37: (create_partitions, ()),
    42: (lambda version, topic: admin.DeleteGroupsRequest(
        version=version, groups_names=["versions"]), ()),
    43: (elect_leaders, (84,)),
    44: (incremental, ()),
    45: (reassign, (85,)),
    46: (lambda version, topic: admin.ListPartitionReassignmentsRequest(
        version=version, timeout_ms=5000, topics=None), ()),
    47: (offset_delete, ()),
    48: (lambda version, topic: admin.DescribeClientQuotasRequest(
        version=version, components=[], strict=False), ()),
    49: (lambda version, topic: admin.AlterClientQuotasRequest(
        version=version, entries=[], validate_only=False), ()),
    50: (lambda version, topic: admin.DescribeUserScramCredentialsRequest(
        version=version, users=None), ()),
    51: (lambda version, topic: admin.AlterUserScramCredentialsRequest(
        version=version, deletions=[], upsertions=[]), ()),
    55: (quorum, ()),
    60: (lambda version, topic: admin.DescribeClusterRequest(
        version=version, include_cluster_authorized_operations=True, endpoint_type=1,
        include_fenced_brokers=True), ()),
    74: (lambda version, topic: admin.ListConfigResourcesRequest(
        version=version, resource_types=[]), ()),
    75: (topic_partitions, ()),
}

# Requests about a producer whose open transaction has the topic and the group of its own name.
TRANSACTION_REQUESTS = {
    24: lambda version, owner: owner.add_request([(owner.name, 0)], version),
    25: lambda version, owner: producer.AddOffsetsToTxnRequest(
        version=version, group_id=owner.name, **owner.identity),
    26: lambda version, owner: owner.end_request(True, version),
    27: lambda version, owner: marker(owner.producer, owner.name),
    28: lambda version, owner: owner.offset_request(owner.name, owner.name, 1, version),
    61: lambda version, owner: describe_producers(owner.name),
    65: lambda version, owner: admin.DescribeTransactionsRequest(
        version=version, transactional_ids=[owner.name]),
    66: lambda version, owner: admin.ListTransactionsRequest(
        version=version, state_filters=[], producer_id_filters=[], duration_filter=-1),
}


def in_transaction(wire, key):
    def make(version, topic):
        owner = Transactor.started(wire, topic)
        owner.write(topic, b"three")
        assert owner.add_group(topic) == NONE
        return TRANSACTION_REQUESTS[key](version, owner)

    return make


def error_codes(value):
    """All error codes in an answer, as deep as they stand."""
    if isinstance(value, dict):
        for name, field in value.items():
            if name.endswith("error_code"):
                yield field
            else:
                yield from error_codes(field)
    elif isinstance(value, (list, tuple)):
        for item in value:
            yield from error_codes(item)


@pytest.fixture
def wire(server):
    with Wire(server, client="versions") as wire:
        yield wire


@pytest.mark.parametrize("key", [*REQUESTS, *TRANSACTION_REQUESTS])
def test_each_version_is_served(server, wire, make_topic, key):
    make, tolerated = REQUESTS.get(key) or (in_transaction(wire, key), ())
    offered, = [row for row in wire.ask(api_versions()).api_keys if row.api_key == key]
    first = max(offered.min_version, 3) if key == 0 else offered.min_version
    tried = 0
    for version in range(first, offered.max_version + 1):
        name = make_topic()
        wire.ask(produce(name, batch([b"one", b"two"])))
        if key in (15, 42, 47):
            # A group without members, so that there is one to ask for or to delete.
            wire.ask(offset_commit(7, name))
        request = make(version, name)
        if version > type(request).max_version:
            continue
        if key == 1 and version >= 13:
            topic_id = wire.ask(metadata([name], 12)).topics[0].topic_id
            request = fetch(None, version=version, topic_id=topic_id)
        wire.send(request)
        data = wire.receive_bytes()
        response = answer_to(request).decode(data, version=version, header=True)
        codes = set(error_codes(response.to_dict()))
        assert codes <= {NONE, *tolerated}, (version, response)
        # Another's encoder makes the same bytes of it, so none is too many.
        body = bytes(response.encode())
        assert data.endswith(body) and len(data) - len(body) in (4, 5), version
        tried += 1
    assert tried > 0


def test_each_key_that_is_advertised_was_tried(wire):
    assert wire.unregister(77) == 102
    # kafka-python lacks the last nine: test_consumer_protocol*.py and test_share_*.py send them.
    assert {row.api_key for row in wire.ask(api_versions()).api_keys} == {
        *REQUESTS, *TRANSACTION_REQUESTS, 64, 68, 69, 76, 77, 78, 79, 90, 91, 92}


@pytest.mark.parametrize("version", range(3, 13))
def test_what_each_version_produces_each_version_fetches(wire, topic, version):
    encoded = batch([b"one", b"two"])
    assert produced(wire.ask(produce(topic, encoded, version=version))).base_offset == 0
    for other in range(4, 13):
        records = fetched(wire.ask(fetch(topic, version=other))).records
        assert bytes(records)[12 + 9:] == encoded[12 + 9:], other
    assert listed(wire.ask(list_offsets(topic, -1))).offset == 2
