# SPDX-License-Identifier: Apache-2.0
"""Each Swift example of the manual compiles, and works on its own against a new `cordwood dev`."""

import shutil

import pytest

from guide import Reader
from swift_examples import build, examples_of

CLIENT_PAGES = [
    "README.md", "docs/guides/swift-client.md", "docs/guides/consumer-groups.md",
    "Sources/Client/CordwoodClient/CordwoodClient.docc/CordwoodClient.md"]


@pytest.fixture(scope="module")
def workspace(tmp_path_factory):
    """One directory for all builds, so that they share the module cache."""
    directory = tmp_path_factory.mktemp("swift")
    yield directory
    shutil.rmtree(directory)


@pytest.mark.parametrize("page", CLIENT_PAGES)
def test_a_client_example_prints_what_its_page_shows(page, binary, workspace, tmp_path_factory):
    examples = examples_of(page)
    assert examples
    for example in examples:
        program = build(example, workspace)
        with Reader("", binary, tmp_path_factory.mktemp("user"), isolated=True) as user:
            user.start("cordwood dev")
            assert user.run(f"'{program}'") == example.output


def test_the_example_of_the_test_server_passes(binary, workspace, tmp_path):
    [example] = examples_of("docs/guides/swift-testing.md")
    with Reader("", binary, tmp_path, isolated=True) as user:
        assert "signupsAreStored() passed" in user.run(f"'{build(example, workspace)}' 2>&1")


def test_a_server_reads_the_records_of_the_embedded_log(binary, workspace, tmp_path):
    [example] = examples_of("docs/guides/embedding.md")
    program = build(example, workspace)
    with Reader("", binary, tmp_path, isolated=True) as user:
        assert user.run(f"'{program}'") == example.output
        assert user.run(f"'{program}'") == "1 started\n"
        user.run("cordwood debug verify embedded-data")
        user.start("cordwood serve --data-dir embedded-data")
        assert user.run("cordwood consume events") == "started\nstarted\n"
