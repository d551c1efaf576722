# SPDX-License-Identifier: Apache-2.0
"""Chromium, for the tests of the console."""

import contextlib
import shutil

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect, sync_playwright

FLAGS = ["--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage"]

# Several polls of a page must fit, also on an overloaded machine.
expect.set_options(timeout=60_000)


@contextlib.contextmanager
def chromium(*flags):
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium"), args=[*FLAGS, *flags])
        yield browser
        browser.close()


def violations(page, *rules):
    """The serious violations of axe's accessibility rules."""
    options = {"runOnly": rules} if rules else {"resultTypes": ["violations"]}
    found = Axe().run(page, options=options).response["violations"]
    return [(each["id"], [node["html"][:200] for node in each["nodes"][:3]])
            for each in found if each["impact"] in ("serious", "critical")]
