# SPDX-License-Identifier: Apache-2.0
"""The rendered chart and the Compose file each run as three processes, without a control plane."""

import contextlib
import json
import os
import re
import ssl

import pytest

from chart import (DOMAIN, HEADLESS, INSECURE, ISSUER, LOAD_BALANCER, ROOT, by_name, gossip_secret,
                   output, render)
from checker import read_all
from containers import Container
from load import SECONDS
from pods import INDEX, Pod, get
from release import brokers, until
from services import Forwarder


@pytest.fixture
def closing(site):
    with contextlib.ExitStack() as stack:
        yield stack.callback


def start_pod(site, spec, index, secrets=(), labels=None):
    """Starts a pod as the StatefulSet controller would define it."""
    claim = spec["volumeClaimTemplates"][0]
    claim = claim | {"metadata": claim["metadata"] | {"uid": str(index)}}
    name, template = claim["metadata"]["name"], spec["template"]["spec"]
    volume = {"name": name, "persistentVolumeClaim": {"claimName": name}}
    return Pod(site, {
        "metadata": {"name": f"cordwood-{index}", "uid": os.urandom(4).hex(),
                     "labels": {INDEX: str(index), **(labels or {})}},
        "spec": template | {"volumes": [*template.get("volumes", []), volume]},
    }, index + 1, by_name([claim, *secrets]))


def publish(site, pods):
    records = [(name, pod.address) for pod in pods
               for name in (HEADLESS, f"{pod.name}.{HEADLESS}", f"{pod.name}.{DOMAIN}")]
    site.names.publish(records)
    site.client_names.publish(records)


def test_three_pods_with_tls_serve_clients_inside_and_outside(site, issuer, closing):
    spec = render(ISSUER | LOAD_BALANCER)["StatefulSet", "cordwood"]["spec"]
    secrets = [issuer.issue(), gossip_secret()]

    def start(index):
        pod = start_pod(site, spec, index, secrets, {"topology.kubernetes.io/zone": f"z{index}"})
        closing(pod.close)
        return pod

    pods = [start(index) for index in range(3)]
    until(lambda: all(get(pod.url("livenessProbe"))[0] == 200 for pod in pods), "live pods")
    assert {get(pod.url("readinessProbe"))[0] for pod in pods} == {503}
    publish(site, pods)
    until(lambda: all(pod.is_ready for pod in pods), "ready pods")
    until(lambda: "3 servers" in pods[0].cordwood("cluster", "status"), "a healthy cluster")
    pods[0].cordwood("produce", "greetings", "--timeout", f"{SECONDS}s", text="hello\n")
    servers = json.loads(pods[1].cordwood("cluster", "servers", "-o", "json"))
    assert {server["rack"] for server in servers} == {"z0", "z1", "z2"}

    pods[0].terminate(SECONDS)
    pods[0].thread.join()
    assert pods[0].exit_statuses == [0]
    pods[0] = start(0)
    until(lambda: pods[0].is_ready, "the restarted pod")
    assert until(lambda: pods[0].cordwood("consume", "greetings"), "the record") == "hello\n"
    for suffix in (f"{HEADLESS}:9092", f"{DOMAIN}:9094"):
        check_listener([f"{pod.name}.{suffix}" for pod in pods])
    verified = ssl.create_default_context(cafile=issuer.ca)
    assert get(f"https://cordwood-1.{HEADLESS}:8480/metrics", context=verified)[0] == 200
    assert get(f"https://{pods[1].address}:8480/metrics")[0] == 200
    assert not any(pod.exit_statuses for pod in pods)


def test_a_single_insecure_pod_needs_no_secret(site, closing):
    values = INSECURE | {"replicas": 1, "founders": 1, "schemaRegistry": True}
    rendered = render(values)
    pod = start_pod(site, rendered["StatefulSet", "cordwood"]["spec"], 0)
    closing(pod.close)
    publish(site, [pod])
    until(lambda: pod.is_ready, "a ready pod")
    assert get(f"http://cordwood-0.{HEADLESS}:8480/metrics")[0] == 200
    assert get(f"http://cordwood-0.{HEADLESS}:8081/subjects")[0] == 200
    assert get(f"http://cordwood-0.{DOMAIN}:8081/subjects")[0] == 421
    assert 8081 in [port["port"] for port in rendered["Service", "cordwood"]["spec"]["ports"]]


def check_listener(addresses):
    until(lambda: brokers(addresses[0]) == set(addresses), f"the brokers {addresses}")
    assert read_all(addresses[0], "greetings", 1) == {0: [(0, b"hello")]}


def image_command(instruction):
    text = (ROOT / "Deploy/Containerfile").read_text()
    return json.loads(re.search(rf"^{instruction} [^[]*(\[.*\])$", text, re.M)[1])


def start_service(site, name, service, host, closing):
    volumes = {one["target"]: site.volume(one["source"], "20Gi") for one in service["volumes"]}
    for path in volumes.values():
        os.chown(path, 8400, 8400)
    settings = site.directory / f"{name}.yaml"
    settings.write_text((ROOT / "Deploy/container.yaml").read_text())
    container = Container(site, name, host, (8400, 8400), service["environment"],
                          {"/etc/cordwood/cordwood.yaml": settings}, volumes)
    container.start(*image_command("ENTRYPOINT"), *image_command("CMD"))
    closing(container.kill)
    for port in service["ports"]:
        assert port["host_ip"] == "127.0.0.1"
        closing(Forwarder((port["host_ip"], int(port["published"])),
                          [(site.network.address(host), port["target"])]).close)
    return container


def test_compose_serves_the_host_and_other_containers(site, closing):
    services = json.loads(output("docker-compose", "-f", ROOT / "Deploy/compose.yaml", "config",
                                 "--format", "json"))["services"]
    containers = [start_service(site, name, service, host, closing)
                  for host, (name, service) in enumerate(services.items(), 1)]
    records = [(name, site.network.address(host)) for host, name in enumerate(services, 1)]
    site.names.publish(records)
    until(lambda: [one.cordwood(*image_command("HEALTHCHECK")[1:]) for one in containers],
          "healthy containers")

    output("kcat", "-b", "127.0.0.1:9092", "-P", "-t", "greetings",
           "-X", "enable.idempotence=true", text="hello\n")
    check_listener([f"127.0.0.1:{port}" for port in (9092, 9102, 9112)])
    assert get("http://localhost:8490/metrics")[0] == 200
    site.client_names.publish(records)
    check_listener([f"{name}:9092" for name in services])
    assert {get(f"http://{name}:8480/metrics")[0] for name in services} == {200}
    for container in containers:
        container.process.terminate()
    assert [container.process.wait(SECONDS) for container in containers] == [0, 0, 0]
