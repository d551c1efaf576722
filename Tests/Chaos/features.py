# SPDX-License-Identifier: Apache-2.0
"""The workloads of all features in one run."""

import contextlib
import pathlib

from bearers import Tokens
from compaction import CompactingWorkload
from footprint import Footprint
from hosts import Cluster
from load import Writer
from mirroring import Mirroring
from operators import Operator
from parts import PACE, Combination
from shares import SharingWorkload
from tiering import Tiering
from transactions import TransactionalWorkload
from validation import Validation

# For the clients that cost the most time of the servers, or of this process.
SLOWDOWN = 3


class AllFeatures(Combination):
    """`services` ends the bucket, the source and the issuer."""

    def __init__(self, cluster: Cluster, seed: int, writer_kinds: tuple[type[Writer], ...],
                 operators: list[Operator], services: contextlib.ExitStack) -> None:
        cluster.keeps_wrong_clocks = False
        usual = CompactingWorkload(cluster, seed, writer_kinds, operators)
        for writer in usual.writers:
            writer.pace = PACE
        for client in (*usual.key_writers, usual.table_reader, *operators):
            client.pace *= SLOWDOWN
        self.pipeline = TransactionalWorkload(cluster, seed, "mixed")
        self.mirroring = Mirroring(cluster, services)
        self.tiering = Tiering(cluster, seed, [*usual.writers, self.mirroring.writer], services)
        tokens = Tokens(cluster, services)
        self.parts = [self.tiering, SharingWorkload(usual, seed), self.pipeline, self.mirroring,
                      Validation(cluster, seed, tokens), tokens, Footprint(cluster)]

    def compare(self) -> None:
        if not self.found():
            self.tiering.wait_for_evictions()
        super().compare()
        self.tiering.check_status()

    def keep(self, folder: pathlib.Path) -> None:
        for part in (self.pipeline, self.mirroring, self.tiering):
            part.keep(folder)
