# SPDX-License-Identifier: Apache-2.0
"""Operators, who change topics, settings and access rules at random servers.

Each round of an operator creates one subject and changes it. Only the newest subjects are kept:
the oldest one is compared with its changes at every server, and then deleted.
"""

import collections
import contextlib
import itertools
import random
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
from kafka.protocol.admin import CreatePartitionsRequest

import changes
import clients
from calls import PASSING
from changes import EXISTS, Ledger
from clients import access, topics
from kafka_wire import Wire
from load import SECONDS, Client

Code = grpc.StatusCode
KEPT = 3
# For one attempt. A server waits longer for a controller, so that some outcomes are unknown.
CALL_SECONDS = 5
# Kafka's errors UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT,
# NOT_CONTROLLER and INVALID_PARTITIONS.
KAFKA_CODES = {3: Code.NOT_FOUND, 6: Code.UNAVAILABLE, 7: Code.DEADLINE_EXCEEDED,
               41: Code.UNAVAILABLE, 37: Code.ALREADY_EXISTS}


class Failure(Exception):
    """A failed attempt over either protocol."""

    def __init__(self, code, text):
        super().__init__(f"{code.name}: {text}")
        self.code = code


@contextlib.contextmanager
def connect(server):
    try:
        with grpc.insecure_channel(server.address) as channel:
            yield clients.Client(channel)
    except grpc.RpcError as error:
        raise Failure(error.code(), f"{error.details()} ({server.address})") from None


def over_grpc(call):
    """Turns a function of a client into a function of a server."""
    def attempt(server):
        with connect(server) as client:
            return call(client)
    return attempt


class Operator(Client):
    """Repeats each change at random servers until it is acknowledged.

    Subclasses have `change(subject)`, `delete(subject)` and `states(client)`. A strict operator
    gives up at an error that a client would not retry; the others expect any error from a fault.
    """

    pace = 1.5

    def __init__(self, cluster, seed, is_strict=False):
        super().__init__(cluster, None, 3)
        self.cluster = cluster
        self.chance = random.Random(f"{seed} {self.name}")
        self.is_strict = is_strict
        self.prefix = f"{self.name}."
        self.ledger = Ledger()
        self.kept = collections.deque()

    def run(self):
        for number in itertools.count():
            subject = f"{self.prefix}{number}"
            self.change(subject)
            self.kept.append(subject)
            if len(self.kept) > KEPT:
                self.wait_until(lambda: self.compare([self.kept[0]], [self.kept[0]]))
                self.delete(self.kept.popleft())
            if self.stopped.wait(self.pace):
                return

    def check(self):
        """Compares all subjects at all servers, after the operator and the faults have ended."""
        subjects = self.ledger.subjects()
        self.wait_until(lambda: self.compare(subjects, self.kept, must_agree=True))

    def wait_until(self, compare):
        """Waits until a comparison finds nothing, since servers learn of a change one by one."""
        deadline = time.monotonic() + SECONDS
        while True:
            try:
                found = list(compare())
            except Failure as failure:
                found = [f"{self.name} cannot compare its changes: {failure}"]
            if not found:
                return
            assert time.monotonic() < deadline, "; ".join(found[:5])
            time.sleep(0.3)

    def compare(self, subjects, probed=(), must_agree=False):
        states = {}
        for server in self.cluster.running():
            name = f"server {server.address}"
            states[name] = over_grpc(self.states)(server)
            yield from changes.check_server(self.ledger, subjects, name, states[name])
        if must_agree:
            yield from changes.check_agreement(subjects, states)
        for subject in probed:
            yield from self.probe(subject)

    def probe(self, subject):
        """Checks the effects of a subject's state."""
        return []

    def repeat(self, attempt, failed=lambda: None, done=None):
        """Returns the first answer of a random server.

        The error `done` means that an earlier attempt has succeeded; the result is then None."""
        deadline = time.monotonic() + SECONDS
        for number in itertools.count():
            try:
                return attempt(self.chance.choice(self.cluster.running()))
            except Failure as failure:
                if number > 0 and failure.code == done:
                    return None
                # A server may not know a new topic yet.
                is_passing = failure.code in (*PASSING, Code.NOT_FOUND)
                if time.monotonic() > deadline or self.is_strict and not is_passing:
                    raise
                failed()
            time.sleep(0.1)

    def commit(self, subject, values, attempt, done=None):
        self.repeat(attempt, lambda: self.ledger.doubt(subject, values), done)
        self.ledger.acknowledge(subject, values)


class TopicOperator(Operator):
    """An operator whose subjects are topics."""

    def create(self, topic, partitions, settings):
        request = topics.CreateTopicRequest(
            name=topic, partition_count=partitions, settings=settings)
        # A late attempt cannot change a topic that exists, so only its existence is in doubt.
        self.repeat(
            over_grpc(lambda client: client.topics.CreateTopic(request, timeout=CALL_SECONDS)),
            lambda: self.ledger.doubt(topic, {EXISTS: True}), Code.ALREADY_EXISTS)
        self.ledger.acknowledge(topic, {EXISTS: True, "partitions": partitions, **settings})

    def configure(self, topic, setting, value):
        request = topics.ConfigureTopicRequest(name=topic, set={setting: str(value)})
        self.commit(topic, {setting: str(value)}, over_grpc(
            lambda client: client.topics.ConfigureTopic(request, timeout=CALL_SECONDS)))

    def delete(self, topic):
        """Every server has known the topic, but one that starts anew may not know it yet."""
        request = topics.DeleteTopicRequest(name=topic)
        answer = self.repeat(
            over_grpc(lambda client: client.topics.DeleteTopic(request, timeout=CALL_SECONDS)),
            lambda: self.ledger.doubt(topic, {EXISTS: False}), Code.NOT_FOUND)
        if answer is not None:
            self.ledger.acknowledge(topic, {EXISTS: False})

    def states(self, client):
        answer = client.topics.ListTopics(topics.ListTopicsRequest(), timeout=CALL_SECONDS)
        return {topic.name: {"partitions": topic.partition_count,
                             **{setting.name: setting.value for setting in topic.settings}}
                for topic in answer.topics if topic.name.startswith(self.prefix)}


class Topics(TopicOperator):
    """Creates a topic, changes a setting, and adds a partition, which has to take records."""

    name = "topics"

    def change(self, topic):
        self.create(topic, 1, {"segment.bytes": str(2 << 20)})
        self.configure(topic, "segment.ms", self.chance.randrange(10**6, 10**7))
        self.commit(topic, {"partitions": 2}, lambda server: grow(server, topic, 2),
                    Code.ALREADY_EXISTS)

    def probe(self, topic):
        self.repeat(over_grpc(lambda client: client.produce(topic, [b"x"], 1, CALL_SECONDS)))
        return []


def grow(server, topic, count):
    """Adds partitions, which only Kafka's protocol can. Its clients would choose the server."""
    request = CreatePartitionsRequest(
        version=1, timeout_ms=CALL_SECONDS * 1000, validate_only=False,
        topics=[CreatePartitionsRequest.CreatePartitionsTopic(
            name=topic, count=count, assignments=None)])
    try:
        with Wire(server, timeout=CALL_SECONDS) as wire:
            result = wire.ask(request).results[0]
    except OSError as error:
        raise Failure(Code.UNAVAILABLE, f"{error} ({server.kafka})") from None
    if result.error_code:
        raise Failure(KAFKA_CODES.get(result.error_code, Code.UNKNOWN),
                      f"error {result.error_code}: {result.error_message} ({server.kafka})")


class Settings(TopicOperator):
    """Changes different settings of a topic at the same time."""

    name = "settings"
    # Each limit is probed with a record that is smaller, and one that is larger, by this much.
    MARGIN = 512

    def change(self, topic):
        self.create(topic, self.partitions, {})
        values = {"max.message.bytes": self.chance.randrange(2_000, 20_000),
                  "segment.ms": self.chance.randrange(10**6, 10**7),
                  "retention.bytes": self.chance.randrange(10**9, 10**10)}
        with ThreadPoolExecutor(len(values)) as pool:
            list(pool.map(lambda item: self.configure(topic, *item), values.items()))

    def probe(self, topic):
        limit, = map(int, self.ledger.permitted(topic)["max.message.bytes"])
        return changes.check_limit(topic, limit, {
            (partition, size): self.accepts(topic, partition, size)
            for partition in range(self.partitions)
            for size in (limit - self.MARGIN, limit + self.MARGIN)})

    def accepts(self, topic, partition, size):
        def attempt(client):
            try:
                client.produce(topic, [self.chance.randbytes(size)], partition, CALL_SECONDS)
            except grpc.RpcError as error:
                if error.code() != Code.INVALID_ARGUMENT:
                    raise
                return False
            return True
        return self.repeat(over_grpc(attempt))


class Retention(TopicOperator):
    """Raises a topic's retention from a second to no limit, and then writes to each partition."""

    name = "retention"
    # A topic is kept for longer than two checks of retention, which come every 5 s.
    pace = 4

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.written = {}  # topic -> (partition, offset) -> value

    def change(self, topic):
        self.create(topic, self.partitions, {"retention.ms": "1000", "segment.ms": "1000"})
        self.configure(topic, "retention.ms", -1)
        # A server that has not learned of the change yet may still delete records.
        self.wait_until(lambda: self.compare([topic]))
        self.written[topic] = dict(self.write(topic, partition)
                                   for partition in range(self.partitions))

    def write(self, topic, partition):
        value = f"{topic}-{partition}".encode()
        answer = self.repeat(over_grpc(
            lambda client: client.produce(topic, [value], partition, CALL_SECONDS)))
        return (partition, answer.base_offset), value

    def probe(self, topic):
        return changes.check_retained(topic, self.written[topic], {
            partition: self.read(topic, partition, offset)
            for partition, offset in self.written[topic]})

    def read(self, topic, partition, offset):
        def attempt(client):
            try:
                return client.read(topic, offset, partition, CALL_SECONDS)
            except grpc.RpcError as error:
                if error.code() != Code.OUT_OF_RANGE:
                    raise
                return []
        return self.repeat(over_grpc(attempt))


class Rules(Operator):
    """Adds and removes rules that each allow another principal to read a topic."""

    name = "rules"
    pace = 0.5
    RIGHT = {"operation": "READ", "resource_type": "TOPIC", "name": "ruled"}

    def change(self, principal):
        request = access.AddAccessRulesRequest(
            rules=[access.AccessRule(effect="ALLOW", principal=principal, **self.RIGHT)])
        self.commit(principal, {EXISTS: True}, over_grpc(
            lambda client: client.access.AddAccessRules(request, timeout=CALL_SECONDS)))

    def delete(self, principal):
        request = access.RemoveAccessRulesRequest(
            filter=access.AccessRuleFilter(principal=principal))
        self.commit(principal, {EXISTS: False}, over_grpc(
            lambda client: client.access.RemoveAccessRules(request, timeout=CALL_SECONDS)))

    def states(self, client):
        """The principals that have a rule. The server must allow exactly these to read."""
        answer = client.access.ListAccessRules(
            access.ListAccessRulesRequest(), timeout=CALL_SECONDS)
        listed = {rule.principal for rule in answer.rules}
        # The rules that were removed last are probed as well.
        probed = listed.union(self.ledger.subjects()[-3 * KEPT:])
        allowed = {principal for principal in probed if client.access.CheckAccess(
            access.CheckAccessRequest(principal=principal, **self.RIGHT),
            timeout=CALL_SECONDS).allowed}
        if allowed != listed:
            raise Failure(Code.UNAVAILABLE,
                          f"a server lists rules for {sorted(listed)} and allows {sorted(allowed)}")
        return {principal: {} for principal in listed}
