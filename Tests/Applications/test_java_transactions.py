# SPDX-License-Identifier: Apache-2.0
"""Transactions of Kafka's Java client in both protocols, and its calls of administration."""

import contextlib
import subprocess

import pytest

from application import SECONDS
from java_client import JavaClient
from transaction_clients import ConfluentProducer, stable_offset
from transaction_proxy import Proxy
from transaction_wire import GROUPS, NOT_COORDINATOR, lead, part, settle

FENCED = ("ProducerFencedException", "InvalidProducerEpochException")


def test_the_client_commits_aborts_is_fenced_and_administrates(java, cluster):
    topic = cluster.create("orders")
    with contextlib.closing(JavaClient(java, "Transactions", cluster, topic)) as client:
        client.do("start a", "begin a", "write a one", "offset a 1", "commit a",
                  "begin a", "write a aborted", "offset a 9", "abort a",
                  "begin a", "write a two", "offset a 2")
        # Version 2 has raised the epoch with each end.
        assert client.ask("describe a") == "Ongoing 2 [orders-0]"
        assert client.ask("list") == "[a]"
        assert client.ask("read") == "[one]"

        cluster.wait_until_in_sync(GROUPS)
        coordinator = cluster.servers[cluster.leader(GROUPS, part("a"))]
        coordinator.crash()
        client.do("write a three", "commit a")
        coordinator.start()

        client.do("begin a", "write a zombie", "offset a 9")
        with ConfluentProducer(cluster, "a") as successor:
            successor.transact(topic, "four")
        assert client.ask("commit a") in FENCED
        for name, command in (("b", "fence"), ("c", "force-abort")):
            settle(cluster, topic)
            client.do(f"start {name}", f"begin {name}", f"write {name} x", f"{command} {name}")
            assert client.ask(f"commit {name}") in FENCED
        settle(cluster, topic)
        assert client.ask("list") == "[]"
        assert client.ask("read") == "[one, two, three, four]"
    assert stable_offset(cluster, topic, topic) == 2


@pytest.mark.parametrize("is_v2", [False, True], ids=["old", "v2"])
def test_a_delayed_end_has_no_effect_also_after_failovers(java, cluster, is_v2):
    topic, number = cluster.create("orders"), part("a")
    home = cluster.leader(GROUPS, number)
    away = home % 3 + 1
    # Version 2 repeats its first answer. Otherwise the server hangs up.
    ignored = 0 if is_v2 else None
    with (Proxy(cluster.servers.values(), hides_v2=not is_v2) as proxy,
          contextlib.closing(JavaClient(java, "Transactions", proxy, topic)) as client):
        lead(cluster, GROUPS, number, home)
        client.do("start a")
        for leaders, answer in (([], ignored), ([away, home], ignored), ([away], NOT_COORDINATOR)):
            proxy.delay_next_end()
            client.do("begin a", "write a yes", "commit a", "begin a", "write a no")
            for leader in leaders:
                lead(cluster, GROUPS, number, leader)
            assert proxy.release() == answer
            client.do("abort a")
        assert {version >= 5 for version in proxy.end_versions} == {is_v2}
        settle(cluster, topic)
        assert client.ask("read") == "[yes, yes, yes]"


def test_kafka_transactions_lists_describes_and_aborts(java, cluster):
    def tool(*arguments):
        result = subprocess.run(
            ["setpriv", "--pdeathsig", "KILL", *java, "org.apache.kafka.tools.TransactionsCommand",
             "--bootstrap-server", cluster.kafka, *arguments],
            capture_output=True, text=True, timeout=SECONDS)
        if "Could not find or load main class" in result.stderr:
            pytest.skip("needs a KAFKA_CLASSPATH with Kafka's tools")
        assert result.returncode == 0, result.stdout + result.stderr
        return [line.split() for line in result.stdout.splitlines()[1:]]

    topic = cluster.create("orders")
    place = ("--topic", topic, "--partition", "0")
    with ConfluentProducer(cluster, "a") as producer:
        producer.begin()
        producer.write(topic, "one")
        [[name, _, number, state]] = tool("list")
        assert (name, state) == ("a", "Ongoing")
        [row] = tool("describe", "--transactional-id", "a")
        assert {number, "Ongoing", "orders-0"} <= set(row)
        [row] = tool("describe-producers", *place)
        assert (row[0], row[-1]) == (number, "0")
        assert tool("find-hanging", "--max-transaction-timeout", "0", *place) == []
        tool("abort", "--start-offset", "0", *place)
        settle(cluster, topic)
        assert tool("list")[0][-1] in ("PrepareAbort", "CompleteAbort")
