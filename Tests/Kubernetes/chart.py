# SPDX-License-Identifier: Apache-2.0
"""Renders the chart, and creates the Secrets that it asks its user for."""

import base64
import json
import os
import pathlib
import subprocess

import yaml

import builds

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHART = ROOT / "Deploy/helm/cordwood"
BINARY = builds.program()
NAMESPACE = "cordwood"
HEADLESS = f"cordwood-headless.{NAMESPACE}.svc.cluster.local"
BOOTSTRAP = f"cordwood.{NAMESPACE}.svc.cluster.local"
DOMAIN = "log.example.org"
NODE_ADDRESSES = [f"198.51.100.{number}" for number in range(1, 6)]

INSECURE = {"insecure": True}
TLS = {"tls.existingSecret": "cordwood-tls", "gossip.existingSecret": "cordwood-gossip"}
ISSUER = {"tls.issuerRef.name": "own", "gossip.existingSecret": "cordwood-gossip"}
LOAD_BALANCER = {"external.enabled": True, "external.domain": DOMAIN}
NODE_PORT = {"external.enabled": True, "external.type": "NodePort"}


class Refused(Exception):
    """A command has failed."""


def output(*command, text="", **options):
    result = subprocess.run([str(word) for word in command], input=text, text=True,
                            capture_output=True, timeout=300, **options)
    if result.returncode != 0:
        raise Refused(f"exit status {result.returncode}: {result.stdout}{result.stderr}")
    return result.stdout


def helm(*arguments, values=None):
    flags = [f"--set-json={key}={json.dumps(value)}" for key, value in (values or {}).items()]
    return output("helm", "--namespace", NAMESPACE, *arguments, *flags)


def by_name(resources):
    return {(one["kind"], one["metadata"]["name"]): one for one in resources if one}


def render(values, release="cordwood"):
    return by_name(yaml.safe_load_all(helm("template", release, CHART, values=values)))


def pod_template(values):
    return render(values)["StatefulSet", "cordwood"]["spec"]["template"]


def secret(name, files):
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name},
            "data": {key: base64.b64encode(data).decode() for key, data in files.items()}}


def gossip_secret():
    return secret("cordwood-gossip", {"gossip.keys": base64.b64encode(os.urandom(32))})


class Issuer:
    """A CA with one client, which issues the certificate that the chart asks cert-manager for."""

    def __init__(self, directory):
        self.directory = directory
        self.ca = directory / "ca.pem"
        self._create("ca", "--name", directory.name)
        self._create("client", "orders")
        self.client = {
            "security.protocol": "ssl", "ssl.ca.location": str(self.ca),
            "ssl.certificate.location": str(directory / "orders-client.pem"),
            "ssl.key.location": str(directory / "orders-client-key.pem")}

    def issue(self):
        """Returns the Secret of a new server certificate."""
        values = ISSUER | LOAD_BALANCER | {"tls.ipAddresses": NODE_ADDRESSES}
        spec = render(values)["Certificate", "cordwood"]["spec"]
        self._create("server", *spec["dnsNames"], *spec["ipAddresses"],
                     "--name", spec["commonName"], "--replace")
        files = {"tls.crt": "server.pem", "tls.key": "server-key.pem", "ca.crt": "ca.pem"}
        return secret(spec["secretName"],
                      {key: (self.directory / name).read_bytes() for key, name in files.items()})

    def _create(self, *arguments):
        output(BINARY, "cert", *arguments, "--dir", self.directory, env={})
