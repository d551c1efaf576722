# SPDX-License-Identifier: Apache-2.0
"""Rollouts, evictions and uninstalling never take away a majority, and never hang."""

import os

import pytest

from chart import CHART, helm
from control_plane import APIError
from pods import BROKEN_TAG, get
from release import throughout, until


def are_untouched(pods):
    return not any(pod.is_terminating for pod in pods)


@pytest.mark.usefixtures("plaintext")
def test_a_lagging_pod_holds_a_rollout_under_load(release):
    release.install({"settings.leader.replication.throttled.rate": "64KiB"})
    pods = release.settle()
    pods[0].cordwood("topic", "create", "bulk")
    with release.load() as progress:
        release.kubelet.pending = {"cordwood-2"}
        release.upgrade({"settings.leader.replication.throttled.rate": "100MiB"})
        until(lambda: pods[2].exit_statuses, "the stop of the highest pod")
        # At the old pods' rate, copying this takes longer than the test.
        pods[0].cordwood("produce", "bulk", "--timeout", "3m",
                         text="".join(os.urandom(1 << 16).hex() + "\n" for _ in range(400)))
        release.kubelet.pending = set()
        lagging = release.successor(pods[2])
        until(lambda: "catching-up" in get(lagging.url("readinessProbe"))[1], "the copy")
        throughout(20, lambda: are_untouched(pods[:2]) and not lagging.is_ready, "a held rollout")
        progress()
        pods[0].cordwood("topic", "delete", "bulk", "--yes")
        release.settle()
    assert [pod.exit_statuses for pod in pods] == [[0], [0], [0]]


def check_that_the_stop_waits(pod, progress):
    until(lambda: "shutdown delayed" in pod.log() or pod.exit_statuses, "the signal")
    throughout(15, pod.container.is_running, "a server that keeps serving")
    progress()
    assert "stopping" in get(pod.url("readinessProbe"))[1]


def test_a_rollout_waits_for_a_pod_that_is_down_but_uninstalling_does_not(release):
    release.install()
    pods = release.settle()
    with release.load() as progress:
        release.crash(pods[0])
        release.upgrade({"image.tag": "next"})
        check_that_the_stop_waits(pods[2], progress)
        release.revive()
        current = release.settle()
    assert pods[2].exit_statuses == [0]

    # The limit of `until` is shorter than shutdown.wait.
    helm("uninstall", "cordwood")
    until(lambda: not release.kubelet.pods, "the end of all pods")
    assert [pod.exit_statuses for pod in current] == [[0], [0], [0]]
    helm("install", "cordwood", CHART, values=release.values)
    assert release.settle()[0].cordwood("consume", "load", "-n", 1)


@pytest.mark.usefixtures("plaintext")
def test_a_rollout_waits_for_an_evicted_pod(release):
    release.install()
    pods = release.settle()
    with release.load() as progress:
        release.kubelet.pending = {"cordwood-0"}
        release.evict(pods[0])
        with pytest.raises(APIError, match="disruption budget"):
            release.evict(pods[1])
        until(lambda: "cordwood-0" not in release.kubelet.pods, "the eviction")
        release.upgrade({"image.tag": "next"})
        check_that_the_stop_waits(pods[2], progress)
        release.kubelet.pending = set()
        release.settle()
    assert [pod.exit_statuses for pod in pods] == [[0], [0], [0]]


@pytest.mark.parametrize("values", [{"image.tag": BROKEN_TAG}, {"settings.log.level": "loud"}],
                         ids=["image", "setting"])
@pytest.mark.usefixtures("plaintext")
def test_a_bad_revision_halts_at_one_pod_and_is_rolled_back(release, values):
    release.install()
    pods = release.settle()
    with release.load() as progress:
        release.upgrade(values)
        bad = release.successor(pods[2])
        until(lambda: len(bad.exit_statuses) >= 3, "three failed starts")
        progress()
        # An old pod still starts with its own revision.
        release.crash(pods[0])
        release.revive()
        progress()
        assert are_untouched(pods[:2])
        helm("rollback", "cordwood")
        assert release.settle()[:2] == pods[:2]
