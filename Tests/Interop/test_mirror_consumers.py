# SPDX-License-Identifier: Apache-2.0
"""Java consumers of each kind move from Apache Kafka under load, and lose no record."""

import collections
import contextlib
import pathlib
import re
import subprocess
import threading

from confluent_kafka import Producer
from confluent_kafka.admin import AlterConfigOpType, ConfigEntry, ConfigResource

from cluster import SECONDS
from mirrors import QUIET, Cordwood, defining, java, make_side, needs_kafka, source  # noqa: F401
from server import eventually

TOPIC, PARTITIONS, KEYS = "jobs", 3, 7
# Each group is named after its kind. Readers can move before the promotion.
READERS = ("classic", "consumer", "assign")
STREAMS, SHARE = "tally", "share"
COUNTS = f"{STREAMS}-counts"


class Consumers:
    """The program Consumers.java, and the values that each of its groups has committed."""

    def __init__(self, folder):
        self.log = folder / "consumers.log"
        self.values, self.stopped = collections.defaultdict(list), collections.Counter()
        program = pathlib.Path(__file__).with_name("Consumers.java")
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(
                java(f"-Djava.io.tmpdir={folder}", program, TOPIC, folder), text=True,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log)
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def close(self):
        self.process.kill()
        self.reader.join()
        self.process.communicate()

    def read(self):
        for line in self.process.stdout:
            match line.split():
                case ["record", group, value]:
                    self.values[group].append(int(value))
                case ["stopped", group]:
                    self.stopped[group] += 1

    def wait(self, condition, what):
        def holds():
            assert self.process.poll() is None, self.log.read_text()[-4000:]
            return condition()
        eventually(holds, 2 * SECONDS, what)

    def start(self, group, side, kind=None):
        print("start", group, kind or group, side.kafka, file=self.process.stdin, flush=True)

    def stop(self, group):
        count = self.stopped[group]
        print("stop", group, file=self.process.stdin, flush=True)
        self.wait(lambda: self.stopped[group] > count, f"the end of {group}")

    def wait_for_progress(self, group):
        count = len(self.values[group])
        self.wait(lambda: len(self.values[group]) > count + 100, f"records for {group}")


class Load:
    """Produces the numbers from 0 on."""

    def __init__(self):
        self.count = 0

    @contextlib.contextmanager
    def running(self, side):
        errors, ends = [], threading.Event()
        producer = Producer({"bootstrap.servers": side.kafka, "enable.idempotence": True,
                             "compression.type": "zstd", **QUIET})

        def produce():
            while not ends.wait(0.02):
                key = self.count % KEYS
                producer.produce(TOPIC, str(self.count), str(key), key % PARTITIONS,
                                 on_delivery=lambda error, _: error and errors.append(error))
                self.count += 1
                producer.poll(0)
        thread = threading.Thread(target=produce)
        thread.start()
        try:
            yield
        finally:
            ends.set()
            thread.join()
        assert producer.flush(SECONDS) == 0 and errors == []

    def add(self, side, count):
        goal = self.count + count
        with self.running(side):
            eventually(lambda: self.count >= goal, SECONDS, f"{count} records")


def counts(side):
    """The committed output of the Streams application, as pairs of a value and its count."""
    return sorted(tuple(map(int, reversed(each.value().split())))
                  for each in side.messages(COUNTS))


def wait_until_copied(target):
    eventually(lambda: all(row["lag_offsets"] == 0 for topic in target.status()["topics"]
                           for row in topic["partitions"]), SECONDS, "that there is no lag")


@needs_kafka
def test_no_consumer_skips_or_repeats_a_record(source, make_side, tmp_path):
    source.topic(partitions=PARTITIONS, name=TOPIC)
    source.topic(name=COUNTS)
    source.wait(source.operator.incremental_alter_configs([ConfigResource(
        "group", SHARE, incremental_configs=[ConfigEntry(
            "share.auto.offset.reset", "earliest", incremental_operation=AlterConfigOpType.SET)])]))
    target, load = make_side(Cordwood, 3, defining(source.kafka)), Load()

    with contextlib.closing(Consumers(tmp_path)) as consumers:
        with load.running(source):
            for group in (*READERS, SHARE):
                consumers.start(group, source)
            consumers.start(STREAMS, source, "streams-streams")
            for group in (*READERS, SHARE):
                consumers.wait_for_progress(group)
            consumers.wait(lambda: counts(source), "the first count")
            plan = target.add("*", "*")
            assert {group["id"] for group in plan["groups"]} == {*READERS, STREAMS, SHARE}

            for group in READERS:
                consumers.stop(group)
                target.run("mirror", "sync", "--group", group)
                consumers.start(group, target)
                consumers.wait_for_progress(group)
            # Without members or new records, this group looks like a stopped trial run.
            target.run("mirror", "sync", "--group", "assign", "--keep")
            with target.without_leader(TOPIC):
                consumers.wait_for_progress("assign")
            assert target.json("mirror", "verify")["ok"]

        for group in (STREAMS, SHARE):
            consumers.wait(lambda: len(counts(source)) == load.count, "the last count")
            wait_until_copied(target)
            assert group in target.refusal("mirror", "promote", TOPIC)
            consumers.stop(group)
        # These two find a backlog after the move.
        load.add(source, 200)
        wait_until_copied(target)
        warnings = "\n".join(target.json("mirror", "promote", "*")["warnings"])
        # Kafka stores a share group's start offset as it was before the last acknowledgement.
        repeats = {SHARE: sum(map(int, re.findall(r"has finished (\d+) offsets", warnings)))}
        report = target.json("mirror", "verify", TOPIC)
        assert sum(each["equal"] for each in report["partitions"]) == load.count
        target.run("mirror", "remove")
        source.kill()

        consumers.start(SHARE, target)
        consumers.start(STREAMS, target, "streams-classic")
        load.add(target, 200)
        numbers = list(range(load.count))
        for group in (*READERS, SHARE):
            consumers.wait(lambda group=group: set(consumers.values[group]) >= set(numbers),
                           f"all records for {group}")
            consumers.stop(group)
            assert len(consumers.values[group]) == load.count + repeats.get(group, 0), group
        consumers.wait(lambda: len(counts(target)) >= load.count, "all counts")
        consumers.stop(STREAMS)
        assert counts(target) == [(number, number // KEYS + 1) for number in numbers]
