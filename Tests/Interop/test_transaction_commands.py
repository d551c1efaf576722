# SPDX-License-Identifier: Apache-2.0
"""Transactions as gRPC, HTTP, the command line and the metrics show them.

CORDWOOD_RELEASED_BIN names the program of a release without transactions; without it, one test is
skipped.
"""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import urllib.parse
import urllib.request

import confluent_kafka
import grpc
import pytest
from confluent_kafka import TopicPartition

from clients import Client, book, logs, place, status_of
from cluster import SECONDS, cluster  # noqa: F401
from prometheus import scrape
from server import environment, eventually
from test_admin import CHANGE, call

UNCOMMITTED = ["--isolation", "uncommitted"]
SERIES = re.compile(r"(?m)^cordwood_((?:transaction|partition_unstable)\S+) (\S+)$")


class Writer:
    """A transactional producer."""

    def __init__(self, site, name):
        self.site, self.name = site, name
        self.producer = confluent_kafka.Producer({
            "bootstrap.servers": site.kafka, "transactional.id": name, "log_level": 0,
            "transaction.timeout.ms": 600_000})
        self.producer.init_transactions(SECONDS)

    def begin(self, topic, *values, partition=0):
        """Opens a transaction with records whose key is their first letter."""
        self.producer.begin_transaction()
        return self.write(topic, *values, partition=partition)

    def write(self, topic, *values, partition=0):
        for value in values:
            self.producer.produce(topic, value, value[0], partition)
        assert self.producer.flush(SECONDS) == 0
        return self

    def add_offset(self, group, topic, offset):
        consumer = confluent_kafka.Consumer(
            {"bootstrap.servers": self.site.kafka, "group.id": group})
        self.producer.send_offsets_to_transaction(
            [TopicPartition(topic, 0, offset)], consumer.consumer_group_metadata(), SECONDS)
        consumer.close()
        return self

    def commit(self):
        self.producer.commit_transaction(SECONDS)

    def abort(self):
        self.producer.abort_transaction(SECONDS)


def run(server, *arguments, binary=None, local=False):
    """Runs a command, over the local socket as the administrator or else without a name."""
    variables = environment({"data_dir": server.data}) if local else server.client_environment()
    return subprocess.run([binary or server.binary, *arguments], env=variables, text=True,
                          stdin=subprocess.DEVNULL, capture_output=True, timeout=SECONDS)


def output(server, *arguments, **options):
    result = run(server, *arguments, **options)
    assert result.returncode == 0, result.stderr
    return result.stdout


def consume(server, topic, *arguments, **options):
    return output(server, "consume", topic, *arguments, **options).split()


def listed(server, *arguments):
    rows = json.loads(output(server, "transaction", "list", "-o", "json", *arguments))
    return {row["id"]: row for row in rows}


def settle(server, topic, end, partition=0):
    """Waits until the markers up to an offset are there, which follow the producer's call."""
    client = Client(server.channel())
    eventually(lambda: client.end(topic, partition) == end, SECONDS, f"the stable offset {end}")


def fill(site, server, topic):
    """Writes a1 b1 (commit) a2 b2 (abort) a3 (commit) b4 (abort) a5, and leaves the last open."""
    writer = Writer(site, f"{topic}-writer")
    writer.begin(topic, "a1", "b1").commit()
    writer.begin(topic, "a2", "b2").abort()
    writer.begin(topic, "a3").commit()
    writer.begin(topic, "b4").abort()
    writer.begin(topic, "a5")
    settle(server, topic, 10)
    return writer


@contextlib.contextmanager
def following(server, topic, *arguments, binary=None):
    """Yields a function that returns the next values of `consume --follow`."""
    # The time limit ends a command that prints too little, and so the reading.
    command = ["timeout", str(SECONDS), binary or server.binary, "consume", topic, "--follow",
               *arguments]
    with subprocess.Popen(command, env=server.client_environment(), text=True,
                          stdout=subprocess.PIPE) as process:
        try:
            yield lambda count: [process.stdout.readline().strip() for _ in range(count)]
        finally:
            process.terminate()


def metrics(*servers):
    """The sums of the series about transactions."""
    sums = {}
    for server in servers:
        page = scrape(server.admin)[1].decode()
        for name, value in SERIES.findall(page):
            sums[name] = sums.get(name, 0) + float(value)
    return sums


def follower(cluster, topic):  # noqa: F811
    leader = cluster.leader(topic)
    return next(server for number, server in cluster.servers.items() if number != leader)


def test_the_command_line_reads_both_isolations_and_ends(cluster):  # noqa: F811
    topic = cluster.create("read", partitions=2)
    server = follower(cluster, topic)
    writer = fill(cluster, server, topic)
    assert consume(server, topic) == ["a1", "b1", "a3"]
    assert consume(server, topic, *UNCOMMITTED) == ["a1", "b1", "a2", "b2", "a3", "b4", "a5"]
    assert consume(server, topic, "--latest") == ["b1", "a3"]
    assert consume(server, topic, "--from", "-1") == ["a3"]
    assert consume(server, topic, "--from", "-2") == ["b1", "a3"]
    assert consume(server, topic, "--from", "-3", *UNCOMMITTED) == ["a3", "b4", "a5"]
    for offset in ("7", "10", "11"):  # Only filtered offsets follow, the stable offset, the end.
        assert consume(server, topic, "-p", "0", "--from", offset) == []
    assert run(server, "consume", topic, "--latest", *UNCOMMITTED).returncode == 2
    with (following(server, topic) as committed,
          following(server, topic, *UNCOMMITTED) as everything):
        assert committed(3) == ["a1", "b1", "a3"] and everything(7)[-1] == "a5"
        writer.write(topic, "b5")
        assert everything(1) == ["b5"]
        writer.abort()
        writer.begin(topic, "a6").commit()
        assert committed(1) == everything(1) == ["a6"]


@pytest.mark.parametrize("encoded", [False, True])
def test_a_stream_moves_over_filtered_offsets(shared, client, topic, encoded):
    writer = fill(shared, shared, topic)

    def summary(message):
        return (bool(message.records or message.encoded_batches), message.next_offset,
                message.high_watermark, message.uncommitted_end)
    assert list(map(summary, client.consume(topic, 7, encoded=encoded))) == [(False, 10, 10, 11)]
    for isolation, end in ((logs.ISOLATION_UNSPECIFIED, 10), (logs.ISOLATION_UNCOMMITTED, 11)):
        request = logs.ListOffsetsRequest(isolation=isolation, positions=[
            logs.StartPosition(partition=place(topic), latest=logs.Latest())])
        [found] = client.log.ListOffsets(request, timeout=SECONDS).results
        assert (found.offset, found.high_watermark, found.uncommitted_end) == (end, end, 11)
    code, _, _ = status_of(lambda: client.consume(topic, isolation=9))
    assert code == grpc.StatusCode.INVALID_ARGUMENT
    stream = client.consume(topic, 7, encoded=encoded, follow=True)
    assert summary(next(stream)) == (False, 10, 10, 11)
    writer.abort()
    assert summary(next(stream)) == (False, 12, 12, 12)
    writer.begin(topic, "a6").commit()
    assert summary(next(stream)) == (True, 14, 14, 14)
    stream.cancel()


def test_the_last_records_lie_before_a_long_aborted_transaction(shared, topic):
    writer = Writer(shared, f"{topic}-writer")
    writer.begin(topic, "a1", "a2", "a3").commit()
    writer.begin(topic, *["x" * 100] * 3000).abort()
    settle(shared, topic, 3005)
    assert consume(shared, topic, "--from", "-2") == ["a2", "a3"]
    assert consume(shared, topic, "--from", "-9") == ["a1", "a2", "a3"]


def test_a_group_with_pending_offsets_is_not_deleted(shared, topic):
    group = f"{topic}-readers"
    output(shared, "group", "reset", group, "--topic", topic, "--to", "start", "--yes")
    writer = Writer(shared, f"{topic}-writer").begin(topic, "a1").add_offset(group, topic, 1)
    refusal = run(shared, "group", "delete", group, "--yes").stderr
    assert "has offsets in an open transaction" in refusal
    writer.abort()
    eventually(lambda: run(shared, "group", "delete", group, "--yes").returncode == 0, SECONDS,
               "the group is deleted")


def test_a_segments_dump_names_transactions(shared, topic):
    Writer(shared, f"{topic}-writer").begin(topic, "a1").commit()
    settle(shared, topic, 2)
    stores = pathlib.Path(shared.data).glob("partitions/*/*.store")
    dumps = "".join(run(shared, "debug", "dump-segment", store).stdout for store in stores)
    assert "transaction of producer" in dumps and "transaction marker of producer" in dumps


def test_the_books_api_reads_committed_records(cluster):  # noqa: F811
    server = follower(cluster, "default")
    writer = fill(cluster, server, "default")
    log = Client(server.channel()).book

    def one(offset):
        return log.Consume(book.ConsumeRequest(offset=offset), timeout=SECONDS).record.value
    assert [one(offset) for offset in (0, 1, 6)] == [b"a1", b"b1", b"a3"]
    for offset in (2, 3, 8, 9, 10, 11, 12):
        with pytest.raises(grpc.RpcError) as failure:
            one(offset)
        assert failure.value.code() == grpc.StatusCode.OUT_OF_RANGE
        assert offset != 10 or "0..<10" in failure.value.details()
    stream = log.ConsumeStream(book.ConsumeRequest(offset=2), timeout=SECONDS)
    assert next(stream).record.offset == 6
    writer.commit()
    assert next(stream).record.value == one(10) == b"a5"
    stream.cancel()


def test_http_reads_both_isolations_and_tails_an_open_transaction(shared, topic):
    writer = fill(shared, shared, topic)

    def page(query):
        found = call(shared, f"/api/v1/topics/{topic}/records?{query}")[2]
        return ([record["offset"] for record in found["records"]], found["next_offset"],
                found["high_watermark"], found["uncommitted_end"])
    assert page("last=2") == ([1, 6], 10, 10, 11)
    assert page("offset=7") == page("offset=10") == ([], 10, 10, 11)
    assert page("offset=7&isolation=uncommitted") == ([8, 10], 11, 11, 11)
    assert call(shared, f"/api/v1/topics/{topic}/records?isolation=dirty")[0] == 400
    address = f"http://{shared.admin}/api/v1/topics/{topic}/tail"
    with urllib.request.urlopen(address, timeout=SECONDS) as tail:
        writer.commit()
        event = next(line for line in tail if line.startswith(b"data: "))
    assert [record["offset"] for record in json.loads(event[6:])["records"]] == [10]


def test_any_server_lists_describes_and_aborts(cluster):  # noqa: F811
    topic, name = cluster.create("managed", partitions=2), "a/b <i>"
    servers = list(cluster.servers.values())
    before = metrics(*servers)
    writer = Writer(cluster, name)
    writer.begin(topic, "a1").commit()
    writer.begin(topic, "a2", "b2").write(topic, "c2", partition=1).add_offset("billing", topic, 1)
    found = json.loads(output(servers[0], "transaction", "describe", name, "-o", "json"))
    assert (found["state"], found["groups"], found["timeout_seconds"]) == (
        "Ongoing", ["billing"], 600)
    assert found["partitions"] == [{"topic": topic, "partition": number} for number in (0, 1)]
    [coordinator] = [each for each in servers if each.settings["node.id"] == found["coordinator"]]
    server = next(each for each in servers if each is not coordinator)
    assert listed(server)[name]["partitions"] == found["partitions"]
    assert re.search(rf"(?m)^{name} +Ongoing +[\d.]+ +600 +2 +1$",
                     output(server, "transaction", "list"))
    assert re.match(rf"{name}  Ongoing, began .*{topic} +1\n.*billing\n",
                    output(server, "transaction", "describe", name), re.S)
    unstable = f'partition_unstable_records{{topic="{topic}",partition="0"}}'
    assert metrics(*servers)[unstable] == 2

    def figures_of_coordinator():
        # Leader balancing may move the coordinator at any time.
        described = output(server, "transaction", "describe", name, "-o", "json")
        number = json.loads(described)["coordinator"]
        figures = metrics(*(each for each in servers if each.settings["node.id"] == number))
        return figures.get("transactions_open") and figures

    figures = eventually(figures_of_coordinator, SECONDS, "the coordinator's open transaction")
    assert figures["transactional_ids"] >= figures["transactions_open"] >= 1
    assert figures["transaction_oldest_age_seconds"] > 0

    assert "--yes" in run(server, "transaction", "abort", name).stderr
    assert name in listed(server)
    output(server, "transaction", "abort", name, "--yes")
    eventually(lambda: name not in listed(server), SECONDS, "the end of the transaction")
    with pytest.raises(confluent_kafka.KafkaException):
        writer.commit()
    assert listed(server, "--all")[name]["state"] == "CompleteAbort"
    assert consume(server, topic) == ["a1"]
    after = metrics(*servers)
    assert unstable not in after
    for labels in ('result="commit",cause="producer"', 'result="abort",cause="operator"'):
        series = f"transactions_total{{{labels}}}"
        assert after[series] - before[series] == 1
    assert "CW-1024" in run(server, "transaction", "abort", name, "--yes").stderr
    assert run(server, "transaction", "describe", "unknown").returncode == 3
    assert run(server, "transaction", "abort", "unknown", "--yes").returncode == 3
    path = "/api/v1/transactions/" + urllib.parse.quote(name, safe="")
    assert call(server, path)[2]["transaction"]["state"] == "CompleteAbort"
    assert call(server, path + "/abort", "POST", CHANGE, "{}")[2]["error"]["code"] == "CW-1024"


def test_lag_and_resets_step_over_markers_and_aborted_records(cluster):  # noqa: F811
    topic = cluster.create("lagging")
    server = follower(cluster, topic)
    writer = fill(cluster, server, topic)
    writer.abort()
    other = cluster.create("results")
    for offset, is_behind in ((6, True), (7, False)):
        writer.begin(other, "x").add_offset("reports", topic, offset).commit()

        def row(offset=offset):
            result = run(server, "group", "lag", "reports", "-o", "json")
            rows = json.loads(result.stdout)["partitions"] if result.returncode == 0 else []
            return next((each for each in rows if each["committed"] == offset), None)
        found = eventually(row, SECONDS, "the committed offset")
        assert (found["lag_records"] > 0, found["lag_seconds"] > 0) == (is_behind, is_behind)
    writer.begin(topic, "a6")
    settle(server, topic, 12)
    for target, offset in (("end", 12), ("-1", 6)):
        [reset] = json.loads(output(
            server, "group", "reset", "reports", "--topic", topic, "--to", target, "--dry-run",
            "-o", "json"))
        assert reset["after"] == offset


def test_access_rules_decide_what_is_shown_and_who_aborts(cluster):  # noqa: F811
    topic, hidden = cluster.create("shown"), cluster.create("hidden")
    server = cluster.servers[1]
    writers = [
        Writer(cluster, name).begin(topic, "a").write(hidden, "b").add_offset("secret", topic, 1)
        for name in ("own", "other")]

    def administer(*arguments):
        return output(server, *arguments, local=True)

    def abort(name):
        return run(server, "transaction", "abort", name, "--yes").returncode
    administer("acl", "allow", "*", "describe", "--transactional-id", "own", "--topic", topic)
    administer("acl", "mode", "enforce")
    try:
        [row] = listed(server, "--all").values()
        assert (row["id"], row["partitions"], row["groups"]) == (
            "own", [{"topic": topic, "partition": 0}], [])
        assert run(server, "transaction", "describe", "other").returncode == 4
        assert abort("own") == abort("other") == abort("unknown") == 4
        administer("acl", "allow", "*", "write", "--transactional-id", "own")
        assert (abort("own"), abort("other")) == (0, 4)
        administer("acl", "allow", "*", "alter", "--cluster")
        assert abort("other") == 0
    finally:
        administer("acl", "mode", "off")
    for writer in writers:
        with pytest.raises(confluent_kafka.KafkaException):
            writer.commit()

    def audited():
        audit = run(server, "consume", "__cordwood_audit", local=True).stdout
        lines = map(json.loads, audit.splitlines())
        return [(line["resource"], line["change"]) for line in lines
                if line["request"] == "AbortTransaction" and line["outcome"] == "allowed"]
    eventually(lambda: len(audited()) == 2, SECONDS, "two aborts in the audit")
    own, other = audited()
    assert own == ("own", "abort the open transaction")
    assert other[1] == "abort the open transaction of other"


@pytest.mark.skipif("CORDWOOD_RELEASED_BIN" not in os.environ, reason="needs a released program")
def test_a_released_command_line_reads_beside_transactions_and_exits(cluster):  # noqa: F811
    released = os.environ["CORDWOOD_RELEASED_BIN"]
    topic = cluster.create("released", partitions=2)
    server = follower(cluster, topic)
    writer = fill(cluster, server, topic)
    assert consume(server, topic, binary=released) == ["a1", "b1", "a3"]
    assert consume(server, topic, "--from", "-1", binary=released) == ["a3"]
    assert consume(server, topic, "-p", "0", "--from", "7", binary=released) == []
    with following(server, topic, binary=released) as values:
        assert values(3) == ["a1", "b1", "a3"]
        writer.abort()
        writer.begin(topic, "a6").add_offset("old", topic, 13).commit()
        assert values(1) == ["a6"]
    assert consume(server, topic, binary=released) == ["a1", "b1", "a3", "a6"]
    lag = ["group", "lag", "old", "-o", "json"]
    eventually(lambda: re.search(r'"committed": ?13', run(server, *lag).stdout))
    assert json.loads(output(server, *lag, binary=released))["lag_records"] == 0
