# SPDX-License-Identifier: Apache-2.0
"""Restore points, `cluster restore`, and `cluster recover` with a bucket."""

import re
import shutil

from confluent_kafka import Consumer, TopicPartition

from cluster import SECONDS
from restores import TIERED, make_site  # noqa: F401
from server import eventually
from stores import bucket, object_store  # noqa: F401

UNKNOWN = "0123456789abcdef" * 2
DENIED = "monitor has no ALTER access to the cluster"
COMPACTED = [word for setting in ("cleanup.policy=compact", "segment.ms=100ms",
                                  "delete.retention.ms=0", "min.cleanable.dirty.ratio=0")
             for word in ("--set", setting)]


def topics(site):
    return {topic["topic"] for topic in site.json("topic", "list")}


def offset(site, group):
    [partition] = site.json("group", "describe", group)["offsets"]
    return partition["committed"]


def last_epoch(site, topic):
    """The leader epoch of a topic's last record."""
    consumer = Consumer({"bootstrap.servers": site.kafka, "group.id": "reader",
                         "enable.auto.commit": False})
    try:
        consumer.assign([TopicPartition(topic, 0, site.partitions(topic)[0]["end"] - 1)])
        return consumer.poll(SECONDS).leader_epoch()
    finally:
        consumer.close()


def put(site, topic, key, value=None):
    site.run("produce", topic, "-k", key, *([] if value else ["--tombstone"]), text=value or "")


def keys(site, topic, *options):
    return site.read(topic, "-f", r"%k\n", *options)


def test_a_preview_changes_nothing_and_an_older_point_can_be_restored(make_site):
    old = make_site()
    early = old.write("orders", ["one", "two"])
    old.run("group", "reset", "billing", "--topic", "orders", "--to", 1, "--yes")
    number = old.save()
    old.write("orders", ["three"])
    old.write("later", ["four"])
    old.run("group", "reset", "billing", "--topic", "orders", "--to", 3, "--yes")
    old.save()
    old.vanish()
    stored = old.keys()

    new = make_site()
    new.run("topic", "create", "empty")
    newest = new.run("cluster", "restore", old.id)
    assert f"restore point {old.points()[-1]} of" in newest and "Nothing was changed" in newest
    assert "orders (1 partition): returns with 3 offsets" in newest
    assert re.search(r"that are deleted: .*empty", newest)
    older = new.run("cluster", "restore", old.id, "--point", number)
    assert "returns with 2 offsets" in older and "later (" not in older
    assert f"no restore point of cluster {UNKNOWN}" in new.refusal(
        "cluster", "restore", UNKNOWN, "--yes")
    assert "no restore point 9999 of" in new.refusal(
        "cluster", "restore", old.id, "--point", 9999, "--yes")
    assert "is this cluster" in new.refusal("cluster", "restore", new.id, "--yes")
    assert "32 hexadecimal digits" in new.refusal("cluster", "restore", "orders", "--yes")
    assert old.keys() == stored and not new.bucket.list(UNKNOWN)
    assert "empty" in topics(new) and "orders" not in topics(new)

    new.restore(old, "--point", number)
    assert old.keys() == stored | {f"{old.id}/heirs/{new.id}"}
    assert not topics(new) & {"empty", "later"}
    assert new.read("orders") == early and offset(new, "billing") == 1
    new.write("orders", ["again"])
    assert new.read("orders", "--from", 2) == ["again"]
    assert "already restored" in new.run("cluster", "restore", old.id, "--yes")
    assert new.read("orders") == [*early, "again"]
    assert f"restored from: {old.id} (not adopted)" in new.run("remote", "status")


def test_only_a_new_cluster_is_restored(make_site):
    old = make_site()
    old.write("orders", ["one"])
    old.save()
    old.vanish()
    stored = old.keys()
    used, written, standalone = make_site(), make_site(), make_site(is_standalone=True)
    used.write("mine", ["kept"])
    # This command asks for no producer id.
    written.run("produce", "mine", "--at-most-once", text="kept\n")
    for site in (used, written):
        assert "only a new cluster" in site.refusal("cluster", "restore", old.id, "--yes")
        assert site.read("mine") == ["kept"]
    assert "not part of a cluster" in standalone.refusal("cluster", "restore", old.id, "--yes")
    assert old.keys() == stored


def test_a_standalone_server_is_restored_into_a_cluster_and_that_into_another(make_site):
    site = make_site(is_standalone=True)
    site.run("topic", "create", "orders", *TIERED)
    values, ancestors = [], []
    for generation in ("first", "second"):
        values += site.write_evicted("orders", generation)
        site.run("group", "reset", "billing", "--topic", "orders", "--to", "end", "--yes")
        site.save()
        site.vanish()
        ancestors.append(site)
        site = make_site().restore(site)
        # The check for unreadable objects opens the oldest segment; the restore reads none.
        opened = {target for method, target in site.proxy.log
                  if method == "GET" and ancestors[-1].id in target and ".segment" in target}
        assert len(opened) <= 1
        assert site.read("orders") == values and offset(site, "billing") == len(values)
        values += site.write("orders", [f"after-{generation}"])
        assert last_epoch(site, "orders") >= 1000 * len(ancestors)
    assert site.remote()["ancestors"] == [ancestor.id for ancestor in ancestors]
    assert all(ancestor.keys(f"heirs/{site.id}") for ancestor in ancestors)


def lose_a_cluster(make_site):
    """Returns a lost cluster, its records, and the words of requests that only a restore makes."""
    old = make_site()
    old.run("topic", "create", "orders", "-p", 3)
    folder, values = old.folder("orders"), []
    for name in "first", "second":
        values += [old.write("orders", [f"{name}-{number}"], number)[0] for number in range(3)]
        old.save()
    old.vanish()
    # A preview opens only the oldest tail object of each partition; this is the second upload.
    return old, values, ("GET", folder, f"-{2:020}-", ".tail")


def test_a_restore_shows_its_progress_and_continues_after_a_crash(make_site):
    old, values, requests = lose_a_cluster(make_site)
    new = make_site(3)
    new.proxy.hold(*requests)
    with new.launch("cluster", "restore", old.id, "--yes") as command:
        try:
            assert any(re.match(r"\d+ of \d+ partitions built", line) for line in command.stdout)
            assert new.proxy.is_holding.wait(SECONDS)
            assert "partitions built" in new.run("remote", "status")
            assert "restoring" in new.problems()
            assert "being restored" in new.refusal("topic", "create", "early", "--timeout", "2s")
        finally:
            command.kill()
    new.restart()
    # A server takes the command once it has reached its bucket again.
    eventually(lambda: new.attempt("cluster", "restore", old.id).returncode == 0, SECONDS)
    with new.launch("cluster", "restore", old.id, "--yes") as command:
        try:
            assert any("partitions built" in line for line in command.stdout)
            new.proxy.resume()
            assert f"restored point {old.points()[-1]} of" in command.stdout.read()
            assert command.wait(SECONDS) == 0
        finally:
            command.kill()
    new.run("cluster", "status", "--wait")
    assert sorted(new.read("orders")) == values
    new.wait_until_in_sync("orders")


def test_a_restore_is_repeated_without_a_server_that_is_lost_meanwhile(make_site):
    old, values, requests = lose_a_cluster(make_site)
    new = make_site(3)
    new.run("cluster", "status", "--wait")
    new.proxy.hold(*requests)
    with new.launch("cluster", "restore", old.id, "--yes") as command:
        is_begun = new.proxy.is_holding.wait(SECONDS)
        command.kill()
    assert is_begun
    new.servers[3].kill()
    new.proxy.resume()
    new.wait_for_problem("server-down")
    new.run("cluster", "restore", old.id, "--yes")
    assert sorted(new.read("orders")) == values


def test_a_key_that_is_deleted_during_an_outage_stays_deleted(make_site):
    old = make_site(settings={"compaction.interval": "100ms"})
    old.run("topic", "create", "table", *COMPACTED)
    old.run("topic", "create", "witness", *COMPACTED, "--set", "remote.storage.enable=false")
    for topic in ("table", "witness"):
        put(old, topic, "deleted", "value")
        put(old, topic, "kept", "value")
    old.save()

    old.proxy.refuse()
    for topic in ("table", "witness"):
        put(old, topic, "deleted")

    def is_purged(topic):
        for each in ("table", "witness"):
            put(old, each, "busy", "value")
        return "deleted" not in keys(old, topic)
    # The outage lasts until a topic without uploads has lost the tombstone.
    eventually(lambda: is_purged("witness"), SECONDS)
    assert keys(old, "table").count("deleted") == 1
    old.proxy.resume()
    number = old.save()
    eventually(lambda: is_purged("table"), SECONDS)
    old.save()
    old.vanish()

    for options in (["--point", number], []):
        new = make_site().restore(old, *options)
        assert sorted(keys(new, "table", "--latest")) == ["busy", "kept"]
        new.vanish()


def test_a_key_that_is_deleted_after_disabling_and_compacting_stays_deleted(make_site):
    old = make_site(settings={"compaction.interval": "100ms"})
    old.run("topic", "create", "table")
    put(old, "table", "deleted", "value")
    old.save()
    old.run("topic", "config", "table", "--set", "remote.storage.enable=false",
            "--set", "remote.log.delete.on.disable=true")
    put(old, "table", "deleted")
    eventually(lambda: old.attempt("topic", "config", "table", *COMPACTED).returncode == 0)
    eventually(lambda: put(old, "table", "busy", "value") or "deleted" not in keys(old, "table"))
    disabled = old.save()
    old.run("topic", "config", "table", "--set", "remote.storage.enable=true")
    old.save()
    old.vanish()
    assert keys(make_site().restore(old, "--point", disabled), "table") == []
    assert keys(make_site().restore(old), "table", "--latest") == ["busy"]


def test_a_recovery_continues_partitions_without_replicas_from_the_newest_point(make_site):
    site = make_site(3)
    site.run("topic", "create", "orders", "-p", 3, "--replicas", 1, *TIERED)
    site.run("topic", "create", "copied")
    lost = next(number for number in range(3) if site.leader("orders", number) != 1)
    values = site.write_evicted("orders", partition=lost) + site.write("orders", ["tail"], lost)
    copied = site.write("copied", ["saved"])
    site.run("cluster", "status", "--wait")
    site.save()
    site.proxy.hold("PUT")
    site.write("orders", ["lost"], lost)
    copied += site.write("copied", ["only-on-disks"])
    site.wait_until_in_sync("copied")
    for number in (2, 3):
        site.servers[number].kill()
        shutil.rmtree(site.servers[number].data)
    site.proxy.resume()

    eventually(lambda: "recover 2 3 --yes" in site.attempt("cluster", "recover").stdout, SECONDS)
    preview = site.run("cluster", "recover")
    assert re.search(rf"orders-{lost}: .*(bucket|restore point).* offset {len(values)}", preview)
    site.run("cluster", "recover", 2, 3, "--yes")
    assert site.read("copied") == copied
    values += site.write("orders", ["next"], lost)
    assert site.read("orders", "-p", lost) == values
    site.save()
    site.vanish()
    assert make_site().restore(site).read("orders", "-p", lost) == values


def test_the_age_of_the_newest_point_is_shown_and_becomes_a_problem(make_site):
    site = make_site()
    site.write("orders", ["one"])
    site.run("topic", "create", "scratch", "--set", "remote.storage.enable=false")
    site.save()
    for command in (["remote", "status"], ["cluster", "status"], ["topic", "describe", "orders"]):
        assert re.search(r"newest restore point: \d+, .* old, loss window", site.run(*command))
    assert site.remote()["topics_not_uploaded"] == ["scratch"]
    [listed] = site.json("remote", "points", "--limit", 2)
    newer, older = (point["number"] for point in listed["points"])
    assert listed["cluster"] == site.id and listed["current"] and newer == older + 1

    site.proxy.hold("PUT", "/points/")
    assert site.proxy.is_holding.wait(SECONDS)
    site.wait_for_problem("restore-point-overdue")
    point = site.remote()["newest_point"]
    assert point["number"] == site.points()[-1] and point["loss_window_ms"] > 3000
    # It is only a warning.
    site.run("cluster", "status")
    site.proxy.resume()
    site.wait_until_untroubled("restore-point-overdue")


def test_a_partition_that_is_not_uploaded_in_time_is_restored_to_an_earlier_time(make_site):
    old = make_site()
    for topic in ("slow", "fast"):
        old.write(topic, ["one"])
    old.save()
    old.proxy.hold("PUT", old.folder("slow"))
    for topic in ("slow", "fast"):
        old.write(topic, ["two"])
    old.save()
    assert "restore-point-overdue" in old.problems()
    old.vanish()

    new = make_site()
    plan = new.json("cluster", "restore", old.id)
    times = {topic["name"]: topic["time"] for topic in plan["topics"]}
    assert plan["point"]["oldest_time"] == times["slow"] < times["fast"] == plan["point"]["time"]
    new.restore(old)
    assert (new.read("slow"), new.read("fast")) == (["one"], ["one", "two"])


def test_restoring_adopting_and_releasing_need_rights_on_the_cluster(make_site, tmp_path):
    password = tmp_path / "password"
    password.touch(0o600)
    password.write_text("a long password")

    def login(site, user):
        return "--server", site.first.address, "--auth-user", user, "--auth-password-file", password

    def secure(site, **rights):
        for user, right in rights.items():
            site.run("user", "add", user, "--password-file", password)
            site.run("acl", "allow", user, right, "--cluster")
            site.run("acl", "allow", user, "all", "--topic", "*", "--group", "*")
        site.run("acl", "mode", "enforce")

    old = make_site()
    old.write("orders", ["one"])
    secure(old, ops="all", monitor="describe")
    old.save()
    new = make_site()
    secure(new, founder="all", monitor="describe")
    assert DENIED in new.refusal("cluster", "restore", old.id, "--yes", *login(new, "monitor"))
    new.refusal("remote", "points", "--server", new.first.address)
    assert not old.keys("heirs/")

    output = new.run("cluster", "restore", old.id, "--yes", *login(new, "founder"))
    assert "no longer accepts these credentials" in output
    assert new.read("orders", *login(new, "ops")) == ["one"]
    assert DENIED in new.refusal("remote", "adopt", "--yes", *login(new, "monitor"))
    assert not new.remote()["owns_ancestors"]
    assert DENIED in old.refusal("remote", "release", new.id, "--yes", *login(old, "monitor"))
    assert old.keys("heirs/")
    old.vanish()
    new.run("remote", "adopt", "--yes", *login(new, "ops"))
    assert new.remote()["owns_ancestors"]
