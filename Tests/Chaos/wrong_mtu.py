# SPDX-License-Identifier: Apache-2.0
"""A wrong MTU at a leader, with nftables between network namespaces; run by test_small_mtu.py.

    wrong_mtu.py PROGRAM FOLDER
"""

import contextlib
import pathlib
import sys
import time

from confluent_kafka import Producer

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "Interop"), str(HERE.parent / "PowerCut")]

import checker  # noqa: E402
import lasting  # noqa: E402
import network  # noqa: E402
from hosts import Cluster  # noqa: E402
from load import SECONDS  # noqa: E402
from server import eventually  # noqa: E402

TOPIC = "orders"


def check(cluster: Cluster) -> None:
    cluster.start()
    cluster.create(TOPIC, 1)
    cluster.wait_until_in_sync()
    leader = cluster.admin().list_topics(timeout=SECONDS).topics[TOPIC].partitions[0].leader
    values = [bytes([number]) * 3000 for number in range(20)]
    errors: list[object] = []
    # The client has its default timeouts.
    producer = Producer({"bootstrap.servers": cluster.kafka, "enable.idempotence": True})
    with lasting.mtu(cluster, cluster.hosts[leader]):
        began = time.monotonic()
        for value in values:
            producer.produce(TOPIC, value, on_delivery=lambda error, _: errors.append(error))
            assert producer.flush(SECONDS) == 0, "a record is not acknowledged"
        assert errors == [None] * len(values), errors
        print(f"{len(values)} records were acknowledged in {time.monotonic() - began:.1f} s")
        assert [value for _, value in checker.read_all(cluster.kafka, TOPIC, 1)[0]] == values
        eventually(lambda: not lasting.check_status(cluster, "link-loses-packets"), 60,
                   "that each server names the links")
    cluster.wait_until_in_sync()


def main() -> None:
    if reason := network.leave_machine():
        print(f"skipped: {reason}")
        return
    binary, folder = (pathlib.Path(argument).resolve() for argument in sys.argv[1:])
    with contextlib.closing(Cluster(binary, folder, has_disks=False)) as cluster:
        check(cluster)


if __name__ == "__main__":
    main()
