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

METHOD = """\
the keyed load:
  Idempotent producers spread records of 1 KiB evenly over the partitions of one topic, with a
  linger of 1 ms and acks=all. Each trial starts new servers and warms them up. A trial fails unless
  every record is acknowledged, and consumed exactly once from its partition. The run then
  continues, and exits with 1.

kinds of measurement, with their seconds of warm-up + measured load:
  latency   20 + 15   a fixed rate, with a consumer
  speed     10 + 10   maximum throughput; the consumer checks the records afterwards. It needs up
                      to 16 GiB of disk for each server.
  long      20 + 600  as latency, with segments of 1 MiB and a retention of one minute. It has one
                      round, and reports the p99 of each minute.
  restart   20        kills Cordwood under load. Then it times that start and a clean one, until
                      every partition reports its end offset. It checks only the number of records.
  catch-up  10 + 10   eight consumers each read 512 MB on 16 partitions from the page cache, again
                      and again
  cold      20 + 10   as latency on 16 partitions, while a consumer reads 512 MB from the disk
  commits   15 + 10   16 groups commit offsets of 16 partitions, each one commit at a time
  overload  2 + 4     for each of 14 steps: 50 producers on 1,000 partitions of Cordwood, at a rate
                      that grows by half from 2,000 records/s. A rate saturates the server if less
                      than 90 % of it is acknowledged. The next step's throughput is then divided
                      by the highest so far, and the result is the lowest of these ratios.
  tls                 produces and consumes a million records on one partition of Cordwood, in
                      plaintext and with TLS 1.3. It needs openssl.

  latency and speed run for every combination of --clients, --partitions, --servers and --producers,
  which takes many hours with the defaults. long and restart use the first client, one server and
  one producer. The other kinds use librdkafka and one server.

figures:
  acknowledged, consumed  the time from a record's scheduled send, so that a stall counts for every
                          record that it delays
  server CPU              user and system time of all servers during the measured load
  disk bytes              written to the block device of DIR, with warm-up, replicas, journal and a
                          final sync. Other processes count too, so use an idle or separate device.
  dirtied bytes           write_bytes of the servers in /proc: without journal and other processes,
                          but in whole folios of the page cache
  server memory           the peak resident memory of the largest process, without mapped files

  The report ends with the targets of keyed/targets.py, each marked `ok`, `MISS`, or `-` if the run
  did not measure it.
"""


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
        add("--java", metavar="CLASSPATH",
            help="Kafka's Java client: kafka-clients and slf4j-api (default: those of --kafka)"),
        add("--only", type=several(str, *KINDS), default=list(KINDS), metavar="LIST",
            help="kinds of measurement" + default),
        add("--targets", action="store_true", help="only the cases that a target needs"),
        add("--short", action="store_true",
            help="a fixed selection without long and restart, in about 20 minutes a round"),
        add("--clients", type=several(str, *CLIENTS), metavar="LIST",
            help="java, librdkafka (default: both if there is a Java client)"),
        add("--durability", type=several(str, *DURABILITIES), metavar="LIST",
            help="of Cordwood on one server; three always sync (default: fsync,os; with --short, "
                 "fsync)"),
        add("--partitions", type=several(count), default=[1, 16, 100, 1000], metavar="LIST",
            help="for latency and speed" + default),
        add("--servers", type=several(count, *RATES), default=list(RATES), metavar="LIST",
            help="servers, and replicas of each partition" + default),
        add("--producers", type=several(count), default=[1, 50], metavar="LIST",
            help="clients in one process, which share the rate" + default),
        add("--long-partitions", type=count, default=100, metavar="N", help="for long" + default),
        add("--restart-partitions", type=count, default=1000, metavar="N",
            help="for restart" + default),
        add("--rate", type=count, default=RATES[1], metavar="N",
            help="records a second on one server" + default),
        add("--cluster-rate", type=count, default=RATES[3], metavar="N",
            help="records a second on three servers" + default),
        add("--scale", type=positive, default=1, metavar="X", help="factor for all durations"),
        add("--warm-up", type=positive, metavar="SECONDS",
            help="replaces the scaled warm-up; a short one puts Kafka's JVM at a disadvantage"),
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
