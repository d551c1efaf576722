# SPDX-License-Identifier: Apache-2.0
"""`debug verify` and `debug repair` distinguish a replica in a cluster from the only copy."""

import json
import subprocess

from cluster import Cluster
from kafka_clients import CONFLUENT, Record
from server import eventually

WARNING = "warning: this server belongs to a cluster"


def debug(binary, *arguments):
    return subprocess.run([binary, "debug", *arguments], capture_output=True, text=True,
                          stdin=subprocess.DEVNULL, timeout=60)


def write_and_damage(target, server):
    """Stops a server, flips a bit of an acknowledged record there, and returns the file."""
    for value in (b"first", b"marker", b"last"):
        CONFLUENT.write(target, "orders", [Record(None, value)])
    if target is not server:
        target.wait_until_in_sync("orders")
    assert server.stop() == 0
    store = next(path for path in server.data.rglob("*.store") if b"marker" in path.read_bytes())
    data = bytearray(store.read_bytes())
    data[data.index(b"marker")] ^= 1
    store.write_bytes(data)
    return store


def test_a_standalone_server_is_advised_to_repair(binary, make_server):
    server = make_server()
    write_and_damage(server, server)
    assert "cordwood debug repair DIR" in debug(binary, "verify", server.data).stderr
    repaired = debug(binary, "repair", server.data, "--yes")
    assert repaired.returncode == 0 and "warning" not in repaired.stderr


def test_a_lost_first_segment_is_found_after_a_start_has_made_the_next(binary, make_server):
    server = make_server()
    CONFLUENT.write(server, "orders", [Record(None, b"marker")])
    assert server.stop() == 0
    next(path for path in server.data.rglob("*.store") if b"marker" in path.read_bytes()).unlink()
    assert server.start().stop() == 0
    assert debug(binary, "verify", server.data).returncode == 6
    assert debug(binary, "repair", server.data, "--yes").returncode == 0
    assert debug(binary, "verify", server.data).returncode == 0
    CONFLUENT.write(server.start(), "orders", [Record(None, b"later")])
    assert server.command("consume", "orders") == "later\n"


def test_a_replica_is_advised_to_restart_and_a_repair_warns(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    try:
        cluster.start().create("orders")
        server = cluster.servers[cluster.leader("orders")]
        store = write_and_damage(cluster, server)

        verified = debug(binary, "verify", server.data)
        assert verified.returncode == 6
        assert "Start the server" in verified.stderr and "debug repair" not in verified.stderr
        for directory in (server.data, store.parent):
            unconfirmed = debug(binary, "repair", directory)
            assert unconfirmed.returncode == 2 and WARNING in unconfirmed.stderr
        # The only use of --yes is on a copy, since the advice is followed below.
        copy = tmp_path / "copy"
        subprocess.run(["cp", "-a", server.data, copy], check=True)
        repaired = debug(binary, "repair", copy, "--yes")
        assert repaired.returncode == 0 and WARNING in repaired.stderr

        server.start()
        eventually(lambda: b"marker" in store.read_bytes(), what="the repair from other replicas")
    finally:
        cluster.kill()


def test_a_moved_replica_is_named_by_its_topic(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    try:
        cluster.start().servers[1].command("topic", "create", "orders", "--replicas", "1")
        eventually(lambda: "orders" in cluster.metadata().topics, what="the topic")
        target = cluster.leader("orders") % 3 + 1
        server = cluster.servers[target]
        server.command("cluster", "move", "orders", "0", "--to", target, "--wait")
        assert server.stop() == 0
        rows = json.loads(debug(binary, "verify", server.data, "-o", "json").stdout)
        [folder] = [row["log"] for row in rows if row["name"] == "orders-0"]
        assert folder.endswith("-0-2")
    finally:
        cluster.kill()
