# SPDX-License-Identifier: Apache-2.0
"""The logins of Amazon Cognito, Auth0 and Google, against mocks."""

import contextlib
import hashlib
import http.client
import json
import urllib.parse

from clients import SECONDS
from logins import Proof
from token_issuer import CLIENT, SECRET, base64url
from token_providers import APP, DEVICE_GRANT, Auth0, Cognito, Google
from token_site import OK, REFUSED, token_site

USAGE_STATUS, DENIED_STATUS = 2, 4


@contextlib.contextmanager
def provider_site(binary, home, provider, issuer, console=None):
    """A site whose console logs in at a provider; the clients' secret is in the file `secret`."""
    (home / "secret").touch(mode=0o600)
    (home / "secret").write_text(SECRET + "\n")
    provider.secrets.append(SECRET)
    console = {"issuer": "corp", "client_id": APP} | (console or {})
    settings = provider.settings(**issuer) | {f"auth.console.{k}": v for k, v in console.items()}
    with token_site(binary, home, settings, issuer=provider) as site:
        yield site
    assert provider.agents == {"Cordwood", "browser"}


def log_in(site, home, client, *options, **more):
    return site.command(
        home, "login", "--issuer", site.issuer.url, "--client-id", client, *options, **more
    )


def renewed_login(site, home):
    """The user and the groups of the stored login, after a renewal."""
    file = home / "cordwood/tokens.json"
    [(key, login)] = json.loads(file.read_text()).items()
    file.write_text(json.dumps({key: login | {"renewal": 0, "end": 0}}))
    words = site.command(home, "login", "--check").split()
    assert login["token"] not in file.read_text()
    return words[-3], words[-1]


def console_token(site):
    """The token that the console gets, by the requests of its script."""

    def request(url, body=None):
        url = urllib.parse.urlsplit(url)
        headers = {"X-Cordwood": "1", "Content-Type": "application/json", "User-Agent": "browser"}
        with contextlib.closing(http.client.HTTPConnection(url.netloc, timeout=SECONDS)) as link:
            link.request("POST" if body else "GET", f"{url.path}?{url.query}", body, headers)
            response = link.getresponse()
            text = response.read().decode()
            assert response.status in (200, 302) and SECRET not in text, text
            return response.headers["Location"] or json.loads(text)

    console, verifier = f"http://{site.first.admin}/", "v" * 43
    fields = request(console + "login/start", "{}")
    fields |= {
        "redirect_uri": console,
        "state": "state",
        "code_challenge": base64url(hashlib.sha256(verifier.encode()).digest()),
    }
    target = request(f"{fields.pop('url')}?{urllib.parse.urlencode(fields)}")
    [code] = urllib.parse.parse_qs(urllib.parse.urlsplit(target).query)["code"]
    body = {"code": code, "verifier": verifier, "redirect_uri": console}
    return request(console + "login/token", json.dumps(body))["token"]


def test_cognito_tokens_need_no_audience_from_listed_clients(binary, tmp_path):
    issuer = {"audiences": "", "client_ids": f"{CLIENT}, {APP}", "groups_claim": "cognito:groups"}
    with provider_site(binary, tmp_path, Cognito(), issuer) as site:
        cognito = site.issuer
        log_in(site, tmp_path, CLIENT, "--client-secret-file", tmp_path / "secret")
        assert renewed_login(site, tmp_path) == ("corp/shop", "-")
        assert site.outcomes(cognito.access_token(CLIENT, CLIENT)) == [OK] * 4
        caller = site.get(site.first, "/api/v1/whoami", Proof(token=console_token(site)))[1]
        assert b"corp/ann" in caller and b"corp/ops" in caller
        for token in (
            cognito.access_token("other", "other"),
            cognito.access_token("ann", APP, aud="https://another.example.org"),
            cognito.token(aud=APP, token_use="id"),
        ):
            assert site.outcomes(token) == [REFUSED] * 4
        assert "auth.issuers.corp.client_ids" in site.refusals()


def test_auth0_gets_the_audience_in_every_flow(binary, tmp_path):
    issuer, console = {"audiences": Auth0.API}, {"audience": Auth0.API}
    with provider_site(binary, tmp_path, Auth0(), issuer, console) as site:
        file = tmp_path / "cordwood/client.yaml"
        file.parent.mkdir()
        keys = {"issuer": site.issuer.url, "client_id": APP, "audience": Auth0.API}
        file.write_text(json.dumps({"auth": keys | {"flow": "device"}}))
        assert "activate?user_code=" in site.command(tmp_path, "login")
        assert renewed_login(site, tmp_path) == ("corp/auth0|ann", "-")

        service = (CLIENT, "--client-secret-file", tmp_path / "secret")
        assert "No audience" in log_in(site, tmp_path, *service, status=DENIED_STATUS)
        log_in(site, tmp_path, *service, "--audience", Auth0.API)
        assert renewed_login(site, tmp_path) == ("corp/shop@clients", "-")
        assert site.outcomes(console_token(site)) == [OK] * 4


def test_google_gets_the_secret_in_the_logins_of_people(binary, tmp_path):
    issuer = {"audiences": APP, "groups_claim": "hd", "require_groups": "true"}
    console = {"client_secret_file": tmp_path / "secret"}
    with provider_site(binary, tmp_path, Google(), issuer, console) as site:
        google, secret = site.issuer, ("--client-secret-file", tmp_path / "secret")
        output = log_in(site, tmp_path, APP, *secret, "--flow", "device")
        assert f"open {google.url}/device and confirm the code GQVQ-JKEC" in output
        assert renewed_login(site, tmp_path) == ("corp/1076915035", "Group:corp/example.org")
        assert google.grant_types == [DEVICE_GRANT, DEVICE_GRANT, "refresh_token"]
        assert site.outcomes(console_token(site)) == [OK] * 4
        # A private account has no hosted domain.
        assert site.outcomes(google.token(aud=APP)) == [REFUSED] * 4

        assert "--flow" in log_in(site, tmp_path, APP, *secret, status=DENIED_STATUS)
        own_scope = ("--flow", "device", "--scope", "openid offline_access")
        assert "invalid_scope" in log_in(site, tmp_path, APP, *own_scope, status=DENIED_STATUS)
        no_secret = ("--flow", "client-credentials")
        assert "requires a secret" in log_in(site, tmp_path, APP, *no_secret, status=USAGE_STATUS)
