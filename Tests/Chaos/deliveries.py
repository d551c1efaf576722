# SPDX-License-Identifier: Apache-2.0
"""Checks the deliveries of a share group against its acknowledgements and dead letters."""

import dataclasses
import math
from collections.abc import Iterable, Iterator, Sequence

ACCEPT, RELEASE, REJECT = "ACCEPT", "RELEASE", "REJECT"

# A partition and an offset.
Place = tuple[int, int]


@dataclasses.dataclass
class Delivery:
    place: Place
    value: bytes
    # A moment before the request was sent. The response may be delayed for any time.
    requested: float
    verdict: str
    # The moment of the confirmation. Without one, the verdict may or may not have taken effect.
    confirmed: float | None = None


def unfinished(records: Iterable[Place], deliveries: Sequence[Delivery],
               letters: Iterable[Place]) -> Iterator[str]:
    """Every record is accepted or has a dead letter; a confirmed rejection needs the letter."""
    accepted = {one.place for one in deliveries if one.verdict == ACCEPT}
    for one in deliveries:
        if one.verdict == REJECT and one.confirmed is not None:
            accepted.discard(one.place)
    yield from report("neither accepted nor with a dead letter",
                      set(records) - accepted - set(letters))


def repeated(deliveries: Sequence[Delivery]) -> Iterator[str]:
    """A confirmed acceptance or rejection is final."""
    ends: dict[Place, float] = {}
    twice = set()
    for one in deliveries:
        if one.verdict != RELEASE and one.confirmed is not None:
            if one.place in ends:
                twice.add(one.place)
            ends[one.place] = min(one.confirmed, ends.get(one.place, math.inf))
    yield from report("delivered after a confirmed acknowledgement", {
        one.place for one in deliveries if one.requested > ends.get(one.place, math.inf)})
    yield from report("with two confirmed acknowledgements", twice)


def misplaced(records: dict[Place, bytes], deliveries: Sequence[Delivery],
              letters: dict[Place, bytes]) -> Iterator[str]:
    """Deliveries and dead letters have their records' values; accepted records have no letter."""
    yield from report("delivered with another value",
                      {one.place for one in deliveries if one.value != records.get(one.place)})
    yield from report("with another value in the dead letter",
                      {place for place, value in letters.items() if value != records.get(place)})
    yield from report("with a confirmed acceptance and a dead letter", letters.keys() & {
        one.place for one in deliveries if one.verdict == ACCEPT and one.confirmed is not None})


def check(records: dict[Place, bytes], deliveries: Sequence[Delivery],
          letters: dict[Place, bytes]) -> list[str]:
    return [*unfinished(records, deliveries, letters), *repeated(deliveries),
            *misplaced(records, deliveries, letters)]


def report(anomaly: str, places: set[Place]) -> Iterator[str]:
    if places:
        partition, offset = min(places)
        yield (f"{anomaly}: {len(places)} records, the first at offset {offset} of partition "
               f"{partition}")
