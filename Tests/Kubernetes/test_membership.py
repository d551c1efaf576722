# SPDX-License-Identifier: Apache-2.0
"""Pods found one cluster and keep it, whatever happens to their addresses, volumes and number."""

import re

import pytest

from chart import HEADLESS, Refused, output
from release import kubectl, metadata, throughout, until


def cluster_ids(pods):
    return {metadata(f"{pod.name}.{HEADLESS}:9092").cluster_id for pod in pods}


def test_pods_stay_live_while_a_seed_is_minutes_late(release):
    release.kubelet.pending = {"cordwood-0", "cordwood-1"}
    notes = release.install({"networkPolicy.enabled": True})
    until(release.pod(2).log, "the start of the highest pod")
    release.kubelet.pending = {"cordwood-1"}
    early = [release.pod(0), release.pod(2)]
    throughout(120, lambda: not any(pod.is_ready for pod in early), "no ready pod")
    release.kubelet.pending = set()

    commands = "\n".join(re.findall(r"^    (.*)$", notes, re.M))
    assert output("bash", "-ec", commands).endswith("\nhello\n")
    pods = release.settle()
    assert len(cluster_ids(pods)) == 1
    assert [pod.failed_liveness + pod.exit_statuses for pod in pods] == [[], [], []]


def test_all_pods_die_and_swap_addresses_under_stale_dns(release):
    release.install()
    pods, kubelet = release.settle(), release.kubelet
    ids = cluster_ids(pods)
    with release.load():
        kubelet.services.is_dns_stale = True
        kubelet.pending = {pod.name for pod in pods}
        release.crash(*pods)
        kubectl("delete", "pods", "--all", "--wait=false")
        until(lambda: not kubelet.pods, "the deletion of the pods")
        kubelet.next_hosts = {pod.name: pods[index - 1].host for index, pod in enumerate(pods)}
        kubelet.pending = set()
        release.revive()
        swapped = [release.successor(pod) for pod in pods]
        throughout(30, lambda: not any(pod.exit_statuses for pod in swapped), "no exit")
        kubelet.services.is_dns_stale = False
        assert cluster_ids(release.settle()) == ids


@pytest.mark.usefixtures("plaintext")
def test_one_founder_grows_to_three_and_loses_its_volume(release):
    release.install({"founders": 1, "replicas": 1})
    (founder,) = release.settle()
    ids = cluster_ids([founder])
    with release.load():
        release.upgrade({"replicas": 3})
        assert release.settle()[0] is founder
        release.lose_volumes(founder)
        assert cluster_ids(release.settle()) == ids
    assert {server["number"] for server in release.ask("servers")} == {2, 3, 4}


@pytest.mark.usefixtures("plaintext")
def test_a_pod_that_lost_an_only_copy_joins_after_a_recovery(release):
    release.install()
    pods = release.settle()
    pods[0].cordwood("topic", "create", "single", "--partitions", 3, "--set", "replicas=1")
    (emptied,) = release.lose_volumes(release.settle()[1])
    until(lambda: "only copy" in emptied.log(), "the reason for the wait")
    pods[0].cordwood("cluster", "recover", emptied.name, "--yes")
    release.settle()


@pytest.mark.usefixtures("plaintext")
def test_all_seeds_of_five_pods_lose_their_volumes(release):
    release.install({"replicas": 5})
    pods = release.settle()
    ids = cluster_ids(pods)
    pods[0].cordwood("topic", "create", "kept", "--set", "replicas=5")
    pods[0].cordwood("produce", "kept", text="hello\n")
    release.settle()
    # With the survivors down, only their DNS records tell the seeds that a cluster exists.
    release.crash(*pods)
    seeds = release.lose_volumes(*pods[:3])
    until(lambda: any("no response from" in pod.log() for pod in seeds), "the search for survivors")
    throughout(20, lambda: not any(pod.is_ready for pod in seeds), "no second cluster")
    release.revive()
    throughout(20, lambda: not any(pod.is_ready for pod in seeds), "no second cluster")

    until(lambda: "(cordwood-4)" not in pods[3].cordwood("cluster", "recover"), "both survivors")
    pods[3].cordwood("cluster", "recover", *(pod.name for pod in seeds), "--yes")
    assert cluster_ids(release.settle()) == ids
    assert seeds[0].cordwood("consume", "kept") == "hello\n"


@pytest.mark.usefixtures("plaintext")
def test_shrinking_needs_a_drain_and_a_removed_server_explains_its_claim(release):
    release.install({"replicas": 4})
    pods = release.settle()
    with pytest.raises(Refused, match="cluster drain.*cordwood-3 and higher.*drainedTo=3"):
        release.upgrade({"replicas": 3})
    with pytest.raises(Refused, match="founders must stay 3"):
        release.upgrade({"founders": 4})
    pods[0].cordwood("cluster", "drain", "cordwood-3", "--wait")
    pods[0].cordwood("cluster", "remove", "cordwood-3", "--yes")
    release.upgrade({"replicas": 3, "drainedTo": 3})
    assert release.settle() == pods[:3]

    release.upgrade({"replicas": 4, "drainedTo": 0})
    removed = release.successor(pods[3])
    until(lambda: removed.is_ready or len(removed.exit_statuses) >= 2, "two failed starts")
    assert not removed.is_ready
    assert "was removed from the cluster" in removed.log()
    release.lose_volumes(removed)
    assert release.settle()[:3] == pods[:3]
