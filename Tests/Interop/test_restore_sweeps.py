# SPDX-License-Identifier: Apache-2.0
"""Sweeps delete the garbage in a bucket, and nothing that a point, an heir or a copy needs."""

import shutil

from cluster import SECONDS
from restores import POINTS_PER_SWEEP, TIERED, make_site  # noqa: F401
from server import eventually
from stores import bucket, object_store  # noqa: F401

FEW_POINTS = {"remote.points": 2}
FREQUENT_SWEEPS = {"remote.sweep.points": 1}
HELD = "nothing is deleted"


def wait_until_deleted(site, keys):
    assert keys
    eventually(lambda: not site.keys() & keys, 2 * SECONDS, f"the deletion of {keys}")


def make_garbage(site, topic="garbage"):
    """Returns the keys of a tail and its manifest, which later points do not need."""
    site.run("topic", "create", topic, *TIERED)
    site.write(topic, ["first"])
    site.save()
    keys = site.keys(site.folder(topic))
    site.write_evicted(topic)
    return {key for key in keys if key.endswith((".tail", ".manifest"))}


def test_garbage_is_deleted_and_the_oldest_kept_point_stays_whole(make_site, bucket):
    site = make_site(settings={**FEW_POINTS, **FREQUENT_SWEEPS})
    garbage = make_garbage(site, "orders") | site.keys("points/")
    values, folder = site.read("orders"), site.folder("orders")
    site.write("deleted", ["one"])
    site.save()
    garbage |= site.keys(site.folder("deleted"))
    foreign = {"notes.txt", *(f"{site.id}/{name}" for name in (
        "notes.txt", "points/notes.txt", "heirs/notes.txt", "logs/notes.txt", "logs/other/1.tail",
        f"{folder}-0/notes.tail", f"{site.folder('deleted')}-0/notes.txt"))}
    for key in foreign:
        bucket.put(key, b"not Cordwood's")
    site.run("topic", "delete", "deleted", "--yes")

    wait_until_deleted(site, garbage)
    assert bucket.list().keys() >= foreign
    assert site.read("orders") == values and "bucket-failure" not in site.problems()
    site.vanish()
    # The sweep that deletes the point before the kept ones may not have ended.
    oldest = site.points()[-FEW_POINTS["remote.points"]]
    assert make_site().restore(site, "--point", oldest).read("orders") == values


def test_another_controller_finishes_the_sweep_of_a_killed_one(make_site):
    site = make_site(3, {**FEW_POINTS, **FREQUENT_SWEEPS})
    site.run("cluster", "status", "--wait")
    site.proxy.hold("DELETE", "/logs/")
    garbage = make_garbage(site, "orders")
    values = site.read("orders")
    assert site.proxy.is_holding.wait(SECONDS)
    controller = site.controller()
    controller.kill()
    assert site.keys() & garbage
    site.proxy.resume()

    wait_until_deleted(site, garbage)
    controller.start()
    site.run("cluster", "status", "--wait")
    assert site.read("orders") == values
    site.save()
    site.vanish()
    oldest = site.points()[-FEW_POINTS["remote.points"]]
    assert make_site().restore(site, "--point", oldest).read("orders") == values


def test_deleted_records_stay_until_no_kept_point_has_them(make_site):
    site = make_site(settings={"remote.points": 100, **FREQUENT_SWEEPS})
    site.run("topic", "create", "orders", *TIERED)
    values = site.write_evicted("orders")
    site.write("deleted", ["one"])
    number = site.save()
    site.run("topic", "trim", "orders", "--before", "end", "--yes")
    site.run("topic", "delete", "deleted", "--yes")
    # A folder is removed by the second sweep that finds it without a topic.
    site.wait_for_sweep()
    site.wait_for_sweep()
    site.vanish()
    older = make_site().restore(site, "--point", number)
    assert (older.read("orders"), older.read("deleted")) == (values, ["one"])
    newest = make_site().restore(site)
    assert newest.read("orders") == [] and "deleted" not in newest.run("topic", "list")


def test_no_log_loses_an_object_while_a_kept_point_is_missing(make_site, bucket):
    site = make_site(settings={"remote.points": 2 * POINTS_PER_SWEEP})
    site.write("orders", ["one"])
    site.save()
    [*_, key] = sorted(site.keys("points/"))
    data, stored = bucket.get(key), site.keys("logs/")
    bucket.delete(key)
    site.wait_for_problem("bucket-failure", key)
    assert site.keys("logs/") >= stored
    bucket.put(key, data)
    site.wait_until_untroubled("bucket-failure")


def test_a_drill_stops_the_sweeps_of_the_original_until_it_is_released(make_site):
    site = make_site(settings={**FEW_POINTS, **FREQUENT_SWEEPS})
    site.run("topic", "create", "orders", *TIERED)
    values = site.write_evicted("orders")
    segments = {key for key in site.keys(site.folder("orders")) if key.endswith(".segment")}
    drill = make_site(settings=FEW_POINTS)
    site.save()
    # Without new points, no sweep deletes the point that the drill restores.
    site.proxy.hold("PUT", "/points/")
    assert site.proxy.is_holding.wait(SECONDS)
    drill.restore(site)
    stored = site.keys()
    site.proxy.resume()
    site.run("topic", "trim", "orders", "--before", "end", "--yes")
    site.save()
    site.wait_for_sweep()
    site.wait_for_problem("bucket-failure", drill.id)
    assert site.keys() >= stored and drill.read("orders") == values
    assert f"heirs: {drill.id}" in site.run("remote", "points", site.id)
    drill.write("orders", ["drill"])
    assert site.write("orders", ["original"]) == site.read("orders")

    drill.vanish()
    assert "--yes" in site.refusal("remote", "release", drill.id)
    assert "does not use" in site.refusal("remote", "release", "1" * 32, "--yes")
    site.run("remote", "release", drill.id, "--yes")
    wait_until_deleted(site, segments)
    site.wait_until_untroubled("bucket-failure")


def test_a_restore_whose_point_expires_before_its_marker_is_stored_fails_cleanly(make_site):
    site = make_site(settings=FEW_POINTS)
    values = site.write("orders", ["one"])
    drill = make_site()
    drill.proxy.hold("PUT", "/heirs/")
    with drill.launch("cluster", "restore", site.id, "--yes", "--timeout", "2m") as command:
        try:
            assert drill.proxy.is_holding.wait(SECONDS)
            # As a sweep would, which may come later than the request's timeout.
            for key in site.keys("points/"):
                site.bucket.delete(key)
            drill.proxy.resume()
            assert command.wait(SECONDS) != 0 and "/points/" in command.stdout.read()
        finally:
            command.kill()
    site.save()
    assert drill.restore(site).read("orders") == values


def test_an_heir_sweeps_the_folder_of_its_ancestor_once_it_has_adopted_it(make_site):
    old = make_site()
    garbage = make_garbage(old, "orders")
    values = old.read("orders")
    old.write("deleted", ["one"])
    old.save()
    garbage |= old.keys(old.folder("deleted")) | old.keys("points/")
    old.vanish()

    new = make_site(settings={**FEW_POINTS, **FREQUENT_SWEEPS}).restore(old)
    stored = old.keys()
    new.run("topic", "delete", "deleted", "--yes")
    new.save()
    new.wait_for_sweep()
    assert "--yes" in new.refusal("remote", "adopt")
    assert old.keys() == stored
    new.run("remote", "adopt", "--yes")
    wait_until_deleted(old, garbage)
    assert new.read("orders") == values
    new.vanish()
    assert make_site().restore(new).read("orders") == values


def clone(make_site, site):
    """Stops a cluster of one, and returns a copy with another name that is not started either."""
    assert site.first.stop() == 0

    def prepare(copy):
        shutil.copytree(site.first.data, copy.first.data, ignore=shutil.ignore_patterns("admin"))
        copy.id = site.id
    return make_site(settings={**FEW_POINTS, "cluster.name": "copy"}, prepare=prepare)


def test_a_cluster_whose_copy_has_written_a_point_stops_uploading_until_it_adopts(make_site):
    site = make_site(settings=FEW_POINTS)
    site.run("topic", "create", "orders", *TIERED)
    values = site.write_evicted("orders")
    copy = clone(make_site, site)
    copy.restart()
    copy.save()
    site.restart()
    site.wait_for_problem("bucket-disputed")
    assert site.remote()["disputed"]

    stored, start = site.keys("logs/"), site.partitions("orders")[0]["local_start"]
    site.proxy.log.clear()
    values += site.write("orders", ["disputed"])
    copy.run("topic", "trim", "orders", "--before", "end", "--yes")
    copy.save()
    copy.wait_for_sweep()
    copy.wait_for_problem("bucket-failure", HELD)
    assert not site.proxy.requests.keys() & {"PUT", "DELETE"}
    assert site.partitions("orders")[0]["local_start"] == start
    assert site.keys() >= stored and site.read("orders") == values

    copy.vanish()
    points = site.keys("points/")
    site.run("remote", "adopt", "--yes")
    values += site.write_evicted("orders", "adopted")
    wait_until_deleted(site, points)
    site.save()
    site.wait_until_untroubled("bucket-disputed", "bucket-failure")
    site.vanish()
    assert make_site().restore(site).read("orders") == values


def test_a_copy_that_starts_beside_its_original_stops_the_sweeps_until_that_adopts(make_site):
    site = make_site(settings=FEW_POINTS)
    site.run("topic", "create", "orders", *TIERED)
    values = site.write_evicted("orders")
    copy = clone(make_site, site)
    site.restart()
    site.save()
    copy.restart()
    copy.wait_for_problem("bucket-disputed")
    values += site.write_evicted("orders", "later")
    site.wait_for_problem("bucket-failure", HELD)
    assert site.read("orders") == values

    copy.vanish()
    points = site.keys("points/")
    site.run("remote", "adopt", "--yes")
    assert not site.keys("heirs/")
    wait_until_deleted(site, points)
    site.wait_until_untroubled("bucket-failure")
    assert site.read("orders") == values
