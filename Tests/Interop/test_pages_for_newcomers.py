# SPDX-License-Identifier: Apache-2.0
"""The page for Kafka users and the checklist for production agree with the program."""

import re
import subprocess
from itertools import takewhile

from clients import ROOT
from guide import Reader

FROM_KAFKA = (ROOT / "docs/guides/from-kafka.md").read_text()


def rows(header):
    """The code spans in each cell of the table that begins with this header."""
    lines = FROM_KAFKA[FROM_KAFKA.index(header):].splitlines()[2:]
    return [[re.findall(r"`(.*?)`", cell) for cell in line.split("|")[1:-1]]
            for line in takewhile(bool, lines)]


def test_the_examples_for_kafka_users(binary, tmp_path):
    with Reader(FROM_KAFKA, binary, tmp_path, isolated=True) as reader:
        reader.finish()


def test_the_commands_for_kafka_users_exist():
    reference = (ROOT / "docs/reference/cli.md").read_text()
    sections = dict(re.findall(r"^#+ `(cordwood .*?)`\n(.*?)(?=^#+ `|\Z)", reference, re.S | re.M))
    shared = reference.partition("## Shared options")[2].partition("## `cordwood`")[0]
    for command in (command for *_, ours in rows("| Kafka | rpk |") for command in ours):
        name = max((name for name in sections if f"{command} ".startswith(f"{name} ")), key=len)
        assert not any(other.startswith(f"{name} ") for other in sections), command
        options = set(re.findall(r"--[a-z-]+", sections[name] + shared))
        assert set(re.findall(r"--[a-z-]+", command)) <= options, command


def test_the_settings_for_kafka_users_are_those_that_the_program_suggests(binary, tmp_path):
    equivalents = {foreign: ours for kafka, redpanda, [ours], _ in rows("| Kafka | Redpanda |")
                   for foreign in kafka + redpanda}
    file = tmp_path / "server.properties"
    file.write_text("".join(f"{foreign}=1\n" for foreign in equivalents))
    result = subprocess.run([binary, "config", "check", "--config", file],
                            capture_output=True, text=True, check=False)
    suggested = re.findall(r"Use ([\w.]*\w)", result.stderr)
    assert suggested == list(equivalents.values()), result.stderr


def test_the_configuration_of_the_checklist_is_valid(binary, tmp_path):
    page = (ROOT / "docs/operating/checklist.md").read_text()
    [settings] = re.findall(r"^```yaml\n(.*?)^```", page, re.S | re.M)
    (tmp_path / "cordwood.yaml").write_text(
        settings.replace("/etc/cordwood", "certs").replace("/var/lib/cordwood", "data"))
    with Reader("", binary, tmp_path, isolated=True) as reader:
        reader.run("ip address add 10.0.0.1 dev lo")
        reader.run("cordwood cert ca && cordwood cert server 10.0.0.1 10.0.0.2 10.0.0.3")
        reader.run("umask 077; openssl rand -base64 32 > certs/gossip.keys")
        assert "warning" not in reader.run("cordwood config check --config cordwood.yaml 2>&1")
