# SPDX-License-Identifier: Apache-2.0
"""Servers that form a cluster, each on a host and a disk of its own. One host more is spare."""

import pathlib
import shutil
import subprocess
import time

import grpc
from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, NewTopic

from clients import Client, clusters
from clocks import Clock
from disks import Disk
from faulty_disk import FaultyDiskServer
from load import CONNECTION, SECONDS
from network import Network
from server import Server, environment, eventually

SERVERS = 3
PRELOAD = "LD_PRELOAD="


class Host(Server):
    """A host and its server, which keeps its program and its settings, but for its log shards."""

    def __init__(self, number, binary, directory, network, disk):
        super().__init__(binary, directory / f"server-{number}")
        self.number = number
        self.network = network
        self.disk = disk
        self.names = 0
        self.clock = Clock(directory / f"clock-{number}")
        host = network.address(number)
        if disk:
            self.data = disk.path / "data"
        self.settings = {
            "listen.grpc.address": f"{host}:8400",
            "listen.kafka.address": f"{host}:9092", "listen.peers.address": f"{host}:8402",
            "gossip.bind": f"{host}:8401", "insecure_allow_plaintext": "true",
            "disk.low": "64MiB", "disk.critical": "32MiB",
            # Damage that no client reads is found in time after an hour's records too.
            "disk.scrub": "16MiB",
            # On a busy machine, an election takes seconds.
            "shutdown.grace": "50s",
            # Names the elections.
            "log.level": "debug"}

    @property
    def name(self):
        return self.settings["node.id"]

    def renew(self):
        """Takes all data from the server. The next start is that of a new server, with a new name."""
        shutil.rmtree(self.data, ignore_errors=True)
        self.names += 1
        self.settings["node.id"] = f"server-{self.number}" + "abcdefghijklmnopqrstuvwxyz"[self.names - 1]

    def launch(self):
        self.settings["log.shards"] = (1, 2, 5)[(self.number + self.starts) % 3]
        return super().launch()

    def _wrapper(self):
        return [*self.network.hosts[self.number].enter(), *super()._wrapper(), *self.clock.wrapper()]

    def say_if_ended(self):
        """A violation, if the server has ended by itself."""
        if self.process.poll() is not None:
            return [f"server {self.number} ended with {self.process.returncode}: {self.last_words()}"]
        return []

    def last_words(self):
        return " | ".join(self.log().splitlines()[-5:])

    def cut_power(self):
        """Nothing that the server says after the cut may reach anybody: a sync under way may return
        success although its data is lost."""
        self.network.set_link(self.number, False)
        self.disk.cut()
        self.crash()
        self.disk.remount()
        self.network.set_link(self.number, True)


class FaultyDiskHost(FaultyDiskServer, Host):
    """A host whose disk can be slow or hang."""

    def _wrapper(self):
        """Preloads the clock's library too, which the last LD_PRELOAD would otherwise replace."""
        words = super()._wrapper()
        libraries = [word.removeprefix(PRELOAD) for word in words if word.startswith(PRELOAD)]
        return [*words, PRELOAD + ":".join(libraries)]


class Cluster:
    """The hosts, and the network between them. `hosts` are those whose server is in use, by number."""

    def __init__(self, binary, directory, has_disks=True):
        self.binary = binary
        self.directory = pathlib.Path(directory)
        self.network = Network(SERVERS + 1)
        self.hosts = {}
        self.spares = {}
        self.has_disks = has_disks
        self.host_kind = Host
        # The hosts that a lasting fault keeps from the majority, and that operators therefore avoid.
        self.sick = frozenset()
        self.topics = []
        # For each compacted topic, the function that compares the files of a partition's replicas.
        self.compacted = {}
        # Further settings of all servers.
        self.settings = {}
        # The ports of their further listeners, by setting.
        self.ports = {}
        # Whether a clock stays wrong after its fault.
        self.keeps_wrong_clocks = True
        # Servers that are drained, by name: their host, or None if that has another server already.
        self.leaving = {}
        # The last failed call at each host, for the report of a failed run.
        self.refusals = {}
        # The moments at which files were damaged, by the server's name and the log.
        self.damages = {}

    def start(self):
        for number in self.network.hosts:
            disk = Disk(self.directory / f"disk-{number}") if self.has_disks else None
            self.spares[number] = self.host_kind(number, self.binary, self.directory, self.network, disk)
            self.spares[number].settings |= self.settings | {
                setting: f"{self.network.address(number)}:{port}" for setting, port in self.ports.items()}
        # One after the other, so that their numbers are known.
        for number in range(1, SERVERS + 1):
            self.add(number)

    def add(self, number):
        """Lets a spare host join as a new server."""
        host = self.spares.pop(number)
        self.hosts[number] = host
        host.renew()
        host.clock.shift(0)
        self.join(host)

    def join(self, host):
        for one in self.hosts.values():
            # The founder has to find the others too when it comes back while some are silent.
            one.settings["gossip.seeds"] = ",".join(
                f"{self.network.address(number)}:8401" for number in self.hosts if number != one.number)
        host.start(SECONDS)
        eventually(lambda: all(host.name in self.names(other) for other in self.hosts.values()),
                   SECONDS, f"that all servers know {host.name}")

    def crash_if_dispensable(self, host):
        """Kills a server, and returns whether the cluster loses nothing if it never comes back. Otherwise
        the server is started again.

        The status does not tell how many servers vote on the metadata log. The preview of a recovery
        does, but only for a server that is down."""
        eventually(self.allows_restart, SECONDS, "that the cluster can do without one server")
        host.crash()
        others = [other for other in self.hosts.values() if other is not host]
        request = clusters.RecoverClusterRequest(lost_servers=[host.name], confirmed=False)
        losses = eventually(lambda: self.ask("RecoverCluster", request, *others), SECONDS,
                            f"that the cluster tells what is lost without {host.name}")
        if not losses.controller and not losses.partitions:
            return True
        host.start(SECONDS)
        # Leaders change their voters once a second, so that a kill right away would prevent it again.
        time.sleep(3)
        return False

    def allows_restart(self):
        """Whether all partitions, internal ones too, have their voters, with all records."""
        status = self.ask("GetClusterStatus", clusters.GetClusterStatusRequest())
        return status and status.restart_allowed and not status.under_replicated_partitions

    def replace(self, host):
        """Lets a host whose server has lost its disk join as a new server, and drains the lost one."""
        lost = host.name
        host.renew()
        self.join(host)
        self.drain(lost, None)

    def drain(self, name, host):
        request = clusters.SetServerModeRequest(server=name, mode="draining")
        eventually(lambda: self.ask("SetServerMode", request), SECONDS, f"that {name} is drained")
        self.leaving[name] = host

    def remove_drained(self):
        """Removes the servers that have been drained. The cluster refuses to remove the others."""
        for name, host in list(self.leaving.items()):
            if not self.ask("RemoveServer", clusters.RemoveServerRequest(server=name)) and (
                    name in (self.names() or [name])):
                continue
            del self.leaving[name]
            if host:
                host.kill()
                self.spares[host.number] = self.hosts.pop(host.number)

    def wait_until_drained(self):
        eventually(lambda: self.remove_drained() or not self.leaving, SECONDS,
                   f"that {', '.join(self.leaving)} can be removed")

    def names(self, *hosts):
        """The names of the cluster's servers; none without an answer."""
        answer = self.ask("ListServers", clusters.ListServersRequest(), *hosts)
        return [server.name for server in answer.servers] if answer else []

    def ask(self, method, request, *hosts, service="cluster"):
        """The first answer of these servers, or of any, to a call of the cluster's operator."""
        for host in hosts or self.hosts.values():
            try:
                with grpc.insecure_channel(host.address) as channel:
                    stub = getattr(Client(channel), service)
                    return getattr(stub, method)(request, timeout=5)
            except grpc.RpcError as error:
                self.refusals[host.number] = (
                    time.monotonic(), f"{method}: {error.code().name}: {error.details()}")
        return None

    def describe(self):
        """The last refusal of each server and the cluster's status, which explain a failed wait."""
        lines = [f"last refusal of server {number}, {time.monotonic() - moment:.0f} s ago: {text}"
                 for number, (moment, text) in sorted(self.refusals.items())]
        status = self.command("cluster", "status", "--timeout", "10s")
        return "\n".join([*lines, "cordwood cluster status:", status.stdout.rstrip()])

    def command(self, *words):
        """Runs a command that calls any server, and may fail. Its errors are part of its output."""
        addresses = ",".join(f"{self.network.address(number)}:8400" for number in self.hosts)
        return subprocess.run(
            [self.binary, *words, "--server", addresses], text=True, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=environment({}))

    @property
    def kafka(self):
        return ",".join(f"{self.network.address(number)}:9092" for number in self.network.hosts)

    @property
    def grpc(self):
        return ",".join(f"{self.network.address(number)}:8400" for number in self.network.hosts)

    def running(self):
        """The servers in use that have started at least once, and are not sick. Any thread may call."""
        return [host for host in list(self.hosts.values()) if host.kafka and host not in self.sick]

    def admin(self):
        return AdminClient({"bootstrap.servers": self.kafka, **CONNECTION})

    def create(self, name, partitions, **settings):
        # It cancels its calls when it goes, and when any of its requests takes too long.
        admin = AdminClient({
            "bootstrap.servers": self.kafka, **CONNECTION, "socket.timeout.ms": SECONDS * 1000})
        admin.create_topics([NewTopic(name, partitions, SERVERS, config=settings)])[name].result(SECONDS)
        self.topics.append(name)

    def wait_until_in_sync(self):
        deadline = time.monotonic() + SECONDS
        while found := self.lagging():
            assert time.monotonic() < deadline, f"not in sync after {SECONDS} s: {'; '.join(found)}"
            ended = self.ended()
            assert not ended, "\n".join(ended)
            # A server whose disk is lost lags until it is drained.
            self.remove_drained()
            time.sleep(0.05)

    def ended(self):
        """A violation for each server that has ended by itself."""
        return [violation for host in self.hosts.values() for violation in host.say_if_ended()]

    def lagging(self):
        """The partitions without a leader, or with replicas that lack records."""
        try:
            found = self.admin().list_topics(timeout=5).topics
        except KafkaException as error:
            return [str(error)]
        partitions = [(f"{name}-{number}", partition.leader, sorted(partition.replicas), sorted(partition.isrs))
                      for name in self.topics if name in found
                      for number, partition in found[name].partitions.items()]
        return [name for name in self.topics if name not in found] + [
            f"{name}: leader {leader}, in sync {in_sync} of {replicas}"
            for name, leader, replicas, in_sync in partitions
            if leader not in in_sync or in_sync != replicas or len(replicas) < SERVERS]

    def verify(self):
        """Reads all files of the stopped servers."""
        found = []
        for host in self.hosts.values():
            result = subprocess.run([self.binary, "debug", "verify", host.data], text=True,
                                    stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            if result.returncode != 0:
                found.append(f"server {host.number} has damaged files: {result.stdout.strip()}")
        return found

    def keep(self, folder):
        """Ends the servers, and copies logs and data to a folder that outlives the cluster."""
        for host in self.all_hosts():
            host.kill()
            # A killed server leaves its socket, which Python cannot copy.
            skip = shutil.ignore_patterns("admin")
            if host.directory.exists():
                shutil.copytree(
                    host.directory, folder / f"server-{host.number}", ignore=skip,
                    dirs_exist_ok=True)
            if host.disk:
                if not host.disk.is_mounted:
                    host.disk.mount()
                if host.data.exists():
                    shutil.copytree(
                        host.data, folder / f"server-{host.number}/data", ignore=skip,
                        dirs_exist_ok=True)

    def all_hosts(self):
        return [*self.hosts.values(), *self.spares.values()]

    def close(self):
        for host in self.all_hosts():
            host.kill()
        for host in self.all_hosts():
            if host.disk:
                host.disk.close()
        self.network.close()
