# SPDX-License-Identifier: Apache-2.0
"""Counts the records of each key of `events` into `counts`, exactly once. Takes the brokers."""

import sys

from quixstreams import Application, State


def count(_: object, state: State) -> int:
    state.set("count", state.get("count", 0) + 1)
    return state.get("count")


application = Application(
    broker_address=sys.argv[1], consumer_group="counts", auto_offset_reset="earliest",
    processing_guarantee="exactly-once", commit_interval=0.2,
    consumer_extra_config={"session.timeout.ms": 10_000},
    # Each start takes a new transactional id, so a killed instance's transaction must time out.
    producer_extra_config={"transaction.timeout.ms": 20_000})
events = application.dataframe(application.topic("events"))
events.apply(count, stateful=True).to_topic(application.topic("counts"))
application.run()
