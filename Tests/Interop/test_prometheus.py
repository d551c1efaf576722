# SPDX-License-Identifier: Apache-2.0
"""A real Prometheus scrapes a cluster: metrics, the queries of the dashboards, and the alerts."""

import json
import re
import subprocess

import confluent_kafka
import pytest

from certificates import Authority
from clients import ROOT
from cluster import SECONDS, Cluster
from gossip import next_address
from kafka_load import Load
from prometheus import OPEN_METRICS, PlainText, Prometheus, scrape
from server import Server, eventually

FOLDER = ROOT / "Deploy/prometheus"


class Writer(Load):
    name = "the producer"

    def run(self):
        producer = confluent_kafka.Producer({"bootstrap.servers": self.cluster.kafka})
        while not self.stopped.wait(0.05):
            producer.produce(self.topic, b"x")
            producer.poll(0)
        producer.flush(SECONDS)


class Reader(Load):
    """The only member of a consumer group."""

    def __init__(self, group, *arguments):
        self.name = self.group = group
        self.count = 0
        super().__init__(*arguments)

    def run(self):
        consumer = confluent_kafka.Consumer({
            "bootstrap.servers": self.cluster.kafka, "group.id": self.group,
            "auto.offset.reset": "earliest", "auto.commit.interval.ms": 100})
        consumer.subscribe([self.topic])
        while not self.stopped.is_set():
            self.count += consumer.poll(0.1) is not None
        consumer.close()


class Worker(Load):
    name = "the share consumer"

    def run(self):
        settings = {"bootstrap.servers": self.cluster.kafka, "group.id": "workers"}
        with confluent_kafka.ShareConsumer(settings) as consumer:
            consumer.subscribe([self.topic])
            while not self.stopped.is_set():
                consumer.poll(0.1)


class Watched:
    """A cluster with clients, a server alone with TLS, and a Prometheus that scrapes both."""

    def __init__(self, binary, directory):
        self.cluster = Cluster(binary, directory)
        for server in self.cluster.servers.values():
            server.settings["listen.admin.address"] = f"{next_address()}:8480"
        authority = Authority(directory / "certificates")
        certificate, key = authority.issue("localhost")  # For a day.
        self.alone = Server(binary, directory / "alone", {
            "tls.cert": certificate, "tls.key": key, "gossip.bind": "none",
            "listen.admin.address": f"{next_address()}:8480"})
        self.closing = [self.cluster.kill, self.alone.kill]
        try:
            self.cluster.start()
            self.alone.start()
            self.first = self.address(self.cluster.servers[1])
            text = PlainText(self.first)
            self.closing.append(text.close)
            jobs = [
                {"job_name": "cordwood", "static_configs": [
                    {"targets": [self.address(server)], "labels": {"instance": server.settings["node.id"]}}
                    for server in self.cluster.servers.values()]},
                {"job_name": "alone", "scheme": "https",
                 "tls_config": {"ca_file": str(authority.certificate), "server_name": "localhost"},
                 "static_configs": [{"targets": [self.address(self.alone)],
                                     "labels": {"job": "cordwood", "instance": "alone"}}]},
                {"job_name": "text", "static_configs": [{"targets": [text.address]}]}]
            self.prometheus = Prometheus(directory, jobs)
            self.closing.append(self.prometheus.close)
            self.cluster.create("orders", 2)
            work = (self.cluster, "orders", 2)
            self.loads = [Writer(*work), Reader("billing", *work), Worker(*work)]
            self.closing.append(lambda: [load.end() for load in self.loads])
            stopped = Reader("reports", *work)
            eventually(lambda: stopped.count, SECONDS, "records")
            stopped.end()
        except BaseException:
            self.close()
            raise

    @staticmethod
    def address(server):
        return server.settings["listen.admin.address"]

    def close(self):
        for close in reversed(self.closing):
            close()


@pytest.fixture(scope="module")
def watched(binary, tmp_path_factory):
    watched = Watched(binary, tmp_path_factory.mktemp("watched"))
    yield watched
    watched.close()


def promtool(*arguments, given=None):
    result = subprocess.run(["promtool", *map(str, arguments)], input=given, capture_output=True)
    said = (result.stdout + result.stderr).decode()
    assert result.returncode == 0, said
    return said


def test_promtool_accepts_the_configuration_and_the_metrics(watched):
    promtool("check", "config", FOLDER / "prometheus.yaml")
    kind, page = scrape(watched.first)
    assert kind.startswith("text/plain") and "version=0.0.4" in kind
    assert promtool("check", "metrics", given=page) == ""


def test_text_and_open_metrics_have_the_same_series(watched):
    kind, page = scrape(watched.first, OPEN_METRICS)
    assert kind.startswith("application/openmetrics-text") and page.endswith(b"\n# EOF\n")

    def series(job):
        found = watched.prometheus.query(f'{{job="{job}", instance!~"server-[23]|alone"}}')
        return {tuple(sorted((name, value) for name, value in labels.items()
                             if name not in ("job", "instance")))
                for labels, _ in found if not labels["__name__"].startswith(("scrape_", "ALERTS"))}
    eventually(lambda: len(series("text")) > 100 and series("text") == series("cordwood"), SECONDS,
               "equal series")


def test_the_queries_of_dashboards_and_alerts_have_data(watched):
    admin = watched.cluster.admin()
    with pytest.raises(confluent_kafka.KafkaException):  # A request that fails, for its metric.
        admin.delete_topics(["missing"])["missing"].result(SECONDS)
    queries = []
    for path in sorted((ROOT / "Deploy/grafana").glob("*.json")):
        for panel in json.loads(path.read_text())["panels"]:
            queries += [target["expr"] for target in panel["targets"]]
    assert len(queries) > 30
    rules = (FOLDER / "alerts.yaml").read_text()
    queries += sorted(set(re.findall(r"\b(?:cordwood|process)_\w+", rules)))
    # These servers have no bucket and no mirror; test_tiering.py checks the bucket's metrics.
    for query in (query for query in queries if not re.search(r"cordwood_(remote|mirror)_|remote\.cache", query)):
        query = re.sub(r"\$(server|topic|group)\b", ".*", query).replace("$__rate_interval", "10s")
        eventually(lambda: watched.prometheus.query(query), 20, f"data for {query}")


def test_each_trouble_raises_its_alert_and_no_other(watched):
    prometheus = watched.prometheus
    rules = prometheus.ask("rules")["groups"][0]["rules"]
    assert {rule["health"] for rule in rules} == {"ok"}, rules
    # The certificate lasts a day. The consumer has stopped some time ago.
    expected = {("CordwoodCertificateEnds", "alone"), ("CordwoodGroupFallsBehind", "reports")}
    prometheus.expect(expected)

    watched.cluster.servers[3].crash()
    watched.alone.stop()
    watched.alone.settings.update({"disk.low": "1024TiB", "disk.critical": "1024TiB"})
    watched.alone.start()
    expected |= {("CordwoodServerDown", "server-3"), ("CordwoodDiskFull", "alone")}
    prometheus.expect(expected)

    watched.cluster.servers[3].start()
    eventually(lambda: ("CordwoodServerDown", "server-3") not in prometheus.alerts("firing"), SECONDS,
               "the end of an alert")
