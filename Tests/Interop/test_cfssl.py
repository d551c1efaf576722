# SPDX-License-Identifier: Apache-2.0
"""Certificates made with cfssl as the guide says, for one server and for a cluster."""

import re
import shutil
import subprocess

import pytest

from clients import ROOT
from cluster import Cluster
from kafka_clients import CONFLUENT, KCAT, Record
from server import environment

SECONDS = 60


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """A folder in which the steps of the guide were taken."""
    if not shutil.which("cfssl"):
        pytest.skip("needs cfssl: apt-get install golang-cfssl")
    folder = tmp_path_factory.mktemp("cfssl")
    guide = (ROOT / "docs/guides/certificates.md").read_text()
    section = re.search(r"^## With cfssl\n(.*?)(?:^## |\Z)", guide, re.S | re.M).group(1)
    (folder / "cfssl").mkdir()
    for name, text in re.findall(r"`([\w-]+\.json)`:\n\n```json\n(.*?)```", section, re.S):
        (folder / "cfssl" / name).write_text(text)
    commands = "\n".join(re.findall(r"^    (.*)", section.split("```")[-1], re.M))
    subprocess.run(["bash", "-euo", "pipefail", "-c", commands], cwd=folder, check=True,
                   capture_output=True, timeout=SECONDS)
    return folder


def settings(folder):
    return {"tls.cert": folder / "server.pem", "tls.key": folder / "server-key.pem",
            "tls.ca": folder / "ca.pem"}


def librdkafka(folder):
    return {"security.protocol": "ssl", "ssl.ca.location": str(folder / "ca.pem"),
            "ssl.certificate.location": str(folder / "root-client.pem"),
            "ssl.key.location": str(folder / "root-client-key.pem")}


def test_clients_connect_with_certificates_of_cfssl(make_server, folder):
    server = make_server(settings(folder))
    KCAT.write(server, "orders", [Record(None, b"one")], **librdkafka(folder))
    read = subprocess.run(
        [server.binary, "consume", "orders", "--server", server.address, "--tls-ca", "ca.pem",
         "--tls-cert", "root-client.pem", "--tls-key", "root-client-key.pem"],
        cwd=folder, env=environment({}), capture_output=True, text=True, timeout=SECONDS)
    assert read.stdout == "one\n", read.stderr


def test_servers_with_one_certificate_of_cfssl_form_a_cluster(binary, tmp_path, folder):
    """The certificate is good for servers only, and each of them also connects to the others."""
    cluster = Cluster(binary, tmp_path)
    for server in cluster.servers.values():
        server.settings |= settings(folder)
    # The certificate names other addresses than those of these servers.
    cluster.client = {**librdkafka(folder), "ssl.endpoint.identification.algorithm": "none"}
    try:
        cluster.start()
        topic = cluster.create("orders")
        CONFLUENT.write(cluster, topic, [Record(None, b"one")], **cluster.client)
    finally:
        cluster.kill()
