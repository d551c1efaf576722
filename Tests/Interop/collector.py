# SPDX-License-Identifier: Apache-2.0
"""A collector of traces over both protocols of OTLP, which accepts nothing that is not quite right."""

import concurrent.futures
import http.server
import ssl
import threading
import time

import grpc
from google.protobuf.unknown_fields import UnknownFieldSet
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2 as service
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2_grpc as service_grpc


class Collector(service_grpc.TraceServiceServicer):
    """Keeps the spans, and what was wrong with them. `delay` and `status` make it a bad one.

    With `tls`, the files of a certificate and its key, both ports require TLS.
    Endpoints name `host`; HTTP listens on 127.0.0.1."""

    def __init__(self, delay=0, status=200, tls=None, host="127.0.0.1"):
        self.delay, self.status = delay, status
        self.scheme, self.host = "https" if tls else "http", host
        self.spans, self.resources, self.faults, self.headers = [], [], [], []
        self.grpc = grpc.server(concurrent.futures.ThreadPoolExecutor(4))
        service_grpc.add_TraceServiceServicer_to_server(self, self.grpc)
        self.http = http.server.ThreadingHTTPServer(("127.0.0.1", 0), self.handler())
        self.http_port = self.http.server_port
        if tls:
            certificate, key = tls
            self.grpc_port = self.grpc.add_secure_port(f"{host}:0", grpc.ssl_server_credentials(
                [(key.read_bytes(), certificate.read_bytes())]))
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate, key)
            self.http.socket = context.wrap_socket(self.http.socket, server_side=True)
        else:
            self.grpc_port = self.grpc.add_insecure_port(f"{host}:0")

    def __enter__(self):
        self.grpc.start()
        threading.Thread(target=self.http.serve_forever, daemon=True).start()
        return self

    def __exit__(self, *_):
        self.grpc.stop(None)
        self.http.shutdown()
        self.http.server_close()

    def endpoint(self, protocol):
        if protocol == "grpc":
            return f"{self.scheme}://{self.host}:{self.grpc_port}"
        return f"{self.scheme}://{self.host}:{self.http_port}"

    def named(self, name):
        return [span for span in self.spans if span.name == name]

    def Export(self, request, context):  # noqa: N802, the name in the proto file
        time.sleep(self.delay)
        if self.status != 200:
            context.abort(grpc.StatusCode.UNAVAILABLE, "busy")
        self.headers.append(dict(context.invocation_metadata()))
        self.take(request)
        return service.ExportTraceServiceResponse()

    def handler(collector):  # noqa: N805, `self` is the request
        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self):  # noqa: N802
                body = self.rfile.read(int(self.headers["content-length"]))
                time.sleep(collector.delay)
                answer = b""
                if collector.status == 200:
                    collector.headers.append(
                        {name.lower(): value for name, value in self.headers.items()})
                    if self.path != "/v1/traces":
                        collector.faults.append(f"the path is {self.path}")
                    if self.headers["content-type"] != "application/x-protobuf":
                        collector.faults.append(f"the type is {self.headers['content-type']}")
                    collector.take(service.ExportTraceServiceRequest.FromString(body))
                    answer = service.ExportTraceServiceResponse().SerializeToString()
                self.send_response(collector.status)
                self.send_header("content-type", "application/x-protobuf")
                self.send_header("content-length", str(len(answer)))
                try:
                    self.end_headers()
                    self.wfile.write(answer)
                except BrokenPipeError:
                    pass  # The server has ended meanwhile.

            def log_message(self, *_):
                pass

        return Handler

    def take(self, request):
        self.faults += unknown_fields(request)
        for resource in request.resource_spans:
            self.resources.append(attributes(resource.resource))
            for scope in resource.scope_spans:
                for span in scope.spans:
                    self.faults += faults(span)
                    self.spans.append(span)


def attributes(thing):
    """The attributes of a span or a resource by name, as Python's values."""
    def value(any_value):
        kind = any_value.WhichOneof("value")
        if kind == "array_value":
            return [value(item) for item in any_value.array_value.values]
        return getattr(any_value, kind)
    return {pair.key: value(pair.value) for pair in thing.attributes}


def unknown_fields(message):
    """The fields that the definitions do not have, in a message and all within it."""
    found = [f"{type(message).__name__} has an unknown field {field.field_number}"
             for field in UnknownFieldSet(message)]
    for field, content in message.ListFields():
        if field.message_type is not None:
            parts = content if hasattr(content, "__len__") else [content]
            for part in parts:
                found += unknown_fields(part)
    return found


def faults(span):
    """What OpenTelemetry's specification forbids."""
    rules = {
        "a trace's id has 16 bytes": len(span.trace_id) == 16 and any(span.trace_id),
        "a span's id has 8 bytes": len(span.span_id) == 8 and any(span.span_id),
        "a parent's id has 8 bytes or none": len(span.parent_span_id) in (0, 8),
        "a span is not its own parent": span.parent_span_id != span.span_id,
        "a span has a name": bool(span.name),
        "a span has a kind": span.kind != 0,
        "a span is of today": abs(span.start_time_unix_nano / 1e9 - time.time()) < 600,
        "a span ends after it begins": span.end_time_unix_nano >= span.start_time_unix_nano,
        "attributes have names": all(pair.key for pair in span.attributes),
        "names are not repeated": len(attributes(span)) == len(span.attributes),
        "links are whole": all(
            len(link.trace_id) == 16 and len(link.span_id) == 8 for link in span.links),
    }
    return [f"{span.name}: {rule}" for rule, holds in rules.items() if not holds]
