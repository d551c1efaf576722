# SPDX-License-Identifier: Apache-2.0
"""`remote adopt` and `remote release` take nothing from a running cluster, and name losses."""

import shutil

import pytest

from cluster import SECONDS
from restores import TIERED, make_site  # noqa: F401
from server import eventually
from stores import bucket, object_store  # noqa: F401

# Each point is followed by a sweep, and a hold is as short as it can be.
EAGER = {"remote.points": 2, "remote.sweep.points": 1}
RUNNING = "is running"


def start(make_site, name, settings=EAGER):
    return make_site(settings={**settings, "cluster.name": name})


def start_production(make_site):
    site = start(make_site, "production")
    site.run("topic", "create", "orders", *TIERED)
    values = site.write_evicted("orders")
    site.save()
    return site, values


def listed(site):
    return {each["cluster"]: each for each in site.json("remote", "points")}


def is_healthy(site):
    return site.attempt("cluster", "status").returncode == 0


def wait_for_hold_to_end(site):
    eventually(lambda: site.remote()["held_points"] == 0, 2 * SECONDS, "the end of the hold")


def test_a_drill_takes_nothing_from_production_and_leaves_nothing_behind(make_site):
    site, values = start_production(make_site)
    drill = start(make_site, "drill")
    empty = drill.keys("points/")
    output = drill.run("cluster", "restore", "production", "--yes")
    assert "adopt" not in output
    for options in ([], ["--accept-loss"]):
        assert f"{site.id} (production) {RUNNING}" in drill.refusal(
            "remote", "adopt", "--yes", *options)
    assert RUNNING in site.refusal("remote", "release", "drill", "--yes", "--accept-loss")
    assert "is this cluster" in drill.refusal("remote", "release", drill.id, "--yes")
    assert "needs the objects" in drill.refusal("remote", "release", site.id, "--yes")
    assert not site.keys("claims/") and not drill.keys("claims/")
    assert not drill.keys() & empty and site.keys(f"heirs/{drill.id}")
    assert "name: drill" in site.run("remote", "points", "drill")
    assert site.read("orders") == drill.read("orders") == values

    drill.vanish()
    site.run("remote", "release", "drill", "--yes")
    assert site.remote()["released"] == [drill.id] and site.keys(f"heirs/{drill.id}")
    eventually(lambda: not drill.keys(), 2 * SECONDS, "the deletion of the drill's folder")
    assert list(listed(site)) == [site.id] and not site.keys("heirs/")
    assert site.read("orders") == values and is_healthy(site)


def test_a_clone_of_a_clone_cannot_adopt_while_any_relative_runs(make_site):
    site, values = start_production(make_site)
    clone = start(make_site, "clone").restore(site)
    clone.save()
    second = start(make_site, "clone").restore(clone)
    assert "several clusters" in site.refusal("remote", "release", "clone", "--yes")
    clone.kill()
    assert f"{site.id} (production) {RUNNING}" in second.refusal("remote", "adopt", "--yes")
    assert f"{second.id} (clone) {RUNNING}" in site.refusal("remote", "release", clone.id, "--yes")
    assert site.read("orders") == values
    site.vanish()
    clone.restart()
    clone.save()
    assert f"{second.id} (clone) {RUNNING}" in clone.refusal("remote", "adopt", "--yes")
    assert f"{clone.id} (clone) {RUNNING}" in second.refusal("remote", "adopt", "--yes")
    assert second.read("orders") == clone.read("orders") == values


def test_an_adopted_cluster_that_returns_notices_and_loses_nothing(make_site):
    site, values = start_production(make_site)
    # This hold outlasts the test, however slowly production starts.
    drill = start(make_site, "drill", {**EAGER, "remote.points": 1000}).restore(site)
    drill.run("topic", "trim", "orders", "--before", "end", "--yes")
    site.kill()
    stored = site.keys()
    drill.run("remote", "adopt", "--yes")
    assert drill.remote()["owns_ancestors"]
    drill.save()
    drill.save()
    assert site.keys() >= stored

    site.restart()
    site.wait_for_problem("bucket-taken", drill.id)
    local_start = site.partitions("orders")[0]["local_start"]
    for number in range(3):
        values += site.write("orders", [f"taken-{number}"])
        drill.wait_for_point(drill.points()[-1] + 1)
    assert site.partitions("orders")[0]["local_start"] == local_start
    assert not is_healthy(site) and not drill.remote()["owns_ancestors"]

    site.run("remote", "adopt", "--yes")
    values += site.write_evicted("orders", "back")
    assert is_healthy(site) and site.read("orders") == values


def test_an_adoption_and_its_hold_outlast_the_controller(make_site):
    old, values = start_production(make_site)
    old.vanish()
    # This hold outlasts the test.
    new = make_site(3, {**EAGER, "remote.points": 1000})
    new.run("cluster", "status", "--wait")
    new.restore(old).wait_until_in_sync("orders")
    new.save()
    stored = old.keys()
    new.run("remote", "adopt", "--yes")

    controller = new.controller()
    controller.kill()
    new.first = new.running()[0]
    new.save()
    status = new.remote()
    assert status["owns_ancestors"] and status["held_points"] > 0
    controller.start()
    new.run("cluster", "status", "--wait")
    assert old.keys() >= stored and new.read("orders") == values


def test_an_adoption_names_the_records_after_the_restored_point(make_site):
    old, values = start_production(make_site)
    new = start(make_site, "new").restore(old)
    later = old.write("orders", ["later"])
    old.save()
    old.vanish()
    new.write("orders", ["other", "records"])
    new.save()
    refusal = new.refusal("remote", "adopt", "--yes")
    assert f"orders-0: offsets {len(values)} to {len(values)}\n" in refusal
    assert "--accept-loss" in refusal and not new.remote()["owns_ancestors"]
    assert start(make_site, "third").restore(old).read("orders") == values + later


def test_a_released_heir_that_returns_keeps_its_objects(make_site):
    site = start(make_site, "production", {"remote.points": 1000, "remote.sweep.points": 1000})
    values = site.write("orders", ["one"])
    site.save()
    heir = start(make_site, "heir").restore(site)
    values += heir.write("orders", ["own"])
    heir.save()
    heir.kill()
    assert "orders-0: offsets 1 to 1" in site.attempt("remote", "release", "heir").stderr
    site.run("remote", "release", "heir", "--yes")
    heir.restart()
    heir.wait_for_problem("bucket-taken", site.id)
    assert site.keys(f"heirs/{heir.id}") and heir.keys(f"heirs/{heir.id}")
    heir.run("remote", "adopt", "--yes")
    heir.wait_until_untroubled("bucket-taken", "bucket-disputed")
    assert heir.read("orders") == values


def test_the_folder_of_an_heir_with_records_is_deleted_only_if_their_loss_is_accepted(make_site):
    site, _ = start_production(make_site)
    heir = start(make_site, "heir").restore(site)
    heir.write("orders", ["own"])
    heir.save()
    heir.vanish()
    stored, foreign = heir.keys(), f"{heir.id}/notes.txt"
    site.bucket.put(foreign, b"not Cordwood's")
    site.run("remote", "release", "heir", "--yes")
    eventually(lambda: not site.remote()["released"], 2 * SECONDS, "the release")
    assert heir.keys() >= stored and not site.keys("heirs/")
    assert "--accept-loss" in site.refusal("remote", "release", "heir", "--yes")
    site.run("remote", "release", "heir", "--yes", "--accept-loss")
    eventually(lambda: heir.keys() == {foreign}, 2 * SECONDS, "the deletion of the folder")


def roll_back(site, change):
    """Starts a cluster of one from a backup, after it has gone on with `change`."""
    data, backup = site.first.data, site.directory / "backup"
    assert site.first.stop() == 0
    shutil.copytree(data, backup, ignore=shutil.ignore_patterns("admin"))
    site.restart()
    result = change()
    site.save()
    site.kill()
    shutil.rmtree(data)
    shutil.copytree(backup, data)
    site.restart()
    site.wait_for_problem("bucket-disputed")
    return result


def test_a_cluster_from_an_older_backup_advises_the_restore_and_adopts_no_loss(make_site):
    site, values = start_production(make_site)
    later = roll_back(site, lambda: site.write("orders", ["later"]) + site.write("new", ["topic"]))
    # These records have the offsets of those that only the bucket has.
    diverged = values + site.write("orders", ["other", "records"])
    assert f"cordwood cluster restore {site.id}" in site.attempt("cluster", "status").stdout

    stored = site.keys("points/")
    refusal = site.refusal("remote", "adopt", "--yes")
    assert f"orders-0: offsets {len(values)} to {len(values)}\n" in refusal
    assert "new-0: offsets 0 to 0\n" in refusal and "cluster restore" in refusal
    assert site.remote()["disputed"]
    new = start(make_site, "new").restore(site)
    assert new.read("orders") + new.read("new") == values + later

    site.run("remote", "adopt", "--yes", "--accept-loss")
    assert site.keys() >= stored
    site.wait_until_untroubled("bucket-disputed")
    assert site.read("orders") == diverged


@pytest.mark.parametrize("is_standalone", [False, True])
def test_a_rollback_that_loses_nothing_is_adopted_with_a_plain_yes(make_site, is_standalone):
    site = make_site(settings=EAGER, is_standalone=is_standalone)
    values = site.write("orders", ["one"])
    site.save()
    roll_back(site, lambda: None)
    stored = site.keys("points/")
    site.run("remote", "adopt", "--yes")
    assert site.keys() >= stored and site.remote()["held_points"] > 0
    wait_for_hold_to_end(site)
    eventually(lambda: not site.keys() & stored, SECONDS, "the deletion of the old points")
    site.vanish()
    assert make_site().restore(site).read("orders") == values


def test_a_recovery_names_the_topics_that_only_the_bucket_has(make_site):
    site = make_site(3, EAGER)
    site.run("cluster", "status", "--wait")
    site.first.kill()
    behind, site.first = site.first, site.servers[2]
    site.run("topic", "create", "late", "--replicas", 2)
    values = site.write("late", ["one"])
    site.save()
    site.save()
    site.kill()
    site.first = behind
    behind.launch()

    def preview():
        return site.attempt("cluster", "recover").stdout
    eventually(lambda: "recover 2 3 --yes" in preview(), 2 * SECONDS)
    assert "topics that only the bucket has: late" in preview()
    site.run("cluster", "recover", 2, 3, "--yes")
    site.wait_for_problem("bucket-disputed")
    assert "late-0: offsets 0 to 0" in site.refusal("remote", "adopt", "--yes")
    assert make_site().restore(site).read("late") == values
