# SPDX-License-Identifier: Apache-2.0
"""Transactions of confluent-kafka, kafka-python and aiokafka on a standalone server."""

import contextlib
import re
import subprocess
import sys
import time

import pytest
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

from clients import ROOT
from kafka_clients import CODECS, CONFLUENT, SECONDS, Record
from kafka_wire import NONE, NOT_ENOUGH_REPLICAS, UNKNOWN_TOPIC_OR_PARTITION, Wire, fetch, fetched
from launcher import new_addresses
from server import Server, eventually
from transaction_clients import (
    FAILURES, READERS, ConfluentProducer, create, each_producer, read, stable_offset)
from transaction_proxy import CONSUMER_GROUP_HEARTBEAT, Proxy
from transaction_wire import (
    GROUPS, INVALID_TXN_STATE, Transactor, aborted, ends, fetch_offset, settle)


@pytest.fixture(scope="module")
def server(binary, tmp_path_factory):
    settings = {"compaction.interval": "100ms", "kafka.groups.join_delay": "0"}
    server = Server(binary, tmp_path_factory.mktemp("transactions"), settings).start()
    yield server
    assert server.is_running(), f"a test brought the server down:\n{server.log()}"
    assert server.stop() == 0


def test_librdkafka_keeps_its_position_if_it_is_reassigned_while_an_offset_is_pending(server):
    topic = create(server)
    consumer = Consumer({"bootstrap.servers": server.kafka, "group.id": topic, "log_level": 0,
                         "enable.auto.commit": False, "auto.offset.reset": "earliest"})
    with ConfluentProducer(server, topic) as producer:
        producer.transact(topic, "processed", "next")
        consumer.commit(offsets=[TopicPartition(topic, 0, 1)], asynchronous=False)
        producer.begin()
        producer.send_offset(topic, topic, 2)
        for _ in range(3):
            consumer.assign([TopicPartition(topic, 0)])
            assert consumer.poll(1.5) is None
        producer.abort()
    assert consumer.poll(SECONDS).value() == b"next"
    consumer.close()


@each_producer
def test_every_client_reads_what_was_committed_with_its_offsets(server, kind):
    topic = create(server, 2)
    with kind(server, topic) as producer:
        for number, commits in enumerate((True, False, True, False)):
            producer.begin()
            producer.write(topic, f"a{number}", f"b{number}")
            producer.write(topic, f"c{number}", partition=1)
            producer.send_offset(topic, topic, number)
            producer.end(commits)
        assert stable_offset(server, topic, topic) == 2
        producer.begin()
        producer.write(topic, "open")
        CONFLUENT.write(server, topic, [Record(None, b"plain")])

        written = [f"{letter}{number}" for number in range(4) for letter in "ab"]
        for client in READERS:
            assert read(server, topic, client) == ["a0", "b0", "a2", "b2"], client.name
            assert read(server, topic, client, "read_uncommitted") == [*written, "open", "plain"]
        assert read(server, topic, partition=1) == ["c0", "c2"]
        producer.commit()
    settle(server, topic)
    # Offset 4 is in the middle of an aborted transaction.
    assert read(server, topic, start=4) == ["a2", "b2", "open", "plain"]


@pytest.mark.parametrize("stored", ["producer", "gzip"])
def test_compressed_batches_stay_in_their_transactions(server, stored):
    topic, long = create(server, compression_type=stored), "x" * 200
    for codec in CODECS:
        with ConfluentProducer(server, topic, codec) as producer:
            producer.transact(topic, f"aborted={long}", commits=False)
            producer.transact(topic, f"{codec}={long}")
    settle(server, topic)
    for client in READERS:
        assert read(server, topic, client) == [f"{codec}={long}" for codec in CODECS], client.name


@each_producer
def test_a_zombie_is_fenced_and_nothing_of_it_becomes_visible(server, kind):
    topic = create(server)
    attempts = [lambda zombie: zombie.write(topic, "late"),
                lambda zombie: zombie.send_offset(topic, topic, 9), lambda zombie: zombie.commit()]
    for number, attempt in enumerate(attempts):
        with kind(server, topic) as zombie:
            zombie.begin()
            zombie.write(topic, "zombie")
            zombie.send_offset(topic, topic, 8)
            with ConfluentProducer(server, topic) as successor:
                successor.begin()
                successor.write(topic, str(number))
                with pytest.raises(FAILURES):
                    attempt(zombie)
                successor.commit()
    settle(server, topic)
    assert read(server, topic) == ["0", "1", "2"]
    assert "late" not in read(server, topic, isolation="read_uncommitted")
    assert stable_offset(server, topic, topic) is None


@each_producer
def test_a_transaction_is_aborted_at_its_timeout(server, kind):
    topic = create(server)
    # On a slow machine the timeout may come before the write.
    with kind(server, topic, timeout=1) as producer, pytest.raises(FAILURES):
        producer.begin()
        producer.write(topic, "slow")
        settle(server, topic)
        producer.commit()
    with Wire(server) as wire:
        Transactor(wire, topic).wait_for("CompleteAbort")
    CONFLUENT.write(server, topic, [Record(None, b"after")])
    settle(server, topic)
    assert read(server, topic) == ["after"]


@each_producer
def test_a_delayed_end_has_no_effect_on_the_next_transaction(server, kind):
    topic = create(server)
    with Proxy([server]) as proxy, kind(proxy, topic) as producer:
        for commits in (True, False):
            proxy.delay_next_end()
            producer.transact(topic, f"first-{commits}", commits=commits)
            producer.begin()
            producer.write(topic, f"next-{not commits}")
            assert proxy.release() is None
            producer.end(not commits)
        # Each delayed request was repeated once, and no other.
        assert len(proxy.end_versions) == 6
    settle(server, topic)
    assert read(server, topic) == ["first-True", "next-True"]


def test_a_batch_with_the_numbers_of_an_aborted_one_is_not_taken_for_its_duplicate(server):
    """An abort makes librdkafka use the numbers of a batch that waits for its retry again."""
    topic = create(server)
    with Proxy([server]) as proxy:
        producer = Producer({
            "bootstrap.servers": proxy.kafka, "transactional.id": topic, "log_level": 0,
            "retry.backoff.ms": 8000, "retry.backoff.max.ms": 8000})
        producer.init_transactions(SECONDS)
        producer.begin_transaction()
        proxy.drops_produce_responses = True
        producer.produce(topic, "aborted")
        eventually(proxy.has_reconnected, SECONDS, "that the batch waits for its retry")
        producer.abort_transaction(SECONDS)
        proxy.drops_produce_responses = False

        def transact():
            producer.begin_transaction()
            producer.produce(topic, "committed")
            producer.commit_transaction(SECONDS)

        with pytest.raises(KafkaException) as failure:
            transact()
        assert failure.value.args[0].txn_requires_abort()
        producer.abort_transaction(SECONDS)
        transact()
        producer.close()
    settle(server, topic)
    assert read(server, topic) == ["committed"]


def test_no_batch_overtakes_a_refused_one_that_reuses_numbers(server):
    """The second batch is the one that the log expects after the aborted transaction."""
    topic = create(server)
    with Wire(server) as wire:
        transactor = Transactor.started(wire, topic)
        place = (transactor.producer, topic, 0)

        def produce(value, sequence):
            transactor.sequences[place] = sequence
            return transactor.produce(topic, value)

        transactor.write(topic, b"aborted")
        assert transactor.end(False) == NONE
        transactor.wait_for("CompleteAbort")
        assert transactor.add((topic, 0)) == [NONE]
        # Any retriable error may have been that of the first batch.
        assert transactor.produce("missing", b"first") == UNKNOWN_TOPIC_OR_PARTITION
        assert produce(b"second", 1) == NOT_ENOUGH_REPLICAS
        assert produce(b"first", 0) == INVALID_TXN_STATE
        assert transactor.end(False) == NONE
        # The producer has gone back once, so its further transactions are not held up.
        for value in (b"one", b"two"):
            eventually(lambda: transactor.add((topic, 0)) == [NONE], SECONDS, "the addition")
            transactor.sequences[place] = max(1, transactor.sequences[place])
            assert (transactor.produce(topic, value), transactor.end(True)) == (NONE, NONE)
    settle(server, topic)
    assert read(server, topic) == ["one", "two"]


def test_a_transaction_cannot_commit_for_a_partition_of_another_member(server):
    """After a lost heartbeat, librdkafka lists its partitions without those of an assignment that
    waits for a poll. It applies that one later, although the partitions have moved on."""
    topic = create(server, partitions=2)
    settings = {"group.id": topic, "group.protocol": "consumer", "enable.auto.commit": False,
                "log_level": 0}
    admin = AdminClient({"bootstrap.servers": server.kafka})

    def assigned():
        group = admin.describe_consumer_groups([topic])[topic]
        members = [] if group.exception(SECONDS) else group.result().members
        return sorted(len(member.assignment.topic_partitions) for member in members)

    def has_partitions(consumer):
        consumer.poll(0.05)
        return consumer.assignment()

    with Proxy([server]) as proxy, contextlib.ExitStack() as stack:
        late, other = (
            stack.enter_context(contextlib.closing(Consumer({"bootstrap.servers": at, **settings})))
            for at in (proxy.kafka, server.kafka))
        late.subscribe([topic])
        eventually(lambda: assigned() == [2], SECONDS, "the first assignment")
        other.subscribe([topic])
        eventually(lambda: assigned() == [0, 1], SECONDS, "the revocation")
        proxy.before_next[CONSUMER_GROUP_HEARTBEAT] = proxy.disconnect
        [moved] = eventually(lambda: has_partitions(other), SECONDS, "the move")
        producer = Producer({"bootstrap.servers": server.kafka, "transactional.id": topic})
        producer.init_transactions(SECONDS)

        def commit(consumer, partition):
            producer.begin_transaction()
            producer.send_offsets_to_transaction(
                [TopicPartition(topic, partition, 1)], consumer.consumer_group_metadata(), SECONDS)
            producer.commit_transaction(SECONDS)

        eventually(lambda: has_partitions(late), SECONDS, "an assignment")
        with pytest.raises(KafkaException) as failure:
            commit(late, moved.partition)
        assert failure.value.args[0].txn_requires_abort()
        producer.abort_transaction(SECONDS)
        commit(late, 1 - moved.partition)
        commit(other, moved.partition)
        producer.close()


def test_a_commit_goes_on_without_a_deleted_topic(server):
    kept, deleted = create(server), create(server)
    admin = AdminClient({"bootstrap.servers": server.kafka})
    with ConfluentProducer(server, kept) as producer:
        producer.begin()
        producer.write(kept, "one")
        producer.write(deleted, "gone")
        admin.delete_topics([deleted])[deleted].result(SECONDS)
        server.command("topic", "create", deleted)
        producer.commit()
        producer.transact(kept, "two")
    settle(server, kept)
    assert read(server, kept) == ["one", "two"]
    with Wire(server) as wire:
        assert ends(wire, deleted) == (0, 0), "the new topic of that name has a marker"


def test_compaction_keeps_committed_values_and_purges_markers(server):
    topic = create(server, cleanup_policy="compact", max_compaction_lag_ms=200,
                   delete_retention_ms=0)

    def age_segment():
        """The next append then closes the segment; otherwise a timer does, after seconds."""
        time.sleep(0.25)

    def wait_until_stored(expected):
        eventually(lambda: read(server, topic, isolation="read_uncommitted") == expected, SECONDS,
                   f"that {expected} are left")

    with ConfluentProducer(server, topic) as producer, Wire(server) as wire:
        producer.transact(topic, "a=1", "b=1")
        producer.transact(topic, "a=2", "c=2")
        producer.transact(topic, "a=aborted", "c=", "d=aborted", commits=False)
        producer.transact(topic, "b=3")
        producer.begin()
        for text in ("a=open", "b=open"):
            age_segment()
            producer.write(topic, text)
        # The first open record is in a closed segment, and yet replaces nothing.
        wait_until_stored(["a=2", "c=2", "b=3", "a=open", "b=open"])
        for client in READERS:
            assert read(server, topic, client) == ["a=2", "c=2", "b=3"], client.name

        producer.abort()
        settle(server, topic)
        age_segment()
        producer.transact(topic, "e=4")
        wait_until_stored(["a=2", "c=2", "b=3", "e=4"])
        # The last record of a partition stays.
        eventually(lambda: markers(wire, topic) == [16], SECONDS, "that markers are purged")
        assert aborted(wire, topic, 0) == []
        for client in READERS:
            assert read(server, topic, client) == ["a=2", "c=2", "b=3", "e=4"], client.name
            assert read(server, topic, client, start=7) == ["b=3", "e=4"]


def markers(wire, topic):
    """The offsets of the control records of a small partition."""
    offset, end, found = 0, ends(wire, topic)[1], []
    while offset < end:
        data = bytes(fetched(wire.ask(fetch(topic, offset))).records)
        while data:
            base, size, delta, count = (int.from_bytes(data[start:start + length], "big")
                                        for start, length in ((0, 8), (8, 4), (23, 4), (57, 4)))
            found += [base] if data[22] & 0x20 and count else []
            offset, data = base + delta + 1, data[12 + size:]
    return found


def test_a_standalone_server_founds_a_cluster_during_a_transaction(make_server):
    addresses = new_addresses()
    server = make_server({"listen.kafka.address": addresses["listen.kafka.address"]})
    topic = create(server)
    with ConfluentProducer(server, topic) as producer:
        producer.transact(topic, "aborted", commits=False)
        producer.begin()
        producer.write(topic, "before")
        producer.send_offset(topic, topic, 7)
        assert server.stop() == 0
        server.settings = addresses
        server.start()
        admin = AdminClient({"bootstrap.servers": server.kafka})
        eventually(lambda: admin.list_topics(GROUPS, SECONDS).topics[GROUPS].partitions, SECONDS,
                   "that the coordinators have moved into a topic")
        assert read(server, topic) == []
        producer.write(topic, "after")
        producer.commit()
    settle(server, topic)
    assert read(server, topic) == ["before", "after"]
    assert stable_offset(server, topic, topic) == 7


def test_the_program_of_the_guide_puts_out_each_record_once_although_it_is_killed(server):
    page = (ROOT / "docs/guides/transactions.md").read_text()
    [program] = re.findall(r"^```python\n(.*?)^```", page, re.S | re.M)
    assert "127.0.0.1:9092" in program
    for command in re.findall(r"^    cordwood (topic create .*)$", page, re.M):
        server.command(*command.split())
    sheets = [f"sheet {number}" for number in range(40)]
    CONFLUENT.write(server, "timesheets", [Record(None, sheet.encode()) for sheet in sheets])

    def run_until(site, condition):
        process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", sys.executable, "-c",
                                    program.replace("127.0.0.1:9092", site.kafka)])
        try:
            eventually(lambda: process.poll() is not None or condition(), SECONDS, "its commit")
            assert process.poll() is None
        finally:
            process.kill()
            process.wait()

    # The first run dies with records and offsets written, since its commit never arrives.
    with Proxy([server]) as proxy:
        proxy.drops_ends = True
        run_until(proxy, lambda: proxy.end_versions)
    with Wire(server) as wire:
        run_until(server, lambda: fetch_offset(wire, "payroll", "timesheets") == (0, len(sheets)))
    settle(server, "payslips")
    assert read(server, "payslips") == [f"payslip for {sheet}" for sheet in sheets]
    assert len(read(server, "payslips", isolation="read_uncommitted")) > len(sheets)
