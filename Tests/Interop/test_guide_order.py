# SPDX-License-Identifier: Apache-2.0
"""A reader can follow the guides in any order, on the server that the tutorial has left."""

import pytest

from clients import ROOT
from guide import Reader, follow_the_tutorial, steps_of

TUTORIAL = ROOT / "docs/start.md"
GUIDES = sorted((ROOT / "docs/guides").glob("*.md"))
DEVELOPMENT_SERVER = "cordwood dev\n"
# Tests/Applications follows this guide, which needs Java and PostgreSQL.
CONNECT = ROOT / "docs/guides/kafka-connect.md"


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
