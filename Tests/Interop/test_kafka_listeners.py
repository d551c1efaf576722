# SPDX-License-Identifier: Apache-2.0
"""Clients of a named Kafka listener see only its addresses, and authenticate by its rules."""

import signal
from types import SimpleNamespace

import pytest
from confluent_kafka import Consumer, Producer
from kafka.protocol.admin import DescribeClusterRequest
from kafka.protocol.metadata import FindCoordinatorRequest

from cluster import SECONDS, Cluster
from kafka_clients import AIOKAFKA, CONFLUENT, KAFKA_PYTHON, Record, by_name
from kafka_wire import NOT_LEADER, Wire, batch, fetch, fetched, metadata, produce, produced
from launcher import next_address
from logins import ALICE, NOTHING, PASSWORD, Proof, Site, receive, send
from server import eventually, refusal_of
from test_sasl import options
from test_settings import run
from test_tls_cluster import librdkafka

KEY = "listen.kafka.named.outside"


def add_listener(server):
    """`server.outside` takes the place of the server for clients of the listener."""
    server.outside = SimpleNamespace(kafka=f"{next_address()}:9094")
    server.settings[f"{KEY}.address"] = server.outside.kafka


def ask(listener, request):
    with Wire(listener) as wire:
        return wire.ask(request)


def addresses(rows):
    return {f"{row.host}:{row.port}" for row in rows}


def brokers(listener):
    return addresses(ask(listener, metadata([])).brokers)


def outside(servers):
    return {server.outside.kafka for server in servers}


def wait_for_brokers(servers):
    eventually(
        lambda: all(brokers(server.outside) == outside(servers) for server in servers),
        what="that each listener names the same listener of all servers",
    )


def status(server):
    return run(server.binary, "cluster", "status", settings={"data_dir": server.data}).stdout


def new_cluster(binary, directory):
    cluster = Cluster(binary, directory)
    for number, server in cluster.servers.items():
        server.settings["node.rack"] = f"rack-{number}"
        add_listener(server)
    return cluster


@pytest.fixture(scope="module")
def cluster(binary, tmp_path_factory):
    cluster = new_cluster(binary, tmp_path_factory.mktemp("listeners"))
    try:
        wait_for_brokers(cluster.start().servers.values())
        yield cluster
    finally:
        cluster.kill()


def test_each_response_has_the_addresses_of_the_connections_listener(cluster):
    topic, servers = cluster.create("named"), list(cluster.servers.values())
    describe = DescribeClusterRequest(version=2, endpoint_type=1, include_fenced_brokers=True)
    find = FindCoordinatorRequest(version=4, key_type=0, coordinator_keys=list("abcdefgh"))
    for listeners in (servers, [server.outside for server in servers]):
        expected, hints = {listener.kafka for listener in listeners}, set()
        for listener in listeners:
            assert brokers(listener) == addresses(ask(listener, describe).brokers) == expected
            found = addresses(row for row in ask(listener, find).coordinators if not row.error_code)
            assert found and found <= expected
            response = ask(listener, produce(topic, batch([b"x"]), version=10))
            if produced(response).error_code == NOT_LEADER:
                hints |= addresses(response.node_endpoints or [])
        assert hints and hints <= expected


@pytest.mark.parametrize("client", [CONFLUENT, KAFKA_PYTHON, AIOKAFKA], ids=by_name)
def test_both_listeners_serve_the_same_records(cluster, client):
    topic = cluster.create(client.name)
    client.write(cluster.servers[1].outside, topic, [Record(None, b"out")])
    client.write(cluster.servers[2], topic, [Record(None, b"in")])
    read = client.read(cluster.servers[3].outside, topic, 0)
    assert [record.value for record in read] == [b"out", b"in"]


def test_outside_clients_survive_a_failover_and_see_no_inner_address(cluster):
    topic = cluster.create("failover")
    leader = cluster.servers[cluster.leader(topic)]
    reports, values = [], []
    settings = {
        "bootstrap.servers": ",".join(outside(cluster.servers.values())),
        "statistics.interval.ms": 50,
        "stats_cb": reports.append,
    }
    producer = Producer({**settings, "enable.idempotence": True})
    consumer = Consumer({**settings, "group.id": "outside", "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])

    def pass_record(value):
        def has_arrived():
            values.extend(each.value() for each in consumer.consume(1, 0.1) if not each.error())
            return value in values

        producer.produce(topic, value)
        assert producer.flush(SECONDS) == 0
        eventually(has_arrived, what=f"the arrival of {value}")

    try:
        pass_record(b"before")
        leader.crash()
        pass_record(b"after")
    finally:
        leader.kill()
        leader.start()
        consumer.close()
    seen = "".join(reports)
    # Only the quote tells a port from a number in the statistics, such as "age":909213.
    assert leader.outside.kafka + '"' in seen and ':9092"' not in seen
    wait_for_brokers(cluster.servers.values())


def test_a_server_without_the_listener_is_omitted_and_reported(cluster):
    first, second, third = cluster.servers.values()
    topic = cluster.create("omitted", partitions=3)
    assert third.stop() == 0
    third.settings[f"{KEY}.address"] = "none"
    third.start()
    problem = "no Kafka (outside) address is advertised by server 3"
    eventually(lambda: problem in status(first), what="the warning")
    wait_for_brokers([first, second])
    assert third.kafka in brokers(first)

    def redirections(listeners):
        requests = [fetch(topic, partition=partition) for partition in range(3)]
        for request in requests:
            request.rack_id = "rack-3"
        return {
            fetched(ask(listener, request)).preferred_read_replica
            for listener in listeners
            for request in requests
        }

    eventually(lambda: 3 in redirections([first, second]), what="reads from the third rack")
    assert redirections([first.outside, second.outside]) == {-1}

    assert third.stop() == 0
    add_listener(third)
    third.start()
    wait_for_brokers([first, second, third])


def test_running_servers_register_their_listeners_when_the_level_rises(binary, tmp_path):
    cluster = new_cluster(binary, tmp_path)
    first, second, _ = cluster.servers.values()
    first.settings["cluster.feature_level_max"] = 6
    try:
        cluster.start()
        assert brokers(second.outside) == {second.outside.kafka}
        assert "need feature level 7" in status(second)
        assert first.stop() == 0
        del first.settings["cluster.feature_level_max"]
        first.start()
        wait_for_brokers(cluster.servers.values())
        assert "outside" not in status(second)
    finally:
        cluster.kill()


def is_served(site, listener, proof):
    try:
        with site.kafka(listener, proof) as connection:
            send(connection, 3, 0, bytes(4))  # Metadata of all topics.
            return b"orders" in receive(connection)
    except OSError:
        return False


@pytest.mark.parametrize(("named", "count"), [("passwords", 3), ("certificates", 1)])
def test_certificates_and_passwords_each_have_a_listener(binary, tmp_path, named, count):
    mechanisms = "PLAIN, SCRAM-SHA-256"
    settings = {f"{KEY}.tls.client_auth": "none", f"{KEY}.sasl.mechanisms": mechanisms}
    if named == "certificates":
        settings = {
            "tls.client_auth": "none",
            "kafka.sasl.mechanisms": mechanisms,
            f"{KEY}.tls.client_auth": "required",
            f"{KEY}.sasl.mechanisms": "none",
        }
    site = Site(binary, tmp_path, {**settings, "auth.required": "true"}, count, tls=True)
    for server in site.servers:
        add_listener(server)
    bob = Proof(certificate="bob")
    with site:
        for server in site.servers:
            pair = (server, server.outside)
            for_bob, for_alice = pair if named == "passwords" else reversed(pair)
            for listener, accepted in ((for_bob, bob), (for_alice, ALICE)):
                proofs = [NOTHING, bob, ALICE, Proof("alice", "wrong")]
                assert [proof for proof in proofs if is_served(site, listener, proof)] == [accepted]
        assert b"bob" in site.get(site.first, "/api/v1/whoami", bob)[1]

        site.run("topic", "create", "shared")
        tls = librdkafka(site.authority.certificate, site.files("bob"))
        CONFLUENT.write(for_bob, "shared", [Record(None, b"signed")], **tls)
        del tls["ssl.certificate.location"], tls["ssl.key.location"]
        login = tls | options(CONFLUENT, "SCRAM-SHA-256", "alice", PASSWORD, "SASL_SSL")
        read = CONFLUENT.read(for_alice, "shared", 0, **login)
        assert [record.value for record in read] == [b"signed"]

        site.run("cert", "refuse", site.files("bob")[0])
        eventually(lambda: not is_served(site, for_bob, bob), what="the refusal of the key")


def test_a_standalone_server_advertises_limits_and_reloads_its_listener(make_server, tmp_path):
    listener = SimpleNamespace(kafka=f"{next_address()}:9094")
    file = tmp_path / "cordwood.yaml"
    file.write_text("")
    server = make_server(
        {"config": file, f"{KEY}.address": listener.kafka, f"{KEY}.advertise": "out.example:1"}
    )

    def is_refused():
        try:
            return not brokers(listener)
        except ConnectionError:
            return True

    def reload(text):
        before = len(server.log())
        file.write_text(text)
        server.process.send_signal(signal.SIGHUP)
        eventually(lambda: "settings reloaded" in server.log()[before:], what="the reload")

    assert (brokers(listener), brokers(server)) == ({"out.example:1"}, {server.kafka})
    reload(f"{KEY}.sasl.mechanisms: PLAIN")
    assert is_refused() and brokers(server)
    with Wire(server) as held:
        held.ask(metadata([]))
        reload("limits.connection.total: 1")
        assert is_refused()
    eventually(lambda: not is_refused(), what="room for a connection")
    assert server.stop() == 0


def test_the_file_variables_and_flags_describe_one_listener(binary, tmp_path):
    file = tmp_path / "cordwood.yaml"
    file.write_text(
        "listen:\n  kafka:\n    named:\n      site-2:\n        address: 127.0.0.1:0\n"
        "        tls:\n        sasl:\n          mechanisms: [PLAIN, SCRAM-SHA-512]\n"
    )
    key = "listen.kafka.named.site-2"
    settings = {"config": file, "listen.kafka.named.site_2.advertise": "out.example:1"}
    result = run(binary, "config", "show", "--set", f"{key}.tls.mode=off", settings=settings)
    shown = " ".join(result.stdout.split())
    for row in ("advertise out.example:1", "tls.mode off", "sasl.mechanisms PLAIN, SCRAM-SHA-512"):
        assert f"{key}.{row}" in shown, result.stderr


def test_a_port_of_two_listeners_fails_the_check_and_the_start(binary, tmp_path):
    address = f"{next_address()}:9092"
    settings = {
        "data_dir": tmp_path / "data",
        "listen.grpc.address": "127.0.0.1:0",
        "gossip.bind": "none",
        "listen.kafka.address": address,
        f"{KEY}.address": address,
    }
    result = run(binary, "config", "check", settings=settings)
    assert result.returncode != 0 and f"{KEY}.address both listen" in result.stdout + result.stderr
    assert f"{KEY}.address" in refusal_of(binary, settings)
