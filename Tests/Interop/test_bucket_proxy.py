# SPDX-License-Identifier: Apache-2.0
"""The proxy variables, with a proxy on loopback. The programs see a hosts file in which the store's
name is a loopback address too, so a direct connection also stays on this machine."""

import base64
import contextlib
import http.server
import json
import select
import socket
import ssl
import threading

import pytest

from certificates import Authority
from server import Server, environment
from stores import bucket, object_store  # noqa: F401
from test_host_names import Refusal, replacing, run
from tiers import Topic

NAME = "logs.store.test"


class Tunnel(http.server.BaseHTTPRequestHandler):
    """Connects to the requested port of loopback, whatever the host."""

    def do_CONNECT(self):  # noqa: N802
        self.server.targets.append(self.path)
        if self.headers["proxy-authorization"] != self.server.authorization:
            self.send_error(407)
            return
        port = int(self.path.rpartition(":")[2])
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as far:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            while True:
                sender = select.select([self.connection, far], [], [])[0][0]
                if not (data := sender.recv(1 << 20)):
                    return
                (self.connection if sender is far else far).sendall(data)


class Agent(http.server.BaseHTTPRequestHandler):
    """Issues the store's keys as the agent of a container does."""

    def do_GET(self):  # noqa: N802
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(self.server.keys).encode())


@contextlib.contextmanager
def serving(handler, context=None):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        if context:
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def proxy():
    with serving(Tunnel) as proxy:
        proxy.targets, proxy.authorization = [], None
        proxy.url = f"http://127.0.0.1:{proxy.server_port}"
        yield proxy


@pytest.fixture
def prefix(tmp_path):
    hosts = tmp_path / "hosts"
    hosts.write_text(f"127.0.0.1 localhost {NAME}\n")
    return replacing("/etc/hosts", hosts)


@pytest.fixture
def settings(bucket):
    return bucket.direct_settings | {"remote.endpoint": f"http://{NAME}:{bucket.store.port}",
                                     "insecure_allow_plaintext": "true"}


@pytest.fixture
def check(binary, prefix, settings):
    return lambda variables, more=None: run(
        [*prefix, binary, "remote", "check"], environment(settings | (more or {})) | variables)


def test_a_server_uploads_and_reads_through_a_proxy(binary, tmp_path, prefix, settings, proxy):
    proxy.authorization = "Basic " + base64.b64encode(b"me:p@ssword").decode()

    class Proxied(Server):
        def _wrapper(self):
            url = proxy.url.replace("//", "//me:p%40ssword@")
            return [*prefix, "env", f"HTTP_PROXY={url}", *super()._wrapper()]

    server = Proxied(binary, tmp_path, settings | {"gossip.bind": "none"})
    try:
        Topic(server.start()).write(2).wait_for_eviction().check()
    finally:
        server.kill()
    assert set(proxy.targets) == {settings["remote.endpoint"].removeprefix("http://")}
    assert "ssword" not in server.log()


@pytest.mark.parametrize("variable, others, host, is_proxied", [
    ("http_proxy", {}, NAME, True), ("HTTP_PROXY", {"NO_PROXY": "ore.test"}, NAME, True),
    ("HTTP_PROXY", {"NO_PROXY": "other, .store.test"}, NAME, False),
    ("http_proxy", {"no_proxy": "*"}, NAME, False), ("HTTPS_PROXY", {}, NAME, False),
    ("HTTP_PROXY", {}, "127.0.0.1", False), ("HTTP_PROXY", {}, "localhost", False)])
def test_the_variables_choose_the_way(check, bucket, proxy, variable, others, host, is_proxied):
    result = check({variable: proxy.url, **others},
                   {"remote.endpoint": f"http://{host}:{bucket.store.port}"})
    assert result.returncode == 0, result.stdout
    assert bool(proxy.targets) == is_proxied


@pytest.mark.parametrize("variable, name", [("HTTPS_PROXY", NAME), ("https_proxy", "other.test")])
def test_the_store_is_verified_through_the_proxy(check, tmp_path, proxy, variable, name):
    authority = Authority(tmp_path / "ca")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    # The certificate also has the address of the proxy.
    context.load_cert_chain(*authority.issue("site", host=name))
    with serving(Refusal, context) as site:
        site.paths = []
        result = check({variable: proxy.url}, {
            "remote.endpoint": f"https://{NAME}:{site.server_port}",
            "remote.ca": authority.certificate})
    assert proxy.targets and bool(site.paths) == (name == NAME), result.stdout


def test_the_agent_of_a_container_is_asked_directly(check, bucket, proxy):
    with serving(Agent) as agent:
        agent.keys = {"AccessKeyId": bucket.store.key_id, "SecretAccessKey": bucket.store.secret}
        result = check({"HTTP_PROXY": proxy.url}, {
            "remote.credentials": "container", "remote.credentials_file": None,
            "remote.credentials_endpoint": f"http://{NAME}:{agent.server_port}/keys"})
    assert result.returncode == 0, result.stdout
    assert set(proxy.targets) == {f"{NAME}:{bucket.store.port}"}


@pytest.mark.parametrize("scheme, words", [
    ("http", "requires a valid user and password"), ("socks5", "must have the form")])
def test_a_wrong_proxy_is_named_without_its_password(check, proxy, scheme, words):
    result = check({"HTTP_PROXY": proxy.url.replace("http://", f"{scheme}://me:mistaken@")})
    assert result.returncode == 1 and words in result.stdout and "HTTP_PROXY" in result.stdout
    assert "mistaken" not in result.stdout


def test_servers_do_not_inherit_the_proxy_of_the_tests(check, proxy, monkeypatch):
    for name in ("HTTP_PROXY", "http_proxy"):
        monkeypatch.setenv(name, proxy.url)
    assert check({}).returncode == 0 and not proxy.targets
