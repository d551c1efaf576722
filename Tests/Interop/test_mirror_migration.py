# SPDX-License-Identifier: Apache-2.0
"""A transactional pipeline with schemas moves from a source, by the steps of the guide."""

import collections
import contextlib
import json

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import SerializationContext

from cluster import SECONDS
from mirrors import (  # noqa: F401
    COMPACTED, QUIET, Cordwood, defining, make_side, source, take)
from schemas import SCHEMAS, Registry, record
from server import eventually

ORDERS, INVOICES, TOTALS = TOPICS = ("shop.orders", "shop.invoices", "shop.totals")
GROUPS = {"billing": ORDERS, "audit": INVOICES}
PARTITIONS, CUSTOMERS = (0, 1), 4
FORMS = {ORDERS: record("Order", id="int"), INVOICES: record("Invoice", order="int"),
         TOTALS: record("Total", sum="long")}


class Shop:
    """The applications, which keep all their state in one cluster.

    `billing` turns orders into invoices and each customer's total; `audit` reads the invoices."""

    def __init__(self, side, registry):
        self.side, self.stack = side, contextlib.ExitStack()
        schemas = self.stack.enter_context(SchemaRegistryClient({"url": registry.url}))
        self.decoder = AvroDeserializer(schemas)
        # Without registering, so the schemas must have been copied.
        self.encoders = {
            topic: AvroSerializer(schemas, json.dumps(form), conf={"auto.register.schemas": False})
            for topic, form in FORMS.items()}
        settings = {"bootstrap.servers": side.kafka, **QUIET}
        self.orders = Producer(settings | {"enable.idempotence": True})
        self.producer = Producer(settings | {"transactional.id": "billing"})
        self.producer.init_transactions(SECONDS)
        self.totals, self.consumers = self.stored_totals(), {}
        for group, topic in GROUPS.items():
            self.consumers[group] = self.stack.enter_context(
                side.consumer(group, **{"auto.offset.reset": "earliest"}))
            self.consumers[group].subscribe([topic])

    def close(self):
        self.stack.close()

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

    def order(self, numbers):
        for number in numbers:
            self.send(self.orders, ORDERS, number % CUSTOMERS, {"id": number})
        assert self.orders.flush(SECONDS) == 0

    def bill(self, count):
        """Processes orders, after an attempt that is aborted."""
        consumer = self.consumers["billing"]
        numbers = [self.decode(message)["id"] for message in take(consumer, count)]
        for end in (self.producer.abort_transaction, self.producer.commit_transaction):
            totals = self.totals.copy()
            self.producer.begin_transaction()
            for number in numbers:
                customer = number % CUSTOMERS
                totals[customer] += number
                self.send(self.producer, INVOICES, customer, {"order": number})
                self.send(self.producer, TOTALS, customer, {"sum": totals[customer]})
            self.producer.send_offsets_to_transaction(consumer.position(consumer.assignment()),
                                                      consumer.consumer_group_metadata(), SECONDS)
            assert self.producer.flush(SECONDS) == 0
            end(SECONDS)
        self.totals = totals

    def audit(self, count):
        messages = take(self.consumers["audit"], count)
        self.consumers["audit"].commit(asynchronous=False)
        return [self.decode(message)["order"] for message in messages]


def offsets(side):
    return {(group, partition): side.committed(group, topic, partition).offset
            for group, topic in GROUPS.items() for partition in PARTITIONS}


def test_a_pipeline_moves_without_losing_or_repeating_a_record(source, make_side):
    registry = Registry(make_side(Cordwood, 1, SCHEMAS).first)
    # The ids differ from those that a new registry would give.
    registry.register("unrelated", record("Unrelated", id="int"))
    for topic in reversed(TOPICS):
        registry.register(f"{topic}-value", FORMS[topic])
        source.topic(COMPACTED | {"segment.ms": 100} if topic == TOTALS else {}, 2, topic)
    target = make_side(Cordwood, 3, defining(source.kafka) | SCHEMAS)

    with contextlib.closing(Shop(source, registry)) as shop:
        shop.order(range(60))
        for _ in range(3):
            shop.bill(10)
        audited = shop.audit(20)
        words = ("mirror", "add", "old", "--topics", "shop.*", "--groups", "*")
        plan = target.json(*words, "--dry-run")
        assert {topic["name"] for topic in plan["topics"]} == set(TOPICS)
        assert {group["id"] for group in plan["groups"]} == set(GROUPS)
        target.run(*words)
        target.run("schema", "import", registry.url)
        shop.order(range(60, 100))
        with target.without_leader(INVOICES):
            for _ in range(4):
                shop.bill(10)
            audited += shop.audit(30)
        totals = shop.stored_totals()
        shop.stored(INVOICES)

    # The applications have stopped, with 30 orders and 20 invoices left to read.
    target.run("schema", "import", registry.url, "--finish")
    eventually(lambda: all(row["lag_offsets"] == 0 for topic in target.status()["topics"]
                           for row in topic["partitions"]), SECONDS, "that there is no lag")
    target.run("mirror", "promote", "shop.*")
    assert offsets(target) == offsets(source)
    for partition in PARTITIONS:
        for topic in TOPICS:
            assert target.offset(topic, partition=partition) == source.offset(
                topic, partition=partition)
        for topic in (ORDERS, INVOICES):
            assert target.batches(topic, partition) == source.batches(topic, partition)
    target.run("mirror", "remove", "old")
    source.kill()
    registry.server.kill()

    with contextlib.closing(Shop(target, Registry(target.servers[2]))) as shop:
        assert shop.totals == totals
        shop.order(range(100, 120))
        for _ in range(5):
            shop.bill(10)
        audited += shop.audit(70)
        assert sorted(audited) == list(range(120))
        target.restart()
        invoices = [shop.decode(each)["order"] for each in shop.stored(INVOICES)]
        assert sorted(invoices) == list(range(120))
        assert shop.stored_totals() == {
            customer: sum(range(customer, 120, CUSTOMERS)) for customer in range(CUSTOMERS)}
