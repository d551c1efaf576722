# SPDX-License-Identifier: Apache-2.0
"""A writer and a reader that log in with short-lived tokens, on a listener that demands them."""

import contextlib
import socket
import ssl
import time
from collections.abc import Iterator

from certificates import Authority
from hosts import Cluster, Host
from load import SECONDS, Idempotent, Reader
from logins import Proof, log_in
from network import CLIENT
from parts import PACE, Part
from token_issuer import TokenIssuer
from workload import PARTITIONS

TOPIC = "tokens"
LISTENER, PORT = "listen.kafka.named.tokens", 9093
LIFETIME_SECONDS = 10
# Servers accept a token for this long after its expiry.
LEEWAY_SECONDS = 60


class TokenWriter(Idempotent):
    name = "writer with tokens"
    pace = PACE


class Tokens(Part):
    """The issuer runs on the clients' host. Beyond loopback, it and the listener need TLS."""

    def __init__(self, cluster: Cluster, services: contextlib.ExitStack) -> None:
        super().__init__(cluster)
        address, hosts = cluster.network.address, cluster.network.hosts
        self.authority = Authority(cluster.directory / "certificates")
        certificate, key = self.authority.issue("server", addresses=map(address, [CLIENT, *hosts]))
        self.tls = ssl.create_default_context(cafile=self.authority.certificate)
        self.issuer = services.enter_context(
            TokenIssuer(LIFETIME_SECONDS, (certificate, key), address(CLIENT)))
        cluster.ports[f"{LISTENER}.address"] = PORT
        cluster.settings |= self.issuer.settings(ca=self.authority.certificate) | {
            "tls.cert": certificate, "tls.key": key, "tls.ca": self.authority.certificate,
            # Servers use TLS with each other, and the other clients do without.
            "tls.mode": "optional", "tls.client_auth": "none",
            f"{LISTENER}.tls.mode": "required", f"{LISTENER}.sasl.mechanisms": "OAUTHBEARER"}
        self.writer = TokenWriter(cluster, TOPIC, PARTITIONS)
        self.reader = Reader(cluster, TOPIC, PARTITIONS)
        self.reader.name = "reader with tokens"
        self.writers, self.clients = [self.writer], [self.writer, self.reader]
        self.issued = 0
        for client in self.clients:
            client.kafka = ",".join(f"{address(number)}:{PORT}" for number in hosts)
            client.options = {
                "security.protocol": "sasl_ssl", "sasl.mechanism": "OAUTHBEARER",
                "ssl.ca.location": str(self.authority.certificate), "oauth_cb": self.issue}
        # The default: librdkafka fails its queued records if a reauthentication times out.
        self.writer.options["socket.timeout.ms"] = 60_000

    def issue(self, _config: str) -> tuple[str, float]:
        self.issued += 1
        return self.issuer.token(), time.time() + LIFETIME_SECONDS - 1

    def create_topics(self) -> None:
        self.cluster.create(TOPIC, PARTITIONS)

    def compare(self) -> None:
        self.compare_topic(self.writer, self.reader)
        if self.issued <= len(self.clients):
            self.violations.append("no client has renewed its token")
        for host in self.cluster.running():
            # A server that could not fetch the keys refuses every token.
            if self.expect(lambda host=host: self.misjudged(host, "a valid", self.issuer.token())):
                for kind, token in self.wrong_tokens().items():
                    self.violations += self.misjudged(host, kind, token, is_valid=False)

    def wrong_tokens(self) -> dict[str, str]:
        return {"an expired": self.issuer.token(lifetime=-2 * LEEWAY_SECONDS),
                "a forged": self.issuer.token(key="other", header={"kid": self.issuer.signer}),
                "another audience's": self.issuer.token(aud="other")}

    def misjudged(self, host: Host, kind: str, token: str, is_valid: bool = True) -> Iterator[str]:
        address = self.cluster.network.address(host.number)
        with self.tls.wrap_socket(socket.create_connection((address, PORT), SECONDS),
                                  server_hostname=address) as connection:
            try:
                session = log_in(connection, Proof(token=token)) / 1000
            except ConnectionError as error:
                if is_valid or not isinstance(error, ConnectionRefusedError):
                    yield f"{host.name} answers {kind} token with {error!r}"
                return
        if not is_valid or not 0 < session <= LIFETIME_SECONDS:
            yield f"{host.name} gives {kind} token a session of {session} s"

    def summary(self) -> str:
        return (f"{self.writer.sent} records were written and read with {self.issued} tokens; "
                f"every server refuses wrong ones")
