# SPDX-License-Identifier: Apache-2.0
"""Runs every command of docs/guides/cluster.md, on the two clusters that the page sets up."""

import re

from clients import ROOT
from guide import SECONDS, Reader
from server import eventually

SECTIONS = re.split(r"^## ", (ROOT / "docs/guides/cluster.md").read_text(), flags=re.M)
LOCAL = ("Try it\n", "Status\n", "Recover from lost disks\n")
NAMES = ["one", "two", "three"]
# Tests/Packages covers apt and systemd. Here the test restarts the servers itself.
SUDO = 'sudo() { if [ "$1" = install ]; then install "${@:4}"; fi; }'


def wait_until_healthy(reader):
    eventually(lambda: reader.attempt("cordwood cluster status").stdout.startswith("healthy: 3 "),
               SECONDS, "a healthy cluster")


def wait_for_records(reader, count):
    expected = "".join(f"{number + 1}\n" for number in range(count))
    eventually(lambda: reader.attempt("cordwood consume rides").stdout == expected,
               SECONDS, "the records")


def test_failover_status_and_recovery_on_one_machine(binary, tmp_path):
    page = "".join(section for section in SECTIONS if section.startswith(LOCAL))
    with Reader(page, binary, tmp_path, isolated=True) as reader:
        assert "3 servers" in reader.follow("cordwood dev")
        reader.kill("cordwood dev")
        reader.follow("export")
        wait_until_healthy(reader)

        listing = next(step.text for step in reader.steps if "kcat" in step.text)
        reader.follow("kcat")
        leader = eventually(
            lambda: re.search(r"leader (\d)", reader.attempt(listing).stdout), SECONDS)
        command = reader.kill(f"node.id={NAMES[int(leader[1]) - 1]}")
        reader.follow("cordwood consume")
        reader.start(command)

        reader.follow("cluster status")
        # The page recovers all seven records from the first server.
        scrape = "curl -s http://127.0.0.1:8480/metrics | grep 'high_watermark.*rides.* 7$'"
        eventually(lambda: reader.attempt(scrape).stdout, SECONDS, "the first server's records")
        reader.kill("node.id=three")
        reader.follow("cluster status")
        reader.kill("node.id=two")
        reader.finish()
        wait_for_records(reader, 7)


def test_growing_and_operating_a_cluster_on_three_machines(binary, tmp_path):
    page = "".join(section for section in SECTIONS if not section.startswith(LOCAL))
    page = page.replace("/etc/cordwood/", "etc/")
    first, second = re.findall(r"^```yaml\n(node\.id.*?)^```", page, re.S | re.M)
    third = second.replace("two", "three").replace("10.0.0.2", "10.0.0.3")

    def start(name, settings):
        (tmp_path / f"{name}.yaml").write_text(settings)
        reader.start(f"cordwood serve --config {name}.yaml --data-dir {name} --admin none")

    with Reader(page, binary, tmp_path, isolated=True) as reader:
        # The addresses of the machines exist only in the reader's network namespace.
        reader.run("for n in 1 2 3; do ip address add 10.0.0.$n/32 dev lo; done")
        reader.run(f"{SUDO}; mkdir etc")
        reader.follow("sudo install")
        for name, settings in zip(NAMES, (first, second, third), strict=True):
            # The package starts a standalone server.
            start(name, "log.level: info\n")
            if name == "one":
                reader.run("seq 3 | cordwood produce rides")
            reader.kill(f"{name}.yaml")
            start(name, settings)
        reader.follow("cluster servers")

        reader.follow("systemctl restart")
        reader.kill("one.yaml")
        [seeds] = re.findall(r"`(seeds: .*?)`", page)
        start("one", first.replace("gossip:\n", f"gossip:\n  {seeds}\n"))
        wait_until_healthy(reader)
        assert "30d" in reader.follow("--set retention.ms=30d")
        assert reader.follow("client.rack") == "1\n2\n3\n"

        for command in ("maintenance three off", "cluster move", "balance --wait"):
            reader.follow(command)
            wait_until_healthy(reader)
        reader.kill("three.yaml")
        start("four", third.replace("three", "four"))
        reader.finish()
        wait_until_healthy(reader)
        eventually(lambda: "three" not in reader.run("cordwood cluster servers"), SECONDS)
        wait_for_records(reader, 3)
