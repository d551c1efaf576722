# SPDX-License-Identifier: Apache-2.0
"""Disks and limits as users have them: too small, read-only, mounted late, few open files."""

import os
import subprocess

import grpc
import pytest

from clients import Client, topics
from server import environment, eventually, refusal_of


def states(client, topic):
    answer = client.topics.DescribeTopic(topics.DescribeTopicRequest(name=topic), timeout=20)
    return [partition.state for partition in answer.partitions]


def mount(*arguments):
    return subprocess.run(["mount", *map(str, arguments)], capture_output=True).returncode == 0


@pytest.fixture
def make_volume(tmp_path):
    """Mounts file systems in memory; without the right to, the test is skipped."""
    mounted = []

    def make(name, *options):
        path = tmp_path / name
        path.mkdir(exist_ok=True)
        if os.geteuid() != 0 or not mount("-t", "tmpfs", "-o", ",".join(options), "none", path):
            pytest.skip("needs root, and the right to mount")
        mounted.append(path)
        return path

    yield make
    for path in reversed(mounted):
        subprocess.run(["umount", "--lazy", path], check=True)


def test_a_first_start_on_a_small_volume_names_the_setting(binary, make_volume):
    said = refusal_of(binary, {"data_dir": make_volume("small", "size=64m") / "data",
                               "listen.grpc.address": "127.0.0.1:0", "gossip.bind": "none",
                               "listen.kafka.address": "none"})
    assert "CW-2001" in said and "disk.critical" in said


def test_a_read_only_volume_is_called_that(binary, make_volume):
    volume = make_volume("protected", "size=1m")
    assert mount("-o", "remount,ro", volume)
    said = refusal_of(binary, {"data_dir": volume / "data", "gossip.bind": "none"})
    assert "read-only file system" in said and "permission" not in said.split("\n")[0]


def test_a_volume_mounted_over_the_data_is_noticed(make_server, make_volume):
    server = make_server(name="late")
    client = Client(server.channel())
    client.create("logs")
    client.produce("logs", [b"seen"])
    make_volume("late/data", "size=2g")
    error = eventually(lambda: refusal(client.produce, "logs", [b"lost"]), 20, "a refusal")
    assert "is no longer" in error.details() or "removed or replaced" in error.details()
    assert list(server.data.iterdir()) == []
    assert server.stop() == 0
    assert list(server.data.iterdir()) == []


def refusal(call, *arguments, **options):
    """The error that a call ends with; None if it succeeds."""
    try:
        call(*arguments, **options)
        return None
    except grpc.RpcError as error:
        return error


def test_the_soft_limit_of_open_files_is_raised(make_server):
    server = make_server(descriptors="64:4096")
    client = Client(server.channel())
    client.create("many", partitions=200)
    assert states(client, "many") == ["online"] * 200


def test_a_start_with_too_few_open_files_says_how_many_it_needs(binary, tmp_path):
    result = subprocess.run(
        ["prlimit", "--nofile=32", binary, "serve"], capture_output=True, text=True, timeout=20,
        env=environment({"data_dir": tmp_path / "data", "gossip.bind": "none"}))
    assert result.returncode > 0, result.stderr
    assert "at least 128 open files" in result.stderr and "ulimit -n" in result.stderr
