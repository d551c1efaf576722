# SPDX-License-Identifier: Apache-2.0
"""The commands of the pages on signals, logs, traces and backups work; the README links them."""

import json
import re

import pytest

from clients import ROOT
from guide import SECONDS, Reader
from server import eventually

COLLECTOR = """
import json, time
from collector import Collector, attributes
with Collector() as collector:
    print(collector.endpoint("http"), flush=True)
    seen = 0
    while True:
        for span in collector.spans[seen:]:
            print(json.dumps({"trace": span.trace_id.hex(), **attributes(span)}), flush=True)
            seen += 1
        time.sleep(0.1)
"""


def section(page, title):
    text = (ROOT / "docs/guides" / page).read_text()
    return re.search(rf"^## {title}\n.*?(?=^## |\Z)", text, re.S | re.M)[0]


@pytest.mark.parametrize("word", [
    "golden signals", "structured logs", "Jaeger", "protoc", "cfssl", "backups"])
def test_the_readme_links_to(word):
    assert re.search(rf"\[[^]]*{word}[^]]*\]\(docs/", (ROOT / "README.md").read_text())


def test_the_golden_signals_have_values(binary, tmp_path):
    page = section("observability.md", "Golden signals")
    reference = (ROOT / "docs/reference/metrics.md").read_text()
    assert [name for name in re.findall(r"`(cordwood_\w+)`", page) if name not in reference] == []
    (tmp_path / "prometheus.yaml").write_text(json.dumps({
        "global": {"scrape_interval": "1s"},
        "scrape_configs": [
            {"job_name": "c", "static_configs": [{"targets": ["127.0.0.1:8480"]}]}]}))
    with Reader(page, binary, tmp_path, isolated=True) as reader:
        reader.start("cordwood dev")
        reader.run("setpriv --pdeathsig KILL prometheus --web.listen-address 127.0.0.1:9099"
                   " --config.file prometheus.yaml --storage.tsdb.path tsdb &> .prometheus.log &")
        # A group keeps its memory, while a scrape seldom meets a request that has any.
        reader.run("echo x | cordwood produce orders")
        reader.run("kcat -b 127.0.0.1:9092 -G shop -X auto.offset.reset=earliest -e orders")
        reader.follow("query()")
        assert len(reader.steps) == 4
        for step in reader.steps:
            def is_positive(query=step.text):
                reader.attempt("echo x | cordwood produce orders; cordwood topic describe missing")
                return re.search(r"=> [0.]*[1-9]", reader.attempt(query).stdout)
            eventually(is_positive, SECONDS, step.text)


def test_the_logs_have_the_documented_fields(binary, tmp_path):
    page = section("observability.md", "Logs")
    with Reader(page, binary, tmp_path, isolated=True) as reader:
        reader.follow("topic describe")
        # The line follows the response.
        eventually(lambda: "CW-1002" in (tmp_path / "logs-demo.log").read_text())
        reader.finish()
        line = json.loads(reader.run("grep -m 1 CW-1002 logs-demo.log"))
    cells = re.findall(r"^\| (`.*?) \|", page, re.M)
    assert {*line, "suppressed", "trace"} == set(re.findall(r"`(\w+)`", " ".join(cells)))


def test_a_collector_finds_a_user_by_the_printed_tag(binary, tmp_path):
    (tmp_path / "collect.py").write_text(COLLECTOR)
    output = tmp_path / ".collector.log"
    output.touch()
    page = section("traces.md", "Find a user's requests in Jaeger")
    with Reader(page, binary, tmp_path, isolated=True) as reader:
        reader.run(f"PYTHONPATH={ROOT}/Tests/Interop setpriv --pdeathsig KILL python -B collect.py"
                   f" > {output} &")
        reader.adapt("http://127.0.0.1:4318", eventually(output.read_text, SECONDS).strip())
        reader.follow("topic list")
        # The span ends after the response.
        eventually(lambda: "ListTopics" in reader.run("cordwood trace list --user alice"))
        listed = reader.follow("trace list")
        name, value = re.search(r"collector: (.*)=(.*)", listed).groups()
        found = eventually(lambda: [
            span for span in map(json.loads, output.read_text().split("\n")[1:-1])
            if span.get(name) == value], SECONDS)
        assert all(span["trace"] in listed for span in found)


def test_a_cluster_is_restored_from_its_backup(binary, tmp_path):
    page = (ROOT / "docs/operating/backups.md").read_text().partition("## Restore drill")[0]
    with Reader(page, binary, tmp_path, isolated=True) as reader:
        reader.follow("cordwood produce")
        [process] = reader.servers.values()
        reader.run(f"kill {process}; wait {process}")
        reader.follow("debug verify")
        reader.run("rm -r backup-demo")
        reader.finish()
