# SPDX-License-Identifier: Apache-2.0
"""Servers whose disks are full: a backlog can be consumed and deleted, and a server can start."""

import contextlib
import shutil

import grpc
import pytest
from confluent_kafka import Consumer, KafkaException, TopicPartition

from clients import Client, status_of, topics
from cluster import SECONDS, Cluster
from free_space import MIB, leave_free
from server import eventually
from share_wire import DELIVERIES, Queue
from test_disk import make_volume  # noqa: F401
from test_share_groups import Team, produce
from transaction_clients import ConfluentProducer
from transaction_wire import GROUPS

SMALL = {"disk.low": "8MiB", "disk.critical": "8MiB", "disk.reserve": "4MiB", "wal.size": "4MiB"}
COUNT = 30


@pytest.fixture
def make_disk(tmp_path, make_volume):  # noqa: F811
    """Mounts the data directory of a server; its log stays on the machine's disk."""
    def make(name):
        (tmp_path / name).mkdir()
        make_volume(f"{name}/data", "size=48m")

    return make


@pytest.fixture
def three(binary, tmp_path, make_disk):
    cluster = Cluster(binary, tmp_path)
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.kill)
        for server in cluster.servers.values():
            make_disk(server.directory.name)
            server.settings.update(SMALL)
        yield cluster.start()


def fill(servers, free):
    """Leaves some bytes on each disk, once its server has released the reserve."""
    for server in servers:
        leave_free(server.data, min(free, 2 * MIB))
    eventually(lambda: not any((server.data / "reserve").exists() for server in servers),
               SECONDS, "the release of the reserves")
    for server in servers:
        leave_free(server.data, free)


def restart_without_a_free_byte(server):
    server.kill()
    leave_free(server.data, 0)
    assert shutil.disk_usage(server.data).free == 0
    server.start(SECONDS)


def attempt(call, *arguments):
    """The result of a gRPC call; None if it fails."""
    with contextlib.suppress(grpc.RpcError):
        return call(*arguments)
    return None


def consume_and_commit(cluster, topic, protocol):
    """Reads `COUNT` records in a new group; returns the sum of the committed offsets."""
    settings = {"bootstrap.servers": cluster.kafka, "group.id": protocol, "log_level": 0,
                "group.protocol": protocol, "auto.offset.reset": "earliest",
                "enable.auto.commit": False}
    with contextlib.closing(Consumer(settings)) as consumer:
        consumer.subscribe([topic])
        values = set()

        def has_all():
            values.update(each.value() for each in consumer.consume(COUNT, 0.1) if not each.error())
            return len(values) == COUNT

        def commits():
            with contextlib.suppress(KafkaException):
                return not any(row.error for row in consumer.commit(asynchronous=False))
            return False

        eventually(has_all, SECONDS, f"the records of a {protocol} group")
        eventually(commits, SECONDS, f"the commit of a {protocol} group")
        places = [TopicPartition(topic, row.partition) for row in consumer.assignment()]
        return sum(row.offset for row in consumer.committed(places, SECONDS))


def test_a_backlog_is_consumed_and_deleted_while_all_disks_are_full(three):
    servers = list(three.servers.values())
    with Queue(servers) as queue:
        three.wait_until_in_sync(queue.name)
        produce(queue, range(COUNT))
        with ConfluentProducer(three, "open") as producer:
            producer.begin()
            producer.write(three.create("ledger"), "entry")
            fill(servers, 6 * MIB)
            producer.commit()
        eventually(lambda: Client(servers[0].channel()).end("ledger") == 2, SECONDS, "the marker")

        three.kill()
        for server in servers:
            server.launch()
        for server in servers:
            server.wait_until_ready(SECONDS)
        three.wait_until_in_sync(GROUPS)
        three.wait_until_in_sync(queue.name)

        for protocol in ("classic", "consumer"):
            assert consume_and_commit(three, queue.name, protocol) == COUNT
        printed = queue.command("group", "consume", "swift", queue.name, "--count", COUNT)
        assert printed.split() == [str(value) for value in range(COUNT)]
        queue.configure({DELIVERIES: 4})
        Team(queue).drain(range(COUNT))

    client = Client(servers[0].channel())
    code, _, _ = status_of(lambda: client.produce(queue.name, [b"refused"]))
    assert code == grpc.StatusCode.RESOURCE_EXHAUSTED
    trim = topics.DeleteRecordsRequest(topic=queue.name, before_offset=-1)
    assert client.topics.DeleteRecords(trim, timeout=SECONDS).log_start_offset == COUNT
    folders = set((servers[0].data / "partitions").iterdir())
    client.topics.DeleteTopic(topics.DeleteTopicRequest(name=queue.name), timeout=SECONDS)
    eventually(lambda: not all(folder.exists() for folder in folders), SECONDS, "the removal")


def test_a_member_without_a_free_byte_gives_way_restarts_and_recovers(three):
    # The founder is the first leader of all logs of groups.
    full = three.servers[1]
    with Queue(three.servers.values(), partitions=3) as queue:
        three.wait_until_in_sync(queue.name)

        def leaders():
            found = three.metadata().topics
            return {row.leader for name in (queue.name, GROUPS)
                    for row in found[name].partitions.values()}

        assert 1 in leaders()
        fill([full], 0)
        eventually(lambda: leaders() <= {2, 3}, SECONDS, "the handover")
        produce(queue, range(COUNT))
        assert consume_and_commit(three, queue.name, "consumer") == COUNT

    for _ in range(2):
        restart_without_a_free_byte(full)
    client = Client(full.channel())
    eventually(lambda: len(attempt(client.read, queue.name) or []) == COUNT // 3, SECONDS, "a read")

    (full.data / "ballast").unlink()
    eventually(lambda: (full.data / "reserve.start").stat().st_size == 4 * MIB, SECONDS, "the file")
    full.command("cluster", "status", "--wait")


def test_a_single_server_starts_without_a_free_byte_and_serves_reads(make_disk, make_server):
    make_disk("single")
    server = make_server(SMALL, name="single")
    client = Client(server.channel())
    client.create("logs")
    client.produce("logs", [b"before"])
    fill([server], 0)
    restart_without_a_free_byte(server)
    client = Client(server.channel())
    assert eventually(lambda: attempt(client.read, "logs"), SECONDS, "a read") == [(0, b"before")]
    (server.data / "ballast").unlink()
    eventually(lambda: attempt(client.produce, "logs", [b"after"]), SECONDS, "a write")
