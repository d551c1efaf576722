# SPDX-License-Identifier: Apache-2.0
"""Kafka's Java client gets tokens of five seconds by client credentials, and reauthenticates."""

import subprocess

from application import SECONDS
from installation import PROGRAMS
from token_issuer import CLIENT, SECRET, TokenIssuer
from token_site import token_site

PACKAGE = "org.apache.kafka.common.security.oauthbearer"


def test_transactions_run_for_a_minute(java, binary, directory):
    issuer, file = TokenIssuer(lifetime=5), directory / "client.properties"
    with token_site(binary, directory, {"log.level": "info"}, count=3, issuer=issuer) as site:
        site.run("produce", "numbers", text="0\n")
        file.write_text(f"""
            bootstrap.servers={site.first.kafka}
            security.protocol=SASL_PLAINTEXT
            sasl.mechanism=OAUTHBEARER
            sasl.jaas.config={PACKAGE}.OAuthBearerLoginModule required;
            sasl.login.callback.handler.class={PACKAGE}.OAuthBearerLoginCallbackHandler
            sasl.oauthbearer.token.endpoint.url={issuer.url}token
            sasl.oauthbearer.client.credentials.client.id={CLIENT}
            sasl.oauthbearer.client.credentials.client.secret={SECRET}
            transactional.id=counter
            group.id=counter
            isolation.level=read_committed
            auto.offset.reset=earliest
            enable.auto.commit=false
        """)
        allowed = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={issuer.url}token"
        output = subprocess.check_output(
            [*java, allowed, PROGRAMS / "Tokens.java", file, "numbers"],
            text=True,
            timeout=60 + SECONDS,
        )
        figures = {name: float(value) for name, value in map(str.split, output.splitlines()[-3:])}
        assert figures["successful-reauthentication-total"] > 0 and figures["last"] > 0
        assert figures["failed-reauthentication-total"] == 0
        stored = site.run("consume", "numbers").split()
        assert stored == [str(number) for number in range(int(figures["last"]) + 1)]
        assert "corp/" not in site.refusals()
