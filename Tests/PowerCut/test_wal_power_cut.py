# SPDX-License-Identifier: Apache-2.0
"""Power cuts and device errors while appends are acknowledged through the write-ahead log."""

import os
import time

import pytest
from clients import Client
from server import eventually
from test_disk_errors import remount_if_unreadable
from test_power_cut import CUTS, cut
from workload import Ledger, Load

TOPIC = "keyed"
PLACES = [(TOPIC, number) for number in range(5)]
REPLAYED = "replayed the write-ahead log"


def is_in_wal(disk, value):
    files = (disk.path / "data/wal").glob("[0-9]*")
    return any(value in path.read_bytes() for path in files)


def test_nothing_acknowledged_is_lost_by_power_cuts(disk, make_server, chance):
    # Small files and segments, so that cuts also hit recycled files and rolls.
    server = make_server(disk, {"wal.size": "4MiB", "log.shards": 2})
    Client(server.channel()).create(TOPIC, partitions=len(PLACES), segment_bytes=1 << 20)
    ledger = Ledger()
    for life in range(CUTS):
        load = Load(server, life, PLACES, streams=life % 3 == 2)
        eventually(lambda life=life: is_in_wal(disk, b"%d.0." % life) or not server.is_running(),
                   60, "records in the write-ahead log")
        time.sleep(chance.random() * 0.7)
        assert server.is_running(), server.log()
        how = cut(disk, server, chance, load)
        load.join()
        disk.remount()
        if chance.random() < 0.3:
            # Also cut the power during the replay.
            server.launch()
            time.sleep(chance.random() * 0.3)
            server.crash()
            disk.cut()
            disk.remount()
        server.start()
        print(f"life {life}: {load.count()} acknowledged, {how}")
        ledger.check(Client(server.channel()), load)
    ledger.check_all(Client(server.channel()))
    assert server.stop() == 0


@pytest.mark.parametrize("case", ["sound", "failed-writeback", "reclaimed-pages"])
def test_a_replay_is_durable_and_copies_only_after_an_error(faulty_disk, make_server, case):
    """After a failed writeback the page cache has the records, and the disk has not."""
    server = make_server(faulty_disk)
    client = Client(server.channel())
    client.create(TOPIC, partitions=len(PLACES))
    values = []

    def write():
        values.append(b"%06d" % len(values) + b"x" * 8186)
        for _, number in PLACES:
            client.produce(TOPIC, values[-1:], number)
        return is_in_wal(faulty_disk, values[-1])

    for _ in range(3):
        eventually(write, 60, "records in the write-ahead log")
    server.kill()
    stores = [path for path in (faulty_disk.path / "data").rglob("*.store")
              if values[-1] in path.read_bytes()]
    inodes = {path: path.stat().st_ino for path in stores}
    fails = case != "sound"
    if fails:
        faulty_disk.fail()
        lost = [path for path in stores if not is_synced(path)]
        faulty_disk.heal()
        assert lost, "all was flushed already"
    if case == "reclaimed-pages":
        faulty_disk.reclaim()
    server.start()
    assert REPLAYED in server.log()
    if fails:
        remount_if_unreadable(faulty_disk, server, TOPIC)
    copied = [path for path in stores if path.stat().st_ino != inodes[path]]
    # A store whose last sector has only zeros is copied too. After an error, the device may have
    # taken any of the writes, so only the power cut shows whether the right stores were copied.
    assert fails or len(copied) < len(stores)
    faulty_disk.cut()
    server.kill()
    faulty_disk.remount()
    server.start()
    client = Client(server.channel())
    for _, number in PLACES:
        assert [value for _, value in client.read(TOPIC, 0, number)] == values
    assert server.stop() == 0


def is_synced(path):
    """Syncs a file, which consumes the error that the kernel reports only once."""
    descriptor = os.open(path, os.O_RDWR)
    try:
        os.fsync(descriptor)
        return True
    except OSError:
        return False
    finally:
        os.close(descriptor)
