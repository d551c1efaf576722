# SPDX-License-Identifier: Apache-2.0
"""Runs the server as a container engine would: with its own network, user and read-only root."""

import ctypes
import functools
import os
import pathlib
import re
import shlex
import shutil
import subprocess

from chart import BINARY, output
from network import Network, leave_machine, run

CLONE_NEWNS = 0x20000
HOSTS = 8
HOSTS_FILE_BYTES = 4096
SERVICE_ADDRESSES = "203.0.113.0/24"


def isolate():
    """Gives the calling thread, and all that it starts, private mounts and a network without a
    route outside. Returns the reason why this machine cannot do that, or None."""
    if reason := leave_machine():
        return reason
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        return "no mount namespaces"
    run("mount", "--make-rprivate", "/")
    # All addresses of nodes and of Services are local.
    for addresses in ("198.51.100.1/24", SERVICE_ADDRESSES):
        run("ip", "address", "add", addresses, "dev", "lo")
    return None


class Resolver:
    """The files of /etc with which programs resolve only the names that the test publishes."""

    def __init__(self, directory):
        self.directory = directory
        directory.mkdir()
        (directory / "nsswitch.conf").write_text("hosts: files\n")
        (directory / "host.conf").write_text("multi on\n")
        (directory / "hosts").touch()
        self.mounts = {f"/etc/{path.name}": path for path in directory.iterdir()}
        self.publish([])

    def publish(self, records):
        lines = [f"{address} {name}\n" for name, address in [("localhost", "127.0.0.1"), *records]]
        # A mounted file cannot be replaced, and truncating it would let lookups fail.
        with open(self.directory / "hosts", "r+") as file:
            file.write("".join(lines).ljust(HOSTS_FILE_BYTES, "\n"))


class Site:
    """The hosts, names and volumes of one test. The test itself resolves `client_names`."""

    def __init__(self, directory):
        self.directory = directory
        self.network = Network(HOSTS)
        self.names = Resolver(directory / "names")
        self.client_names = Resolver(directory / "client-names")
        self.mounted = []
        for target, source in self.client_names.mounts.items():
            self._mount("--bind", source, target)

    def volume(self, name, size):
        path = self.directory / f"volume-{name}"
        if not path.exists():
            path.mkdir()
            self._mount("-t", "tmpfs", "-o", f"size={size.removesuffix('i')},mode=755", name, path)
            (path / "lost+found").mkdir(0o700)
        return path

    def close(self):
        self.network.close()
        run("umount", "--lazy", *self.mounted)

    def _mount(self, *arguments):
        run("mount", *arguments)
        self.mounted.append(arguments[-1])


@functools.cache
def image_mounts():
    libraries = {os.path.dirname(path) for path in re.findall(r"/\S+", run("ldd", BINARY))}
    paths = ["/usr", "/proc", "/sys", "/dev/null", "/dev/urandom",
             *sorted(path for path in libraries if not path.startswith("/usr/"))]
    return {path: pathlib.Path(path) for path in paths} | {"/image/cordwood": BINARY}


class Container:
    """A container's configuration, and its current process. `script` runs a command inside."""

    def __init__(self, site, name, host, user, variables, files, volumes):
        """`files` are read-only mounts, and `volumes` writable ones, both by their path inside."""
        self.directory = site.directory / name
        self.script = self.directory / "exec"
        self.log_path = self.directory / "container.log"
        self.process = None
        root = self.directory / "root"
        lines = [["mount", "--bind", "-o", "ro", root, root]]
        for path, source in (image_mounts() | site.names.mounts | files | volumes).items():
            target = root / path.lstrip("/")
            target.parent.mkdir(parents=True, exist_ok=True)
            target.mkdir() if source.is_dir() else target.touch()
            lines.append(["mount", "--bind", "-o", "rw" if path in volumes else "ro", source,
                          target])
        lines.append([
            "exec", "chroot", root, os.path.realpath(shutil.which("setpriv")), "--reuid", user[0],
            "--regid", user[1], "--clear-groups", "--no-new-privs", "--pdeathsig", "KILL",
            "/usr/bin/env", "-i", "PATH=/image", *map("=".join, variables.items())])
        steps = "\n".join(shlex.join(map(str, line)) for line in lines) + ' "$@"'
        command = [*site.network.hosts[host].enter(), "unshare", "--mount", "sh", "-ec", steps]
        self.script.write_text(f'exec {shlex.join(command)} sh "$@"\n')
        self.log_path.touch()

    def start(self, *command):
        """The process dies with the calling thread."""
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                ["sh", self.script, *command], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def cordwood(self, *arguments, text=""):
        return output("sh", self.script, "cordwood", *arguments, text=text)

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        if process := self.process:
            process.kill()
            process.wait()

    def log(self):
        return self.log_path.read_text(errors="replace")
