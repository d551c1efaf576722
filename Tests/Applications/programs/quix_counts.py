# SPDX-License-Identifier: Apache-2.0
"""Sums the values of each key of `events` into `sums`; 0 deletes the sum. Takes the brokers."""

import sys

from quixstreams import Application, State


def add(amount: int, state: State) -> int:
    if amount == 0:
        state.delete("sum")
        return 0
    state.set("sum", state.get("sum", 0) + amount)
    return state.get("sum")


application = Application(
    broker_address=sys.argv[1], consumer_group="counts", auto_offset_reset="earliest",
    commit_interval=0.2, consumer_extra_config={"session.timeout.ms": 10_000})
events = application.dataframe(application.topic("events"))
events.apply(add, stateful=True).to_topic(application.topic("sums"))
application.run()
