# SPDX-License-Identifier: Apache-2.0
"""Commands say what they delete, and delete nothing else."""

import json
import signal
import subprocess

from clients import Client, topics
from server import environment, eventually
from test_debug_repair import debug, write_and_damage

SECONDS = 60
PORTS = {"gossip.bind": "127.0.0.1:0",
         **{f"listen.{name}.address": "127.0.0.1:0"
            for name in ("grpc", "kafka", "admin", "schemas")}}


def files_of(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def test_a_repair_names_the_offsets_before_it_discards_them(binary, make_server):
    server = make_server()
    write_and_damage(server, server)
    before = files_of(server.data)
    asked = debug(binary, "repair", server.data)
    assert asked.returncode != 0
    assert "to discard: orders-0: 1 record at offsets 1 to 1" in asked.stderr
    assert files_of(server.data) == before
    [row] = json.loads(debug(binary, "repair", server.data, "--yes", "-o", "json").stdout)
    assert row["ranges"] == [{"start": 1, "end": 2}]
    assert server.start().command("consume", "orders") == "first\nlast\n"


def run_fresh(binary, data, output):
    """Starts and stops `dev --fresh`; returns what it has said."""
    with open(output, "wb") as said:
        process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", binary, "dev", "--fresh", "--data-dir", data],
            stderr=said, stdin=subprocess.DEVNULL, env=environment(PORTS))
    try:
        eventually(lambda: "ready" in output.read_text() or process.poll() is not None, SECONDS)
        process.send_signal(signal.SIGINT)
        assert process.wait(SECONDS) == 0, output.read_text()
    finally:
        process.kill()
    return output.read_text()


def test_a_fresh_start_deletes_only_the_files_of_the_server(binary, make_server, tmp_path):
    server = make_server()
    Client(server.channel()).create("orders")
    assert server.stop() == 0
    (server.data / "backup").mkdir()
    own = [server.data / "meta.txt", server.data / "backup/orders.jsonl"]
    for path in own:
        path.write_text("mine")
    said = run_fresh(binary, server.data, tmp_path / "said")
    assert f"deleted the topics and groups in {server.data}" in said
    assert [path.read_text() for path in own] == ["mine", "mine"]
    assert "orders" not in server.start().command("topic", "list")


def test_a_fresh_cluster_deletes_nothing_while_a_server_runs(binary, make_server, tmp_path):
    (tmp_path / "dev").mkdir()
    servers = [make_server({"data_dir": tmp_path / f"dev/server-{number}"}) for number in (1, 2, 3)]
    for server in (servers[0], servers[2]):
        assert server.stop() == 0
    result = subprocess.run(
        [binary, "dev", "--fresh", "--servers", "3", "--data-dir", tmp_path / "dev"], text=True,
        capture_output=True, stdin=subprocess.DEVNULL, timeout=SECONDS, env=environment(PORTS))
    assert result.returncode != 0 and "is in use by a running server" in result.stderr
    assert all((tmp_path / f"dev/server-{number}/store.id").exists() for number in (1, 2, 3))


def names_of_topics(client):
    listed = client.topics.ListTopics(topics.ListTopicsRequest(), timeout=SECONDS)
    return [topic.name for topic in listed.topics]


def test_a_benchmark_deletes_only_its_own_topic(make_server):
    server = make_server()
    client = Client(server.channel())
    client.produce(client.create("bench-1").name, [b"kept"])
    before = names_of_topics(client)
    server.command("bench", "produce", "--records", 10)
    assert names_of_topics(client) == before
    assert client.read("bench-1") == [(0, b"kept")]


def test_a_trim_deletes_nothing_without_a_confirmation(shared, client, topic):
    client.produce(topic, [b"a", b"b", b"c"])
    trim = ["topic", "trim", topic, "--before", "2"]
    asked = subprocess.run([shared.binary, *trim], env=shared.client_environment(), text=True,
                           capture_output=True, stdin=subprocess.DEVNULL, timeout=SECONDS)
    assert "confirmation required" in asked.stderr and len(client.read(topic)) == 3
    [row] = json.loads(shared.command(*trim, "--yes", "-o", "json"))
    assert row["deleted"] == 2 and client.read(topic, 2) == [(2, b"c")]
