# SPDX-License-Identifier: Apache-2.0
"""A consume-transform-produce pipeline under faults: its input, its workers and its reader."""

import collections
import contextlib
import itertools
import json
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
import types

import confluent_kafka
from confluent_kafka import IsolationLevel, KafkaError, KafkaException, TopicPartition
from confluent_kafka.admin import OffsetSpec

import anomalies
import checker
import worker
from anomalies import History, Record
from groups import CLASSIC, CONSUMER, set_session_timeout
from load import CONNECTION, SECONDS, Client, Idempotent
from server import eventually
from worker import INPUT, MIDDLE, OUTPUT, PARTITIONS, input_of

WORKERS = 3
# The group protocols that new workers take in turn.
PROTOCOLS = {CLASSIC: [CLASSIC], CONSUMER: [CONSUMER], "mixed": [CLASSIC, CONSUMER]}
CALM_SECONDS = (5, 25)
# SIGUSR1 kills a worker that is still starting.
EXPECTED_ENDS = (worker.GAVE_UP, -signal.SIGKILL, -signal.SIGALRM, -signal.SIGUSR1)
# Shorter than all timeouts, beyond the session's, and beyond the transaction's too.
PAUSE_SECONDS = (2, worker.SESSION_SECONDS + 2, worker.TRANSACTION_SECONDS + 4)


def places(*topics):
    return [TopicPartition(topic, partition, 0)
            for topic in topics for partition in range(PARTITIONS)]


def name_of(place):
    return f"{place.topic}-{place.partition}"


class Feeder(Idempotent):
    name = "feeder"
    pace = 0.2


class Workers(Client):
    """Keeps the workers running, and kills and pauses them while `disturbs` is set."""

    name = "workers"

    def __init__(self, cluster, seed, folder, protocols):
        super().__init__(cluster, None, PARTITIONS)
        self.chance = random.Random(f"{seed} {self.name}")
        self.folder = folder
        self.protocols = itertools.cycle(protocols)
        self.numbers = itertools.count()
        self.ids = [f"worker-{slot}" for slot in range(WORKERS)]
        self.current = {}  # slot -> process
        self.processes = []
        self.disturbs = threading.Event()
        # Held during each fault.
        self.disturbing = threading.Lock()
        self.faults = collections.Counter()

    def run(self):
        try:
            for slot in range(WORKERS):
                self.launch(slot)
            while self.wait(self.chance.uniform(*CALM_SECONDS)):
                with self.disturbing:
                    if self.disturbs.is_set():
                        fault = self.chance.choice(
                            [self.kill, self.doom, self.abandon, self.pause, self.supersede])
                        self.faults[fault.__name__] += 1
                        fault(self.chance.randrange(WORKERS))
        finally:
            for process in self.processes:
                process.kill()
                process.wait()

    def launch(self, slot):
        name = f"{self.ids[slot]}#{next(self.numbers)}"
        self.current[slot] = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", sys.executable, worker.__file__, self.kafka,
             self.ids[slot], name, self.folder / f"{name}.journal", next(self.protocols)],
            stdin=subprocess.DEVNULL)
        self.processes.append(self.current[slot])

    def wait(self, seconds):
        """Replaces the workers that exit meanwhile. Returns whether the run goes on."""
        deadline = time.monotonic() + seconds
        while not self.stopped.wait(0.5):
            for process in [one for one in self.processes if one.poll() is not None]:
                self.processes.remove(process)
                if process.returncode not in EXPECTED_ENDS:
                    self.violations.append(f"{process.args[-3]} ended with {process.returncode}")
            for slot, process in list(self.current.items()):
                if process not in self.processes:
                    self.launch(slot)
            if time.monotonic() >= deadline:
                return True
        return False

    def kill(self, slot):
        """The successor's InitProducerId ends the open transaction."""
        self.current[slot].kill()

    def doom(self, slot):
        """The worker dies during one of its next commits, whose outcome is then unknown."""
        self.current[slot].send_signal(signal.SIGUSR1)

    def abandon(self, slot):
        """The successor has another transactional id, so only the timeout ends the transaction."""
        self.ids[slot] = f"worker-{slot}.{next(self.numbers)}"
        self.kill(slot)

    def pause(self, slot):
        with self.paused(self.current[slot]):
            self.wait(self.chance.choice(PAUSE_SECONDS))

    def supersede(self, slot):
        """The worker wakes up as a zombie, beside a successor with its transactional id."""
        with self.paused(self.current[slot]):
            self.launch(slot)
            self.wait(self.chance.choice(PAUSE_SECONDS))

    @contextlib.contextmanager
    def paused(self, process):
        process.send_signal(signal.SIGSTOP)
        yield
        process.send_signal(signal.SIGCONT)


class CommittedReader(Client):
    """Reads the workers' topics all the time, and notes when it got each record."""

    name = "reader"

    def __init__(self, cluster):
        super().__init__(cluster, None, PARTITIONS)
        self.reads = []  # (record, moment)
        self.outputs = set()

    def run(self):
        with contextlib.closing(confluent_kafka.Consumer({
                "bootstrap.servers": self.kafka, "group.id": "none", "enable.auto.commit": False,
                "isolation.level": "read_committed", "auto.offset.reset": "error",
                "check.crcs": True, **CONNECTION})) as client:
            client.assign(places(MIDDLE, OUTPUT))
            while not self.stopped.is_set():
                message = client.poll(0.5)
                if message is None:
                    continue
                if message.error() is None:
                    self.note(message.topic(), Record(*worker.record_of(message)))
                elif message.error().code() == KafkaError._AUTO_OFFSET_RESET:
                    raise KafkaException(message.error())

    def note(self, topic, record):
        self.reads.append((record, time.monotonic()))
        number = input_of(record.value)
        if topic == OUTPUT and number is not None:
            # Ends a long run early.
            if number in self.outputs and not self.violations:
                self.violations.append(f"{self.name}: input {number} comes again as {record}")
            self.outputs.add(number)


class TransactionalWorkload:
    """The pipeline. It replaces the usual clients, which keeps the load of long runs light."""

    def __init__(self, cluster, seed, protocol, disturbs_workers=True):
        self.cluster = cluster
        self.disturbs_workers = disturbs_workers
        self.folder = cluster.directory / "history"
        self.folder.mkdir()
        self.feeder = Feeder(cluster, INPUT, PARTITIONS)
        self.workers = Workers(cluster, seed, self.folder, PROTOCOLS[protocol])
        self.reader = CommittedReader(cluster)
        self.clients = [self.feeder, self.workers, self.reader]
        self.history = History()
        self.violations = []

    @property
    def writers(self):
        commits = types.SimpleNamespace(
            topic=worker.GROUP, times={"commits": sorted(self.history.commit_moments)})
        return [self.feeder, commits]

    def create_topics(self):
        for topic in (INPUT, MIDDLE, OUTPUT):
            # Transactions span segments.
            self.cluster.create(
                topic, PARTITIONS, **{"segment.bytes": str(1 << 20), "segment.ms": "20000"})

    def start(self):
        set_session_timeout(self.cluster, worker.GROUP, worker.SESSION_SECONDS)
        for client in self.clients:
            client.start()
        eventually(lambda: self.reader.outputs, SECONDS, "that the pipeline has output")
        if self.disturbs_workers:
            self.workers.disturbs.set()

    @contextlib.contextmanager
    def undisturbed(self):
        """Lets the workers' present fault end, and holds back further ones."""
        with self.workers.disturbing:
            self.workers.disturbs.clear()
        yield
        self.workers.disturbs.set()

    def found(self):
        return [*(violation for client in self.clients for violation in client.violations),
                *self.violations]

    def wait_for_reader(self, collection, goal):
        """Waits while a collection of the reader grows to a size. The checks report a shortfall."""
        size, deadline = None, None
        while len(collection) < goal and self.reader.thread.is_alive():
            if len(collection) != size:
                size, deadline = len(collection), time.monotonic() + SECONDS
            elif time.monotonic() > deadline:
                return
            time.sleep(0.2)

    def end_writing(self):
        self.workers.disturbs.clear()
        self.feeder.end()

    def compare(self):
        """Lets the pipeline finish, kills the workers, and checks all that they have left."""
        self.wait_for_reader(self.reader.outputs, self.feeder.sent)
        self.workers.end()
        self.violations += self.hanging_transactions()
        found = {topic: checker.read_all(self.cluster.kafka, topic, PARTITIONS)
                 for topic in (INPUT, MIDDLE, OUTPUT)}
        records = {topic: [Record(f"{topic}-{partition}", offset, value.decode())
                           for partition, pairs in found[topic].items() for offset, value in pairs]
                   for topic in found}
        final = records[MIDDLE] + records[OUTPUT]
        self.wait_for_reader(self.reader.reads, len(final))
        self.reader.end()
        (self.folder / "reads.json").write_text(
            json.dumps({"reader": self.reader.reads, "final": final}))
        self.load_history()
        self.violations += checker.check_offsets(INPUT, found[INPUT])
        self.violations += checker.check_writer(self.feeder, found[INPUT])
        for topic in (MIDDLE, OUTPUT):
            numbers = (input_of(record.value) for record in records[topic])
            self.violations += anomalies.check_inputs(
                topic, range(self.feeder.sent), [one for one in numbers if one is not None])
        self.violations += anomalies.check(self.history, final)
        self.violations += anomalies.check_reader([read for read, _ in self.reader.reads], final)
        self.violations += anomalies.check_group(
            self.group_offsets(), records[INPUT] + records[MIDDLE])

    def load_history(self):
        for path in sorted(self.folder.glob("*.journal")):
            # A kill may cut the last line, whose action then never began.
            for line in path.read_text().split("\n")[:-1]:
                self.history.add(*json.loads(line))
        for record, moment in self.reader.reads:
            self.history.add("read", None, moment, *record)

    def hanging_transactions(self):
        """Waits until the timeouts have ended the transactions of the killed workers."""
        admin, deadline = self.cluster.admin(), time.monotonic() + SECONDS
        while True:
            try:
                high = self.end_offsets(admin, IsolationLevel.READ_UNCOMMITTED)
                stable = self.end_offsets(admin, IsolationLevel.READ_COMMITTED)
                found = list(anomalies.check_stable_offsets(stable, high))
            except KafkaException as error:
                found = [f"no end offsets: {error}"]
            if not found or time.monotonic() > deadline:
                return found
            time.sleep(0.5)

    def end_offsets(self, admin, isolation):
        futures = admin.list_offsets(
            {place: OffsetSpec.latest() for place in places(MIDDLE, OUTPUT)},
            isolation_level=isolation, request_timeout=worker.CALL_SECONDS)
        return {name_of(place): future.result().offset for place, future in futures.items()}

    def group_offsets(self):
        """A `read_committed` client gets no offsets while any is pending."""
        deadline = time.monotonic() + SECONDS
        with contextlib.closing(confluent_kafka.Consumer({
                "bootstrap.servers": self.cluster.kafka, "group.id": worker.GROUP,
                "isolation.level": "read_committed", **CONNECTION})) as client:
            while True:
                with contextlib.suppress(KafkaException):
                    found = client.committed(places(INPUT, MIDDLE), timeout=worker.CALL_SECONDS)
                    if not any(place.error for place in found):
                        return {name_of(place): place.offset for place in found}
                assert time.monotonic() < deadline, f"no stable offsets after {SECONDS} s"
                time.sleep(0.5)

    def keep(self, folder):
        shutil.copytree(self.folder, folder / self.folder.name, dirs_exist_ok=True)

    def summary(self):
        outcomes = collections.Counter(one.outcome for one in self.history.transactions.values())
        texts = "".join(f"  {name}: {text}\n" for name, text in self.history.error_texts.items())
        return (f"faults of workers: {listed(self.workers.faults)}\n"
                f"errors of workers: {listed(self.history.errors)}\n{texts}"
                f"transactions: {listed(outcomes)}; none is torn or still open\n"
                f"each of {self.feeder.sent} inputs is in the output once")


def listed(counts):
    return ", ".join(f"{count} {name}" for name, count in counts.most_common()) or "none"
