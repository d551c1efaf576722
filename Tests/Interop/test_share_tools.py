# SPDX-License-Identifier: Apache-2.0
"""Share groups in the command line, the metrics and the console, away from their coordinator."""

import contextlib
import json
import subprocess
import types

import pytest
from confluent_kafka import AcknowledgeType, Producer, ShareConsumer

import share_wire
from browser import chromium, expect, violations
from cluster import SECONDS, Cluster
from console_site import Console
from prometheus import scrape
from server import environment, eventually
from transaction_wire import GROUPS, lead, part

START, TARGET = "share.auto.offset.reset", "errors.deadletterqueue.topic.name"
ENABLED = "errors.deadletterqueue.group.enable"


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    cluster = Cluster(binary, tmp_path_factory.mktemp("shares"))
    for server in cluster.servers.values():
        server.settings["listen.admin.address"] = "127.0.0.1:0"
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.kill()


class Queue:
    """A topic and a share group of one name, with a dead-letter topic and one delivery a record."""

    def __init__(self, binary, cluster, name):
        self.binary, self.cluster, self.name = binary, cluster, name
        self.server = cluster.servers[1]
        self.producer = Producer({"bootstrap.servers": cluster.kafka, "enable.idempotence": True})
        self.run(f"topic create {name}")
        self.run(f"topic create dlq.{name} --set {ENABLED}=true")
        self.run(
            f"group config {name} --set {START}=by_duration:1h --set {TARGET}=dlq.{name}"
            " --set share.delivery.count.limit=1 --set share.heartbeat.interval.ms=200ms"
            " --set share.record.lock.duration.ms=5m"
        )

    def run(self, line, fails=False):
        result = subprocess.run(
            [self.binary, *line.split(), "--server", self.server.address],
            capture_output=True, text=True, timeout=SECONDS, env=environment({}),
        )
        assert (result.returncode != 0) == fails, result.stdout + result.stderr
        return result.stderr if fails else result.stdout

    def json(self, line):
        return json.loads(self.run(f"{line} -o json"))

    def describe(self):
        return self.json(f"group describe {self.name}")

    def expect(self, **fields):
        seen = {}

        def matches():
            seen.update(self.describe()["offsets"][0])
            return fields.items() <= seen.items()

        eventually(matches, 30, what=(fields, seen))

    def produce(self, *values):
        for value in values:
            self.producer.produce(self.name, value)
        assert self.producer.flush(SECONDS) == 0

    @contextlib.contextmanager
    def working(self):
        """Accepts offsets 0 and 1, rejects 2 and 3, exhausts 4, and holds 5 with 6 waiting."""
        self.produce("ACCEPT", "ACCEPT", "REJECT", "REJECT", "RELEASE", "hold")
        settings = {
            "bootstrap.servers": self.cluster.kafka, "group.id": self.name,
            "share.acknowledgement.mode": "explicit",
        }
        with ShareConsumer(settings) as consumer:
            consumer.subscribe([self.name])

            def is_holding():
                for record in consumer.poll(0.2):
                    if record.value() == b"hold":
                        return True
                    consumer.acknowledge(record, AcknowledgeType[record.value().decode()])
                return False

            eventually(is_holding)
            consumer.commit_sync(SECONDS)
            self.produce("wait")
            others = {each.settings["node.id"]: each for each in self.cluster.servers.values()}
            del others[self.describe()["coordinator"]]
            _, self.server = others.popitem()
            self.expect(start_offset=5, in_flight=1, dead_letters=3)
            yield consumer
        eventually(lambda: not self.describe()["members"])


def table(text):
    titles, *rows = map(str.split, text.splitlines())
    return {row[0]: dict(zip(titles, row, strict=True)) for row in rows}


def test_command_line_and_metrics(binary, cluster):
    queue = Queue(binary, cluster, "jobs")
    settings = {each["setting"]: each["value"] for each in queue.json("group config jobs")}
    assert (settings[START], settings[TARGET]) == ("by_duration:PT3600S", "dlq.jobs")
    assert "PT1.050S" in queue.run(f"group config other --set {START}=by_duration:1050ms")
    assert "latest or earliest" in queue.run(f"group config jobs --set {START}=soon", fails=True)
    queue.run("group reset plain --topic jobs --to start --yes")
    with queue.working() as consumer:
        queue.expect(
            committed=5, lag_records=2, rejected=2, exhausted=1, commit_time=None, member=None)
        groups = table(queue.run("group list"))
        columns = ["TYPE", "MEMBERS", "LAG-RECORDS", "IN-FLIGHT", "DEAD-LETTERS"]
        assert [groups["jobs"][each] for each in columns] == ["share", "1", "2", "1", "3"]
        assert [groups["plain"][each] for each in columns] == ["classic", "0", "7", "-", "-"]
        assert queue.json("group list")[0]["dead_letters"] == 3
        _, members, offsets = queue.run("group describe jobs").split("\n\n")
        assert "jobs:0" in members and table(offsets)["jobs"]["START-OFFSET"] == "5"
        for line in ["reset jobs --to start", "delete jobs --topic jobs"]:
            assert "has active members" in queue.run(f"group {line} --yes", fails=True)
        assert "jobs is a share group" in queue.run("group consume jobs jobs", fails=True)

        queue.run("topic delete dlq.jobs --yes")
        consumer.acknowledge_offset("jobs", 0, 5, AcknowledgeType.REJECT)
        consumer.commit_sync(SECONDS)
        queue.expect(pending_dead_letters=1)
        metrics = {
            'cordwood_share_in_flight_records{group="jobs"} 1',
            'cordwood_share_pending_dead_letters{group="jobs"} 1',
            'cordwood_share_dead_letters_total{group="jobs"} 3',
            'cordwood_share_failed_records_total{group="jobs",reason="exhausted"} 1',
        }
        lag = 'cordwood_group_total_lag_records{group="jobs"} 2'

        def are_reported():
            """The coordinator and the partition's leader may change on a busy machine."""
            shown = {each.settings["node.id"]: set(scrape(each.admin)[1].decode().split("\n"))
                     for each in cluster.servers.values()}
            return (metrics <= shown.get(queue.describe()["coordinator"], set())
                    and sum(lag in lines for lines in shown.values()) == 1)

        eventually(are_reported)
    # The remedy that the alert names.
    queue.run(f"group config jobs --reset {TARGET}")
    queue.expect(start_offset=6, pending_dead_letters=0)
    queue.run("group reset jobs --shift -4 --yes")
    queue.expect(start_offset=2, lag_records=5, in_flight=0)
    queue.run("group delete jobs --topic jobs --yes")
    assert queue.describe()["offsets"] == []
    queue.run("group delete jobs --yes")
    assert "jobs" not in table(queue.run("group list"))


def test_the_lag_includes_unread_partitions_and_stuck_records(cluster):
    def metric(name):
        prefix = f'cordwood_group_{name}{{group="{queue.name}"}} '
        return sum(float(line.removeprefix(prefix)) for server in cluster.servers.values()
                   for line in scrape(server.admin)[1].decode().split("\n")
                   if line.startswith(prefix))

    def lags():
        shown = json.loads(queue.command("group", "describe", queue.name, "-o", "json"))
        return [row["lag_records"] for row in shown["offsets"]], metric("total_lag_records")

    with share_wire.Queue(cluster.servers.values()) as queue:
        cluster.wait_until_in_sync(queue.name)
        # The position then passes from the coordinator to another server.
        leader = cluster.leader(GROUPS, part(queue.name)) % 3 + 1
        lead(cluster, queue.name, 0, leader)
        queue.produce(3)
        worker = queue.worker(cluster.servers[leader])
        eventually(lambda: lags() == ([3], 3))

        assert list(worker.take()) == [0, 1, 2]
        worker.acknowledge((1, 2, share_wire.ACCEPT))
        age = eventually(lambda: (seconds := metric("max_lag_seconds")) >= 5 and seconds)
        queue.produce(2)
        assert list(worker.take()) == [3, 4]
        worker.acknowledge((3, 3, share_wire.ACCEPT))
        eventually(lambda: lags() == ([2], 2))
        assert metric("max_lag_seconds") >= age


def test_console(binary, cluster):
    queue = Queue(binary, cluster, "mail")
    with chromium() as browser:
        with queue.working() as consumer:
            console = Console(browser, types.SimpleNamespace(browsed=queue.server), "anyone")
            page = console.open("groups").page
            console.expect_row(
                "Groups", "mail", "mail", "share", "Stable", "1", ..., "2", ..., "1", "3")
            page.get_by_role("link", name="mail").click()
            console.expect_row(
                "Start offsets", None, "mail", "0", "5", "7", "2", ..., "1", "2", "1", "3")
            expect(console.fact("Pending dead letters")).to_have_text("0")
            assert violations(page) == []
            consumer.acknowledge_offset("mail", 0, 5, AcknowledgeType.ACCEPT)
        console.click("Reset offsets")
        console.click("Preview")
        console.submit()
        queue.expect(start_offset=0)

        # Offset 3 has a source that does not exist; the later ones have invalid headers.
        for source in [("mail", "9", "2"), ("../<img>", "0", "2"), ("mail", "0", "2&live=1")]:
            names = [f"__dlq.errors.{each}" for each in ("topic", "partition", "offset")]
            queue.producer.produce("dlq.mail", headers=list(zip(names, source, strict=True)))
        assert queue.producer.flush(SECONDS) == 0
        page.get_by_role("link", name="dlq.mail").click()
        letters, link = page.locator(".records [role=option]"), page.locator("aside a")
        for offset, links in [(5, []), (4, []), (0, ["mail, partition 0, offset 2"])]:
            letters.nth(offset).click()
            expect(page.locator("aside h2")).to_have_text(f"Offset {offset}")
            expect(link).to_have_text(links)
        link.click()
        expect(page.locator("aside pre")).to_have_text(["REJECT"])
        console.open("topics/dlq.mail/messages?offset=3")
        link.click()
        expect(page.get_by_text("partition 9 has no record at offset 2")).to_be_visible()
        expect(page.locator("aside pre")).to_be_hidden()

        console.open("groups/mail/settings").click(f"Change {START}")
        console.submit({"Value": "earliest"})
        assert "earliest" in queue.run("group config mail")
        expect(console.rows("Settings").locator("th small:empty")).to_have_count(0)
        assert console.errors == []
