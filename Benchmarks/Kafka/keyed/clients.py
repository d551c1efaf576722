# SPDX-License-Identifier: Apache-2.0
"""Runs the load programs, `kload keyed` and KeyedLoad.java, which work alike.

Each record begins with its number. A hash of the number chooses the partition, and the producers
take turns. Record N is due N / rate seconds after the start, whatever the server does. A marker
record opens each partition before the load and another closes it afterwards; the consumer reads
from the first to the second. At full speed it starts only after the load.

A program prints a `Mark` as a line of JSON after the warm-up, and another after its last record.
Then it writes `Samples` to a file: three columns of native 32-bit integers, one after the other.
"""

import array
import contextlib
import dataclasses
import json
import pathlib
import subprocess
import tempfile
from collections.abc import Iterator
from typing import IO

import load

from .cases import RECORD_BYTES, Case

TOPIC = "keyed"
SOURCE = pathlib.Path(__file__).with_name("KeyedLoad.java")
CLASSES = load.PROGRAM.with_name("keyed-load")
STALL_SECONDS_MAX = 300
ERROR_CHARACTERS_MAX = 2000


class TrialFailed(Exception):
    """The load could not finish, or the records that came back are not those that were sent."""


@dataclasses.dataclass(frozen=True)
class Mark:
    seconds: float
    sent: int
    acknowledged: int


@dataclasses.dataclass(frozen=True)
class Samples:
    """Values by record number. Times are microseconds since the record was due; 0 means never."""

    acknowledged: "array.array[int]"
    consumed: "array.array[int]"
    reads: "array.array[int]"

    def check(self) -> None:
        """Raises an error unless every record was acknowledged, and consumed once."""
        count, lost = len(self.reads), self.reads.count(0)
        repeated = count - lost - self.reads.count(1)
        unanswered = self.acknowledged.count(0)
        if lost or repeated or unanswered:
            raise TrialFailed(f"of {count} records, {unanswered} were not acknowledged, {lost} "
                              f"not consumed, and {repeated} consumed more than once")


class RunningLoad:
    def __init__(self, process: subprocess.Popen[bytes], errors: IO[bytes], samples: IO[bytes]):
        self.process, self.errors, self.samples = process, errors, samples

    def next_mark(self) -> Mark:
        assert self.process.stdout
        # The JVM and its logging may print to the same stream.
        for line in self.process.stdout:
            if line.startswith(b'{"seconds"'):
                return Mark(**json.loads(line))
        raise self.failure()

    def finish(self) -> Samples:
        self.process.communicate()
        if self.process.returncode != 0:
            raise self.failure()
        values = array.array("i", self.samples.read())
        count = len(values) // 3
        return Samples(values[:count], values[count:2 * count], values[2 * count:])

    def failure(self) -> TrialFailed:
        status = self.process.wait()
        self.errors.seek(0)
        said = self.errors.read().decode(errors="replace")[-ERROR_CHARACTERS_MAX:]
        return TrialFailed(f"the load ended with {status}:\n{said.strip()}")


def build_java(classpath: str) -> None:
    """Compiles the program, so that no compiler runs in the JVM that is measured."""
    if subprocess.call(["javac", "-proc:none", "-cp", classpath, "-d", CLASSES, SOURCE]):
        raise SystemExit(f"cannot compile {SOURCE.name}: is kafka-clients in {classpath}?")


@contextlib.contextmanager
def running(case: Case, brokers: str, classpath: str | None) -> Iterator[RunningLoad]:
    """Starts the load of a case, and kills it at the end of the block if it still runs."""
    program = (["java", "-cp", f"{CLASSES}:{classpath}", "KeyedLoad"] if case.client == "java"
               else [str(load.PROGRAM), "keyed"])
    with tempfile.TemporaryFile() as errors, tempfile.NamedTemporaryFile() as samples:
        arguments = [
            "--brokers", brokers, "--topic", TOPIC, "--partitions", case.partitions,
            "--producers", case.producers, "--size", RECORD_BYTES, "--linger", 1, "--idempotent",
            "--warm-up", case.warm_up_seconds, "--seconds", case.seconds,
            "--timeout", STALL_SECONDS_MAX, "--samples", samples.name,
            *(["--rate", case.rate] if case.rate else ["--full-speed"])]
        with subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *program, *map(str, arguments)],
                              stdout=subprocess.PIPE, stderr=errors) as process:
            try:
                yield RunningLoad(process, errors, samples)
            finally:
                process.kill()
