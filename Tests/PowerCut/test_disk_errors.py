# SPDX-License-Identifier: Apache-2.0
"""Tests with a device that fails, and with a device that stalls.

ext4 reports a failed write only once: the next sync succeeds, while the page cache still shows
bytes that are not on the disk and are lost when it is dropped. So a log must not retry a failed
sync, and at its next start must not assume that the bytes it reads are on the disk.
"""

import errno
import os
import threading
import time

import grpc
import pytest

from clients import Client, topics
from server import eventually
from workload import Ledger, Load

TOPIC = "failing"
PLACES = [(TOPIC, 0), (TOPIC, 1)]
DEVICE_ROUNDS = int(os.environ.get("DEVICE_ROUNDS", "3"))


def states(client, topic=TOPIC):
    answer = client.topics.DescribeTopic(topics.DescribeTopicRequest(name=topic), timeout=20)
    return [partition.state for partition in answer.partitions]


def is_refused(client, partition=0, topic=TOPIC):
    try:
        client.produce(topic, [b"refused"], partition, timeout=20)
        return False
    except grpc.RpcError:
        return True


def is_readable(path):
    try:
        path.read_bytes()
        return True
    except OSError as error:
        assert error.errno == errno.EIO, error
        return False


def remount_if_unreadable(disk, server, topic=TOPIC):
    """Follows a start without a remount after a failed write. Once such a page is reclaimed, some
    kernels fail to read it until the next mount, and its partition must not open."""
    unreadable = [int(path.parent.name.rsplit("-", 1)[1])
                  for path in disk.path.glob("data/partitions/*/*.store") if not is_readable(path)]
    if not unreadable:
        return
    client = Client(server.channel())
    for partition in unreadable:
        assert states(client, topic)[partition] == "failed", server.log()
        assert is_refused(client, partition, topic), f"partition {partition} acknowledges"
    server.stop()
    disk.remount()
    server.start()


def sync_again(descriptor, path, content):
    os.fsync(descriptor)


def drop_and_write(descriptor, path, content):
    os.posix_fadvise(descriptor, 0, 0, os.POSIX_FADV_DONTNEED)
    os.pwrite(descriptor, content, 0)
    os.fsync(descriptor)


def copy(descriptor, path, content):
    other = path.with_name("copy")
    with open(other, "wb") as file:
        file.write(content)
        os.fsync(file.fileno())
    other.rename(path)
    folder = os.open(path.parent, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


@pytest.mark.parametrize(
    "repair, is_kept", [(sync_again, False), (drop_and_write, True), (copy, True)],
    ids=lambda value: getattr(value, "__name__", str(value)))
def test_ext4_forgets_a_failed_sync(faulty_disk, repair, is_kept):
    """Proves the premise of the other tests: after a failed sync, another one does not bring the
    bytes from the page cache to the disk. Whether writing them in place again does depends on the
    kernel."""
    path = faulty_disk.path / "file"
    descriptor = os.open(path, os.O_RDWR | os.O_CREAT)
    try:
        os.write(descriptor, b"a" * 4096)
        os.fsync(descriptor)
        faulty_disk.fail()
        os.pwrite(descriptor, b"b" * 16384, 4096)
        with pytest.raises(OSError):
            os.fsync(descriptor)
        faulty_disk.heal()
        content = os.pread(descriptor, 20480, 0)
        assert content == b"a" * 4096 + b"b" * 16384, "the page cache shows what was written"
        repair(descriptor, path, content)
    finally:
        os.close(descriptor)
    faulty_disk.cut()
    faulty_disk.remount()
    assert (path.read_bytes() == content) == is_kept


def test_the_device_serves_a_failed_write_until_it_is_evicted(faulty_disk):
    """Proves the other premise: reading bytes from the device does not show that it has them."""
    path = faulty_disk.path / "file"
    with open(path, "wb", buffering=0) as file:
        file.write(b"a" * 4096)
        os.fsync(file.fileno())
        faulty_disk.fail()
        os.pwrite(file.fileno(), b"b" * 4096, 0)
        with pytest.raises(OSError):
            os.fsync(file.fileno())
    faulty_disk.heal()
    faulty_disk.remount()
    if path.read_bytes() != b"b" * 4096:
        pytest.skip("this kernel does not cache failed writes below the device")
    faulty_disk.evict()
    faulty_disk.remount()
    assert path.read_bytes() == b"a" * 4096


@pytest.mark.parametrize("ending", ["power-cut", "process-end", "reclaimed-pages"])
def test_the_first_failed_sync_is_the_last(faulty_disk, make_server, chance, ending):
    """After a failed sync the partition acknowledges nothing, even when the device works again.
    After a restart all acknowledged records are there, and all visible ones survive a power cut."""
    server = make_server(faulty_disk)
    client = Client(server.channel())
    client.create(TOPIC, partitions=len(PLACES), segment_bytes=1 << 20)
    ledger = Ledger()
    for life in range(DEVICE_ROUNDS):
        load = Load(server, life, PLACES)
        eventually(lambda: load.count() > 20, 20, "load")
        time.sleep(chance.random() * 0.5)
        faulty_disk.fail()
        eventually(lambda: not server.is_running() or "failed" in states(client), 20,
                   "a failed partition")
        check_failed(server, client)
        faulty_disk.heal()
        # The device works again and a sync would succeed, but that success would be false.
        check_failed(server, client)
        server.crash()
        load.join()
        if ending == "power-cut":
            faulty_disk.cut()
            faulty_disk.remount()
        elif ending == "reclaimed-pages":
            faulty_disk.reclaim()
        server.start()
        if ending != "power-cut":
            remount_if_unreadable(faulty_disk, server)
        client = Client(server.channel())
        ledger.check(client, load)
        # All records that are visible or acknowledged by now must be on the disk.
        last = b"last of %d" % life
        offsets = [client.produce(TOPIC, [last], number).base_offset for _, number in PLACES]
        faulty_disk.cut()
        server.kill()
        faulty_disk.evict()
        faulty_disk.remount()
        server.start()
        client = Client(server.channel())
        assert states(client) == ["online"] * len(PLACES), server.log()
        for (_, number), offset in zip(PLACES, offsets):
            assert client.read(TOPIC, offset, number) == [(offset, last)]
        ledger.check_all(client)
        print(f"life {life}: {load.count()} acknowledged")
    assert server.stop() == 0


def check_failed(server, client):
    """Checks that the server has ended, or that its failed partitions refuse records."""
    if not server.is_running():
        assert server.process.returncode != 0, "a failed store is no success"
        return
    try:
        failed = [number for number, state in enumerate(states(client)) if state == "failed"]
    except grpc.RpcError:
        eventually(lambda: not server.is_running(), 10, "the end of the server")
        return
    assert failed
    for partition in failed:
        assert is_refused(client, partition), f"partition {partition} failed and acknowledges"


def settled(load):
    """The number of acknowledged records, once all answers from before the stall have arrived."""
    quiet_since, count = time.monotonic(), load.count()
    deadline = quiet_since + 20
    while time.monotonic() < quiet_since + 0.5:
        assert time.monotonic() < deadline, "a device that stands still goes on acknowledging"
        time.sleep(0.02)
        if load.count() != count:
            quiet_since, count = time.monotonic(), load.count()
    return count


def test_acknowledgements_wait_for_a_device_that_stands_still(faulty_disk, make_server):
    """A stall delays acknowledgements but loses none; a power cut during a stall loses only records
    that were not acknowledged."""
    server = make_server(faulty_disk)
    client = Client(server.channel())
    client.create(TOPIC, partitions=len(PLACES), segment_bytes=1 << 20)
    load = Load(server, 0, PLACES)
    eventually(lambda: load.count() > 100, 20, "load")
    for _ in range(DEVICE_ROUNDS):
        faulty_disk.pause()
        before = settled(load)
        time.sleep(1)
        during = load.count() - before
        assert during == 0, f"{during} records were acknowledged by a device that stood still"
        assert server.is_running(), server.log()
        faulty_disk.resume()
        eventually(lambda: load.count() > before + 100, 20, "load after the stall")
    assert not load.failures, "a stall is no failure"
    # The last stall ends with a power cut: pending requests are never carried out.
    faulty_disk.pause()
    before = settled(load)
    load.end_of_power()
    cut = threading.Thread(target=faulty_disk.cut)
    cut.start()
    server.process.kill()
    faulty_disk.resume()
    cut.join()
    server.kill()
    load.join()
    assert load.count() == before
    faulty_disk.remount()
    server.start()
    client = Client(server.channel())
    ledger = Ledger()
    ledger.check(client, load)
    ledger.check_all(client)
    print(f"{load.count()} acknowledged")
    assert server.stop() == 0
