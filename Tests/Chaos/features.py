# SPDX-License-Identifier: Apache-2.0
"""The workloads of all features, and the faults of all kinds, in one run."""

import contextlib
import pathlib
import random
import threading
import time
from collections.abc import Callable, Iterator

import faults
import files
import lasting
import progress
from bearers import Tokens
from compaction import CompactingWorkload
from faults import Fault
from footprint import Footprint
from hosts import Cluster, FaultyDiskHost
from load import SECONDS, Writer
from mirroring import Mirroring
from operators import Operator
from outages import LOSS, OUTAGES, check_problems
from parts import PACE, Combination
from progress import Counts, Stalls
from server import eventually
from shares import SharingWorkload
from tiering import Tiering
from transactions import TransactionalWorkload
from validation import Validation
from workload import PARTITIONS

# For the clients that cost the most time of the servers, or of this process.
SLOWDOWN = 3

KINDS = [*faults.KINDS, *lasting.SICKNESSES, *OUTAGES]
# Longer than a stall may be, and than the local retention.
OUTAGE_SECONDS = lasting.STALL_SECONDS + 10
# The share of the servers' short faults that occur during an outage. The outage begins a restore
# point earlier, and ends on time even if the fault goes on, since repairs may need the bucket.
OVERLAP_SHARE, OVERLAP_LEAD_SECONDS, OVERLAP_SECONDS = 0.3, 4, 12


def plan(seed: int, kinds: list[str]) -> Iterator[Fault]:
    """Endless faults. Each kind comes once before any comes again."""
    kinds = sorted(kinds)
    chance = random.Random(f"{seed} {kinds}")
    # A server's fault may destroy the last copy of a lost object's records.
    overlapping = [kind for kind in kinds if kind in OUTAGES and kind != LOSS]
    while True:
        for kind in chance.sample(kinds, len(kinds)):
            if kind in OUTAGES:
                yield Fault(kind, 0, OUTAGE_SECONDS, 0, False)
            elif kind in lasting.SICKNESSES:
                yield lasting.draw(kind, chance)
            elif overlapping and chance.random() < OVERLAP_SHARE:
                yield faults.draw(kind, chance)._replace(outage=chance.choice(overlapping))
            else:
                yield faults.draw(kind, chance)


class AllFeatures(Combination):
    """`services` ends the bucket, the source and the issuer."""

    def __init__(self, cluster: Cluster, seed: int, writer_kinds: tuple[type[Writer], ...],
                 operators: list[Operator], services: contextlib.ExitStack) -> None:
        self.cluster = cluster
        cluster.keeps_wrong_clocks = False
        cluster.host_kind = FaultyDiskHost
        self.usual = usual = CompactingWorkload(cluster, seed, writer_kinds, operators)
        for writer in usual.writers:
            writer.pace = PACE
        for client in (*usual.key_writers, usual.table_reader, *operators):
            client.pace *= SLOWDOWN
        self.shares = SharingWorkload(usual, seed)
        self.pipeline = TransactionalWorkload(cluster, seed, "mixed")
        self.mirroring = Mirroring(cluster, services)
        self.tiering = Tiering(cluster, seed, [*usual.writers, self.mirroring.writer], services)
        self.tokens = Tokens(cluster, services)
        self.validation = Validation(cluster, seed, self.tokens)
        self.parts = [self.tiering, self.shares, self.pipeline, self.mirroring, self.validation,
                      self.tokens, Footprint(cluster)]

    def counts(self) -> Counts:
        return progress.count_requests(
            self.shares, self.pipeline, [self.tokens.writer, self.validation.valid],
            [self.mirroring.reader, self.tokens.reader])

    def carry_out(self, fault: Fault, say: Callable[[str], None]) -> list[str]:
        """Returns the violations of progress, and of the status."""
        if fault.outage:
            self.overlap(fault)
        elif fault.kind in faults.KINDS:
            faults.carry_out(self.cluster, fault)
        else:
            with self.pipeline.undisturbed():
                self.settle()
                if fault.kind in OUTAGES:
                    return [f"during {fault}: {found}" for found in self.fail_bucket(fault, say)]
                # The victim may have been removed meanwhile.
                if fault.victim not in self.cluster.hosts:
                    fault = faults.choose(self.cluster, fault)
                say(f"begins at server {fault.victim}")
                return lasting.carry_out(self.cluster, fault, self.counts, say)
        return []

    def overlap(self, fault: Fault) -> None:
        def fail() -> None:
            with self.tiering.gateway.failing(fault.outage):
                time.sleep(OVERLAP_SECONDS)

        outage = threading.Thread(target=fail, name=fault.outage, daemon=True)
        outage.start()
        time.sleep(OVERLAP_LEAD_SECONDS)
        faults.carry_out(self.cluster, fault)
        outage.join()

    def settle(self) -> None:
        """Waits until the cluster has recovered: progress is promised only then."""
        self.cluster.wait_until_drained()
        self.cluster.wait_until_in_sync()
        files.wait_until_healthy(self.cluster)
        self.tiering.wait_until_recovered()
        # A worker that lags may need the bucket, and a killed one holds up its partitions.
        goal = self.pipeline.feeder.sent + PARTITIONS
        eventually(lambda: self.pipeline.reader.outputs.issuperset(range(goal)), SECONDS,
                   "that the pipeline has caught up")

    def fail_bucket(self, fault: Fault, say: Callable[[str], None]) -> list[str]:
        """No request for new records may stall. The outage goes on until the status is right."""
        def misjudged() -> list[str]:
            return list(check_problems(fault.kind, self.tiering.problems() - earlier))

        gateway = self.tiering.gateway
        lasting.wait_for_progress(self.counts)
        earlier = self.tiering.problems()
        say("begins")
        hits, began = gateway.hits[fault.kind], time.monotonic()
        with gateway.failing(fault.kind):
            stalls = Stalls(self.counts)
            stalls.watch(fault.seconds)
            while (violations := misjudged()) and time.monotonic() < began + SECONDS:
                stalls.watch(1)
            violations += stalls.beyond(lasting.STALL_SECONDS)
            if violations:
                say(self.cluster.describe())
        hits = gateway.hits[fault.kind] - hits
        say(f"{hits} hits; longest stalls: {stalls}")
        if not hits:
            violations.append("the outage has hit nothing")
        if fault.kind == LOSS and not violations:
            # The next fault may destroy a disk.
            self.tiering.verify()
        return violations

    def compare(self) -> None:
        if not self.found():
            self.tiering.wait_for_evictions()
        super().compare()
        self.tiering.check_status()
        self.tiering.verify("--deep")

    def keep(self, folder: pathlib.Path) -> None:
        for part in (self.pipeline, self.mirroring, self.tiering):
            part.keep(folder)
