# SPDX-License-Identifier: Apache-2.0
"""Stands in for the scheduler and the kubelets: runs the API's pods, and reports their status."""

import threading

from chart import by_name
from control_plane import CORE, APIError
from pods import INDEX, Pod
from services import Services


class Kubelet:
    def __init__(self, site, api):
        self.site, self.api = site, api
        self.services = Services(site)
        # The current pods by name, and all that ever ran.
        self.pods = {}
        self.history = []
        # Names of pods that get no node, and of pods whose container is killed and stays down.
        self.pending = set()
        self.down = set()
        # The host for the next pod of a name. Others get the one that has been free the longest.
        self.next_hosts = {}
        self.free_hosts = list(site.network.hosts)
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    def close(self):
        self.stopped.set()
        self.thread.join()
        for pod in self.pods.values():
            pod.close()
        self.services.forward({})

    def _run(self):
        while not self.stopped.wait(0.5):
            manifests = self.api.list("Pod")
            resources = by_name(one for kind in ("Secret", "ConfigMap", "PersistentVolumeClaim")
                                for one in self.api.list(kind))
            for manifest in manifests:
                try:
                    self._sync(manifest, resources)
                except APIError as error:
                    # The pod has changed since it was listed.
                    if error.status not in (404, 409):
                        raise
            self.services.sync(self.api.list("Service"),
                               self.api.list("EndpointSlice", "apis/discovery.k8s.io/v1"))

    def _sync(self, manifest, resources):
        metadata = manifest["metadata"]
        pod = self.pods.get(metadata["name"])
        if "deletionTimestamp" in metadata:
            if not pod or not pod.thread.is_alive():
                self._remove(metadata)
                return
            pod.terminate(metadata["deletionGracePeriodSeconds"])
        if pod:
            pod.project(resources)
            self._report(pod, manifest["status"])
        elif metadata["name"] not in self.pending and has_claims(manifest, resources):
            self._start(manifest, resources)

    def _start(self, manifest, resources):
        metadata = manifest["metadata"]
        name = metadata["name"]
        self.api.call("POST", f"{CORE}/pods/{name}/binding", {
            "metadata": {"name": name, "uid": metadata["uid"]},
            "target": {"name": f"node-{metadata['labels'][INDEX]}"}})
        host = self.next_hosts.pop(name, self.free_hosts[0])
        self.free_hosts.remove(host)
        pod = Pod(self.site, manifest, host, resources, lambda: name not in self.down)
        # The `kubectl` of this directory finds the container by this link.
        (self.site.directory / name).symlink_to(pod.container.script)
        self.history.append(pod)
        self.pods = self.pods | {name: pod}

    def _report(self, pod, status):
        conditions = {one["type"]: one["status"] for one in status.get("conditions", [])}
        if conditions.get("Ready") != str(pod.is_ready):
            self.api.call("PATCH", f"{CORE}/pods/{pod.name}/status", {"status": {
                "phase": "Running", "podIP": pod.address, "hostIP": pod.node_address,
                "conditions": [{"type": "Ready", "status": str(pod.is_ready)}]}})

    def _remove(self, metadata):
        name = metadata["name"]
        if name in self.pods:
            self.free_hosts.append(self.pods[name].host)
            (self.site.directory / name).unlink()
            # The test's thread may be iterating over the old dictionary.
            self.pods = {other: pod for other, pod in self.pods.items() if other != name}
        self.api.call("DELETE", f"{CORE}/pods/{name}",
                      {"gracePeriodSeconds": 0, "preconditions": {"uid": metadata["uid"]}})


def has_claims(manifest, resources):
    claims = [resources.get(("PersistentVolumeClaim", volume["persistentVolumeClaim"]["claimName"]))
              for volume in manifest["spec"]["volumes"] if "persistentVolumeClaim" in volume]
    return all(claim and "deletionTimestamp" not in claim["metadata"] for claim in claims)
