# SPDX-License-Identifier: Apache-2.0
"""Runs the commands of a documentation page, in order, in one shell."""

import os
import re
import select
import signal
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

import pytest

from server import READY, eventually

SECONDS = 120
BLOCK = re.compile(
    r"(?:`(?P<file>[^`\s]+)`:\n\n)?^```(?P<language>\w*)\n(?P<content>(?s:.*?))^```$"
    r"|(?<=\n\n)(?P<commands>(?:^    .*\n)+)", re.M)
# A command continues over indented lines, and includes the line that closes a function or a loop.
COMMAND = re.compile(r"^\S.*\n(?:(?: .*|\}|done)\n)*", re.M)

TRANSCRIPT = re.compile(r"^\$ (.*\n)((?:(?!\$ ).*\n)*)", re.M)
# A server in the foreground, which a user runs in a terminal of its own.
SERVER = re.compile(r"(swift run )?cordwood (dev|serve)\b[^&]*")
# Commands that an isolated reader retries, since a server may not have seen a change yet.
# `cluster remove` and a confirmed `cluster recover` must succeed at the first attempt.
IDEMPOTENT = re.compile(
    r"cordwood cluster (status|servers|maintenance|move|drain|recover$|balance)"
    r"|cordwood (consume|topic (describe|defaults))|kcat .* -[CL] ")
# Durations, sizes, ids and times differ between runs.
VARYING = re.compile(
    r"\b[\d.]+ (?:[µm]?s|[kMGT]?B)\b|\b[0-9a-f]{32}\b|\b\d{4}-[\d-]+T[\d:.]+Z|\b\d{13}\b")
ISOLATED = ["unshare", "--net", *([] if os.getuid() == 0 else ["--map-root-user"])]


@dataclass
class Step:
    """A command, or text to append to a file."""

    text: str
    file: str | None = None
    output: str | None = None

    def matches(self, result: subprocess.CompletedProcess[str]) -> bool:
        """Whether the command did what the page shows, where "…" stands for any text."""
        if self.output is None:
            return result.returncode == 0
        shown, printed = (" ".join(VARYING.sub("#", text).split())
                          for text in (self.output, result.stdout))
        pattern = ".*".join(re.escape(part.strip()) for part in shown.split("…"))
        must_fail = "error:" in shown
        return bool(re.fullmatch(pattern, printed)) and must_fail == bool(result.returncode)


def steps_of(page: str) -> list[Step]:
    """Indented blocks are commands. A fenced block belongs to the file that is named before it, as
    in "`cordwood.yaml`:". A `console` block has commands after "$ " and their output. Other
    blocks are illustrations."""
    steps = []
    for block in BLOCK.finditer(page):
        if block["language"] == "console":
            steps += [Step(command, output=output)
                      for command, output in TRANSCRIPT.findall(block["content"])]
        elif block["file"]:
            steps.append(Step(block["content"], block["file"]))
        elif block["commands"]:
            lines = re.sub(r"^    ", "", block["commands"], flags=re.M)
            steps += [Step(command) for command in COMMAND.findall(lines)]
    return steps


class Reader:
    """A user who follows a page from top to bottom, in an empty home directory.

    An isolated reader has a network namespace of its own, so servers can use their default ports.
    """

    def __init__(self, page: str, binary: Path, home: Path, isolated: bool = False) -> None:
        if isolated and subprocess.run([*ISOLATED, "true"], capture_output=True).returncode:
            pytest.skip("needs a network namespace")
        self.patience = SECONDS if isolated else 0
        self.servers: dict[str, int] = {}
        self.steps = steps_of(page)
        self.home = home
        # Servers that the page starts in the background die with the shell, and it with the tests.
        program = home / ".bin/cordwood"
        program.parent.mkdir()
        program.write_text(f'#!/bin/sh\nexec setpriv --pdeathsig KILL "{binary}" "$@"\n')
        program.chmod(0o755)
        path = [str(program.parent), str(Path(sys.executable).parent), os.environ["PATH"]]
        self.shell = subprocess.Popen(
            [*(ISOLATED if isolated else []),
             "setpriv", "--pdeathsig", "KILL", "bash", "-u", "-o", "pipefail"], cwd=home,
            env={"HOME": str(home), "PATH": os.pathsep.join(path)}, start_new_session=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0)
        if isolated:
            self.run("PATH=$PATH:/usr/sbin:/sbin; ip link set lo up")

    def __enter__(self) -> "Reader":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
        # pytest shows this output if the test has failed.
        for log in sorted(self.home.glob(".*.log")):
            print(f"--- {log.name}\n{log.read_text()[-2000:]}")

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

    def start(self, command: str) -> str:
        """Starts a server in the background, and returns its output once it is ready."""
        log = self.home / f".{time.monotonic_ns()}.log"
        log.touch()
        built = command.strip().removeprefix("swift run ")
        self.servers[command] = process = int(self.run(f"{built} > ~/{log.name} 2>&1 & echo $!"))

        def is_ready() -> bool:
            output = log.read_text()
            assert Path(f"/proc/{process}").exists(), f"{command}\n{output}"
            return bool(READY.search(output)) or "for development only" in output
        eventually(is_ready, SECONDS, command)
        return log.read_text()

    def kill(self, text: str) -> str:
        """Kills the server whose command contains `text`, and returns that command."""
        [command] = [command for command in self.servers if text in command]
        process = self.servers.pop(command)
        self.attempt(f"kill -9 {process}; wait {process}")
        return command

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

    def _execute(self, step: Step) -> str:
        deadline = time.monotonic() + (self.patience if IDEMPOTENT.match(step.text) else 0)
        command = step.text if step.output is None else f"{{ {step.text}}} 2>&1"
        while not step.matches(result := self.attempt(command)):
            assert time.monotonic() < deadline, (
                f"$ {step.text}{result.stdout}{result.stderr}(status {result.returncode}); "
                f"the page shows:\n{step.output or 'success'}")
            time.sleep(0.5)
        return result.stdout

    def _take(self, step: Step) -> str:
        if step.file is None:
            return self.start(step.text) if SERVER.fullmatch(step.text) else self._execute(step)
        with open(self.home / step.file.removeprefix("~/"), "a") as file:
            file.write(step.text)
        return ""


def follow_the_tutorial(reader: Reader) -> None:
    """Takes all steps of docs/start.md, and stops its first server where the text says so."""
    reader.follow('"age": "old"')
    reader.kill("cordwood dev")
    reader.follow("kill -9")
    # Otherwise the shell reports the kill in the output of a later command.
    reader.attempt("wait $(cat tutorial-1.pid)")
    reader.finish()
