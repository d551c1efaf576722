# SPDX-License-Identifier: Apache-2.0
"""Packages of the program that CORDWOOD_BIN names, or of a new release build, and machines to install
them on."""

import os
import shutil
import subprocess

import pytest

from machine import ROOT, Machine


@pytest.fixture(scope="session")
def build_packages(tmp_path_factory):
    """Builds packages of the given kinds into a new folder, and returns the folder."""
    binary, folders = os.environ.get("CORDWOOD_BIN"), []
    # Compressing for size would take longer than the tests.
    quickly = {"DPKG_DEB_COMPRESSOR_TYPE": "gzip", "DPKG_DEB_COMPRESSOR_LEVEL": "1"}

    def build(*kinds):
        folders.append(tmp_path_factory.mktemp("packages"))
        subprocess.run([ROOT / "scripts/package", "--output", folders[-1],
                        *(["--binary", binary] if binary else []), *kinds],
                       env=os.environ | quickly, check=True)
        return folders[-1]

    yield build
    for folder in folders:
        shutil.rmtree(folder)


@pytest.fixture(scope="session")
def packages(build_packages):
    """The packages for machines, by kind."""
    if os.geteuid() != 0:
        pytest.skip("only root can start machines")
    subprocess.run([ROOT / "scripts/install-tools", "packages"], check=True)
    folder = build_packages("deb", "tar", "image")
    return {"deb": next(folder.glob("*.deb")), "image": next(folder.glob("*-image-*")),
            "tar": next(folder.glob("*-linux-*"))}


@pytest.fixture
def machine(packages, tmp_path):
    """A new machine with a minimal Debian 12, which is made once and kept in .build."""
    system = ROOT / ".build/debian-12"
    if not system.exists():
        new = system.with_suffix(".new")
        shutil.rmtree(new, ignore_errors=True)
        subprocess.run(["mmdebstrap", "--quiet", "--variant=minbase", "--include=systemd,procps",
                        "bookworm", new], check=True)
        new.rename(system)
    machine = Machine(system, tmp_path)
    try:
        machine.boot()
        yield machine
        # pytest shows it if the test has failed.
        print(machine.run("journalctl", "--unit=cordwood"))
    finally:
        machine.end()
