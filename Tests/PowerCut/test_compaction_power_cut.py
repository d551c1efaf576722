# SPDX-License-Identifier: Apache-2.0
"""Power cuts while a compacted topic is cleaned, and while its segments are merged."""

import collections
import itertools
import random
import threading
import time

import grpc
import pytest

import disks
from clients import SECONDS, Client, logs, place, records
from damage import Log
from server import eventually
from test_power_cut import CUTS, cut

TOPIC = "compacted"
HOT_KEYS = 40
# The rate stretches a pass, so that random moments fall between its steps too.
SERVER_SETTINGS = {"compaction.interval": "100ms", "compaction.rate": "4MiB"}
TOPIC_SETTINGS = {
    "cleanup_policy": "compact", "max_compaction_lag_ms": 100, "min_cleanable_dirty_ratio": 0,
    "delete_retention_ms": 0, "segment_bytes": 1 << 20}
READS_MAX = 20


class Writer:
    """Sends one batch at a time until the server is gone, so the log is a prefix of `written`."""

    def __init__(self, server, written, life, seed):
        self.client = Client(server.channel())
        self.written = written  # pairs of key and value, by offset
        self.life = life
        self.chance = random.Random(seed)
        self.acknowledged = len(written)
        self.has_power = True
        self.failure = None
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def draw(self):
        """Mostly a hot key. Other keys get one value, and at most a tombstone after it."""
        name, share = b"%d.%d" % (self.life, len(self.written)), self.chance.random()
        value = name + b"." * self.chance.randrange(2_000)
        if share < 0.05:
            return name, value
        if share < 0.25 and self.written:
            return self.chance.choice(self.written)[0], None
        return b"hot-%d" % self.chance.randrange(HOT_KEYS), value

    def run(self):
        try:
            while True:
                offset = len(self.written)
                for _ in range(self.chance.randint(1, 10)):
                    self.written.append(self.draw())
                batch = [records.Record(key=key, value=value)
                         for key, value in self.written[offset:]]
                answer = self.client.log.Produce(
                    logs.ProduceRequest(partition=place(TOPIC), records=batch), timeout=SECONDS)
                assert answer.base_offset == offset
                if self.has_power:
                    self.acknowledged = len(self.written)
                time.sleep(0.005)
        except (grpc.RpcError, AssertionError) as error:
            self.failure = error

    def end_of_power(self):
        self.has_power = False

    def join(self):
        self.thread.join(2 * SECONDS)
        assert isinstance(self.failure, grpc.RpcError), self.failure


def read(client):
    return [(record.offset, (record.key, record.value if record.HasField("value") else None))
            for message in client.consume(TOPIC) for record in message.records]


def live_offsets(found):
    """The offset of the value of each key that is not deleted."""
    last = {key: None if value is None else offset for offset, (key, value) in found}
    return {offset for offset in last.values() if offset is not None}


def check(client, written):
    """The log has only records that were written, and the same table as all of them together."""
    expected = live_offsets(enumerate(written))
    for _ in range(READS_MAX):
        found = read(client)
        offsets = [offset for offset, _ in found]
        assert offsets == sorted(set(offsets)), "records are doubled or out of order"
        changed = [offset for offset, record in found if written[offset:offset + 1] != [record]]
        assert not changed, f"nobody has written the records at {changed[:5]}"
        lost = sorted(expected - set(offsets))
        assert not lost, f"the last values of their keys are gone from {lost[:5]}"
        # A pass during the read may purge the tombstone of a value that was read before.
        if not (back := sorted(live_offsets(found) - expected)):
            return
    raise AssertionError(f"the deleted values at {back[:5]} are back")


def wait_for_moment(folder, chance):
    """Waits for a random phase of a pass; returns a description of it."""
    def wait_until(condition):
        # Without pauses, since a phase may take less than a millisecond.
        deadline = time.monotonic() + SECONDS
        while not condition():
            assert time.monotonic() < deadline, f"no pass in {SECONDS} s"

    moment = chance.choice(["any time", "writing", "swapped", "swapped", "saving"])
    if moment == "saving":
        wait_until((folder / "cleaned.new").exists)
    elif moment != "any time":
        wait_until((folder / "clean.new").exists)
        if moment == "swapped":
            wait_until(lambda: not (folder / "clean.new").exists())
    return moment


def leftovers(folder):
    """The traces of an interrupted pass on the disk."""
    headers = [path.read_bytes()[:96] for path in sorted(folder.glob("*.store"))]
    # A cleaned store has the version 2 at 8, and its next offset at 48. The base offset is at 32.
    is_merging = any(first[11:12] == b"\2" and b"" < second[32:40] < first[48:56]
                     for first, second in itertools.pairwise(headers))
    return [path.name for path in folder.glob("clean*.new")] + ["merged inputs"] * is_merging


@pytest.mark.parametrize("durability", ["fsync", "os"])
def test_a_power_cut_leaves_the_table_of_a_prefix_of_the_log(disk, make_server, chance, durability):
    """With `os` the log may lose its end, but no lost record may have displaced an older value."""
    server = make_server(disk, SERVER_SETTINGS)
    topic = Client(server.channel()).create(TOPIC, durability=durability, **TOPIC_SETTINGS)
    folder = eventually(lambda: Log(TOPIC, topic.id).folder(disk.path / "data"), SECONDS, "a log")
    written, traces = [], collections.Counter()
    for life in range(CUTS):
        goal = len(written) + 100
        writer = Writer(server, written, life, chance.random())
        eventually(lambda writer=writer, goal=goal: writer.acknowledged > goal or writer.failure,
                   SECONDS, "load")
        synced = writer.acknowledged
        disks.run("sync", "--file-system", disk.path)
        time.sleep(chance.random() * 0.7)
        moment = wait_for_moment(folder, chance)
        assert writer.failure is None, server.log()
        how = cut(disk, server, chance, writer)
        writer.join()
        server.close_channels()
        disk.remount()
        traces.update(leftovers(folder))
        if chance.random() < 0.3:
            # Also cut the power while the start finishes a merge, or during the first pass.
            server.launch()
            time.sleep(chance.random() * 0.5)
            server.crash()
            disk.cut()
            disk.remount()
        client = Client(server.start().channel())
        end = client.end(TOPIC)
        print(f"life {life}: {writer.acknowledged} acknowledged, {end} kept, {moment}, {how}")
        assert (writer.acknowledged if durability == "fsync" else synced) <= end <= len(written)
        del written[end:]
        check(client, written)
    print(f"left by the cuts: {dict(traces)}")
    # Compaction keeps a partition's last record, so that must be no tombstone.
    written.append((b"last", b"value"))
    last = records.Record(key=b"last", value=b"value")
    client.log.Produce(logs.ProduceRequest(partition=place(TOPIC), records=[last]), timeout=SECONDS)
    live = sorted(live_offsets(enumerate(written)))
    eventually(lambda: [offset for offset, _ in read(client)] == live, SECONDS,
               "that only the last values are left")
    assert server.stop() == 0
    disks.run(server.binary, "debug", "verify", disk.path / "data")
