# SPDX-License-Identifier: Apache-2.0
"""A mirror deletes only what its operator may delete, and what its own settings give up."""

import contextlib
import os
import pty
import subprocess

from cluster import SECONDS
from mirrors import Cordwood, defining, make_side, source, target, targets, texts, unused  # noqa: F401
from server import eventually
from tiers import EARLIEST

ABANDON = ("mirror", "remove", "old", "--delete-topics", "--yes")
RECORDS = texts(3)


def mirror(source, target, *topics):
    for topic in topics:
        source.write(topic, RECORDS)
    target.add(",".join(topics))
    for topic in topics:
        target.catch_up(source, topic)
    return topics


def check_unchanged(target, *topics):
    assert not target.status()["paused"]
    for topic in topics:
        assert list(target.read(topic).values()) == RECORDS


def topics_of(target, server=None):
    return {row["topic"] for row in target.json("topic", "list", at=server)}


# Removing


def test_a_deny_rule_keeps_all_topics(source, targets):
    allowed, denied = mirror(source, targets, source.topic(), source.topic())
    epoch = targets.messages(allowed)[0].leader_epoch()
    targets.run("acl", "allow", "ANONYMOUS", "all", "--cluster", "--topic", "*", "--group", "*")
    targets.run("acl", "deny", "ANONYMOUS", "delete", "--topic", denied)
    targets.run("acl", "mode", "enforce")
    assert f"no DELETE access to the topic {denied}" in targets.refusal(*ABANDON)
    check_unchanged(targets, allowed, denied)

    targets.run("acl", "mode", "watch")
    absent = targets.first
    absent.crash()
    assert targets.json(*ABANDON) == {"removed": "old", "deleted_topics": [allowed, denied]}
    absent.start()
    for server in targets.servers.values():
        eventually(lambda server=server: not topics_of(targets, server) & {allowed, denied})
    # Clients of the deleted topic accept only higher epochs.
    targets.write(targets.topic(name=allowed), ["local"])
    assert targets.messages(allowed)[0].leader_epoch() > epoch


@contextlib.contextmanager
def promoting(targets, topic):
    """Yields a command whose promotion cannot finish, since the topic's only server is down."""
    targets.run("topic", "config", topic, "--set", "replicas=1")
    # The move is refused until the partition is placed on one server.
    eventually(lambda: not targets.attempt(
        "cluster", "move", topic, 0, "--to", 2, "--wait").returncode)
    targets.servers[2].crash()
    with subprocess.Popen([targets.first.binary, "mirror", "promote", topic, "--force", "--yes"],
                          env=targets.first.client_environment(), text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as command:
        try:
            eventually(lambda: targets.mirrored(topic)["phase"] == "promoting")
            yield command
        finally:
            command.kill()
    targets.servers[2].start()


def test_the_promotion_of_a_deleted_topic_does_not_succeed(source, targets):
    [topic] = mirror(source, targets, source.topic())
    with promoting(targets, topic) as command:
        targets.run("topic", "delete", topic, "--yes")
        assert "was deleted before its promotion" in command.communicate(timeout=SECONDS)[0]


def test_a_removal_during_a_promotion_deletes_nothing(source, targets):
    copied, promoted = mirror(source, targets, source.topic(), source.topic())
    with promoting(targets, promoted):
        assert promoted in targets.refusal(*ABANDON)
    eventually(lambda: targets.mirrored(promoted)["phase"] == "promoted")
    assert copied in topics_of(targets)
    check_unchanged(targets, copied, promoted)
    assert targets.json(*ABANDON)["deleted_topics"] == [copied]
    assert targets.write(promoted, ["local"]) == [3]


@contextlib.contextmanager
def prompting(target):
    """Begins a removal on a terminal; yields its question, and a function that confirms it."""
    outer, inner = pty.openpty()
    with open(outer, "r+b", buffering=0) as terminal, subprocess.Popen(
            [target.first.binary, *ABANDON[:-1]], env=target.first.client_environment(),
            stdin=inner, stdout=inner, stderr=inner) as process:
        os.close(inner)
        try:
            question = b""
            while b"to confirm" not in question:
                question += terminal.read(4096)
            yield question.decode(), lambda: (terminal.write(b"old\n"), process.wait(SECONDS))[1]
        finally:
            process.kill()


def test_only_the_confirmed_topics_are_deleted(source, target):
    name = unused("shop")
    first, later = source.topic(name=f"{name}.a"), f"{name}.b"
    target.add(f"{name}.*")
    with prompting(target) as (question, confirm):
        source.write(source.topic(name=later), RECORDS)
        target.catch_up(source, later)
        assert confirm() != 0 and first in question
    assert topics_of(target) >= {first, later}
    with prompting(target) as (question, confirm):
        target.force(later)
        assert confirm() == 0 and later in question
    target.restart()
    assert first not in topics_of(target) and list(target.read(later).values()) == RECORDS


def test_an_earlier_feature_level_refuses_the_deletion(source, make_side):
    target = make_side(Cordwood, 1, defining(source.kafka) | {"cluster.feature_level_max": 14})
    [topic] = mirror(source, target, source.topic())
    assert "pause the mirror, delete its topics" in target.refusal(*ABANDON)
    check_unchanged(target, topic)
    target.run("mirror", "pause", "old")
    target.run("topic", "delete", topic, "--yes")
    target.run(*ABANDON)


# Retention


def fill(side, topic, batches=4):
    """Appends batches of which each begins a segment of 1 MiB; returns the number of records."""
    for _ in range(batches):
        side.write(topic, texts(6, "x" * 100_000), **{"enable.idempotence": False})
    return 6 * batches


def wait_for_retention(target):
    """Returns once retention has deleted from a topic that was written after this call."""
    topic = target.topic({"segment.bytes": 1 << 20, "retention.bytes": 1})
    fill(target, topic, 2)
    eventually(lambda: target.offset(topic, EARLIEST) > 0, SECONDS, "a pass of retention")


def follow(source, target, topic, settings):
    """Changes settings at the source, and waits until the mirror has read them."""
    marker = str(int(target.setting(topic, "max.message.bytes")) + 1)
    source.configure(topic, settings | {"max.message.bytes": marker})
    eventually(lambda: target.setting(topic, "max.message.bytes") == marker)


def test_own_settings_keep_what_the_source_deletes(source, target):
    cases = {source.topic({"segment.bytes": 1 << 20}): case for case in [
        ({"retention.ms": 365 * 86_400_000}, {"retention.bytes": 1}),
        ({"retention.bytes": 1 << 40}, {"retention.ms": 1}),
        ({"cleanup.policy": ""}, {"retention.bytes": 1})]}
    target.add(",".join(cases))
    for topic, (own, theirs) in cases.items():
        target.run("topic", "config", topic, *(f"--set={key}={own[key]}" for key in own))
        count = fill(source, topic)
        target.catch_up(source, topic)
        follow(source, target, topic, theirs)
    for topic in cases:
        eventually(lambda topic=topic: source.offset(topic, EARLIEST) > 0)
        # With this record, the mirror learns the source's start.
        source.write(topic, ["last"])
        target.catch_up(source, topic)
    wait_for_retention(target)
    assert [len(target.read(topic)) for topic in cases] == [count + 1] * len(cases)
    for topic in cases:
        target.force(topic)
    target.restart()
    wait_for_retention(target)
    assert [len(target.read(topic)) for topic in cases] == [count + 1] * len(cases)


def test_own_retention_keeps_the_history_when_the_source_becomes_compacted(source, target):
    kept, following = topics = [source.topic(), source.topic()]
    target.add(",".join(topics))
    target.configure(kept, {"retention.ms": 365 * 86_400_000})
    for topic in topics:
        source.write(topic, ["key=old", "key=new"])
        target.catch_up(source, topic)
        follow(source, target, topic,
               {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "segment.ms": 1})

    def is_compacted():
        for topic in topics:
            source.write(topic, [f"{unused('filler')}=x"])
        return "key=old" not in target.read(following).values()

    eventually(is_compacted, SECONDS, "the compaction")
    target.restart()
    assert target.setting(kept, "cleanup.policy") == "delete" and target.read(kept)[0] == "key=old"
