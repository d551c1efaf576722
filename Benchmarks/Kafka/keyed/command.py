# SPDX-License-Identifier: Apache-2.0
"""Measures the selected cases on each server in turn, and reports them."""

import argparse
import dataclasses
import os
import platform
import resource
import subprocess
import sys

import load

from . import clients, mixed, plot, report, targets, tls, trial
from .cases import DURABILITIES, OTHER, OWN_KINDS, RECORD_BYTES, Case, counted
from .options import selected_cases
from .results import Result, Run

DEVICE_SECONDS = 2
# kload and the servers' launchers report their failures with the last three.
TRIAL_ERRORS = (clients.TrialFailed, SystemExit, AssertionError, subprocess.TimeoutExpired)
TRIALS = {"catch-up": mixed.catch_up, "cold": mixed.cold, "commits": mixed.commits,
          "overload": mixed.overload, "tls": tls.measure}


def compare(options: argparse.Namespace) -> int:
    """Returns the exit status."""
    if options.from_json:
        run = Run.read(options.from_json)
        print(run.machine)
        for result in run.results:
            report.print_result(run, result)
    else:
        run = measure_all(options)
    verdicts = targets.verdicts(run)
    report.print_verdicts(verdicts)
    save(run, options)
    if options.plot:
        options.plot.write_text(plot.draw(run))
    failures = sum(len(result.failures) for result in run.results)
    if failures:
        print(f"{counted(failures, 'trial')} failed", file=sys.stderr)
    missed = any(verdict.holds is False for verdict in verdicts)
    return 1 if failures or (missed and options.check) else 0


def measure_all(options: argparse.Namespace) -> Run:
    cases = selected_cases(options)
    if not cases:
        raise SystemExit("the options select no case")
    if any(case.client == "java" for case in cases):
        if not options.java:
            raise SystemExit("the Java client needs --java or --kafka")
        clients.build_java(options.java)
    load.build()
    # Fifty producers and servers with many partitions need more than the usual soft limit.
    descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
    run = Run(describe_machine(options.dir), "Kafka" if options.kafka else "other")
    seconds = sum(case.load_seconds * len(turns(case, options)) for case in cases)
    print(f"{run.machine}\n{counted(len(cases), 'case')}, {seconds / 60:.1f} minutes of load"
          + ("" if options.java else "; no Java client without --java or --kafka"), flush=True)
    for case in cases:
        run.results.append(measure(case, options))
        report.print_result(run, run.results[-1])
        sys.stdout.flush()
        save(run, options)
    return run


def turns(case: Case, options: argparse.Namespace) -> list[str]:
    """The subjects in the order of their trials, which each round reverses: the order matters."""
    others = [OTHER] if options.other and case.kind not in OWN_KINDS else []
    # Partitions with several replicas sync each write, whatever their durability.
    chosen = options.durability or ([targets.SYNCED] if options.short else DURABILITIES)
    ours = chosen if case.servers == 1 else [targets.SYNCED]
    subjects = [*ours, *others]
    return [subject for number in range(1 if case.kind == "long" else options.runs)
            for subject in (reversed(subjects) if number % 2 else subjects)]


def measure(case: Case, options: argparse.Namespace) -> Result:
    setup = trial.Setup(options.cordwood, options.other, options.java, options.dir)
    result = Result(case)
    for subject in turns(case, options):
        try:
            figures = TRIALS.get(case.kind, trial.measure)(setup, case, subject)
        except TRIAL_ERRORS as error:
            # One failure must not discard a run of hours.
            result.failures.append(f"{subject}: {error}")
            continue
        result.rounds.setdefault(subject, []).append(figures)
    if case.kind == "speed":
        # Between the trials, these writes would disturb one subject more than the other.
        for figures in result.rounds.get(targets.SYNCED, []):
            rate = load.synced_bytes_per_second(options.dir, DEVICE_SECONDS * options.scale)
            figures["device_records_per_second"] = rate / RECORD_BYTES
    return result


def save(run: Run, options: argparse.Namespace) -> None:
    if options.json:
        run.write(options.json, [dataclasses.asdict(verdict) for verdict in targets.verdicts(run)])


def describe_machine(directory: str) -> str:
    listing = subprocess.check_output(["df", "--output=fstype", directory], text=True)
    return (f"{platform.system()} {platform.release()}, "
            f"{counted(len(os.sched_getaffinity(0)), 'processor')}, {listing.split()[-1]}")
