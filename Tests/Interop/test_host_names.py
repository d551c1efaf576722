# SPDX-License-Identifier: Apache-2.0
"""A certificate for the address of a host name does not stand for that name."""

import http.server
import ssl
import subprocess
import threading

import pytest

from certificates import Authority
from server import environment

SYSTEM_CAS = "/etc/ssl/certs/ca-certificates.crt"
# The host that is dialled, and the name in a certificate that also has 127.0.0.1.
CASES = pytest.mark.parametrize(("host", "name", "is_accepted"), [
    ("localhost", "localhost", True),
    ("127.0.0.1", "other.example", True),
    ("localhost", "other.example", False),
])


class Refusal(http.server.BaseHTTPRequestHandler):
    def refuse(self):
        # Like a firewall, it takes no notice of a request without a User-Agent.
        if self.headers.get("User-Agent", "").startswith("Cordwood"):
            self.server.paths.append(self.path)
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_error(403)

    do_GET = do_PUT = do_DELETE = refuse  # noqa: N815


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path / "ca")


@pytest.fixture
def site(authority, host, name):
    """An HTTPS server that records the paths of its requests."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*authority.issue("site", host=name))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Refusal) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.paths, server.url = [], f"https://{host}:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.shutdown()


def run(command, variables):
    return subprocess.run(command, env=variables, text=True, timeout=120, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def replacing(path, file):
    """The prefix of a command that sees a file at a path of the system."""
    prefix = ["unshare", "--map-root-user", "--mount", "sh", "-c",
              f'mount --bind "$0" {path} && exec "$@"', file]
    if run([*prefix, "true"], None).returncode:
        pytest.skip(f"needs a mount namespace to replace {path}")
    return prefix


@CASES
def test_an_issuer_is_verified_by_name(binary, authority, site, tmp_path, is_accepted):
    ports = ("listen.grpc.address", "listen.kafka.address", "gossip.bind")
    settings = dict.fromkeys(ports, "127.0.0.1:0") | {
        "data_dir": tmp_path, "auth.issuers.corp.url": site.url,
        "auth.issuers.corp.audiences": "cordwood", "auth.issuers.corp.ca": authority.certificate}
    output = run([binary, "config", "check"], environment(settings)).stdout
    assert bool(site.paths) == is_accepted, output
    assert ("is for another host" in output) != is_accepted


@CASES
def test_a_bucket_is_verified_by_name(binary, authority, site, tmp_path, is_accepted):
    keys = tmp_path / "keys"
    keys.touch(0o600)
    keys.write_text("[default]\naws_access_key_id = id\naws_secret_access_key = secret\n")
    settings = {"data_dir": tmp_path, "remote.bucket": "logs", "remote.endpoint": site.url,
                "remote.ca": authority.certificate, "remote.credentials_file": keys}
    output = run([binary, "remote", "check"], environment(settings)).stdout
    assert bool(site.paths) == is_accepted, output
    assert ("not valid for this address" in output) != is_accepted


@CASES
def test_another_registry_is_verified_by_name(binary, make_server, authority, site, is_accepted):
    command = [binary, "schema", "import", site.url, "--source-ca", authority.certificate]
    output = run(command, make_server().client_environment()).stdout
    assert bool(site.paths) == is_accepted, output
    assert ("not valid for this address" in output) != is_accepted


@pytest.mark.parametrize(("host", "name", "is_accepted"), [
    ("logs.s3.localhost", "*.s3.localhost", True),
    ("old.logs.s3.localhost", "*.s3.localhost", False),
    ("s3.localhost", "*.s3.localhost", False),
])
def test_a_wildcard_stands_for_one_label(
        binary, make_server, authority, site, tmp_path, host, is_accepted):
    hosts = tmp_path / "hosts"
    hosts.write_text(f"127.0.0.1 {host}\n")
    command = [*replacing("/etc/hosts", hosts), binary, "schema", "import", site.url,
               "--source-ca", authority.certificate]
    output = run(command, make_server().client_environment()).stdout
    assert bool(site.paths) == is_accepted, output
    assert ("not valid for this address" in output) != is_accepted


@CASES
def test_only_a_clients_own_ca_may_certify_the_address(
        binary, make_server, authority, host, name, is_accepted):
    trusting = replacing(SYSTEM_CAS, authority.certificate)
    certificate, key = authority.issue("server", host=name)
    server = make_server({"tls.cert": certificate, "tls.key": key})
    command = [binary, "topic", "list", "--server",
               "https://" + server.address.replace("127.0.0.1", host)]
    result = run(trusting + command, server.client_environment())
    assert (result.returncode == 0) == is_accepted, result.stdout
    assert ("not valid for this address" in result.stdout) != is_accepted
    own = run([*command, "--tls-ca", authority.certificate], server.client_environment())
    assert own.returncode == 0, own.stdout
