# SPDX-License-Identifier: Apache-2.0
"""OpenTelemetry's contracts: its variables, OTLP with TLS, and W3C's `tracestate`.

Each server gets the endpoint of a collector of the test's own.
"""

import json
import os
import subprocess

import pytest
from opentelemetry import propagate, trace
from opentelemetry.sdk.trace import TracerProvider

from certificates import CURVE, Authority, request
from clients import Client, logs, place
from clients import records as messages
from cluster import Cluster
from collector import Collector
from kafka_clients import Confluent, Record
from server import environment

PRODUCE = "cordwood.v1.LogService/Produce"
CREATE = "cordwood.v1.TopicService/CreateTopic"
STATE = trace.TraceState([("vendor", "a b"), ("tenant@system", "p:1;r:2")])

tracer = TracerProvider().get_tracer("test")


@pytest.fixture
def run_with(make_server, monkeypatch):
    """Runs a server with OTEL_ variables for one request; returns the messages of its warnings."""
    for name in [name for name in os.environ if name.startswith("OTEL_")]:
        monkeypatch.delenv(name)

    def run(settings=(), **variables):
        for name, value in variables.items():
            monkeypatch.setenv(f"OTEL_{name}", str(value))
        server = make_server({"telemetry.ratio": 1, **dict(settings)})
        Client(server.channel()).create("orders")
        assert server.stop() == 0  # The last spans are sent at the end.
        assert "s3cret" not in server.log()
        lines = [json.loads(line) for line in server.log().splitlines()]
        return [line["msg"] for line in lines if line["level"] == "warning"]

    return run


def variables_in(warnings):
    return sorted(text.split(":")[0].removeprefix("OTEL_") for text in warnings
                  if text.startswith("OTEL_"))


def test_unknown_values_cause_warnings_and_the_spans_still_arrive(binary, run_with):
    unknown = {
        "SDK_DISABLED": "1", "TRACES_SAMPLER": "xray", "TRACES_EXPORTER": "otlp,zipkin",
        "RESOURCE_ATTRIBUTES": "zone=a,broken", "EXPORTER_OTLP_TRACES_PROTOCOL": "thrift",
        "EXPORTER_OTLP_PROTOCOL": "http/json", "EXPORTER_OTLP_INSECURE": "yes",
        "EXPORTER_OTLP_TRACES_ENDPOINT": "http://user:s3cret@127.0.0.1:0",
        "EXPORTER_OTLP_TIMEOUT": "10s", "EXPORTER_OTLP_HEADERS": "x-key=a,(bad)=s3cret"}
    with Collector() as collector:
        warnings = run_with(EXPORTER_OTLP_ENDPOINT=collector.endpoint("http"), **unknown)
        assert variables_in(warnings) == sorted(unknown)
        assert collector.named(CREATE) and not collector.faults
        assert collector.resources[0]["zone"] == "a"
        assert collector.headers[0]["x-key"] == "a"
    checked = subprocess.run([binary, "config", "check"], capture_output=True, text=True,
                             timeout=60, env=environment({}))
    assert checked.returncode == 0
    said = [line.removeprefix("warning: ") for line in checked.stderr.splitlines()]
    assert variables_in(said) == sorted(unknown)


def test_a_disabled_sdk_exports_nothing_whatever_the_other_variables_say(run_with):
    with Collector() as collector:
        warnings = run_with(
            {"telemetry.otlp.endpoint": collector.endpoint("http")}, SDK_DISABLED="TRUE",
            TRACES_SAMPLER="xray", EXPORTER_OTLP_PROTOCOL="thrift")
        assert not variables_in(warnings)
        assert not collector.spans


def test_a_grpc_endpoint_without_a_scheme_is_plaintext_only_on_request(run_with):
    with Collector() as collector:
        warnings = run_with(EXPORTER_OTLP_PROTOCOL="grpc",
                            EXPORTER_OTLP_ENDPOINT=f"127.0.0.1:{collector.grpc_port}")
        assert any("cannot export spans" in text for text in warnings)
        assert not collector.spans
        assert not variables_in(run_with(EXPORTER_OTLP_INSECURE="true"))
        assert collector.named(CREATE) and not collector.faults


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("collector-certificates"))


def issue(authority, folder, names):
    certificate, key = folder / "collector.pem", folder / "collector-key.pem"
    request("-x509", "-CA", authority.certificate, "-CAkey", authority.key, *CURVE, "-days", "1",
            "-subj", "/CN=collector", "-keyout", key, "-out", certificate,
            "-addext", f"subjectAltName={names}", "-addext", "basicConstraints=critical,CA:FALSE")
    return certificate, key


@pytest.mark.parametrize(("protocol", "host", "names", "is_trusted", "arrives"), [
    ("grpc", "127.0.0.1", "IP:127.0.0.1", True, True),
    ("grpc", "[::1]", "IP:::1", True, True),
    ("grpc", "localhost", "DNS:localhost", True, True),
    ("grpc", "127.0.0.1", "IP:127.0.0.2,DNS:localhost", True, False),
    ("grpc", "127.0.0.1", "IP:127.0.0.1", False, False),
    ("grpc", "localhost", "IP:127.0.0.1,IP:::1", True, False),
    ("http/protobuf", "localhost", "DNS:localhost", True, True),
    ("http/protobuf", "localhost", "IP:127.0.0.1,IP:::1", True, False),
    ("http/protobuf", "127.0.0.1", "IP:127.0.0.1", True, True),
    ("http/protobuf", "127.0.0.1", "IP:127.0.0.2,DNS:localhost", True, False),
])
def test_the_collectors_certificate_is_verified_against_its_address(
        run_with, authority, tmp_path, protocol, host, names, is_trusted, arrives):
    trusted = authority if is_trusted else Authority(tmp_path / "other")
    with Collector(tls=issue(authority, tmp_path, names), host=host) as collector:
        warnings = run_with({
            "telemetry.otlp.endpoint": collector.endpoint(protocol),
            "telemetry.otlp.protocol": protocol, "telemetry.otlp.ca": trusted.certificate})
        assert bool(collector.named(CREATE)) == arrives
        assert any("cannot export spans" in text for text in warnings) != arrives


def test_a_grpc_endpoint_without_a_scheme_uses_tls_and_needs_its_ca(run_with, authority, tmp_path):
    with Collector(tls=issue(authority, tmp_path, "IP:127.0.0.1")) as collector:
        warnings = run_with(
            {"telemetry.otlp.protocol": "grpc"}, EXPORTER_OTLP_CERTIFICATE=tmp_path / "missing.pem",
            EXPORTER_OTLP_ENDPOINT=f"127.0.0.1:{collector.grpc_port}")
        assert variables_in(warnings) == ["EXPORTER_OTLP_CERTIFICATE"]
        assert not collector.spans
        run_with({"telemetry.otlp.protocol": "grpc"},
                 EXPORTER_OTLP_CERTIFICATE=authority.certificate)
        assert collector.named(CREATE)


def headers_of_a_new_trace():
    """The headers that OpenTelemetry's SDK sends for a span whose parent has a `tracestate`."""
    ids = TracerProvider().id_generator
    parent = trace.NonRecordingSpan(trace.SpanContext(
        ids.generate_trace_id(), ids.generate_span_id(), is_remote=True,
        trace_flags=trace.TraceFlags(trace.TraceFlags.SAMPLED), trace_state=STATE))
    headers = {}
    with tracer.start_as_current_span("send", context=trace.set_span_in_context(parent)):
        propagate.inject(headers)
    assert headers["tracestate"] == STATE.to_header()
    return headers


def test_tracestate_reaches_every_span_and_link(binary, tmp_path):
    whole, split, invalid, record = (headers_of_a_new_trace() for _ in range(4))
    calls = [
        list(whole.items()),
        [("traceparent", split["traceparent"]),
         *(("tracestate", entry) for entry in split["tracestate"].split(","))],
        [("traceparent", invalid["traceparent"]), ("tracestate", "Vendor=1")],
        [("tracestate", "orphan=1")]]
    cluster = Cluster(binary, tmp_path)
    with Collector() as collector:
        for server in cluster.servers.values():
            server.settings.update(
                {"telemetry.otlp.endpoint": collector.endpoint("http"), "telemetry.ratio": 1})
        try:
            cluster.start()
            Client(cluster.servers[1].channel()).create("orders")
            other = cluster.servers[cluster.leader("orders") % 3 + 1]
            for metadata in calls:
                Client(other.channel()).log.Produce(logs.ProduceRequest(
                    partition=place("orders"), records=[messages.Record(value=b"1")]),
                    metadata=metadata, timeout=60)
            Confluent().write(other, "orders", [
                Record(None, b"2", [(name, value.encode()) for name, value in record.items()])])
            for server in reversed(cluster.servers.values()):
                assert server.stop() == 0
        finally:
            cluster.kill()
    assert not collector.faults

    def spans_of(headers):
        return [span for span in collector.spans if span.trace_id.hex() in headers["traceparent"]]

    for headers, state in [(whole, STATE.to_header()), (split, STATE.to_header()), (invalid, "")]:
        names = [span.name for span in spans_of(headers)]
        assert names.count(PRODUCE) == 2 and "append" in names  # The call was relayed.
        assert {span.trace_state for span in spans_of(headers)} == {state}
    assert len(collector.named(PRODUCE)) == 2 * len(calls)
    assert not any("orphan" in span.trace_state for span in collector.spans)
    links = [link for span in collector.named("Produce") for link in span.links]
    assert {(link.trace_id.hex(), link.trace_state) for link in links} == {
        (record["traceparent"].split("-")[1], STATE.to_header())}
