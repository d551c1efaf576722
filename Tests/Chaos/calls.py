# SPDX-License-Identifier: Apache-2.0
"""An idempotent producer over gRPC, which sends its calls to any server."""

import contextlib
import itertools
import time

import grpc

from batches import batch
from clients import Client
from load import SECONDS, Writer

# For one attempt: long for a busy server, short for one that was cut off.
CALL_SECONDS = 10
# The errors that another server or a later moment mends.
PASSING = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED,
           grpc.StatusCode.ABORTED, grpc.StatusCode.RESOURCE_EXHAUSTED)


class Caller(Writer):
    """Has one record under way at a time. After an error it asks another server."""

    name = "grpc"

    def __init__(self, cluster, topic, partitions):
        super().__init__(cluster, topic, partitions)
        self.servers = itertools.cycle(cluster.grpc.split(","))

    def run(self):
        with contextlib.ExitStack() as channels:
            self.channels = channels
            self.turn()
            producer = self.repeat(lambda: self.client.producer_id(timeout=CALL_SECONDS))
            for number, partition, data in self.values():
                encoded = batch([data], timestamp=time.time_ns() // 1_000_000,
                                producer=(producer, 0, number // self.partitions))
                answer = self.repeat(lambda: self.client.produce_encoded(
                    self.topic, encoded, partition, timeout=CALL_SECONDS))
                self.note(number, partition, answer.base_offset)

    def turn(self):
        self.channels.close()
        self.client = Client(self.channels.enter_context(grpc.insecure_channel(next(self.servers))))

    def repeat(self, call):
        """Calls until there is an answer. Only passing errors may occur."""
        deadline = time.monotonic() + SECONDS
        while True:
            try:
                return call()
            except grpc.RpcError as error:
                if time.monotonic() > deadline or error.code() not in PASSING:
                    raise
            time.sleep(0.05)
            self.turn()
