# SPDX-License-Identifier: Apache-2.0
"""Sums the values of each key of `events` into `sums`; 0 deletes the sum. Takes the brokers."""

import sys

import faust

application = faust.App(
    "counts", broker=[f"kafka://{address}" for address in sys.argv.pop(1).split(",")],
    web_bind="127.0.0.1", web_host="127.0.0.1", topic_partitions=2, topic_replication_factor=3,
    key_serializer="raw", broker_commit_interval=0.2, broker_session_timeout=10)
events = application.topic("events", key_type=str)
sums = application.topic("sums", key_type=str)
table = application.Table("sums", default=int, key_type=str)


@application.agent(events)
async def add(stream: faust.StreamT[int]) -> None:
    async for key, amount in stream.items():
        if amount == 0:
            del table[key]
        else:
            table[key] += amount
        await sums.send(key=key, value=table[key])


# The default of this option overrides the setting web_enabled.
sys.argv += ["worker", "--without-web", "--loglevel", "info"]
application.main()
