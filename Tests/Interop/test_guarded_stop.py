# SPDX-License-Identifier: Apache-2.0
"""`shutdown.wait`: a server keeps serving after SIGTERM while a majority depends on it."""

import time

from server import eventually
from test_remedies import SECONDS, site  # noqa: F401
from test_remedies_replicas import create, produce

GUARDED = {"shutdown.wait": "1h"}
SAFE = "shutting down: no majority depends on this server"


def logs(server, text):
    """Waits for a log line of a server that keeps running."""
    eventually(lambda: text in server.log() or not server.is_running(), SECONDS, text)
    assert server.is_running(), server.log()


def test_servers_that_are_signalled_together_take_turns(site):
    # The first server is the controller, and hands that role over when it stops.
    *pair, third = site.start(3, GUARDED)
    log = create(site, third)
    for server in pair:
        server.process.terminate()
    eventually(lambda: not all(server.is_running() for server in pair), SECONDS, "the first stop")
    early, late = sorted(pair, key=lambda server: server.is_running())
    assert early.wait(SECONDS) == 0 and SAFE in early.log(), early.log()
    logs(late, f"would lose its majority: server {pair.index(early) + 1} is down")
    produce(late, log, 3)

    early.start()
    assert late.wait(SECONDS) == 0 and SAFE in late.log(), late.log()
    produce(third, log, 3)

    # The last two need each other, but there is no cluster left to wait for.
    early.process.terminate()
    logs(early, "shutdown delayed")
    third.process.terminate()
    for server in (early, third):
        assert server.wait(SECONDS) == 0, server.log()
        assert "shutting down: no connected server remains" in server.log()


def test_a_second_signal_and_the_limit_end_the_wait(site):
    first, second, third = site.start(3, GUARDED)
    log = create(site, first)
    third.crash()
    second.process.terminate()
    logs(second, "server 3 is down")
    assert second.stop(SECONDS) == 0, second.log()
    assert "shutting down: the wait was interrupted" in second.log()

    # The wait is longer than shutdown.grace, which must begin afterwards.
    second.settings["shutdown.wait"] = "11s"
    second.start()
    produce(first, log, 1)
    began = time.monotonic()
    assert second.stop(SECONDS) == 0, second.log()
    assert time.monotonic() - began >= 11, second.log()


def test_a_server_without_a_cluster_does_not_wait(site):
    alone = site.make(GUARDED)
    del alone.settings["listen.peers.address"]
    assert alone.start().stop(SECONDS) == 0
    assert "shutting down:" not in alone.log() and "shutdown delayed" not in alone.log()
