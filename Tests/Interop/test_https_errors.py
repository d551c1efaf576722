# SPDX-License-Identifier: Apache-2.0
"""The HTTP clients say why a TLS handshake failed."""

import socketserver
import subprocess
import threading

import pytest

from server import eventually

CAUSE = "the server does not use TLS"


class Plaintext(socketserver.StreamRequestHandler):
    def handle(self):
        self.rfile.read(1)
        self.wfile.write(b"HTTP/1.1 400 Bad Request\r\n\r\n")
        # Closing with unread input would reset the connection.
        self.rfile.read()


@pytest.fixture
def url():
    """An HTTPS URL of a port without TLS."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Plaintext) as site:
        site.daemon_threads = True
        threading.Thread(target=site.serve_forever, args=(0.05,), daemon=True).start()
        yield f"https://127.0.0.1:{site.server_address[1]}"
        site.shutdown()


def test_another_registry_without_tls(binary, make_server, url):
    result = subprocess.run([binary, "schema", "import", url], capture_output=True, text=True,
                            timeout=120, env=make_server().client_environment())
    assert CAUSE in result.stderr


def test_an_issuer_without_tls(make_server, url):
    server = make_server({"auth.issuers.corp.url": url, "auth.issuers.corp.audiences": "cordwood"})
    eventually(lambda: CAUSE in server.log(), 30, "the warning")


def test_a_collector_without_tls(make_server, url):
    server = make_server({"telemetry.ratio": 1, "telemetry.otlp.endpoint": url,
                          "telemetry.otlp.protocol": "http/protobuf"})
    server.command("topic", "create", "orders")
    assert server.stop() == 0  # The last spans are sent at the end.
    assert CAUSE in server.log()
