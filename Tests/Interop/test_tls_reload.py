# SPDX-License-Identifier: Apache-2.0
"""A reload keeps usable TLS files in place of unusable ones."""

import json
import signal
import ssl
import subprocess

import pytest

from chains import EXPIRED, FUTURE, SECONDS, connect, context_of, root
from cluster import new_addresses
from server import Server, environment, eventually

ACCEPTED, REFUSED = "use the new TLS files", "the previous certificate"
CLIENT_ONLY = {"extendedKeyUsage": "clientAuth"}
NAME = "/CN=server"


def spiffe(node):
    return {"subjectAltName": f"DNS:localhost,URI:spiffe://test/server/{node}"}


class Reloading(Server):
    """A server whose TLS files the test replaces."""

    def __init__(self, binary, folder, top, first, settings):
        super().__init__(binary, folder, settings | {
            f"tls.{name}": folder / f"{name}.pem" for name in ("cert", "key", "ca")})
        self.top, self.first, self.client = top, first, top.leaf("/CN=app")
        self.write(first)

    def write(self, leaf, trusted=None):
        for name, file in (("cert", leaf.chain), ("key", leaf.key),
                           ("ca", (trusted or self.top).file)):
            self.settings[f"tls.{name}"].write_bytes(file.read_bytes())

    def reload(self, leaf, trusted=None):
        """Replaces the files, and returns the log line with the server's decision."""
        # The server also polls the files, and must not see a mixture of old and new ones.
        self.process.send_signal(signal.SIGSTOP)
        start = len(self.log())
        self.write(leaf, trusted)
        self.process.send_signal(signal.SIGCONT)
        self.process.send_signal(signal.SIGHUP)
        return json.loads(eventually(lambda: next(
            (line for line in self.log()[start:].split("\n")[:-1]
             if ACCEPTED in line or REFUSED in line), None), what="a decision on the files"))

    def serves(self, leaf, client=None):
        """Whether the client ports accept a client, and present this certificate."""
        context = context_of(client or self.client, ssl.TLSVersion.TLSv1_2)
        for address in (self.address, self.kafka, self.admin):
            with connect(address, context) as connection:
                if connection.getpeercert(True) != ssl.PEM_cert_to_DER_cert(leaf.file.read_text()):
                    return False
        return True

    def expect_refusal(self, reason, leaf, trusted=None):
        good = self.renew()
        line = self.reload(leaf, trusted)
        assert REFUSED in line["msg"] and reason in line["error"], line
        assert self.serves(good)

    def renew(self):
        good = self.top.leaf(NAME, spiffe("one"))
        assert ACCEPTED in self.reload(good)["msg"]
        return good


@pytest.fixture(scope="module")
def top(tmp_path_factory):
    return root(tmp_path_factory.mktemp("chains"))


def serve(binary, folder, top, settings, first=None):
    server = Reloading(binary, folder, top, first or top.leaf(NAME, spiffe("one")), settings)
    try:
        yield server.start()
    finally:
        server.kill()


# The log suppresses repeated messages, so the tests do not share servers.
@pytest.fixture
def standalone(binary, tmp_path, top):
    yield from serve(binary, tmp_path, top, {"listen.kafka.advertise": "localhost:9092"})


@pytest.fixture
def clustered(binary, tmp_path, top):
    yield from serve(binary, tmp_path, top, new_addresses() | {"node.id": "one"})


@pytest.fixture
def expired(binary, tmp_path, top):
    yield from serve(binary, tmp_path, top, {}, top.leaf(NAME, days=EXPIRED))


@pytest.mark.parametrize("kind", ["standalone", "clustered"])
@pytest.mark.parametrize(("reason", "issuer", "extensions", "options"), [
    ("has expired", None, {}, {"days": EXPIRED}),
    ("is not valid yet", None, {}, {"days": FUTURE}),
    ("is not valid for server authentication", None, CLIENT_ONLY, {}),
    ("which has expired", {"days": EXPIRED}, {}, {}),
    ("which is not valid for server authentication", {"extensions": CLIENT_ONLY}, {}, {}),
    ("unhandled critical extension", None, {"1.3.6.1.4.1.32473.1": "critical,ASN1:NULL"}, {}),
    ("digitalSignature", None, {"keyUsage": "keyAgreement"}, {}),
    ("digitalSignature", None, {"keyUsage": "keyEncipherment"}, {"key": "RSA"}),
    ("fewer than 2048 bits", None, {}, {"key": "RSA:1024"}),
    ("unsupported key type", None, {}, {"key": "P-224"})])
def test_an_unusable_certificate(request, top, kind, reason, issuer, extensions, options):
    signer = top.authority("intermediate", **issuer) if issuer else top
    leaf = signer.leaf(NAME, spiffe("one") | extensions, **options)
    request.getfixturevalue(kind).expect_refusal(reason, leaf)


def test_a_certificate_for_other_hosts(standalone, top):
    leaf = top.leaf(NAME, {"subjectAltName": "DNS:example.com"})
    standalone.expect_refusal("advertised host localhost", leaf)


def test_authorities_that_cannot_verify_any_client(standalone, top):
    for trusted in (root(top.folder, days=EXPIRED), top.leaf("/CN=app")):
        standalone.expect_refusal("no CA certificate", top.leaf(NAME), trusted)


def test_a_refused_key(binary, standalone, top):
    stolen = top.leaf(NAME)
    subprocess.run(
        [binary, "cert", "refuse", stolen.file, "--server", f"unix:{standalone.data}/admin/socket"],
        check=True, timeout=SECONDS, env=environment({}))
    standalone.expect_refusal("key that the cluster refuses", top.leaf(NAME, key=stolen.key))


def test_a_certificate_that_the_other_servers_would_refuse(clustered, top):
    other = root(top.folder, "other")
    clustered.expect_refusal("not signed by a CA", other.leaf(NAME, spiffe("one")))
    clustered.expect_refusal("not signed by a CA", top.leaf(NAME, spiffe("one")), other)
    clustered.expect_refusal("identifies server two", top.leaf(NAME, spiffe("two")))
    clustered.expect_refusal("not in tls.servers", top.leaf("/CN=web"))
    clustered.expect_refusal("does not have exactly one name", top.leaf("/O=Example"))


def test_a_standalone_server_may_use_another_authority_than_its_clients(standalone, top):
    leaf = root(top.folder, "public").authority("intermediate").leaf("/CN=renamed")
    assert ACCEPTED in standalone.reload(leaf)["msg"]
    assert standalone.serves(leaf)


def test_an_expired_certificate_does_not_block_other_changes(expired, top):
    other = root(top.folder, "other")
    assert ACCEPTED in expired.reload(expired.first, other)["msg"]
    assert expired.serves(expired.first, other.leaf("/CN=app"))
    assert expired.serves(expired.renew())
