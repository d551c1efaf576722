# SPDX-License-Identifier: Apache-2.0
"""Disks that hang, and disks that are only slow."""

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest

from clients import Client, status_of
from cluster import SECONDS, Cluster
from faulty_disk import HANG, FaultyDiskServer
from kafka_clients import Confluent, Record
from kafka_wire import NONE, Wire, batch, metadata, produce, produced
from server import eventually
from test_admin import CHANGE, call

HUNG = "the disk is hung"


class FaultyDiskCluster(Cluster):
    server_kind = FaultyDiskServer


@pytest.fixture(scope="module")
def started(binary, tmp_path_factory):
    cluster = FaultyDiskCluster(binary, tmp_path_factory.mktemp("disks"))
    for server in cluster.servers.values():
        server.settings["shutdown.wait"] = "1h"
    try:
        yield cluster.start()
    finally:
        cluster.kill()


@pytest.fixture
def cluster(started):
    """A healthy cluster, whose disks are mended after the test."""
    eventually(lambda: status(started.servers[1])["healthy"], SECONDS, "a healthy cluster")
    yield started
    for server in started.servers.values():
        server.mend_disk()


def status(server):
    result = subprocess.run(
        [server.binary, "cluster", "status", "-o", "json"], env=server.client_environment(),
        capture_output=True, text=True, timeout=SECONDS)
    assert result.stdout, result.stderr
    return json.loads(result.stdout)


def get(server, path):
    """The status and the text of an answer; None if the server has closed the connection."""
    try:
        code, _, body = call(server, path)
    except ConnectionError:
        return None
    return code, body.decode().strip()


def wait_for_readiness(server, answer):
    eventually(lambda: get(server, "/readyz") == answer, SECONDS, f"the answer {answer}")


def write(cluster, topic, *values):
    Confluent().write(cluster, topic, [Record(None, value) for value in values],
                      **{"enable.idempotence": True})


def read(cluster, topic):
    return [record.value for record in Confluent().read(cluster, topic)]


def test_clients_leave_a_leader_whose_writes_hang(cluster):
    topic = cluster.create("orders")
    write(cluster, topic, b"before")
    leader = cluster.servers[cluster.leader(topic)]
    over_http = json.dumps({"partition": {"topic": topic}, "records": [{"value": "aHR0cA=="}]})
    with ThreadPoolExecutor() as pool, Wire(leader) as wire:
        leader.set_delays(writes=HANG, syncs=HANG)
        wire.send(produce(topic, batch([b"wire"]), timeout=10 * SECONDS * 1000))
        waiting_grpc = pool.submit(
            status_of, lambda: Client(leader.channel()).produce(topic, [b"grpc"]))
        waiting_http = pool.submit(call, leader, "/api/v1/records", "POST", CHANGE, over_http)
        write(cluster, topic, b"during")

        # The outcomes of waiting requests are unknown, so they get no error of Cordwood's.
        assert wire.is_closed()
        assert waiting_grpc.result() == (grpc.StatusCode.UNAVAILABLE, None, {})
        assert isinstance(waiting_http.exception(), ConnectionError)

    with pytest.raises(ConnectionError), Wire(leader) as wire:
        wire.ask(metadata([topic]))
    code, _, details = status_of(lambda: Client(leader.channel()).produce(topic, [b"late"]))
    assert (code, details["leader_address"]) == (grpc.StatusCode.UNAVAILABLE, "")
    assert call(leader, "/api/v1/records", "POST", CHANGE, over_http)[0] == 503

    leader.mend_disk()
    wait_for_readiness(leader, (200, "ok"))
    write(leader, topic, b"after")
    known = [value for value in read(leader, topic) if value not in (b"wire", b"grpc", b"http")]
    assert known == [b"before", b"during", b"after"]


def test_an_idle_server_reports_its_hung_disk_and_counts_as_absent(cluster):
    topic = cluster.create("idle")
    number = cluster.leader(topic)
    hung = cluster.servers[number]
    stopping, other = (server for server in cluster.servers.values() if server is not hung)
    earlier_log = hung.log()
    hung.set_delays(syncs=HANG)

    eventually(lambda: "standing aside" in hung.log().removeprefix(earlier_log), SECONDS, "the log")
    assert HUNG in hung.log().removeprefix(earlier_log)
    assert (get(hung, "/readyz"), get(hung, "/livez")) == ((503, "hung"), (200, "ok"))
    assert 'cordwood_hung{cause="disk"} 1' in get(hung, "/metrics")[1]
    for server in (hung, other):
        found = status(server)
        problem = found["problems"][0]
        assert (found["healthy"], problem["kind"], problem["servers"]) == (
            False, "disk-hung", [number])
        assert str(hung.data) in problem["message"]
    with Wire(other) as wire:
        eventually(lambda: wire.ask(metadata([topic])).topics[0].partitions[0].leader_id
                   not in (number, -1), SECONDS, "another leader of the idle partition")

    stopping.process.terminate()
    eventually(lambda: f"server {number} has a hung disk" in stopping.log()
               or not stopping.is_running(), SECONDS, "the delay of the stop")
    assert stopping.is_running(), stopping.log()
    write(cluster, topic, b"stored")

    hung.mend_disk()
    assert stopping.wait(SECONDS) == 0
    stopping.start()
    wait_for_readiness(hung, (200, "ok"))
    assert 'cordwood_hung{cause="disk"} 0' in get(hung, "/metrics")[1]
    assert read(cluster, topic) == [b"stored"]


def test_a_server_without_peers_keeps_its_clients_waiting(binary, tmp_path):
    server = FaultyDiskServer(binary, tmp_path).start()
    try:
        Client(server.channel()).create("orders")
        request = produce("orders", batch([b"patient"]), timeout=10 * SECONDS * 1000)
        with Wire(server) as wire:
            server.set_delays(writes=HANG, syncs=HANG)
            wire.send(request)
            wait_for_readiness(server, (503, "hung"))
            assert get(server, "/livez") == (200, "ok")
            assert wire.says_nothing(2)
            server.mend_disk()
            assert produced(wire.receive(request)).error_code == NONE
        wait_for_readiness(server, (200, "ok"))
    finally:
        server.kill()


def test_a_confirmed_trim_on_a_slow_disk_outlasts_a_kill(binary, tmp_path):
    server = FaultyDiskServer(binary, tmp_path).start()
    try:
        client = Client(server.channel())
        client.create("orders")
        client.produce("orders", [b"deleted", b"kept"])
        server.set_delays(syncs=300)
        server.command("topic", "trim", "orders", "--before", "1", "--yes")
        server.crash()
        server.mend_disk()
        server.start()
        assert server.command("consume", "orders") == "kept\n"
    finally:
        server.kill()


def test_a_new_topic_on_a_slow_disk_holds_up_no_producer(binary, tmp_path):
    server = FaultyDiskServer(binary, tmp_path).start()
    try:
        client = Client(server.channel())
        client.create("old")
        server.set_delays(syncs=300)
        with ThreadPoolExecutor() as pool:
            creation = pool.submit(server.command, "topic", "create", "new", "-p", 500)

            def log_count():
                return sum(1 for _ in server.data.glob("partitions/*/checkpoint"))
            eventually(lambda: log_count() > 10, SECONDS, "the first new logs")
            client.produce("old", [b"x"])
            assert log_count() < 400
            server.mend_disk()
            creation.result()
    finally:
        server.kill()


@pytest.mark.parametrize("milliseconds", [700, 3000])
def test_slow_syncs_on_all_servers_are_no_outage(cluster, milliseconds):
    topic = cluster.create(f"slow-{milliseconds}")
    write(cluster, topic, b"fast")
    hang_count = cluster.log().count(HUNG)
    for server in cluster.servers.values():
        server.set_delays(syncs=milliseconds)
    values = [b"one", b"two", b"three"]
    for value in values:
        write(cluster, topic, value)
    assert read(cluster, topic) == [b"fast", *values]
    assert cluster.log().count(HUNG) == hang_count


def test_slow_disks_are_named(cluster):
    def messages():
        found = status(cluster.servers[1])
        return not found["healthy"] and [
            row["message"].split(":")[0] for row in found["problems"] if row["kind"] == "disk-slow"]

    for server in cluster.servers.values():
        server.set_delays(syncs=400)
    eventually(lambda: messages() == ["the disks of all servers are slow"], SECONDS, "all disks")
    slow = cluster.servers[2]
    assert "the disk is slow" in slow.log()
    assert "cordwood_disk_slow 1" in get(slow, "/metrics")[1]

    for number in (1, 3):
        cluster.servers[number].mend_disk()
    eventually(lambda: messages() == ["the disk of server 2 (server-2) is slow"], SECONDS,
               "one disk")
    slow.mend_disk()
    eventually(lambda: "the disk is no longer slow" in slow.log(), SECONDS, "the end")
