# SPDX-License-Identifier: Apache-2.0
"""Two of three servers start from snapshots, and the operator follows docs/operating/backups.md."""

import shutil
import signal

import pytest

from test_remedies import SECONDS, site  # noqa: F401

REMEDY = "Stop the server, move its data directory away"


def write(site, server, topic, value):
    path = server.directory / "record"
    path.write_text(f"{value}\n")
    site.succeed("produce", topic, "--file", path, at=server)


def kill_all(servers):
    # Servers that outlived another one would begin a new term.
    for server in servers:
        server.process.send_signal(signal.SIGSTOP)
    for server in servers:
        server.kill()


def restore_two(site):
    """Leaves the third server down, with a record and a topic that the other two have lost."""
    first, *_ = servers = site.start(3)
    write(site, first, "orders", "old")
    site.wait_until_solved()
    for server in servers[:2]:
        server.process.send_signal(signal.SIGSTOP)
    for server in servers[:2]:
        shutil.copytree(server.data, server.directory / "backup",
                        ignore=shutil.ignore_patterns("socket"))
    for server in servers[:2]:
        server.process.send_signal(signal.SIGCONT)
    write(site, first, "orders", "later")
    for number in range(5):
        site.succeed("topic", "create", f"later-{number}")
    site.wait_until_solved()
    kill_all(servers[:2])
    # A clean stop saves which entries are committed.
    assert servers[2].stop(SECONDS) == 0
    for server in servers[:2]:
        shutil.rmtree(server.data)
        (server.directory / "backup").rename(server.data)
    start_all(servers[:2])
    write(site, first, "orders", "new")
    return servers[:2], servers[2:]


def start_all(servers):
    for server in servers:
        server.launch()
    for server in servers:
        server.wait_until_ready()


@pytest.mark.parametrize("keeps", ["third", "restored"])
def test_a_conflict_lasts_until_the_operator_has_chosen(site, keeps):
    restored, third = restore_two(site)
    start_all(third)
    site.expect(REMEDY)
    assert not any("storage failed" in server.log() for server in site.servers)

    kill_all(site.servers)
    start_all(site.servers)
    site.wait(lambda: site.run("cluster", "status").stdout,
              lambda text: "meta conflicts with another replica, as its file" in text,
              "the conflict after a restart")

    kill_all(site.servers)
    kept, emptied = (third, restored) if keeps == "third" else (restored, third)
    for server in emptied:
        shutil.rmtree(server.data)
    for server in kept:
        for mark in list(server.data.rglob("conflict")):
            mark.unlink()
    start_all(kept)
    if keeps == "third":
        site.succeed("cluster", "recover", 1, 2, "--yes", at=kept[0])
    for server in emptied:
        server.settings["gossip.seeds"] = kept[0].settings["gossip.bind"]
        server.start(SECONDS)
    site.wait_until_solved(servers=3)
    for server in site.servers:
        values = site.succeed("consume", "orders", at=server).split()
        assert values == ["old", "later" if keeps == "third" else "new"]
        assert ("later-4" in site.succeed("topic", "list", at=server)) == (keeps == "third")
