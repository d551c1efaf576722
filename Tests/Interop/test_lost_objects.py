# SPDX-License-Identifier: Apache-2.0
"""Objects that vanish from the bucket or change in it, in a running cluster and in a restore."""

import json
import re
import shutil
import time

from cluster import SECONDS
from restores import make_site  # noqa: F401
from server import eventually
from stores import bucket, object_store  # noqa: F401

LOST = "bucket-object-lost"
KEPT = ("--set", "segment.ms=200ms")
EVERY_POINT = {"remote.sweep.points": "1"}
NO_SWEEP = {"remote.sweep.points": "10000"}


def objects(site, topic, kind):
    """The keys of a topic's objects of one kind, the oldest upload first."""
    return sorted(key for key in site.keys(site.folder(topic)) if key.endswith(kind))


def write_segments(site, topic, count=3):
    """Writes records until some segments are uploaded; a new topic keeps them on the disks."""
    site.run("topic", "create", topic, *KEPT)
    values = []
    for number in range(count + 1):
        values += site.write(topic, [f"{number}-{each}" for each in range(10)])
        time.sleep(0.3)
        # The keys of segments that share an upload are in random order.
        eventually(lambda closed=number: len(objects(site, topic, ".segment")) >= closed, SECONDS,
                   "the upload")
    return values


def evict(site, topic, start):
    site.run("topic", "config", topic, "--set", "local.retention.ms=1")
    eventually(lambda: (site.partitions(topic)[0].get("local_start") or 0) >= start, 2 * SECONDS,
               "the eviction")


def wait_for_first_stores(site, present):
    """Waits until exactly some servers have the first segment of `orders`."""
    first = f"partitions/{site.folder('orders')[5:]}-0*/{0:020}.store"
    eventually(lambda: [any(each.data.glob(first)) for each in site.servers.values()] == present,
               2 * SECONDS, f"the first segments {present}")


def flip(site, key):
    data = bytearray(site.bucket.get(key))
    data[120] ^= 1
    site.bucket.put(key, bytes(data))


def verify(site, *options):
    result = site.attempt("remote", "verify", *options, "-o", "json")
    report = json.loads(result.stdout)
    assert result.returncode == (0 if report["ok"] else 1), result.stderr
    return report


def wait_until_intact(site, *options):
    eventually(lambda: verify(site, *options)["ok"], 2 * SECONDS, "an intact bucket")
    site.wait_until_untroubled(LOST)


def test_an_object_is_confirmed_before_its_local_copy_goes(make_site):
    site = make_site(settings=NO_SWEEP, is_standalone=True)
    values = write_segments(site, "orders")
    site.bucket.delete(objects(site, "orders", ".segment")[1])
    evict(site, "orders", 30)
    assert site.read("orders") == values


def test_the_advised_export_has_the_records_around_a_lost_object(make_site):
    site = make_site(settings=NO_SWEEP, is_standalone=True)
    values = write_segments(site, "orders", 4)
    evict(site, "orders", 40)
    segments = objects(site, "orders", ".segment")
    for number in (1, 3):
        site.bucket.delete(segments[number])
    assert not verify(site)["ok"]
    status = json.loads(site.attempt("cluster", "status", "-o", "json").stdout)
    [remedy] = [each["remedy"] for each in status["problems"] if each["kind"] == LOST]
    export = re.search(r"`cordwood (consume .*?)`", remedy)[1].split()
    for start in (0, 20):
        result = site.attempt(*export, "--from", start)
        assert result.returncode != 0 and str(start + 10) in result.stderr
        exported = [json.loads(line)["value"] for line in result.stdout.splitlines()]
        assert exported == values[start:start + 10], result.stderr


def test_an_emptied_bucket_gets_the_local_records_again(make_site):
    site = make_site()
    values = write_segments(site, "orders")
    site.proxy.hold("PUT")
    for key in site.keys():
        site.bucket.delete(key)
    site.run("topic", "config", "orders", "--set", "local.retention.ms=1")
    site.proxy.resume()
    evict(site, "orders", 30)
    assert site.read("orders") == values
    wait_until_intact(site)
    site.save()
    assert make_site().restore(site).read("orders") == values


def test_a_sweep_finds_the_missing_tail_of_a_quiet_topic_and_it_is_uploaded_again(make_site):
    site = make_site(settings=EVERY_POINT)
    site.run("topic", "create", "quiet")
    values = site.write("quiet", ["a", "b", "c"])
    site.save()
    [tail] = objects(site, "quiet", ".tail")
    site.proxy.hold("PUT", ".tail")
    site.bucket.delete(tail)
    site.wait_for_problem(LOST, tail)
    assert site.attempt("cluster", "status").stdout.startswith("unhealthy")
    site.proxy.resume()
    site.wait_until_untroubled(LOST)
    site.save()
    assert make_site().restore(site).read("quiet") == values


def test_unreadable_records_are_remembered_until_the_advice_is_followed(make_site):
    site = make_site(settings=NO_SWEEP, is_standalone=True)
    values = write_segments(site, "orders")
    evict(site, "orders", 30)
    assert verify(site)["ok"]
    site.bucket.delete(objects(site, "orders", ".segment")[1])
    [lost] = verify(site, "orders")["lost"]
    assert lost["partition"] == "orders-0"
    assert (lost["unreadable_start"], lost["unreadable_end"]) == (10, 20)

    site.proxy.hold("GET")
    site.restart()
    status = json.loads(site.attempt("cluster", "status", "-o", "json").stdout)
    [problem] = [each for each in status["problems"] if each["kind"] == LOST]
    assert "from 10 and before 20" in problem["message"]
    site.proxy.resume()
    site.run(*re.search(r"cordwood (topic trim .*)", problem["remedy"])[1].split(), "--yes")
    site.wait_until_untroubled(LOST)
    assert site.read("orders") == values[20:]


def test_a_cluster_below_the_feature_level_is_not_healthy_with_a_lost_object(make_site):
    site = make_site(settings={**EVERY_POINT, "cluster.feature_level_max": "14"})
    write_segments(site, "orders")
    evict(site, "orders", 30)
    key = objects(site, "orders", ".segment")[0]
    content = site.bucket.get(key)
    site.bucket.delete(key)
    site.wait_for_problem(LOST, key)
    site.bucket.put(key, content)
    site.wait_until_untroubled(LOST)


def test_a_deep_verification_finds_a_flipped_bit_and_a_lost_manifest_costs_nothing(make_site):
    site = make_site(settings=NO_SWEEP, is_standalone=True)
    values = write_segments(site, "orders")
    damaged = objects(site, "orders", ".segment")[0]
    flip(site, damaged)
    assert verify(site)["ok"]
    [lost] = verify(site, "--deep")["lost"]
    assert damaged in lost["reason"] and lost["unreadable_end"] is None
    wait_until_intact(site, "--deep")

    evict(site, "orders", 40)
    site.save()
    for key in objects(site, "orders", ".manifest"):
        site.bucket.delete(key)
    assert not verify(site)["ok"]
    wait_until_intact(site, "--deep")
    site.restart()
    assert site.read("orders") == values


def test_a_follower_uploads_the_last_copy_before_a_snapshot_resets_it(make_site):
    site = make_site(3, NO_SWEEP)
    site.run("cluster", "status", "--wait")
    values = write_segments(site, "orders")
    follower = site.servers[3]
    site.save()
    follower.kill()
    eventually(lambda: site.attempt("topic", "describe", "orders").returncode == 0
               and site.attempt("topic", "config", "orders", *KEPT).returncode == 0,
               SECONDS, "new leaders")
    for number in range(3):
        values += site.write("orders", [f"later-{number}"])
        time.sleep(0.3)
    evict(site, "orders", 42)
    wait_for_first_stores(site, [False, False, True])
    site.bucket.delete(objects(site, "orders", ".segment")[0])
    assert verify(site, "orders")["lost"][0]["unreadable_end"] == 10
    status = json.loads(site.attempt("cluster", "status", "-o", "json").stdout)
    [remedy] = [each["remedy"] for each in status["problems"] if each["kind"] == LOST]
    assert "trim" not in remedy and "whose disk may have the records" in remedy

    follower.start()
    site.wait_until_untroubled(LOST)
    follower.kill()
    wait_until_intact(site, "orders")
    assert site.read("orders") == values


def test_a_follower_is_reset_only_after_unreadable_records_are_given_up(make_site):
    site = make_site(3, NO_SWEEP)
    site.run("cluster", "status", "--wait")
    values = write_segments(site, "orders", 1)
    site.save()
    follower = site.servers[3]
    follower.kill()
    eventually(lambda: site.attempt("topic", "describe", "orders").returncode == 0
               and site.attempt("topic", "config", "orders", *KEPT).returncode == 0,
               SECONDS, "new leaders")
    for number in range(3):
        values += site.write("orders", [f"later-{number}"])
        time.sleep(0.3)
    evict(site, "orders", 22)
    # A replica that still has a segment would upload it again.
    stores = f"partitions/{site.folder('orders')[5:]}-0*/*.store"
    eventually(lambda: all(int(store.stem) >= 22 for number in (1, 2)
                           for store in site.servers[number].data.glob(stores)),
               2 * SECONDS, "the eviction on both running servers")
    for key in objects(site, "orders", ".segment"):
        site.bucket.delete(key)
    assert not verify(site, "orders")["ok"]

    follower.start()
    # The last segment is lost too if it was closed and evicted meanwhile.
    site.wait_for_problem(LOST, "offsets from 20 and before 2")
    end = verify(site, "orders")["lost"][0]["unreadable_end"]
    assert end in (22, 23)
    values += site.write("orders", ["last"])
    site.save()
    wait_for_first_stores(site, [False, False, True])
    site.run("topic", "trim", "orders", "-p", 0, "--before", end, "--yes")
    site.run("cluster", "status", "--wait")
    assert site.read("orders") == values[end:]


def test_a_move_waits_for_the_upload_of_the_last_copy(make_site):
    site = make_site(3, NO_SWEEP)
    site.run("cluster", "status", "--wait")
    values = write_segments(site, "orders")
    site.save()
    site.servers[3].kill()
    eventually(lambda: site.attempt("topic", "config", "orders", *KEPT).returncode == 0, SECONDS,
               "a controller")
    stores = sorted(site.first.data.glob(f"partitions/{site.folder('orders')[5:]}-0*/*.store"))
    # Up to half of the active store is spare room, which does not count for retention.
    kept = sum(each.stat().st_size for each in stores[2:-1]) + stores[-1].stat().st_size // 2
    site.run("topic", "config", "orders", "--set", f"local.retention.bytes={kept}")
    wait_for_first_stores(site, [False, False, True])
    site.run("topic", "config", "orders", "--set", "local.retention.bytes=-2")
    # The server must not evict while it passes through the earlier setting.
    site.proxy.hold("GET", ".segment")
    site.servers[3].start()
    site.run("cluster", "status", "--wait")
    site.proxy.resume()

    site.bucket.delete(objects(site, "orders", ".segment")[0])
    site.run("cluster", "move", "orders", "0", "--to", "1,2,3", "--wait")
    site.run("topic", "config", "orders", "--set", "replicas=1")
    wait_for_first_stores(site, [False, False, False])
    assert site.read("orders") == values


def test_a_restore_names_missing_records_and_can_leave_them_out(make_site):
    site = make_site(settings=NO_SWEEP)
    old = write_segments(site, "orders")
    site.run("topic", "create", "quiet")
    for values in (["a"], ["b"], ["c"], ["d"]):
        site.write("quiet", values)
        site.save()
    whole = write_segments(site, "whole")
    site.save()
    tails = objects(site, "quiet", ".tail")
    gone = [objects(site, "orders", ".segment")[1], tails[1], tails[3],
            *objects(site, "whole", ".manifest")]
    site.vanish()
    for key in gone:
        site.bucket.delete(key)

    new = make_site(settings=EVERY_POINT)
    preview = new.run("cluster", "restore", site.id)
    assert "orders (1 partition): incomplete, 10 of 40" in preview and gone[0] in preview
    assert "whole (1 partition): returns with 40 offsets, complete" in preview
    missing = new.json("cluster", "restore", site.id)["missing"]
    assert sorted((each["partition"], each["start_offset"], each["end_offset"], each["offsets"])
                  for each in missing) == [("orders-0", 10, 20, 10), ("quiet-0", 1, 4, 2)]
    assert "--skip-missing" in new.refusal("cluster", "restore", site.id, "--yes")
    assert new.remote()["restore"] is None

    new.restore(site, "--skip-missing")
    new.write("quiet", ["e"])
    assert new.read("orders") == old[:10] + old[20:]
    assert (new.read("quiet"), new.partitions("quiet")[0]["end"]) == (["a", "c", "e"], 5)
    assert new.read("whole") == whole
    new.save()
    assert verify(new, "--deep")["ok"]


def test_a_restore_halts_at_a_damaged_object_and_can_be_aborted(make_site):
    site = make_site(settings=NO_SWEEP)
    for topic in ("good", "harmed", "more"):
        site.run("topic", "create", topic)
        site.write(topic, [topic])
    site.save()
    [tail] = objects(site, "harmed", ".tail")
    site.vanish()
    intact = site.bucket.get(tail)
    flip(site, tail)

    new = make_site()
    assert tail in new.refusal("cluster", "restore", site.id, "--yes")
    new.restart()
    new.wait_for_problem("restore-halted", tail)
    assert list(new.first.data.glob("partitions/*-*-*"))
    eventually(lambda: new.attempt("cluster", "restore", "--abort").returncode == 0, SECONDS,
               "the abort")
    eventually(lambda: not list(new.first.data.glob("partitions/*-*-*")), SECONDS, "the clean-up")
    assert not site.keys("heirs/") and not (new.first.data / "restoring").exists()
    new.run("cluster", "status", "--wait")
    assert new.json("cluster", "restore", "--abort") == {"aborted": False}

    assert tail in new.refusal("cluster", "restore", site.id, "--yes")
    site.bucket.put(tail, intact)
    assert new.restore(site).read("harmed") == ["harmed"]


def test_a_recovery_names_the_records_that_the_bucket_lacks(make_site):
    site = make_site(3, NO_SWEEP)
    site.run("cluster", "status", "--wait")
    site.run("topic", "create", "orders", "--replicas", 1)
    site.run("cluster", "move", "orders", 0, "--to", 2, "--wait")
    for value in "abc":
        site.write("orders", [value])
        site.save()
    tail = objects(site, "orders", ".tail")[-2]
    for number in (2, 3):
        site.servers[number].kill()
        shutil.rmtree(site.servers[number].data)
    site.bucket.delete(tail)

    eventually(lambda: "recover 2 3 --yes" in site.attempt("cluster", "recover").stdout, SECONDS)
    assert "orders-0 lacks offsets from 1 and before 2" in site.run("cluster", "recover")
    site.run("cluster", "recover", 2, 3, "--yes")
    assert site.read("orders") == ["a", "c"]
