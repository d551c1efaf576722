# SPDX-License-Identifier: Apache-2.0
"""Quix Streams counts each event once, although it is killed together with a server."""

import collections
import concurrent.futures
import threading

from confluent_kafka import Producer

from application import SECONDS, Application
from installation import PROGRAMS, python_with
from kafka_clients import Confluent

KEYS = [f"key-{number}" for number in range(10)]


def feed(cluster, stop):
    """Sends rounds of one event for each key until it is stopped; returns their number."""
    producer = Producer({"bootstrap.servers": cluster.kafka, "enable.idempotence": True,
                         "partitioner": "murmur2", "log_level": 0})
    rounds = 0
    while not stop.wait(0.2):
        for key in KEYS:
            producer.produce("events", key=key, value="1")
        rounds += 1
    assert producer.flush(SECONDS) == 0
    return rounds


def counts(cluster):
    """The committed counts of each key, in their order."""
    found = collections.defaultdict(list)
    for partition in range(2):
        for record in Confluent().read(cluster, "counts", partition=partition, log_level=0):
            found[record.key.decode()].append(int(record.value))
    return found


def test_quix_streams_counts_exactly_once(cluster, directory):
    cluster.create("events", 2)
    cluster.create("counts", 2)
    command = [python_with("quixstreams"), PROGRAMS / "quix_exactly_once.py", cluster.kafka]
    stop = threading.Event()
    with Application(command, directory) as application:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            feeding = pool.submit(feed, cluster, stop)
            try:
                application.wait_for(lambda: len(counts(cluster)), len(KEYS), "the first counts")
                leader = cluster.servers[cluster.leader("counts")]
                leader.crash()
                application.destroy()
                application.start()
                leader.start()
            finally:
                stop.set()
        rounds = feeding.result()
        application.wait_for(lambda: sum(map(len, counts(cluster).values())) >= rounds * len(KEYS),
                             True, "all counts")
    assert counts(cluster) == {key: list(range(1, rounds + 1)) for key in KEYS}
