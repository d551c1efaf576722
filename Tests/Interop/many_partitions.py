# SPDX-License-Identifier: Apache-2.0
"""Writes and reads every partition of a topic with few requests, on one server or a cluster."""

import contextlib
import time
from collections.abc import Callable, Iterable, Sequence
from typing import Any

import kafka_wire
from batches import batch
from kafka_wire import Wire
from server import Server


def value(topic: str, partition: int, mark: str) -> bytes:
    return f"<{topic} {partition} {mark}>".encode()


def serve_all(servers: Sequence[Server], count: int, within: float,
              ask: Callable[[Wire, list[int]], Iterable[int]]) -> None:
    """Asks the servers in turn for the remaining partitions; `ask` gives those that were served."""
    remaining = set(range(count))
    deadline = time.monotonic() + within
    with contextlib.ExitStack() as stack:
        wires = [stack.enter_context(Wire(server, timeout=within)) for server in servers]
        while True:
            for wire in wires:
                remaining -= set(ask(wire, sorted(remaining)))
                if not remaining:
                    return
            assert time.monotonic() < deadline, f"{len(remaining)} partitions are not served"
            time.sleep(0.1)


def write_all(servers: Sequence[Server], topic: str, count: int, mark: str,
              within: float = 60) -> None:
    """Writes a record with a mark to each partition."""
    def ask(wire: Wire, numbers: list[int]) -> Iterable[int]:
        request: Any = kafka_wire.produce(topic, None, timeout=int(within * 500))
        part = type(request.topic_data[0].partition_data[0])
        request.topic_data[0].partition_data = [
            part(index=number, records=batch([value(topic, number, mark)])) for number in numbers]
        answers = wire.ask(request).responses[0].partition_responses
        return [answer.index for answer in answers if answer.error_code == kafka_wire.NONE]

    serve_all(servers, count, within, ask)


def read_all(servers: Sequence[Server], topic: str, count: int, marks: Sequence[str],
             within: float = 60) -> None:
    """Checks that each partition has the records with these marks."""
    def ask(wire: Wire, numbers: list[int]) -> Iterable[int]:
        answers = wire.ask(kafka_wire.fetch_from(topic, numbers)).responses[0].partitions
        return [answer.partition_index for answer in answers
                if all(value(topic, answer.partition_index, mark) in bytes(answer.records or b"")
                       for mark in marks)]

    serve_all(servers, count, within, ask)
