# SPDX-License-Identifier: Apache-2.0
"""Names are bytes: CRLF, combining marks and equivalent spellings in each format with names."""

import json
import subprocess
import urllib.parse
import urllib.request

import pytest
from kafka.protocol.consumer import OffsetCommitRequest, OffsetFetchRequest
from kafka.protocol.metadata import FindCoordinatorRequest

from batches import batch
from clients import Client
from cluster import Cluster
from kafka_wire import INVALID_TOPIC, NONE, Wire, produce, produced
from prometheus import PlainText, Prometheus, scrape
from server import Server, environment, eventually

GROUPS = [
    "report\r\n", 'a"\u0301b', "a\\\u0301", '\u0600"', "nul\0", "\u0301",
    # Canonically equivalent, but different names to Kafka and Prometheus.
    "caf\u00e9", "cafe\u0301", "K", "\u212a", "\u00c5", "\u212b", "A\u030a"]
TOPIC_AUTHORIZATION_FAILED = 29
RECORDS = 20
OFFSETS = {group: offset for offset, group in enumerate(GROUPS, start=1)}
LAGS = {group: RECORDS - offset for group, offset in OFFSETS.items()}


def commit(server, group):
    """Commits the group's offset; returns whether the server has taken it."""
    topic = OffsetCommitRequest.OffsetCommitRequestTopic
    partition = topic.OffsetCommitRequestPartition(
        partition_index=0, committed_offset=OFFSETS[group], committed_leader_epoch=-1,
        committed_metadata="")
    with Wire(server) as wire:
        response = wire.ask(OffsetCommitRequest(
            version=7, group_id=group, member_id="", generation_id_or_member_epoch=-1,
            group_instance_id=None, topics=[topic(name="orders", partitions=[partition])]))
    return response.topics[0].partitions[0].error_code == NONE


def fill(servers):
    client = Client(servers[0].channel())
    client.create("orders")
    client.produce("orders", [b"1"] * RECORDS)
    for group in GROUPS:
        eventually(lambda group=group: any(commit(server, group) for server in servers))


@pytest.fixture(scope="module")
def server(binary, tmp_path_factory):
    """A server that has read the groups from its disk."""
    server = Server(binary, tmp_path_factory.mktemp("names"))
    try:
        fill([server.start()])
        assert server.stop() == 0
        server.start()
        eventually(lambda: b"cordwood_group_lag_records{" in scrape(server.admin)[1])
        yield server
    finally:
        server.kill()


def cordwood(binary, server, *arguments, given=b""):
    result = subprocess.run([binary, *arguments], input=given, capture_output=True, timeout=60,
                            env={**environment({}), "CORDWOOD_SERVER": server.address})
    assert result.returncode == 0, result.stderr
    return result.stdout.decode()


def get(server, path):
    with urllib.request.urlopen(f"http://{server.admin}/api/v1{path}", timeout=60) as answer:
        return json.load(answer)


def listed_one_by_one(server):
    names, token = [], ""
    for _ in GROUPS:
        query = urllib.parse.urlencode({"page_size": 1, "page_token": token})
        page = get(server, f"/groups?{query}")
        names += [group["name"] for group in page["groups"]]
        token = page["next_page_token"]
        if not token:
            break
    return names


def test_promtool_accepts_the_page(server):
    result = subprocess.run(["promtool", "check", "metrics"], input=scrape(server.admin)[1],
                            capture_output=True, timeout=60)
    assert result.returncode == 0, result.stderr


def test_prometheus_has_one_series_for_each_group_in_both_formats(server, tmp_path):
    text = PlainText(server.admin)
    targets = {"open-metrics": server.admin, "text": text.address}
    prometheus = Prometheus(tmp_path, [
        {"job_name": job, "static_configs": [{"targets": [target]}]}
        for job, target in targets.items()])
    try:
        for job in targets:
            def scraped(job=job):
                # A scrape can exceed its time on a busy machine; any other error is final.
                for target in prometheus.ask("targets")["activeTargets"]:
                    assert not target["lastError"] or "deadline" in target["lastError"]
                return prometheus.query(f'cordwood_group_lag_records{{job="{job}"}}')

            found = [(labels["group"], value) for labels, value in eventually(scraped)]
            assert sorted(found) == sorted(LAGS.items())
    finally:
        prometheus.close()
        text.close()


def test_each_group_has_its_own_offset_and_row_in_kafkas_responses(server):
    asked = [OffsetFetchRequest.OffsetFetchRequestGroup(group_id=group, topics=None)
             for group in GROUPS]
    with Wire(server) as wire:
        fetched = wire.ask(OffsetFetchRequest(version=8, groups=asked, require_stable=False))
        found = wire.ask(FindCoordinatorRequest(version=4, key_type=0, coordinator_keys=GROUPS))
    assert {group.group_id: [topic.partitions[0].committed_offset for topic in group.topics]
            for group in fetched.groups} == {group: [offset] for group, offset in OFFSETS.items()}
    assert [row.key for row in found.coordinators] == GROUPS


def test_json_has_each_group(binary, server):
    assert sorted(listed_one_by_one(server)) == sorted(GROUPS)
    for group, offset in OFFSETS.items():
        described = get(server, "/groups/" + urllib.parse.quote(group, safe=""))
        assert described["group"]["name"] == group
        assert [row["committed_offset"] for row in described["offsets"]] == [offset]
    listed = json.loads(cordwood(binary, server, "group", "list", "-o", "json"))
    assert sorted(row["group"] for row in listed) == sorted(GROUPS)
    assert len(cordwood(binary, server, "group", "list").splitlines()) == 1 + len(GROUPS)
    top = json.loads(cordwood(binary, server, "top", "--count", "1", "-o", "json"))
    assert {row["group"]: row["lag"] for row in top["groups"]} == LAGS


def test_pages_of_a_cluster_skip_no_spelling(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    try:
        fill(list(cluster.start().servers.values()))
        assert sorted(listed_one_by_one(cluster.servers[2])) == sorted(GROUPS)
    finally:
        cluster.kill()


def test_a_topic_has_one_spelling(binary, make_server):
    """Access rules compare bytes, so a second spelling would evade the rule for the first."""
    server = make_server()
    client = Client(server.channel())
    client.create("Kafka")
    cordwood(binary, server, "acl", "allow", "*", "all", "--topic", "*")
    cordwood(binary, server, "acl", "allow", "*", "all", "--cluster")
    cordwood(binary, server, "acl", "deny", "*", "write", "--topic", "Kafka")
    cordwood(binary, server, "acl", "mode", "enforce")
    with Wire(server) as wire:
        codes = [produced(wire.ask(produce(name, batch([b"1"])))).error_code
                 for name in ("Kafka", "\u212aafka")]
    assert codes == [TOPIC_AUTHORIZATION_FAILED, INVALID_TOPIC]
    assert client.end("Kafka") == 0


def test_a_combining_mark_hides_no_delimiter_of_an_argument(binary, server):
    Client(server.channel()).create("marks")
    cordwood(binary, server, "produce", "marks", "--header", "a=\u0301b=c", given=b"e\n")
    [record] = json.loads(cordwood(binary, server, "consume", "marks", "-o", "json"))
    assert record["headers"] == [{"name": "a", "value": "\u0301b=c"}]
    assert cordwood(binary, server, "consume", "marks", "--format", "%v\u0301\r\n") == "e\u0301\r\n"


def test_files_with_crlf_are_read(binary, make_server, tmp_path):
    for name, text in [("headers", "#\u0301 note\r\nx-key: a\r\n"),
                       ("keys", "#\u0301 note\r\n" + "A" * 43 + "=\r\n")]:
        (tmp_path / name).touch(mode=0o600)
        (tmp_path / name).write_bytes(text.encode())
    (tmp_path / "cordwood.yaml").write_bytes(
        f"gossip:\r\n  keys.file: {tmp_path}/keys\r\n"
        f"telemetry.otlp.headers.file: {tmp_path}/headers\r\nnode:\r\n  id: crlf\r\n".encode())
    server = make_server({"config": tmp_path / "cordwood.yaml"})
    assert '"node_id":"crlf"' in server.log()
