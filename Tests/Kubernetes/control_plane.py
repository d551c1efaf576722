# SPDX-License-Identifier: Apache-2.0
"""A real etcd, API server and controller manager on the loopback address of the test's network."""

import contextlib
import http.client
import json
import secrets
import ssl
import subprocess
import threading

from certificates import Authority
from chart import NAMESPACE, NODE_ADDRESSES
from containers import SERVICE_ADDRESSES
from load import SECONDS
from server import eventually

PORT = 6443
HOST = "kubernetes.default.svc"
CORE = f"/api/v1/namespaces/{NAMESPACE}"
CONTROLLERS = "statefulset,endpointslice,disruption,garbagecollector,serviceaccount,pvc-protection"
# The API server refuses every pod that violates the restricted profile.
ADMISSION = {
    "apiVersion": "apiserver.config.k8s.io/v1", "kind": "AdmissionConfiguration",
    "plugins": [{"name": "PodSecurity", "configuration": {
        "apiVersion": "pod-security.admission.config.k8s.io/v1",
        "kind": "PodSecurityConfiguration", "defaults": {"enforce": "restricted"}}}]}


class APIError(Exception):
    def __init__(self, status, text):
        super().__init__(f"{status}: {text}")
        self.status = status


class ControlPlane:
    def __init__(self, directory):
        self.directory = directory
        self.kubeconfig = directory / "kubeconfig"
        self.authority = Authority(directory)
        self.token = secrets.token_hex(16)
        self.processes = []
        self.local = threading.local()
        (directory / "tokens").write_text(f"{self.token},test,test,system:masters\n")
        (directory / "admission").write_text(json.dumps(ADMISSION))
        self.kubeconfig.touch(0o600)
        self.kubeconfig.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {
                "server": f"https://127.0.0.1:{PORT}",
                "certificate-authority": str(self.authority.certificate)}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))

    def start(self, *options):
        certificate, key = self.authority.issue("api", host=HOST)
        self._launch("etcd", "--data-dir=etcd", "--unsafe-no-fsync")
        self._launch(
            "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1",
            f"--secure-port={PORT}", f"--advertise-address={NODE_ADDRESSES[0]}",
            f"--tls-cert-file={certificate}", f"--tls-private-key-file={key}",
            "--token-auth-file=tokens", "--admission-control-config-file=admission",
            f"--service-cluster-ip-range={SERVICE_ADDRESSES}",
            f"--service-account-issuer=https://{HOST}.cluster.local", *options,
            f"--service-account-key-file={certificate}",
            f"--service-account-signing-key-file={key}", "--enable-priority-and-fairness=false")
        eventually(self._is_up, SECONDS, "the start of the API server")
        self._launch("kube-controller-manager", f"--kubeconfig={self.kubeconfig}",
                     f"--controllers={CONTROLLERS}", "--leader-elect=false", "--secure-port=0")
        for index in range(len(NODE_ADDRESSES)):
            self.call("POST", "/api/v1/nodes", {"metadata": {"name": f"node-{index}"}})

    def call(self, method, path, body=None):
        if not hasattr(self.local, "connection"):
            self.local.connection = http.client.HTTPSConnection(
                "127.0.0.1", PORT, timeout=SECONDS,
                context=ssl.create_default_context(cafile=self.authority.certificate))
        kind = "merge-patch+json" if method == "PATCH" else "json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": f"application/{kind}"}
        # The server closes idle connections.
        for is_last in (False, True):
            try:
                self.local.connection.request(method, path, body and json.dumps(body), headers)
                answer = self.local.connection.getresponse()
                break
            except OSError:
                self.local.connection.close()
                if is_last:
                    raise
        text = answer.read().decode()
        if answer.status >= 300:
            raise APIError(answer.status, text)
        return json.loads(text)

    def list(self, kind, group="api/v1"):
        items = self.call("GET", f"/{group}/namespaces/{NAMESPACE}/{kind.lower()}s")["items"]
        return [item | {"kind": kind} for item in items]

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()

    def _launch(self, program, *arguments):
        with open(self.directory / f"{program}.log", "wb") as log:
            self.processes.append(subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", program, *arguments], cwd=self.directory,
                stdin=subprocess.DEVNULL, stdout=log, stderr=log))

    def _is_up(self):
        assert all(process.poll() is None for process in self.processes), "a program has exited"
        with contextlib.suppress(OSError, APIError):
            return self.call("GET", "/api/v1/namespaces/default/services/kubernetes")
        return None
