# SPDX-License-Identifier: Apache-2.0
"""Traces: from a client with OpenTelemetry through a cluster, and to collectors, good and bad."""

import json
import pathlib
import re
import socket
import subprocess

import pytest
import rotel
from opentelemetry import propagate, trace
from opentelemetry.sdk.trace import TracerProvider

from clients import Client, logs, place
from clients import records as messages
from cluster import Cluster
from collector import Collector, attributes
from kafka_clients import Confluent, Record
from logins import ALICE, Site
from server import environment, eventually

PRODUCE = "cordwood.v1.LogService/Produce"
PARENT = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

tracer = TracerProvider().get_tracer("test")


def spans_of(binary, address, trace_id):
    """What the servers remember of a trace."""
    result = subprocess.run(
        [str(binary), "trace", "show", trace_id, "--server", address, "-o", "json"],
        capture_output=True, text=True, timeout=60, env=environment({}))
    assert result.returncode == 0, result.stderr
    return json.loads(result.stdout)


def test_one_call_is_one_trace_from_client_to_consumer(binary, tmp_path):
    cluster = Cluster(binary, tmp_path)
    try:
        cluster.start()
        cluster.create("orders")
        leader = cluster.leader("orders")
        other = cluster.servers[leader % 3 + 1]
        with tracer.start_as_current_span("send orders", kind=trace.SpanKind.PRODUCER) as sent:
            headers = {}
            propagate.inject(headers)
            record = messages.Record(value=b"1", headers=[
                messages.Header(name="traceparent", value=headers["traceparent"].encode())])
            Client(other.channel()).log.Produce(
                logs.ProduceRequest(partition=place("orders", 0), records=[record]),
                metadata=list(headers.items()), timeout=60)
        trace_id = f"{sent.get_span_context().trace_id:032x}"

        def whole():
            found = spans_of(binary, other.address, trace_id)
            return found if [span["name"] for span in found].count(PRODUCE) == 2 else None

        spans = {(span["server"], span["name"]): span for span in eventually(whole)}
        first = spans.pop((other.settings["node.id"], PRODUCE))
        assert first["parent_span_id"] == f"{sent.get_span_context().span_id:016x}"
        name = f"server-{leader}"
        second = spans.pop((name, PRODUCE))
        assert second["parent_span_id"] == first["span_id"]
        assert set(spans) == {(name, part) for part in ("queue", "append", "sync", "replicate")} or (
            # The others may have the record before the leader's own disk has it.
            set(spans) == {(name, part) for part in ("queue", "append", "replicate")})
        assert all(span["parent_span_id"] == second["span_id"] for span in spans.values())
        assert spans[name, "append"]["attributes"]["messaging.destination.name"] == "orders"
        followers = spans[name, "replicate"]["attributes"]["cordwood.servers"].split(", ")
        assert followers and set(followers) < {"1", "2", "3"} and str(leader) not in followers

        [consumed] = Confluent().read(other, "orders")
        found = trace.get_current_span(propagate.extract(
            {name: value.decode() for name, value in consumed.headers})).get_span_context()
        with tracer.start_as_current_span("process orders", links=[trace.Link(found)]) as processed:
            assert processed.links[0].context.trace_id == sent.get_span_context().trace_id
    finally:
        for server in cluster.servers.values():
            server.kill()


@pytest.fixture
def rotel_agent(tmp_path):
    """Starts rotel, which passes what it gets on to another collector; gives its endpoints."""
    processes = []

    def start(collector):
        ports = []
        for _ in range(2):
            with socket.socket() as free:
                free.bind(("127.0.0.1", 0))
                ports.append(free.getsockname()[1])
        processes.append(subprocess.Popen([
            "setpriv", "--pdeathsig", "KILL",
            str(pathlib.Path(rotel.__file__).parent / "rotel-agent"), "start",
            "--otlp-grpc-endpoint", f"127.0.0.1:{ports[0]}",
            "--otlp-http-endpoint", f"127.0.0.1:{ports[1]}", "--exporter", "otlp",
            "--otlp-exporter-endpoint", collector.endpoint("grpc"),
            "--log-file", str(tmp_path / "rotel.log"), "--pid-file", str(tmp_path / "rotel.pid")],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))

        def listens():
            for port in ports:
                try:
                    socket.create_connection(("127.0.0.1", port), 1).close()
                except OSError:
                    return False
            return True

        eventually(listens, what="that rotel listens")
        return {"grpc": f"http://127.0.0.1:{ports[0]}",
                "http/protobuf": f"http://127.0.0.1:{ports[1]}"}

    yield start
    for process in processes:
        process.kill()
        process.wait()


@pytest.mark.parametrize("protocol", ["grpc", "http/protobuf"])
@pytest.mark.parametrize("by_way_of", ["nothing", "rotel"])
def test_a_collector_gets_the_spans(make_server, rotel_agent, tmp_path, protocol, by_way_of):
    secret = tmp_path / "headers"
    secret.touch(mode=0o600)
    secret.write_text("authorization: Bearer t0k3n\n")
    with Collector() as collector:
        endpoint = (rotel_agent(collector)[protocol] if by_way_of == "rotel"
                    else collector.endpoint(protocol))
        server = make_server({
            "telemetry.otlp.endpoint": endpoint, "telemetry.otlp.protocol": protocol,
            "telemetry.otlp.headers.file": secret, "telemetry.ratio": 1, "node.id": "one"})
        client = Client(server.channel())
        client.create("orders")
        client.produce("orders", [b"1", b"2"])
        Confluent().write(server, "orders", [Record(None, b"3", [("traceparent", PARENT.encode())])])
        assert server.stop() == 0  # The last spans are sent at the end.
        eventually(lambda: collector.named("Produce"), what="the spans")
        assert not collector.faults
        if by_way_of == "nothing":
            assert all(headers["authorization"] == "Bearer t0k3n" for headers in collector.headers)
            assert collector.headers[0]["user-agent"].startswith("Cordwood/")
        assert collector.resources[0]["service.name"] == "cordwood"
        assert collector.resources[0]["service.instance.id"] == "one"
        [call] = collector.named(PRODUCE)
        assert attributes(call)["rpc.system.name"] == "grpc"
        parts = [span for span in collector.spans if span.parent_span_id == call.span_id]
        assert {span.name for span in parts} == {"queue", "append", "sync"}
        assert all(span.trace_id == call.trace_id for span in parts)
        assert attributes(parts[0])["messaging.batch.message_count"] == 2
        # A Kafka client's request has no parent, but its first record may have one.
        [request] = collector.named("Produce")
        assert request.parent_span_id == b""
        assert [link.trace_id.hex() for link in request.links] == [PARENT.split("-")[1]]
        assert "t0k3n" not in server.log()


@pytest.mark.parametrize("flaw", ["dead", "slow", "busy"])
def test_a_bad_collector_costs_only_spans(make_server, flaw):
    with Collector(delay=30 if flaw == "slow" else 0, status=503) as collector:
        endpoint = collector.endpoint("http")
        if flaw == "dead":
            collector.http.server_close()
        server = make_server({"telemetry.otlp.endpoint": endpoint, "telemetry.ratio": 1})
        client = Client(server.channel())
        client.create("orders")
        for _ in range(20):
            client.produce("orders", [b"1"], timeout=20)  # Sooner than the slow collector answers.
        assert server.stop(within=20) == 0
        lost = re.search(r'"cannot export spans[^\n]*"spans":"?(\d+)', server.log())
        assert int(lost.group(1)) >= 80  # 4 of each call, at least.


def test_opentelemetrys_own_variables_are_enough(binary, make_server, monkeypatch):
    with Collector() as collector:
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.endpoint("http"))
        monkeypatch.setenv("OTEL_EXPORTER_OTLP_HEADERS", "x-key=a%20b,User-Agent=own")
        monkeypatch.setenv("OTEL_TRACES_SAMPLER", "always_on")
        monkeypatch.setenv("OTEL_SERVICE_NAME", "orders-log")
        server = make_server()
        Client(server.channel()).create("orders")
        assert server.stop() == 0
        assert collector.spans and not collector.faults
        assert collector.resources[0]["service.name"] == "orders-log"
        assert collector.headers[0]["x-key"] == "a b"
        assert collector.headers[0]["user-agent"] == "own"


def test_the_requests_of_a_user_are_listed_from_all_servers(binary, tmp_path):
    with Site(binary, tmp_path, {"telemetry.ratio": "1"}, count=3) as site:
        for server in site.servers:
            list(site.consume(server, ALICE))

        def listed(*options):
            return json.loads(site.run("trace", "list", "-o", "json", *options))

        # A forwarded request has a span on two servers, and one row.
        eventually(lambda: sorted(row["server"] for row in listed("--user", "alice")) == [
            "server-1", "server-2", "server-3"])
        rows = listed("--user", "alice")
        assert len({row["pseudonym"] for row in rows}) == 1 and "alice" not in json.dumps(rows)
        assert listed("--user", "User:alice", "-n", "1") == rows[:1]
        assert listed("--user", "bob") == [] and len(listed("-n", "5")) == 5
