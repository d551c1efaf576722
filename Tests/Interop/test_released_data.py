# SPDX-License-Identifier: Apache-2.0
"""A data directory that a released version left behind opens, and everything in it is found.

Tests/Promises/abfd830/data.json says what is there. The server was killed, so the directory also
needs recovery.
"""

import hashlib
import json
import shlex
import sys
import tarfile
import time

import confluent_kafka
import pytest
from confluent_kafka import OFFSET_BEGINNING, TopicPartition

from clients import ROOT
from cluster import Cluster
from server import eventually

sys.path.append(str(ROOT / "Tests/Chaos"))

import clocks  # noqa: E402

ARCHIVE = ROOT / "Tests/Promises/abfd830/data.tar.gz"
EXPECTED = json.loads((ROOT / "Tests/Promises/abfd830/data.json").read_text())
RECORD_TIME = 1_700_000_000  # Seconds since the Unix epoch.
SECONDS = 60


def unpack(directory):
    with tarfile.open(ARCHIVE) as archive:
        archive.extractall(directory / "data", filter="data")


@pytest.fixture
def binary(binary, tmp_path):
    """The program with its clock set to an hour after the timestamps of the records.

    The topic `payments` has a retention of seven days, so its records have expired in real time.
    """
    assert clocks.build(tmp_path) is None
    clock = clocks.Clock(tmp_path / "clock")
    clock.shift(int(RECORD_TIME + 3600 - time.time()))
    wrapper = tmp_path / "cordwood"
    wrapper.write_text(f'#!/bin/sh\nexec {shlex.join([*clock.wrapper(), str(binary)])} "$@"\n')
    wrapper.chmod(0o755)
    return wrapper


@pytest.fixture
def released(make_server, tmp_path):
    """A server on a copy of the data."""
    unpack(tmp_path / "released")
    return make_server(name="released")


@pytest.fixture
def grown(binary, tmp_path):
    """A cluster whose founder had the data, and is dead since all of it is on two more servers."""
    unpack(tmp_path / "server-1")
    cluster = Cluster(binary, tmp_path)
    try:
        cluster.start()
        for topic in (*EXPECTED["topics"], "__cordwood_groups"):
            cluster.wait_until_in_sync(topic)
        cluster.servers[1].crash()
        eventually(lambda: all(
            partition.leader in (2, 3) for topic in cluster.metadata().topics.values()
            for partition in topic.partitions.values()), SECONDS, "that the others lead")
        yield cluster
    finally:
        cluster.kill()


def place(text):
    topic, _, partition = text.rpartition("-")
    return TopicPartition(topic, int(partition), OFFSET_BEGINNING)


def connect(server, group):
    return confluent_kafka.Consumer({
        "bootstrap.servers": server.kafka, "group.id": group, "enable.auto.commit": False})


@pytest.mark.parametrize("place_of_data", ["released", "grown"])
def test_released_topics_records_and_group_offsets_are_found(place_of_data, request):
    released = request.getfixturevalue(place_of_data)
    consumer = connect(released, "reader")
    topics = consumer.list_topics(timeout=SECONDS).topics
    for name, count in EXPECTED["topics"].items():
        assert len(topics[name].partitions) == count, name
    assert not set(EXPECTED["deleted"]) & set(topics)
    for name, partition in EXPECTED["partitions"].items():
        assert read(consumer, place(name)) == partition, name
    consumer.close()
    for group, offsets in EXPECTED["committed"].items():
        member = connect(released, group)
        committed = member.committed(list(map(place, offsets)), timeout=SECONDS)
        assert {f"{found.topic}-{found.partition}": found.offset for found in committed} == offsets
        member.close()


def read(consumer, partition):
    """The offsets of a partition, and the number and digest of its records."""
    start, end = consumer.get_watermark_offsets(partition, timeout=SECONDS)
    consumer.assign([partition])
    digest, count, offset = hashlib.sha256(), 0, start
    while offset < end:
        message = consumer.poll(SECONDS)
        assert message is not None and message.error() is None, (partition, offset, message)
        headers = list(message.headers() or [])
        content = (message.offset(), message.key(), message.value(), headers, message.timestamp()[1])
        digest.update(repr(content).encode())
        offset = message.offset() + 1
        count += 1
    return {"start": start, "end": end, "records": count, "sha256": digest.hexdigest()}
