# SPDX-License-Identifier: Apache-2.0
"""Power cuts under transactions on a topic that does not sync other records."""

import contextlib
import re
import subprocess
import sys
import time

import confluent_kafka
from confluent_kafka import KafkaError, TopicPartition

import committer
import disks
from clients import SECONDS, Client
from committer import GROUP, PARTITIONS, TOPIC, TRANSACTIONAL_ID
from server import eventually
from test_power_cut import CUTS, cut

NUMBERS_A_LIFE = 1_000_000


class Writer:
    """The process that commits, with its output in a file."""

    def __init__(self, server, first, path):
        self.path = path
        with open(path, "wb") as output:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", sys.executable, committer.__file__,
                 server.kafka, str(first)], stdout=output)

    def commits(self, state):
        return set(map(int, re.findall(rf"{state} (\d+)\n", self.path.read_text())))

    def end_of_power(self):
        self.process.kill()
        self.process.wait()


def read(server):
    """The numbers of the committed records of each partition, and the offset of the group."""
    client = {"bootstrap.servers": server.kafka, "log_level": 0}
    # Waits for the end of the transaction that the cut has interrupted.
    confluent_kafka.Producer(
        {**client, "transactional.id": TRANSACTIONAL_ID}).init_transactions(SECONDS)
    found, ended = [[] for _ in range(PARTITIONS)], set()
    with contextlib.closing(confluent_kafka.Consumer({
            **client, "group.id": GROUP, "enable.auto.commit": False, "fetch.wait.max.ms": 10,
            "isolation.level": "read_committed", "enable.partition.eof": True})) as consumer:
        consumer.assign([TopicPartition(TOPIC, partition, 0) for partition in range(PARTITIONS)])
        while len(ended) < PARTITIONS:
            message = consumer.poll(SECONDS)
            assert message is not None, "the topic is not readable"
            if message.error() is None:
                found[message.partition()].append(int(message.value().split()[0]))
            else:
                assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
                ended.add(message.partition())
        place, = consumer.committed([TopicPartition(TOPIC, 0)], SECONDS)
    return found, place.offset


def test_acknowledged_commits_survive_whole_with_durability_os(disk, make_server, chance, tmp_path):
    server = make_server(disk)
    Client(server.channel()).create(
        TOPIC, partitions=PARTITIONS, durability="os", segment_bytes=1 << 20)
    visible = set()
    for life in range(CUTS):
        writer = Writer(server, life * NUMBERS_A_LIFE, tmp_path / "commits")
        try:
            eventually(lambda writer=writer: len(writer.commits("acknowledged")) > 3, SECONDS,
                       "commits")
            time.sleep(chance.random() * 0.5)
            assert writer.process.poll() is None, server.log()
            how = cut(disk, server, chance, writer)
        finally:
            writer.end_of_power()
        server.close_channels()
        disk.remount()
        required, permitted = (visible | writer.commits(one) for one in ("acknowledged", "begun"))
        (first, *others), offset = read(server.start())
        visible = set(first)
        print(f"life {life}: {len(required)} commits required, {len(first)} visible, {how}")
        assert all(other == first for other in others), "a transaction is torn"
        assert first == sorted(visible), "records are doubled or out of order"
        assert required <= visible, "acknowledged commits are lost"
        assert visible <= permitted, "aborted transactions are visible"
        assert offset == first[-1], "the group's offset is not that of the last commit"
    assert server.stop() == 0
    disks.run(server.binary, "debug", "verify", disk.path / "data")
