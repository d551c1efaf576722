# SPDX-License-Identifier: Apache-2.0
"""Share groups (KIP-932) on a cluster, with confluent-kafka's ShareConsumer."""

import collections
import itertools
import pathlib
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import AcknowledgeType, KafkaException, Producer, ShareConsumer

from batches import batch, record
from clients import ROOT
from cluster import SECONDS, Cluster, cluster  # noqa: F401
from guide import Reader
from kafka_wire import NONE
from server import eventually
from share_wire import (
    ACCEPT, BACKOFF, DELIVERIES, EXHAUSTED, IN_FLIGHT, ISOLATION, LOCK, REJECT, RELEASE, Queue,
    acquired, error)
from test_cluster_recovery import run
from transaction_wire import GROUPS, lead, part

Delivery = collections.namedtuple("Delivery", "value count consumer time")


def connect(queue, **settings):
    consumer = ShareConsumer({
        "bootstrap.servers": ",".join(server.kafka for server in queue.running),
        "group.id": queue.name, "fetch.wait.max.ms": 100, **settings})
    consumer.subscribe([queue.name])
    return queue.enter_context(consumer)


def producer_of(queue, **settings):
    return Producer({"bootstrap.servers": ",".join(server.kafka for server in queue.running),
                     "enable.idempotence": True, **settings})


def produce(queue, values, **settings):
    producer, errors = producer_of(queue, **settings), []
    for value in values:
        producer.produce(queue.name, str(value), partition=value % queue.partitions,
                         on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(2 * SECONDS) == 0 and not any(errors)


class Team:
    """Consumers of records whose values are different numbers; no record may be finished twice.

    `decide` gets a value and all values of its poll, and returns the type of acknowledgement.
    """

    def __init__(self, queue, count=1, decide=lambda *_: ACCEPT):
        self.queue, self.decide = queue, decide
        self.consumers = [connect(queue, **{
            "share.acknowledgement.mode": "explicit", "max.poll.records": 20})
            for _ in range(count)]
        self.deliveries, self.confirmed = [], set()

    @property
    def values(self):
        return {delivery.value for delivery in self.deliveries}

    def poll(self, consumer):
        try:
            messages = list(consumer.poll(0.05))
        except KafkaException as exception:
            # The client reports servers that it cannot reach.
            assert exception.args[0].code() < -1 and not exception.args[0].fatal()
            return
        assert not any(message.error() for message in messages)
        values = [int(message.value()) for message in messages]
        finished = collections.defaultdict(set)
        for message, value in zip(messages, values):
            self.deliveries.append(
                Delivery(value, message.delivery_count(), consumer, time.monotonic()))
            kind = self.decide(value, values)
            consumer.acknowledge(message, AcknowledgeType(kind))
            if kind != RELEASE:
                finished[message.partition()].add(value)
        for place, failure in consumer.commit_sync(SECONDS).items():
            if failure is None:
                assert not self.confirmed & finished[place.partition]
                self.confirmed |= finished[place.partition]

    def run_until(self, condition):
        def step():
            for consumer in self.consumers:
                self.poll(consumer)
            return condition()

        eventually(step, 2 * SECONDS, "the progress of the consumers")

    def drain(self, values):
        """Consumes until the group has no lag; exactly these values must have been delivered."""
        self.run_until(lambda: self.values and self.queue.is_drained())
        assert self.values == set(values)
        return self

    def close(self):
        for consumer in self.consumers:
            consumer.close()


@pytest.fixture
def servers(cluster):
    """The servers by number; starts those again that a test has killed."""
    yield cluster.servers
    for server in cluster.servers.values():
        if server.process.poll() == -signal.SIGKILL:
            server.start()
    cluster.wait_until_in_sync(GROUPS)


@pytest.fixture
def queue(servers):
    with Queue(servers.values()) as queue:
        yield queue


def separate_leader(cluster, queue):
    """Returns the number of the partition's leader, which is not the group's coordinator."""
    cluster.wait_until_in_sync(queue.name)
    leader = cluster.leader(queue.name)
    if leader == cluster.leader(GROUPS, part(queue.name)):
        leader = leader % 3 + 1
        lead(cluster, queue.name, 0, leader)
    return leader


def test_consumers_share_one_partition(queue):
    team, numbers = Team(queue, 3), itertools.count()

    def has_everyone_worked():
        queue.append(batch([b"%d" % next(numbers)]))
        return len({delivery.consumer for delivery in team.deliveries}) == 3

    team.run_until(has_everyone_worked)
    team.drain(range(next(numbers)))


def test_implicit_acknowledgements_in_partitions_of_all_servers(servers):
    with Queue(servers.values(), partitions=6) as queue:
        produce(queue, range(600), **{"compression.type": "zstd"})
        consumer, values = connect(queue), set()

        def is_done():
            values.update(int(message.value()) for message in consumer.poll(0.1))
            return queue.progress() == [(100, 0)] * 6

        eventually(is_done)
        assert values == set(range(600))


def test_a_poison_record_does_not_take_its_neighbours_along(queue):
    queue.add_target()
    queue.produce(7)
    team = Team(queue, decide=lambda _, values: RELEASE if 3 in values else ACCEPT).drain(range(7))
    assert {row.count for row in team.deliveries if row.value == 3} == {1, 2, 3, 4, 5}
    assert {(letter["value"], letter["delivery.count"], letter["message"])
            for letter in queue.letters()} == {(b"3", "5", EXHAUSTED)}


def test_retries_from_trimmed_batches_of_each_codec(queue):
    failing = set(range(3, 200, 20))
    for number, codec in enumerate(("none", "gzip", "snappy", "lz4", "zstd")):
        # The zeros make the client compress, and the digits keep a batch larger than its retries.
        values = [f"{value:040}" for value in range(40 * number, 40 * number + 40)]
        produce_batch(queue, values, codec)
    failed = set()

    def decide(value, _):
        if value not in failing - failed:
            return ACCEPT
        failed.add(value)
        return RELEASE

    team = Team(queue, decide=decide).drain(range(200))
    assert {row.value for row in team.deliveries if row.count == 2} == failing


def produce_batch(queue, values, codec):
    producer = producer_of(queue, **{"compression.type": codec, "linger.ms": 60_000})
    producer.list_topics(queue.name, SECONDS)
    for value in values:
        producer.produce(queue.name, value, partition=0)
    assert producer.flush(SECONDS) == 0


def test_the_backoff_doubles(queue):
    backoff = 100
    queue.configure({BACKOFF: backoff})
    queue.produce(3)
    team = Team(queue, decide=lambda value, _: ACCEPT if value else RELEASE).drain(range(3))
    times = {row.count: row.time * 1000 for row in team.deliveries if row.value == 0}
    assert list(times) == [1, 2, 3, 4, 5]
    for count in range(1, 5):
        # The server's clock counts whole milliseconds.
        assert times[count + 1] - times[count] >= backoff * 2 ** (count - 1) - 1


def test_a_drained_group_is_reset(queue):
    queue.produce(50)
    Team(queue).drain(range(50)).close()
    eventually(lambda: queue.reset(0) == NONE)
    Team(queue, 2).drain(range(50))


def test_a_recreated_topic_starts_afresh(queue):
    queue.produce(20)
    team = Team(queue).drain(range(20))
    queue.command("topic", "delete", queue.name, "--yes")
    queue.create(queue.name)
    eventually(lambda: queue.progress() in ([], [(0, 0)]))
    produce(queue, range(20, 50))
    team.drain(range(50))


def test_a_deposed_leader_does_not_undo_acknowledgements(cluster, queue):
    queue.produce(10)
    number = separate_leader(cluster, queue)
    deposed = cluster.servers[number]
    late = queue.worker(deposed)
    assert list(late.take(max_records=5, share_acquire_mode=1)) == list(range(5))
    queue.servers.remove(deposed)
    deposed.process.send_signal(signal.SIGSTOP)
    try:
        eventually(lambda: is_stopped(deposed))
        receive = late.begin_fetch((0, 4, RELEASE), wait=1)
        team = Team(queue).drain(range(10))
    finally:
        deposed.process.send_signal(signal.SIGCONT)
    response = receive()
    assert error(response) != NONE and not acquired(response)
    late.wire.socket.close()

    queue.servers.append(deposed)
    lead(cluster, queue.name, 0, number)
    team.deliveries.clear()
    produce(queue, [10])
    team.drain([10])


def is_stopped(server):
    threads = pathlib.Path(f"/proc/{server.process.pid}/task").glob("*/status")
    return all("T (stopped)" in status.read_text() for status in threads)


@pytest.mark.parametrize("role", ["leader", "coordinator"])
def test_dead_letters_are_written_after_a_failover_without_consumers(cluster, queue, role):
    queue.add_target()
    cluster.wait_until_in_sync(queue.target)
    queue.enable_target(False)
    leader = separate_leader(cluster, queue)
    queue.produce(5)
    team = Team(queue, decide=lambda *_: REJECT)
    team.run_until(lambda: team.values and queue.is_blocked())
    team.close()
    assert queue.letters() == []

    victim = leader if role == "leader" else cluster.leader(GROUPS, part(queue.name))
    cluster.servers[victim].kill()
    queue.enable_target(True)
    queue.wait_for_start(5)
    assert {int(letter["value"]) for letter in queue.letters()} == set(range(5))
    produce(queue, [5])
    Team(queue).drain([5])


@pytest.mark.parametrize("rounds", [1, 4])
def test_no_record_is_lost_when_servers_die_under_load(cluster, servers, rounds):
    with Queue(servers.values(), partitions=3) as queue, ThreadPoolExecutor() as pool:
        queue.add_target()
        # A client may drop a response when its partition moves.
        queue.configure({LOCK: 5000, DELIVERIES: 100})
        team = Team(queue, 3, lambda value, _: ACCEPT if value % 5 else REJECT)
        producer, numbers = producer_of(queue), itertools.count()

        def work_until(condition):
            def step():
                for value in itertools.islice(numbers, 6):
                    producer.produce(queue.name, str(value), partition=value % 3)
                return condition()

            team.run_until(step)

        def work_in_all_partitions():
            first = max(team.values, default=0) + 30
            work_until(lambda: len({value % 3 for value in team.confirmed if value > first}) == 3)

        def in_background(step):
            future = pool.submit(step)
            work_until(future.done)
            return future.result()

        def kill_leader(topic, partition):
            for name in (queue.name, queue.target, GROUPS):
                cluster.wait_until_in_sync(name)
            victim = servers[cluster.leader(topic, partition)]
            victim.kill()
            return victim

        work_in_all_partitions()
        for place in [(GROUPS, part(queue.name)), (queue.name, 0)] * rounds:
            victim = in_background(lambda place=place: kill_leader(*place))
            work_in_all_partitions()
            in_background(victim.start)
        assert producer.flush(2 * SECONDS) == 0
        values = range(next(numbers))
        team.drain(values)
        assert {int(letter["value"]) for letter in queue.letters()} == set(values[::5])


def test_offsets_that_a_recovery_gives_again_are_delivered(binary, tmp_path, request):
    cluster = Cluster(binary, tmp_path, 4)
    request.addfinalizer(cluster.kill)
    lagging, *lost, coordinator = cluster.start().servers.values()
    with Queue(cluster.servers.values()) as queue:
        queue.command("cluster", "move", queue.name, 0, "--to", "1,2,3", "--wait")
        queue.command("cluster", "move", GROUPS, part(queue.name), "--to", "4,2,3", "--wait")
        produce(queue, range(10))
        cluster.wait_until_in_sync(queue.name)
        assert lagging.stop() == 0
        produce(queue, range(10, 30))
        Team(queue).drain(range(30)).close()
        for server in lost:
            server.kill()
        lagging.start()
        eventually(lambda: "cordwood cluster recover 2 3 --yes" in run(
            binary, coordinator, "cluster", "recover").stdout, 2 * SECONDS, "the loss")
        coordinator.command("cluster", "recover", 2, 3, "--yes", within=4 * SECONDS)

        # The new records begin below the stored start offset, and end above it.
        assert queue.append(batch([b"%d" % value for value in range(100, 140)])) == 10
        queue.wait_for_start(30)
        Team(queue).drain(range(100, 140))


def test_a_partition_that_is_lost_twice_is_delivered_from_its_start(binary, tmp_path, request):
    cluster = Cluster(binary, tmp_path, 5)
    request.addfinalizer(cluster.kill)
    servers = cluster.start().servers
    with Queue(servers.values()) as queue:
        queue.command("topic", "config", queue.name, "--set", "replicas=1")
        eventually(lambda: run(binary, servers[1], "cluster", "move", queue.name, "0", "--to", "5",
                               "--wait").returncode == 0, 2 * SECONDS, "the move")
        for first in (0, 100):
            produce(queue, range(first, first + 10))
            Team(queue).drain(range(first, first + 10)).close()
            lost = cluster.leader(queue.name)
            servers.pop(lost).kill()
            # No server remembers the partition's term after a restart.
            for server in servers.values():
                server.kill()
            for server in servers.values():
                server.start()
            eventually(lambda lost=lost: run(
                binary, queue.running[0], "cluster", "recover", str(lost), "--yes").returncode == 0,
                4 * SECONDS, "the recovery")
        produce(queue, range(200, 220))
        Team(queue).drain(range(200, 220))


@pytest.mark.parametrize(("count", "limit"), [(10_000, 200), (1_000_000, 5000)])
def test_a_group_crosses_offsets_without_records(make_server, count, limit):
    def keyed(pairs):
        return batch(pairs, timestamp=int(time.time() * 1000), records=b"".join(
            record(delta, b"%d" % value, key) for delta, (key, value) in enumerate(pairs)))

    with Queue([make_server({"compaction.interval": "100ms"})]) as queue:
        queue.configure({ISOLATION: "read_committed", IN_FLIGHT: limit})
        assert queue.reset(0) == NONE
        queue.append(keyed([(b"trimmed", -1)]))
        queue.command("topic", "trim", queue.name, "--before", 1, "--yes")
        # The holes in this batch exceed the lower limit. librdkafka does not acknowledge a response
        # that has only gaps.
        replaced = [(b"replaced", -2)] * 1000
        queue.append(keyed([(b"a", 0), *replaced, (b"b", 1), *replaced]))
        for filler in [keyed(replaced)] * (count // 1000):
            queue.append(filler)
        queue.append(keyed([(b"replaced", 2)]))
        queue.command("topic", "config", queue.name, "--set", "cleanup.policy=compact",
                      "--set", "max.compaction.lag.ms=200")
        eventually(lambda: queue.command("consume", queue.name, "-n", 3).split() == ["0", "1", "2"],
                   10 * SECONDS, "the compaction")

        producer = producer_of(queue, **{"transactional.id": queue.name})
        producer.init_transactions(SECONDS)
        for value, end in (("-3", producer.abort_transaction), ("3", producer.commit_transaction)):
            producer.begin_transaction()
            producer.produce(queue.name, value, value)
            assert producer.flush(SECONDS) == 0
            end(SECONDS)
        team = Team(queue)
        team.run_until(lambda: 3 in team.values)
        team.drain(range(4))


def test_the_guide(binary, tmp_path):
    page = (ROOT / "docs/guides/work-queues.md").read_text()
    with Reader(page, binary, tmp_path, isolated=True) as reader:
        reader.adapt("python mail_worker.py", "setpriv --pdeathsig KILL python mail_worker.py")
        reader.finish()
        assert "Empty" in reader.run("cordwood group describe mailers")
