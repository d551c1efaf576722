# SPDX-License-Identifier: Apache-2.0
"""Liveness, readiness and TCP health checks, as orchestrators and load balancers use them."""

import contextlib
import http.client
import os
import signal
import socket
import ssl
import struct
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
from grpc_health.v1 import health_pb2, health_pb2_grpc

from certificates import Authority
from clients import Client
from cluster import SECONDS, Cluster, new_addresses
from launcher import next_address
from server import Server, environment, eventually

OK = (200, "ok")
FULL = {"disk.low": "1024TiB", "disk.critical": "1024TiB"}


def addresses():
    """Settings for all ports, so that they are known before the server has logged them."""
    return {**new_addresses(), "listen.admin.address": f"{next_address()}:8480"}


def connect(server, port):
    host, number = server.settings[f"listen.{port}.address"].split(":")
    return socket.create_connection((host, int(number)), SECONDS)


def probe(server, path="/readyz", tls=None, **headers):
    """The status and the text of the answer; None while the port is closed."""
    with contextlib.closing(http.client.HTTPConnection("localhost")) as connection:
        try:
            plain = connect(server, "admin")
            connection.sock = tls.wrap_socket(plain, server_hostname="localhost") if tls else plain
            connection.request("GET", path, headers=headers)
            response = connection.getresponse()
            return response.status, response.read().decode().strip()
        except ConnectionError:
            return None


def wait_for(server, answer, *request):
    eventually(lambda: probe(server, *request) == answer, 2 * SECONDS, f"the answer {answer}")


def run(server, *command):
    """Runs a command that finds the server by its data directory, or by `--server`."""
    if "--server" not in command:
        assert server.is_running() and (server.data / "admin/socket").exists()
    variables = {**environment({"data_dir": server.data}), "XDG_CONFIG_HOME": str(server.directory)}
    return subprocess.run([server.binary, *command], capture_output=True, text=True,
                          timeout=4 * SECONDS, env=variables)


def ready(server, *options):
    """The exit status of `cordwood ready`, and the states that it prints."""
    result = run(server, "ready", *options)
    return result.returncode, [line.split(":")[0] for line in result.stdout.splitlines()]


def answers_until_exit(server):
    answers = set()
    eventually(lambda: answers.add(probe(server)) or not server.is_running(), SECONDS, "the exit")
    return answers - {None}


@pytest.fixture
def three(binary, tmp_path):
    """Three servers that have not started."""
    cluster = Cluster(binary, tmp_path)
    for server in cluster.servers.values():
        server.settings.update(addresses())
    yield cluster
    cluster.kill()


def test_a_server_that_waits_for_its_cluster_is_live_and_not_ready(three):
    founder, early = three.servers[1], three.servers[2]
    early.settings["gossip.seeds"] = founder.settings["gossip.bind"]
    early.launch()
    wait_for(early, OK, "/livez")
    assert probe(early, Host="balancer.example") == (503, "starting")
    for path in ["/", "/metrics", "/api/v1/topics", "/readyz?verbose"]:
        status, text = probe(early, path)
        assert status == 503 and "the server is starting" in text
        assert probe(early, path, Host="balancer.example")[0] == 421
    eventually(lambda: ready(early, "--server", early.settings["listen.grpc.address"])
               == (6, ["starting"]))
    founder.start()
    wait_for(early, OK)
    assert probe(early, "/metrics")[0] == 200
    assert ready(early) == (0, ["ok"])


def test_only_probes_answer_under_any_name(make_server):
    server = make_server({**addresses(), "listen.admin.advertise": "cordwood-1"})
    wait_for(server, OK)
    for path in ["/livez", "/readyz", "/readyz?exclude=full"]:
        assert probe(server, path, Host="balancer.example") == OK
        # A foreign page must not learn whether a password is right.
        assert probe(server, path, Host="evil.example", Authorization="Basic YTpi") == OK
        with connect(server, "admin") as connection:
            connection.sendall(f"HEAD {path} HTTP/1.0\r\nConnection: close\r\n\r\n".encode())
            head, body = connection.makefile("rb").read().split(b"\r\n\r\n")
        assert head.split()[1] == b"200" and body == b""
    for path in ["/", "/metrics", "/api/v1/topics", "/readyz?verbose", "/readyz?a&%76erbose"]:
        assert probe(server, path, Host="evil.example")[0] == 421
        assert probe(server, path, Host="cordwood-1:8480")[0] == 200


def test_a_full_disk_can_be_excluded(make_server):
    server = make_server({**addresses(), "listen.peers.address": "none"})

    def health():
        return health_pb2_grpc.HealthStub(server.channel()).Check(
            health_pb2.HealthCheckRequest(service="readiness"), timeout=SECONDS).status

    assert health() == health_pb2.HealthCheckResponse.SERVING
    assert server.stop() == 0
    assert ready(server, "--server", server.address) == (6, [])
    server.settings.update(FULL)
    server.start()
    wait_for(server, (503, "full"))
    assert health() == health_pb2.HealthCheckResponse.NOT_SERVING
    for states in ["full", "isolated,full", "full&exclude=stopping"]:
        assert probe(server, f"/readyz?exclude={states}") == OK
    assert probe(server, "/readyz?exclude=isolated") == (503, "full")
    assert probe(server, "/readyz?exclude=isolated&verbose")[1].startswith("full: the disk")
    status, text = probe(server, "/readyz?exclude=ful")
    assert status == 400 and "catching-up, full" in text
    assert ready(server) == (6, ["full"])
    assert ready(server, "--exclude", "full") == (0, ["ok"])
    assert ready(server, "--exclude", "ful") == (2, [])


def test_probes_pass_while_clients_use_all_connections(make_server):
    server = make_server({**addresses(), "limits.connection.per_address": 3})
    wait_for(server, OK)
    with contextlib.ExitStack() as clients:
        for _ in range(10):
            clients.enter_context(connect(server, "kafka"))
        eventually(lambda: "too many connections" in server.log())
        assert probe(server, "/livez") == OK


@pytest.mark.parametrize("mode", ["required", "optional"])
def test_checks_of_tls_ports_need_no_certificate_and_log_nothing(make_server, tmp_path, mode):
    authority = Authority(tmp_path / "certificates")
    certificate, key = authority.issue("server")
    server = make_server({**addresses(), "tls.cert": certificate, "tls.key": key,
                          "tls.ca": authority.certificate, "tls.mode": mode})
    tls = ssl.create_default_context(cafile=authority.certificate)
    wait_for(server, OK, "/readyz", tls)
    before = len(server.log())
    for port in ["grpc", "kafka", "admin", "peers"]:
        for resets in (0, 1, 0, 1):
            with connect(server, port) as check:
                check.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
                assert probe(server, "/livez", tls) == OK
    assert "handshake" not in server.log()
    assert "handshake" not in run(server, "clients").stdout
    assert ready(server) == (0, ["ok"])
    # A client that has begun a handshake is no health check.
    with connect(server, "kafka") as client:
        client.sendall(b"\x16\x03\x01")
    eventually(lambda: "disconnected during the TLS handshake" in server.log())
    lines = server.log()[before:].splitlines()
    assert len([line for line in lines if "connection" in line or "error" in line]) == 1, lines


def test_readiness_follows_a_server_through_a_restart(three, tmp_path):
    first, second, third = three.servers.values()
    throttle = tmp_path / "throttle.yaml"
    throttle.write_text("leader.replication.throttled.rate: 64KiB\n")
    for server in (first, second):
        server.settings["config"] = throttle
    third.settings["shutdown.wait"] = "10m"
    three.start().create("orders")
    for server in (first, second, third):
        wait_for(server, OK)
    assert third.stop() == 0
    eventually(lambda: three.leader("orders") != 3)
    client = Client(first.channel())
    for _ in range(48):
        client.produce("orders", [os.urandom(900_000)])
    assert probe(first) == probe(second) == OK

    # It cannot catch up while its disk is full, and must serve reads all the same.
    roomy, third.settings = third.settings, {**third.settings, **FULL}
    third.start()
    wait_for(third, OK, "/readyz?exclude=full")
    third.kill()

    third.settings = roomy
    third.start()
    wait_for(third, (503, "catching-up"))
    # The throttled copy takes minutes; the other partitions are done after a few surveys.
    for _ in range(10):
        assert ready(third) == (6, ["catching-up"])
    assert probe(first) == probe(second) == OK
    throttle.write_text("leader.replication.throttled.rate: 1GiB\n")
    for server in (first, second):
        server.process.send_signal(signal.SIGHUP)
    wait_for(third, OK)
    assert sum(file.stat().st_size for file in third.data.rglob("*.store")) >= 48 * 900_000

    # Without the second server the stop has to wait.
    second.kill()
    third.process.terminate()
    wait_for(third, (503, "stopping"))
    assert probe(third, "/livez") == probe(first) == OK
    third.kill()
    wait_for(first, (503, "isolated"))


def test_a_removed_server_says_so_and_is_never_ready_again(three):
    first, second = three.servers[1].start(), three.servers[2]
    for server in (second, three.servers[3]):
        server.settings["gossip.seeds"] = first.gossip
        server.start()
    removed = three.servers[4] = Server(first.binary, first.directory.parent / "server-4", {
        **second.settings, "node.id": "server-4", **addresses()})
    removed.start()
    wait_for(removed, OK)
    eventually(lambda: run(first, "cluster", "drain", "4", "--wait").returncode == 0, 2 * SECONDS)
    with ThreadPoolExecutor() as pool:
        answers = pool.submit(answers_until_exit, removed)
        eventually(lambda: run(first, "cluster", "remove", "4", "--yes").returncode == 0, SECONDS)
    assert (503, "removed") in answers.result()
    removed.launch()
    assert OK not in answers_until_exit(removed)
    assert removed.wait(SECONDS) == 1
    assert "server 4 was removed from the cluster" in removed.log()
