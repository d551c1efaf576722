# SPDX-License-Identifier: Apache-2.0
"""Settings as people and templates write them, `config check`, and settings across servers."""

import json
import signal
import subprocess

import pytest
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewTopic,
)

from certificates import Authority
from cluster import SECONDS, Cluster
from gossip import new_key, next_address
from server import environment, eventually
from test_casbin import MODEL


def run(binary, *words, settings=None, data=None):
    return subprocess.run(
        [binary, *map(str, words)],
        text=True,
        input=data,
        capture_output=True,
        timeout=SECONDS,
        env=environment(settings or {}),
        check=False,
    )


@pytest.fixture
def valid(tmp_path):
    host = next_address()
    return {
        "data_dir": tmp_path / "data",
        "listen.grpc.address": f"{host}:8400",
        "listen.kafka.address": f"{host}:9092",
        "gossip.bind": f"{host}:8401",
    }


def write(path, text, mode=0o600):
    path.write_text(text)
    path.chmod(mode)
    return path


def mismatched_key(folder):
    authority = Authority(folder)
    return {"tls.cert": authority.issue("one")[0], "tls.key": authority.issue("two")[1]}


def keyring_nowhere(folder):
    new_key(folder / "key")
    return {"gossip.keys.file": folder / "key", "gossip.keyring": folder / "missing" / "ring"}


def data_with(folder, files):
    (folder / "data").mkdir()
    for name, text in files.items():
        write(folder / "data" / name, text)
    return {"data_dir": folder / "data"}


FAULTS = {
    "a store of a later release": lambda folder: data_with(
        folder, {"store.id": f"cordwood-store-2\n{'1' * 32}\n999\n"}
    ),
    "a damaged store.id": lambda folder: data_with(folder, {"store.id": "junk"}),
    "a damaged cluster.id": lambda folder: data_with(
        folder, {"store.id": f"cordwood-store-1\n{'1' * 32}\n", "cluster.id": "junk"}
    ),
    "an advertised 0.0.0.0": lambda _: {"listen.kafka.advertise": "0.0.0.0:9092"},
    "a variable in an address": lambda _: {"listen.grpc.advertise": "${HOST}:8400"},
    "missing gossip keys": lambda folder: {"gossip.keys.file": folder / "missing"},
    "an empty keyring": lambda folder: {"gossip.keyring": write(folder / "ring", "[]")},
    "a keyring without a directory": keyring_nowhere,
    "a missing certificate": lambda folder: {"tls.cert": folder / "c", "tls.key": folder / "k"},
    "the key of another certificate": mismatched_key,
    "a broken policy": lambda folder: {
        "auth.casbin.model": write(folder / "model.conf", MODEL),
        "auth.casbin.policy": write(folder / "policy.csv", "p, root\n"),
    },
    "missing headers": lambda folder: {"telemetry.otlp.headers.file": folder / "missing"},
    "a file as the data directory": lambda folder: {"data_dir": write(folder / "file", "")},
    # An address for documentation, which is only bound to.
    "an address of another machine": lambda _: {
        "listen.kafka.address": "192.0.2.1:9092",
        "insecure_allow_plaintext": "true",
    },
    "one port for two listeners": lambda _: dict.fromkeys(
        ["listen.grpc.address", "listen.kafka.address"], f"{next_address()}:8400"
    ),
}


def assert_found_by_check_and_start(binary, settings):
    checked = run(binary, "config", "check", "-o", "json", settings=settings)
    assert checked.returncode == 1, checked.stderr
    (fault,) = json.loads(checked.stdout)
    started = run(binary, "serve", settings=settings)
    assert started.returncode != 0 and fault["code"] in started.stderr, (fault, started.stderr)


@pytest.mark.parametrize("fault", FAULTS)
def test_a_check_finds_what_a_start_finds(binary, valid, tmp_path, fault):
    assert_found_by_check_and_start(binary, valid | FAULTS[fault](tmp_path))


def test_a_check_finds_a_member_of_a_cluster_without_an_address_for_peers(
    binary, valid, make_server
):
    server = make_server({"listen.peers.address": "127.0.0.1:0"})
    server.kill()
    assert_found_by_check_and_start(binary, valid | {"data_dir": server.data})


def test_a_check_lists_all_faults(binary, valid, tmp_path):
    for name in ["missing gossip keys", "a missing certificate", "a broken policy"]:
        valid |= FAULTS[name](tmp_path)
    assert len(json.loads(run(binary, "config", "check", "-o", "json", settings=valid).stdout)) == 3


def test_a_check_warns_of_mistakes_that_do_not_stop_a_start(binary, valid, tmp_path):
    valid |= {
        "data_dir": tmp_path / "${NAME}",
        "telemetry.otlp.protocol": "http/protobuf",
        "telemetry.otlp.ca": tmp_path / "missing",
    }
    checked = run(binary, "config", "check", settings=valid)
    assert checked.returncode == 0
    assert "not expanded" in checked.stderr and "telemetry.otlp.ca: cannot read" in checked.stderr


def test_a_check_changes_nothing(binary, valid, tmp_path):
    new_key(tmp_path / "key")
    valid |= {"gossip.keys.file": tmp_path / "key", "gossip.keyring": tmp_path / "data" / "ring"}
    assert run(binary, "config", "check", settings=valid).returncode == 0
    assert [path.name for path in tmp_path.iterdir()] == ["key"]


def test_a_check_warns_of_a_port_in_use_unless_its_own_server_has_it(
    binary, valid, tmp_path_factory, make_server
):
    # The server is recognized by its socket, whose path has to be short.
    valid["data_dir"] = tmp_path_factory.mktemp("d")
    make_server(valid)
    assert "warning" not in run(binary, "config", "check", settings=valid).stderr
    other = run(
        binary, "config", "check", settings=valid | {"data_dir": tmp_path_factory.mktemp("d")}
    )
    assert other.returncode == 0
    assert f"{valid['listen.kafka.address']} is already in use" in other.stderr


def test_a_file_is_read_as_helm_writes_it(binary, tmp_path):
    path = write(
        tmp_path / "cordwood.yaml",
        """
        insecure_allow_plaintext: true
        listen.kafka.address: :9092
        gossip.seeds: a.test b.test
        disk.low: 2Gi
        log.level: WARN
        topics.default.retention.ms: 6.048e+08
        cluster.feature_level_max: 3""",
    )
    shown = json.loads(run(binary, "config", "show", "--config", path, "-o", "json").stdout)
    assert {row["key"]: row["value"] for row in shown}.items() >= {
        "listen.kafka.address": "0.0.0.0:9092",
        "gossip.seeds": "a.test:8401, b.test:8401",
        "disk.low": "2GiB",
        "log.level": "warning",
        "topics.default.retention.ms": "7d",
        "cluster.feature_level_max": "3",
    }.items()


def test_blank_lines_of_formatted_input_are_skipped_and_counted(binary, shared, topic, tmp_path):
    def produce(*words, data=None):
        return run(
            binary,
            "produce",
            topic,
            "-f",
            r"%k\t%v\n",
            "--server",
            shared.address,
            *words,
            data=data,
        )

    assert produce(data="\na\t1\r\n\r\n  \n\t\nb\t2\n\n").returncode == 0
    path = write(tmp_path / "input", "c\t3\n\n\nwrong\n")
    failed = produce("--file", path)
    assert (
        failed.returncode != 0
        and "(line 4)" in failed.stderr
        and "No records were stored" in failed.stderr
    )
    read = run(binary, "consume", topic, "-f", "%k=%v;", "--server", shared.address)
    assert read.stdout == "a=1;=;b=2;"


@pytest.fixture
def pair(binary, tmp_path):
    cluster = Cluster(binary, tmp_path, 2)
    yield cluster
    cluster.kill()


def start(cluster):
    cluster.servers[2].settings["gossip.seeds"] = cluster.servers[1].start().gossip
    return cluster.servers[1], cluster.servers[2].start()


def problems(server):
    status = run(server.binary, "cluster", "status", "-o", "json", "--server", server.address)
    kinds = {"same-address", "unreachable-address", "settings-differ"}
    return sorted(
        row["message"] for row in json.loads(status.stdout)["problems"] if row["kind"] in kinds
    )


def test_topic_settings_are_stored_as_plain_numbers(pair):
    first, second = start(pair)
    admin = AdminClient({"bootstrap.servers": first.kafka})
    admin.create_topics([NewTopic("t", 1, config={"retention.ms": "6.048e+08"})])["t"].result(
        SECONDS
    )
    change = ConfigEntry("retention.bytes", "2Gi", incremental_operation=AlterConfigOpType.SET)
    (future,) = admin.incremental_alter_configs(
        [ConfigResource("topic", "t", incremental_configs=[change])]
    ).values()
    future.result(SECONDS)

    def stored():
        return b"".join(
            path.read_bytes() for path in (second.data / "meta").iterdir() if path.is_file()
        )

    eventually(lambda: b"2147483648" in stored(), what="the change in the other server's log")
    assert (
        b"604800000" in stored()
        and b"6.048e+08" not in stored()
        and b"retention.bytes\0\x032Gi" not in stored()
    )


def test_status_names_settings_that_do_not_work_together(binary, pair, tmp_path):
    path = write(tmp_path / "second.yaml", "kafka.auto_create_topics: false\n")
    for server in pair.servers.values():
        server.settings["listen.kafka.advertise"] = "127.0.0.1:9092"
    pair.servers[1].settings |= {"node.rack": "a", "limits.record": "32Mi"}
    pair.servers[2].settings |= {"config": path, "auth.admins": "password:ops"}
    first, second = start(pair)
    created = run(
        binary,
        "topic",
        "create",
        "large",
        "--set",
        "max.message.bytes=32Mi",
        "--server",
        first.address,
    )
    assert created.returncode == 0, created.stderr

    beginnings = [
        "auth.admins differs",
        "kafka.auto_create_topics differs",
        "limits.record is 16MiB on server 2",
        "node.rack is not set on server 2",
        "servers 1 and 2 advertise the same Kafka address",
    ]
    eventually(lambda: len(problems(first)) == len(beginnings), what="all problems")
    assert all(
        message.startswith(words)
        for message, words in zip(problems(first), beginnings, strict=True)
    )

    path.write_text("")
    second.process.send_signal(signal.SIGHUP)
    eventually(
        lambda: not any("auto_create" in message for message in problems(first)), what="the reload"
    )
