# SPDX-License-Identifier: Apache-2.0
"""The comparison on one partition: throughput and latency, with Cordwood syncing each record."""

import statistics
from collections.abc import Callable

import load
from measured import Standalone
from other import Other

Server = Standalone | Other


def measured(server: Server, mode: str, *arguments: object) -> dict[str, float]:
    """One kload, with the server's processor time for a million records."""
    before = server.cpu_seconds()
    figures = load.kload(mode, "--brokers", server.kafka, *arguments)
    figures["cpu"] = (server.cpu_seconds() - before) * 1e6 / figures["records"]
    return figures


def round_of(server: Server) -> dict[str, float]:
    """The figures of all measures, by name."""
    found = {}
    for size, name, records in ((1024, "1 KiB", 1_000_000), (100, "100 B", 5_000_000)):
        topic = f"bulk-{size}"
        server.create(topic, "fsync")
        load.kload("produce", "--brokers", server.kafka, "--topic", topic, "--size", size,
                   "--records", records // 5)
        for mode in ("produce", "consume"):
            size_option = ("--size", size) if mode == "produce" else ()
            figures = measured(server, mode, "--topic", topic, "--records", records, *size_option)
            found[f"{mode} {name}, k records/s"] = figures["records_per_second"] / 1000
            found[f"{mode} {name}, CPU s a million"] = figures["cpu"]
    server.create("single", "fsync")
    for mode, name, options in (("sync", "one at a time", ()),
                                ("rate", "1,000/s", ("--rate", 1000))):
        load.kload("sync", "--brokers", server.kafka, "--topic", "single", "--size", 1024,
                   "--records", 500)
        figures = load.kload(mode, "--brokers", server.kafka, "--topic", "single", "--size", 1024,
                             "--records", 5000, *options)
        found[f"{name}, 1 KiB, p50 us"] = figures["p50_us"]
        found[f"{name}, 1 KiB, p99 us"] = figures["p99_us"]
    return found


def compare(cordwood: str, other: str | None, runs: int, parent: str) -> None:
    """Prints the median, the least and the most of the rounds. A first round is not counted."""
    servers: dict[str, Callable[[], Server]] = {"cordwood": lambda: Standalone(cordwood, parent)}
    if other:
        servers["other"] = lambda: Other(other, parent)
    rounds: dict[str, list[dict[str, float]]] = {name: [] for name in servers}
    syncs = []
    for turn in range(runs + 1):
        for name, make in servers.items():
            with make() as server:
                figures = round_of(server)
            if turn > 0:
                rounds[name].append(figures)
        if turn > 0:
            syncs.append(load.rewrite_microseconds(parent))
    print(f"fdatasync of a rewritten 4 KiB: {statistics.median(syncs):.0f} us")
    for measure in rounds["cordwood"][0]:
        medians = []
        line = f"{measure:36}"
        for name, found in rounds.items():
            values = [figures[measure] for figures in found]
            medians.append(statistics.median(values))
            line += f"  {name} {medians[-1]:8.4g} ({min(values):.4g} to {max(values):.4g})"
        if len(medians) == 2:
            line += f"  ratio {medians[0] / medians[1]:.2f}"
        print(line)
