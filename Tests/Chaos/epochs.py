# SPDX-License-Identifier: Apache-2.0
"""No server may tell a consumer that records which it has read were truncated (KIP-320)."""

import contextlib

from kafka.protocol.consumer import OffsetForLeaderEpochRequest

from kafka_wire import NONE, Wire
from load import Client


class EpochChecker(Client):
    """Asks each server for the end of the leader epoch of a reader's last records.

    librdkafka does so too, but compares the response with its position at that time, which a fetch
    may have moved to a later epoch. See Tests/Interop/test_leader_epochs.py.
    """

    name = "checker of leader epochs"

    def __init__(self, cluster, reader):
        super().__init__(cluster, reader.topic, reader.partitions)
        self.cluster = cluster
        self.reader = reader
        self.answers = 0

    def run(self):
        while not self.stopped.wait(0.5):
            for server in self.cluster.running():
                # A server that is down tells nothing.
                with contextlib.suppress(OSError), Wire(server, timeout=1) as wire:
                    self.check(wire, dict(self.reader.last))
        assert self.answers, "no leader has answered"

    def check(self, wire, last):
        kind = OffsetForLeaderEpochRequest.OffsetForLeaderTopic
        asked = kind(topic=self.topic, partitions=[
            kind.OffsetForLeaderPartition(
                partition=partition, current_leader_epoch=-1, leader_epoch=epoch)
            for partition, (epoch, _) in last.items()])
        response = wire.ask(OffsetForLeaderEpochRequest(version=4, replica_id=-1, topics=[asked]))
        for row in response.topics[0].partitions:
            if row.error_code == NONE:
                self.answers += 1
                epoch, offset = last[row.partition]
                assert row.leader_epoch == epoch and row.end_offset > offset, (
                    f"offset {offset} was read in epoch {epoch}, but a leader says {row}")
