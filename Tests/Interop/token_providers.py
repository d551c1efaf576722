# SPDX-License-Identifier: Apache-2.0
"""Mocks of Amazon Cognito, Auth0 and Google on loopback, written from their documentation.

Each accepts only the requests that its provider documents, and stands behind a firewall that
refuses requests without a User-Agent.
"""

import base64
import hashlib
import http.server
import json
import secrets
import urllib.parse

from token_issuer import CLIENT, SECRET, TokenIssuer, base64url

DEVICE_GRANT = "urn:ietf:params:oauth:grant-type:device_code"
# The id of the client at which people log in.
APP = "app"


class Refusal(Exception):
    def __init__(self, status, error, description=""):
        self.status, self.body = status, {"error": error, "error_description": description}


class Provider(TokenIssuer):
    # The end of the issuer's URL, and the paths of its endpoints.
    path, endpoints = "", {}

    def __init__(self):
        super().__init__()
        self.RequestHandlerClass = Handler
        self.origin = f"http://127.0.0.1:{self.server_port}"
        self.url = self.origin + self.path
        self.agents, self.grant_types = set(), []

    def answer(self, path, form, authorization):
        """A document, or the URL of a redirect."""
        if path == self.path.rstrip("/") + "/.well-known/openid-configuration":
            methods = ["client_secret_basic", "client_secret_post"]
            urls = {name: self.origin + path for name, path in self.endpoints.items()}
            return {"issuer": self.url, "token_endpoint_auth_methods_supported": methods, **urls}
        match {path: name for name, path in self.endpoints.items()}.get(path):
            case "jwks_uri":
                return {"keys": self.keys}
            case "authorization_endpoint":
                query = urllib.parse.urlencode({"code": self.grant(**form), "state": form["state"]})
                return f"{form['redirect_uri']}?{query}"
            case "device_authorization_endpoint":
                return self.offer(form)
            case "token_endpoint":
                self.grant_types.append(form["grant_type"])
                return self.exchange(form, authorization)
        raise Refusal(404, "not_found")

    def redeem(self, form):
        """The parameters of the login that a code or a refresh token belongs to."""
        code = form.get("code") or form.get("device_code") or form["refresh_token"]
        login = self.grants.get(code)
        if login is None or login["client_id"] != form.get("client_id"):
            raise Refusal(400, "invalid_grant")
        challenge = base64url(hashlib.sha256(form.get("code_verifier", "").encode()).digest())
        if "code" in form and challenge != login["code_challenge"]:
            raise Refusal(400, "invalid_grant")
        return login

    def is_first_poll(self):
        return self.grant_types == [DEVICE_GRANT]


def is_service(form, authorization):
    basic = "Basic " + base64.b64encode(f"{CLIENT}:{SECRET}".encode()).decode()
    in_form = (form.get("client_id"), form.get("client_secret"))
    return authorization == basic or in_form == (CLIENT, SECRET)


class Cognito(Provider):
    """Access tokens name their client in place of an audience. There is no device flow."""

    path = "/eu-west-1_Example"
    endpoints = {
        "jwks_uri": path + "/.well-known/jwks.json",
        "authorization_endpoint": "/oauth2/authorize",
        "token_endpoint": "/oauth2/token",
    }

    def access_token(self, sub, client, **claims):
        claims = {"aud": None, "client_id": client, "token_use": "access", "version": 2, **claims}
        return self.token(sub, header={"typ": None}, **claims)

    def exchange(self, form, authorization):
        if form["grant_type"] == "client_credentials":
            if not is_service(form, authorization):
                raise Refusal(400, "invalid_client")
            return {"access_token": self.access_token(CLIENT, CLIENT, scope="cordwood/use")}
        client, groups = self.redeem(form)["client_id"], {"cognito:groups": ["ops"]}
        return {
            "access_token": self.access_token("ann", client, **groups),
            "id_token": self.token(aud=client, header={"typ": None}, token_use="id", **groups),
        }


class Auth0(Provider):
    """An access token is a signed JWT only if the login has named an API as its audience."""

    API = "https://cordwood.example.org"
    path = "/"
    endpoints = {
        "jwks_uri": "/.well-known/jwks.json",
        "authorization_endpoint": "/authorize",
        "device_authorization_endpoint": "/oauth/device/code",
        "token_endpoint": "/oauth/token",
    }

    def offer(self, form):
        return {
            "device_code": self.grant(**form),
            "user_code": "QTZL-MCBW",
            "verification_uri": self.url + "activate",
            "verification_uri_complete": self.url + "activate?user_code=QTZL-MCBW",
            "expires_in": 900,
            "interval": 1,
        }

    def exchange(self, form, authorization):
        if form["grant_type"] == "client_credentials":
            if not is_service(form, authorization):
                raise Refusal(401, "access_denied", "Unauthorized")
            if form.get("audience") != self.API:
                raise Refusal(403, "access_denied", "No audience parameter was provided")
            return {"access_token": self.token(f"{CLIENT}@clients", aud=self.API, azp=CLIENT)}
        login = self.redeem(form)
        if self.is_first_poll():
            raise Refusal(403, "authorization_pending")
        token = self.token("auth0|ann", aud=[self.API, self.url + "userinfo"])
        response = {
            "access_token": token if login.get("audience") == self.API else secrets.token_hex(),
            "id_token": self.token("auth0|ann", aud=login["client_id"]),
        }
        if "offline_access" in login["scope"]:
            response["refresh_token"] = self.grant(**login)
        return response


class Google(Provider):
    """Access tokens are opaque, and every client has a secret, which belongs in the form."""

    endpoints = {
        "jwks_uri": "/oauth2/v3/certs",
        "authorization_endpoint": "/o/oauth2/v2/auth",
        "device_authorization_endpoint": "/device/code",
        "token_endpoint": "/token",
    }

    def offer(self, form):
        if "client_id" not in form:
            raise Refusal(400, "invalid_request", "Missing required parameter: client_id")
        if not set(form["scope"].split()) <= {"openid", "email", "profile"}:
            raise Refusal(400, "invalid_scope")
        return {
            "device_code": self.grant(**form),
            "user_code": "GQVQ-JKEC",
            "verification_url": self.origin + "/device",
            "expires_in": 1800,
            "interval": 1,
        }

    def exchange(self, form, authorization):
        if form["grant_type"] == "client_credentials":
            raise Refusal(400, "unsupported_grant_type")
        if form.get("client_secret") != SECRET:
            raise Refusal(400, "invalid_request", "client_secret is missing.")
        login = self.redeem(form)
        if self.is_first_poll():
            raise Refusal(428, "authorization_pending", "Precondition Required")
        response = {
            "access_token": "ya29." + secrets.token_urlsafe(),
            "id_token": self.token("1076915035", aud=login["client_id"], hd="example.org"),
        }
        if "device_code" in form:
            response["refresh_token"] = self.grant(**login)
        return response


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        path, _, query = self.path.partition("?")
        query += self.rfile.read(int(self.headers["Content-Length"] or 0)).decode()
        form = dict(urllib.parse.parse_qsl(query))
        self.server.agents.add(self.headers["User-Agent"])
        try:
            if not self.headers["User-Agent"]:
                raise Refusal(403, "forbidden")
            answer = self.server.answer(path, form, self.headers["Authorization"])
            status = 302 if isinstance(answer, str) else 200
        except Refusal as refusal:
            status, answer = refusal.status, refusal.body
        body = json.dumps(answer).encode()
        self.send_response(status)
        if status == 302:
            self.send_header("Location", answer)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET
