# SPDX-License-Identifier: Apache-2.0
"""The commands of the README and the tutorial run in order and print what the pages show."""

import os
import re

import pytest

from clients import ROOT
from guide import SECONDS, Reader, follow_the_tutorial
from server import eventually


def test_the_readme(binary, tmp_path):
    page = (ROOT / "README.md").read_text()
    assert len(page.splitlines()) < 120
    with Reader(page, binary, tmp_path, isolated=True) as reader:
        command = reader.steps[0].text
        reader.follow("swift run")
        # That script runs this test.
        assert os.access(ROOT / reader.steps.pop(0).text.strip(), os.X_OK)
        reader.finish()
        [console] = re.findall(r"<(http://.*?)>", page)
        assert "<title>" in reader.run(f"curl --fail --location {console}")

        reader.start(reader.kill(command))
        eventually(lambda: reader.attempt("cordwood consume orders").stdout == "created\npaid\n",
                   SECONDS, "the records")


def test_the_tutorial(binary, tmp_path):
    with Reader((ROOT / "docs/start.md").read_text(), binary, tmp_path, isolated=True) as reader:
        follow_the_tutorial(reader)
        assert not list(tmp_path.glob("tutorial-*"))


@pytest.mark.parametrize("name", ["import-export", "kafka-clients", "schema-registry"])
def test_a_guide_for_one_server(name, binary, tmp_path):
    page = (ROOT / f"docs/guides/{name}.md").read_text()
    with Reader(page, binary, tmp_path, isolated=True) as reader:
        reader.finish()


@pytest.mark.parametrize("library", ["confluent_kafka", "kafka", "aiokafka"])
def test_the_python_examples_for_kafka_clients(library, binary, tmp_path):
    page = (ROOT / "docs/guides/kafka-clients.md").read_text()
    [program] = [code for code in re.findall(r"^```python\n(.*?)^```", page, re.S | re.M)
                 if f"from {library} import" in code]
    (tmp_path / "example.py").write_text(program)
    with Reader("", binary, tmp_path, isolated=True) as reader:
        reader.start("cordwood dev")
        (tmp_path / ".example.log").touch()
        reader.run("setpriv --pdeathsig KILL python -Bu example.py &> .example.log &")
        eventually(lambda: "0 0 b'u42' b'created'" in (tmp_path / ".example.log").read_text(),
                   SECONDS, "the record")


@pytest.mark.parametrize("transcript", ["$ echo 1\n2\n", "$ echo extra\n", "$ false\n"])
def test_a_page_that_is_wrong_fails(transcript, binary, tmp_path):
    with Reader(f"```console\n{transcript}```\n", binary, tmp_path) as reader, \
            pytest.raises(AssertionError, match="the page shows"):
        reader.finish()
