# SPDX-License-Identifier: Apache-2.0
"""A Java program in programs/ that answers each line of its input with one line."""

import select
import subprocess
import time

from application import SECONDS
from installation import PROGRAMS


class JavaClient:
    def __init__(self, java, program, site, topic):
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *java, PROGRAMS / f"{program}.java",
             site.kafka, topic], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def close(self):
        self.process.kill()
        self.process.communicate()

    def ask(self, line):
        print(line, file=self.process.stdin, flush=True)
        assert select.select([self.process.stdout], [], [], SECONDS)[0], f"no answer to {line}"
        return self.process.stdout.readline().strip()

    def do(self, *lines):
        for line in lines:
            assert self.ask(line) == "ok", line

    def wait_for(self, line, expected):
        deadline = time.monotonic() + SECONDS
        while (found := self.ask(line)) != str(expected):
            assert time.monotonic() < deadline and not found.endswith("Exception"), (
                f"{line}: expected {expected}, found {found}")
            time.sleep(0.25)
