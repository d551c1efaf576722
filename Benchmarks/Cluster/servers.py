# SPDX-License-Identifier: Apache-2.0
"""The tests' cluster on a temporary directory, with servers to be killed and stopped."""

import pathlib
import shutil
import sys
import time

from confluent_kafka.admin import NewTopic

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "Kafka"))

# The first import puts the tests' modules on the path.
from measured import MeasuredServer, new_directory  # noqa: E402
import cluster  # noqa: E402
from cluster import SECONDS  # noqa: E402
from server import eventually  # noqa: E402


class Cluster(cluster.Cluster):
    """Servers by their number in the cluster, which are gone with it."""

    server_kind = MeasuredServer

    def __init__(self, program, parent, level, logs=None, count=3):
        self.logs = logs
        self.directory = new_directory(parent)
        super().__init__(pathlib.Path(program).resolve(), self.directory, count)
        for server in self.servers.values():
            server.settings["log.level"] = level

    def __enter__(self):
        try:
            return self.start()
        except BaseException:
            self.__exit__()
            raise

    def __exit__(self, *_):
        self.kill()
        if self.logs:
            self.keep_logs()
        shutil.rmtree(self.directory, ignore_errors=True)

    def keep_logs(self):
        """Writes one file for each server, with the logs of all its starts."""
        pathlib.Path(self.logs).mkdir(exist_ok=True)
        for server in self.servers.values():
            with open(pathlib.Path(self.logs) / f"{server.settings['node.id']}.log", "ab") as log:
                for start in range(1, server.starts + 1):
                    log.write((server.directory / f"server-{start}.log").read_bytes())

    def restart(self, server, topic):
        """Starts a server that has ended, and waits until it has all records of a topic."""
        server.start()
        self.wait_until_in_sync(topic)
        time.sleep(0.5)

    def create(self, topic, partitions=1, **settings):
        """Creates a topic with a replica on each server; gives the seconds that it took."""
        admin = self.admin()
        admin.list_topics(timeout=SECONDS)
        began = time.monotonic()
        admin.create_topics([NewTopic(topic, partitions, len(self.servers), config=settings)])[
            topic].result(SECONDS)
        return time.monotonic() - began

    def leader(self, topic):
        """The server that leads the topic's first partition."""
        return self.servers[super().leader(topic)]


def until(condition, what):
    """Waits until a condition holds, and gives what it gave."""
    return eventually(condition, SECONDS, what)
