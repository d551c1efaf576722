# SPDX-License-Identifier: Apache-2.0
"""`group lag --all` gets the descriptions of all groups with their listing."""

import json

from confluent_kafka import ConsumerGroupTopicPartitions, TopicPartition

from clients import Client, groups, groups_grpc
from cluster import SECONDS, cluster  # noqa: F401
from server import eventually

COUNT = 120


def commit(admin, offsets):
    """Commits offsets, which are lists of partitions by group."""
    left = dict(offsets)

    def attempt():
        futures = {group: admin.alter_consumer_group_offsets(
            [ConsumerGroupTopicPartitions(group, partitions)])[group]
            for group, partitions in left.items()}
        for group, future in futures.items():
            if not any(each.error for each in future.result(SECONDS).topic_partitions):
                del left[group]
        return not left
    # A coordinator may change on a busy machine.
    eventually(attempt, 2 * SECONDS, "all commits")


def lags(server, *arguments, seconds=SECONDS):
    return json.loads(server.command(
        "group", "lag", *arguments, "--timeout", f"{seconds}s", "-o", "json", within=seconds))


def without_ages(group):
    return {**group, "lag_seconds": None,
            "partitions": [{**each, "lag_seconds": None} for each in group["partitions"]]}


def test_all_groups_have_the_lag_that_each_has_alone(cluster):  # noqa: F811
    topic = cluster.create("lagging", partitions=3)
    client = Client(cluster.servers[1].channel())
    for partition in range(3):
        client.produce(topic, [b"x"] * 10, partition=partition)
    # Offsets lie before, at and beyond the end of the partitions.
    offsets = {f"group-{number:03}": [TopicPartition(topic, partition, (number + partition) % 12)
                                      for partition in range(3)] for number in range(COUNT)}
    commit(cluster.admin(), offsets)
    for server in cluster.servers.values():
        found = [each for each in lags(server, "--all") if each["group"] in offsets]
        assert [(each["group"], each["lag_records"]) for each in found] == [
            (group, sum(max(0, 10 - each.offset) for each in partitions))
            for group, partitions in offsets.items()]
        for partition in (each for group in found for each in group["partitions"]):
            assert (partition["lag_seconds"] > 0) == (partition["lag_records"] > 0)
    page = groups_grpc.GroupServiceStub(server.channel()).ListGroups(
        groups.ListGroupsRequest(describe=True), timeout=SECONDS)
    assert set(offsets) <= {each.group.name for each in page.descriptions}
    for group in found[:3]:
        assert without_ages(group) == without_ages(lags(server, group["group"]))


def test_descriptions_that_exceed_a_message_come_in_pages(cluster):  # noqa: F811
    topic = cluster.create("annotated", partitions=12)
    metadata = "m" * 4000
    offsets = {f"large-{number:03}": [TopicPartition(topic, partition, 0, metadata)
                                      for partition in range(12)] for number in range(90)}
    commit(cluster.admin(), offsets)
    page = groups_grpc.GroupServiceStub(cluster.servers[1].channel()).ListGroups(
        groups.ListGroupsRequest(describe=True), timeout=SECONDS)
    assert page.next_page_token and page.ByteSize() < 4 << 20
    assert [each.group for each in page.descriptions] == list(page.groups)
    # Descriptions of 4 MiB take the test build about eight seconds of CPU time.
    found = [each for each in lags(cluster.servers[2], "--all", seconds=5 * SECONDS)
             if each["group"] in offsets]
    assert [each["group"] for each in found] == list(offsets)
    assert all([partition["metadata"][:4000] for partition in each["partitions"]] == [metadata] * 12
               for each in found)
