# SPDX-License-Identifier: Apache-2.0
"""Kafka's Java client writes and reads compacted topics."""

import subprocess

from confluent_kafka.admin import NewTopic

from application import EAGER, SECONDS, read
from installation import PROGRAMS
from kafka_clients import CODECS
from server import eventually


def create(cluster, topics):
    admin = cluster.admin()
    new = [NewTopic(name, 1, 3, config={"cleanup.policy": "compact", **EAGER}) for name in topics]
    for name, future in admin.create_topics(new).items():
        future.result(SECONDS)
        cluster.wait_until_in_sync(name)


def client(java, cluster, command, topics, *arguments):
    """The words of each line that the client prints."""
    result = subprocess.run(
        ["setpriv", "--pdeathsig", "KILL", *java, PROGRAMS / "Client.java", cluster.kafka, command,
         ",".join(topics), *arguments], capture_output=True, text=True, timeout=SECONDS)
    assert result.returncode == 0, result.stdout + result.stderr
    return [line.split() for line in result.stdout.splitlines()]


def test_the_consumer_reaches_the_end_over_thinned_and_removed_batches(java, cluster):
    create(cluster, CODECS)
    long = "x" * 200
    offsets = client(java, cluster, "write", CODECS,
                     f"a=1,b={long},c=1,d={long}", "e=1", "a=2,e=2", "c=,e=")
    assert offsets == [[str(offset) for offset in range(9)]] * len(CODECS)
    eventually(lambda: all(len(read(cluster, topic)) == 4 for topic in CODECS), SECONDS,
               "that four records are left")

    left = [f"1:b={long}", f"3:d={long}", "5:a=2", "8:e=null", "end:9"]
    # From the start, from a hole in a batch, from a removed batch, and from before the last record.
    assert client(java, cluster, "read", CODECS, "0", "2", "4", "6", "8") == [
        left, left[1:], left[2:], left[3:], left[3:]] * len(CODECS)


def test_a_record_without_a_key_is_invalid_and_the_producer_goes_on(java, cluster):
    create(cluster, ["none"])
    assert client(java, cluster, "write", ["none"], "a=1", "=2", "b=3") == [
        ["0", "InvalidRecordException", "1"]]
