# SPDX-License-Identifier: Apache-2.0
"""A reader can follow the guides in any order, on the server that the tutorial has left."""

import re
from collections import defaultdict

import pytest

from clients import ROOT
from guide import Reader, follow_the_tutorial, steps_of

TUTORIAL = ROOT / "docs/start.md"
GUIDES = sorted((ROOT / "docs/guides").glob("*.md"))
DEVELOPMENT_SERVER = "cordwood dev\n"
# Tests/Applications follows this guide, which needs Java and PostgreSQL.
CONNECT = ROOT / "docs/guides/kafka-connect.md"
# Each example of these guides gets a new server from a fixture.
WITH_FIXTURES = {"python-testing.md", "swift-testing.md"}

NAME = r"([a-z][\w.-]*)"
WRITES = [re.compile(pattern) for pattern in [
    rf"cordwood (?:produce|trace produce|topic create) {NAME}",
    rf"kcat .*-P .*-t {NAME}",
    rf"--create --topic {NAME}",
    rf'\.(?:createTopic|produce|send|send_and_wait)\(\s*"{NAME}"',
    rf'"topic": "{NAME}"}}, "records"',
    rf'"name": "{NAME}", "partition_count"']]


def written_topics(page):
    """The topics that the examples of a page create or write to."""
    code = "".join(re.findall(r"^```\w*\n(?s:.*?)^```$|^    .*\n", page, re.M))
    return {topic for pattern in WRITES for topic in pattern.findall(code)}


def test_the_examples_reveal_their_topics():
    assert written_topics(TUTORIAL.read_text()) == {"visits", "signups", "pings"}
    assert written_topics((ROOT / "README.md").read_text()) == {"orders", "notices"}


def test_no_two_pages_write_to_the_same_topic():
    pages = defaultdict(list)
    guides = [path for path in GUIDES if path.name not in WITH_FIXTURES]
    for path in [ROOT / "README.md", TUTORIAL, *guides]:
        for topic in written_topics(path.read_text()):
            pages[topic].append(path.name)
    assert {topic: names for topic, names in pages.items() if len(names) > 1} == {}


def steps_after_the_start(path):
    """The steps of a guide that begins by starting `cordwood dev`; none for other guides."""
    steps = steps_of(path.read_text())
    return steps[1:] if steps and steps[0].text == DEVELOPMENT_SERVER else []


# The two orders put each guide both before and after each other one.
@pytest.mark.parametrize("guides", [GUIDES, GUIDES[::-1]], ids=["forwards", "backwards"])
def test_the_guides_work_after_the_tutorial(guides, binary, tmp_path):
    # The guide to the API generates a client from the checkout's protos.
    (tmp_path / "proto").symlink_to(ROOT / "proto")
    with Reader(TUTORIAL.read_text(), binary, tmp_path, isolated=True) as reader:
        follow_the_tutorial(reader)
        reader.start(DEVELOPMENT_SERVER)
        for path in guides:
            if path != CONNECT:
                reader.steps = steps_after_the_start(path)
                reader.finish()
        topics = reader.run("cordwood topic list").split()
        assert {"visits", "crates", "customers", "accounts"} <= set(topics)
