# SPDX-License-Identifier: Apache-2.0
"""The remedies of `cordwood cluster status` for settings, and the helpers of all remedy tests.

Each test causes a problem, finds its remedy in the status, follows it, and sees the problem end.
"""

import json
import signal
import subprocess
import sys

import pytest

from certificates import Authority
from clients import ROOT, Client
from free_space import directory_with_free_space
from gossip import new_key
from launcher import new_addresses
from repairs import soak_only
from server import Server, environment, eventually
from test_casbin import BOOK, MODEL
from test_founding import free_port

sys.path.append(str(ROOT / "Tests/Chaos"))

import clocks  # noqa: E402

SECONDS = 180


class Site:
    """The servers of a test. Commands use their local sockets, which need no credentials."""

    def __init__(self, binary, directory):
        self.binary = binary
        self.directory = directory
        self.servers = []

    def make(self, settings=(), kind=Server):
        """A server that is not started yet, and has the first one as its seed."""
        number = len(self.servers) + 1
        seeds = {"gossip.seeds": self.servers[0].settings["gossip.bind"]} if self.servers else {}
        self.servers.append(kind(self.binary, self.directory / str(number), {
            "node.id": f"server-{number}", "gossip.profile": "local", **new_addresses(), **seeds,
            **dict(settings)}))
        return self.servers[-1]

    def start(self, count, settings=()):
        """Adds servers one after the other, and waits until the cluster is healthy."""
        added = [self.make(settings).start() for _ in range(count)]
        self.wait_until_healthy(servers=len(self.servers))
        return added

    def run(self, *words, at=None):
        address = f"unix:{(at or self.servers[0]).data}/admin/socket"
        return subprocess.run(
            [self.binary, *map(str, words), "--server", address], capture_output=True, text=True,
            stdin=subprocess.DEVNULL, timeout=2 * SECONDS, env=environment({}))

    def succeed(self, *words, at=None):
        """Runs a command, and again while the cluster refuses it, as during an election."""
        return self.wait(lambda: self.run(*words, at=at), lambda result: result.returncode == 0,
                         f"the success of {words}").stdout

    def status(self, at=None):
        answer = self.run("cluster", "status", "-o", "json", at=at).stdout
        return json.loads(answer) if answer else {"healthy": False, "servers": 0, "problems": []}

    def wait(self, ask, accepts, what):
        """Returns the first answer that is accepted; a failure shows the last one."""
        answer = None

        def is_accepted():
            nonlocal answer
            answer = ask()
            return accepts(answer)
        try:
            eventually(is_accepted, SECONDS, what)
        except AssertionError as error:
            raise AssertionError(f"{error}; the last answer: {answer}") from None
        return answer

    def expect(self, *remedies, at=None):
        """Waits until the status has printed each of these texts as part of a remedy."""
        seen = set()

        def all_printed():
            seen.update(problem["remedy"] for problem in self.status(at)["problems"])
            return seen
        self.wait(all_printed, lambda _: all(any(text in remedy for remedy in seen)
                                             for text in remedies), f"the remedies {remedies}")

    def wait_until_healthy(self, without=(), servers=None, at=None):
        """Waits for a healthy cluster without these remedies.

        A missing remedy alone proves nothing: a server that is down reports no problems."""
        self.wait(lambda: self.status(at), lambda status: (
            status["healthy"] and not printed(status, without)
            and servers in (None, status["servers"])), f"health without {without}")

    def wait_until_solved(self, servers=None, at=None):
        """Waits until the status has no problem, not even a warning."""
        self.wait_until_healthy([""], servers, at)


def printed(status, remedies):
    return [text for text in remedies
            if any(text in problem["remedy"] for problem in status["problems"])]


def restart(server, settings=()):
    """Restarts a server with changed settings; `None` removes one."""
    assert server.stop(SECONDS) == 0, server.log()
    server.settings = {key: value for key, value in (server.settings | dict(settings)).items()
                       if value is not None}
    server.start()


@pytest.fixture
def site(binary, tmp_path):
    with directory_with_free_space(tmp_path) as directory:
        site = Site(binary, directory)
        yield site
        for server in site.servers:
            server.kill()


def test_settings_that_do_not_work_together_are_corrected(site, tmp_path):
    model, policy, other = (tmp_path / name for name in ("model.conf", "policy.csv", "other.csv"))
    model.write_text(MODEL)
    policy.write_text(BOOK)
    other.write_text("p, root, *, consume\n")
    first = site.make({"node.rack": "a", "limits.record": "32Mi", "auth.casbin.model": model,
                       "auth.casbin.policy": policy}).start()
    second = site.make({
        "listen.grpc.advertise": first.address, "listen.kafka.address": "none",
        "cluster.replace_after": "1h", "topics.default.partitions": 2,
        "auth.casbin.model": model, "auth.casbin.policy": other}).start()
    site.succeed("topic", "create", "large", "--set", "max.message.bytes=32Mi")
    rules = "Copy the files of auth.casbin.model and auth.casbin.policy to all servers"
    site.expect(
        rules,
        "Set listen.grpc.advertise to a unique address on each server.",
        "Set listen.kafka.address or listen.kafka.advertise to an address that clients can reach.",
        "Set node.rack on all servers, or on none.",
        "Give cluster.replace_after the same value on all servers.",
        "Raise limits.record to 32MiB",
        "Change topics.default.* in its configuration")

    # This remedy promises to need no restart.
    other.write_text(BOOK)
    site.wait(site.status, lambda status: (
        printed(status, [rules, "Set node.rack"]) == ["Set node.rack"]), "equal rules")

    restart(second, {
        "listen.grpc.advertise": second.address, "node.rack": "b", "limits.record": "32MiB",
        "listen.kafka.address": new_addresses()["listen.kafka.address"],
        "cluster.replace_after": None, "topics.default.partitions": None})
    site.wait_until_solved(servers=2)


@soak_only
def test_topic_settings_are_adapted_to_the_servers(site):
    first = site.make({"limits.record": "32Mi"}).start()
    site.make({"topics.default.partitions": 2}).start()
    restart(first, {"topics.default.partitions": 2})
    site.succeed("topic", "create", "large", "--set", "max.message.bytes=32Mi")
    site.expect("or lower max.message.bytes.", "cordwood topic defaults --set NAME=VALUE")
    site.succeed("topic", "config", "large", "--set", "max.message.bytes=4Mi")
    site.succeed("topic", "defaults", "--set", "partitions=2")
    site.wait_until_solved(servers=2)


def test_a_server_without_tls_gets_it_in_the_steps_of_the_guide(site, tmp_path):
    port = free_port()
    server = site.make({"listen.grpc.address": f"0.0.0.0:{port}", "listen.kafka.address": "none",
                        "listen.grpc.advertise": f"127.0.0.1:{port}",
                        "insecure_allow_plaintext": "true"}).start()
    site.expect("docs/guides/security.md describes the migration to TLS.")

    authority = Authority(tmp_path / "certificates")
    certificate, key = authority.issue("server")
    restart(server, {"tls.cert": certificate, "tls.key": key, "tls.ca": authority.certificate,
                     "tls.mode": "optional"})
    site.expect("When cordwood clients --plaintext lists only itself",
                "restart the server with tls.mode required.")

    def plaintext_clients():
        """The listed clients, except the command itself."""
        rows = json.loads(site.succeed("clients", "--plaintext", "-o", "json"))
        return [row for row in rows if row["proof"] != "local"]
    server.address = f"127.0.0.1:{port}"
    Client(server.channel()).create("orders")
    assert plaintext_clients()
    server.close_channels()
    site.wait(plaintext_clients, lambda clients: not clients, "no client without TLS")
    restart(server, {"tls.mode": "required"})
    site.wait_until_solved()


def test_a_weaker_port_requires_authentication(site, tmp_path):
    server = site.make({"kafka.sasl.mechanisms": "SCRAM-SHA-256"}).start()
    site.expect(
        "Give its clients a certificate, a password or a token, then set auth.required to true.")
    password = tmp_path / "password"
    password.write_text("a password for this test\n")
    password.chmod(0o600)
    site.succeed("user", "add", "orders", "--password-file", password)
    restart(server, {"auth.required": "true"})
    site.wait_until_solved()
    server.command("topic", "list", "--auth-user", "orders", "--auth-password-file", password)


@soak_only
def test_a_server_without_seeds_gets_the_suggested_one(site, tmp_path):
    new_key(tmp_path / "gossip.keys")
    keys = {"gossip.keys.file": tmp_path / "gossip.keys"}
    # Only a server whose gossip is not bound to the loopback needs seeds.
    port = free_port()
    first = site.make(
        {**keys, "gossip.bind": f"0.0.0.0:{port}", "gossip.advertise": f"127.0.0.1:{port}"}).start()
    second = site.make({**keys, "gossip.seeds": f"127.0.0.1:{port}"}).start()
    site.expect(
        f"Set its gossip.seeds to the gossip address of another server, such as {second.gossip}.")
    restart(first, {"gossip.seeds": second.gossip})
    site.wait_until_solved(servers=2)


@soak_only
def test_a_clock_is_synchronized(site, tmp_path):
    if reason := clocks.build(tmp_path):
        pytest.skip(reason)
    clock = clocks.Clock(tmp_path / "clock")

    class ShiftedServer(Server):
        def _wrapper(self):
            return [*super()._wrapper(), *clock.wrapper()]
    site.start(1)
    site.make(kind=ShiftedServer).start()
    clock.shift(3600)
    site.expect("Synchronize the clocks")
    clock.shift(0)
    site.wait_until_solved(servers=2)


@soak_only
def test_a_silent_server_answers_once_its_machine_lets_it_run(site):
    _, second = site.start(2)

    # Its connections end after some seconds, and it then counts as down.
    def status_while_frozen():
        site.wait_until_solved()
        second.process.send_signal(signal.SIGSTOP)
        try:
            return site.status()
        finally:
            second.process.send_signal(signal.SIGCONT)
    site.wait(status_while_frozen, lambda status: printed(
        status, ["Check the load and the disk of its machine"]), "a silent server")
    site.wait_until_solved()
