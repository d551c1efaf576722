# SPDX-License-Identifier: Apache-2.0
"""Which tokens the ports accept, and how they follow the keys of an issuer."""

import hmac
import json
import subprocess
import time

import pytest
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from certificates import Authority
from clients import SECONDS, topics
from logins import ALICE, Proof
from server import environment, eventually
from token_issuer import CURVES, TokenIssuer, base64url, private_key, public_key
from token_site import LATER, OK, REFUSED, token_site

pytestmark = pytest.mark.filterwarnings("ignore:The RSA key is 1024 bits")


@pytest.fixture(scope="module")
def site(binary, tmp_path_factory):
    issuer = TokenIssuer()
    unusable = [
        7,
        {"kty": "oct", "kid": "shared", "k": "c2VjcmV0"},
        {"kty": "EC", "kid": "broken", "crv": "P-256", "x": "AA", "y": ""},
        {"kty": "RSA", "kid": "empty", "n": "", "e": ""},
        {"kty": "OKP", "kid": "long", "crv": "Ed448", "x": "AA"},
        public_key("short"),
        public_key("encrypts", use="enc"),
    ]
    issuer.keys = [*unusable, *map(public_key, ("first", "EdDSA", *CURVES))]
    issuer.keys.append(public_key("bound", alg="PS256"))
    with token_site(binary, tmp_path_factory.mktemp("tokens"), issuer=issuer) as site:
        yield site


def with_algorithm(token, algorithm, sign):
    header = base64url(json.dumps({"alg": algorithm, "kid": "first"}).encode())
    text = f"{header}.{token.split('.')[1]}"
    return f"{text}.{base64url(sign(text.encode()))}"


def test_each_port_refuses_wrong_tokens_and_only_the_operator_learns_why(site):
    token = site.issuer.token
    pem = private_key("first").public_key().public_bytes(
        Encoding.PEM, PublicFormat.SubjectPublicKeyInfo
    )
    own_key = {"kid": "first", "jwk": public_key("other"), "jku": site.issuer.url + "named"}
    wrong = {
        "algorithm PS512": with_algorithm(token(), "PS512", lambda _: b""),
        "algorithm ES256": token(key="ES256", alg="ES256", header={"kid": "first"}),
        'RS256 does not match the key "bound"': token(key="bound"),
        'RS256 does not match the key "first"': token(key="other", header=own_key),
        '"none"': with_algorithm(token(), "none", lambda _: b""),
        '"HS256"': with_algorithm(token(), "HS256", lambda text: hmac.digest(pem, text, "sha256")),
        '/realm" is not a URL of auth.issuers': token(iss=site.issuer.url[:-1]),
        'audience "other"': token(aud="other"),
        "corp/ann has expired": token(lifetime=-61),
        "not valid yet": token(nbf=time.time() + 1800),
        "exp is missing": token(exp=None),
        "257 groups": token(groups=[str(number) for number in range(257)]),
        "not a signed JWT": "opaque",
        'type "logout+jwt"': token(header={"typ": "logout+jwt"}),
        "has the event": token(events={"http://schemas.openid.net/event/backchannel-logout": {}}),
        "has no audience": token(aud=None, client_id="cordwood"),
    }
    for reason, text in wrong.items():
        assert site.outcomes(text) == [REFUSED] * 4, reason
        connection, response = site.request(site.first, "/api/v1/whoami", Proof(token=text))
        message = json.load(response)["error"]["message"]
        connection.close()
        assert message == ("the token has expired" if "expired" in reason else "invalid token")
        assert response.headers["WWW-Authenticate"].startswith("Bearer ")
    refusals = site.refusals()
    assert {reason: refusals.count(reason) for reason in wrong} == dict.fromkeys(wrong, 3)
    assert not site.issuer.requests["named"]
    assert site.outcomes(token()) == [OK] * 4


def test_every_algorithm_works_beside_unusable_keys(site):
    token = site.issuer.token
    valid = [token(alg=f"{kind}{size}") for kind in ("RS", "PS") for size in (256, 384, 512)]
    valid += [token(key=name, alg=name) for name in (*CURVES, "EdDSA")]
    valid += [token(key="bound", alg="PS256"), token(header={"kid": None})]
    for text in valid:
        assert site.over_http(site.first, Proof(token=text)) == OK
    assert site.outcomes(token(aud=["account", "cordwood"], lifetime=-1)) == [OK] * 4
    for key in ("short", "encrypts"):
        assert site.over_http(site.first, Proof(token=token(key=key))) in (REFUSED, LATER)


def test_a_token_has_up_to_16_kib(site):
    large, larger = (Proof(token=site.issuer.token(more="x" * size)) for size in (11_800, 11_900))
    assert len(large.token) <= 16_384 < len(larger.token)
    for over in (site.over_kafka, site.over_http, site.over_schemas):
        assert (over(site.first, large), over(site.first, larger)) == (OK, REFUSED)
    assert site.over_grpc(site.first, Proof(token=site.issuer.token(more="x" * 11_000))) == OK


def test_a_new_key_works_at_once_and_unknown_ones_share_a_fetch(binary, tmp_path):
    with token_site(binary, tmp_path, {"log.level": "info"}) as site:
        issuer, old = site.issuer, site.issuer.token()
        assert site.outcomes(old) == [OK] * 4
        issuer.keys, issuer.signer = [public_key("other")], "other"
        issuer.requests.clear()
        began = time.monotonic()
        assert site.outcomes(issuer.token()) == [OK] * 4
        assert site.outcomes(old) == [REFUSED] * 4
        assert 'unknown key "first"' in site.refusals()

        connection, response = site.request(site.first, "/livez")
        for number in range(1000):
            response.read()
            header = base64url(json.dumps({"alg": "RS256", "kid": str(number)}).encode())
            unknown = Proof(token=header + old[old.index(".") :])
            connection.request("GET", "/api/v1/whoami", headers=unknown.headers)
            response = connection.getresponse()
            assert response.status in (401, 503)
        connection.close()
        assert 1 <= len(issuer.requests["keys"]) <= 1 + (time.monotonic() - began) // 10


def test_logins_continue_while_the_issuer_hangs(binary, tmp_path):
    def status():
        return " ".join(site.run("cluster", "status").split())

    with token_site(binary, tmp_path) as site:
        issuer, server = site.issuer, site.first
        assert site.outcomes(issuer.token()) == [OK] * 4
        issuer.responds.clear()
        assert site.over_http(server, Proof(token=issuer.token(key="other"))) == LATER
        assert site.outcomes(issuer.token()) == [OK] * 4
        assert "keys of the issuer corp, and uses the last ones" in status()

        assert server.stop() == 0
        server.start()
        assert site.get(server, "/readyz")[0] == 200 and site.over_kafka(server, ALICE) == OK
        assert site.outcomes(issuer.token()) == [LATER] * 4
        assert "cannot accept its tokens" in status()
        issuer.responds.set()
        eventually(lambda: "fetched the keys" in server.log())
        assert site.outcomes(issuer.token()) == [OK] * 4
        assert "issuer" not in status()


def test_without_issuers_grpc_ignores_a_token(client):
    metadata = Proof(token="for-a-proxy").metadata
    assert client.topics.ListTopics(topics.ListTopicsRequest(), metadata=metadata).topics


def test_config_check_finds_wrong_settings(binary, tmp_path):
    authority, own = Authority(tmp_path / "ca"), tmp_path / "token"
    own.write_text("own-token\n")
    ports = ("listen.grpc.address", "listen.kafka.address", "gossip.bind")

    def check(status, **values):
        settings = issuer.settings(**{"ca": authority.certificate, **values})
        settings |= dict.fromkeys(ports, "127.0.0.1:0") | {"data_dir": tmp_path}
        result = subprocess.run(
            [binary, "config", "check"],
            env=environment(settings),
            capture_output=True,
            text=True,
            timeout=SECONDS,
        )
        assert result.returncode == status, result.stderr
        return result.stderr

    with TokenIssuer(certificate=authority.issue("issuer")) as issuer:
        assert "warning" not in check(0, token_file=own)
        check(0, token_file=own, keys_url=issuer.url + "keys")
        assert issuer.requests["keys"] == [None, "Bearer own-token"]
        assert "must match exactly" in check(1, url=issuer.url[:-1])
        assert "status 404" in check(1, url=issuer.url + "other")
        assert "trusted CA" in check(1, ca=Authority(tmp_path / "other").certificate)
        assert "cannot read" in check(1, ca=own)
        assert "cannot read" in check(1, token_file=tmp_path / "missing")
        assert "redirects" in check(1, keys_url=issuer.url + "moved")
        assert "more than" in check(1, keys_url=issuer.url + "large")
        issuer.keys = [public_key("short")]
        assert "no supported signing key" in check(1)
    assert "warning: auth.issuers.corp: cannot reach" in check(0)
