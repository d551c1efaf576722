# SPDX-License-Identifier: Apache-2.0
"""The command line reference and the examples of the API guide agree with the program."""

import json
import subprocess

from clients import ROOT
from guide import Reader


def output_of(binary, *arguments):
    return subprocess.run([binary, *arguments], capture_output=True, text=True, check=True,
                          timeout=300).stdout


def test_the_command_line_reference_describes_shared_options_once(binary):
    page = output_of(binary, "reference", "cli")
    for option in ("--tls-ca <file>", "--peers <host:port>"):
        assert page.count(option) == 1, option
    assert "Show help information" not in page
    produce = page.split("## `cordwood produce`")[1].split("\n## ")[0]
    assert "[connection options]" in produce and "--at-most-once" in produce
    assert "--tls-ca <file>" in output_of(binary, "produce", "--help")


def test_the_examples_of_the_api_guide_work(binary, make_server, tmp_path):
    server = make_server()
    page = (ROOT / "docs/guides/api.md").read_text()
    page = page.replace("127.0.0.1:8400", server.address).replace("127.0.0.1:8480", server.admin)
    (tmp_path / "proto").symlink_to(ROOT / "proto")
    reader = Reader(page, binary, tmp_path)
    try:
        assert reader.steps.pop(0).text == "cordwood dev\n"
        assert "aGVsbG8=" in reader.follow("LogService/Consume")
        assert "604800000" in reader.follow("PATCH")
        assert len(json.loads(reader.follow("/records"))["records"]) == 1
        reader.finish()
    finally:
        reader.close()
