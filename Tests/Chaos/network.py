# SPDX-License-Identifier: Apache-2.0
"""Hosts in network namespaces: each has one link, to a bridge that connects nothing else.

    this process, 192.0.2.100 ──┐
    host 1, 192.0.2.1 ──────────┤ bridge, in a namespace of its own
    host 2, 192.0.2.2 ──────────┘

Processes hold the namespaces, so nothing remains when this process ends, however it ends.
"""

import ctypes
import json
import os
import shutil
import subprocess

CLIENT = 0
CLONE_NEWNET = 0x40000000
# Conditions of nftables. The links have an MTU of 1,500 bytes, so the first acts as a smaller one on
# the path, without the ICMP messages that would reveal it.
LARGE_PACKETS, TO_PEER_PORT = "meta length > 1400", "tcp dport 8402"


def run(*command, text=None):
    result = subprocess.run([str(part) for part in command], input=text, text=True,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if result.returncode != 0:
        raise OSError(f"{' '.join(map(str, command))}: {result.stdout.strip()}")
    return result.stdout


def leave_machine():
    """Moves this process into a new network without links, so that it reaches only its own hosts. Call it
    before threads start. Returns the reason why this machine cannot run such hosts, or None."""
    if os.geteuid() != 0:
        return "not root"
    for program in ["ip", "nft", "nsenter", "setpriv", "unshare"]:
        if shutil.which(program) is None:
            return f"{program} is missing"
    library = ctypes.CDLL(None, use_errno=True)
    if library.unshare(CLONE_NEWNET) != 0:
        return f"no network namespaces: {os.strerror(ctypes.get_errno())}"
    links = [link["ifname"] for link in json.loads(run("ip", "-json", "link"))]
    assert links == ["lo"], f"not a new network: {links}"
    run("ip", "link", "set", "lo", "up")
    try:
        network = Network(1)
        try:
            network.cut((1, CLIENT))
        finally:
            network.close()
    except OSError as error:
        return f"no hosts in network namespaces: {error}"
    return None


class Namespace:
    """A network namespace that lasts until it is closed."""

    def __init__(self):
        # Only the namespace's own process prints: the line says that the namespace exists.
        self.holder = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "unshare", "--net", "sh", "-c", "echo; exec sleep infinity"],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        self.holder.stdout.readline()
        self.path = f"/proc/{self.holder.pid}/ns/net"
        self.run("ip", "link", "set", "lo", "up")

    def enter(self):
        """Arguments in front of a command that is to run in the namespace. It shares this process's
        mounts: a copy of them, as `ip netns exec` makes, would keep file systems from unmounting."""
        return ["nsenter", f"--net={self.path}"]

    def run(self, *command, text=None):
        return run(*self.enter(), *command, text=text)

    def close(self):
        self.holder.kill()
        self.holder.wait()
        self.holder.stdout.close()


class Network:
    """Hosts by number. Host 0 is this process."""

    def __init__(self, count):
        self.cuts = set()  # (from, to, condition)
        self.switch = Namespace()
        self.hosts = {number: Namespace() for number in range(1, count + 1)}
        self.switch.run("ip", "link", "add", "bridge", "type", "bridge")
        self.switch.run("ip", "link", "set", "bridge", "up")
        for number in [CLIENT, *self.hosts]:
            self._connect(number)

    def _connect(self, number):
        port = f"port{number}"
        self.on(number, "ip", "link", "add", "eth0", "type", "veth",
                "peer", "name", port, "netns", self.switch.holder.pid)
        self.switch.run("ip", "link", "set", port, "master", "bridge", "up")
        self.on(number, "ip", "address", "add", f"{self.address(number)}/24", "dev", "eth0")
        self.on(number, "ip", "link", "set", "eth0", "up")

    @staticmethod
    def address(number):
        """An address for documentation, which belongs to nobody outside."""
        return f"192.0.2.{number or 100}"

    def on(self, number, *command, text=None):
        host = self.hosts.get(number)
        return host.run(*command, text=text) if host else run(*command, text=text)

    def cut(self, *pairs, only=""):
        """Drops the packets from one host to another, for each pair: all, or those of a condition."""
        self._set_cuts(self.cuts.union((*pair, only) for pair in pairs))

    def heal(self):
        """Ends all cuts."""
        self._set_cuts(set())

    def _set_cuts(self, cuts):
        changed = {receiver for _, receiver, _ in cuts ^ self.cuts}
        self.cuts = cuts
        for receiver in changed:
            rules = "".join(f"  ip saddr {self.address(sender)} {condition} drop\n"
                            for sender, other, condition in sorted(cuts) if other == receiver)
            self.on(receiver, "nft", "-f", "-", text=f"""
table ip cuts
delete table ip cuts
table ip cuts {{
 chain input {{
  type filter hook input priority 0
{rules} }}
}}
""")

    def set_link(self, number, is_up):
        self.on(number, "ip", "link", "set", "eth0", "up" if is_up else "down")

    def close(self):
        self.heal()
        for host in [*self.hosts.values(), self.switch]:
            host.close()
        # The link of this process would go with the switch's namespace, but only after a while.
        subprocess.run(["ip", "link", "delete", "eth0"], stderr=subprocess.DEVNULL)
