# SPDX-License-Identifier: Apache-2.0
"""Clients keep their access through new certificates, failovers and full disks."""

import os
import shutil
import ssl

import pytest

from chart import (BINARY, DOMAIN, HEADLESS, LOAD_BALANCER, NODE_ADDRESSES, NODE_PORT, TLS, Issuer,
                   Refused, output)
from checker import read_all
from pods import get
from release import apply, brokers, kubectl, metadata, throughout, until


def bundle(*issuers):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "trust"},
            "data": {"ca.crt": "".join(issuer.ca.read_text() for issuer in issuers)}}


def accepts(address, properties):
    try:
        return output("kcat", "-b", address, "-L", *(f"-X{k}={v}" for k, v in properties.items()))
    except Refused:
        return None


def renew(pods, issuer):
    apply(issuer.issue())
    expected = ssl.PEM_cert_to_DER_cert((issuer.directory / "server.pem").read_text())
    until(lambda: all(
        ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate((pod.address, 8480))) == expected
        for pod in pods), "the new certificate")


def test_the_certificate_and_its_authority_rotate_under_load(release, tmp_path, configure_clients):
    # A running client cannot change its certificate, so the load has a CA that stays.
    old, new, clients = release.issuer, Issuer(tmp_path / "new"), Issuer(tmp_path / "clients")
    (tmp_path / "both.pem").write_text(bundle(old, new)["data"]["ca.crt"])
    trust = {"ssl.ca.location": str(tmp_path / "both.pem")}
    configure_clients(clients.client | trust)
    release.install({"tls.trustBundle.configMap": "trust"}, [bundle(old, clients)])
    pods = release.settle()

    def answers(issuer):
        return (accepts(f"{pod.name}.{HEADLESS}:9092", issuer.client | trust) for pod in pods)

    with release.load():
        renew(pods, old)
        apply(bundle(old, new, clients))
        until(lambda: all(answers(new)) and all(answers(old)), "trust in both authorities")
        renew(pods, new)
        apply(bundle(new, clients))
        until(lambda: not any(answers(old)), "the refusal of the old authority")
        assert not any(pod.exit_statuses for pod in pods)
        # Only new connections between servers use the new certificate.
        kubectl("delete", "pod", "cordwood-1", "--wait=false")
        release.successor(pods[1])
        release.settle()


@pytest.mark.parametrize("values, kafka, grpc, advertised", [
    (LOAD_BALANCER, f"cordwood.{DOMAIN}:9094", f"cordwood.{DOMAIN}:8400",
     {f"cordwood-{index}.{DOMAIN}:9094" for index in range(3)}),
    (NODE_PORT | {"external.authentication": "password"}, f"{NODE_ADDRESSES[4]}:30094",
     f"{NODE_ADDRESSES[4]}:30084", {f"{NODE_ADDRESSES[index]}:3010{index}" for index in range(3)}),
], ids=["load-balancer", "node-port"])
def test_an_outside_client_survives_a_failover(
        release, tmp_path, configure_clients, values, kafka, grpc, advertised):
    release.kubelet.services.is_client_outside = True
    release.kafka = kafka
    release.install(values)
    pods, client = release.settle(), release.issuer.client
    anonymous = {key: client[key] for key in ("security.protocol", "ssl.ca.location")}
    login = ["--tls-cert", client["ssl.certificate.location"],
             "--tls-key", client["ssl.key.location"]]
    if "external.authentication" in values:
        password = os.urandom(16).hex()
        (tmp_path / "password").write_text(password)
        pods[0].cordwood("user", "add", "orders", text=password)
        login = ["--auth-user", "orders", "--auth-password-file", tmp_path / "password"]
        configure_clients(anonymous | {
            "security.protocol": "sasl_ssl", "sasl.mechanism": "SCRAM-SHA-256",
            "sasl.username": "orders", "sasl.password": password})

    with release.load() as progress:
        assert brokers(kafka) == advertised
        leader = metadata(kafka).topics["load"].partitions[0].leader
        names = {server["number"]: server["name"] for server in release.ask("servers")}
        release.crash(release.kubelet.pods[names[leader]])
        progress()
        assert brokers(kafka) <= advertised
        release.revive()
        release.settle()

    consume = [BINARY, "consume", "load", "-f", "%p", "--server", grpc,
               "--tls-ca", release.issuer.ca]
    assert set(output(*consume, *login)) >= set("012")
    with pytest.raises(Refused, match="certificate|password"):
        output(*consume)
    assert not accepts(kafka, anonymous)


def test_a_trial_changes_to_tls_by_deleting_all_pods(release):
    release.values = {"insecure": True}
    release.install()
    pods = release.settle()
    pods[0].cordwood("produce", "kept", text="hello\n")
    release.upgrade(TLS | {"insecure": False})
    release.successor(pods[2])
    kubectl("delete", "pods", "-l", "app.kubernetes.io/instance=cordwood", "--wait=false")
    release.settle()
    assert read_all(release.kafka, "kept", 1) == {0: [(0, b"hello")]}


def test_consumers_bootstrap_while_all_disks_are_full(release):
    release.install({"storage.size": "400Mi"})
    pods = release.settle()
    pods[0].cordwood("produce", "kept", text="hello\n")
    ballast = [volume / "ballast" for pod in pods for volume in pod.volumes.values()]
    for path in ballast:
        output("fallocate", "--length", shutil.disk_usage(path.parent).free - (1 << 20), path)
    until(lambda: all("full" in get(f"https://{pod.address}:8480/readyz")[1] for pod in pods),
          "full disks")
    throughout(15, lambda: all(pod.is_ready for pod in pods), "ready pods")
    assert read_all(release.kafka, "kept", 1) == {0: [(0, b"hello")]}
    for path in ballast:
        path.unlink()
    until(lambda: [pods[0].cordwood("produce", "kept", text="again\n")], "room for records")
