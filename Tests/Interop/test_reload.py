# SPDX-License-Identifier: Apache-2.0
"""SIGHUP reloads the settings, and ends nobody."""

import json
import signal
import subprocess

import pytest

from clients import Client
from server import environment, eventually


@pytest.fixture
def reloading(make_server, tmp_path):
    """A server with a file, and what writes the file, reloads it and gives what the log says."""
    file = tmp_path / "cordwood.yaml"
    file.write_text("log.level: info\n")
    server = make_server({"config": file})

    def reload(text, says):
        before = len(server.log())
        file.write_text(text)
        server.process.send_signal(signal.SIGHUP)
        return eventually(lambda: next(
            (line for line in map(json.loads, server.log()[before:].splitlines())
             if says in line["msg"]), None), what=f"a line that says {says!r}")

    return server, reload


def test_a_reload_takes_over_what_it_can_and_names_what_needs_a_restart(reloading):
    server, reload = reloading
    client = Client(server.channel())
    client.create("kept")
    changed = "log.level: debug\nlimits.connection.per_address: 50\nlimits.streams: 7\n"
    line = reload(changed, "require a restart")
    assert line["need_restart"] == ["limits.streams: 256 → 7"]
    taken = next(line for line in map(json.loads, server.log().splitlines())
                 if line["msg"] == "settings reloaded")
    assert [change.split(":")[0] for change in taken["changed"]] == [
        "limits.connection.per_address", "log.level"]
    assert taken["changed"][1] == "log.level: info → debug"
    # The connection goes on, and what was taken over once is no change any more.
    client.produce("kept", [b"x"])
    assert reload(changed, "settings reloaded")["changed"] == []


def test_a_broken_file_keeps_the_old_settings(reloading):
    server, reload = reloading
    line = reload("log.level: loud\nlimits.connection.per_address: 50\n", "reload failed")
    assert line["level"] == "error" and "log.level cannot be 'loud'" in line["error"]
    assert reload("log.level: info\n", "settings reloaded")["changed"] == []
    assert server.is_running()


def test_the_limit_of_connections_changes_for_kafka_and_grpc(reloading):
    from kafka_wire import Wire, api_versions

    server, reload = reloading
    with Wire(server) as first:
        # The answer shows that the server has counted the connection.
        first.ask(api_versions())
        reload("limits.connection.per_address: 1\n", "settings reloaded")
        with Wire(server) as second:
            assert second.is_closed()
        assert first.says_nothing(0.01)


@pytest.mark.parametrize("outlives", [False, True], ids=["plain", "nohup"])
def test_a_server_for_development_ends_with_its_terminal(binary, tmp_path, outlives):
    # The tests themselves may run under nohup, which a process passes on to its children.
    process = subprocess.Popen(
        ["env", "--default-signal=HUP", *(["nohup"] if outlives else []), binary, "dev", "-o", "json"],
        cwd=tmp_path, stdout=subprocess.PIPE,
        env=environment({"listen.grpc.address": "127.0.0.1:0", "gossip.bind": "none",
                         "listen.kafka.address": "none"}))
    try:
        process.stdout.readline()
        process.send_signal(signal.SIGHUP)
        if outlives:
            with pytest.raises(subprocess.TimeoutExpired):
                process.wait(0.5)
            process.terminate()
        assert process.wait(60) == 0
    finally:
        process.kill()
        process.wait()
