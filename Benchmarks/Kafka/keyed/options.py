# SPDX-License-Identifier: Apache-2.0
"""The options of `compare` for the keyed load."""

import argparse
import math
import pathlib
from collections.abc import Callable
from typing import TypeVar

from . import targets
from .cases import CLIENTS, DURABILITIES, KINDS, RATES, Case, Selection

Item = TypeVar("Item")


def count(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text!r} is not a whole number above 0")
    return int(text)


def positive(text: str) -> float:
    if not 0 < float(text) < math.inf:
        raise argparse.ArgumentTypeError(f"{text!r} is not a number above 0")
    return float(text)


def output(text: str) -> pathlib.Path:
    """Refuses a bad path before the run instead of after it."""
    path = pathlib.Path(text)
    if path.is_dir() or not path.parent.is_dir():
        raise argparse.ArgumentTypeError(f"cannot write {text}")
    return path


def several(convert: Callable[[str], Item], *allowed: Item) -> Callable[[str], list[Item]]:
    def parse(text: str) -> list[Item]:
        items = list(dict.fromkeys(map(convert, text.split(","))))
        if allowed and not set(items) <= set(allowed):
            raise argparse.ArgumentTypeError(f"choose from {', '.join(map(str, allowed))}")
        return items

    return parse


def add_to(parser: argparse.ArgumentParser) -> list[argparse.Action]:
    """Adds the options that need --keyed, and returns them."""
    add = parser.add_argument_group("with --keyed (a LIST is comma-separated)").add_argument
    default = " (default: %(default)s)"
    return [
        add("--java", metavar="CLASSPATH", help="Kafka's Java client (default: that of --kafka)"),
        add("--only", type=several(str, *KINDS), default=list(KINDS), metavar="LIST",
            help="kinds of measurement" + default),
        add("--targets", action="store_true", help="only the cases that a target needs"),
        add("--short", action="store_true",
            help="one round of the cases for the targets of speed, in about 15 minutes"),
        add("--clients", type=several(str, *CLIENTS), metavar="LIST",
            help="java, librdkafka (default: both if there is a Java client)"),
        add("--durability", type=several(str, *DURABILITIES), metavar="LIST",
            help="of Cordwood on one server (default: fsync,os; with --short, fsync)"),
        add("--partitions", type=several(count), default=[1, 16, 100, 1000], metavar="LIST",
            help="for latency and speed" + default),
        add("--servers", type=several(count, *RATES), default=list(RATES), metavar="LIST",
            help="for latency and speed" + default),
        add("--producers", type=several(count), default=[1, 50], metavar="LIST",
            help="for latency and speed" + default),
        add("--long-partitions", type=count, default=100, metavar="N", help="for long" + default),
        add("--restart-partitions", type=count, default=1000, metavar="N",
            help="for restart" + default),
        add("--rate", type=count, default=RATES[1], metavar="N",
            help="records a second on one server" + default),
        add("--cluster-rate", type=count, default=RATES[3], metavar="N",
            help="records a second on three servers" + default),
        add("--scale", type=positive, default=1, metavar="X", help="factor for all durations"),
        add("--warm-up", type=positive, metavar="SECONDS", help="replaces the scaled warm-up"),
        add("--json", type=output, metavar="FILE", help="write all figures, after each case"),
        add("--plot", type=output, metavar="FILE", help="write an SVG of latency over partitions"),
        add("--from-json", type=pathlib.Path, metavar="FILE",
            help="report and plot an earlier run instead of measuring"),
        add("--check", action="store_true", help="exit with 1 if a target was missed"),
    ]


def selected_cases(options: argparse.Namespace) -> list[Case]:
    available = list(CLIENTS) if options.java else ["librdkafka"]
    selection = Selection(
        kinds=options.only, clients=options.clients or available,
        servers=options.servers, producers=options.producers, partitions=options.partitions,
        rates={1: options.rate, 3: options.cluster_rate}, scale=options.scale,
        warm_up_seconds=options.warm_up, long_partitions=options.long_partitions,
        restart_partitions=options.restart_partitions)
    cases = selection.short_cases() if options.short else selection.cases()
    return [case for case in cases if not options.targets or targets.is_needed(case)]
