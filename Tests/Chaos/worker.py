# SPDX-License-Identifier: Apache-2.0
"""A process that copies records exactly once from `input` to `middle`, and from there to `output`.

    worker.py SERVERS TRANSACTIONAL_ID NAME JOURNAL GROUP_PROTOCOL

It may be killed at any moment, so it notes writes and commits in its journal before it makes them.
It writes even while it has no input, so that every fault meets open transactions.
It exits after an error that leaves it fenced or in doubt, and is then started again.
"""

import collections
import contextlib
import itertools
import json
import logging
import random
import signal
import sys
import time

import confluent_kafka
from confluent_kafka import KafkaException, TopicPartition

INPUT, MIDDLE, OUTPUT = "input", "middle", "output"
NEXT = {INPUT: MIDDLE, MIDDLE: OUTPUT}
PARTITIONS = 3
GROUP = "pipeline"
SESSION_SECONDS, TRANSACTION_SECONDS, CALL_SECONDS = 6, 10, 30
# A transaction takes this long for each of its two reads, and with pending offsets. That limits the
# load, and lets faults meet each step.
STEP_SECONDS = 0.25
# librdkafka's calls may outlast their timeouts, so SIGALRM ends a transaction that takes this long.
STUCK_SECONDS = 2 * CALL_SECONDS
# After SIGUSR1, the worker dies within this time of beginning a commit, unless that ends first.
DEATH_SECONDS = 0.01
READ_RECORDS_MAX = 200
ABORTED_SHARE = 0.15
# The input of a record that only adds a partition to its transaction.
NO_INPUT = "-"
GAVE_UP = 3
CONNECTION = {"log_level": 0, "reconnect.backoff.ms": 50, "reconnect.backoff.max.ms": 500,
              "socket.timeout.ms": 3_000, "topic.metadata.refresh.interval.ms": 5_000}
CLASSIC = {"session.timeout.ms": SESSION_SECONDS * 1000, "heartbeat.interval.ms": 1_000,
           "partition.assignment.strategy": "roundrobin"}


def input_of(value):
    """The number of the input that a value of any topic stems from, or None."""
    word = value.split(" ", 1)[0]
    return None if word == NO_INPUT else int(word)


class Worker:
    def __init__(self, servers, transactional_id, name, journal, protocol):
        self.name = name
        self.journal = journal
        self.chance = random.Random(name)
        self.producer = confluent_kafka.Producer({
            "bootstrap.servers": servers, "transactional.id": transactional_id, "linger.ms": 5,
            "transaction.timeout.ms": TRANSACTION_SECONDS * 1000, "request.timeout.ms": 3_000,
            **CONNECTION}, logger=logging.Logger(name, logging.CRITICAL + 1))
        self.consumer = confluent_kafka.Consumer({
            "bootstrap.servers": servers, "group.id": GROUP, "enable.auto.commit": False,
            "isolation.level": "read_committed", "auto.offset.reset": "earliest",
            "group.protocol": protocol, **(CLASSIC if protocol == "classic" else {}), **CONNECTION})
        self.transaction = None
        # The offsets that the transaction has read, for each partition that the worker still owns.
        self.offsets = collections.defaultdict(list)
        self.written = []
        self.has_lost_records = False
        self.is_doomed = False

    def doom(self, *_):
        self.is_doomed = True

    def note(self, event, *details):
        line = json.dumps([event, self.transaction, time.monotonic(), *details])
        self.journal.write(f"{line}\n".encode())

    def run(self):
        signal.signal(signal.SIGUSR1, self.doom)
        signal.alarm(STUCK_SECONDS)
        try:
            self.producer.init_transactions(CALL_SECONDS)
            self.consumer.subscribe(list(NEXT), on_revoke=self.revoked, on_lost=self.revoked)
            for number in itertools.count():
                signal.alarm(STUCK_SECONDS)
                self.transaction = f"{self.name}/{number}"
                self.offsets.clear()
                self.written, self.has_lost_records = [], False
                self.transact(self.read())
        except (KafkaException, SystemError) as error:
            self.note_error(kafka_error(error))
        self.consumer.close()

    def note_error(self, error):
        self.note("error", error.args[0].name(), error.args[0].str())

    def revoked(self, _consumer, places):
        """The next owner resumes at the group's offsets, so it reads these records again."""
        for place in places:
            self.has_lost_records |= bool(self.offsets.pop((place.topic, place.partition), None))

    def read(self):
        messages, deadline = [], time.monotonic() + STEP_SECONDS
        while len(messages) < READ_RECORDS_MAX and (left := deadline - time.monotonic()) > 0:
            message = self.consumer.poll(left)
            if message is None or message.error():
                continue
            messages.append(message)
            self.offsets[message.topic(), message.partition()].append(message.offset())
            if message.topic() != INPUT:
                self.note("read", *record_of(message))
        return messages

    def transact(self, messages):
        self.producer.begin_transaction()
        try:
            commits = self.prepare(messages) and self.chance.random() >= ABORTED_SHARE
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            self.note_error(error)
            commits = False
        if commits:
            self.note("commit")
            if self.is_doomed:
                signal.setitimer(signal.ITIMER_REAL, DEATH_SECONDS * (1 - self.chance.random()))
            self.producer.commit_transaction(CALL_SECONDS)
            self.note("committed")
            return
        self.producer.abort_transaction(CALL_SECONDS)
        for (topic, partition), offsets in self.offsets.items():
            self.consumer.seek(TopicPartition(topic, partition, offsets[0]))

    def prepare(self, messages):
        """Writes the outputs and the offsets, and returns whether they may be committed."""
        self.copy(messages)
        while len(set(self.written)) < 2:
            self.write(OUTPUT, NO_INPUT)
        # Reading after writing makes circular reads possible.
        self.copy(self.read())
        # Also before an abort, which would drop unsent records instead of leaving them in the log.
        self.producer.flush(CALL_SECONDS)
        if self.has_lost_records:
            return False
        if positions := [TopicPartition(*place, read[-1] + 1)
                         for place, read in self.offsets.items()]:
            self.producer.send_offsets_to_transaction(
                positions, self.consumer.consumer_group_metadata(), CALL_SECONDS)
        time.sleep(STEP_SECONDS)
        return True

    def copy(self, messages):
        for message in messages:
            self.write(NEXT[message.topic()], input_of(message.value().decode()))

    def write(self, topic, number):
        value = f"{number} {self.transaction} {len(self.written)}"
        partition = self.chance.randrange(PARTITIONS)
        self.written.append((topic, partition))
        self.note("write", value)
        self.producer.produce(topic, value, partition=partition, on_delivery=self.delivered)

    def delivered(self, error, message):
        # A batch that was stored by an earlier request may have no offset.
        if not error and message.offset() is not None and message.offset() >= 0:
            self.note("acknowledged", *record_of(message))


def kafka_error(error):
    """The binding wraps a fatal error in SystemError if it runs a delivery callback afterwards."""
    cause = error
    while not isinstance(cause, KafkaException):
        cause = cause.__cause__ or cause.__context__
        if cause is None:
            raise error
    return cause


def record_of(message):
    return f"{message.topic()}-{message.partition()}", message.offset(), message.value().decode()


def main():
    servers, transactional_id, name, path, protocol = sys.argv[1:]
    with open(path, "ab", buffering=0) as journal, contextlib.suppress(KafkaException):
        Worker(servers, transactional_id, name, journal, protocol).run()
    return GAVE_UP


if __name__ == "__main__":
    sys.exit(main())
