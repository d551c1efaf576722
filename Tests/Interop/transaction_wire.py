# SPDX-License-Identifier: Apache-2.0
"""The requests of transactions, one by one, in the old protocol and in version 2 (KIP-890)."""

import collections

from confluent_kafka import ElectionType, TopicPartition
from kafka.protocol import admin, consumer, producer
from kafka.protocol.metadata import FindCoordinatorRequest

from batches import crc32c
from kafka_wire import (
    NONE, SECONDS, Wire, batch, fetch, fetched, list_offsets, listed, metadata, produce, produced)
from server import eventually

COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR = 14, 15, 16
TOPIC_AUTHORIZATION_FAILED, GROUP_AUTHORIZATION_FAILED, CLUSTER_AUTHORIZATION_FAILED = 29, 30, 31
INVALID_REQUEST, POLICY_VIOLATION, INVALID_TXN_STATE, INVALID_PRODUCER_ID_MAPPING = 42, 44, 48, 49
INVALID_TRANSACTION_TIMEOUT, CONCURRENT_TRANSACTIONS = 50, 51
TRANSACTIONAL_ID_AUTHORIZATION_FAILED, OPERATION_NOT_ATTEMPTED = 53, 55
UNSTABLE_OFFSET_COMMIT, PRODUCER_FENCED = 88, 90
TRANSACTIONAL_ID_NOT_FOUND, TRANSACTION_ABORTABLE = 105, 120

TRANSACTIONAL, CONTROL = 0x10, 0x20
READ_COMMITTED, LATEST = 1, -1
GROUPS = "__cordwood_groups"


class Transactor:
    """A producer that makes one request for each call. The calls return error codes."""

    def __init__(self, wire, name, is_v2=False):
        self.wire, self.name, self.is_v2 = wire, name, is_v2
        self.producer = (-1, -1)
        self.sequences = collections.Counter()

    @classmethod
    def started(cls, wire, name, is_v2=False):
        transactor = cls(wire, name, is_v2)
        assert transactor.initialize() == NONE
        return transactor

    @property
    def identity(self):
        return {"transactional_id": self.name, "producer_id": self.producer[0],
                "producer_epoch": self.producer[1]}

    def initialize(self, timeout=120_000):
        """Repeats the request while the coordinator is starting."""
        def attempt():
            answer = self.wire.ask(producer.InitProducerIdRequest(
                version=4, transaction_timeout_ms=timeout, **self.identity))
            is_busy = answer.error_code in (COORDINATOR_LOAD_IN_PROGRESS, CONCURRENT_TRANSACTIONS)
            return [] if is_busy else [answer]

        [answer] = eventually(attempt, SECONDS, "that the coordinator is ready")
        if answer.error_code == NONE:
            self.producer = (answer.producer_id, answer.producer_epoch)
        return answer.error_code

    def add_request(self, places, version=3):
        kind = producer.AddPartitionsToTxnRequest
        identity = {f"v3_and_below_{key}": value for key, value in self.identity.items()}
        return kind(
            version=version, **identity,
            v3_and_below_topics=[kind.AddPartitionsToTxnTopic(name=topic, partitions=[number])
                                 for topic, number in places])

    def add(self, *places):
        """Adds partitions, each a topic and a number; returns a code for each."""
        answer = self.wire.ask(self.add_request(places))
        return [row.partition_error_code for topic in answer.results_by_topic_v3_and_below
                for row in topic.results_by_partition]

    def produce(self, topic, value, partition=0, version=None, attributes=TRANSACTIONAL):
        place = (self.producer, topic, partition)
        records = batch([value], attributes=attributes,
                        producer=(*self.producer, self.sequences[place]))
        code = produced(self.wire.ask(produce(
            topic, records, version=version or (12 if self.is_v2 else 9), partition=partition,
            timeout=SECONDS * 1000, transaction=self.name))).error_code
        self.sequences[place] += code == NONE
        return code

    def write(self, topic, value, partition=0):
        """Stores a record in the transaction."""
        assert self.is_v2 or self.add((topic, partition)) == [NONE]
        assert self.produce(topic, value, partition) == NONE

    def add_group(self, group):
        return self.wire.ask(producer.AddOffsetsToTxnRequest(
            version=3, group_id=group, **self.identity)).error_code

    def offset_request(self, group, topic, offset, version, generation=-1, member=""):
        topics = producer.TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic
        place = topics.TxnOffsetCommitRequestPartition(
            partition_index=0, committed_offset=offset, committed_leader_epoch=-1,
            committed_metadata="")
        return producer.TxnOffsetCommitRequest(
            version=version, group_id=group, generation_id=generation, member_id=member,
            group_instance_id=None, topics=[topics(name=topic, partitions=[place])],
            **self.identity)

    def commit_offset(self, group, topic, offset, **membership):
        request = self.offset_request(group, topic, offset, 5 if self.is_v2 else 3, **membership)
        return self.wire.ask(request).topics[0].partitions[0].error_code

    def end_request(self, commits, version=None):
        version = (5 if self.is_v2 else 3) if version is None else version
        return producer.EndTxnRequest(version=version, committed=commits, **self.identity)

    def end(self, commits):
        answer = self.wire.ask(self.end_request(commits))
        if self.is_v2 and answer.error_code == NONE:
            self.producer = (answer.producer_id, answer.producer_epoch)
        return answer.error_code

    def describe(self):
        return self.wire.ask(admin.DescribeTransactionsRequest(
            version=0, transactional_ids=[self.name])).transaction_states[0]

    def wait_for(self, state):
        eventually(lambda: self.describe().transaction_state == state, SECONDS, state)


def find_coordinator(wire, name):
    return wire.ask(FindCoordinatorRequest(version=3, key=name, key_type=1))


def list_transactions(wire, states=(), producers=(), duration=-1):
    return wire.ask(admin.ListTransactionsRequest(
        version=1, state_filters=list(states), producer_id_filters=list(producers),
        duration_filter=duration))


def describe_producers(topic):
    kind = admin.DescribeProducersRequest
    return kind(version=0, topics=[kind.TopicRequest(name=topic, partition_indexes=[0])])


def marker(identity, topic, commits=False):
    markers = producer.WriteTxnMarkersRequest.WritableTxnMarker
    return producer.WriteTxnMarkersRequest(version=1, markers=[markers(
        producer_id=identity[0], producer_epoch=identity[1], transaction_result=commits,
        coordinator_epoch=0,
        topics=[markers.WritableTxnMarkerTopic(name=topic, partition_indexes=[0])])])


def write_marker(wire, identity, topic, commits=False):
    return wire.ask(marker(identity, topic, commits)).markers[0].topics[0].partitions[0].error_code


def fetch_offset(wire, group, topic, is_stable=True):
    """The error code and a group's offset of partition 0."""
    kind = consumer.OffsetFetchRequest
    row = wire.ask(kind(version=7, group_id=group, require_stable=is_stable, topics=[
        kind.OffsetFetchRequestTopic(name=topic, partition_indexes=[0])])).topics[0].partitions[0]
    return row.error_code, row.committed_offset


def ends(wire, topic, partition=0):
    """The last stable offset and the high watermark; `None` unless the server leads."""
    rows = [listed(wire.ask(list_offsets(topic, LATEST, partition=partition, isolation=isolation)))
            for isolation in (READ_COMMITTED, 0)]
    return None if any(row.error_code for row in rows) else tuple(row.offset for row in rows)


def aborted(wire, topic, offset):
    """The producer ids of the aborted transactions in a fetch from an offset."""
    row = fetched(wire.ask(fetch(topic, offset, isolation=READ_COMMITTED)))
    return [found.producer_id for found in row.aborted_transactions or []]


def part(name):
    """The partition of the groups' topic that stores a transactional id."""
    return crc32c(name.encode()) % 8


def lead(cluster, topic, number, leader, replicas=None):
    """Makes a server the leader of a partition, by default of one that all servers have."""
    servers = sorted(cluster.servers, key=lambda server: server != leader)[:replicas]
    order = ",".join(map(str, servers))
    cluster.servers[leader].command("cluster", "move", topic, number, "--to", order, "--wait")
    client = cluster.admin()

    def is_elected():
        place = TopicPartition(topic, number)
        client.elect_leaders(ElectionType.PREFERRED, [place]).exception(SECONDS)
        return cluster.leader(topic, number) == leader

    eventually(is_elected, SECONDS, f"that server {leader} leads")


def move_coordinator(cluster, name):
    number = part(name)
    lead(cluster, GROUPS, number, cluster.leader(GROUPS, number) % len(cluster.servers) + 1)


def folder_of(server, topic):
    """The directory of a server's replica of partition 0."""
    with Wire(server) as wire:
        identifier = wire.ask(metadata([topic], 12)).topics[0].topic_id
    return server.data / "partitions" / f"{identifier.hex}-0"


def settle(site, topic):
    """Waits until no transaction is open in a topic: markers follow the response to EndTxn."""
    servers = site.servers.values() if hasattr(site, "servers") else [site]

    def is_settled():
        waiting = None
        for server in (server for server in servers if server.is_running()):
            with Wire(server) as wire:
                if waiting is None:
                    waiting = set(range(len(wire.ask(metadata([topic])).topics[0].partitions)))
                    assert waiting, f"there is no topic {topic}"
                waiting -= {number for number in waiting
                            if (found := ends(wire, topic, number)) and found[0] == found[1]}
        return not waiting

    eventually(is_settled, SECONDS, f"that the transactions of {topic} have ended")
