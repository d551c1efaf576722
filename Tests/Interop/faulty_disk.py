# SPDX-License-Identifier: Apache-2.0
"""A server whose disk a test can slow down or hang while it runs, with faulty_disk.c."""

import pathlib
import subprocess

from server import Server

HANG = -1


class FaultyDiskServer(Server):
    def set_delays(self, writes=0, syncs=0):
        """Delays each write and sync in the data directory by milliseconds, or by `HANG`."""
        draft = self.directory / "disk-fault.new"
        draft.write_text(f"{writes} {syncs} {self.data.resolve()}\n")
        draft.replace(self.directory / "disk-fault")

    def mend_disk(self):
        """Ends all delays, also those of the calls that wait."""
        (self.directory / "disk-fault").unlink(missing_ok=True)

    def _wrapper(self):
        library = self.directory / "faulty_disk.so"
        if not library.exists():
            source = pathlib.Path(__file__).with_suffix(".c")
            subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", library, source], check=True)
        return [*super()._wrapper(), "env", f"LD_PRELOAD={library}",
                f"DISK_FAULT={self.directory / 'disk-fault'}"]
