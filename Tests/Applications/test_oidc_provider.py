# SPDX-License-Identifier: Apache-2.0
"""The console logs in at oidc-provider-mock, with the ID token since its access token is opaque."""

import subprocess

import pytest

from browser import chromium, expect
from installation import PROGRAMS, python_with
from test_console_login import CONSOLE, console, log_in
from token_site import token_site


@pytest.fixture
def provider():
    with subprocess.Popen(
        [python_with("oidc-provider-mock"), PROGRAMS / "oidc_provider.py"],
        env={"AUTHLIB_INSECURE_TRANSPORT": "1"},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as process:
        yield f"http://127.0.0.1:{int(process.stdout.readline())}"


def test_the_console_logs_in(provider, binary, directory):
    settings = {"auth.issuers.corp.url": provider, "auth.issuers.corp.audiences": "console"}
    with (
        token_site(binary, directory, CONSOLE | settings) as site,
        chromium() as browser,
        console(browser, site, "/#/topics") as page,
    ):
        # The provider's page links to a style sheet on the internet.
        page.route(lambda url: url.startswith("https:"), lambda route: route.abort())
        log_in(page)
        page.locator("input[name=sub]").fill("dora")
        page.get_by_role("button", name="Authorize").click()
        expect(page.locator("#caller")).to_have_text("corp/dora")
        expect(page.get_by_role("link", name="orders")).to_be_visible()
