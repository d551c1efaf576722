# SPDX-License-Identifier: Apache-2.0
"""The plan of `--all-features`, the faults of its gateway, and the check of the status."""

import contextlib
import http.client
import http.server
import itertools
import pathlib
import sys
import threading
import types

import pytest

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "Interop"), str(HERE.parent / "PowerCut")]

import faults  # noqa: E402
import features  # noqa: E402
from gateways import Answer, Relay  # noqa: E402
from outages import FAILURE, LOSS, LOST, OUTAGES, Gateway, check_problems  # noqa: E402

KEY, CONTENT = "cluster/logs/topic-0/1.segment", b"records"


def planned(seed, kinds, rounds):
    return list(itertools.islice(features.plan(seed, kinds), rounds * len(kinds)))


def test_the_plan_begins_with_each_kind_and_depends_only_on_the_seed():
    first = planned(7, features.KINDS, 1)
    assert sorted(fault.kind for fault in first) == sorted(features.KINDS)
    assert first == planned(7, features.KINDS[::-1], 1) != planned(8, features.KINDS, 1)


def test_each_outage_but_the_loss_of_objects_overlaps_each_short_fault():
    overlaps = [fault for fault in planned(7, features.KINDS, 100) if fault.outage]
    assert {fault.outage for fault in overlaps} == set(OUTAGES) - {LOSS}
    assert {fault.kind for fault in overlaps} == set(faults.KINDS)


@pytest.mark.parametrize("kind, problems, is_wrong", [
    ("bucket-errors", [FAILURE], False),
    ("bucket-errors", [], True),
    ("bucket-errors", [FAILURE, LOST], True),
    ("bucket-slow", [], False),
    (LOSS, [LOST], False),
    (LOSS, ["bucket-disputed"], True)])
def test_the_status_names_a_total_outage_and_nothing_worse(kind, problems, is_wrong):
    assert any(check_problems(kind, [(problem, "") for problem in problems])) == is_wrong


@pytest.fixture
def gateway():
    """Its store keeps `objects` in memory, and its partial outages hit every request."""
    objects = {}

    def answer(request):
        key = request.path.removeprefix("/bucket/")
        if request.command == "GET":
            return Answer(200, objects[key])
        objects[key] = request.body
        return Answer(200)

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Relay) as store:
        store.answer = answer
        threading.Thread(target=store.serve_forever, args=(0.01,), daemon=True).start()
        bucket = types.SimpleNamespace(
            store=types.SimpleNamespace(host="127.0.0.1", port=store.server_port),
            delete=objects.pop)
        with contextlib.closing(Gateway(bucket, 1)) as gateway:
            gateway.objects, gateway.chance.random = objects, lambda: 0
            yield gateway
        store.shutdown()


def ask(gateway, method, body=None):
    """The status and the body, or None without a whole response."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", gateway.server_port)) as client:
        with contextlib.suppress(ConnectionError, http.client.IncompleteRead):
            client.request(method, f"/bucket/{KEY}", body)
            response = client.getresponse()
            return response.status, response.read()
    return None


@pytest.mark.parametrize("kind, statuses, is_stored", [
    ("bucket-refusing", [None], False), ("bucket-errors", range(500, 505), False),
    ("bucket-throttled", [429, 503], False), ("bucket-unanswered", [None], True),
    ("bucket-lying", [200], False), (LOSS, [200], False)])
def test_an_upload_fails_only_during_its_outage(gateway, kind, statuses, is_stored):
    with gateway.failing(kind):
        status, _ = ask(gateway, "PUT", CONTENT) or (None, None)
    assert status in statuses and (KEY in gateway.objects) == is_stored
    assert ask(gateway, "PUT", CONTENT) == (200, b"") and gateway.objects == {KEY: CONTENT}
    assert gateway.hits == {kind: 1}


def test_a_download_is_cut_off_or_has_one_flipped_bit(gateway):
    gateway.objects[KEY] = CONTENT
    with gateway.failing("bucket-cut"):
        assert ask(gateway, "GET") is None
    with gateway.failing("bucket-corrupt"):
        _, body = ask(gateway, "GET")
    assert (int.from_bytes(body) ^ int.from_bytes(CONTENT)).bit_count() == 1
