# SPDX-License-Identifier: Apache-2.0
"""An error gives only hints that apply to it, and foreign words lead to their equivalents."""

import json
import signal
import subprocess

from server import environment, refusal_of

SECONDS = 60
PORTS = dict.fromkeys(("listen.grpc.address", "listen.kafka.address", "gossip.bind"), "127.0.0.1:0")

PROPERTIES = """# The settings of a Kafka broker.
node.id=1
log.dirs=/a,/b
advertised.listeners = PLAINTEXT://kafka:9092
num.partitions=3
log.retention.hours=168
"""


def run(server, *arguments, text=""):
    return subprocess.run(
        [server.binary, *map(str, arguments)], env=server.client_environment(), text=True,
        input=text, capture_output=True, timeout=SECONDS, check=False)


def failure(server, *arguments, text=""):
    result = run(server, *arguments, text=text)
    assert result.returncode != 0
    return result.stderr


def test_a_tombstone_in_csv_does_not_blame_the_disk(shared, topic):
    shared.command("produce", topic, "--tombstone", "-k", "a")
    said = failure(shared, "consume", topic, "-o", "csv")
    assert "CW-6002" in said and "why:" not in said and "disk" not in said


def test_the_hint_of_a_refused_batch_reaches_the_producer(shared, topic):
    shared.command("topic", "config", topic, "--set", "cleanup.policy=compact",
                   "--set", "max.message.bytes=2KiB")
    assert "try: Give each record a key." in failure(shared, "produce", topic, text="x\n")
    said = failure(shared, "produce", topic, "-k", "a", text="x" * 4096)
    assert "raise max.message.bytes" in said


def test_an_offset_out_of_range_is_told_on_which_side_it_lies(shared, topic):
    assert run(shared, "produce", topic, text="a\nb\n").returncode == 0
    shared.command("topic", "trim", topic, "--before", "1", "--yes")
    assert "keeps no earlier records" in failure(shared, "consume", topic, "--from", "0")
    assert "not been written yet" in failure(shared, "consume", topic, "--from", "9")


def test_seconds_are_read_as_seconds(shared, topic):
    lines = "1699098200 early\n1699098400000 late\n"
    assert run(shared, "produce", topic, "-f", r"%T %v\n", text=lines).returncode == 0
    last = json.dumps({"timestamp": 1699098500, "value": "last"})
    assert run(shared, "produce", topic, "-i", "jsonl", text=last).returncode == 0
    times = shared.command("consume", topic, "-f", "%T ")
    assert times == "1699098200000 1699098400000 1699098500000 "
    between = shared.command("consume", topic, "--from", "@1699098300", "--to", "@1699098450")
    assert between == "late\n"
    shared.command("group", "reset", topic, "-t", topic, "--to", "@1699098300", "--yes")
    assert shared.command("group", "consume", topic, topic, "-n", "1") == "late\n"


def test_a_brokers_name_for_a_topic_setting_leads_to_the_setting(shared, topic):
    assert "Use retention.ms, with a unit" in failure(
        shared, "topic", "config", topic, "--set", "log.retention.hours=24")
    assert "Use replicas." in failure(
        shared, "topic", "create", "t", "--set", "replication.factor=3")
    assert "--partitions" in failure(shared, "topic", "create", "t", "--set", "num.partitions=3")


def test_each_key_of_server_properties_is_given_its_equivalent(shared, tmp_path):
    path = tmp_path / "server.properties"
    path.write_text(PROPERTIES)
    form, *keys = json.loads(run(shared, "config", "check", "--config", path, "-o", "json").stdout)
    assert form["code"] == "CW-4003" and f"{path}:2: expected YAML" in form["message"]
    found = [(key["message"].split(":")[1], key["hint"].split()[1].rstrip(".,")) for key in keys]
    assert found == [
        ("3", "data_dir"), ("4", "listen.kafka.advertise"), ("5", "topics.default.partitions"),
        ("6", "topics.default.retention.ms")]


def test_a_key_without_a_suggestion_has_no_hint(shared):
    said = failure(shared, "config", "check", "--set", "zzzzzzzzzzzz=1")
    assert said == "error: flag: unknown key zzzzzzzzzzzz  [CW-4001]\n"


def test_a_list_of_data_directories_creates_nothing(binary, tmp_path):
    assert "not a list" in refusal_of(binary, {**PORTS, "data_dir": f"{tmp_path}/a,{tmp_path}/b"})
    assert not list(tmp_path.iterdir())


def test_dev_names_the_data_of_a_cluster_beside_its_own(binary, tmp_path):
    folder = tmp_path / ".cordwood-dev" / "server-3"
    folder.mkdir(parents=True)
    (folder / "store.id").touch()
    with subprocess.Popen([binary, "dev", "-o", "json"], cwd=tmp_path, env=environment(PORTS),
                          text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        try:
            assert process.stdout.readline()
            process.send_signal(signal.SIGINT)
            assert "start it with --servers 3" in process.communicate(timeout=SECONDS)[1]
        finally:
            process.kill()
