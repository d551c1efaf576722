# SPDX-License-Identifier: Apache-2.0
"""Servers that trust a scripted issuer, and the outcome of a token on each of their ports."""

import contextlib
import struct
import subprocess

import grpc

from clients import SECONDS
from logins import Proof, Site, receive, send, string
from schemas import SCHEMAS, Registry
from token_issuer import TokenIssuer

OK, REFUSED, DENIED, LATER = "ok", "not authenticated", "not authorized", "try again"
SETTINGS = SCHEMAS | {
    "kafka.sasl.mechanisms": "PLAIN, OAUTHBEARER",
    "auth.required": "true",
    "log.level": "debug",
    "log.requests": "true",
}


@contextlib.contextmanager
def token_site(binary, directory, settings=None, count=1, issuer=None):
    """A site whose logs, which include the audit, must be free of tokens at its end."""
    with issuer or TokenIssuer() as issuer:
        settings = SETTINGS | issuer.settings() | (settings or {})
        with TokenSite(binary, directory, settings, count) as site:
            site.issuer = issuer
            yield site
            logs = "".join(server.log() for server in site.servers)
            assert not issuer.leaks(logs + site.refusals())


class TokenSite(Site):
    def refusals(self):
        return self.run("clients", "--refused", "--server", f"unix:{self.first.data}/admin/socket")

    def outcomes(self, token, server=None):
        """The outcomes of reading `orders` on the four ports."""
        ports = (self.over_grpc, self.over_kafka, self.over_http, self.over_schemas)
        return [over(server or self.first, Proof(token=token)) for over in ports]

    def over_grpc(self, server, proof):
        try:
            assert list(self.consume(server, proof))[0].records[0].value == b"one"
        except grpc.RpcError as error:
            assert not self.issuer.leaks(error.details())
            names = {"UNAUTHENTICATED": REFUSED, "PERMISSION_DENIED": DENIED, "UNAVAILABLE": LATER}
            return names.get(error.code().name, error)
        return OK

    def over_kafka(self, server, proof):
        try:
            with self.kafka(server, proof) as connection:
                return describe(connection)
        except ConnectionRefusedError:
            return REFUSED
        except ConnectionResetError:
            return LATER

    def over_http(self, server, proof):
        status, body = self.get(server, "/api/v1/topics/orders/records", proof)
        return {200: OK, 401: REFUSED, 403: DENIED, 503: LATER}.get(status, body)

    def over_schemas(self, server, proof):
        path = "/subjects/orders-value/versions"
        status = Registry(server).raw("GET", path, headers=proof.headers)[0]
        return {404: OK, 401: REFUSED, 403: DENIED, 503: LATER}.get(status, status)

    def launch(self, home, *arguments, at=None, **variables):
        """Starts a command that calls the gRPC port, and keeps its files in a folder."""
        variables = (at or self.first).client_environment() | variables
        return subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", self.binary, *map(str, arguments)],
            env=variables | {"XDG_CONFIG_HOME": str(home)},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def finish(self, process, status=0):
        """The output of a command."""
        try:
            output = process.communicate(timeout=SECONDS)[0]
        finally:
            process.kill()
        assert process.returncode == status and not self.issuer.leaks(output), output
        return output

    def command(self, home, *arguments, status=0, **options):
        return self.finish(self.launch(home, *arguments, **options), status)


def describe(connection):
    """The outcome of a Kafka request for the metadata of `orders`."""
    send(connection, 3, 0, struct.pack(">i", 1) + string("orders"))
    head, _, _ = receive(connection).partition(string("orders"))
    return {0: OK, 29: DENIED}[int.from_bytes(head[-2:])]
