# SPDX-License-Identifier: Apache-2.0
"""A standalone server reports a loss, `debug verify` agrees, and `debug repair` guesses nothing."""

import json
import shutil
import subprocess

import pytest

from clients import Client
from damage import BATCH, FRAME_HEADER, FRAME_HEADER_SIZE, STORE_HEADER_SIZE
from kafka_wire import NONE, Wire
from server import eventually, refusal_of
from test_wal import Keyed
from transaction_clients import create, read, stable_offset
from transaction_wire import Transactor, folder_of, settle

BEGIN = 9


def debug(server, *arguments):
    return subprocess.run([server.binary, "debug", *arguments], capture_output=True, text=True,
                          stdin=subprocess.DEVNULL, timeout=60)


def repair(server):
    """Repairs a directory that `debug verify` refuses; returns the result of the command."""
    assert debug(server, "verify", server.data).returncode == 6
    repaired = debug(server, "repair", server.data, "--yes", "-o", "json")
    assert repaired.returncode == 0, repaired.stderr
    verified = debug(server, "verify", server.data)
    assert verified.returncode == 0, verified.stderr
    return repaired


def refusal(server):
    """The message of a refused start, which a second one repeats."""
    names = ["listen.grpc.address", "listen.kafka.address", "gossip.bind"]
    ports = dict.fromkeys(names, "127.0.0.1:0")
    settings = {**ports, **server.settings, "data_dir": server.data}
    said = [refusal_of(server.binary, settings) for _ in range(2)]
    assert all("cordwood debug repair" in text for text in said), said
    return said[1]


def flip(path, position):
    data = bytearray(path.read_bytes())
    data[position] ^= 1
    path.write_bytes(data)


def frames(data):
    """The kind, base offset, start and end of each frame of a store."""
    start = STORE_HEADER_SIZE
    while data[start:start + 4] == b"CWF1":
        kind, length, _, _, _, offset, _ = FRAME_HEADER.unpack_from(data, start)
        yield kind, offset, start, start + FRAME_HEADER_SIZE + length
        start += FRAME_HEADER_SIZE + length


@pytest.mark.parametrize("commits", [False, True], ids=["aborted", "committed"])
def test_records_stay_hidden_if_their_marker_and_the_next_begin_are_lost(make_server, commits):
    server = make_server()
    topic = create(server)
    with Wire(server) as wire:
        producer = Transactor.started(wire, topic)
        for _ in range(10):
            producer.write(topic, b"unknown")
        assert producer.end(commits) == NONE
        settle(server, topic)
        producer.write(topic, b"committed")
        assert producer.end(True) == NONE
        settle(server, topic)
    folder = folder_of(server, topic)
    assert server.stop() == 0
    [store] = folder.glob("*.store")
    data = bytearray(store.read_bytes())
    [start] = [start for kind, offset, start, _ in frames(data) if (kind, offset) == (BATCH, 10)]
    [end] = [end for kind, offset, _, end in frames(data) if (kind, offset) == (BEGIN, 11)]
    data[start:end] = bytes(end - start)
    store.write_bytes(data)

    repaired = repair(server)
    assert read(server.start(), topic) == ["committed"]
    assert "offsets 0..<10 count as aborted" in repaired.stderr
    assert json.loads(repaired.stdout)[0]["hidden_transactions"] == [
        {"producer_id": producer.producer[0], "start": 0, "end": 10}]
    assert server.stop() == 0
    for path in (folder / "producers", folder / "checkpoint"):
        path.unlink(missing_ok=True)
    assert read(server.start(), topic) == ["committed"]
    assert server.command("consume", topic) == "committed\n"
    assert read(server, topic, isolation="read_uncommitted") == ["unknown"] * 10 + ["committed"]


def used(server):
    """Stores a record, an offset and a deletion, and stops the server; returns the topic."""
    topic = create(server)
    Client(server.channel()).produce(topic, [b"kept"])
    with Wire(server) as wire:
        producer = Transactor.started(wire, topic, is_v2=True)
        assert (producer.commit_offset(topic, topic, 1), producer.end(True)) == (NONE, NONE)
        producer.wait_for("CompleteCommit")
    server.command("topic", "delete", create(server), "--yes")
    assert server.stop() == 0
    return topic


@pytest.mark.parametrize("name, is_deleted", [
    ("groups", True), ("meta", True), ("hardstate", True), ("hardstate", False),
    ("store.id", True), ("store.id", False), ("deletions", False), ("topic.defaults", False)])
def test_a_lost_file_prevents_the_start_until_a_repair(make_server, name, is_deleted):
    server = make_server()
    topic = used(server)
    path = server.data / name
    if not is_deleted:
        flip(path, 3)
    elif path.is_dir():
        shutil.rmtree(path)
    else:
        path.unlink()
    assert str(path) in refusal(server)
    assert str(path) in debug(server, "verify", server.data).stderr
    repaired = repair(server)
    server.start()
    if name == "meta":
        assert "belongs to no topic" in repaired.stderr
    else:
        assert read(server, topic) == ["kept"]
        assert stable_offset(server, topic, topic) == (None if name == "groups" else 1)
    later = create(server)
    Client(server.channel()).produce(later, [b"later"])
    assert server.stop() == 0
    assert read(server.start(), later) == ["later"]


def test_the_status_names_a_damaged_log_of_groups(make_server):
    server = make_server()
    used(server)
    for store in (server.data / "groups").glob("*.store"):
        store.write_bytes(b"")
    server.start()

    def status():
        return subprocess.run([server.binary, "cluster", "status"], env=server.client_environment(),
                              capture_output=True, text=True, timeout=60).stdout

    eventually(lambda: "the log of consumer groups" in status())
    assert str(server.data / "groups") in status()


def test_missing_partitions_are_reported_and_their_offsets_not_used_again(make_server):
    server = make_server()
    topic = used(server)
    shutil.rmtree(server.data / "partitions")
    assert debug(server, "verify", server.data).returncode == 6
    assert server.start().stop() == 0
    assert any("all files of the log are missing" in line and "cordwood debug repair" in line
               for line in server.log().splitlines())
    rows = json.loads(repair(server).stdout)
    assert [row["ranges"] for row in rows if row["name"] == f"{topic}-0"] == [
        [{"start": 0, "end": 1}]]
    assert Client(server.start().channel()).produce(topic, [b"later"]).base_offset == 1


def test_a_damaged_journal_does_not_hide_a_lost_write_ahead_log(make_server):
    keyed = Keyed(make_server())
    server = keyed.server
    keyed.crash()
    shutil.rmtree(server.data / "wal")
    flip(server.data / "hardstate", 128 + 60)
    assert str(server.data / "hardstate") in refusal(server)
    assert debug(server, "replay", server.data).returncode == 6
    repair(server)
    server.start()
    kept = keyed.read(0)
    assert kept == keyed.values[0][:len(kept)]


def test_the_only_member_of_a_cluster_needs_a_repair_for_its_journal(make_server):
    server = make_server({"listen.peers.address": "127.0.0.1:0"})
    topic = used(server)
    (server.data / "hardstate").unlink()
    assert str(server.data / "hardstate") in refusal(server)
    repair(server)
    assert read(server.start(), topic) == ["kept"]
