# SPDX-License-Identifier: Apache-2.0
"""A `cordwood serve` of the tests' own, and what they ask of its process."""

import os
import pathlib
import re
import signal
import subprocess
import time

ADDRESS = r"\W+?((?:[\d.]+|\[[^\]]+\]):[1-9]\d*)"
READY = re.compile(rf"listening\b[^\n]*?\baddress{ADDRESS}[^\n]*\n")
KAFKA_READY = re.compile(rf"kafka{ADDRESS}")
GOSSIP_READY = re.compile(rf"listening\b[^\n]*?\bgossip{ADDRESS}")
ADMIN_READY = re.compile(rf"listening\b[^\n]*?\badmin{ADDRESS}")


class Server:
    """One server process. Its directory outlives it, so that it can be started again."""

    def __init__(self, binary, directory, settings=None, descriptors=None):
        self.binary = binary
        self.directory = pathlib.Path(directory)
        self.data = self.directory / "data"
        self.settings = settings or {}
        self.descriptors = descriptors
        self.cgroup = None
        self.process = None
        self.address = None
        self.kafka = None
        self.gossip = None
        self.admin = None
        self.starts = 0
        self.channels = []

    def start(self, within=120):
        """Starts the server and waits until it says where it listens."""
        self.launch()
        return self.wait_until_ready(within)

    def launch(self):
        self.directory.mkdir(parents=True, exist_ok=True)
        self.starts += 1
        self.log_path = self.directory / f"server-{self.starts}.log"
        # Earlier releases would refuse the registry's setting, which only `dev` needs.
        settings = {"data_dir": self.data, "listen.grpc.address": "127.0.0.1:0",
                    "listen.kafka.address": "127.0.0.1:0", "gossip.bind": "127.0.0.1:0",
                    "listen.admin.address": "127.0.0.1:0", "listen.schemas.address": None,
                    **self.settings}
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(
                [*self._wrapper(), self.binary, "serve"], stdout=log, stderr=subprocess.STDOUT,
                stdin=subprocess.DEVNULL, env=environment(settings), cwd=self.directory)

    def wait_until_ready(self, within=120):
        deadline = time.monotonic() + within
        while time.monotonic() < deadline:
            match = READY.search(self.log())
            if match:
                self.address = match.group(1)
                kafka = KAFKA_READY.search(self.log())
                self.kafka = kafka and kafka.group(1)
                gossip = GOSSIP_READY.search(self.log())
                self.gossip = gossip and gossip.group(1)
                admin = ADMIN_READY.search(self.log())
                self.admin = admin and admin.group(1)
                return self
            if self.process.poll() is not None:
                raise AssertionError(
                    f"the server ended with {self.process.returncode}:\n{self.log()}")
            time.sleep(0.005)
        self.kill()
        raise AssertionError(f"the server did not become ready:\n{self.log()}")

    def _wrapper(self):
        """Programs that become the server: it dies with the tests, however they end, and has the
        descriptors it is allowed. (Python cannot see to it: a fork harms gRPC's threads.)"""
        limits = ["prlimit", f"--nofile={self.descriptors}"] if self.descriptors else []
        enter = 'echo $$ > "$0/cgroup.procs" && exec "$@"'
        cgroup = ["sh", "-c", enter, self.cgroup] if self.cgroup else []
        return ["setpriv", "--pdeathsig", "KILL", *cgroup, *limits]

    def log(self):
        return self.log_path.read_text(errors="replace")

    def client_environment(self):
        """The environment of a command that calls this server, without the user's client.yaml."""
        return {**environment({}), "CORDWOOD_SERVER": self.address,
                "XDG_CONFIG_HOME": str(self.directory)}

    def command(self, *arguments, within=60):
        """The output of a command that calls this server and must succeed."""
        words = [str(argument) for argument in arguments]
        result = subprocess.run([self.binary, *words], env=self.client_environment(), text=True,
                                stdin=subprocess.DEVNULL, capture_output=True, timeout=within)
        assert result.returncode == 0, f"cordwood {' '.join(words)}:\n{result.stdout}{result.stderr}"
        return result.stdout

    def channel(self, **options):
        """A connection of its own, closed with the server."""
        # Imported here, since the benchmarks start servers without the tests' packages.
        import grpc
        arguments = [("grpc.use_local_subchannel_pool", 1),
                     ("grpc.max_receive_message_length", -1),
                     ("grpc.max_send_message_length", -1)]
        arguments += [(f"grpc.{name}", value) for name, value in options.items()]
        channel = grpc.insecure_channel(self.address, options=arguments)
        self.channels.append(channel)
        return channel

    def crash(self):
        """SIGKILL; clients find out by themselves."""
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def kill(self):
        """SIGKILL, also of a server that is gone already, and the end of its clients."""
        if self.process is not None:
            self.crash()
        self.close_channels()

    def stop(self, within=60):
        """SIGTERM; returns the exit status."""
        self.process.send_signal(signal.SIGTERM)
        status = self.wait(within)
        self.close_channels()
        return status

    def wait(self, within):
        try:
            return self.process.wait(within)
        except subprocess.TimeoutExpired:
            raise AssertionError(
                f"the server did not end in {within} s:\n{self.log()}") from None

    def close_channels(self):
        for channel in self.channels:
            channel.close()
        self.channels = []

    def is_running(self):
        return self.process.poll() is None

    def cpu_seconds(self):
        """Time on a processor so far, of all threads."""
        fields = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def resident_bytes(self):
        pages = pathlib.Path(f"/proc/{self.process.pid}/statm").read_text().split()[1]
        return int(pages) * os.sysconf("SC_PAGE_SIZE")

    def descriptor_count(self):
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))


def environment(settings):
    """The environment of this process, with settings in place of its own; `None` leaves one out.

    Servers have no HTTP port unless a test asks for one: they would all want the same. They do
    not inherit this machine's proxy."""
    settings = {"listen.admin.address": "none", "listen.schemas.address": "none", **settings}
    variables = {name: value for name, value in os.environ.items()
                 if not name.startswith("CORDWOOD_") and not name.lower().endswith("_proxy")}
    for key, value in settings.items():
        if value is not None:
            variables["CORDWOOD_" + key.upper().replace(".", "_")] = str(value)
    return variables


def refusal_of(binary, settings, within=60):
    """What a server says that does not start."""
    result = subprocess.run(
        [binary, "serve"], capture_output=True, text=True, timeout=within,
        env=environment(settings))
    assert result.returncode != 0
    return result.stdout + result.stderr


def eventually(condition, within=60, what="the condition"):
    """Waits until a condition holds, and gives what it gave."""
    deadline = time.monotonic() + within
    while True:
        began = time.monotonic()
        result = condition()
        if result:
            return result
        assert time.monotonic() < deadline, f"{what} did not come to hold in {within} s"
        # A costly condition, such as one that starts a client, leaves the servers half of the
        # time. A cheap one may take one step of many, so the pause does not grow by itself.
        time.sleep(min(0.2, max(0.01, time.monotonic() - began)))
