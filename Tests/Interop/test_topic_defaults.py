# SPDX-License-Identifier: Apache-2.0
"""Changes of topic defaults cost no topic its records, and a shorter retention asks first.

That a topic keeps its records shows after `await_removals`, by which the server has applied
retention and compaction to newer records."""

import contextlib
import itertools
import json
import os
import pty
import struct
import subprocess
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import KafkaException
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource

from batches import crc32c
from clients import Client, logs, place, records, topics
from cluster import SECONDS, Cluster
from launcher import new_addresses
from restores import make_site  # noqa: F401
from server import eventually
from stores import bucket, object_store  # noqa: F401
from tiers import Topic, run, three_servers

POLICY, TIERING = "cleanup.policy", "remote.storage.enable"
DAY = 86_400_000
# The settings with which a topic is compacted at once, if its policy says so.
EAGER = {"max.compaction.lag.ms": 1}
PROMPT = {"compaction.interval": "100ms"}
numbers = itertools.count()


@pytest.fixture(scope="module")
def three(binary, tmp_path_factory, object_store):  # noqa: F811
    settings = {"listen.admin.address": "127.0.0.1:0", "limits.producer.idle": "1s", **PROMPT}
    with three_servers(binary, tmp_path_factory.mktemp("three"), object_store, settings) as three:
        yield three


@pytest.fixture
def cluster(three):
    """Three servers with the built-in defaults, and without topics."""
    client = Client(three.servers[1].channel())
    for topic in client.topics.ListTopics(topics.ListTopicsRequest()).topics:
        client.topics.DeleteTopic(topics.DeleteTopicRequest(name=topic.name))
    set_defaults(three.servers[1], reset=[POLICY, TIERING, "retention.ms", "retention.bytes"])
    return three


def set_defaults(server, values=None, reset=()):
    """Changes defaults over gRPC, and returns the values that topics keep."""
    request = topics.ConfigureTopicDefaultsRequest(set=values, reset=reset)
    response = Client(server.channel()).topics.ConfigureTopicDefaults(request, timeout=SECONDS)
    return [(kept.topic, kept.name, kept.value) for kept in response.kept]


def http(server, method, path, body):
    request = urllib.request.Request(
        f"http://{server.admin}/api/v1/{path}", json.dumps(body).encode(), method=method,
        headers={"X-Cordwood": "1", "Content-Type": "application/json"})
    with urllib.request.urlopen(request, timeout=SECONDS) as response:
        return json.load(response)


def create(server, name, **settings):
    Client(server.channel()).create(name, **settings)
    return name


def write(server, name, keys, age=2 * DAY, size=1):
    """Writes one batch with records of an age."""
    stamp = int(time.time() * 1000) - age
    Client(server.channel()).log.Produce(logs.ProduceRequest(partition=place(name), records=[
        records.Record(key=b"%d" % key, value=b"x" * size, timestamp_ms=stamp) for key in keys
    ]), timeout=SECONDS)


def count(server, name):
    return len(server.command("consume", name).splitlines())


def settings_of(server, name):
    rows = json.loads(server.command("topic", "config", name, "-o", "json"))
    return {row["setting"]: row["value"] for row in rows}


def await_removals(server):
    number = next(numbers)
    expiring = create(server, f"expiring-{number}", cleanup_policy="delete", retention_ms=1)
    compacted = create(server, f"compacted-{number}", cleanup_policy="compact", **EAGER)
    write(server, expiring, [0])
    write(server, compacted, [0, 0])
    client = Client(server.channel())
    eventually(lambda: client.offsets(expiring, earliest=logs.Earliest()).offset == 1
               and count(server, compacted) == 1, SECONDS, "retention and compaction")


def replace_controller(cluster):
    """Kills the controller, and starts it again once another one has committed a change."""
    controller = cluster.controller()
    survivor = next(each for each in cluster.servers.values() if each is not controller)
    name = create(survivor, f"changed-{next(numbers)}")
    change = ("topic", "config", name, "--set", "segment.ms=9d")
    controller.kill()
    try:
        eventually(lambda: run(survivor, *change).returncode == 0, SECONDS, "another controller")
    finally:
        controller.start()


def on_terminal(server, *words, answer):
    """Runs a command on a terminal; returns its exit status and all that it has shown."""
    outer, inner = pty.openpty()
    process = subprocess.Popen([server.binary, *words], stdin=inner, stdout=inner, stderr=inner,
                               env={**server.client_environment(), "TERM": "xterm"})
    os.close(inner)
    os.write(outer, answer.encode() + b"\n")
    shown = b""
    # The read fails once the command has closed the terminal.
    with contextlib.suppress(OSError):
        while chunk := os.read(outer, 4096):
            shown += chunk
    os.close(outer)
    return process.wait(SECONDS), shown.decode()


# Defaults of a cluster

def test_tables_and_logs_keep_their_policy(cluster):
    first, second, third = cluster.servers.values()
    create(first, "log", **EAGER)
    create(first, "own", cleanup_policy="delete")
    write(first, "log", [0] * 100)
    changed = http(second, "PATCH", "topic-defaults", {"set": {POLICY: "compact"}})
    assert changed["kept"] == [{"topic": "log", "name": POLICY, "value": "delete"}]

    create(second, "table", retention_ms=DAY)
    write(second, "table", range(100))
    assert set_defaults(third, reset=[POLICY]) == [("table", POLICY, "compact")]
    replace_controller(cluster)
    for name in ("log", "table"):
        cluster.wait_until_in_sync(name)
    await_removals(first)
    assert (count(first, "log"), count(first, "table")) == (100, 100)
    assert settings_of(first, create(first, "later"))[POLICY] == "delete"

    # A script needs no --yes, and the advice has its effect.
    result = run(second, "topic", "defaults", "--set", f"{POLICY}=compact")
    assert result.returncode == 0
    [kept] = [line for line in result.stderr.splitlines() if f"keep {POLICY}=delete: " in line]
    assert "later" in kept.split(": ")[1].split(", ")
    assert "log" not in kept.split(": ")[1].split(", ")
    second.command("topic", "config", "log", "--reset", POLICY)
    eventually(lambda: count(first, "log") == 1, SECONDS, "the compaction")


def test_tiered_topics_stay_tiered(cluster):
    server = cluster.servers[2]
    set_defaults(server, {TIERING: "true"})
    topic = Topic(server, base={"segment.bytes": "1MiB", "local.retention.bytes": 0,
                                "remote.log.delete.on.disable": "true"})
    topic.write(3).wait_for_eviction(*cluster.servers.values())
    assert set_defaults(server, {POLICY: "compact"}, [TIERING]) == [
        (topic.name, POLICY, "delete"), (topic.name, TIERING, "true")]
    topic.write(2).wait_for_eviction(*cluster.servers.values())
    topic.server = cluster.servers[cluster.leader(topic.name)]
    topic.check()

    def removal(**change):
        return http(server, "POST", f"topics/{topic.name}/preview", change)["removal"]
    ending = removal(reset=[TIERING])
    assert ending["ends_tiering"] and ending["deleted_records"] == topic.last_segment
    # Each segment has 6 records and 600 kB.
    assert removal(set={"retention.bytes": "1500000"})["deleted_records"] == 12
    topic.configure({"retention.bytes": 1_500_000})
    topic.wait_for_start(12)


def test_topics_that_are_created_meanwhile_keep_their_first_policy(cluster):
    def create_some(server):
        client = Client(server.channel())
        return [client.create(f"new-{next(numbers)}", replicas=1) for _ in range(6)]

    set_defaults(cluster.servers[1], {POLICY: "compact"})
    with ThreadPoolExecutor(3) as pool:
        running = [pool.submit(create_some, server) for server in cluster.servers.values()]
        eventually(lambda: "new-" in cluster.servers[1].command("topic", "list"))
        kept = {name for name, _, _ in set_defaults(cluster.servers[2], reset=[POLICY])}
        created = [topic for each in running for topic in each.result()]
    tables = {topic.name for topic in created
              if any((row.name, row.value) == (POLICY, "compact") for row in topic.settings)}
    listed = Client(cluster.servers[3].channel()).topics.ListTopics(topics.ListTopicsRequest())
    assert tables == kept == {
        topic.name for topic in listed.topics
        if any((row.name, row.value) == (POLICY, "compact") for row in topic.settings)}


def test_kafka_requests_get_the_same_checks(cluster):
    server, admin = cluster.servers[1], cluster.admin()
    create(server, "tiered", remote_storage_enable="true", cleanup_policy="delete")
    set_defaults(server, {POLICY: "compact"})

    def alter(kind, name, setting, operation, value=None):
        resource = ConfigResource(kind, name, incremental_configs=[
            ConfigEntry(setting, value, incremental_operation=operation)])
        admin.incremental_alter_configs([resource])[resource].result(SECONDS)

    with pytest.raises(KafkaException, match="cannot become compacted"):
        alter("topic", "tiered", POLICY, AlterConfigOpType.DELETE)
    with pytest.raises(KafkaException, match="cannot become compacted"):
        alter("topic", "tiered", POLICY, AlterConfigOpType.APPEND, "compact")
    with pytest.raises(KafkaException, match="cannot be changed dynamically"):
        alter("broker", "1", "log.cleanup.policy", AlterConfigOpType.SET, "delete")
    replacing = ConfigResource("topic", "tiered", set_config={TIERING: "true"})
    with pytest.raises(KafkaException, match="cannot become compacted"), \
            pytest.warns(DeprecationWarning):
        admin.alter_configs([replacing])[replacing].result(SECONDS)
    assert settings_of(cluster.servers[3], "tiered")[POLICY] == "delete"


def test_a_held_cluster_refuses_until_its_topics_have_their_own_value(binary, tmp_path):
    held = Cluster(binary, tmp_path)
    held.servers[1].settings["cluster.feature_level_max"] = 14
    try:
        server = held.start().servers[2]
        words = ("topic", "defaults", "--set", f"{POLICY}=compact", "--yes")
        refused = run(server, *words)
        assert refused.returncode != 0 and f"TOPIC --set {POLICY}=delete" in refused.stderr
        server.command("topic", "config", "default", "--set", f"{POLICY}=delete")
        server.command(*words)
    finally:
        held.kill()


# The question

def test_a_shorter_retention_shows_what_it_deletes_and_asks(cluster):
    create(cluster.servers[1], "log", segment_bytes="1MiB")
    leader = cluster.servers[cluster.leader("log")]
    server = next(each for each in cluster.servers.values() if each is not leader)
    for age in (3 * DAY, 2 * DAY, 0):
        write(server, "log", range(6), age, size=100_000)
    create(server, "table", cleanup_policy="compact", retention_ms=DAY)
    write(server, "table", range(5))

    for words, text in [
        (("config", "log", "--set", "retention.ms=1d"), "log: retention deletes up to 12 of 18"),
        (("config", "log", "--set", "retention.ms=60h"), "log: retention deletes up to 6 of 18"),
        (("config", "log", "--set", "retention.ms=9d"), "log: retention deletes none of 18"),
        (("config", "log", "--set", "retention.bytes=1MiB"), "up to 6 of 18"),
        (("config", "log", "--set", f"{POLICY}=compact"), "latest of each key among 18"),
        (("config", "table", "--reset", POLICY), "table: retention deletes up to 5 of 5"),
        (("defaults", "--set", "retention.ms=1d"), "log: retention deletes up to 12 of 18"),
    ]:
        status, shown = on_terminal(server, "topic", *words, answer="no")
        assert status != 0 and text in shown and "nothing was changed" in shown, shown
    assert "table" not in shown
    await_removals(server)
    assert (count(server, "log"), count(server, "table")) == (18, 5)

    for words in [("config", "log", "--set", "segment.ms=9d"),
                  ("config", "log", "--set", "retention.bytes=1GiB", "--yes"),
                  ("config", "log", "--reset", "retention.bytes")]:
        status, shown = on_terminal(server, "topic", *words, answer="")
        assert status == 0 and "confirm" not in shown, shown
    assert on_terminal(
        server, "topic", "defaults", "--set", "retention.ms=60h", answer="defaults")[0] == 0
    client = Client(leader.channel())
    eventually(lambda: client.offsets("log", earliest=logs.Earliest()).offset == 6)
    # A script is not asked.
    server.command("topic", "config", "log", "--set", "retention.ms=1d")
    eventually(lambda: client.offsets("log", earliest=logs.Earliest()).offset == 12)


# The configuration of a standalone server

@pytest.mark.parametrize("founds", [False, True], ids=["standalone", "founder"])
def test_a_restart_with_another_default_policy_keeps_the_records(make_server, founds):
    server = make_server({**PROMPT})
    create(server, "log", **EAGER)
    write(server, "log", [0] * 100)
    server.kill()
    server.settings["topics.default.cleanup.policy"] = "compact"
    create(server.start(), "table", retention_ms=DAY)
    write(server, "table", range(100))
    server.kill()
    del server.settings["topics.default.cleanup.policy"]
    server.settings |= new_addresses() if founds else {}
    server.start()
    eventually(lambda: "existing topics keep" in server.log())
    assert "table" in next(line for line in server.log().splitlines() if "topics keep" in line)
    create(server, "later")
    await_removals(server)
    assert (count(server, "log"), count(server, "table")) == (100, 100)

    server.kill()
    server.start()
    assert [settings_of(server, name)[POLICY] for name in ("log", "table", "later")] == [
        "delete", "compact", "delete"]


def test_more_topics_than_one_proposal_takes_keep_their_policy(make_server):
    server = make_server()
    client = Client(server.channel())
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(client.create, [f"log-{number}" for number in range(520)]))
    assert server.stop() == 0
    server.settings["topics.default.cleanup.policy"] = "compact"
    client = Client(server.start().channel())
    eventually(lambda: all(
        any((row.name, row.value, row.is_set) == (POLICY, "delete", True) for row in topic.settings)
        for topic in client.topics.ListTopics(topics.ListTopicsRequest()).topics))


# Restores

def remove_defaults(site):
    """Rewrites the points of a site as earlier releases wrote those of a standalone server."""
    for key in site.keys("points/0"):
        point = site.bucket.get(key)[:-4]
        start = end = point.index(b"\0\x0e" + POLICY.encode())
        for _ in range(2 * struct.unpack_from(">H", point, start - 2)[0]):
            end += 2 + struct.unpack_from(">H", point, end)[0]
        point = point[:start - 2] + b"\0\0" + point[end:]
        site.bucket.put(key, point + struct.pack(">I", crc32c(point)))


@pytest.mark.parametrize("has_defaults", [True, False], ids=["point", "earlier-point"])
def test_a_restore_does_not_apply_the_new_defaults(make_site, has_defaults):  # noqa: F811
    old = make_site(is_standalone=True, settings={
        "topics.default.cleanup.policy": "compact", "topics.default.segment.bytes": "3MiB"})
    create(old.first, "table", retention_ms=DAY)
    create(old.first, "log", cleanup_policy="delete", **EAGER)
    write(old.first, "table", range(60))
    write(old.first, "log", [0] * 60)
    before = {name: settings_of(old.first, name) for name in ("table", "log")}
    old.save()
    old.vanish()
    if not has_defaults:
        remove_defaults(old)

    new = make_site(settings={"topics.default.remote.storage.enable": "false",
                              "topics.default.retention.ms": "1h", **PROMPT}).restore(old)
    await_removals(new.first)
    assert (count(new.first, "table"), count(new.first, "log")) == (60, 60)
    assert not {"table", "log"} & set(new.remote()["topics_not_uploaded"])
    if has_defaults:
        assert {name: settings_of(new.first, name) for name in before} == before
    else:
        assert settings_of(new.first, "table")[POLICY] == ""
        assert "lacks its topic defaults" in new.first.log()
