# SPDX-License-Identifier: Apache-2.0
"""A transactional pipeline with schemas and access rules moves by docs/guides/migrating.md."""

import collections
import contextlib
import json
import re

import pytest
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AclBinding
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import SerializationContext

from clients import ROOT
from cluster import SECONDS
from guide import Reader, steps_of
from mirrors import COMPACTED, KAFKA, QUIET, Cordwood, Source, defining, make_side, take  # noqa: F401
from schemas import SCHEMAS, Registry, record

ORDERS, INVOICES, TOTALS = TOPICS = ("shop.orders", "shop.invoices", "shop.totals")
PARTITIONS, CUSTOMERS = (0, 1), 4
PASSWORD = "a password of billing"
FORMS = {ORDERS: record("Order", id="int"), INVOICES: record("Invoice", order="int"),
         TOTALS: record("Total", sum="long")}


class Application:
    """A run of one of the applications, which keep all their state in a cluster."""

    def __init__(self, side, registry):
        self.side, self.stack = side, contextlib.ExitStack()
        self.settings = {"bootstrap.servers": side.kafka, **QUIET}
        login = {"basic.auth.user.info": registry.login} if registry.login else {}
        schemas = self.stack.enter_context(SchemaRegistryClient({"url": registry.url} | login))
        self.decoder = AvroDeserializer(schemas)
        # Without registering, so the schemas must have been copied.
        self.encoders = {
            topic: AvroSerializer(schemas, json.dumps(form), conf={"auto.register.schemas": False})
            for topic, form in FORMS.items()}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stack.close()

    def subscribe(self, group, topic):
        consumer = self.stack.enter_context(
            self.side.consumer(group, **{"auto.offset.reset": "earliest"}))
        consumer.subscribe([topic])
        return consumer

    def send(self, producer, topic, customer, value):
        encoded = self.encoders[topic](value, SerializationContext(topic, "value"))
        producer.produce(topic, encoded, b"%d" % customer, customer % len(PARTITIONS))

    def decode(self, message):
        return self.decoder(message.value(), SerializationContext(message.topic(), "value"))

    def stored(self, topic):
        for partition in PARTITIONS:
            self.side.settle(topic, partition)
        return [each for partition in PARTITIONS for each in self.side.messages(topic, partition)]

    def stored_totals(self):
        return collections.Counter(
            {int(each.key()): self.decode(each)["sum"] for each in self.stored(TOTALS)})


def shop(side, registry, numbers):
    with Application(side, registry) as run:
        producer = Producer(run.settings | {"enable.idempotence": True})
        for number in numbers:
            run.send(producer, ORDERS, number % CUSTOMERS, {"id": number})
        assert producer.flush(SECONDS) == 0


def billing(side, registry, count):
    """Turns orders into invoices and each customer's total, after an attempt that is aborted."""
    with Application(side, registry) as run:
        producer = Producer(run.settings | {"transactional.id": "billing"})
        producer.init_transactions(SECONDS)
        stored, consumer = run.stored_totals(), run.subscribe("billing", ORDERS)
        numbers = [run.decode(message)["id"] for message in take(consumer, count)]
        for end in (producer.abort_transaction, producer.commit_transaction):
            totals = stored.copy()
            producer.begin_transaction()
            for number in numbers:
                customer = number % CUSTOMERS
                totals[customer] += number
                run.send(producer, INVOICES, customer, {"order": number})
                run.send(producer, TOTALS, customer, {"sum": totals[customer]})
            producer.send_offsets_to_transaction(consumer.position(consumer.assignment()),
                                                 consumer.consumer_group_metadata(), SECONDS)
            assert producer.flush(SECONDS) == 0
            end(SECONDS)
        for topic in (INVOICES, TOTALS):
            run.stored(topic)


def audit(side, registry, count):
    with Application(side, registry) as run:
        consumer = run.subscribe("audit", INVOICES)
        messages = take(consumer, count)
        consumer.commit(asynchronous=False)
        return [run.decode(message)["order"] for message in messages]


@pytest.fixture
def source(binary, tmp_path):
    """A source whose rules allow everything to the applications, which do not log in at brokers."""
    side = Source(binary, tmp_path / "source")
    if KAFKA:
        side.first.settings |= {
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS"}
    with side:
        if not KAFKA:
            side.run("acl", "mode", "watch")
        resources = {"TOPIC": "*", "GROUP": "*", "TRANSACTIONAL_ID": "*", "BROKER": "kafka-cluster"}
        rules = [AclBinding(kind, name, "LITERAL", "User:*", "*", "ALL", "ALLOW")
                 for kind, name in resources.items()]
        rules.append(AclBinding("TOPIC", INVOICES, "LITERAL", "User:intern", "*", "READ", "DENY"))
        side.wait(side.operator.create_acls(rules))
        yield side


def wait_until_copied(source, target, topics=TOPICS):
    for topic in topics:
        for partition in PARTITIONS:
            target.catch_up(source, topic, partition)


def return_to(source, positions):
    """Stands in for kafka-consumer-groups.sh."""
    rows = [line.split(",") for line in positions.read_text().split()]
    with source.consumer("audit") as consumer:
        consumer.commit(offsets=[TopicPartition(topic, int(partition), int(offset))
                                 for topic, partition, offset in rows], asynchronous=False)


def test_a_pipeline_moves_without_losing_or_repeating_a_record(source, make_side, tmp_path):
    old = Registry(make_side(Cordwood, 1, SCHEMAS).first)
    # The ids differ from those that a new registry would give.
    old.register("unrelated", record("Unrelated", id="int"))
    for topic in reversed(TOPICS):
        old.register(f"{topic}-value", FORMS[topic])
        source.topic(COMPACTED | {"segment.ms": 100} if topic == TOTALS else {}, 2, topic)
    target = make_side(Cordwood, 3, defining(source.kafka) | SCHEMAS)
    new = Registry(target.servers[2], f"billing:{PASSWORD}")
    shop(source, old, range(60))
    billing(source, old, 50)
    audited = audit(source, old, 10)

    page = (ROOT / "docs/guides/migrating.md").read_text()
    page = page.replace("http://old-registry:8081", old.url)
    page, way_back = page.split("## The way back")
    (tmp_path / "billing.txt").touch(0o600)
    (tmp_path / "billing.txt").write_text(PASSWORD)
    with Reader(page, target.first.binary, tmp_path) as reader:
        reader.run("export CORDWOOD_SERVER="
                   + ",".join(server.address for server in target.servers.values()))
        preview = reader.follow("--dry-run")
        assert all(name in preview for name in (*TOPICS, "billing", "audit"))
        reader.follow("acl mode enforce")
        reader.run("export CORDWOOD_CLIENT_USER=billing CORDWOOD_CLIENT_PASSWORD_FILE=billing.txt")
        assert "DENY" in reader.attempt(f"cordwood acl check intern read --topic {INVOICES}").stdout
        reader.follow("mirror status")
        wait_until_copied(source, target)
        assert "no record differs" in reader.follow("mirror verify")

        # `audit` moves, goes back, and moves again.
        audited += audit(source, old, 10)
        reader.follow("mirror sync old --group audit")
        audited += audit(target, new, 10)
        [export] = steps_of(way_back)
        reader.run(export.text)
        return_to(source, tmp_path / "audit.csv")
        audited += audit(source, old, 10)
        reader.run("cordwood mirror sync old --group audit --overwrite")
        assert len(re.findall(r"(?m)^audit .*follows", reader.follow("status old --groups"))) == 2
        with target.without_leader(INVOICES):
            shop(source, old, range(60, 80))
            billing(source, old, 20)
            survivor = next(each for each in target.servers.values() if each.is_running())
            audited += audit(target, Registry(survivor, new.login), 20)

        # `billing` moves with ten orders left, while `shop` still writes to the source.
        wait_until_copied(source, target)
        # `audit` runs only now and then, so the operator confirms its move.
        reader.follow("--group audit --keep")
        reader.follow("promote shop.invoices")
        shop(source, old, range(80, 100))
        billing(target, new, 20)
        wait_until_copied(source, target, [ORDERS])
        with Application(target, new) as running:
            take(running.subscribe("billing", ORDERS), 1)
            reader.follow("promote shop.orders")
        shop(target, new, range(100, 120))
        assert "no record differs" in reader.follow("mirror verify")
        states = re.findall(r"(?m)^\w+ +consumer .*\d +(\w+)", reader.follow("status old --groups"))
        assert len(states) == 4 and set(states) <= {"follows", "moved"}
        reader.finish()
    source.kill()
    old.server.kill()

    billing(target, new, 30)
    audited += audit(target, new, 60)
    assert sorted(audited) == list(range(120))
    target.restart()
    with Application(target, new) as run:
        invoices = [run.decode(each)["order"] for each in run.stored(INVOICES)]
        assert sorted(invoices) == list(range(120))
        assert run.stored_totals() == {
            customer: sum(range(customer, 120, CUSTOMERS)) for customer in range(CUSTOMERS)}
