# SPDX-License-Identifier: Apache-2.0
"""An installation of the chart, as its operator and its clients see it."""

import contextlib
import json
import time

from confluent_kafka.admin import AdminClient

import checker
from chart import BOOTSTRAP, CHART, NAMESPACE, TLS, Refused, gossip_secret, helm, output
from control_plane import CORE
from load import CONNECTION, SECONDS, Idempotent, Reader

PARTITIONS = 3


def kubectl(*arguments, text=""):
    return output("kubectl", "--namespace", NAMESPACE, *arguments, text=text)


def apply(*resources):
    kubectl("apply", "--validate=false", "-f", "-", text="\n".join(map(json.dumps, resources)))


def until(condition, what):
    """Waits until a condition holds, and returns its value. A failed command counts as false."""
    deadline, refusal = time.monotonic() + SECONDS, ""
    while time.monotonic() < deadline:
        try:
            if result := condition():
                return result
        except Refused as error:
            if str(error) != refusal:
                print(f"waiting for {what}: {error}")
            refusal = str(error)
        time.sleep(0.5)
    raise AssertionError(f"waited {SECONDS} s for {what}\n{refusal}")


def throughout(seconds, condition, what):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        assert condition(), f"expected {what}"
        time.sleep(0.5)


def metadata(address):
    return AdminClient({"bootstrap.servers": address, **CONNECTION}).list_topics(timeout=SECONDS)


def brokers(address):
    return {f"{broker.host}:{broker.port}" for broker in metadata(address).brokers.values()}


class Release:
    def __init__(self, kubelet, issuer):
        self.kubelet, self.api, self.issuer = kubelet, kubelet.api, issuer
        self.kafka = f"{BOOTSTRAP}:9092"
        self.values = TLS.copy()

    def install(self, values=None, resources=()):
        """Installs the chart, and returns the output of Helm."""
        kubectl("create", "namespace", NAMESPACE)
        apply(self.issuer.issue(), gossip_secret(), *resources)
        self.values |= values or {}
        return helm("install", "cordwood", CHART, values=self.values)

    def upgrade(self, values):
        helm("upgrade", "cordwood", CHART, values=self.values | values)
        self.values |= values

    def pod(self, index):
        return until(lambda: self.kubelet.pods.get(f"cordwood-{index}"), f"pod {index}")

    def successor(self, pod):
        until(lambda: self.kubelet.pods.get(pod.name, pod) is not pod, f"the next {pod.name}")
        return self.kubelet.pods[pod.name]

    def settle(self):
        """Waits until all pods are current and ready and the cluster is healthy; returns them."""
        count = until(self._rolled_out, "the rollout")
        until(lambda: self.ask("status")["servers"] == count, f"{count} healthy servers")
        return [self.pod(index) for index in range(count)]

    def ask(self, command, index=0):
        return json.loads(self.pod(index).cordwood("cluster", command, "-o", "json"))

    def evict(self, pod):
        self.api.call("POST", f"{CORE}/pods/{pod.name}/eviction", {
            "apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod.name}})

    def crash(self, *pods):
        """Kills the containers, and keeps them down until `revive`."""
        self.kubelet.down |= {pod.name for pod in pods}
        until(lambda: not any(pod.container.is_running() or pod.is_ready for pod in pods),
              "the end of the containers")

    def revive(self):
        self.kubelet.down.clear()

    def lose_volumes(self, *pods):
        self.crash(*pods)
        kubectl("delete", "pvc", "--wait=false", *(f"data-{pod.name}" for pod in pods))
        kubectl("delete", "pod", "--wait=false", *(pod.name for pod in pods))
        successors = [self.successor(pod) for pod in pods]
        self.kubelet.down -= {pod.name for pod in pods}
        return successors

    @contextlib.contextmanager
    def load(self):
        """Writes and reads meanwhile. No client may fail, and each record must be stored once.
        Yields a function that waits until every partition has acknowledged further records."""
        self.pod(0).cordwood("topic", "create", "load", "--partitions", PARTITIONS)
        writer, reader = Idempotent(self, "load", PARTITIONS), Reader(self, "load", PARTITIONS)
        writer.pace = 0.1

        def progress():
            sent = writer.sent
            until(lambda: PARTITIONS == len({
                partition for (partition, _), number in writer.acknowledged.copy().items()
                if number > sent}), "acknowledgements")

        try:
            writer.start()
            progress()
            reader.start()
            yield progress
            progress()
            writer.end()
            found = checker.read_all(self.kafka, "load", PARTITIONS)
            reader.counts = {partition: len(records) for partition, records in found.items()}
            reader.end()
        finally:
            writer.stop()
            reader.stop()
        assert not [*writer.violations, *reader.violations, *checker.check_writer(writer, found),
                    *checker.check_reader(reader, found)]

    def _rolled_out(self):
        assert self.kubelet.thread.is_alive()
        (one,) = self.api.list("StatefulSet", "apis/apps/v1")
        count, status = one["spec"]["replicas"], one["status"]
        counts = {status.get(key) for key in ("replicas", "readyReplicas", "updatedReplicas")}
        ready = sum(pod.is_ready and not pod.is_terminating for pod in self.kubelet.pods.values())
        is_current = status.get("observedGeneration") == one["metadata"]["generation"]
        return is_current and counts == {count} == {ready} and count
