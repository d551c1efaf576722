# SPDX-License-Identifier: Apache-2.0
"""Records over HTTP, lists, deletions and dead letters, at a server of three that need not lead."""

import json
import os
import pty
import subprocess
import time

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import ConfigResource
from kafka.partitioner.default import murmur2

from cluster import SECONDS, cluster  # noqa: F401 (a fixture)
from memory import metric
from server import eventually
from share_wire import ACCEPT, COPY, REJECT, Queue, first_deliveries
from test_admin import CHANGE, call
from test_daily_work import commit

FAILED, USAGE, NOT_FOUND = 1, 2, 3


@pytest.fixture
def server(cluster):  # noqa: F811
    return cluster.servers[2]


def attempt(server, *words, typing=None):
    """Runs a command; with `typing`, on a terminal. Returns the status and all output."""
    options = {"env": server.client_environment(), "timeout": SECONDS, "stdout": subprocess.PIPE}
    if typing is None:
        done = subprocess.run([server.binary, *words], stdin=subprocess.DEVNULL,
                              stderr=subprocess.STDOUT, **options)
        return done.returncode, done.stdout.decode()
    outer, inner = pty.openpty()
    try:
        os.write(outer, f"{typing}\n".encode())
        done = subprocess.run([server.binary, *words], stdin=inner, stderr=inner, **options)
        return done.returncode, os.read(outer, 65536).decode() + done.stdout.decode()
    finally:
        os.close(inner)
        os.close(outer)


def rows(server, *words):
    return json.loads(server.command(*words, "-o", "json"))


def names(server, kind):
    return {row[kind] for row in rows(server, kind, "list", "--brief")}


def post(server, path, body):
    status, _, answer = call(server, f"/api/v1/{path}", "POST", CHANGE, json.dumps(body))
    return status, answer


def read(server, topic, partition=0, encoding="text"):
    path = f"/api/v1/topics/{topic}/records?partition={partition}&encoding={encoding}&limit=1000"
    return call(server, path)[2]["records"]


def test_http_refuses_text_where_it_needs_base64(server):
    server.command("topic", "create", "strict")
    status, answer = post(server, "records", {
        "partition": {"topic": "strict"}, "records": [{"value": "hello world"}]})
    assert status == 400 and "records[0].value is not base64" in answer["error"]["message"]
    assert read(server, "strict") == []


def test_http_produces_text_and_json_to_the_partitions_of_the_keys(server):
    server.command("topic", "create", "keyed", "-p", 6)
    keys = [f"schlüssel-{number}" for number in range(30)]
    sent = [{"key": key, "value": {"of": key}, "headers": {"origin": "shop"}} for key in keys]
    path = "topics/keyed/records"
    assert post(server, path, [*sent, {"value": "x", "partition": 6}])[0] == 404
    assert post(server, path, [*sent, {"key": "no value"}])[0] == 400
    assert post(server, "topics/missing/records", sent)[0] == 404
    status, answer = post(server, path, sent)
    assert status == 200
    stored = [read(server, "keyed", partition, "json") for partition in range(6)]
    assert sum(map(len, stored)) == len(keys)
    for key, place in zip(keys, answer["records"], strict=True):
        assert place["partition"] == (murmur2(key.encode()) & 0x7fffffff) % 6
        record = stored[place["partition"]][place["offset"]]
        assert (record["key"], record["value"]) == (key, {"of": key})
        assert record["headers"] == [{"name": "origin", "value": "shop"}]
    [place] = post(server, path, {"value": "hello world"})[1]["records"]
    assert server.command("consume", "keyed", "-p", place["partition"], "--from",
                          place["offset"]) == "hello world\n"


def test_http_warns_of_raw_json_in_a_topic_with_a_schema(server, tmp_path):
    server.command("topic", "create", "typed")
    assert "note" not in post(server, "topics/typed/records", {"value": "a"})[1]
    (tmp_path / "text.avsc").write_text('"string"')
    server.command("schema", "add", "typed-value", tmp_path / "text.avsc")
    assert "typed-value" in post(server, "topics/typed/records", {"value": "a"})[1]["note"]
    assert "note" not in post(server, "topics/typed/records", {"value_base64": "AAAAAAECYQ=="})[1]


def test_http_says_which_records_were_stored_if_a_partition_refuses(server):
    server.command("topic", "create", "partial", "-p", 2, "--set", "max.message.bytes=2000")
    status, answer = post(server, "topics/partial/records", [
        {"value": "x" * 3000, "partition": 0}, {"value": "small", "partition": 1}])
    assert status >= 400 and answer["error"]["code"] == "CW-1008"
    assert answer["records"] == [None, {"partition": 1, "offset": 0}]


def test_lists_show_replicas_sizes_lag_and_client_ids(cluster, server):  # noqa: F811
    cluster.create("listed", 3)
    producer = Producer({"bootstrap.servers": cluster.kafka, "client.id": "till-7"})
    for number in range(30):
        producer.produce("listed", b"x" * 100, partition=number % 3)
    assert producer.flush(SECONDS) == 0
    everyone = sorted(row["name"] for row in rows(server, "cluster", "servers"))
    partitions = rows(server, "topic", "describe", "listed")["partition_states"]
    for partition in partitions:
        assert sorted(partition["replicas"]) == sorted(partition["in_sync_replicas"]) == everyone
        assert partition["leader"] in everyone
    [topic] = [row for row in rows(server, "topic", "list") if row["topic"] == "listed"]
    assert topic["bytes"] == sum(partition["bytes"] for partition in partitions) > 3000
    assert server.command("topic", "list").split()[:4] == [
        "TOPIC", "PARTITIONS", "SETTINGS", "BYTES"]

    before = time.time()
    commit(server, "lagging", "listed", 4)
    [group] = [row for row in rows(server, "group", "list") if row["group"] == "lagging"]
    assert group["lag_records"] == 26 and group["lag_seconds"] is not None
    [committed] = [value for one in cluster.running() for value in metric(
        one, "cordwood_group_last_commit_timestamp_seconds", "lagging")]
    assert before - 5 < committed < time.time() + 5

    producers = [row for row in rows(server, "clients") if row["client_id"] == "till-7"]
    assert {row["server"] for row in producers} >= {
        cluster.leader("listed", number) for number in range(3)}


@pytest.mark.parametrize("own", ["1", "2", None])
def test_min_insync_replicas_reads_back_as_set_or_as_the_majority(cluster, server, own):  # noqa: F811
    name, setting = f"minimum-{own}", "min.insync.replicas"
    server.command("topic", "create", name, *(["--set", f"{setting}={own}"] if own else []))
    admin, resource = cluster.admin(), ConfigResource("topic", name)
    eventually(lambda: name in admin.list_topics(timeout=SECONDS).topics)
    expected = {"setting": setting, "value": own or "2", "source": "topic" if own else "default"}
    configs = admin.describe_configs([resource])[resource].result(SECONDS)
    assert configs[setting].value == expected["value"]
    assert expected in rows(server, "topic", "config", name)


def test_topics_are_deleted_by_names_and_patterns_after_one_question(server):
    doomed = {"tmp-a", "tmp-b", "other"}
    for name in (*doomed, "kept-tmp-a"):
        server.command("topic", "create", name)
    words = ("topic", "delete", "other", "tmp-a", "--pattern", "tmp-.*")
    assert server.command(*words, "--dry-run").count("would delete") == 3
    status, output = attempt(server, *words)
    assert status == USAGE and all(f"  {name} and its 0 records" in output for name in doomed)
    assert attempt(server, *words, typing="other")[0] == USAGE
    assert attempt(server, *words, "missing", "--yes")[0] == NOT_FOUND
    assert attempt(server, *words, "--pattern", "tmp-*", "--yes")[0] == NOT_FOUND
    assert attempt(server, *words, "__cordwood_groups", "--yes")[0] == FAILED
    assert "--pattern 'tmp-.*'" in attempt(server, "topic", "delete", "tmp-*", "--yes")[1]
    before = names(server, "topic")
    assert doomed <= before
    assert attempt(server, *words, typing="3 topics")[0] == 0
    assert names(server, "topic") == before - doomed


def test_a_pattern_deletes_only_groups_without_members(cluster, server):  # noqa: F811
    with Queue(cluster.running()) as queue:
        queue.worker()
        for group in ("jobs-old", "jobs-*", "unrelated"):
            server.command("group", "reset", group, "--topic", queue.name, "--to", "start", "--yes")
        before = names(server, "group")
        assert attempt(server, "group", "delete", "jobs-old", queue.name, "--yes")[0] == FAILED
        server.command("group", "delete", "jobs-*", "--yes")
        assert names(server, "group") == before - {"jobs-*"}
        status, output = attempt(server, "group", "delete", "--pattern", "jobs-.*", "--yes")
        assert status == 0 and f"skipped: {queue.name} has 1 member" in output
        assert names(server, "group") == before - {"jobs-*", "jobs-old"}


def test_subjects_and_users_are_deleted_by_patterns(server, tmp_path):
    (tmp_path / "text.avsc").write_text('"string"')
    (tmp_path / "password").write_text("a long password")
    for name in ("old-a", "old-b", "new"):
        server.command("schema", "add", name, tmp_path / "text.avsc")
        server.command("user", "add", name, "--password-file", tmp_path / "password")
    assert attempt(server, "schema", "delete", "new", "old-a:9", "--yes")[0] == NOT_FOUND
    for kind, verb in (("schema", "delete"), ("user", "remove")):
        assert attempt(server, kind, verb, "new", "old-a")[0] == USAGE
        assert attempt(server, kind, verb, "new", "missing", "--yes")[0] == NOT_FOUND
        server.command(kind, verb, "--pattern", "old-.*", "--yes")
        left = server.command(kind, "list")
        assert "new" in left and "old-" not in left
    status, output = attempt(server, "schema", "delete", "--pattern", ".*", "--permanent", "--yes")
    assert status == 0 and output.splitlines() == [
        f"deleted 1 version of old-{letter} permanently" for letter in "ab"]


def test_dead_letters_go_back_once_with_their_headers(cluster, server):  # noqa: F811
    with Queue(cluster.running(), partitions=2) as queue:
        queue.add_target()
        queue.configure({COPY: None})
        post(server, f"topics/{queue.name}/records", [
            {"key": key, "value": key * 2, "partition": 1, "headers": {"origin": "shop"}}
            for key in "abcd"])
        worker = queue.worker(cluster.servers[cluster.leader(queue.name, 1)])
        worker.partitions = [1]
        assert worker.take() == first_deliveries(4)
        worker.acknowledge((0, 3, REJECT, ACCEPT, REJECT, REJECT))
        eventually(lambda: len(queue.letters()) == 3)
        post(server, f"topics/{queue.target}/records", {"value": "not a dead letter"})

        def sent(*options):
            return [row["sent"] for row in rows(server, "group", "redrive", queue.name, *options)]

        assert sent("--dry-run") == [3]
        status, output = attempt(server, "group", "redrive", queue.name)
        assert status == USAGE and f"3 records for {queue.name}" in output
        assert attempt(server, "group", "redrive", queue.name, "-n", "1", typing=queue.name)[0] == 0
        assert sent("--yes") == [2]
        assert sent("--yes", "--from", "1", "-n", "1") == [1]
        assert sent("--yes") == []
        again = read(server, queue.name, 1)[4:]
        assert [(record["key"], record["value"]) for record in again] == [
            (key, key * 2) for key in "acdc"]
        assert again[0]["headers"] == [{"name": "origin", "value": "shop"},
                                       {"name": "cordwood.redrive.group", "value": queue.name}]


def test_a_redrive_uses_copies_of_expired_records_and_names_what_it_skips(server):
    def letter(offset, value=None, topic="jobs", group="crew"):
        fields = {"topic": topic, "partition": "0", "offset": str(offset), "group": group}
        return {"value": value,
                "headers": {f"__dlq.errors.{name}": text for name, text in fields.items()}}

    for name in ("jobs", "dlq.jobs"):
        server.command("topic", "create", name)
    post(server, "topics/jobs/records", [{"value": str(number)} for number in range(1500)])
    server.command("topic", "trim", "jobs", "--before", 2, "--yes")
    # More letters than one step takes.
    post(server, "topics/dlq.jobs/records", [
        letter(0), letter(1, "copy"), letter(2, group="others"), letter(0, "x", topic="gone"),
        letter(0, "x", topic="__cordwood_audit"), *map(letter, range(300, 1500))])
    words = ("group", "redrive", "crew", "--dead-letter-topic", "dlq.jobs", "--yes")
    status, output = attempt(server, *words)
    assert status == FAILED
    assert "skipped dlq.jobs-0 offset 0: its record is gone" in output
    assert "skipped dlq.jobs-0 offset 3: gone-0 does not exist" in output
    assert "skipped dlq.jobs-0 offset 4: __cordwood_audit is an internal topic" in output
    assert attempt(server, *words) == (0, "no dead letters to send\n")
    assert server.command("consume", "jobs", "--from", 1500).split() == [
        "copy", *map(str, range(300, 1500))]

    # A refused record is named, and waits for the next run.
    server.command("topic", "create", "small", "--set", "max.message.bytes=2000")
    post(server, "topics/dlq.jobs/records", letter(0, "x" * 3000, topic="small"))
    for _ in range(2):
        status, output = attempt(server, *words)
        assert status == FAILED and "1 dead letter for small from dlq.jobs-0 offset 1205" in output
