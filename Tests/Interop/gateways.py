# SPDX-License-Identifier: Apache-2.0
"""A gateway in front of an object store, which can answer in its place."""

import contextlib
import dataclasses
import http.client
import http.server


@dataclasses.dataclass
class Answer:
    status: int
    body: bytes = b""
    headers: dict = dataclasses.field(default_factory=dict)


PAGE = Answer(200, b"<html><body>Maintenance</body></html>",
              {"etag": '"5f-25"', "content-type": "text/html"})
ANSWERS = {
    "error": Answer(200, b"<Error><Code>AccessDenied</Code></Error>"), "page": PAGE,
    "empty": Answer(200), "etag": Answer(200, headers={"etag": f'"{"0" * 32}"'}),
    "404": Answer(404, PAGE.body), "416": Answer(416, PAGE.body),
    "listing": Answer(200, b"<ListBucketResult><Prefix>other/</Prefix>"
                           b"<IsTruncated>false</IsTruncated></ListBucketResult>")}


class Relay(http.server.BaseHTTPRequestHandler):
    """Passes a request on to the server's `store_address` if its `answer` returns None."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def relay(self):
        self.body = self.rfile.read(int(self.headers.get("content-length", 0)))
        self.kind = "LIST" if "list-type=" in self.path else self.command
        answer = self.server.answer(self) or self.ask_store()
        self.send_head(answer)
        self.wfile.write(answer.body)

    do_GET = do_PUT = do_DELETE = relay  # noqa: N815

    def send_head(self, answer):
        self.send_response_only(answer.status)
        for name, value in (answer.headers | {"content-length": len(answer.body)}).items():
            self.send_header(name, value)
        self.end_headers()

    def ask_store(self):
        with contextlib.closing(http.client.HTTPConnection(*self.server.store_address)) as store:
            store.request(self.command, self.path, self.body, dict(self.headers))
            response = store.getresponse()
            return Answer(response.status, response.read(), {
                name.lower(): value for name, value in response.getheaders()
                if name.lower() not in ("transfer-encoding", "connection")})
