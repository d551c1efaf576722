# SPDX-License-Identifier: Apache-2.0
"""The chart's servers accept the tokens that a real API server issues for their audience."""

import contextlib
import time

import confluent_kafka
import pytest

from chart import BINARY, HEADLESS, NAMESPACE, TLS, Refused, gossip_secret, output, render
from control_plane import HOST, PORT, ControlPlane
from load import SECONDS
from release import until
from services import Forwarder
from test_rendered import start_pod

VALUES = TLS | {"serviceAccountTokens.enabled": True, "replicas": 1, "founders": 1}


@pytest.fixture
def api(site):
    with contextlib.closing(ControlPlane(site.directory / "control-plane")) as api:
        api.start("--authorization-mode=RBAC")
        for name in (NAMESPACE, "shop"):
            api.call("POST", "/api/v1/namespaces", {"metadata": {"name": name}})
        yield api


def request_token(api, namespace, *audiences):
    accounts = f"/api/v1/namespaces/{namespace}/serviceaccounts"
    until(lambda: api.call("GET", accounts)["items"], "the default service account")
    return api.call("POST", f"{accounts}/default/token", {"spec": {"audiences": audiences}})


@pytest.fixture
def pod(site, api, issuer):
    # Pods reach only the bridge, on which this process is host 0.
    service = site.network.address(0)
    authority = {
        "kind": "ConfigMap",
        "metadata": {"name": "kube-root-ca.crt"},
        "data": {"ca.crt": api.authority.certificate.read_text()},
    }
    resources = [issuer.issue(), gossip_secret(), authority, request_token(api, NAMESPACE)]
    spec = render(VALUES)["StatefulSet", "cordwood"]["spec"]
    with (
        contextlib.closing(Forwarder((service, 443), [("127.0.0.1", PORT)])),
        contextlib.closing(start_pod(site, spec, 0, resources)) as pod,
    ):
        names = [(HOST, service), (HEADLESS, pod.address), (f"{pod.name}.{HEADLESS}", pod.address)]
        site.names.publish(names)
        site.client_names.publish(names)
        until(lambda: pod.is_ready, "the pod")
        yield pod


def test_a_service_account_logs_in_but_not_with_its_token_for_the_api(api, pod, issuer, tmp_path):
    host, group = f"{pod.name}.{HEADLESS}", "Group:kubernetes/system:serviceaccounts:shop"
    pod.cordwood("topic", "create", "orders")
    pod.cordwood("acl", "allow", group, "read,write", "--topic", "orders")
    pod.cordwood("acl", "mode", "enforce")

    def run(request, *command):
        (tmp_path / "token").write_text(request["status"]["token"])
        options = ("--tls-ca", issuer.ca, "--auth-token-file", tmp_path / "token")
        return output(BINARY, *command, "--server", f"{host}:8400", *options)

    shop = request_token(api, "shop", "cordwood")
    producer = confluent_kafka.Producer(
        {
            "bootstrap.servers": f"{host}:9093",
            "security.protocol": "sasl_ssl",
            "ssl.ca.location": str(issuer.ca),
            "sasl.mechanism": "OAUTHBEARER",
            "oauth_cb": lambda _: (shop["status"]["token"], time.time() + 600),
        }
    )
    producer.produce("orders", b"one")
    assert producer.flush(SECONDS) == 0
    assert run(shop, "consume", "orders") == "one\n"
    assert "kubernetes/system:serviceaccount:shop:default" in run(shop, "login", "--check")
    with pytest.raises(Refused, match="has no .* access"):
        run(request_token(api, NAMESPACE, "cordwood"), "consume", "orders")
    with pytest.raises(Refused, match="invalid token"):
        run(request_token(api, "shop"), "consume", "orders")
    assert "audiences" in pod.cordwood("clients", "--refused")
