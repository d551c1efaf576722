# SPDX-License-Identifier: Apache-2.0
"""The certificates of `cordwood cert`, judged by OpenSSL."""

import json
import socket
import ssl
import subprocess
import threading

import pytest


@pytest.fixture(scope="module")
def cert(binary, tmp_path_factory):
    folder = tmp_path_factory.mktemp("certs")

    def run(*arguments, status=0):
        result = subprocess.run(
            [binary, "cert", *arguments], cwd=folder, capture_output=True, text=True, timeout=60)
        assert result.returncode == status, result.stderr
        return result

    run.folder = folder / "certs"
    run("ca")
    run("server", "db1.example.org")
    run("client", "orders")
    return run


@pytest.fixture
def tls_server(cert):
    """A server with the certificate, which wants one of its clients."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(cert.folder / "server.pem", cert.folder / "server-key.pem")
    context.load_verify_locations(cert.folder / "ca.pem")
    context.verify_mode = ssl.CERT_REQUIRED
    with socket.create_server(("127.0.0.1", 0)) as listener:
        def serve():
            while True:
                try:
                    connection, _ = listener.accept()
                except OSError:
                    return
                with connection:
                    try:
                        with context.wrap_socket(connection, server_side=True) as secure:
                            subject = dict(part[0] for part in secure.getpeercert()["subject"])
                            secure.sendall(subject["commonName"].encode())
                    except OSError:
                        pass

        thread = threading.Thread(target=serve)
        thread.start()
        yield listener.getsockname()[1]
        listener.shutdown(socket.SHUT_RDWR)
        thread.join()


def greet(cert, port, host, certificate):
    context = ssl.create_default_context(cafile=cert.folder / "ca.pem")
    context.load_cert_chain(
        cert.folder / f"{certificate}.pem", cert.folder / f"{certificate}-key.pem")
    with socket.create_connection(("127.0.0.1", port)) as connection:
        with context.wrap_socket(connection, server_hostname=host) as secure:
            return secure.recv(100).decode()


def test_openssl_accepts_them_for_their_purposes_only(cert):
    def verify(name, purpose):
        return subprocess.run(
            ["openssl", "verify", "-x509_strict", "-CAfile", "ca.pem", "-purpose", purpose,
             f"{name}.pem"], cwd=cert.folder, capture_output=True).returncode == 0

    assert verify("server", "sslserver") and verify("server", "sslclient")
    assert verify("orders-client", "sslclient") and not verify("orders-client", "sslserver")


def test_servers_and_clients_know_each_other(cert, tls_server):
    assert greet(cert, tls_server, "db1.example.org", "orders-client") == "orders"
    assert greet(cert, tls_server, "127.0.0.1", "server") == "cordwood-server"
    with pytest.raises(ssl.SSLCertVerificationError):
        greet(cert, tls_server, "db2.example.org", "orders-client")


def test_check_says_what_clients_would_refuse(cert, tls_server):
    good = cert("check", f"localhost:{tls_server}", "--ca", "certs/ca.pem")
    assert good.stdout.startswith("good: cordwood-server, issued by Cordwood CA")
    result = cert("check", f"127.0.0.1:{tls_server}", "-o", "json", status=1)
    refusal = json.loads(result.stdout)
    assert [problem["aspect"] for problem in refusal["problems"]] == ["chain"]
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        thread = threading.Thread(target=lambda: listener.accept()[0].close())
        thread.start()
        result = cert("check", f"127.0.0.1:{port}", status=1)
        thread.join()
    assert "does not accept TLS" in result.stderr


def test_keys_are_private_and_nothing_is_overwritten(cert):
    assert (cert.folder / "ca-key.pem").stat().st_mode & 0o777 == 0o600
    before = (cert.folder / "ca-key.pem").read_bytes()
    assert "--replace" in cert("ca", status=2).stderr
    assert (cert.folder / "ca-key.pem").read_bytes() == before
    rows = json.loads(cert("show", "certs/ca.pem", "certs/server.pem", "-o", "json").stdout)
    assert [row["for"] for row in rows] == ["ca", "server client"]


def test_commands_work_inside_the_folder_and_save_keeps_a_certificate(binary, cert, tmp_path):
    def run(*arguments):
        return subprocess.run(
            [binary, "cert", "client", *arguments], cwd=cert.folder, capture_output=True,
            text=True, timeout=60, env={"XDG_CONFIG_HOME": str(tmp_path)})

    file = cert.folder / "orders-client.pem"
    before = file.read_bytes()
    assert "already exists" in run("orders", "--save", "--days", "7").stderr
    assert run("orders", "--save").returncode == 0
    assert str(file) in (tmp_path / "cordwood/client.yaml").read_text()
    assert file.read_bytes() == before
    assert run("billing").returncode == 0
    assert (cert.folder / "billing-client.pem").exists() and not (cert.folder / "certs").exists()


def test_a_new_authority_does_not_replace_one_in_the_current_directory(binary, tmp_path):
    def create(*arguments):
        subprocess.run([binary, "cert", "ca", *arguments], cwd=tmp_path, check=True, timeout=60)

    create("--dir", ".")
    before = (tmp_path / "ca-key.pem").read_bytes()
    create("--replace")
    assert (tmp_path / "ca-key.pem").read_bytes() == before
    assert (tmp_path / "certs/ca-key.pem").exists()
