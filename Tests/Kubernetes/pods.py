# SPDX-License-Identifier: Apache-2.0
"""Runs a pod from its manifest: variables, volumes, probes, restarts and termination."""

import base64
import http.client
import os
import re
import ssl
import tempfile
import threading
import time
import urllib.error
import urllib.request

from chart import NODE_ADDRESSES
from containers import Container
from network import run

INDEX = "apps.kubernetes.io/pod-index"
RESTART_SECONDS = 3
# An image with this tag exits at once.
BROKEN_TAG = "broken"
UNVERIFIED = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
UNVERIFIED.check_hostname, UNVERIFIED.verify_mode = False, ssl.CERT_NONE


def get(url, timeout=30, context=UNVERIFIED):
    """Returns the status and the body of an answer, or 0 and the reason for its absence."""
    opener = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    try:
        with opener.open(url, timeout=timeout) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 0, str(error)


class Probe:
    """An HTTP probe during one run of a container."""

    def __init__(self, spec, url):
        self.spec, self.url = spec, url
        self.due = time.monotonic() + spec.get("initialDelaySeconds", 0)
        self.failures = 0
        self.passes = False

    def poll(self):
        """Probes if that is due, and returns the answer if it is a failure."""
        if time.monotonic() < self.due:
            return None
        self.due = time.monotonic() + self.spec["periodSeconds"]
        answer = get(self.url, self.spec["timeoutSeconds"])
        if answer[0] == 200:
            self.passes, self.failures = True, 0
            return None
        self.failures += 1
        self.passes &= self.failures < self.spec["failureThreshold"]
        return answer


class Pod:
    """A pod with one container, which a thread of its own keeps running while `may_run()`."""

    def __init__(self, site, manifest, host, resources, may_run=lambda: True):
        self.metadata, self.spec = manifest["metadata"], manifest["spec"]
        (self.container_spec,) = self.spec["containers"]
        self.name, self.host, self.may_run = self.metadata["name"], host, may_run
        self.address = site.network.address(host)
        self.node_address = NODE_ADDRESSES[int(self.metadata["labels"][INDEX])]
        self.directory = site.directory / f"{self.name}-{self.metadata['uid']}"
        self.is_ready = False
        self.failed_liveness = []
        self.exit_statuses = []
        self._deadline = None
        self._projected = {}
        security = self.spec["securityContext"]
        self.project(resources)
        files, self.volumes = self._mounts(site, resources)
        self.container = Container(
            site, self.directory.name, host, (security["runAsUser"], security["runAsGroup"]),
            self._variables(), files, self.volumes)
        self.cordwood, self.log = self.container.cordwood, self.container.log
        self.thread = threading.Thread(target=self._run, daemon=True)
        self.thread.start()

    @property
    def is_terminating(self):
        return self._deadline is not None

    def terminate(self, grace_seconds):
        self._deadline = min(self._deadline or float("inf"), time.monotonic() + grace_seconds)

    def close(self):
        self.terminate(0)
        self.container.kill()
        self.thread.join()

    def url(self, probe):
        request = self.container_spec[probe]["httpGet"]
        ports = {port["name"]: port["containerPort"] for port in self.container_spec["ports"]}
        return (f"{request['scheme'].lower()}://{self.address}:{ports[request['port']]}"
                + request["path"])

    def project(self, resources):
        """Updates the files of Secrets and ConfigMaps atomically, through a symbolic link."""
        for volume in (one for one in self.spec["volumes"] if "projected" in one):
            files = dict(projected_files(volume["projected"]["sources"], resources))
            if files == self._projected.get(volume["name"]):
                continue
            self._projected[volume["name"]] = files
            directory = self.directory / volume["name"]
            directory.mkdir(parents=True, exist_ok=True)
            version = directory / tempfile.mkdtemp(prefix="..", dir=directory)
            version.chmod(0o755)
            for name, content in files.items():
                (version / name).write_bytes(content)
                (version / name).chmod(volume["projected"]["defaultMode"])
                os.chown(version / name, 0, self.spec["securityContext"]["fsGroup"])
                if not (directory / name).is_symlink():
                    (directory / name).symlink_to(f"..data/{name}")
            (directory / "..next").symlink_to(version.name)
            (directory / "..next").replace(directory / "..data")

    def _mounts(self, site, resources):
        files, volumes = {}, {}
        sources = {volume["name"]: volume for volume in self.spec["volumes"]}
        for mount in self.container_spec["volumeMounts"]:
            assert "subPath" not in mount
            reference = sources[mount["name"]].get("persistentVolumeClaim")
            if not reference:
                files[mount["mountPath"]] = self.directory / mount["name"]
                continue
            claim = resources["PersistentVolumeClaim", reference["claimName"]]
            path = volumes[mount["mountPath"]] = site.volume(
                claim["metadata"]["uid"], claim["spec"]["resources"]["requests"]["storage"])
            # Some storage drivers do this at every mount, whatever fsGroupChangePolicy says.
            run("chgrp", "-R", self.spec["securityContext"]["fsGroup"], path)
            run("chmod", "-R", "g+rwX", path)
            run("find", path, "-type", "d", "-exec", "chmod", "g+s", "{}", "+")
        return files, volumes

    def _variables(self):
        fields = {"metadata.name": self.name, "status.podIP": self.address,
                  "status.hostIP": self.node_address}
        variables = {}
        for variable in self.container_spec["env"]:
            path = variable.get("valueFrom", {}).get("fieldRef", {}).get("fieldPath")
            if not path:
                value = re.sub(r"\$\((\w+)\)", lambda match: variables.get(match[1], match[0]),
                               variable.get("value", ""))
            elif label := re.fullmatch(r"metadata\.labels\['(.+)'\]", path):
                value = self.metadata["labels"].get(label[1], "")
            else:
                value = fields[path]
            variables[variable["name"]] = value
        return variables

    def _run(self):
        next_start = 0
        while not self.is_terminating:
            if self.may_run() and time.monotonic() >= next_start:
                self._run_container()
                next_start = time.monotonic() + RESTART_SECONDS
            time.sleep(0.1)

    def _run_container(self):
        is_broken = self.container_spec["image"].endswith(f":{BROKEN_TAG}")
        self.container.start(
            "/usr/bin/false" if is_broken else "cordwood", *self.container_spec["args"])
        liveness, readiness = (Probe(self.container_spec[name], self.url(name))
                               for name in ("livenessProbe", "readinessProbe"))
        was_signalled = False
        while self.container.is_running() and self.may_run():
            if not self.is_terminating:
                # On a busy machine, the first probe can come before the program has been loaded.
                if (failure := liveness.poll()) and liveness.passes:
                    self.failed_liveness.append(failure)
                if liveness.failures >= liveness.spec["failureThreshold"]:
                    break
            elif time.monotonic() >= self._deadline:
                break
            elif not was_signalled:
                self.container.process.terminate()
                was_signalled = True
            readiness.poll()
            self.is_ready = readiness.passes
            time.sleep(0.1)
        self.container.kill()
        self.is_ready = False
        self.exit_statuses.append(self.container.process.returncode)


def projected_files(sources, resources):
    kinds = {"secret": ("Secret", base64.b64decode), "configMap": ("ConfigMap", str.encode)}
    for source in sources:
        ((field, reference),) = source.items()
        if field == "serviceAccountToken":
            token = resources["TokenRequest", "default"]["status"]["token"]
            yield reference["path"], token.encode()
            continue
        kind, decode = kinds[field]
        for item in reference["items"]:
            yield item["path"], decode(resources[kind, reference["name"]]["data"][item["key"]])
