# SPDX-License-Identifier: Apache-2.0
"""A distributed Kafka Connect worker resumes from topics that compaction has cleaned."""

import http.client
import json

from application import EAGER, SECONDS, Application, read, written
from launcher import next_address

STORES = ["config", "offset", "status"]
PORT = 8083


class Worker(Application):
    """A worker whose REST listener has a loopback address of its own."""

    def __init__(self, java, cluster, directory):
        self.host = next_address()
        settings = {
            "bootstrap.servers": cluster.kafka, "group.id": "connect",
            "listeners": f"http://{self.host}:{PORT}", "plugin.discovery": "service_load",
            "key.converter": "org.apache.kafka.connect.storage.StringConverter",
            "value.converter": "org.apache.kafka.connect.storage.StringConverter",
            "offset.flush.interval.ms": 200, "scheduled.rebalance.max.delay.ms": 0,
            "offset.storage.partitions": 2, "status.storage.partitions": 2}
        for store in STORES:
            settings[f"{store}.storage.topic"] = store
            settings |= {f"{store}.storage.{name}": value for name, value in EAGER.items()}
        properties = directory / "worker.properties"
        properties.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
        super().__init__(
            [*java, "org.apache.kafka.connect.cli.ConnectDistributed", properties], directory)

    def request(self, method, path, body=None):
        """The answer, or None while the worker starts or rebalances."""
        connection = http.client.HTTPConnection(self.host, PORT, timeout=SECONDS)
        try:
            connection.request(method, path, body and json.dumps(body),
                               {"Content-Type": "application/json"})
            response = connection.getresponse()
            return json.loads(response.read() or "{}") if response.status < 300 else None
        except ConnectionError:
            return None
        finally:
            connection.close()

    def call(self, method, path, body=None):
        self.wait_for(lambda: self.request(method, path, body) is not None, True, path)

    def run(self, name, settings):
        self.call("PUT", f"/connectors/{name}/config", settings)
        self.wait_until(name, "RUNNING")

    def wait_until(self, name, state):
        def states():
            status = self.request("GET", f"/connectors/{name}/status")
            return status and [part["state"] for part in (status["connector"], *status["tasks"])]
        self.wait_for(states, [state] * 2, f"the connector {name} and its task")


def source(path, topic, batch=1000):
    return {"connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector",
            "file": str(path), "topic": topic, "batch.size": str(batch)}


def is_cleaned(cluster, topic):
    """Whether records were removed, and no replaced value is left."""
    left = read(cluster, topic)
    return len({record.key for record in left}) == len(left) < written(cluster, topic)


def test_a_worker_resumes_from_cleaned_topics(java, cluster, directory):
    file, empty = directory / "lines.txt", directory / "empty.txt"
    file.touch()
    empty.touch()
    cluster.create("lines")
    lines = []

    def copy(count):
        """Appends lines to the file, and waits until the worker has stored its position."""
        new = [f"line {len(lines) + number}" for number in range(count)]
        lines.extend(new)
        with open(file, "a") as output:
            output.write("".join(f"{line}\n" for line in new))
        worker.wait_for(
            lambda: [json.loads(record.value) for record in read(cluster, "offset")][-1:],
            [{"position": file.stat().st_size}], "the stored position")
        assert [record.value.decode() for record in read(cluster, "lines")] == lines

    with Worker(java, cluster, directory) as worker:
        worker.run("copier", source(file, "lines"))
        worker.run("copier", source(file, "lines", batch=700))
        for name in ("paused", "deleted"):
            worker.run(name, source(empty, "lines"))
        worker.call("PUT", "/connectors/paused/pause")
        worker.wait_until("paused", "PAUSED")
        worker.call("DELETE", "/connectors/deleted")
        for _ in range(3):
            copy(20)
        for store in STORES:
            worker.wait_for(lambda store=store: is_cleaned(cluster, store), True, f"clean {store}")

        cluster.wait_until_in_sync("config")
        leader = cluster.servers[cluster.leader("config")]
        worker.destroy()
        leader.crash()
        worker.start()

        copy(20)
        worker.wait_for(lambda: sorted(worker.request("GET", "/connectors") or []),
                        ["copier", "paused"], "the connectors")
        worker.wait_for(lambda: worker.request("GET", "/connectors/copier/config"),
                        {**source(file, "lines", batch=700), "name": "copier"}, "the last settings")
        worker.wait_until("copier", "RUNNING")
        worker.wait_until("paused", "PAUSED")
        worker.call("PUT", "/connectors/paused/resume")
        worker.wait_until("paused", "RUNNING")
