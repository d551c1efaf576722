# SPDX-License-Identifier: Apache-2.0
"""Clusters that make a restore point every second, and the commands that restore them."""

import json
import shutil
import subprocess
import threading
import time

import pytest

from cluster import SECONDS, Cluster
from server import environment, eventually
from stores import Proxy

SETTINGS = {"remote.point.interval": "1s", "topics.default.remote.storage.enable": "true",
            "limits.producer.idle": "1s"}
# The settings of a topic that evicts each segment as soon as it can.
TIERED = ("--set", "segment.ms=200ms", "--set", "local.retention.ms=1")
POINTS_PER_SWEEP = 12


class Gate(Proxy):
    """A proxy that can hold back chosen requests."""

    def __init__(self, port):
        self.words = None
        self.is_holding = threading.Event()
        self.is_open = threading.Event()
        super().__init__(port)

    def hold(self, *words):
        """Holds the requests that have all these words in their first line, until `resume`."""
        self.is_open.clear()
        self.words = [word.encode() for word in words]

    def resume(self):
        self.is_open.set()
        super().resume()

    def close(self):
        super().close()
        self.is_open.set()

    def send(self, target, data):
        line = data.partition(b"\r\n")[0]
        if self.words and all(word in line for word in self.words):
            self.is_holding.set()
            self.is_open.wait()
        super().send(target, data)


class Site(Cluster):
    """A cluster with a proxy of its own. Commands use the local socket, which has all rights."""

    def __init__(self, binary, directory, bucket, count, settings, is_standalone):
        super().__init__(binary, directory, count)
        self.binary, self.directory, self.bucket = binary, directory, bucket
        self.proxy = Gate(bucket.store.port)
        self.first = self.servers[1]
        self.id = None
        for server in self.servers.values():
            server.settings = {
                **({} if is_standalone else server.settings), **bucket.settings,
                "remote.endpoint": self.proxy.endpoint, **SETTINGS, **settings}

    def start(self):
        super(Cluster, self).start()
        self.id = self.remote()["cluster"]
        # Only a server that has found the cluster's identity in the bucket makes points.
        self.wait_for_point(1)
        return self

    def restart(self):
        """Kills all servers, and starts them with their disks."""
        self.kill()
        for server in self.servers.values():
            server.launch()
        for server in self.servers.values():
            server.wait_until_ready()

    def vanish(self):
        self.kill()
        shutil.rmtree(self.directory, ignore_errors=True)

    # Commands

    def launch(self, *words):
        return subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", self.binary, *map(str, words)], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env=environment({"data_dir": self.first.data}))

    def attempt(self, *words, text=""):
        return subprocess.run(
            [self.binary, *map(str, words)], input=text, capture_output=True, text=True,
            timeout=3 * SECONDS, env=environment({"data_dir": self.first.data}))

    def run(self, *words, text=""):
        result = self.attempt(*words, text=text)
        assert result.returncode == 0, f"{words}:\n{result.stdout}{result.stderr}"
        return result.stdout

    def refusal(self, *words):
        result = self.attempt(*words)
        assert result.returncode != 0, f"{words}:\n{result.stdout}{result.stderr}"
        return result.stderr

    def json(self, *words):
        return json.loads(self.run(*words, "-o", "json"))

    def remote(self):
        return self.json("remote", "status")

    def problems(self):
        """The messages of `cluster status` by their kind."""
        status = json.loads(self.attempt("cluster", "status", "-o", "json").stdout)
        return {problem["kind"]: problem["message"] for problem in status["problems"]}

    def wait_for_problem(self, kind, text=""):
        try:
            eventually(lambda: text in self.problems().get(kind, "") and kind in self.problems(),
                       2 * SECONDS, f"the problem {kind} {text}")
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.problems()}") from None

    def wait_until_untroubled(self, *kinds):
        eventually(lambda: not self.problems().keys() & kinds, 2 * SECONDS, f"the end of {kinds}")

    # Records

    def write(self, topic, values, partition=0):
        self.run("produce", topic, "-p", partition, text="".join(f"{each}\n" for each in values))
        return list(values)

    def read(self, topic, *options):
        return self.run("consume", topic, *options).split()

    def partitions(self, topic):
        return self.json("topic", "describe", topic)["partition_states"]

    def write_evicted(self, topic, name="old", partition=0):
        """Writes to a `TIERED` topic until some new records are only in the bucket."""
        values, start = [], len(self.read(topic, "-p", partition))

        def is_evicted():
            values.extend(self.write(topic, [f"{name}-{len(values)}"], partition))
            time.sleep(0.2)
            return (self.partitions(topic)[partition].get("local_start") or 0) > start
        eventually(is_evicted, SECONDS, f"an eviction in {topic}")
        return values

    # The bucket

    def keys(self, folder=""):
        return set(self.bucket.list(f"{self.id}/{folder}"))

    def folder(self, topic):
        """The folder of a topic's logs."""
        return "logs/" + self.json("topic", "describe", topic)["id"]

    def points(self):
        """The numbers of the stored points, ascending."""
        return sorted(int(key.split("/")[-1][:20]) for key in self.keys("points/0"))

    def wait_for_point(self, number):
        def is_stored():
            time.sleep(0.1)
            return max(self.points(), default=0) >= number
        eventually(is_stored, 3 * SECONDS, f"point {number}")

    def save(self):
        """Waits for a point with all that has happened so far, and returns its number."""
        # A cluster has no point right after its restore.
        self.wait_for_point(1)
        # The round of the next point may have begun already.
        number = max(self.points()) + 2
        self.wait_for_point(number)
        return number

    def wait_for_sweep(self):
        """Waits until a sweep has begun, and decided what it deletes."""
        number = max(self.points()) + 1
        interval = self.first.settings.get("remote.sweep.points", POINTS_PER_SWEEP)
        self.wait_for_point(number + -number % interval + 1)

    def restore(self, source, *options):
        output = self.run("cluster", "restore", source.id, *options, "--yes")
        assert f"of cluster {source.id}\nReplicas are being added" in output, output
        self.run("cluster", "status", "--wait")
        return self


@pytest.fixture
def make_site(binary, tmp_path, bucket):
    """Starts clusters that share a bucket; of one server, unless a test needs more."""
    sites = []

    def make(count=1, settings=None, is_standalone=False, prepare=lambda site: site.start()):
        sites.append(Site(binary, tmp_path / str(len(sites)), bucket, count, settings or {},
                          is_standalone))
        prepare(sites[-1])
        return sites[-1]

    yield make
    for site in sites:
        site.kill()
        # pytest shows this output if the test has failed.
        for log in sorted(site.directory.glob("*/*.log")):
            print(f"--- {log}\n{log.read_text()[-2000:]}")
        site.vanish()
        site.proxy.close()
