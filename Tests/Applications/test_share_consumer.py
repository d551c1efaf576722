# SPDX-License-Identifier: Apache-2.0
"""Java's KafkaShareConsumer and the admin calls for share groups.

A delivery is written VALUE#COUNT, and the position of a partition START+LAG.
"""

import contextlib
import time
from collections.abc import Iterable, Iterator

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import NewTopic

from application import EAGER, SECONDS, read
from cluster import Cluster
from java_client import JavaClient
from server import eventually
from transaction_wire import GROUPS, part

TOPIC, DEAD_LETTERS = "jobs", "dlq.jobs"
EXPLICIT = "share.acknowledgement.mode=explicit"
LOCK, LOCK_SECONDS = "share.record.lock.duration.ms", 6


class Queue(JavaClient):
    def __init__(self, java: list[str], cluster: Cluster) -> None:
        super().__init__(java, "Shares", cluster, TOPIC)
        self.cluster = cluster

    def create(self, partitions: int = 1, topic: str = TOPIC, **settings: str) -> None:
        admin = self.cluster.admin()
        admin.create_topics([NewTopic(topic, partitions, 3, config=settings)])[topic].result(
            SECONDS)
        self.cluster.wait_until_in_sync(topic)

    def write(self, values: Iterable[str], partition: int = 0, codec: str = "none") -> None:
        """Writes one batch. The key of a value is its first letter."""
        producer = Producer({"bootstrap.servers": self.cluster.kafka, "enable.idempotence": True,
                             "linger.ms": 60_000, "compression.type": codec, "log_level": 0})
        producer.list_topics(TOPIC, SECONDS)
        for value in values:
            producer.produce(TOPIC, value, value[0], partition=partition)
        assert producer.flush(SECONDS) == 0

    def join(self, member: str, *settings: str) -> None:
        self.do(" ".join(["join", member, f"client.id={member}", *settings]))

    def poll(self, member: str) -> list[str]:
        answer = self.ask(f"{member} poll")
        assert not answer.endswith("Exception")
        return answer.split()

    def take(self, member: str, count: int = 1) -> list[str]:
        """Polls until there are at least this many deliveries."""
        found: list[str] = []
        deadline = time.monotonic() + SECONDS
        while len(found) < count:
            assert time.monotonic() < deadline, f"{member} got only {found}"
            found += self.poll(member)
        return sorted(found)

    def commit(self, member: str, *acknowledgements: str) -> str:
        self.do(*(f"{member} {one}" for one in acknowledgements))
        return self.ask(f"{member} commit")


@pytest.fixture
def queue(java: list[str], cluster: Cluster) -> Iterator[Queue]:
    with contextlib.closing(Queue(java, cluster)) as queue:
        queue.wait_for("feature share.version", [2])
        queue.do("set share.auto.offset.reset earliest", "set share.heartbeat.interval.ms 500")
        yield queue


def first(values: Iterable[str]) -> list[str]:
    return [f"{value}#1" for value in values]


def test_a_poll_or_a_commit_accepts_implicitly_and_closing_releases(queue: Queue) -> None:
    queue.create()
    queue.write("ab")
    queue.join("one")
    assert queue.take("one") == first("ab")
    assert queue.commit("one") == "{0=ok}"
    assert queue.ask("offsets") == "[2+0]"
    for values in ("cd", "ef"):
        queue.write(values)
        assert queue.take("one") == first(values)
    queue.wait_for("offsets", "[4+2]")
    queue.do("leave one")
    queue.join("two")
    assert queue.take("two") == ["e#2", "f#2"]


def test_rejected_and_exhausted_records_get_dead_letters(queue: Queue, cluster: Cluster) -> None:
    queue.create()
    queue.create(1, DEAD_LETTERS, **{"errors.deadletterqueue.group.enable": "true"})
    queue.do(f"set errors.deadletterqueue.topic.name {DEAD_LETTERS}",
             "set errors.deadletterqueue.copy.record.enable true")
    queue.write("abcd")
    queue.join("one", EXPLICIT)
    assert queue.take("one") == first("abcd")
    assert queue.commit("one", "ACCEPT a d", "RELEASE b", "REJECT c") == "{0=ok}"
    queue.wait_for("offsets", "[1+1]")
    for count in range(2, 6):
        assert queue.take("one") == [f"b#{count}"]
        assert queue.commit("one", "RELEASE") == "{0=ok}"
    queue.wait_for("offsets", "[4+0]")
    assert {record.value for record in read(cluster, DEAD_LETTERS)} == {b"b", b"c"}


@pytest.mark.parametrize("codec", ["none", "zstd"])
def test_deliveries_are_narrowed_as_in_kafka(queue: Queue, codec: str) -> None:
    queue.create()
    values = [f"{number:020}" for number in range(40)]
    queue.write(values, codec=codec)
    queue.join("one", EXPLICIT)
    last = [[f"{value}#5"] for value in values]
    expected = [[f"{value}#{count}" for value in values] for count in (1, 2, 3, 4)]
    halved = expected.pop()
    for deliveries in [*expected, halved[:20], *last[:20], halved[20:], *last[20:]]:
        assert queue.take("one") == deliveries
        assert queue.commit("one", "RELEASE") == "{0=ok}"
    queue.wait_for("offsets", "[40+0]")


def test_a_renewed_lock_holds_and_an_expired_one_moves(queue: Queue) -> None:
    queue.create()
    queue.do(f"set {LOCK} {LOCK_SECONDS * 1000}")
    queue.write("a")
    queue.join("one", EXPLICIT)
    queue.join("two", EXPLICIT)
    assert queue.take("one") == ["a#1"]
    assert queue.ask("one lock") == str(LOCK_SECONDS * 1000)
    # Renewals travel in ShareAcknowledge with a commit, and in ShareFetch without one.
    for commits in (True, False):
        end = time.monotonic() + LOCK_SECONDS + 1
        while time.monotonic() < end:
            queue.do("one RENEW")
            assert not commits or queue.commit("one") == "{0=ok}"
            assert queue.take("one") == ["a#1"]
            assert queue.poll("two") == []
    queue.do("leave two")
    assert queue.commit("one", "ACCEPT") == "{0=ok}"
    queue.do("leave one")

    queue.write("b")
    for member, delivery in (("slow", "b#1"), ("next", "b#2")):
        queue.join(member, EXPLICIT)
        assert queue.take(member) == [delivery]
    assert queue.commit("slow", "ACCEPT") == "{0=InvalidRecordStateException}"
    assert queue.commit("next", "ACCEPT") == "{0=ok}"
    assert queue.ask("offsets") == "[2+0]"


def test_a_record_limit_splits_a_batch_among_members(queue: Queue) -> None:
    values = "abcdefghijklmnopqrst"
    queue.create()
    queue.write(values)
    found: dict[str, list[str]] = {}
    for member, mode in (("one", "record_limit"), ("two", "record_limit"),
                         ("three", "batch_optimized")):
        queue.join(member, EXPLICIT, f"share.acquire.mode={mode}", "max.poll.records=3")
        found[member] = queue.take(member)
        queue.do(f"{member} ACCEPT")
    # If a response arrives as a poll asks for more, Java's client fetches three records ahead.
    assert found["one"] == first("abc")
    assert found["two"] in (first("def"), first("ghi"))
    while "t#1" not in found["three"]:
        found["three"] += queue.take("three")
        queue.do("three ACCEPT")

    lag = len(values) - len(found["three"])
    for member, position in (("three", f"[0+{lag}]"), ("one", f"[3+{lag - 3}]")):
        assert queue.commit(member) == "{0=ok}"
        queue.wait_for("offsets", position)

    def are_all_accepted() -> bool:
        for member in ("one", "two"):
            found[member] += queue.poll(member)
            queue.commit(member, "ACCEPT")
        return queue.ask("offsets") == "[20+0]"
    eventually(are_all_accepted, SECONDS, "the records that were fetched ahead")
    assert sorted(found["one"] + found["two"] + found["three"]) == first(values)


@pytest.mark.parametrize(("mode", "codec"), [("batch_optimized", "none"), ("record_limit", "zstd")])
def test_the_group_crosses_thinned_and_removed_batches(
        queue: Queue, cluster: Cluster, mode: str, codec: str) -> None:
    queue.create(1, TOPIC, **{"cleanup.policy": "compact", **EAGER})
    # The first batch loses its start, its middle and its end, and the second one all records.
    for batch in ("a1 b1 c1 d1 e1 f1 g1 h1", "a2 b2", "a3 b3 d3 e3 g3 h3"):
        queue.write((value.ljust(200) for value in batch.split()), codec=codec)
    left = "a3 b3 c1 d3 e3 f1 g3 h3".split()
    eventually(lambda: len(read(cluster, TOPIC)) == len(left), SECONDS, "compaction")
    queue.join("one", f"share.acquire.mode={mode}", "max.poll.records=2")
    assert queue.take("one", len(left)) == first(left)
    assert queue.commit("one") == "{0=ok}"
    queue.wait_for("offsets", "[16+0]")


def test_only_unconfirmed_records_return_after_crashes(queue: Queue, cluster: Cluster) -> None:
    queue.create()
    queue.write("abcde")
    queue.join("one", EXPLICIT)
    assert queue.take("one") == first("abcde")
    assert queue.commit("one", "ACCEPT b d") == "{0=ok}"
    cluster.wait_until_in_sync(GROUPS)
    leader = cluster.servers[cluster.leader(TOPIC)]
    leader.crash()
    assert queue.commit("one", "ACCEPT a c e").endswith("Exception}")
    assert drain(queue, "[5+0]") == set("ace")

    leader.start()
    for topic in (TOPIC, GROUPS):
        cluster.wait_until_in_sync(topic)
    cluster.servers[cluster.leader(GROUPS, part(TOPIC))].crash()
    queue.write("fg")
    assert drain(queue, "[7+0]") == set("fg")


def drain(queue: Queue, position: str) -> set[str]:
    """Accepts records up to a position; returns their values. Failovers may repeat them."""
    values: set[str] = set()
    deadline = time.monotonic() + SECONDS
    while (found := queue.ask("offsets")) != position:
        assert time.monotonic() < deadline, f"the group is at {found}"
        values |= {delivery.partition("#")[0] for delivery in queue.poll("one")}
        queue.commit("one", "ACCEPT")
    return values


def test_an_administrator_inspects_resets_and_deletes_a_group(queue: Queue) -> None:
    queue.create(3)
    assert queue.ask("describe") == "GroupIdNotFoundException"
    for partition, values in enumerate(("abc", "de", "f")):
        queue.write(values, partition)
    queue.join("one")
    assert queue.take("one", 6) == first("abcdef")
    assert "Exception" not in queue.commit("one")
    queue.wait_for("offsets", "[3+0, 2+0, 1+0]")
    assert queue.ask("describe") == "Stable [one:3]"
    assert queue.ask("list share") == "[jobs Share Stable]"
    assert queue.ask("list consumer") == "[]"
    for change in ("reset 0 1", "forget", "delete"):
        assert queue.ask(change) == "GroupNotEmptyException", change

    queue.do("leave one")
    queue.wait_for("describe", "Empty []")
    queue.write("g", 2)
    queue.do("reset 0 1")
    assert queue.ask("reset 3 0") == "UnknownTopicOrPartitionException"
    assert queue.ask("offsets") == "[1+2, 2+0, 1+1]"
    assert queue.ask("offsets 2") == "[1+1]"
    queue.join("two")
    assert queue.take("two", 3) == first("bcg")

    queue.do("leave two", "forget")
    assert queue.ask("offsets") == "[]"
    assert queue.ask("offsets 0") == "[none]"
    queue.join("three")
    assert queue.take("three", 7) == first("abcdefg")
    queue.do("leave three", "delete")
    assert queue.ask("list share") == "[]"
    assert queue.ask("delete") == "GroupIdNotFoundException"


def test_an_administrator_configures_a_group(queue: Queue) -> None:
    queue.do(f"set {LOCK} 20000")
    queue.wait_for(f"get {LOCK}", "20000 DYNAMIC_GROUP_CONFIG")
    for setting in (f"{LOCK} 1", "share.isolation.level none", "share.unknown 1"):
        assert queue.ask(f"set {setting}") == "InvalidConfigurationException", setting
    queue.do(f"unset {LOCK}")
    queue.wait_for(f"get {LOCK}", "30000 DEFAULT_CONFIG")
