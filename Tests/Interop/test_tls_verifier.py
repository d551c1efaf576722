# SPDX-License-Identifier: Apache-2.0
"""Every port verifies certificates as `openssl verify -purpose` does, alone and in a cluster."""

import dataclasses
import json
import ssl
import subprocess

import grpc
import pytest

from chains import EXPIRED, FUTURE, PSS, SECONDS, connect, context_of, root
from clients import Client, status_of, topics
from cluster import Cluster, new_addresses
from server import Server, environment, eventually, refusal_of

TLS_1_2, TLS_1_3 = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3
# ApiVersions, the HTTP/2 preface, and a probe: the server answers each without a login.
REQUESTS = {"kafka": bytes.fromhex("0000000a 0012 0000 00000001 ffff"),
            "address": b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
            "admin": b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n"}
SERVER_ONLY, CLIENT_ONLY = ({"extendedKeyUsage": usage} for usage in ("serverAuth", "clientAuth"))
NO_KEY_IDS = {"subjectKeyIdentifier": "none", "authorityKeyIdentifier": "none"}
UNKNOWN = "1.3.6.1.4.1.32473.1"


@dataclasses.dataclass
class Case:
    """The roles that openssl accepts, the reason for a refusal, and how to make the leaf."""

    roles: str
    reason: str = ""
    issuer: str = "root"
    extensions: dict = dataclasses.field(default_factory=dict)
    options: dict = dataclasses.field(default_factory=dict)


BOTH = "client server"
CASES = {
    "plain": Case(BOTH),
    "no-purposes": Case(BOTH, extensions={"extendedKeyUsage": None}),
    "server-only": Case("server", "not valid for", extensions=SERVER_ONLY),
    "client-only": Case("client", "not valid for", extensions=CLIENT_ONLY),
    "any-purpose": Case(
        "", "not valid for", extensions={"extendedKeyUsage": "anyExtendedKeyUsage"}),
    "critical-purposes": Case(
        BOTH, extensions={"extendedKeyUsage": "critical,serverAuth,clientAuth"}),
    "may-not-sign": Case("", "not valid for", extensions={"keyUsage": "critical,nonRepudiation"}),
    "unknown-critical": Case(
        "", "unhandled critical extension", extensions={UNKNOWN: "critical,ASN1:NULL"}),
    "uuid-extension": Case(
        BOTH, extensions={"2.25.329800735698586629295641978511506172918": "ASN1:NULL"}),
    "empty-subject": Case(BOTH),
    "expired": Case("", "certificate has expired", options={"days": EXPIRED}),
    "not-yet-valid": Case("", "is not valid yet", options={"days": FUTURE}),
    "rsa": Case(BOTH, options={"key": "RSA"}),
    "p-384": Case(BOTH, options={"key": "P-384"}),
    "p-521": Case(BOTH, issuer="p-521", options={"key": "P-521"}),
    "ed25519": Case(BOTH, issuer="ed25519", options={"key": "Ed25519"}),
    "rsa-pss": Case(BOTH, issuer="rsa-pss", options={"signing": PSS}),
    "stranger": Case("", "is not signed by a CA", "stranger"),
    "impostor": Case("", "is not signed by a CA", "impostor", NO_KEY_IDS),
    "intermediate": Case(BOTH, issuer="intermediate"),
    "server-only-intermediate": Case("server", "CN=servers, which is not valid for", "servers"),
    "client-only-intermediate": Case("client", "CN=clients, which is not valid for", "clients"),
    "trusted-server-only": Case("server", "CN=t-servers, which is not valid for", "t-servers"),
    "trusted-client-only": Case("client", "CN=t-clients, which is not valid for", "t-clients"),
    "trusted-without-root": Case(BOTH, issuer="orphan"),
    "expired-intermediate": Case("", "CN=old, which has expired", "old"),
    "expired-root": Case("", "CN=old-root, which has expired", "old-root"),
    "renewed-root": Case(BOTH, issuer="renewed"),
    "issued-by-a-leaf": Case("", "invalid CA certificate", "leaf"),
    "issued-by-a-trusted-leaf": Case("", "invalid CA certificate", "t-leaf"),
    "path-too-long": Case("", "path length", "too-deep"),
    "path-too-long-for-root": Case("", "path length", "below-flat"),
    "permitted-name": Case(BOTH, issuer="constrained"),
    "other-name": Case(
        "", "permitted subtree violation", "constrained", {"subjectAltName": "DNS:example.com"}),
    "excluded-name": Case("", "excluded subtree violation", "excluding"),
}


class Authorities(dict):
    """The issuers by name. The file `trusted` is tls.ca."""

    def __init__(self, folder):
        top, stranger = root(folder), root(folder, "stranger")
        flat = root(folder, "flat", {"basicConstraints": "critical,CA:TRUE,pathlen:0"})
        last = top.authority("last", {"basicConstraints": "critical,CA:TRUE,pathlen:0"})
        lapsed = root(folder, "renewed", days=EXPIRED)
        trusted = {
            "root": top, "flat": flat, "lapsed": lapsed,
            "renewed": root(folder, "renewed", key=lapsed.key),
            "old-root": root(folder, "old-root", days=EXPIRED),
            "twin-1": root(folder, "twin", NO_KEY_IDS), "twin-2": root(folder, "twin", NO_KEY_IDS),
            "p-521": root(folder, "p-521", key="P-521"),
            "ed25519": root(folder, "ed25519", key="Ed25519"),
            "rsa-pss": root(folder, "rsa-pss", key="RSA", signing=PSS),
            "t-servers": top.authority("t-servers", SERVER_ONLY),
            "t-clients": top.authority("t-clients", CLIENT_ONLY),
            "t-leaf": top.leaf("/CN=t-leaf"), "orphan": stranger.authority("orphan")}
        super().__init__(trusted | {
            "stranger": stranger, "impostor": root(folder, "root", NO_KEY_IDS),
            "intermediate": top.authority("intermediate"),
            "servers": top.authority("servers", SERVER_ONLY),
            "clients": top.authority("clients", CLIENT_ONLY),
            "old": top.authority("old", days=EXPIRED), "leaf": top.leaf("/CN=leaf"),
            "too-deep": last.authority("too-deep"), "below-flat": flat.authority("below-flat"),
            "constrained": top.authority(
                "constrained", {"nameConstraints": "critical,permitted;DNS:localhost"}),
            "excluding": top.authority(
                "excluding", {"nameConstraints": "critical,excluded;DNS:localhost"})})
        self.trusted = folder / "trusted.pem"
        self.trusted.write_text("".join(issuer.file.read_text() for issuer in trusted.values()))

    def issue(self, name, owner):
        """The leaf of a case; the owner `peer` is a server of the cluster."""
        case = CASES[name]
        if name == "empty-subject":
            names = f"critical,URI:spiffe://test/{owner},DNS:localhost,IP:127.0.0.1"
            return self[case.issuer].leaf("/", {"subjectAltName": names})
        return self[case.issuer].leaf(f"/CN={owner}", case.extensions, **case.options)

    def settings(self, certificate):
        return {"tls.cert": certificate.chain, "tls.key": certificate.key, "tls.ca": self.trusted,
                "tls.servers": "peer, spiffe://test/peer"}


@pytest.fixture(scope="module")
def authorities(tmp_path_factory):
    return Authorities(tmp_path_factory.mktemp("chains"))


def serve(binary, folder, settings):
    server = Server(binary, folder, settings).start()
    yield server
    assert server.is_running(), f"a test brought the server down:\n{server.log()}"
    server.kill()


@pytest.fixture(scope="module")
def standalone(binary, tmp_path_factory, authorities):
    settings = authorities.settings(authorities.issue("rsa", "peer"))
    yield from serve(binary, tmp_path_factory.mktemp("standalone"), settings)


@pytest.fixture(scope="module")
def clustered(binary, tmp_path_factory, authorities):
    settings = authorities.settings(authorities.issue("rsa", "peer")) | new_addresses()
    yield from serve(binary, tmp_path_factory.mktemp("clustered"), settings)


def is_served(server, port, context):
    # With TLS 1.3 the client learns of a refusal only after its handshake.
    try:
        with connect(getattr(server, port), context) as connection:
            connection.sendall(REQUESTS[port])
            return bool(connection.recv(1))
    except (ssl.SSLError, ConnectionError):
        return False


def completes_handshake(address, context):
    try:
        connect(address, context).close()
        return True
    except (ssl.SSLError, ConnectionError):
        return False


def cordwood(binary, *arguments):
    return subprocess.run([binary, *map(str, arguments)], capture_output=True, text=True,
                          timeout=SECONDS, env=environment({}))


@pytest.mark.parametrize("name", CASES)
def test_client_ports_agree_with_openssl(standalone, clustered, authorities, name):
    case, leaf = CASES[name], authorities.issue(name, "app")
    is_valid = leaf.is_valid("sslclient", authorities.trusted)
    assert is_valid == ("client" in case.roles)
    for server in (standalone, clustered):
        before = 0 if is_valid else refusals(server, case.reason)
        for port in REQUESTS:
            for version in (TLS_1_2, TLS_1_3):
                assert is_served(server, port, context_of(leaf, version)) == is_valid, (
                    server.directory.name, port, version)
        if not is_valid:
            expect_refusals(server, case.reason, before + 2 * len(REQUESTS))


@pytest.mark.parametrize("name", CASES)
def test_ports_for_servers_agree_with_openssl(clustered, authorities, name):
    case, leaf = CASES[name], authorities.issue(name, "peer")
    is_valid = leaf.is_valid("sslserver", authorities.trusted)
    assert is_valid == ("server" in case.roles)
    address = clustered.settings["listen.peers.address"]
    assert completes_handshake(address, context_of(leaf, TLS_1_2)) == is_valid
    # Servers forward requests to the gRPC port, and to no other client port.
    assert is_served(clustered, "address", context_of(leaf)) == bool(case.roles)
    assert is_served(clustered, "kafka", context_of(leaf)) == ("client" in case.roles)


def refusals(server, reason):
    """The number of connections that a server has refused for a reason."""
    rows = cordwood(server.binary, "clients", "--refused", "-o", "json",
                    "--server", f"unix:{server.data}/admin/socket").stdout
    return sum(row["count"] for row in json.loads(rows) if reason in row["reason"])


def expect_refusals(server, reason, count):
    eventually(lambda: refusals(server, reason) >= count, what=f"{count} times {reason!r}")


def test_only_a_verified_server_may_forward_requests(make_server, authorities):
    """A client certificate with the name and purposes of a server is still that of a client."""
    own = authorities.issue("plain", "peer")
    server = make_server(
        authorities.settings(own) | new_addresses() | {"auth.admins": "certificate:root"})
    # The proof "certificate", an empty address, and the principal.
    forwarded = [("cordwood-caller-bin", b"\x01\x00root")]

    def create(issuer):
        leaf = authorities[issuer].leaf("/CN=peer")
        credentials = grpc.ssl_channel_credentials(
            authorities["root"].file.read_bytes(), leaf.key.read_bytes(), leaf.chain.read_bytes())
        options = [("grpc.ssl_target_name_override", "localhost")]
        with grpc.secure_channel(server.address, credentials, options) as channel:
            request = topics.CreateTopicRequest(name=issuer, partition_count=1)
            Client(channel).topics.CreateTopic(request, timeout=SECONDS, metadata=forwarded)

    create("servers")
    assert status_of(lambda: create("clients"))[0] == grpc.StatusCode.PERMISSION_DENIED


def test_each_of_two_authorities_with_one_name_is_trusted(standalone, authorities):
    """OpenSSL tries only one of them if the certificates have no key identifiers."""
    for name in ("twin-1", "twin-2"):
        leaf = authorities[name].leaf("/CN=app", NO_KEY_IDS)
        assert is_served(standalone, "kafka", context_of(leaf))


@pytest.mark.parametrize(("key", "signing", "reason"), [
    ("RSA", ("-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:max"),
     "unsupported RSA-PSS parameters"),
    ("RSA", ("-md5",), "unsupported algorithm"), ("Ed448", (), "unsupported algorithm")])
def test_an_unsupported_signature_is_refused_as_such(standalone, authorities, key, signing, reason):
    leaf = authorities["root"].authority("odd", key=key).leaf("/CN=app", signing=signing)
    before = refusals(standalone, reason)
    assert not is_served(standalone, "kafka", context_of(leaf))
    expect_refusals(standalone, reason, before + 1)


@pytest.mark.parametrize("key", ["Ed448", "secp256k1", "P-224", "RSA-PSS"])
def test_an_unsupported_key_stops_the_start_with_its_type(binary, authorities, tmp_path, key):
    leaf = authorities["root"].leaf("/CN=peer", key=key)
    said = refusal_of(binary, authorities.settings(leaf) | {
        "data_dir": tmp_path, "listen.grpc.address": "127.0.0.1:0",
        "listen.kafka.address": "none", "gossip.bind": "none"})
    assert "CW-4004" in said and "unsupported key type" in said and key in said


def test_a_cluster_of_servers_with_unusual_certificates(binary, authorities, tmp_path):
    cluster = Cluster(binary, tmp_path, count=4)
    for server, name in zip(
            cluster.servers.values(), ("empty-subject", "rsa-pss", "ed25519", "p-521")):
        server.settings |= authorities.settings(authorities.issue(name, "peer"))
    client = authorities.issue("plain", "app")
    cluster.client = {
        "security.protocol": "ssl", "ssl.ca.location": str(authorities.trusted),
        "ssl.certificate.location": str(client.chain), "ssl.key.location": str(client.key),
        "ssl.endpoint.identification.algorithm": "none"}
    try:
        cluster.start().create("orders", 4)
    finally:
        cluster.kill()


@pytest.mark.parametrize(("name", "aspects"), [
    ("empty-subject", []), ("rsa-pss", []), ("ed25519", []), ("p-521", []),
    ("client-only-intermediate", ["purpose"]), ("expired-root", ["time"]),
    ("excluded-name", ["chain"])])
def test_commands_agree_with_the_server(binary, make_server, authorities, name, aspects):
    leaf = authorities.issue(name, "peer")
    server = make_server(authorities.settings(leaf))
    check = cordwood(
        binary, "cert", "check", server.address, "--ca", authorities.trusted, "-o", "json")
    assert [problem["aspect"] for problem in json.loads(check.stdout)["problems"]] == aspects
    assert cordwood(binary, "cert", "show", leaf.file).returncode == 0
    if aspects:
        return
    client = authorities.issue(name, "app")
    listing = ["topic", "list", "--server", server.address, "--tls-ca", authorities.trusted,
               "--tls-cert", client.chain, "--tls-key", client.key]
    assert cordwood(binary, *listing).returncode == 0
    refused = cordwood(
        binary, "cert", "refuse", client.file, "--server", f"unix:{server.data}/admin/socket")
    assert refused.returncode == 0, refused.stderr
    eventually(lambda: not is_served(server, "kafka", context_of(client)))


def test_the_command_says_that_its_certificate_has_expired(binary, standalone, authorities):
    client = authorities.issue("expired", "app")
    result = cordwood(
        binary, "topic", "list", "--server", standalone.address, "--tls-ca", authorities.trusted,
        "--tls-cert", client.chain, "--tls-key", client.key)
    assert "the client's certificate has expired" in result.stderr


def test_ciphers_without_forward_secrecy_need_a_setting(
        standalone, clustered, make_server, authorities):
    client, peer = authorities.issue("plain", "app"), authorities.issue("rsa", "peer")
    legacy = make_server(authorities.settings(peer) | new_addresses() | {"tls.ciphers": "legacy"})
    for server in (standalone, clustered, legacy):
        for port in REQUESTS:
            address = getattr(server, port)
            assert completes_handshake(address, context_of(client, TLS_1_2, "ALL:!ECDHE")) == (
                server is legacy)
    expect_refusals(standalone, "tls.ciphers", len(REQUESTS))
    peers = legacy.settings["listen.peers.address"]
    assert completes_handshake(peers, context_of(peer, TLS_1_2))
    assert not completes_handshake(peers, context_of(peer, TLS_1_2, "ALL:!ECDHE"))
