# SPDX-License-Identifier: Apache-2.0
"""Swift members of consumer groups, through `cordwood group consume`, and their gRPC calls."""

import contextlib
import json
import signal
import subprocess
import threading

import grpc
import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import NewTopic

from clients import SECONDS, Client, groups, groups_grpc
from cluster import cluster  # noqa: F401 (a fixture)
from group_journal import Journal
from logins import PASSWORD, SASL, Site
from server import eventually

SESSION = "consumer.session.timeout.ms"


@pytest.fixture
def journal(binary, tmp_path):
    with contextlib.closing(Journal(binary, tmp_path / "journal")) as journal:
        yield journal


def run(server, *arguments):
    return subprocess.run([server.binary, "group", *arguments], env=server.client_environment(),
                          capture_output=True, text=True, timeout=120)


def describe(server, group):
    return json.loads(eventually(lambda: run(server, "describe", group, "-o", "json").stdout))


@contextlib.contextmanager
def load(servers, topic, partitions):
    """Produces to all partitions, and yields the growing list of acknowledged records."""
    producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True,
                         "reconnect.backoff.max.ms": 500, "log_level": 0})
    acknowledged, done = [], threading.Event()

    def note(error, message):
        if error is None and message.offset() is not None:
            acknowledged.append((f"{topic}:{message.partition()}", message.offset()))

    def produce():
        while not done.wait(0.25):
            for partition in range(partitions):
                producer.produce(topic, b"x", partition=partition, on_delivery=note)
            producer.poll(0)

    thread = threading.Thread(target=produce)
    thread.start()
    try:
        yield acknowledged
    finally:
        done.set()
        thread.join()
    assert producer.flush(120) == 0


def test_swift_and_librdkafka_share_partitions_through_crashes(cluster, journal):  # noqa: F811
    topic, first = cluster.create("orders", 12), cluster.servers[1]
    first.command("group", "config", "billing", "--set", f"{SESSION}=15s")
    eventually(lambda: all('"15000"' in each.command("group", "config", "billing", "-o", "json")
                           for each in cluster.servers.values()))

    def crash_coordinator():
        address = describe(first, "billing")["coordinator_address"]
        [server] = [each for each in cluster.servers.values() if each.address == address]
        server.crash()
        return server

    with load(cluster.kafka, topic, 12) as acknowledged:
        # Each knows only one server, and has to discover the others.
        journal.swift("a", first.address, "billing", topic)
        journal.swift("b", cluster.servers[2].address, "billing", topic)
        journal.librdkafka("k", cluster.kafka, "billing", topic)
        journal.wait_for_shares(a=4, b=4, k=4)
        journal.wait_for_records(list(acknowledged))

        journal.kill("b")
        journal.kill("k")
        server = crash_coordinator()
        journal.swift("c", cluster.grpc, "billing", topic)
        journal.librdkafka("l", cluster.kafka, "billing", topic)
        journal.wait_for_shares(a=4, c=4, l=4)
        server.start()
        for name in (topic, "__cordwood_groups"):
            cluster.wait_until_in_sync(name)

        first.crash()
        journal.stop("c")
        journal.wait_for_shares(a=6, l=6)
        first.start()
    assert len({partition for partition, _ in acknowledged}) == 12
    journal.wait_for_records(acknowledged)
    eventually(lambda: [row["lag_records"] for row in describe(first, "billing")["offsets"]]
               == [0] * 12, what="that all offsets are committed")


def test_an_offline_partition_holds_up_no_other(cluster, journal):  # noqa: F811
    cluster.wait_until_in_sync("__cordwood_groups")
    admin = cluster.admin()
    topic = NewTopic("single", 3, replica_assignment=[[1], [2], [3]])
    admin.create_topics([topic])["single"].result(SECONDS)
    with load(cluster.kafka, "single", 3) as acknowledged:
        eventually(lambda: acknowledged)
    cluster.servers[3].crash()
    try:
        journal.swift("a", cluster.grpc, "partial", "single")
        journal.wait_for_records([("single:0", 0), ("single:1", 0)])
    finally:
        cluster.servers[3].start()
    journal.wait_for_records(acknowledged)


def test_a_member_reads_more_topics_than_a_connection_has_streams(make_server, journal):
    server = make_server({"limits.streams": 12})
    client = Client(server.channel())
    for number in range(20):
        client.produce(client.create(f"many-{number}").name, [b"x"])
    journal.swift("a", server.address, "g", "--pattern", "many-.*")
    journal.wait_for_records([(f"many-{number}:0", 0) for number in range(20)])


def wait_for_commit(server, group, offset):
    eventually(lambda: [row["committed"] for row in describe(server, group)["offsets"]] == [offset])


@pytest.mark.parametrize("start, count", [("end", 3), ("start", 0)])
def test_a_reset_position_is_committed_and_reported(shared, client, topic, journal, start, count):
    for _ in range(count):
        client.produce(topic, [b"x"])
    tool = Consumer({"bootstrap.servers": shared.kafka, "group.id": topic})
    with contextlib.closing(tool):
        tool.commit(offsets=[TopicPartition(topic, 0, 10)], asynchronous=False)
    journal.swift("a", shared.address, topic, topic, "--from", start)
    wait_for_commit(shared, topic, count)
    eventually(lambda: "offset out of range" in journal.notices())


def test_commits_pass_markers_and_aborted_records(shared, topic, journal):
    producer = Producer({"bootstrap.servers": shared.kafka, "transactional.id": topic})
    producer.init_transactions(SECONDS)
    for end in (producer.commit_transaction, producer.abort_transaction):
        producer.begin_transaction()
        producer.produce(topic, b"x")
        assert producer.flush(SECONDS) == 0
        end(SECONDS)
    journal.swift("a", shared.address, topic, topic)
    wait_for_commit(shared, topic, 4)
    assert journal.replay()[1] == [(f"{topic}:0", 0)]


def test_a_member_joins_a_live_classic_group(shared, client, journal):
    topic = client.create("converted", 2).name
    journal.librdkafka("k", shared.kafka, topic, topic, protocol="classic")
    journal.wait_for_shares(k=2)
    assert describe(shared, topic)["type"] == "classic"
    journal.swift("a", shared.address, topic, topic, "--assignor", "range")
    journal.wait_for_shares(a=1, k=1)
    eventually(lambda: describe(shared, topic)["state"] == "Stable")
    group = describe(shared, topic)
    assert (group["type"], group["assignor"]) == ("consumer", "range")
    assert {m["client"]: m["type"] for m in group["members"]} == {"a": "consumer", "k": "classic"}
    for member in group["members"]:
        assert member["epoch"] == group["assignment_epoch"] == group["generation"]
        assert member["target_assignment"] == member["assignment"] != []
    assert "TARGET-ASSIGNMENT" in shared.command("group", "describe", topic)


def test_a_member_without_a_coordinator_gives_up_its_partitions(make_server, journal):
    server = make_server()
    client = Client(server.channel())
    client.create("t")
    server.command("group", "config", "g", "--set", f"{SESSION}=4s")
    journal.swift("a", server.address, "g", "t")
    journal.wait_for_shares(a=1)
    server.process.send_signal(signal.SIGSTOP)
    journal.wait_for_shares()
    assert "a: lost t:0" in journal.lines()
    server.process.send_signal(signal.SIGCONT)
    client.produce("t", [b"x"])
    journal.wait_for_records([("t:0", 0)])
    assert server.stop() == 0


def test_count_commits_exactly_the_printed_records(shared, client, topic):
    client.produce(topic, [b"%d" % number for number in range(9)])
    consume = ("group", "consume", topic, topic, "-n", "2")
    assert shared.command(*consume, "--from", "-8") == "1\n2\n"
    assert shared.command(*consume, "--from", "end") == "3\n4\n"
    shared.command("topic", "trim", topic, "--before", "7", "--yes")
    rest = json.loads(shared.command(*consume, "--from", "end", "-o", "json"))
    assert [record["value"] for record in rest] == ["7", "8"]
    assert describe(shared, topic)["members"] == []


def test_a_start_offset_outside_the_log_moves_to_its_nearer_end(shared, client, topic, journal):
    client.produce(topic, [b"%d" % number for number in range(5)])
    shared.command("topic", "trim", topic, "--before", "3", "--yes")
    assert shared.command("group", "consume", "early", topic, "--from", "0", "-n", "1") == "3\n"
    journal.swift("a", shared.address, topic, topic, "--from", "99")
    wait_for_commit(shared, topic, 5)


def test_a_static_member_resumes_at_its_start_position(shared, client, topic, journal):
    client.produce(topic, [b"old"])
    arguments = (topic, topic, "--instance-id", "one", "--from", "end")
    journal.swift("a", shared.address, *arguments)
    wait_for_commit(shared, topic, 1)
    assert "CW-1026" in run(shared, "consume", *arguments).stderr
    epoch = describe(shared, topic)["generation"]
    journal.stop("a")
    client.produce(topic, [b"new"])
    assert shared.command("group", "consume", *arguments, "-n", "1") == "new\n"
    assert describe(shared, topic)["generation"] == epoch


def test_a_pattern_follows_created_and_recreated_topics(shared, client, journal):
    client.create("not-followed-1")
    journal.swift("a", shared.address, "followers", "--pattern", r"followed-\d")
    for count in (1, 2):
        client.produce(client.create("followed-1").name, [b"x"])
        journal.wait(lambda _, records, n=count: records == [("followed-1:0", 0)] * n, "the record")
        shared.command("topic", "delete", "followed-1", "--yes")
    journal.wait_for_shares()
    journal.stop("a")


def test_a_member_waits_for_offsets_in_an_open_transaction(shared, client, topic, journal):
    client.produce(topic, [b"0", b"1"])
    producer = Producer({"bootstrap.servers": shared.kafka, "transactional.id": topic})
    producer.init_transactions(SECONDS)
    producer.begin_transaction()
    tool = Consumer({"bootstrap.servers": shared.kafka, "group.id": topic})
    with contextlib.closing(tool):
        producer.send_offsets_to_transaction(
            [TopicPartition(topic, 0, 1)], tool.consumer_group_metadata(), SECONDS)
    journal.swift("a", shared.address, topic, topic)
    journal.wait_for_shares(a=1)
    assert describe(shared, topic)["offsets"][0]["committed"] is None
    producer.commit_transaction(SECONDS)
    journal.wait(lambda _, records: records, "a record")
    assert journal.replay()[1] == [(f"{topic}:0", 1)]


@pytest.mark.parametrize("arguments, code", [
    (["consume", "g"], "CW-6003"), (["consume", "g", "a b"], "CW-1004"),
    (["consume", "g", "--pattern", "("], "CW-1001"),
    (["consume", "g", "t", "--assignor", "fair"], "CW-1001"),
    (["config", "g", "--set", "colour=red"], "CW-1013"),
    (["config", "g", "--set", f"{SESSION}=1"], "CW-1012")])
def test_invalid_arguments_are_rejected(shared, arguments, code):
    result = run(shared, *arguments)
    assert result.returncode != 0 and code in result.stderr, result.stderr


def test_the_server_fences_commits(client):
    topic, stub = client.create("fenced"), groups_grpc.GroupServiceStub(client.channel)

    def heartbeat(epoch):
        request = groups.HeartbeatRequest(
            group="fenced", member_id="m", member_epoch=epoch, topics=[topic.name])
        [response] = stub.Heartbeat(iter([request]), timeout=SECONDS)
        return response.member_epoch

    def commit(epoch, offset, partition=0):
        entry = groups.OffsetToCommit(topic_id=topic.id, partition=partition, offset=offset)
        return stub.CommitOffsets.future(groups.CommitOffsetsRequest(
            group="fenced", member_id="m", member_epoch=epoch, offsets=[entry]), SECONDS).code()

    epoch = heartbeat(0)
    assert commit(epoch, 5) == grpc.StatusCode.OK
    assert commit(epoch, 6, partition=1) == grpc.StatusCode.NOT_FOUND
    assert commit(epoch + 9, 6) == grpc.StatusCode.FAILED_PRECONDITION
    heartbeat(-1)
    assert commit(epoch, 6) == grpc.StatusCode.FAILED_PRECONDITION
    assert commit(-1, 6) == grpc.StatusCode.INVALID_ARGUMENT
    request = groups.FetchOffsetsRequest(group="fenced", topic_id=topic.id, partitions=[0])
    assert dict(stub.FetchOffsets(request, timeout=SECONDS).offsets) == {0: 5}


def test_members_need_rights_at_every_server(binary, tmp_path, journal):
    (tmp_path / "password").write_text(PASSWORD)
    login = ("--auth-user", "alice", "--auth-password-file", str(tmp_path / "password"))
    with Site(binary, tmp_path, SASL, count=3) as site:
        site.run("topic", "create", "other")
        site.run("acl", "allow", "alice", "read", "--topic", "orders", "--group", "g")
        site.set_mode("enforce")
        for server in site.servers:
            for arguments in (("consume", "h", "orders"), ("consume", "g", "other"),
                              ("config", "g", "--set", f"{SESSION}=9s")):
                assert "CW-1020" in run(server, *arguments, *login).stderr
        members = [journal.swift(name, server.address, "g", "--pattern", "o.*", *login)
                   for name, server in zip("abc", site.servers)]
        journal.wait_for_records([("orders:0", 0)])
        eventually(lambda: "Stable, 3 members" in run(site.first, "describe", "g", *login).stdout)
        assert "other" not in journal.notices()
        site.run("acl", "deny", "alice", "read", "--group", "g")
        assert all(member.wait(SECONDS) != 0 for member in members)
        assert sum(line.startswith("error:") and "CW-1020" in line for line in journal.lines()) == 3
