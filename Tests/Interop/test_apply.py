# SPDX-License-Identifier: Apache-2.0
"""`cordwood apply` and `cordwood export`. The tests share one server."""

import json
import os
import pathlib
import pty
import subprocess

import pytest

from cluster import SECONDS, cluster  # noqa: F401
from guide import Reader
from server import Server, eventually

GUIDE = pathlib.Path(__file__).resolve().parents[2] / "docs/guides/apply.md"
NOTHING = "{topics: {}, groups: {}, schema_defaults: {}, schemas: {}, quotas: [], " \
    "acl: {mode: off, rules: []}}"
# Values that the server stores or reports in another spelling.
EVERYTHING = """
topics:
  orders: {partitions: 2, retention.ms: 7d, retention.bytes: 1GiB, min.insync.replicas: 1,
           cleanup.policy: [Delete, compact], min.cleanable.dirty.ratio: 0.50}
  flushed: {durability: os, flush.ms: 2s}
  dlq.work: {errors.deadletterqueue.group.enable: yes}
groups:
  work: {errors.deadletterqueue.topic.name: dlq.work, share.auto.offset.reset: 'by_duration:12h'}
schema_defaults: {level: full, normalize: true}
schemas:
  orders-value:
    type: protobuf
    references: {name: money.proto, subject: money}
    text: |
      syntax = "proto3";  // A comment.
      import "money.proto";
      message Order { map<string, Money> prices = 2; message Line {} Line line = 1; }
  money: {type: protobuf, text: 'syntax = "proto3"; message Money { int64 cents = 1; }'}
  history:
    versions:
      - {type: avro, text: '{ "type": "int" }', metadata: '{"sensitive": ["b", "a"]}'}
      - {type: json, text: '{"type": "object", "title": "é"}', metadata: '{}', unchecked: true}
acl:
  mode: watch
  rules:
    - {allow: ['User:shop', '*'], operations: [read, write], topic: 'orders-*', group: shop}
    - {deny: shop, operations: all, group: 'odd*', literal: true, from: 10.0.0.0/8}
quotas:
  - {user: 'User:shop', client_id: '*', write: 10MB, read: 1MiB}
  - {ip: 192.0.2.1, connections: 20}
"""


@pytest.fixture(scope="module")
def one(binary, tmp_path_factory):
    server = Server(binary, tmp_path_factory.mktemp("apply")).start()
    yield server
    server.kill()


@pytest.fixture
def server(one):
    """The server without topics, settings, subjects, rules and quotas."""
    changes(one, NOTHING, "--prune", "--yes", "--server", f"unix:{one.data}/admin/socket")
    return one


def run(server, *words, text=""):
    return subprocess.run([server.binary, *words], env=server.client_environment(), input=text,
                          capture_output=True, text=True, timeout=SECONDS)


def apply(server, text, *options):
    return run(server, "apply", "-f", "-", *options, text=text)


def changes(server, text, *options):
    """Applies a file, which must succeed, and returns the changes."""
    result = apply(server, text, "-o", "json", *options)
    assert result.returncode == 0, result.stderr
    return json.loads(result.stdout)


def names(server):
    """The topics other than the one that each server creates."""
    rows = json.loads(server.command("topic", "list", "-o", "json"))
    return [row["topic"] for row in rows if row["topic"] != "default"]


def test_the_guide_works_as_written(binary, tmp_path):
    with Reader(GUIDE.read_text(), binary, tmp_path, isolated=True) as reader:
        reader.finish()


def test_a_second_run_and_an_export_change_nothing_and_an_export_is_complete(server, make_server):
    assert apply(server, EVERYTHING, "--dry-run", "--exit-code").returncode == 1
    assert names(server) == []
    assert changes(server, EVERYTHING)
    assert changes(server, EVERYTHING, "--prune", "--dry-run", "--exit-code") == []
    exported = server.command("export")
    assert changes(server, exported, "--prune") == []
    assert "retention.ms: 7d" in exported and "unchecked: true" in exported
    other = make_server()
    changes(other, exported)
    assert other.command("export") == exported


@pytest.mark.parametrize("fault, message", [
    ("acl: {rules: [{deny: ' bob', operations: read, topic: t}]}", "would never match"),
    ("groups: {g: {errors.deadletterqueue.topic.name: first}}", 'must begin with "dlq."'),
    ("  second: {replicas: 3}", "topic second: "),
    ("topic_defaults: {retention.ms: 1d}", "topic defaults: "),
])
def test_a_fault_that_only_the_server_knows_changes_nothing(server, fault, message):
    result = apply(server, f"topics:\n  first: {{}}\n{fault}\n")
    assert result.returncode == 1 and "stdin:3: " in result.stderr and message in result.stderr
    assert names(server) == []


def test_records_are_deleted_only_after_they_were_named_and_confirmed(server):
    changes(server, "topics: {kept: {}, gone: {}}")
    for topic in ("kept", "gone"):
        assert run(server, "produce", topic, text="a\nb\n").returncode == 0
    assert changes(server, "topics: {kept: {}}", "--yes") == []
    pruning = apply(server, "topics: {kept: {}, new: {}}", "--prune")
    assert pruning.returncode == 2
    assert "- topic gone\n    ! deletes its 2 records.\n" in pruning.stdout
    for setting, loss in [("retention.ms: 1h", "retention deletes none of 2 records now"),
                          ("cleanup.policy: compact", "latest of each key among 2 records")]:
        result = apply(server, f"topics: {{kept: {{{setting}}}}}")
        assert result.returncode == 2 and loss in result.stdout
    assert server.command("export", "--only", "topics") == "topics:\n" + "".join(
        f"  {name}:\n    partitions: 1\n" for name in ("default", "gone", "kept"))
    changes(server, "topics: {kept: {}}", "--prune", "--yes")
    assert names(server) == ["kept"]


def test_a_topic_that_is_created_again_during_the_question_stays(server, tmp_path):
    changes(server, "topics: {again: {}}")
    (tmp_path / "none.yaml").write_text("topics: {}")
    outer, inner = pty.openpty()
    with subprocess.Popen([server.binary, "apply", "-f", tmp_path / "none.yaml", "--prune"],
                          stdin=inner, stdout=inner, stderr=inner,
                          env={**server.client_environment(), "TERM": "xterm"}) as process:
        os.close(inner)
        try:
            shown = b""
            while b"to confirm" not in shown:
                shown += os.read(outer, 4096)
            server.command("topic", "delete", "again", "--yes")
            server.command("topic", "create", "again")
            os.write(outer, b"apply\n")
            assert process.wait(SECONDS) == 1
            assert b"the cluster has changed" in os.read(outer, 4096)
        finally:
            process.kill()
            os.close(outer)
    assert names(server) == ["again"]


def test_the_caller_can_replace_its_own_rule_but_not_lose_it(server, tmp_path):
    def rules(item):
        return f"acl: {{mode: enforce, rules: [{{cluster: true, {item}}}]}}"

    (tmp_path / "password").write_text("a long password")
    server.command("user", "add", "ops", "--password-file", tmp_path / "password")
    options = ["--prune", "--yes", "--auth-user", "ops",
               "--auth-password-file", tmp_path / "password"]
    changes(server, rules("allow: '*', operations: all"))
    own = rules("allow: ops, operations: alter, from: 127.0.0.0/8")
    for user in (options, options[:2]):
        refused = apply(server, rules("allow: other, operations: all"), *user)
        assert refused.returncode == 1 and "would lock you out" in refused.stderr
    assert [row["action"] for row in changes(server, own, *options)] == ["create", "delete"]
    assert changes(server, own, *options) == []


def test_a_run_that_stops_says_so_and_has_deleted_nothing(server):
    changes(server, """
        topics: {old: {}}
        acl: {mode: enforce, rules: [{allow: '*', operations: all, topic: '*'},
                                     {allow: '*', operations: describe-configs, cluster: true}]}
        """, "--server", f"unix:{server.data}/admin/socket")
    result = apply(server, "{topics: {new: {}}, quotas: [{user: a, read: 1MB}]}", "--prune", "-y")
    assert result.returncode == 4 and "stopped after the first 1 of 3 changes" in result.stderr
    assert names(server) == ["new", "old"]


def test_a_mirrored_topic_is_neither_exported_nor_pruned(server, make_server):
    changes(server, "topics: {copied: {retention.ms: 9d}}")
    target = make_server({"mirror.sources.old.bootstrap": server.kafka})
    target.command("mirror", "add", "old", "--topics", "copied")
    eventually(lambda: names(target) == ["copied"], SECONDS, "the copy")
    assert changes(target, "topics: {}", "--prune", "--yes") == []
    assert "copied" not in target.command("export")


def test_new_defaults_cost_no_records_of_a_topic_that_the_file_exempts(cluster):  # noqa: F811
    first, second, third = cluster.servers.values()
    changes(first, "topics: {audit: {replicas: 3, min.insync.replicas: 1}, log: {}}")
    for topic in ("audit", "log"):
        assert run(first, "produce", topic, text="record\n").returncode == 0
    text = """
        topic_defaults: {retention.ms: 1h, retention.bytes: 1GiB, cleanup.policy: compact}
        topics: {audit: {retention.ms: -1, retention.bytes: -1, min.insync.replicas: 1}, log: {}}"""
    losses = [loss for row in changes(second, text, "--yes") for loss in row["losses"]]
    assert [loss.split(":")[0] for loss in losses] == ["log"]
    assert changes(third, text) == []
    exported = third.command("export")
    assert exported.count("cleanup.policy: delete") == 3
    assert changes(first, exported, "--prune") == []
