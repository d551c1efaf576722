# SPDX-License-Identifier: Apache-2.0
"""Tiered topics whose bucket is down, has lost an object, or is configured wrongly."""

import json
import re
import subprocess

import boto3
import botocore.config
import pytest
from confluent_kafka import Consumer, TopicPartition

from cluster import SECONDS
from kafka_clients import CONFLUENT
from kafka_wire import NONE, Wire, fetch_from
from server import environment, eventually
from stores import REGION, bucket, object_store  # noqa: F401
from tiers import (
    EARLIEST, FAILURE, KAFKA_STORAGE_ERROR, LOST, Topic, expect_equal, metric, problems,
    remote_status, run, standalone, wait_for_problem, wait_until_solved)


@pytest.fixture
def server(binary, tmp_path, object_store):
    with standalone(binary, tmp_path, object_store) as server:
        # The next round, which would write manifests and find outages, is five minutes away.
        eventually(lambda: remote_status(server)["newest_point"], what="the first point")
        yield server


def restart(server):
    assert server.stop() == 0
    server.start()


# Outages


@pytest.mark.parametrize("fault", ["refuse", "hang"])
def test_an_outage_stops_only_the_reads_of_evicted_records(server, fault):
    topic = Topic(server, partitions=2).write(3).wait_for_eviction()
    getattr(server.bucket.proxy, fault)()
    consumer = Consumer({"bootstrap.servers": server.kafka, "group.id": "patient", "log_level": 0,
                         "auto.offset.reset": "latest", "enable.auto.commit": False})
    try:
        consumer.assign([TopicPartition(topic.name, 0, 0)])
        topic.write(2)
        expect_equal(CONFLUENT.read(server, topic.name, 12), topic.records[12:])
        assert topic.offset(EARLIEST) == 0

        with topic.client() as client:
            client.produce(topic.name, [b"local"], 1)
        # A fetch that waited for the bucket would outlast the socket's timeout, or have its error.
        request = fetch_from(topic.name, [0, 1])
        request.topics[0].partitions[0].fetch_offset, request.max_wait_ms = 6, 10 * SECONDS * 1000
        with Wire(server) as wire:
            remote, local = wire.ask(request).responses[0].partitions
        assert (remote.error_code, len(remote.records or b"")) == (NONE, 0)
        assert b"local" in bytes(local.records)

        assert topic.fetch(0).error_code == KAFKA_STORAGE_ERROR
        wait_for_problem(server, FAILURE, "remote.endpoint")
        assert topic.stores() == [12, 18, 24]
        [row] = remote_status(server)["servers"]
        assert row["backlog_bytes"] > 1_200_000 and row["failures"]
        assert metric(server, "cordwood_remote_problems")[0] > 0

        server.bucket.proxy.resume()
        for offset, record in enumerate(topic.records):
            message = consumer.poll(SECONDS)
            assert (message.error(), message.offset(), message.key()) == (None, offset, record.key)
    finally:
        consumer.close()
    topic.wait_for_eviction().check()
    wait_until_solved(server, FAILURE)


def test_a_server_stops_and_starts_while_the_bucket_hangs(server):
    topic = Topic(server).write(3).wait_for_eviction()
    server.bucket.proxy.hang()
    before = len(topic.requests(server.bucket))
    topic.write(2)
    with Wire(server) as wire:
        wire.ask(fetch_from(topic.name, [0]))
    eventually(lambda: len(topic.requests(server.bucket)) >= before + 2, what="a GET and a PUT")
    assert server.stop() == 0
    # A call that ended by its own timeout would be reported.
    assert "made no progress" not in server.log()
    server.settings["disk.low"] = "1024TiB"
    server.start()
    topic.write()
    expect_equal(CONFLUENT.read(server, topic.name, 12), topic.records[12:])
    assert topic.stores() == [12, 18, 24, 30]
    server.bucket.proxy.resume()
    topic.wait_for_eviction().check()


def test_failing_reads_alone_show_in_the_status(server):
    topic = Topic(server).write(2).wait_for_eviction()
    server.bucket.proxy.refuse()
    assert topic.fetch(0).error_code == KAFKA_STORAGE_ERROR
    eventually(lambda: problems(server, FAILURE), 20, "the failure in the status")
    server.bucket.proxy.resume()
    topic.check()
    wait_until_solved(server, FAILURE)


def test_the_command_line_reads_across_an_outage(server):
    topic = Topic(server).write(2).wait_for_eviction()
    server.bucket.proxy.refuse()
    with subprocess.Popen(
            [server.binary, "consume", topic.name, "--from", "start", "-o", "jsonl"], text=True,
            env=server.client_environment(), stdout=subprocess.PIPE,
            stderr=subprocess.PIPE) as process:
        assert topic.fetch(0).error_code == KAFKA_STORAGE_ERROR
        assert topic.fetch(1).error_code == KAFKA_STORAGE_ERROR
        server.bucket.proxy.resume()
        output, errors = process.communicate(timeout=SECONDS)
    assert (process.returncode, len(output.splitlines())) == (0, 12), errors


def test_a_start_without_the_bucket_loses_nothing(server):
    topic = Topic(server).write(3).wait_for_eviction()
    settings = server.settings
    server.settings = {"gossip.bind": "none"}
    restart(server)
    wait_for_problem(server, FAILURE, "remote.bucket is not set")
    assert topic.fetch(0).error_code == KAFKA_STORAGE_ERROR
    topic.write(2)
    server.settings = settings
    restart(server)
    topic.wait_for_eviction().check()


# Lost objects


def damage(bucket, key, fault):
    """Damages an object, and returns its bytes."""
    data = bucket.get(key)
    middle = len(data) // 2
    if fault == "missing":
        bucket.delete(key)
    else:
        bucket.put(key, {"flipped": data[:middle] + bytes([data[middle] ^ 1]) + data[middle + 1:],
                         "footer": data[:-1] + bytes([data[-1] ^ 1]),
                         "shortened": data[:middle], "empty": b""}[fault])
    return data


@pytest.mark.parametrize("fault", ["flipped", "footer", "shortened", "empty", "missing"])
def test_a_lost_object_is_reported_and_never_skipped(server, fault):
    topic = Topic(server).write(4).wait_for_eviction()
    [key] = [key for key in topic.objects(server.bucket) if b"key-6" in server.bucket.get(key)]
    data = damage(server.bucket, key, fault)

    def expect_loss():
        message = topic.wait_for_loss(6)
        assert key.rsplit("/", 1)[1] in message and re.search(r"\b6\b.* 1[12]\b", message), message

    expect_loss()
    result = run(server, "consume", topic.name, "--from", "start", "-o", "jsonl")
    assert result.returncode != 0 and "offsets 6 to 11" in result.stderr, result.stderr
    assert [json.loads(line)["offset"] for line in result.stdout.splitlines()] == list(range(6))
    assert (topic.offset(EARLIEST), topic.first_fetched(12)) == (0, 12)

    server.bucket.put(key, data)
    topic.check()
    wait_until_solved(server, LOST)

    damage(server.bucket, key, fault)
    restart(server)
    expect_loss()
    topic.trim(12)
    wait_until_solved(server, LOST)
    topic.write().wait_for_eviction().check(12)


@pytest.mark.parametrize("fault", ["flipped", "missing"])
def test_a_lost_manifest_moves_no_start_and_is_rebuilt(server, fault):
    topic = Topic(server).write(3).wait_for_eviction()
    damage(server.bucket, topic.objects(server.bucket, "manifest")[-1], fault)
    restart(server)
    topic.write(2)
    assert topic.offset(EARLIEST) == 0
    # No segment is evicted before the manifest is rebuilt.
    topic.wait_for_eviction()
    wait_until_solved(server, LOST)
    wait_until_solved(server, FAILURE)
    topic.check()


def test_a_lost_checkpoint_moves_no_start(server):
    topic = Topic(server).write(3).wait_for_eviction()
    assert server.stop() == 0
    lost = list(topic.folder().glob("checkpoint*"))
    assert lost
    for path in lost:
        path.unlink()
    server.start()
    topic.check()
    topic.write(2).wait_for_eviction().check()


def test_a_lost_last_store_moves_no_start(server):
    topic = Topic(server).write(3).wait_for_eviction()

    def tiers():
        described = json.loads(server.command("topic", "describe", topic.name, "-o", "json"))
        return [described["partition_states"][0].get(key) for key in ("start", "tiered_end")]

    before = tiers()
    assert before[0] == 0 < before[1]
    assert server.stop() == 0
    max(topic.folder().glob("*.store")).write_bytes(b"")
    server.start()
    assert tiers() == before
    assert server.stop() == 0
    server.command("debug", "repair", server.data, "--yes")
    server.start()
    assert tiers() == before


# Wrong settings


def credentials(directory, key_id, secret, token=None):
    path = directory / "credentials"
    path.touch(0o600)
    path.write_text(f"[default]\naws_access_key_id = {key_id}\naws_secret_access_key = {secret}\n"
                    + (f"aws_session_token = {token}\n" if token else ""))
    return {"remote.credentials_file": str(path)}


def read_only_key(store):
    if store.kind != "minio":
        pytest.skip("needs MinIO's token service")
    tokens = boto3.session.Session(store.key_id, store.secret, region_name=REGION).client(
        "sts", endpoint_url=store.endpoint,
        config=botocore.config.Config(proxies={}, defaults_mode="legacy"))
    issued = tokens.assume_role(
        RoleArn="arn:aws:iam::000000000000:role/reader", RoleSessionName="reader",
        Policy=json.dumps({"Version": "2012-10-17", "Statement": [{
            "Effect": "Allow", "Action": ["s3:GetObject", "s3:ListBucket"],
            "Resource": ["arn:aws:s3:::*"]}]}))["Credentials"]
    return issued["AccessKeyId"], issued["SecretAccessKey"], issued["SessionToken"]


def make_mistake(mistake, bucket, directory, monkeypatch):
    """Returns the wrong settings, and the words that must name the mistake."""
    store = bucket.store
    if mistake == "clock":
        if store.kind != "minio":
            pytest.skip("needs a store that checks the time before the signature")
        send = bucket.proxy.send
        monkeypatch.setattr(bucket.proxy, "send", lambda target, data: send(
            target, re.sub(rb"(?i)(x-amz-date: )\d{4}", rb"\g<1>2001", data)))
        return {}, "the store refuses the time of this server"
    if mistake == "bucket":
        if store.kind == "seaweedfs":
            pytest.skip("SeaweedFS creates a missing bucket")
        return {"remote.bucket": "absent"}, "the bucket absent does not exist"
    if mistake == "region":
        if store.kind == "seaweedfs":
            pytest.skip("SeaweedFS ignores the region")
        return {"remote.region": "eu-west-1"}, f"the bucket is in {REGION}"
    if mistake == "key":
        return credentials(directory, "GK" + "0" * 24, store.secret), "does not know the access key"
    if mistake == "secret":
        return credentials(directory, store.key_id, "0" * 64), "the secret key is wrong"
    return credentials(directory, *read_only_key(store)), "needs s3:PutObject"


def check(binary, settings):
    return subprocess.run([binary, "remote", "check"], env=environment(settings), text=True,
                          capture_output=True, timeout=SECONDS)


MISTAKES = ["bucket", "region", "key", "secret", "permission", "clock"]


def test_remote_check_tries_each_call_and_leaves_nothing(binary, bucket):
    result = check(binary, bucket.settings)
    assert result.returncode == 0, result.stdout + result.stderr
    assert set(bucket.proxy.requests) == {"PUT", "GET", "LIST", "DELETE"} and not bucket.list()


@pytest.mark.parametrize("mistake", MISTAKES)
def test_remote_check_names_a_mistake(binary, bucket, tmp_path, monkeypatch, mistake):
    wrong, words = make_mistake(mistake, bucket, tmp_path, monkeypatch)
    result = check(binary, bucket.settings | wrong)
    assert result.returncode == 1 and words in result.stdout, result.stdout + result.stderr
    assert bucket.store.secret not in result.stdout + result.stderr


@pytest.mark.parametrize("mistake", MISTAKES)
def test_the_status_names_a_mistake_and_nothing_is_lost(server, tmp_path, monkeypatch, mistake):
    topic = Topic(server).write(2).wait_for_eviction()
    wrong, words = make_mistake(mistake, server.bucket, tmp_path, monkeypatch)
    settings = server.settings
    server.settings = settings | wrong
    restart(server)
    topic.write(2)
    wait_for_problem(server, FAILURE, words)
    assert topic.fetch(0).error_code == (NONE if mistake == "permission" else KAFKA_STORAGE_ERROR)
    assert topic.stores() == [6, 12, 18] and not problems(server, LOST)
    assert server.bucket.store.secret not in server.log()
    monkeypatch.undo()
    server.settings = settings
    restart(server)
    topic.wait_for_eviction().check()


def test_a_corrected_credentials_file_needs_no_restart(server, tmp_path):
    store = server.bucket.store
    server.settings |= credentials(tmp_path, store.key_id, "0" * 64)
    restart(server)
    topic = Topic(server).write(2)
    wait_for_problem(server, FAILURE, "the secret key is wrong")
    credentials(tmp_path, store.key_id, store.secret)
    topic.wait_for_eviction().check()
    wait_until_solved(server, FAILURE)


def test_a_world_readable_credentials_file_is_refused(binary, bucket, tmp_path):
    settings = bucket.settings | credentials(tmp_path, bucket.store.key_id, bucket.store.secret)
    (tmp_path / "credentials").chmod(0o644)
    result = check(binary, settings)
    assert result.returncode != 0 and "credentials" in result.stdout + result.stderr
    assert not bucket.proxy.log
