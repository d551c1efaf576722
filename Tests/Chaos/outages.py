# SPDX-License-Identifier: Apache-2.0
"""Faults of the bucket, and the gateway between the servers and MinIO that injects them."""

import collections
import contextlib
import http.server
import random
import re
import sys
import threading
import time
import urllib.parse
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from gateways import ANSWERS, Answer, Relay
from network import run
from stores import Bucket

FAILURE, LOST = "bucket-failure", "bucket-object-lost"
# The share of the requests that a partial outage hits. The others make progress in between.
SHARE = 0.5
DELAY_SECONDS = (0.5, 4)
ERRORS = {500: "InternalError", 502: "BadGateway", 503: "ServiceUnavailable", 504: "GatewayTimeout"}
THROTTLES = {503: "SlowDown", 429: "TooManyRequests"}

# The kind and the message of a problem in the status.
Problem = tuple[str, str]


class Request(Relay):
    # A server that loses its power leaves its connections open.
    timeout = 120

    @property
    def key(self) -> str:
        """The object's key; empty for a listing."""
        return urllib.parse.unquote(self.path.partition("?")[0][1:].partition("/")[2])

    def log_message(self, *_: object) -> None:
        pass


class Gateway(http.server.ThreadingHTTPServer):
    """Passes the servers' requests on to the store, except during an outage."""

    request_queue_size = 256

    def __init__(self, bucket: Bucket, seed: int) -> None:
        super().__init__((bucket.store.host, 0), Request)
        self.bucket = bucket
        self.store_address = bucket.store.host, bucket.store.port
        self.endpoint = f"http://{bucket.store.host}:{self.server_port}"
        self.chance = random.Random(f"{seed} gateway")
        self.kind = ""
        # The requests or packets that each kind of outage has hit.
        self.hits: collections.Counter[str] = collections.Counter()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_bind(self) -> None:
        """Binds without looking up the host's name, since this network has no name server."""
        self.socket.bind(self.server_address)
        self.server_port = self.socket.getsockname()[1]

    def close(self) -> None:
        self.kind = ""
        self.shutdown()
        self.server_close()

    @contextlib.contextmanager
    def failing(self, kind: str) -> Iterator[None]:
        self.kind = kind
        try:
            with self.unreachable() if kind == UNREACHABLE else contextlib.nullcontext():
                yield
        finally:
            self.kind = ""

    @contextlib.contextmanager
    def unreachable(self) -> Iterator[None]:
        """Uses a table of its own, because the end of a network fault removes all cuts."""
        run("nft", "-f", "-", text=f"""
            table ip bucket {{
             chain input {{
              type filter hook input priority 0
              iifname eth0 tcp dport {self.server_port} counter drop
             }}
            }}
            """)
        yield
        table = run("nft", "list", "table", "ip", "bucket")
        self.hits[UNREACHABLE] += int(re.findall(r"packets (\d+)", table)[0])
        run("nft", "delete", "table", "ip", "bucket")

    def answer(self, request: Request) -> Answer | None:
        """Returns None to pass the request on, and raises `ConnectionError` to hang up."""
        if len(request.body) < int(request.headers.get("content-length", 0)):
            raise ConnectionError
        kind = self.kind
        outage = OUTAGES.get(kind)
        if not outage or not outage.affects(request) or self.chance.random() >= outage.share:
            return None
        self.hits[kind] += 1
        return outage.answer(self, request)

    def handle_error(self, request: object, client_address: object) -> None:
        if not isinstance(sys.exception(), OSError):
            super().handle_error(request, client_address)


def hang_up(_gateway: Gateway, _request: Request) -> Answer:
    raise ConnectionError


def error_of(codes: dict[int, str]) -> Callable[[Gateway, Request], Answer]:
    def answer(gateway: Gateway, _request: Request) -> Answer:
        status = gateway.chance.choice(list(codes))
        return Answer(status, f"<Error><Code>{codes[status]}</Code></Error>".encode())
    return answer


def delay(gateway: Gateway, request: Request) -> Answer:
    time.sleep(gateway.chance.uniform(*DELAY_SECONDS))
    return request.ask_store()


def hold(gateway: Gateway, request: Request) -> Answer:
    """The request takes effect after the outage, when its server may long have given up."""
    while gateway.kind == "bucket-hung":
        time.sleep(0.2)
    return request.ask_store()


def cut_off(gateway: Gateway, request: Request) -> Answer:
    answer = request.ask_store()
    request.send_head(answer)
    request.wfile.write(answer.body[:gateway.chance.randrange(len(answer.body) or 1)])
    raise ConnectionError


def corrupt(gateway: Gateway, request: Request) -> Answer:
    """Flips a bit of an object on its way to or from the store."""
    request.body = flipped(request.body, gateway.chance)
    answer = request.ask_store()
    if answer.status in (200, 206):
        answer.body = flipped(answer.body, gateway.chance)
    return answer


def flipped(data: bytes, chance: random.Random) -> bytes:
    changed = bytearray(data)
    if changed:
        changed[chance.randrange(len(changed))] ^= 1 << chance.randrange(8)
    return bytes(changed)


def lose_answer(_gateway: Gateway, request: Request) -> Answer:
    request.ask_store()
    raise ConnectionError


def pretend(gateway: Gateway, _request: Request) -> Answer:
    """Answers with status 200, and stores nothing."""
    return ANSWERS[gateway.chance.choice(["error", "page", "empty", "etag"])]


def lose_object(gateway: Gateway, request: Request) -> Answer:
    """Deletes the object before the server learns that it is stored.

    No replica can have confirmed it yet, so none may evict its records. A later deletion could
    fall between a replica's check and its eviction, which is a documented limit."""
    answer = request.ask_store()
    gateway.bucket.delete(request.key)
    return answer


def is_read(request: Request) -> bool:
    return request.command == "GET"


def is_write(request: Request) -> bool:
    return request.command != "GET"


def has_checksums(request: Request) -> bool:
    """Listings and the cluster's small marker objects rely on TLS."""
    return request.command != "DELETE" and ("/logs/" in request.key or "/points/" in request.key)


def is_upload_of_log(request: Request) -> bool:
    return request.command == "PUT" and request.key.endswith((".segment", ".tail", ".manifest"))


class Outage(NamedTuple):
    answer: Callable[[Gateway, Request], Answer]
    affects: Callable[[Request], bool] = lambda _: True
    # The status must name an outage that hits every request.
    share: float = SHARE
    # The problems that the status may have.
    problems: tuple[str, ...] = (FAILURE,)


UNREACHABLE, LOSS = "bucket-unreachable", "bucket-loss"
OUTAGES = {
    # No request arrives, so none is answered.
    UNREACHABLE: Outage(hang_up, lambda _: False, share=1),
    "bucket-refusing": Outage(hang_up, share=1),
    "bucket-errors": Outage(error_of(ERRORS), share=1),
    "bucket-hung": Outage(hold, share=1),
    "bucket-throttled": Outage(error_of(THROTTLES)),
    "bucket-slow": Outage(delay),
    "bucket-cut": Outage(cut_off, is_read),
    "bucket-corrupt": Outage(corrupt, has_checksums, problems=(FAILURE, LOST)),
    "bucket-unanswered": Outage(lose_answer, is_write),
    "bucket-lying": Outage(pretend, lambda request: request.command == "PUT"),
    LOSS: Outage(lose_object, is_upload_of_log, problems=(FAILURE, LOST)),
}


def check_problems(kind: str, new: Iterable[Problem]) -> Iterator[str]:
    """The status names a total outage, and takes no outage for something worse than it is."""
    outage = OUTAGES[kind]
    problems = {problem for problem, _ in new}
    if outage.share == 1 and FAILURE not in problems:
        yield f"the status does not name {FAILURE}"
    yield from (f"the status has {problem}" for problem in sorted(problems - set(outage.problems)))
