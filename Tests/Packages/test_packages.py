# SPDX-License-Identifier: Apache-2.0
"""Each package is installed on a clean system, serves kcat, keeps a record through a crash, and is
removed without a trace but the data."""

import json
import re
import shutil
import signal
import ssl
import subprocess
import tarfile

import pytest

from machine import ROOT, Container, eventually

SETTINGS = "etc/cordwood/cordwood.yaml"
DATA = "/var/lib/cordwood"


def produce(system):
    system.kcat("-P", "-t", "orders", data=b"created\n")


def consume(system):
    return system.kcat("-C", "-t", "orders", "-e", "-q")


def crash(machine):
    """Kills the service and waits until systemd has started it again."""
    machine.run("systemctl", "kill", "--signal=KILL", "cordwood")
    eventually(lambda: machine.run("systemctl", "show", "-P", "NRestarts", "cordwood") == "1\n",
               what="the restart")


def test_lintian_accepts_the_deb(packages):
    subprocess.run(["lintian", "--allow-root", "--info", "--fail-on", "error,warning",
                    packages["deb"]], check=True)


def test_the_deb_keeps_settings_and_records(packages, machine):
    before = machine.files()
    shutil.copy(packages["deb"], machine.root / "tmp/cordwood.deb")
    machine.run("dpkg", "--install", "/tmp/cordwood.deb")
    machine.run("systemd-analyze", "verify", "--man=no", "cordwood.service")
    produce(machine)
    crash(machine)
    assert consume(machine) == b"created\n"

    settings = (machine.root / SETTINGS).read_text() + "log.level: debug\n"
    (machine.root / SETTINGS).write_text(settings)
    machine.run("systemctl", "reload", "cordwood")
    eventually(lambda: "settings reloaded" in machine.run("journalctl", "-u", "cordwood"))
    # An upgrade to a newer package.
    machine.run("dpkg-deb", "--raw-extract", "/tmp/cordwood.deb", "/tmp/newer")
    machine.run("sed", "-i", "s/^Version: .*/&+1/", "/tmp/newer/DEBIAN/control")
    machine.run("dpkg-deb", "--build", "-Znone", "/tmp/newer", "/tmp/newer.deb")
    machine.run("dpkg", "--install", "/tmp/newer.deb")
    assert consume(machine) == b"created\n"

    machine.run("dpkg", "--remove", "cordwood")
    machine.run("pidof", "cordwood", status=1)
    assert (machine.root / SETTINGS).read_text() == settings
    machine.run("dpkg", "--purge", "cordwood")
    left = machine.files() - before
    assert DATA in left and all(path.startswith(DATA) for path in left)
    # The owner of the data.
    machine.run("id", "cordwood")


def test_a_deb_without_data_leaves_nothing(packages, machine):
    before = machine.files()
    machine.run("systemctl", "mask", "cordwood")
    shutil.copy(packages["deb"], machine.root / "tmp/cordwood.deb")
    machine.run("dpkg", "--install", "/tmp/cordwood.deb")
    machine.run("dpkg", "--purge", "cordwood")
    machine.run("systemctl", "unmask", "cordwood")
    assert machine.files() == before
    machine.run("id", "cordwood", status=1)


def test_the_tar_is_installed_as_the_page_says(packages, machine):
    shutil.copy(packages["tar"], machine.root / "tmp")
    page = (ROOT / "docs/operating/install.md").read_text()
    section = page.split("## Tar archive")[1].split("\n## ")[0]
    machine.run("sh", "-exc", "cd /tmp\n" + "\n".join(re.findall(r"^    (.*)$", section, re.MULTILINE)))
    produce(machine)
    crash(machine)
    assert consume(machine) == b"created\n"


@pytest.fixture
def start_container(packages, tmp_path):
    """Starts new containers of the image with the same volume."""
    root, log, containers = tmp_path / "root", tmp_path / "log", []
    with tarfile.open(packages["image"]) as archive:
        manifest = json.load(archive.extractfile("manifest.json"))[0]
        config = json.load(archive.extractfile(manifest["Config"]))["config"]
        for layer in manifest["Layers"]:
            with tarfile.open(fileobj=archive.extractfile(layer)) as files:
                files.extractall(root)
    # A new volume has the files and owners of the image.
    subprocess.run(["cp", "-a", f"{root}{DATA}", tmp_path / "volume"], check=True)

    def start(**environment):
        container = Container(root, config, tmp_path / "volume", log, **environment)
        containers.append(container)
        return container

    start.config, start.log, start.root = config, log, root
    yield start
    for container in containers:
        container.end()
    shutil.rmtree(root)


def test_the_image_serves_once_plaintext_is_accepted(start_container):
    refused = start_container()
    assert refused.process.wait(60) == 4
    assert "--insecure-allow-plaintext" in start_container.log.read_text()

    accepted = {"CORDWOOD_INSECURE_ALLOW_PLAINTEXT": "true"}
    first = start_container(**accepted)
    produce(first)
    first.signal(signal.SIGKILL)
    second = start_container(**accepted)
    assert consume(second) == b"created\n"
    test, *health = start_container.config["Healthcheck"]["Test"]
    assert test == "CMD" and second.run(*health, user=8400).strip() == "ok"
    assert second.signal(signal.SIGTERM) == 0


def test_the_image_trusts_the_ca_of_amazon_s3(start_container):
    bundle = start_container.root / "etc/ssl/certs/ca-certificates.crt"
    assert bundle.stat().st_mode & 0o004
    authorities = ssl.create_default_context(cafile=bundle).get_ca_certs()
    assert any((("commonName", "Amazon Root CA 1"),) in ca["subject"] for ca in authorities)
