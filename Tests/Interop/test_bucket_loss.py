# SPDX-License-Identifier: Apache-2.0
"""A cluster goes on after its bucket was emptied, replaced or given up."""

import contextlib
import subprocess

import pytest

from cluster import SECONDS
from restores import TIERED, Gate, make_site  # noqa: F401
from server import environment, eventually
from stores import bucket, object_store  # noqa: F401

UNUSABLE = "bucket-unusable"
OTHER = {"remote.prefix": "other"}


def empty(bucket):
    for key in bucket.list():
        bucket.delete(key)


def check(site, server):
    return subprocess.run(
        [site.binary, "remote", "check"], text=True, capture_output=True, timeout=SECONDS,
        env=environment({**server.settings, "data_dir": server.data}))


def is_healthy(site):
    return site.attempt("cluster", "status").returncode == 0


def fill(site):
    """Returns the number of evicted records, and those on the disk, which stay there."""
    site.run("topic", "create", "orders", *TIERED)
    values = site.write_evicted("orders")
    site.run("topic", "config", "orders", "--set", "local.retention.ms=1h")
    values += site.write("orders", ["local"])
    site.save()
    start = site.partitions("orders")[0]["local_start"]
    return start, values[start:]


@pytest.mark.parametrize("is_running", [True, False])
def test_an_emptied_bucket_gets_a_new_identity_and_new_points(make_site, bucket, is_running):
    site = make_site()
    values = site.write("orders", ["one"])
    number = site.save()
    identities = site.keys("identity")
    if not is_running:
        site.kill()
    empty(bucket)
    if not is_running:
        assert "lacks this cluster's object" in check(site, site.first).stdout
        site.restart()
    eventually(lambda: site.keys("identity") - identities, SECONDS, "a new identity")
    site.wait_for_point(number + 1)
    site.save()
    status = site.remote()
    assert status["point_count"] <= len(site.points()) and status["held_points"] > 0
    assert "cluster: ok" in check(site, site.first).stdout
    eventually(lambda: is_healthy(site), SECONDS, "health")
    site.save()
    site.vanish()
    assert make_site().restore(site).read("orders") == values


def test_a_restart_does_not_end_the_check_of_an_emptied_bucket(make_site, bucket):
    site = make_site(is_standalone=True)
    fill(site)
    site.proxy.hold("GET", site.json("topic", "describe", "orders")["id"])
    empty(bucket)
    eventually(lambda: site.remote().get("held_points"), SECONDS, "a new identity")
    site.restart()
    site.wait_for_problem("bucket-unchecked")
    site.proxy.resume()
    site.wait_until_untroubled("bucket-unchecked")
    site.wait_for_problem("bucket-object-lost")


def test_wrong_settings_are_not_taken_for_a_lost_bucket(make_site, bucket):
    site = make_site(3)
    site.run("cluster", "status", "--wait")
    wrong = site.first
    assert wrong.stop() == 0
    wrong.settings |= OTHER
    result = check(site, wrong)
    assert result.returncode == 1 and "cluster: failed" in result.stdout
    wrong.start()
    site.wait_for_problem(UNUSABLE, "server 1")
    for command in ("replace", "abandon"):
        assert "is not lost" in site.refusal("remote", command, "--yes", "--accept-loss")
    site.save()
    assert not bucket.list("other/") and not is_healthy(site)

    # The other servers find their own bucket emptied, and the cluster stays with that one.
    identities = site.keys("identity")
    empty(bucket)
    eventually(lambda: site.keys("identity") - identities, SECONDS, "a new identity")
    site.save()
    site.wait_for_problem(UNUSABLE, "server 1 is")
    assert not bucket.list("other/")


def test_a_lost_bucket_is_replaced_after_its_losses_are_named(make_site, bucket):
    site = make_site()
    evicted, local = fill(site)
    site.kill()
    stored = site.keys()
    site.first.settings |= OTHER
    site.restart()
    site.wait_for_problem(UNUSABLE)
    refusal = site.refusal("remote", "replace", "--yes")
    assert f"orders-0: offsets 0 to {evicted - 1}\n" in refusal and not bucket.list("other/")

    assert site.json("remote", "replace", "--yes", "--accept-loss") == {
        "replaced": True,
        "losses": [{"topic": "orders", "partition": 0, "start": 0, "end": evicted}]}
    assert site.read("orders") == local and site.keys() == stored
    assert "nothing to replace" in site.attempt("remote", "replace", "--yes").stderr
    old_id, site.id = site.id, f"other/{site.id}"
    site.save()
    eventually(lambda: is_healthy(site), SECONDS, "health")
    assert check(site, site.first).returncode == 0
    site.save()
    site.vanish()
    new = make_site(settings=OTHER, prepare=lambda new: new.restart())
    eventually(lambda: new.attempt("cluster", "restore", old_id, "--yes").returncode == 0, SECONDS)
    assert new.read("orders") == local


@pytest.mark.parametrize("is_standalone", [False, True])
def test_a_lost_bucket_is_given_up_after_its_losses_are_named(make_site, is_standalone):
    site = make_site(is_standalone=is_standalone)
    evicted, local = fill(site)
    assert "is not lost" in site.refusal("remote", "abandon", "--yes", "--accept-loss")
    site.first.settings = {
        key: value for key, value in site.first.settings.items() if "remote." not in key}
    site.restart()
    site.wait_for_problem(UNUSABLE)
    assert not is_healthy(site)
    assert f"orders-0: offsets 0 to {evicted - 1}\n" in site.refusal("remote", "abandon", "--yes")

    site.run("remote", "abandon", "--yes", "--accept-loss")
    eventually(lambda: site.partitions("orders")[0]["start"] == evicted, SECONDS, "the new start")
    local += site.write("orders", ["next"])
    site.restart()
    assert site.read("orders") == local and site.write("created", ["one"]) == site.read("created")
    assert not [kind for kind in site.problems() if "bucket" in kind or "restore" in kind]
    assert "has no bucket" in site.refusal("remote", "status")
    site.run("topic", "config", "orders", "--set", "retention.ms=1")
    # A read that retention overtakes fails, so the test waits for the new start first.
    end = evicted + len(local)
    eventually(lambda: site.partitions("orders")[0]["start"] == end, 2 * SECONDS, "retention")
    assert site.read("orders") == []


def test_a_record_on_any_disk_reaches_all_replicas_after_the_bucket_is_given_up(make_site):
    site = make_site(3)
    site.run("cluster", "status", "--wait")
    # The third server never gets to confirm an object, and so evicts nothing.
    keeper, blind = site.servers[3], Gate(site.bucket.store.port)
    with contextlib.closing(blind):
        blind.hold("GET", ".segment")
        keeper.kill()
        keeper.settings["remote.endpoint"] = blind.endpoint
        keeper.start()
        site.run("cluster", "status", "--wait")
        site.run("topic", "create", "orders", *TIERED)
        site.run("cluster", "move", "orders", 0, "--to", "1,2,3", "--wait")
        values = site.write_evicted("orders")
        first = f"partitions/{site.folder('orders')[5:]}-0*/{0:020}.store"
        for server in site.servers.values():
            server.settings = {
                key: value for key, value in server.settings.items() if "remote." not in key}
        site.restart()

    eventually(lambda: site.attempt("remote", "abandon", "--yes").returncode == 0, SECONDS)
    eventually(lambda: all(any(each.data.glob(first)) for each in site.servers.values())
               and not site.partitions("orders")[0].get("remote_bytes"), 2 * SECONDS, "the copies")
    site.run("cluster", "status", "--wait")
    keeper.kill()
    eventually(lambda: site.attempt("consume", "orders").stdout.split() == values, SECONDS)
