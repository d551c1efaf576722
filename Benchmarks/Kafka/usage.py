# SPDX-License-Identifier: Apache-2.0
"""The kernel's counters for processes and block devices."""

import os
import pathlib
import re
import subprocess

TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
SECTOR_BYTES = 512


def read(pid: int, name: str) -> str:
    """A file of /proc; empty if the process has ended."""
    try:
        return pathlib.Path(f"/proc/{pid}/{name}").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return ""


def stat_fields(pid: int) -> list[str]:
    """The fields of /proc/PID/stat after the program's name."""
    return read(pid, "stat").rpartition(")")[2].split()


def counter(pid: int, file: str, name: str) -> int:
    match = re.search(rf"^{name}:\s+(\d+)", read(pid, file), re.MULTILINE)
    return int(match[1]) if match else 0


def session_members(session: int) -> list[int]:
    pids = (int(name) for name in os.listdir("/proc") if name.isdigit())
    return [pid for pid in pids if stat_fields(pid)[3:4] == [str(session)]]


def cpu_seconds(pids: list[int]) -> float:
    """User and system time of all the processes."""
    return sum(int(ticks) for pid in pids for ticks in stat_fields(pid)[11:13]) / TICKS_PER_SECOND


def resident_mib(pids: list[int]) -> float:
    """The resident memory of the largest process, without mapped files."""
    return max(counter(pid, "status", "RssAnon") for pid in pids) / 1024


def dirtied_bytes(pids: list[int]) -> int:
    """Bytes that the processes have made dirty in the page cache or written directly."""
    return sum(counter(pid, "io", "write_bytes") for pid in pids)


def device_bytes(directory: pathlib.Path) -> int | None:
    """Syncs a directory's file system, and returns the bytes written to its device so far.

    The count includes the journal and all other processes. It is None without a block device.
    """
    subprocess.run(["sync", "--file-system", directory], check=True)
    device = directory.stat().st_dev
    path = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    return int(path.read_text().split()[6]) * SECTOR_BYTES if path.exists() else None
