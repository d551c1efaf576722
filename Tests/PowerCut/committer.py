# SPDX-License-Identifier: Apache-2.0
"""A process that writes transactions until it is killed: `committer.py SERVER FIRST_NUMBER`.

Each transaction writes its number to all partitions, and as the offset of a group. It is a process
because librdkafka's calls may outlast their timeouts once the server is gone.
"""

import itertools
import sys

import confluent_kafka
from confluent_kafka import TopicPartition

TOPIC, PARTITIONS, GROUP, TRANSACTIONAL_ID = "transactional", 3, "copier", "committer"
ABORTED_EVERY = 4


def main():
    client = {"bootstrap.servers": sys.argv[1], "log_level": 0}
    consumer = confluent_kafka.Consumer({**client, "group.id": GROUP})
    producer = confluent_kafka.Producer({**client, "transactional.id": TRANSACTIONAL_ID})
    producer.init_transactions()
    for number in itertools.count(int(sys.argv[2])):
        producer.begin_transaction()
        for partition in range(PARTITIONS):
            producer.produce(TOPIC, b"%d " % number + b"." * 10_000, partition=partition)
        producer.send_offsets_to_transaction(
            [TopicPartition(TOPIC, 0, number)], consumer.consumer_group_metadata())
        producer.flush()
        if number % ABORTED_EVERY == 0:
            producer.abort_transaction()
            continue
        print(f"begun {number}", flush=True)
        producer.commit_transaction()
        print(f"acknowledged {number}", flush=True)


if __name__ == "__main__":
    main()
