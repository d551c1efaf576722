# SPDX-License-Identifier: Apache-2.0
"""Calls at a follower cross the GOAWAY of connections that the leader closes for their age."""

import concurrent.futures
import itertools
import time

import grpc

from clients import Client, logs, place, records
from cluster import SECONDS, Cluster

CALLERS = 8
# Each caller meets about this many closing connections.
AGES = 8


def produce(client, value):
    client.produce("orders", [value])


def stream(client, value):
    request = logs.ProduceStreamRequest(
        partition=place("orders"), records=[records.Record(value=value)])
    [answer] = client.log.ProduceStream(iter([request]), timeout=SECONDS)
    assert not answer.HasField("error"), answer


def test_forwarded_calls_outlive_the_age_of_their_connection(binary, tmp_path):
    cluster = Cluster(binary, tmp_path, 2)
    leader, follower = cluster.servers.values()
    leader.settings["limits.connection.age"] = "1s"
    try:
        leader.start()
        # The only replica stays where it is, so that no call meets an election.
        Client(leader.channel()).create("orders", replicas=1)
        follower.settings["gossip.seeds"] = leader.gossip
        follower.start()
        client = Client(follower.channel())
        end = time.monotonic() + AGES

        def call(caller):
            stored, failures = [], []
            for number in itertools.takewhile(lambda _: time.monotonic() < end, itertools.count()):
                value = f"{caller}-{number}".encode()
                try:
                    (produce, stream)[caller % 2](client, value)
                    stored.append(value)
                    client.read("orders", client.end("orders"))
                except grpc.RpcError as error:
                    failures.append(error.details())
            return stored, failures

        with concurrent.futures.ThreadPoolExecutor(CALLERS) as pool:
            stored, failures = zip(*pool.map(call, range(CALLERS)), strict=True)
        assert not sum(failures, [])
        assert cluster.leader("orders") == 1 and all(stored)
        assert sorted(value for _, value in client.read("orders")) == sorted(sum(stored, []))
    finally:
        cluster.kill()
