# SPDX-License-Identifier: Apache-2.0
"""Authentication on every port: port x credentials x mode of the rules x standalone or cluster."""

import concurrent.futures
import fcntl
import json
import signal
import socket
import struct
import subprocess

import grpc
import pytest

from clients import SECONDS, status_of, topics
from logins import ALICE, NOTHING, PASSWORD, SASL, Proof, Site, receive, send, string
from server import environment, eventually, refusal_of
from token_issuer import TokenIssuer

OK, REFUSED, DENIED = "ok", "not authenticated", "not authorized"
WRONG, CAROL = Proof("alice", "wrong"), Proof(certificate="carol")
# A user and a certificate without rights.
BOB, DAVE = Proof("bob"), Proof(certificate="dave")
REQUIRED = {**SASL, "auth.required": "true"}
SETUPS = {
    "sasl": (SASL, False),
    "required-plaintext": (REQUIRED, False),
    "required-tls": ({**REQUIRED, "tls.client_auth": "none"}, True),
    "mutual-tls": ({}, True),
}
# The outcome of each proof on the gRPC, Kafka and admin ports, where the rules allow everything.
OUTCOMES = {
    "sasl": {NOTHING: (OK, REFUSED, REFUSED)},
    "required-plaintext": {NOTHING: (REFUSED,) * 3},
    "required-tls": {NOTHING: (REFUSED,) * 3, CAROL: (REFUSED,) * 3},
    "mutual-tls": {NOTHING: (REFUSED,) * 3, CAROL: (OK,) * 3, DAVE: (OK,) * 3,
                   ALICE: (REFUSED, REFUSED, OK), BOB: (REFUSED, REFUSED, OK)},
}
WITH_SASL = {ALICE: (OK,) * 3, BOB: (OK,) * 3}
WEAK = "a client port accepts unauthenticated clients"


def over_grpc(site, server, proof, **options):
    try:
        messages = list(site.consume(server, proof, **options))
    except grpc.RpcError as error:
        if error.code() == grpc.StatusCode.UNAVAILABLE and "CW-" not in error.details():
            return REFUSED  # By the TLS handshake.
        return {grpc.StatusCode.UNAUTHENTICATED: REFUSED,
                grpc.StatusCode.PERMISSION_DENIED: DENIED}.get(error.code(), error)
    assert messages[0].records[0].value == b"one"
    return OK


def over_kafka(site, server, proof):
    try:
        with site.kafka(server, proof) as connection:
            send(connection, 3, 0, struct.pack(">i", 1) + string("orders"))
            metadata = receive(connection)
    except OSError:
        return REFUSED
    name = metadata.index(string("orders"))
    return {0: OK, 29: DENIED}[struct.unpack(">h", metadata[name - 2:name])[0]]


def over_http(site, server, proof):
    status, body = site.get(server, "/api/v1/topics/orders/records", proof)
    assert status != 200 or json.loads(body)["records"][0]["value"] == "b25l"
    return {200: OK, 401: REFUSED, 403: DENIED}.get(status, body)


PORTS = {"grpc": over_grpc, "kafka": over_kafka, "http": over_http}


@pytest.fixture(scope="module", ids=lambda both: f"{both[0]}-{both[1]}",
                params=[(name, count) for name in SETUPS for count in (1, 3)])
def site(request, binary, tmp_path_factory):
    name, count = request.param
    settings, tls = SETUPS[name]
    if settings.items() >= SASL.items():
        settings = settings | {"kafka.sasl.mechanisms": "PLAIN, OAUTHBEARER"}
    directory = tmp_path_factory.mktemp("site")
    with TokenIssuer() as issuer, Site(
            binary, directory, settings | issuer.settings(), count, tls) as site:
        site.name = name
        # Each token has the outcomes of a password.
        site.tokens = {ALICE: issuer.token(groups=["readers"]), BOB: issuer.token("alice"),
                       WRONG: issuer.token(groups=["readers"], aud="other")}
        for principal in ("alice", "carol", "Group:corp/readers"):
            site.run("acl", "allow", principal, "read", "--topic", "orders")
        site.add_user("bob")
        wait_until_ready(site)
        yield site


def wait_until_ready(site):
    """A server of a cluster is not ready until its replicas have caught up after its start."""
    site.wait_for_all(lambda server: site.get(server, "/readyz")[0] == 200)


def expected_outcomes(site, mode):
    expected = {**WITH_SASL, WRONG: (REFUSED,) * 3, **OUTCOMES[site.name]}
    if mode == "enforce":
        for proof in {NOTHING, BOB, DAVE} & set(expected):
            expected[proof] = tuple(DENIED if one == OK else one for one in expected[proof])
    return expected | {Proof(token=token): expected[like] for like, token in site.tokens.items()}


def outcomes(site, server, proofs):
    return {proof: tuple(over(site, server, proof) for over in PORTS.values()) for proof in proofs}


@pytest.mark.parametrize("mode", ["off", "watch", "enforce"])
def test_the_matrix(site, mode):
    """In a cluster, two of the three servers forward the request to the leader."""
    site.set_mode(mode)
    expected = expected_outcomes(site, mode)
    for server in site.servers:
        assert outcomes(site, server, expected) == expected, server.address
        is_open = mode != "enforce" and not site.name.startswith("required")
        anonymous = {"/livez": 200, "/readyz": 200, "/": 200, "/metrics": 200 if is_open else 401,
                     "/readyz?verbose": 401, "/api/v1/whoami": 401, "/api/v1/openapi.json": 401,
                     "/api/v1/topics/orders/tail": 401}
        assert {path: site.request(server, path)[1].status for path in anonymous} == anonymous
        assert site.get(server, "/api/v1/topics/orders", method="DELETE")[0] == 401
        server.close_channels()


def test_logins_and_rules_outlast_a_crash(site):
    site.set_mode("enforce")
    site.first.kill()
    site.first.start()
    wait_until_ready(site)
    site.run("cluster", "status", "--wait")
    expected = expected_outcomes(site, "enforce")
    assert outcomes(site, site.first, expected) == expected
    site.first.close_channels()


def test_the_local_socket_keeps_its_rights_at_every_server(site):
    site.set_mode("enforce")
    for server in site.servers:
        assert site.run("consume", "orders", at=server) == "one\n"


@pytest.mark.parametrize("site", [("required-plaintext", 3)], indirect=True, ids=["cluster"])
def test_the_command_line_writes_with_a_password_at_every_server(site, binary):
    site.set_mode("enforce")
    site.run("topic", "create", "written")
    site.run("acl", "allow", "alice", "read,write", "--topic", "written")
    site.wait_for_all(lambda server: site.get(server, "/api/v1/topics/written", ALICE)[0] == 200)
    for server in site.servers:
        subprocess.run(
            [binary, "produce", "written", "--server", server.address], input=b"x\n", check=True,
            timeout=SECONDS, env=environment({"client.user": "alice", "client.password": PASSWORD}))
    assert site.run("consume", "written") == "x\n" * len(site.servers)


def test_a_client_cannot_name_its_caller(site):
    site.set_mode("enforce")
    proof = DAVE if site.name == "mutual-tls" else BOB
    local = (("cordwood-caller-bin", b"\x04\x05localLocal"), ("cordwood-connection", "1"))
    for server in site.servers:
        assert over_grpc(site, server, proof, metadata=local) == DENIED
        tickets = [struct.pack(">I", issuer) + bytes(16) for issuer in (0, 1, 2, 3, 9)] + [b"x"]
        for ticket in tickets:
            forged = (*local, ("cordwood-ticket-bin", ticket))
            assert over_grpc(site, server, proof, metadata=forged) == REFUSED


def test_log_and_status_name_a_weaker_port(site):
    is_weak = site.name == "sasl"
    status = site.run("cluster", "status", "--wait")
    assert " ".join(status.split()).count("unauthenticated clients on its gRPC port") == (
        len(site.servers) if is_weak else 0), status
    assert all((WEAK in server.log()) == is_weak for server in site.servers)


@pytest.fixture(scope="module")
def required(binary, tmp_path_factory):
    settings = {**REQUIRED, "tls.client_auth": "none", "metrics.public": "true"}
    with Site(binary, tmp_path_factory.mktemp("required"), settings, tls=True) as site:
        yield site


def test_health_checks_and_public_metrics_stay_open(required):
    check = required.client(required.first).channel.unary_unary("/grpc.health.v1.Health/Check")
    assert check(b"", timeout=SECONDS) == b"\x08\x01"
    assert required.get(required.first, "/metrics")[0] == 200
    reflect = required.client(required.first).channel.stream_stream(
        "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo")
    assert status_of(lambda: reflect(iter([b"\x3a\x00"])))[0] == grpc.StatusCode.UNAUTHENTICATED


def test_each_call_of_a_connection_has_its_own_login(required):
    client = required.client(required.first)

    def outcome(proof):
        try:
            client.topics.ListTopics(
                topics.ListTopicsRequest(), metadata=proof.metadata, timeout=SECONDS)
        except grpc.RpcError as error:
            return error.code().name
        return OK

    proofs = [ALICE, NOTHING, Proof("alice", "guess"), ALICE] * 10
    with concurrent.futures.ThreadPoolExecutor(len(proofs)) as pool:
        outcomes = list(pool.map(outcome, proofs))
    assert outcomes == [OK, "UNAUTHENTICATED", "UNAUTHENTICATED", OK] * 10
    assert "alice" in required.run("clients")


def test_failed_logins_are_audited_on_every_port(required):
    server = required.first
    for name, over in PORTS.items():
        assert over(required, server, Proof(f"eve-{name}", "a secret")) == REFUSED
        reason = f"login of eve-{name} failed"
        eventually(lambda reason=reason: reason in required.run("clients", "--refused"))
        assert f'cordwood_login_failures_total{{protocol="{name}"}}'.encode() in required.get(
            server, "/metrics")[1]

    def audited():
        if required.get(server, "/api/v1/topics/__cordwood_audit/records", ALICE)[0] != 200:
            return False
        lines = map(json.loads, required.run("consume", "__cordwood_audit").splitlines())
        return {(line["request"], line["principal"], line["outcome"]) for line in lines} >= {
            (f"{name.title()}Login", f"eve-{name}", "refused") for name in PORTS}

    eventually(audited, what="the failed logins in the audit")
    assert "a secret" not in server.log()


def test_the_command_line_logs_in(required, binary, tmp_path):
    password, authority = tmp_path / "password", required.authority.certificate
    password.write_text(PASSWORD + "\n")
    (tmp_path / "cordwood").mkdir()
    (tmp_path / "cordwood/client.yaml").write_text(
        "auth:\n  user: alice\n  password_file: ../password\n")

    def run(*options, **variables):
        result = subprocess.run(
            [binary, "consume", "orders", "--server", required.first.address, "--tls-ca", authority,
             *options], capture_output=True, text=True, timeout=SECONDS,
            env=environment({}) | variables)
        assert PASSWORD not in result.stderr
        return result.stdout + result.stderr

    assert "authentication required" in run()
    assert run("--auth-user", "alice", "--auth-password-file", password) == "one\n"
    assert run(CORDWOOD_CLIENT_USER="alice", CORDWOOD_CLIENT_PASSWORD=PASSWORD) == "one\n"
    assert run("--auth-user", "alice", CORDWOOD_CLIENT_PASSWORD_FILE=str(password)) == "one\n"
    assert run(XDG_CONFIG_HOME=str(tmp_path)) == "one\n"
    assert "invalid user name or password" in run(
        XDG_CONFIG_HOME=str(tmp_path), CORDWOOD_CLIENT_PASSWORD="x")
    assert "no password specified" in run("--auth-user", "bob", XDG_CONFIG_HOME=str(tmp_path))
    assert "without a user" in run("--auth-password-file", password)
    assert "cannot read" in run("--auth-user", "alice", "--auth-password-file", tmp_path / "none")


def network_address():
    """An IPv4 address of this machine that is not the loopback's."""
    get_address = 0x8915  # SIOCGIFADDR
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        for _, name in socket.if_nameindex():
            try:
                answer = fcntl.ioctl(probe, get_address, struct.pack("256s", name.encode()))
            except OSError:
                continue
            if answer[20] != 127:
                return socket.inet_ntoa(answer[20:24])
    return pytest.skip("this machine has no address but the loopback's")


def test_optional_tls_takes_no_secret_in_plaintext_from_the_network(binary, tmp_path):
    address = f"{network_address()}:0"
    settings = {**REQUIRED, "tls.mode": "optional", "insecure_allow_plaintext": "true",
                "tls.client_auth": "none", "listen.admin.address": address,
                "listen.grpc.address": address}
    with TokenIssuer() as issuer, Site(
            binary, tmp_path, settings | issuer.settings(), tls=True) as site:
        server, token = site.first, Proof(token=issuer.token())
        assert site.get(server, "/api/v1/topics", token)[0] == 200
        assert site.get(server, "/api/v1/topics", token, plaintext=True)[0] == 403
        assert over_grpc(site, server, token, plaintext=True) == REFUSED
        assert site.get(server, "/api/v1/topics", ALICE)[0] == 200
        status, body = site.get(server, "/api/v1/topics", ALICE, plaintext=True)
        assert status == 403 and b"only over TLS" in body
        _, response = site.request(server, "/api/v1/topics", plaintext=True)
        assert response.status == 401 and "WWW-Authenticate" not in response.headers
        assert over_grpc(site, server, ALICE) == OK
        assert over_grpc(site, server, ALICE, plaintext=True) == REFUSED
        result = subprocess.run(
            [binary, "topic", "list", "--server", server.address], capture_output=True, text=True,
            timeout=SECONDS, env=environment({"client.user": "alice", "client.password": PASSWORD}))
        assert result.returncode != 0 and "refusing to send a password" in result.stderr


def test_required_authentication_refuses_an_open_kafka_port(binary, tmp_path):
    refusal = refusal_of(binary, {"data_dir": tmp_path, "auth.required": "true"})
    assert "the Kafka port must require authentication" in refusal


def test_the_admin_port_follows_a_reload(binary, tmp_path):
    file = tmp_path / "cordwood.yaml"
    file.write_text("log:\n  level: info\n")
    with Site(binary, tmp_path, {"config": file}) as site:
        server = site.first
        assert site.get(server, "/api/v1/topics")[0] == 200 and WEAK not in server.log()
        file.write_text("kafka:\n  sasl:\n    mechanisms: PLAIN\n")
        server.process.send_signal(signal.SIGHUP)
        eventually(lambda: WEAK in server.log(), what="the warning")
        assert site.get(server, "/api/v1/topics")[0] == 401
        assert site.get(server, "/api/v1/topics", ALICE)[0] == 200
