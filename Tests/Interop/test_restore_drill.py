# SPDX-License-Identifier: Apache-2.0
"""All disks vanish under a transactional pipeline, and the manual's commands restore it."""

import datetime
import itertools
import re
import shlex
import time

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, ShareConsumer
from confluent_kafka import TopicPartition as Place

from clients import ROOT
from cluster import SECONDS
from kafka_clients import CONFLUENT, Record
from restores import TIERED, make_site  # noqa: F401
from schemas import SCHEMAS, Registry, record
from server import eventually
from stores import bucket, object_store  # noqa: F401
from test_sasl import PASSWORD, options

SETTINGS = {"kafka.sasl.mechanisms": "SCRAM-SHA-256", **SCHEMAS}
PARTITIONS = (0, 1)
BOB = f"bob:{PASSWORD}"


def login(user="bob", password=PASSWORD):
    return {**options(CONFLUENT, "SCRAM-SHA-256", user, password), "log_level": 0}


def client(site, **settings):
    return {"bootstrap.servers": site.kafka, **login(),
            **{name.replace("_", "."): value for name, value in settings.items()}}


def commands_of_the_manual():
    page = (ROOT / "docs/operating/backups.md").read_text()
    block = re.search(r"## Restore from the bucket.*?```sh\n(.*?)\s*```", page, re.S)[1]
    return [shlex.split(line, comments=True)[1:] for line in block.splitlines()]


class Pipeline:
    """Copies `orders` to the other partition of `invoices`, and notes when calls have returned."""

    def __init__(self, site, name):
        self.names = (f"{name}-{number}" for number in itertools.count())
        self.source = Producer(client(site, enable_idempotence=True))
        self.producer = Producer(client(site, transactional_id="billing"))
        self.producer.init_transactions(SECONDS)
        self.consumer = Consumer(client(
            site, group_id="billing", auto_offset_reset="earliest", enable_auto_commit=False,
            fetch_wait_max_ms=20))
        self.consumer.subscribe(["orders"])
        self.ordered, self.billed = {}, {}

    def order(self):
        values, errors = [next(self.names) for _ in PARTITIONS], []
        for partition, value in zip(PARTITIONS, values):
            self.source.produce("orders", value, partition=partition,
                                on_delivery=lambda error, _: errors.append(error))
        assert self.source.flush(SECONDS) == 0 and not any(errors), errors
        self.ordered.update(dict.fromkeys(values, time.time()))

    def bill(self):
        messages = self.consumer.consume(10, 0.05)
        if not messages:
            return
        self.producer.begin_transaction()
        for message in messages:
            assert message.error() is None, message.error()
            self.producer.produce("invoices", message.value(), partition=1 - message.partition())
        self.producer.send_offsets_to_transaction(
            self.consumer.position(self.consumer.assignment()),
            self.consumer.consumer_group_metadata(), SECONDS)
        self.producer.commit_transaction(SECONDS)
        self.billed.update({message.value().decode(): time.time() for message in messages})

    def run_until(self, condition):
        eventually(lambda: (self.order(), self.bill()) and condition(), SECONDS)

    def drain(self):
        eventually(lambda: self.bill() or self.billed.keys() >= self.ordered.keys(), SECONDS)

    def close(self):
        self.consumer.close()


def take_jobs(site, count):
    """The next records of the share group, which accepts them."""
    values = []
    with ShareConsumer(client(site, group_id="workers", fetch_wait_max_ms=50)) as consumer:
        consumer.subscribe(["jobs"])
        eventually(lambda: values.extend(
            message.value().decode() for message in consumer.poll(0.1)) or len(values) >= count)
        assert not any(consumer.commit_sync(SECONDS).values())
    return values


def committed_offsets(site, group):
    consumer = Consumer(client(site, group_id=group))
    try:
        places = consumer.committed([Place("orders", number) for number in PARTITIONS], SECONDS)
        return [max(0, place.offset) for place in places]
    finally:
        consumer.close()


def leave_a_transaction_open(site):
    producer = Producer(client(site, transactional_id="stuck", transaction_timeout_ms=600_000))
    producer.init_transactions(SECONDS)
    producer.begin_transaction()
    producer.produce("invoices", "uncommitted", partition=0)
    assert producer.flush(SECONDS) == 0
    consumer = Consumer(client(site, group_id="stuck"))
    producer.send_offsets_to_transaction(
        [Place("orders", 0, 1)], consumer.consumer_group_metadata(), SECONDS)
    consumer.close()
    return producer


def furnish(site):
    for topic in ("orders", "invoices"):
        site.run("topic", "create", topic, "-p", len(PARTITIONS))
    site.run("topic", "create", "history", *TIERED)
    site.run("topic", "create", "jobs", "--set", "retention.ms=3d")
    site.run("topic", "create", "scratch", "--set", "remote.storage.enable=false")
    site.run("group", "config", "workers", "--set", "share.auto.offset.reset=earliest")
    for user in ("bob", "eve"):
        site.run("user", "add", user, text=PASSWORD)
    site.run("acl", "allow", "bob", "all", "--topic", "*", "--group", "*",
             "--transactional-id", "*")


def check_access(site):
    assert CONFLUENT.read(site, "jobs", **login())
    with pytest.raises(KafkaException) as refusal:
        CONFLUENT.write(site, "jobs", [Record(None, b"forged")], **login("eve"))
    assert refusal.value.args[0].code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
    assert "mallory" not in site.run("user", "list")


# A transaction that is open in the point is aborted only after 30 to 60 s.
@pytest.mark.parametrize("is_open", [False, True], ids=["ended", "open"])
def test_a_pipeline_continues_after_all_disks_have_vanished(make_site, is_open):
    old = make_site(3, SETTINGS)
    furnish(old)
    schemas = {Registry(old.first, BOB).register(name, record(name, id="int")): name
               for name in ("Order", "Invoice")}
    old.run("acl", "mode", "enforce")
    history = old.write_evicted("history")
    old.write("scratch", ["gone"])
    done = old.write("jobs", ["done-1", "done-2"])
    assert take_jobs(old, 2) == done
    waiting = old.write("jobs", ["waiting-1", "waiting-2"])
    stuck = leave_a_transaction_open(old) if is_open else None
    before = Pipeline(old, "before")
    try:
        before.run_until(lambda: before.billed)
        last = old.points()[-1] + 2
        before.run_until(lambda: old.points()[-1] >= last)
        if not is_open:
            before.order()
            old.save()
            old.proxy.hold("PUT")
        before.run_until(lambda: True)
        old.vanish()
    finally:
        before.close()
        del stuck

    new = make_site(3, SETTINGS)
    new.run("user", "add", "mallory", text=PASSWORD)
    listing, preview, restore, wait = commands_of_the_manual()
    [lost] = re.findall(r"^cluster (\w+): ", new.run(*listing), re.M)
    assert lost == old.id
    preview, restore = ([word.replace("CLUSTER", lost) for word in words]
                        for words in (preview, restore))
    assert "scratch (1 partition): returns empty" in new.run(*preview)
    point = new.json(*preview)["point"]
    assert point["number"] == old.points()[-1]
    new.run(*restore)
    new.run(*wait)

    new.client = login()
    for name, topic in new.metadata().topics.items():
        for partition in topic.partitions.values():
            assert len(partition.isrs) == 3, f"{name}-{partition.id} has {partition.isrs}"
    check_access(new)
    assert new.read("history") == history
    assert new.read("scratch") == []
    assert "3d" in new.run("topic", "config", "jobs")
    assert take_jobs(new, 2) == waiting

    # The transactions of the lost cluster end without their producers.
    for number in PARTITIONS:
        new.write("invoices", ["probe"], number)
    eventually(lambda: new.read("invoices").count("probe") == len(PARTITIONS) or time.sleep(1),
               3 * SECONDS, "that no transaction is open")
    assert ("uncommitted" in new.read("invoices", "--isolation", "uncommitted")) == is_open
    assert committed_offsets(new, "stuck") == [0, 0]
    orders = [new.read("orders", "-p", number) for number in PARTITIONS]
    offsets = committed_offsets(new, "billing")
    consumed = {value for values, offset in zip(orders, offsets) for value in values[:offset]}
    assert consumed <= set(new.read("invoices"))
    complete = datetime.datetime.fromisoformat(point["oldest_time"]).timestamp()
    assert {value for value, at in before.ordered.items() if at < complete} <= {*sum(orders, [])}
    assert set() < {value for value, at in before.billed.items() if at < complete} <= consumed

    after = Pipeline(new, "after")
    try:
        after.order()
        after.drain()
    finally:
        after.close()
    assert after.billed.keys() == {*sum(orders, []), *after.ordered} - consumed

    new.restart()
    new.run(*wait)
    check_access(new)
    assert new.read("history") == history
    invoices = set(new.read("invoices"))
    assert invoices >= set(new.read("orders")) and "uncommitted" not in invoices
    assert committed_offsets(new, "billing") == [len(values) + 1 for values in orders]
    new.run("acl", "mode", "off")
    registry = Registry(new.first, BOB)
    for number, name in schemas.items():
        assert registry.get(f"/subjects/{name}/versions/1")["id"] == number
        assert f'"{name}"' in registry.get(f"/schemas/ids/{number}")["schema"]
    # The lost cluster may have given the next ids after its last point.
    assert registry.register("Refund", record("Refund", id="int")) > max(schemas) + 1
