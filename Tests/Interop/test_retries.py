# SPDX-License-Identifier: Apache-2.0
"""A retry of a stored batch is a duplicate, whatever the topic would say to a new one."""

import time

import pytest

from batches import batch
from clients import Client, logs, place, status_of, topics
from cluster import SECONDS, cluster  # noqa: F401 (a fixture)
from kafka_wire import INVALID_RECORD, MESSAGE_TOO_LARGE, NONE, NOT_LEADER, Wire, produce, produced
from server import eventually
from transaction_wire import Transactor, lead

INVALID_TIMESTAMP = 32
VALUE = b"x" * 2000
SMALL = {"max.message.bytes": "1024"}
# The new settings, the codec of the batch, and the error for a new batch.
CHANGES = {
    "size": (SMALL, "none", MESSAGE_TOO_LARGE),
    "codec": ({**SMALL, "compression.type": "uncompressed"}, "gzip", MESSAGE_TOO_LARGE),
    "timestamp": ({"message.timestamp.before.max.ms": "1h"}, "none", INVALID_TIMESTAMP),
    "keys": ({"cleanup.policy": "compact,delete"}, "none", INVALID_RECORD),
    "schema": ({"confluent.value.schema.validation": "true"}, "none", INVALID_RECORD),
}


def configure(client, topic, settings):
    client.topics.ConfigureTopic(
        topics.ConfigureTopicRequest(name=topic, set=settings), timeout=SECONDS)


def batch_of(producer, sequence, codec="none", age=7200):
    return batch([VALUE], codec, int((time.time() - age) * 1000), producer=(producer, 0, sequence))


def send(server, topic, encoded):
    with Wire(server) as wire:
        row = produced(wire.ask(produce(topic, encoded, timeout=SECONDS * 1000)))
    return row.error_code, row.base_offset


def stream(client, topic, *batches):
    requests = [logs.ProduceStreamRequest(partition=place(topic), encoded_batch=encoded)
                for encoded in batches]
    answers = client.log.ProduceStream(iter(requests), timeout=SECONDS)
    return [answer.base_offset for answer in answers]


@pytest.mark.parametrize("change", CHANGES)
def test_a_retry_is_a_duplicate_after_a_setting_has_changed(shared, client, topic, change):
    settings, codec, error = CHANGES[change]
    producer = client.producer_id()
    first, second, new = (batch_of(producer, sequence, codec) for sequence in range(3))
    assert [send(shared, topic, encoded) for encoded in (first, second)] == [(NONE, 0), (NONE, 1)]
    configure(client, topic, settings)

    assert send(shared, topic, second) == (NONE, 1)
    assert client.produce_encoded(topic, second).base_offset == 1
    assert stream(client, topic, first, second, new) == [0, 1, -1]
    # Neither the next batch, one after a gap, nor that of another producer gets past the setting.
    for encoded in (new, batch_of(producer, 9, codec), batch_of(client.producer_id(), 0, codec)):
        assert send(shared, topic, encoded) == (error, -1)
        status_of(lambda encoded=encoded: client.produce_encoded(topic, encoded))
    assert client.read(topic) == [(0, VALUE), (1, VALUE)]


def test_a_retry_is_a_duplicate_after_its_timestamp_has_become_too_old(shared, client, topic):
    configure(client, topic, {"message.timestamp.before.max.ms": "1h"})
    producer = client.producer_id()

    def stored():
        encoded = batch_of(producer, 0, age=3599)
        return send(shared, topic, encoded) == (NONE, 0) and encoded
    encoded = eventually(stored, SECONDS, "that a batch arrives in time")
    probe = batch([VALUE], timestamp=int.from_bytes(encoded[35:43]))
    eventually(lambda: send(shared, topic, probe)[0] == INVALID_TIMESTAMP, SECONDS,
               "that it is too old")
    assert send(shared, topic, encoded) == (NONE, 0)


def test_a_retry_within_a_transaction_is_a_duplicate(shared, client, topic):
    with Wire(shared) as wire:
        transactor = Transactor.started(wire, f"retries-{topic}")
        transactor.write(topic, VALUE)
        configure(client, topic, SMALL)
        assert transactor.produce(topic, VALUE) == MESSAGE_TOO_LARGE
        transactor.sequences.clear()
        assert transactor.produce(topic, VALUE) == NONE
        assert transactor.end(True) == NONE
        transactor.wait_for("CompleteCommit")
    assert client.read(topic) == [(0, VALUE)]


def test_a_retry_at_another_server_is_not_refused_for_good(cluster):  # noqa: F811
    client = Client(cluster.servers[1].channel())
    topic = cluster.create("retried")
    old = cluster.leader(topic)
    encoded = batch_of(client.producer_id(), 0)
    assert send(cluster.servers[old], topic, encoded) == (NONE, 0)
    configure(client, topic, SMALL)
    new = old % 3 + 1
    lead(cluster, topic, 0, new)
    assert send(cluster.servers[old], topic, encoded) == (NOT_LEADER, -1)
    assert send(cluster.servers[new], topic, encoded) == (NONE, 0)
    assert Client(cluster.servers[old].channel()).produce_encoded(topic, encoded).base_offset == 0
    assert client.end(topic) == 1
