# SPDX-License-Identifier: Apache-2.0
"""Servers with a memory limit, and what their processes use."""

import contextlib
import os
import pathlib
import re
import resource
import threading

from cluster import Cluster
from prometheus import scrape
from server import Server, eventually

MIB = 1 << 20
LIMIT = 256 * MIB
BUFFERS = ("memory.responses", "memory.forwarding", "memory.grpc_requests", "kafka.limits.total")
# The soak runs the loads at ten times their size, and in cgroups.
SCALE = int(os.environ.get("MEMORY_SCALE", "1"))

resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)


def anonymous_bytes(server):
    """The memory of a server's process without mapped files."""
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text()
    return sum(int(size) * 1024 for size in re.findall(r"RssAnon:\s+(\d+) kB", status))


def metric(server, name, label=""):
    """The values of the series of a metric whose labels contain a text."""
    page = scrape(server.admin)[1].decode()
    series = re.findall(rf"^{name}(\S*) (\S+)$", page, re.MULTILINE)
    return [float(value) for labels, value in series if label in labels]


def wait_until_released(servers):
    """Waits until no request or response counts in a budget."""
    for server in servers:
        for budget in BUFFERS:
            eventually(lambda server=server, budget=budget: metric(
                server, "cordwood_memory_used_bytes", budget) == [0], 120, f"that {budget} is free")


def make_cgroup(name):
    """A cgroup below this process's own, whose limit the kernel enforces; `None` where the machine
    allows none."""
    own = pathlib.Path("/proc/self/cgroup").read_text()
    if match := re.search(r"^\d+:memory:(.*)$", own, re.MULTILINE):
        parent, file = f"/sys/fs/cgroup/memory{match[1]}", "memory.limit_in_bytes"
    else:
        parent, file = f"/sys/fs/cgroup{own.partition('0::')[2].strip()}", "memory.max"
    cgroup = pathlib.Path(parent, f"cordwood-{os.getpid()}-{name}")
    with contextlib.suppress(OSError):
        cgroup.mkdir()
        try:
            (cgroup / file).write_text(str(LIMIT))
            return cgroup
        except OSError:
            cgroup.rmdir()
    return None


@contextlib.contextmanager
def limited(binary, directory, count, **settings):
    """Yields started servers, and fails if any of them exceeds its memory limit meanwhile."""
    cluster = Cluster(binary, directory, count) if count > 1 else None
    servers = list(cluster.servers.values()) if cluster else [Server(binary, directory)]
    for number, server in enumerate(servers):
        server.cgroup = make_cgroup(number) if SCALE > 1 else None
        server.settings |= {"memory.limit": "auto" if server.cgroup else LIMIT, **settings}
    limit = settings.get("memory.limit", LIMIT)
    peaks, done = [0] * count, threading.Event()

    def watch():
        while not done.wait(0.02):
            # A test may restart the servers.
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                peaks[:] = [max(peak, anonymous_bytes(server))
                            for peak, server in zip(peaks, servers, strict=True)]

    watcher = threading.Thread(target=watch)
    try:
        (cluster or servers[0]).start()
        watcher.start()
        assert metric(servers[0], "cordwood_memory_limit_bytes") == [limit]
        yield servers
        assert all(server.is_running() for server in servers)
        assert max(peaks) < limit
    finally:
        done.set()
        if watcher.ident:
            watcher.join()
        print("peak memory in MiB:", [peak // MIB for peak in peaks])
        for server in servers:
            server.kill()
            if server.cgroup:
                server.cgroup.rmdir()
