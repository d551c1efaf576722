# SPDX-License-Identifier: Apache-2.0
"""The write-ahead log of a real server: its use, its replay, its damage, and the debug commands."""

import re
import subprocess

import pytest

from clients import Client
from prometheus import scrape
from server import eventually, refusal_of

PARTITIONS = 6


def debug(binary, *arguments):
    return subprocess.run([binary, "debug", *arguments], capture_output=True, text=True,
                          stdin=subprocess.DEVNULL, timeout=60)


def metric(server, name):
    page = scrape(server.admin)[1].decode()
    return float(re.search(rf"^{re.escape(name)} (\S+)$", page, re.MULTILINE).group(1))


def journal_version(server):
    return (server.data / "hardstate").read_bytes()[4]


def wal_files(server):
    return [path for path in (server.data / "wal").glob("*") if path.name.isdigit()]


class Keyed:
    """A topic whose partitions are written in turn."""

    def __init__(self, server):
        self.server = server
        self.client = Client(server.channel())
        self.client.create("keyed", partitions=PARTITIONS)
        self.values = [[] for _ in range(PARTITIONS)]

    def write(self, name="record"):
        for number, values in enumerate(self.values):
            values.append(f"{name}-{number}-{len(values)}.".encode())
            self.client.produce("keyed", values[-1:], number)

    def is_recorded(self):
        """Writes to each partition; returns whether the write-ahead log has all of that."""
        self.write()
        content = b"".join(path.read_bytes() for path in wal_files(self.server))
        return all(values[-1] in content for values in self.values)

    def crash(self):
        """Kills the server, and takes two records from each segment, as a power cut may."""
        def write_two():
            sizes = {path: len(path.read_bytes().rstrip(b"\0")) + 1 for path in self.stores()}
            return self.is_recorded() and self.is_recorded() and sizes

        sizes = eventually(write_two, what="records in the write-ahead log")
        self.server.kill()
        for path, size in sizes.items():
            path.write_bytes(path.read_bytes()[:size])
        assert not any(values[-2] in self.stored() for values in self.values)

    def stores(self):
        return [path for path in (self.server.data / "partitions").rglob("*.store")
                if b"record-" in path.read_bytes()]

    def stored(self):
        return b"".join(path.read_bytes() for path in self.stores())

    def read(self, number):
        return [value for _, value in Client(self.server.channel()).read("keyed", 0, number)]

    def check(self):
        assert [self.read(number) for number in range(PARTITIONS)] == self.values


@pytest.fixture
def keyed(make_server):
    keyed = Keyed(make_server())
    keyed.write()
    return keyed


def test_a_clean_stop_leaves_nothing_that_earlier_releases_refuse(keyed):
    server = keyed.server
    eventually(keyed.is_recorded, what="records in the write-ahead log")
    assert journal_version(server) == 2
    eventually(lambda: metric(server, 'cordwood_synced_bytes_total{target="wal"}') > 0)
    assert metric(server, "cordwood_wal_size_bytes") >= 4 << 20
    assert server.stop() == 0
    assert not (server.data / "wal").exists() and journal_version(server) == 1
    server.start()
    keyed.check()


@pytest.mark.parametrize("size", ["256MiB", "0"])
def test_a_start_replays_what_the_segments_have_lost(keyed, size):
    keyed.crash()
    keyed.server.settings["wal.size"] = size
    keyed.server.start()
    assert "replayed the write-ahead log" in keyed.server.log()
    keyed.check()


def test_size_zero_turns_it_off_and_a_small_one_is_refused(binary, make_server, tmp_path):
    keyed = Keyed(make_server({"wal.size": "0"}))
    for _ in range(20):
        keyed.write()
    assert not (keyed.server.data / "wal").exists()
    small = {"data_dir": tmp_path / "other", "wal.size": "1MiB"}
    assert "4MiB to 1GiB" in refusal_of(binary, small)


def test_verify_sees_the_records_and_replay_writes_them(binary, keyed):
    server = keyed.server
    keyed.crash()
    before = keyed.stored()
    verified = debug(binary, "verify", server.data)
    assert verified.returncode == 0, verified.stderr
    assert keyed.stored() == before and journal_version(server) == 2
    replayed = debug(binary, "replay", server.data)
    assert replayed.returncode == 0 and "replayed" in replayed.stderr
    assert all(values[-1] in keyed.stored() for values in keyed.values)
    assert not (server.data / "wal").exists() and journal_version(server) == 1
    assert debug(binary, "verify", server.data).stderr == verified.stderr
    assert "nothing to replay" in debug(binary, "replay", server.data).stderr
    server.start()
    keyed.check()


def test_a_damaged_record_stops_only_its_partition_until_a_repair(binary, keyed):
    server = keyed.server
    keyed.crash()
    # The batches of the later partitions show that this one was acknowledged.
    value = keyed.values[2][-1]
    for path in wal_files(server):
        path.write_bytes(path.read_bytes().replace(value, value.upper()))
    assert debug(binary, "verify", server.data).returncode == 6
    server.start()
    assert "lacks acknowledged records" in server.log()
    assert [keyed.read(number) for number in (0, 5)] == [keyed.values[0], keyed.values[5]]
    eventually(lambda: metric(server, "cordwood_wal_parked_partitions") == 1)
    assert server.stop() == 0 and journal_version(server) == 2
    assert debug(binary, "replay", server.data).returncode == 6
    assert debug(binary, "repair", server.data).returncode != 0, "it has to ask"
    assert debug(binary, "repair", server.data, "--yes").returncode == 0
    server.start()
    keyed.values[2].pop()
    keyed.check()


def test_a_lost_manifest_prevents_the_start_until_a_repair(binary, keyed):
    server = keyed.server
    eventually(keyed.is_recorded, what="records in the write-ahead log")
    server.kill()
    (server.data / "wal/manifest").unlink()
    assert "cordwood debug repair" in refusal_of(binary, {"data_dir": server.data})
    assert debug(binary, "repair", server.data, "--yes").returncode == 0
    server.start()
    keyed.check()
