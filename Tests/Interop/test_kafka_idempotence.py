# SPDX-License-Identifier: Apache-2.0
"""Idempotent producers: each record once and in order, whatever is sent twice, late or lost."""

import threading
import time

import confluent_kafka
import pytest
from kafka.protocol.producer import InitProducerIdRequest

import clients
from clients import Client
from cluster import cluster  # noqa: F401
from kafka_clients import AIOKAFKA, CONFLUENT, KAFKA_PYTHON, KCAT, Record, by_name
from kafka_fixtures import make_topic, server, topic  # noqa: F401
from kafka_wire import (
    INVALID_PRODUCER_EPOCH, MESSAGE_TOO_LARGE, NONE, NOT_ENOUGH_REPLICAS, NOT_LEADER,
    OUT_OF_ORDER_SEQUENCE, UNKNOWN_TOPIC_OR_PARTITION, Wire, batch, by_producer, list_offsets,
    listed, metadata, produce, produced)
from server import eventually
from transaction_proxy import PRODUCE, Proxy


def producer_id(wire):
    response = wire.ask(InitProducerIdRequest(
        version=4, transactional_id=None, transaction_timeout_ms=1000, producer_id=-1,
        producer_epoch=-1))
    assert response.error_code == NONE
    return response.producer_id, response.producer_epoch


@pytest.fixture
def wire(server):
    with Wire(server) as wire:
        yield wire


def append(wire, topic, producer, epoch, sequence, count=2):
    values = [b"%d" % (sequence + number) for number in range(count)]
    place = produced(wire.ask(produce(topic, by_producer(batch(values), producer, epoch, sequence))))
    return place.error_code, place.base_offset


def test_each_producer_has_an_id_of_its_own(wire):
    ids = {producer_id(wire)[0] for _ in range(50)}
    assert len(ids) == 50 and min(ids) >= 0


def test_a_batch_sent_twice_is_appended_once_and_gets_its_first_offset(wire, topic):
    producer, epoch = producer_id(wire)
    # As many as clients have under way at once: each of them may be sent again.
    for number in range(5):
        assert append(wire, topic, producer, epoch, 2 * number) == (NONE, 2 * number)
    for number in reversed(range(5)):
        assert append(wire, topic, producer, epoch, 2 * number) == (NONE, 2 * number)
    assert listed(wire.ask(list_offsets(topic, -1))).offset == 10


def test_a_gap_is_refused_and_then_filled(wire, topic):
    producer, epoch = producer_id(wire)
    assert append(wire, topic, producer, epoch, 0) == (NONE, 0)
    assert append(wire, topic, producer, epoch, 4)[0] == OUT_OF_ORDER_SEQUENCE
    assert append(wire, topic, producer, epoch, 2) == (NONE, 2)
    assert append(wire, topic, producer, epoch, 4) == (NONE, 4)


def test_a_gap_behind_a_retriable_error_is_retriable_until_it_stays(cluster):
    """librdkafka raises its epoch after OUT_OF_ORDER_SEQUENCE_NUMBER, and so duplicates records."""
    topic = "pipelined"
    cluster.servers[1].command("topic", "create", topic, "--replicas", "1")
    eventually(lambda: topic in cluster.metadata().topics, 60, "the topic")
    first = cluster.leader(topic)
    second = min(set(cluster.servers) - {first})
    server = cluster.servers[second]
    with Wire(cluster.servers[first]) as earlier, Wire(server) as wire, Wire(server) as other:
        producer = producer_id(earlier)
        eventually(lambda: append(earlier, topic, *producer, 0) == (NONE, 0), 60, "the first batch")
        assert append(wire, topic, *producer, 2)[0] == NOT_LEADER
        server.command("cluster", "move", topic, "0", "--to", str(second), "--wait")
        eventually(lambda: append(other, topic, *producer, 4)[0] == OUT_OF_ORDER_SEQUENCE, 60,
                   "that another connection is told of the gap")
        # Any number of requests can lie between two batches of a partition.
        for _ in range(10):
            wire.ask(list_offsets(topic, -1))
        # Four batches were in flight; then the producer goes back, but not far enough.
        codes = [append(wire, topic, *producer, at)[0] for at in (4, 6, 8, 10, 4)]
        assert codes == 4 * [NOT_ENOUGH_REPLICAS] + [OUT_OF_ORDER_SEQUENCE]
        assert [append(wire, topic, *producer, at) for at in (2, 4)] == [(NONE, 2), (NONE, 4)]


def test_no_batch_overtakes_one_that_a_former_leader_has_refused(cluster):
    """The new leader has seen no refusal, and a client may connect anew for each attempt."""
    topic = cluster.create("changed")
    former = cluster.servers[cluster.leader(topic)]

    def codes(server, producer, *sequences):
        found = []
        for sequence in sequences:
            with Wire(server) as wire:
                found.append(append(wire, topic, *producer, sequence)[0])
        return found

    def successor():
        return next((server for server in cluster.servers.values()
                     if server is not former and codes(server, (-1, -1), -1) == [NONE]), None)

    with Wire(former) as wire:
        known, gapped, new, forgotten = (producer_id(wire) for _ in range(4))
    for producer in (known, gapped):
        eventually(lambda one=producer: codes(former, one, 0) == [NONE], 60, "a first batch")
    former.crash()
    try:
        leader = eventually(successor, 60, "a new leader")
        early = NOT_ENOUGH_REPLICAS
        assert codes(leader, known, 4, 0, 2, 4, 8) == [early, *3 * [NONE], OUT_OF_ORDER_SEQUENCE]
        assert codes(leader, gapped, 4, 6, 4) == [early, early, OUT_OF_ORDER_SEQUENCE]
        assert codes(leader, new, 2, 4, 0, 2, 4) == [early, early, *3 * [NONE]]
        assert codes(leader, forgotten, 20, 22, 20, 22) == [early, early, NONE, NONE]
        values = [int(record.value) for record in CONFLUENT.read(leader, topic)]
        assert values[-14:] == [*range(2, 6), *range(6), *range(20, 24)]
    finally:
        former.start()
    cluster.wait_until_in_sync(topic)


def test_a_new_producers_second_batch_does_not_overtake_its_first_at_a_new_leader(cluster):
    """librdkafka takes the success of a batch for that of the earlier ones too."""
    topic, values, reports = "overtaken", [b"0", b"1", b"2"], []
    cluster.servers[1].command("topic", "create", topic, "--replicas", "1")
    eventually(lambda: topic in cluster.metadata().topics, 60, "the topic")
    leader = cluster.leader(topic)
    server = cluster.servers[leader]

    def move(target):
        server.command("cluster", "move", topic, "0", "--to", str(target), "--wait")

    def await_answer(code):
        with Wire(server) as wire:
            eventually(lambda: listed(wire.ask(list_offsets(topic, -1))).error_code == code, 60)

    def move_away():
        move(min(set(cluster.servers) - {leader}))
        await_answer(NOT_LEADER)
        proxy.before_next[PRODUCE] = move_back

    def move_back():
        move(leader)
        await_answer(NONE)

    with Proxy(cluster.servers.values()) as proxy:
        proxy.before_next[PRODUCE] = move_away
        producer = confluent_kafka.Producer({
            "bootstrap.servers": proxy.kafka, "enable.idempotence": True, "batch.num.messages": 1,
            "log_level": 0})
        for value in values:
            producer.produce(topic, value, on_delivery=lambda error, _: reports.append(error))
        assert producer.flush(120) == 0
        assert not proxy.before_next
        producer.close()
    assert reports == [None] * len(values)
    assert [record.value for record in CONFLUENT.read(server, topic)] == values


def test_no_batch_overtakes_a_first_one_for_a_topic_that_did_not_exist_yet(server, wire):
    topic, producer = "late", producer_id(wire)
    assert append(wire, topic, *producer, 0)[0] == UNKNOWN_TOPIC_OR_PARTITION
    Client(server.channel()).create(topic)
    assert append(wire, topic, *producer, 2)[0] == NOT_ENOUGH_REPLICAS
    assert [append(wire, topic, *producer, at) for at in (0, 2)] == [(NONE, 0), (NONE, 2)]


def test_no_batch_overtakes_a_first_one_that_is_too_large(server, wire):
    """Java's producer splits such a batch, and sends the parts with its sequence numbers."""
    topic, producer = "split", producer_id(wire)
    Client(server.channel()).create(topic, max_message_bytes=1024)
    assert append(wire, topic, *producer, 0, count=200)[0] == MESSAGE_TOO_LARGE
    assert append(wire, topic, *producer, 200)[0] == NOT_ENOUGH_REPLICAS
    codes = [append(wire, topic, *producer, at, count=50) for at in range(0, 250, 50)]
    assert codes == [(NONE, at) for at in range(0, 250, 50)]


def check_overtaking_in_a_stream(server, topic):
    client = Client(server.channel())
    producer = client.producer_id()
    first, second = (by_producer(batch([b"%d" % at]), producer, 0, at) for at in range(2))
    corrupt = first[:-1] + bytes([first[-1] ^ 1])
    requests = (clients.logs.ProduceStreamRequest(partition=clients.place(topic), encoded_batch=one)
                for one in (corrupt, second, first, second))
    answers = client.log.ProduceStream(requests, timeout=clients.SECONDS)
    assert [answer.error.retryable for answer in answers] == [True, True, False, False]
    assert client.read(topic) == [(0, b"0"), (1, b"1")]


def test_no_batch_of_a_grpc_stream_overtakes_a_refused_first_one(server, topic):
    check_overtaking_in_a_stream(server, topic)


@pytest.mark.parametrize("is_leader", [True, False])
def test_no_batch_of_a_grpc_stream_overtakes_one_in_a_cluster(cluster, is_leader):
    topic = f"streamed-{is_leader}"
    cluster.servers[1].command("topic", "create", topic, "--replicas", "1")
    eventually(lambda: topic in cluster.metadata().topics, 60, "the topic")
    leader = cluster.leader(topic)
    asked = cluster.servers[leader if is_leader else leader % 3 + 1]
    with Wire(cluster.servers[leader]) as wire:
        eventually(lambda: listed(wire.ask(list_offsets(topic, -1))).error_code == NONE)
    with Wire(asked) as wire:
        eventually(lambda: any(row.leader_id == leader
                               for row in wire.ask(metadata([topic])).topics[0].partitions))
    check_overtaking_in_a_stream(asked, topic)


def test_an_old_epoch_is_refused_and_a_new_one_begins_at_0(wire, topic):
    producer, epoch = producer_id(wire)
    assert append(wire, topic, producer, epoch, 0) == (NONE, 0)
    assert append(wire, topic, producer, epoch + 1, 2)[0] == OUT_OF_ORDER_SEQUENCE
    assert append(wire, topic, producer, epoch + 1, 0) == (NONE, 2)
    assert append(wire, topic, producer, epoch, 2)[0] == INVALID_PRODUCER_EPOCH


def test_producers_and_partitions_have_sequences_of_their_own(wire, make_topic):
    name = make_topic(2)
    (one, epoch), (two, _) = producer_id(wire), producer_id(wire)
    for partition in (0, 1):
        for producer in (one, two):
            encoded = by_producer(batch([b"x"]), producer, epoch, 0)
            assert produced(wire.ask(produce(name, encoded, partition=partition))).error_code == NONE


def test_sequences_go_on_behind_a_crash(make_server):
    server = make_server()
    Client(server.channel()).create("sequences")
    with Wire(server) as wire:
        producer, epoch = producer_id(wire)
        for number in range(6):
            assert append(wire, "sequences", producer, epoch, 2 * number) == (NONE, 2 * number)
    server.crash()
    server.start()
    with Wire(server) as wire:
        for number in range(1, 6):
            assert append(wire, "sequences", producer, epoch, 2 * number) == (NONE, 2 * number)
        assert append(wire, "sequences", producer, epoch, 14)[0] == OUT_OF_ORDER_SEQUENCE
        assert append(wire, "sequences", producer, epoch, 12) == (NONE, 12)
        # Nobody else gets the number of one who may still be there.
        assert producer_id(wire)[0] != producer


@pytest.mark.parametrize("client, settings", [
    (CONFLUENT, {"enable.idempotence": True}), (KAFKA_PYTHON, {"enable_idempotence": True}),
    (AIOKAFKA, {"enable_idempotence": True}), (KCAT, {"enable.idempotence": "true"})],
    ids=lambda value: value.name if hasattr(value, "name") else "")
def test_each_client_produces_idempotently(server, topic, client, settings):
    records = [Record(b"k", b"%d" % number) for number in range(5 if client is KCAT else 500)]
    client.write(server, topic, records, **settings)
    assert [record.value for record in CONFLUENT.read(server, topic)] == [
        record.value for record in records]


def test_records_are_there_once_and_in_order_though_the_server_is_killed(make_server):
    """Three times in the midst of producing; the client sends again what was not answered."""
    server = make_server()
    # The server comes back under the address that clients know.
    server.settings["listen.kafka.address"] = server.kafka
    Client(server.channel()).create("crashes")
    producer = confluent_kafka.Producer({
        "bootstrap.servers": server.kafka, "enable.idempotence": True, "linger.ms": 1,
        "batch.num.messages": 50, "message.timeout.ms": 60_000, "retry.backoff.ms": 20,
        "reconnect.backoff.ms": 20, "reconnect.backoff.max.ms": 100})
    failures, acknowledged, stop = [], [], threading.Event()

    def delivered(error, message):
        failures.append(error) if error else acknowledged.append(message.offset())

    def produce_on():
        number = 0
        while not stop.is_set():
            # The client's queue must not overflow, however long a restart takes.
            if len(producer) >= 5000:
                producer.poll(0.01)
                continue
            producer.produce("crashes", b"%d" % number, partition=0, on_delivery=delivered)
            number += 1
            producer.poll(0)
            if number % 50 == 0:
                time.sleep(0.002)
        numbers.append(number)

    numbers = []
    thread = threading.Thread(target=produce_on)
    thread.start()
    try:
        for _ in range(3):
            seen = len(acknowledged)
            deadline = time.monotonic() + 30
            while len(acknowledged) < seen + 500:
                assert time.monotonic() < deadline and not failures, failures[:1]
                time.sleep(0.005)
            server.crash()
            server.start()
    finally:
        stop.set()
        thread.join()
    assert producer.flush(60) == 0 and not failures, failures[:1]
    read = [record.value for record in CONFLUENT.read(server, "crashes")]
    assert read == [b"%d" % number for number in range(numbers[0])]
    assert len(acknowledged) == numbers[0]
