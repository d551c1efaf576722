# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of a documentation page, in order, in one shell."""

import os
import re
import select
import signal
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

SECONDS = 120
BLOCK = re.compile(
    r"(?:`(?P<file>[^`\s]+)`:\n\n)?^```\w*\n(?P<content>(?s:.*?))^```$"
    r"|(?<=\n\n)(?P<commands>(?:^    .*\n)+)", re.M)
# A command continues over indented lines, and includes the line that closes a function or a loop.
COMMAND = re.compile(r"^\S.*\n(?:(?: .*|\}|done)\n)*", re.M)


@dataclass
class Step:
    """A command, or text to append to a file."""

    text: str
    file: str | None = None


def steps_of(page: str) -> list[Step]:
    """Indented blocks are commands. A fenced block belongs to the file that is named before it, as
    in "`cordwood.yaml`:"; without a name it is only an illustration."""
    steps = []
    for block in BLOCK.finditer(page):
        if block["file"]:
            steps.append(Step(block["content"], block["file"]))
        elif block["commands"]:
            lines = re.sub(r"^    ", "", block["commands"], flags=re.M)
            steps += [Step(command) for command in COMMAND.findall(lines)]
    return steps


class Reader:
    """A user who follows a page from top to bottom, in an empty home directory."""

    def __init__(self, page: str, binary: Path, home: Path) -> None:
        self.steps = steps_of(page)
        self.home = home
        # Servers that the page starts in the background die with the shell, and it with the tests.
        program = home / ".bin/cordwood"
        program.parent.mkdir()
        program.write_text(f'#!/bin/sh\nexec setpriv --pdeathsig KILL "{binary}" "$@"\n')
        program.chmod(0o755)
        path = [str(program.parent), str(Path(sys.executable).parent), os.environ["PATH"]]
        self.shell = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "bash", "-u", "-o", "pipefail"], cwd=home,
            env={"HOME": str(home), "PATH": os.pathsep.join(path)}, start_new_session=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0)

    def close(self) -> None:
        os.killpg(self.shell.pid, signal.SIGKILL)
        self.shell.communicate()

    def follow(self, text: str) -> str:
        """Takes the steps up to and including the next one that contains `text`, and returns the
        output of that one."""
        assert any(text in step.text for step in self.steps), f"no further step has {text!r}"
        while text not in self.steps[0].text:
            self._take(self.steps.pop(0))
        return self._take(self.steps.pop(0))

    def finish(self) -> None:
        while self.steps:
            self._take(self.steps.pop(0))

    def adapt(self, old: str, new: str) -> None:
        """Replaces an example value in the next step that has it."""
        step = next((step for step in self.steps if old in step.text), None)
        assert step, f"no further step has {old!r}"
        step.text = step.text.replace(old, new)

    def run(self, command: str) -> str:
        """Runs a command that must succeed, and returns its output."""
        result = self.attempt(command)
        assert result.returncode == 0, f"{command}\n{result.stdout}{result.stderr}"
        return result.stdout

    def attempt(self, command: str) -> subprocess.CompletedProcess[str]:
        assert self.shell.stdin and self.shell.stdout
        (self.home / ".command").write_text(command)
        self.shell.stdin.write(b". ~/.command < /dev/null > ~/.out 2> ~/.err; echo $?\n")
        is_done = select.select([self.shell.stdout], [], [], SECONDS)[0]
        status = self.shell.stdout.readline() if is_done else b""
        output, errors = ((self.home / name).read_text() for name in (".out", ".err"))
        assert status, f"{command}\ndid not return:\n{output}{errors}"
        return subprocess.CompletedProcess(command, int(status), output, errors)

    def _take(self, step: Step) -> str:
        if step.file is None:
            return self.run(step.text)
        with open(self.home / step.file.removeprefix("~/"), "a") as file:
            file.write(step.text)
        return ""
