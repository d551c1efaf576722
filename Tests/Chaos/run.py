# SPDX-License-Identifier: Apache-2.0
"""Runs a cluster of real servers under faults, and checks that it has kept its promises.

    scripts/chaos --minutes 5 --seed 42
"""

import argparse
import contextlib
import faulthandler
import os
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import time

from confluent_kafka import KafkaException

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "Interop"), str(HERE.parent / "PowerCut")]

import clocks  # noqa: E402
import disks  # noqa: E402
import faults  # noqa: E402
import features  # noqa: E402
import files  # noqa: E402
import lasting  # noqa: E402
import network  # noqa: E402
from calls import Caller  # noqa: E402
from compaction import CompactingWorkload  # noqa: E402
from features import AllFeatures  # noqa: E402
from hosts import Cluster, FaultyDiskHost  # noqa: E402
from load import SECONDS, Idempotent, KafkaPython, Plain  # noqa: E402
from operators import Retention, Rules, Settings, Topics  # noqa: E402
from outages import OUTAGES  # noqa: E402
from progress import EveryRequest  # noqa: E402
from report import Timeline  # noqa: E402
from shares import SharingWorkload  # noqa: E402
from transactions import PROTOCOLS, TransactionalWorkload  # noqa: E402
from workload import Workload  # noqa: E402

WRITERS = (Idempotent, Plain, KafkaPython, Caller)
OPERATORS = (Topics, Settings, Retention, Rules)


class Run:
    """One cluster with its clients."""

    def __init__(self, cluster, workload):
        self.cluster = cluster
        self.violations = []
        self.began = time.monotonic()
        self.timeline = Timeline()
        self.workload = workload

    def say(self, text):
        print(f"{time.monotonic() - self.began:7.1f} s  {text}", flush=True)

    def start(self):
        self.cluster.start()
        self.say("three servers are ready")
        self.workload.create_topics()
        self.cluster.wait_until_in_sync()
        self.workload.start()
        self.say("clients are under way")

    def disturb(self, planned, seconds, count_min):
        """Carries out faults until the run has taken this time, but at least `count_min`."""
        end = self.began + seconds
        for count, fault in enumerate(planned):
            if (count >= count_min and time.monotonic() + fault.seconds > end) or self.found():
                break
            self.cluster.remove_drained()
            fault = faults.choose(self.cluster, fault)
            self.timeline.add(time.monotonic(), fault)
            self.say(str(fault))
            if isinstance(self.workload, AllFeatures):
                self.violations += self.workload.carry_out(fault, self.say)
            elif fault.kind in lasting.KINDS:
                self.violations += lasting.carry_out(self.cluster, fault, self.workload.counts, self.say)
            else:
                faults.carry_out(self.cluster, fault)
            if fault.waits:
                self.say("is over; waiting until all replicas are in sync")
                self.cluster.wait_until_in_sync()
            else:
                time.sleep(fault.pause)
            self.violations += self.cluster.ended()

    def found(self):
        return [*self.workload.found(), *self.violations]

    def finish(self):
        """Without faults, everything has to be done in time. Then all records are read."""
        self.end = time.monotonic()
        self.workload.end_writing()
        self.cluster.wait_until_drained()
        self.cluster.wait_until_in_sync()
        self.say("writers have ended, and all replicas are in sync")
        self.workload.compare()
        self.say("all records and changes are compared")

    def stop(self):
        logs = files.all_logs(self.cluster)
        files.wait_until_equal(self.cluster, dict.fromkeys(logs))
        for host in self.cluster.hosts.values():
            host.process.terminate()
        for host in self.cluster.hosts.values():
            status = host.wait(SECONDS)
            if status != 0:
                self.violations.append(f"server {host.number} stopped with {status}: {host.last_words()}")
        self.violations += self.cluster.verify()
        self.violations += files.compare_stopped(self.cluster, logs)
        self.say(f"the replicas of {len(logs)} logs are compared")

    def summary(self):
        table = self.timeline.table(self.workload.writers, self.began, self.end)
        return f"\n{table}\n\n{self.workload.summary()}"


def choose_faults(arguments):
    """The faults, and how many of them must occur however short the run is."""
    if arguments.lasting:
        return lasting.plan(arguments.seed, arguments.kinds), lasting.count_min(arguments.kinds)
    if arguments.all_features:
        return features.plan(arguments.seed, arguments.kinds), len(arguments.kinds)
    return faults.plan(arguments.seed, arguments.minutes, arguments.kinds), 0


def choose_workload(cluster, arguments, services):
    if arguments.lasting:
        cluster.host_kind = FaultyDiskHost
        return EveryRequest(cluster, arguments.seed, services)
    if arguments.transactions:
        return TransactionalWorkload(cluster, arguments.seed, arguments.transactions)
    operators = [kind(cluster, arguments.seed) for kind in OPERATORS]
    if arguments.all_features:
        return AllFeatures(cluster, arguments.seed, WRITERS, operators, services)
    if arguments.compaction:
        workload = CompactingWorkload(cluster, arguments.seed, WRITERS, operators)
    else:
        workload = Workload(cluster, WRITERS, operators)
    return SharingWorkload(workload, arguments.seed) if arguments.shares else workload


def parse():
    parser = argparse.ArgumentParser(prog="scripts/chaos", description=__doc__.splitlines()[0])
    parser.add_argument("--minutes", type=float, default=1, help="how long it runs before the faults end (1)")
    parser.add_argument("--seed", type=int,
                        default=os.environ.get("SEED", random.SystemRandom().randrange(2**32)),
                        help="repeats the faults of a run (SEED, or a random one)")
    parser.add_argument("--faults", help=f"separated by commas: {', '.join(faults.KINDS)}; with "
                        f"--lasting: {', '.join(lasting.SICKNESSES)}, each also with "
                        f"{', '.join(filter(None, lasting.OCCASIONS))}; with --all-features: the "
                        f"first two lists, and {', '.join(OUTAGES)}")
    workloads = parser.add_mutually_exclusive_group()
    workloads.add_argument("--compaction", action="store_true",
                           help="add a compacted topic that is cleaned all the time")
    workloads.add_argument("--transactions", nargs="?", const="mixed", choices=PROTOCOLS,
                           help="replace the clients by an exactly-once pipeline, whose workers fail too "
                                "and use this group protocol (mixed)")
    workloads.add_argument("--all-features", action="store_true",
                           help="all of these clients, and tiering, a mirror, validated schemas, tokens, "
                                "a memory limit, rollbacks, lasting faults and a faulty bucket; runs until "
                                "each kind of fault has occurred")
    workloads.add_argument("--lasting", action="store_true",
                           help="faults that last 30 s or more, during which each kind of request must "
                                "be served; runs until each has occurred")
    parser.add_argument("--shares", action="store_true", help="add a share group with dead letters")
    parser.add_argument("--keep", type=pathlib.Path, metavar="FOLDER",
                        help="keep the servers' files there, even if nothing is wrong")
    arguments = parser.parse_args()
    if arguments.shares and arguments.transactions:
        parser.error("--shares cannot be combined with --transactions")
    if arguments.shares and (arguments.all_features or arguments.lasting):
        parser.error("--all-features and --lasting include --shares")
    known = (lasting.KINDS if arguments.lasting else features.KINDS if arguments.all_features
             else faults.KINDS)
    arguments.kinds = arguments.faults.split(",") if arguments.faults else [
        kind for kind in known
        if (kind not in faults.LONG or arguments.minutes >= faults.LONG_MINUTES_MIN)
        and (kind not in faults.ROLLBACKS or arguments.all_features)]
    unknown = set(arguments.kinds) - set(known)
    if unknown:
        parser.error(f"no such fault: {', '.join(sorted(unknown))}")
    return arguments


def main():
    arguments = parse()
    # Shows where the clients are if a run hangs.
    faulthandler.register(signal.SIGUSR1, all_threads=True)
    reason = network.leave_machine()
    if reason:
        print(f"chaos: skipped: {reason}")
        return 0
    scratch = pathlib.Path(tempfile.mkdtemp(prefix="cordwood-chaos-")).resolve()
    reason = disks.missing(scratch)
    has_disks = not reason
    if reason:
        print(f"chaos: no power cuts: {reason}")
        arguments.kinds = [kind for kind in arguments.kinds
                           if kind not in faults.ON_DISKS | lasting.ON_DISKS]
    elif not arguments.lasting and not os.access(disks.WRITE_LIMITS, os.W_OK):
        print("chaos: no slow disks: no control groups of version 1 for block devices")
        arguments.kinds = [kind for kind in arguments.kinds if kind != "slow"]
    reason = clocks.build(scratch)
    if reason:
        print(f"chaos: no wrong clocks: {reason}")
        arguments.kinds = [kind for kind in arguments.kinds if kind != "clock"]
    if not arguments.kinds:
        print("chaos: skipped: this machine can have none of the faults")
        return 0
    command = f"scripts/chaos --minutes {arguments.minutes:g} --seed {arguments.seed}" + (
        f" --faults {arguments.faults}" if arguments.faults else "") + (
        " --compaction" if arguments.compaction else "") + (
        " --shares" if arguments.shares else "") + (
        " --all-features" if arguments.all_features else "") + (
        " --lasting" if arguments.lasting else "") + (
        f" --transactions {arguments.transactions}" if arguments.transactions else "")
    print(command, flush=True)
    cluster = Cluster(pathlib.Path(os.environ["CORDWOOD_BIN"]).resolve(), scratch, has_disks)
    services = contextlib.ExitStack()
    try:
        run = Run(cluster, choose_workload(cluster, arguments, services))
        try:
            run.start()
            planned, count_min = choose_faults(arguments)
            run.disturb(planned, arguments.minutes * 60, count_min)
            run.finish()
            # After a violation the servers are still needed, for their status.
            if not run.found():
                run.stop()
        except (AssertionError, OSError, KafkaException) as error:
            run.violations.append(str(error))
        violations = run.found()
        if violations:
            # Before anything else can fail.
            print("\n".join(["", *violations[:40], "", f"repeat with: {command}"]), flush=True)
            print(f"\n{cluster.describe()}\n", flush=True)
        if violations or arguments.keep:
            # The script removes its own temporary folder.
            folder = os.environ.get("CHAOS_FOLDER", tempfile.gettempdir())
            kept = arguments.keep or pathlib.Path(folder, f"cordwood-chaos-{arguments.seed}")
            cluster.keep(kept)
            if arguments.transactions or arguments.all_features or arguments.lasting:
                run.workload.keep(kept)
            print(f"kept: {kept}")
        if violations:
            return 1
        print(run.summary())
        return 0
    finally:
        with contextlib.closing(cluster):
            services.close()
        shutil.rmtree(scratch, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main())
