# SPDX-License-Identifier: Apache-2.0
"""The console's login at an identity provider, in Chromium."""

import contextlib

import pytest

import nginx
from browser import chromium, expect, violations
from logins import PASSWORD
from stores import free_ports
from token_issuer import TokenIssuer
from token_site import token_site

CONSOLE = {"auth.console.issuer": "corp", "auth.console.client_id": "console"}


@pytest.fixture(scope="module")
def browser():
    with chromium(*nginx.BROWSER_FLAGS) as browser:
        yield browser


@pytest.fixture(scope="module")
def site(binary, tmp_path_factory):
    issuer = TokenIssuer(lifetime=5)
    with token_site(binary, tmp_path_factory.mktemp("login"), CONSOLE, issuer=issuer) as site:
        yield site


@contextlib.contextmanager
def console(browser, site, path, **options):
    """A page that must not fail, nor put a token into a URL."""
    with browser.new_context(base_url=f"http://{site.first.admin}", **options) as context:
        page, errors, urls = context.new_page(), [], []
        page.on("pageerror", lambda error: errors.append(error))
        page.on("request", lambda request: urls.append(request.url))
        page.goto(path)
        yield page
        assert errors == [] and not any("=eyJ" in url for url in urls)


def log_in(page):
    page.locator("#connection").get_by_role("button", name="Log in with corp").click()


def test_the_console_logs_in_and_tails_across_an_expiry(browser, site):
    path = "/#/topics/orders/messages?live=1"
    with console(browser, site, path) as page:
        expect(page.locator("#connection")).to_contain_text("Authentication required")
        assert violations(page) == []
        log_in(page)
        expect(page.locator("#caller")).to_have_text("corp/ann")
        expect(page.locator("#received")).to_have_text("0 received")
        assert "code=" not in page.url
        tokens = set()
        for count in (1, 2):
            with page.expect_request("**/tail?*", timeout=60_000) as tail:
                site.run("produce", "orders", text="new\n")
            tokens.add(tail.value.headers["authorization"])
            expect(page.locator("#received")).to_have_text(f"{count} received")
        site.run("produce", "orders", text="last\n")
        expect(page.locator("#received")).to_have_text("3 received")
        assert len(tokens) == 2
        assert page.evaluate("localStorage.length") == 0 and page.context.cookies() == []

        page.get_by_role("button", name="Log out").click()
        expect(page.locator("#connection")).to_contain_text("Authentication required")
        assert not site.issuer.leaks(page.evaluate("JSON.stringify(sessionStorage)"))


def test_the_login_returns_to_the_path_of_a_proxy(binary, browser, tmp_path):
    (port,) = free_ports(1)
    with (
        token_site(binary, tmp_path, CONSOLE | nginx.settings(port)) as site,
        nginx.proxy(tmp_path / "nginx", port, site.first) as url,
        console(browser, site, f"{url}#/topics", ignore_https_errors=True) as page,
    ):
        log_in(page)
        expect(page.locator("#caller")).to_have_text("corp/ann")
        assert page.url == f"{url}#/topics"


def test_a_wrong_state_is_refused(browser, site):
    def change_state(route):
        target = route.fetch(max_redirects=0).headers["location"]
        route.fulfill(status=302, headers={"Location": target + "x"})

    exchanges = len(site.issuer.requests["token"])
    with console(browser, site, "/?code=planted") as page:
        expect(page.locator("#connection")).to_contain_text("does not belong to a login")
        page.reload()
        page.route("**/authorization?*", change_state)
        log_in(page)
        expect(page.locator("#connection")).to_contain_text("does not belong to a login")
    assert len(site.issuer.requests["token"]) == exchanges


def test_the_browser_asks_for_a_password_only_on_request(browser, site):
    credentials = {"username": "alice", "password": PASSWORD}
    with console(browser, site, "/", http_credentials=credentials) as page:
        page.get_by_role("button", name="Use a password").click()
        expect(page.locator("#caller")).to_have_text("alice")
