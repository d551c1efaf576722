# SPDX-License-Identifier: Apache-2.0
"""A gateway in front of the store answers for it, and its answers prove nothing."""

import http.server
import re
import subprocess
import threading

import pytest

from cluster import SECONDS
from gateways import ANSWERS, Answer, Relay
from restores import TIERED, make_site  # noqa: F401
from server import environment, eventually
from stores import bucket, object_store  # noqa: F401
from tiers import (
    FAILURE, KAFKA_STORAGE_ERROR, LOST, Topic, problems, standalone, wait_for_problem,
    wait_until_solved)


@pytest.fixture
def gateway(object_store):
    """Passes on each request for which `answer` returns None."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Relay) as gateway:
        gateway.store_address = object_store.host, object_store.port
        gateway.answer = lambda _: None
        gateway.settings = {"remote.endpoint": f"http://127.0.0.1:{gateway.server_port}"}
        threading.Thread(target=gateway.serve_forever, args=(0.05,), daemon=True).start()
        yield gateway
        gateway.shutdown()


@pytest.fixture
def server(binary, tmp_path, object_store, gateway):
    with standalone(binary, tmp_path, object_store, gateway.settings) as server:
        yield server


def check(binary, settings):
    return subprocess.run([binary, "remote", "check"], env=environment(settings), text=True,
                          capture_output=True, timeout=SECONDS)


@pytest.mark.parametrize("answer", ["error", "page", "empty", "etag"])
def test_a_segment_that_the_gateway_drops_is_uploaded_again(server, gateway, answer):
    def drop(request):
        is_segment = request.kind == "PUT" and request.path.endswith("segment")
        return ANSWERS[answer] if is_segment else None

    gateway.answer = drop
    topic = Topic(server).write(2)
    eventually(lambda: topic.stores() != [0, 6] or any(
        "PUT" in message for message in problems(server, FAILURE)))
    assert topic.stores() == [0, 6] and not topic.objects(server.bucket)
    gateway.answer = lambda _: None
    topic.wait_for_eviction()
    assert server.stop() == 0
    server.start()
    topic.check()


def test_a_foreign_answer_to_a_read_is_no_loss(server, gateway):
    topic = Topic(server).write(2).wait_for_eviction()
    assert server.stop() == 0
    gateway.answer = lambda request: (
        ANSWERS["416"] if request.kind == "GET" and topic.id in request.path else None)
    server.start()
    assert topic.fetch(0).error_code == KAFKA_STORAGE_ERROR
    wait_for_problem(server, FAILURE, "HTTP 416")
    assert not problems(server, LOST)
    gateway.answer = lambda _: None
    eventually(lambda: not topic.fetch(0).error_code)
    topic.check()
    wait_until_solved(server, FAILURE)


@pytest.mark.parametrize("kind, answer", [
    *(("PUT", name) for name in ("error", "page", "empty", "etag")),
    *(("GET", name) for name in ("error", "page", "empty", "404", "416")),
    *(("DELETE", name) for name in ("error", "page", "empty", "404")),
    ("LIST", "error"), ("LIST", "page"), ("LIST", "listing")])
def test_remote_check_names_the_call_with_a_foreign_answer(binary, bucket, gateway, kind, answer):
    gateway.answer = lambda request: ANSWERS[answer] if request.kind == kind else None
    result = check(binary, bucket.settings | gateway.settings)
    assert result.returncode == 1 and f"{kind} check/" in result.stdout, result.stdout


@pytest.mark.parametrize("has_md5", [True, False], ids=["md5", "opaque"])
def test_a_whole_range_may_be_answered_with_200(binary, tmp_path, object_store, gateway, has_md5):
    agents, wholes = set(), []

    def rewrite(request):
        agents.add(request.headers["user-agent"])
        answer = request.ask_store()
        if "etag" in answer.headers and not has_md5:
            answer.headers["etag"] = '"opaque-1"'
        if answer.headers.get("content-range", "").endswith(f"/{len(answer.body)}"):
            wholes.append(answer.headers.pop("content-range"))
            answer.status = 200
        return answer

    gateway.answer = rewrite
    with standalone(binary, tmp_path, object_store, gateway.settings) as server:
        result = check(binary, server.bucket.settings | gateway.settings)
        assert result.returncode == 0 and wholes, result.stdout
        topic = Topic(server).write(2).wait_for_eviction()
        assert server.stop() == 0
        server.start()
        topic.check()
        assert not problems(server, FAILURE)
    [agent] = agents
    assert re.fullmatch(r"Cordwood/\d+\.\d+\.\d+", agent)


REFUSALS = {"archived": (403, "InvalidObjectState"), "kms": (400, "KMS.NotFoundException")}


@pytest.mark.parametrize(("refusal", "suffixes"), [
    ("archived", (".segment", ".tail")), ("kms", (".segment", ".tail", ".manifest"))],
    ids=["archived", "kms"])
def test_an_object_that_the_store_refuses_to_read_counts_as_lost(
        make_site, gateway, refusal, suffixes):
    settings = gateway.settings | {"remote.sweep.points": "1"}
    site = make_site(settings=settings, is_standalone=True)
    site.run("topic", "create", "orders", *TIERED)
    values = site.write_evicted("orders")
    site.save()
    status, code = REFUSALS[refusal]
    old = tuple(key for key in site.keys(site.folder("orders")) if key.endswith(suffixes))
    gateway.answer = lambda request: (
        Answer(status, f"<Error><Code>{code}</Code></Error>".encode())
        if request.kind == "GET" and request.path.endswith(old) else None)
    site.wait_for_problem(LOST, "cannot be read")
    assert site.attempt("cluster", "status").stdout.startswith("unhealthy")
    assert site.attempt("remote", "verify").returncode == 1
    new = make_site(settings=settings)
    assert "--skip-missing" in new.refusal("cluster", "restore", site.id, "--yes")

    gateway.answer = lambda _: None
    site.wait_until_untroubled(LOST)
    assert site.read("orders") == values
