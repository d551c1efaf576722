# SPDX-License-Identifier: Apache-2.0
"""`mirror verify` finds the records that differ, and nothing else."""

import contextlib
import json

from confluent_kafka import Producer

from cluster import SECONDS
from mirrors import (  # noqa: F401
    COMPACTED, QUIET, make_side, source, target, texts, unused)
from server import eventually
from tiers import EARLIEST


def verify(target, topic, *names):
    """Whether the command passes, and some figures of partition 0."""
    result = target.attempt("mirror", "verify", topic, "-o", "json")
    report = json.loads(result.stdout or "null")
    assert report and result.returncode == (0 if report["ok"] else 1), result.stderr
    return report["ok"], *(report["partitions"][0][name] for name in names)


@contextlib.contextmanager
def transaction(side, topic, value):
    producer = Producer({"bootstrap.servers": side.kafka, "transactional.id": unused("writer"),
                         "compression.type": "gzip", **QUIET})
    producer.init_transactions(SECONDS)
    producer.begin_transaction()
    producer.produce(topic, value * 100, partition=0)
    assert producer.flush(SECONDS) == 0
    yield producer


def test_transactions_retention_lag_and_a_forced_promotion(source, target):
    topic = source.topic(partitions=2)
    source.write(topic, texts(5))
    with transaction(source, topic, "aborted") as producer:
        producer.abort_transaction(SECONDS)
    source.settle(topic)
    target.add(topic)
    target.run("topic", "config", topic, "--set", "retention.ms=-1")
    target.catch_up(source, topic)
    source.trim(topic, 2)
    with transaction(source, topic, "torn") as producer:
        target.catch_up(source, topic)
        assert verify(target, topic, "start", "end", "equal") == (True, 2, 7, 3)
        target.pause(topic)
        producer.commit_transaction(SECONDS)
    source.settle(topic)
    assert verify(target, topic, "equal", "lag") == (True, 3, 2)

    # The promotion aborts the transaction that the source has committed.
    target.force(topic)
    target.write(topic, texts(4, "local"))
    source.write(topic, ["late"])
    assert verify(target, topic, "equal", "missing", "extra", "first_difference") == (
        False, 3, 2, 0, 7)
    text = target.attempt("mirror", "verify").stdout
    assert f"{topic}-0: 2 records only at the source, from offset 7" in text
    assert "no topic of a mirror" in target.refusal("mirror", "verify", "unknown")


def test_each_side_may_compact_at_its_own_time(source, target):
    topic = source.topic()
    source.write(topic, ["a=1", "b=1", "c=1"], **{"compression.type": "lz4"})
    source.write(topic, ["a=2", "b="])
    target.add(topic)
    target.run("topic", "config", topic, "--set", "cleanup.policy=delete")
    target.catch_up(source, topic)
    target.pause(topic)
    # The mirror has not seen why the source gives up `c=1`.
    source.configure(topic, COMPACTED)
    source.write(topic, ["c=2"])
    eventually(lambda: source.write(topic, ["filler=1"]) and min(source.read(topic)) > 2, SECONDS,
               "the compaction at the source")
    # Kafka keeps a compacted log's start.
    assert source.offset(topic, EARLIEST) == 0
    assert verify(target, topic, "equal", "compacted") == (True, 2, 3)


def test_the_source_is_read_only_with_the_right_to_read(source, target):
    topic = source.topic()
    target.add(topic)
    target.run("acl", "allow", "ANONYMOUS", "all", "--cluster")
    target.run("acl", "allow", "ANONYMOUS", "describe,describe-configs", "--topic", topic)
    target.run("acl", "mode", "enforce")
    assert f"no READ access to the topic {topic}" in target.refusal("mirror", "verify")
