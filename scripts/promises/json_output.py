# SPDX-License-Identifier: Apache-2.0
"""Promises about the JSON that commands print: the type of each field.

Runs every command with JSON output against a development server on released data.
"""

import base64
import collections
import concurrent.futures
import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tarfile
import tempfile
import threading
import time
from collections.abc import Iterator

from . import cluster_output, feature_output

# Commands that need no server.
LOCAL = [
    "version --json", "errors explain CW-1007 -o json", "errors list -o json",
    "errors list -o jsonl", "config show -o json", "config check --set log.level=loud -o json"]
# Commands that do not change what another one prints, and so run at the same time.
REMOTE = [
    "topic list -o json", "topic list -o jsonl", "topic describe trimmed -o json",
    "topic create made -o json", "topic config orders -o json",
    # The end offset is valid whether or not retention has deleted the records.
    "topic trim payments --before 250 --yes -o json", "produce empty --file {keys} -o json",
    "consume orders --from start -o json", "consume orders -p 0 --count 99 -o jsonl",
    "group list -o json", "group describe billing -o json", "group describe live -o json",
    "group lag billing -o json", "group lag --all -o json", "group lag --all -o jsonl",
    "group describe modern -o json", "group config modern -o json", "topic defaults -o json",
    "apply -f cluster.yaml --dry-run -o json",
    "transaction list -o json", "transaction describe open -o json",
    "group reset audit --to start --dry-run -o json", "cluster status -o json",
    "cluster servers -o json", "clients -o json", "members list -o json",
    "members join {observer} {closed} -o json", "members query load --wait 1s -o json",
    "members reachability --wait 10s -o json", "members rtt {node} -o json",
    "members keys list -o json", "bench produce --records 100 -o json",
    "bench consume --records 100 -o json"]
# Commands that print what happens until they are interrupted, which is done after this field. The
# end of the first one is an event for the second.
FOLLOWING = {
    "debug gossip --join {gossip} --cluster-key-file {keys} -o json": '"coalesce":',
    "members list --follow -o json": '"change":"left"',
    "group consume modern empty -o jsonl": '"offset":'}
# Commands for the data of a stopped server, one after the other.
STOPPED = [
    "debug verify {data} -o json", "debug dump-segment {store} -o json",
    "debug repair {data} --yes -o json", "debug verify {data} -o json"]
NODE = "cordwood-1"
# More than kcat reads before it produces.
RECORDS = b"record\n" * 2000
SECONDS = 60


def commands():
    """The commands that are run, without their arguments."""
    lines = ["dev -o json", *LOCAL, *REMOTE, *FOLLOWING, *STOPPED, cluster_output.TRACE,
             *cluster_output.COMMANDS, *feature_output.COMMANDS]
    return {name(line) for line in lines}


def name(line):
    words = line.split()
    has_subcommand = words[0] not in ("dev", "version", "produce", "consume", "clients", "top")
    depth = 1 + has_subcommand + (words[:2] == ["members", "keys"])
    return " ".join(["cordwood", *words[:depth]])


def promises(binary, archive, others):
    """The type of each field, by command. `others` has the output of further command lines."""
    found = collections.defaultdict(set)

    def note(line, text):
        values = [json.loads(text)] if is_one_value(text) else map(json.loads, text.splitlines())
        for value in values:
            found[name(line)].add("prints JSON")
            for path, kind in fields(value):
                found[f"{name(line)} {path}"].add(kind)

    with tempfile.TemporaryDirectory() as folder:
        folder = pathlib.Path(folder)
        with tarfile.open(archive) as data:
            data.extractall(folder / "data", filter="data")
        run_all(binary, folder, note)
    for line, text in others.items():
        note(line, text)
    for subject, kinds in found.items():
        # A field that is null in one place and known in another has the known type.
        for kind in kinds - {"null"} or kinds:
            yield f"{subject}  {kind}"


def is_one_value(text):
    with contextlib.suppress(json.JSONDecodeError):
        json.loads(text)
        return True
    return False


def fields(value, path=""):
    if isinstance(value, dict):
        yield path or ".", "object"
        for key, member in value.items():
            yield from fields(member, f"{path}.{key}")
    elif isinstance(value, list):
        yield path or ".", "array"
        for member in value:
            yield from fields(member, f"{path}[]")
    else:
        kinds = {str: "string", bool: "boolean", int: "number", float: "number"}
        yield path or ".", kinds.get(type(value), "null")


def run_all(binary, folder, note):
    (folder / "keys").touch(0o600)
    (folder / "keys").write_bytes(base64.b64encode(bytes(32)) + b"\n")
    (folder / "cluster.yaml").write_text("topics: {orders: {retention.ms: 1, retention.bytes: 1}}")
    # Damage in a full segment, so that commands have something to say about it.
    store = next(path for path in sorted(folder.rglob("*.store")) if "1285" in path.name)
    content = bytearray(store.read_bytes())
    content[len(content) // 2] ^= 1
    store.write_bytes(content)
    environment = {key: value for key, value in os.environ.items()
                   if not key.startswith("CORDWOOD_")}
    # Not the user's client.yaml.
    environment["XDG_CONFIG_HOME"] = str(folder)
    words = {"data": folder / "data", "store": store, "node": NODE, "keys": folder / "keys"}

    def begin(line, **options):
        return subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", binary, *line.format(**words).split()],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
            env=environment, cwd=folder, **options)

    def run(line):
        process = begin(line)
        output, errors = process.communicate(timeout=SECONDS)
        if output:
            note(line, output)
        else:
            print(f"check-promises: cordwood {line} printed nothing: {errors}", file=sys.stderr)

    def wait(line, condition):
        """What a command prints as soon as it fulfils a condition."""
        deadline = time.monotonic() + SECONDS
        while time.monotonic() < deadline:
            output = begin(line).communicate(timeout=SECONDS)[0]
            if output and condition(json.loads(output)):
                return json.loads(output)
        raise LookupError(f"cordwood {line} did not come to print what was awaited")

    # A port that this process holds, and that nobody listens on.
    with socket.socket() as closed, concurrent.futures.ThreadPoolExecutor(4) as threads:
        closed.bind(("127.0.0.1", 0))
        words["closed"] = f"127.0.0.1:{closed.getsockname()[1]}"
        server = begin(
            "dev --data-dir {data} --listen 127.0.0.1:0 --kafka 127.0.0.1:0 --gossip 127.0.0.1:0"
            " --set node.id={node} --set gossip.keys.file={keys}"
            " --set kafka.groups.join_delay=0s -o json")
        with ending(server):
            ready = server.stdout.readline()
            if not ready:
                raise LookupError(f"the server did not start: {server.communicate()[1]}")
            note("dev", ready)
            environment["CORDWOOD_SERVER"] = json.loads(ready)["address"]
            words["gossip"] = json.loads(ready)["gossip"]
            following = {line: begin(line) for line in FOLLOWING}
            members = wait("members list -o json", lambda members: len(members) == 2)
            words["observer"] = next(
                member["gossip"] for member in members if not member["is_local"])
            # The scrubber finds the damage.
            wait("topic describe trimmed -o json", lambda topic: any(
                partition["damaged"] for partition in topic["partition_states"]))
            kafka = json.loads(ready)["kafka"]
            with kcat(kafka, "-G live orders"), \
                    kcat(kafka, "-P -t trimmed -X transactional.id=open", RECORDS):
                for group in ("live", "modern"):
                    wait(f"group describe {group} -o json", lambda found: any(
                        member["assignment"] for member in found["members"]))
                wait("transaction list -o json", lambda found: found and found[0]["partitions"])
                begin("members event deploy v1").communicate(timeout=SECONDS)
                list(threads.map(run, LOCAL + REMOTE))
            for line, process in following.items():
                note(line, interrupted(process, FOLLOWING[line]))
        for line in STOPPED:
            run(line)


def interrupted(process, field):
    """The output of a command that is interrupted as soon as it has printed a field."""
    watch = threading.Timer(SECONDS, process.kill)
    watch.start()
    output = ""
    for line in process.stdout:
        output += line
        if field in line:
            process.send_signal(signal.SIGINT)
            break
    output += process.stdout.read()
    process.wait()
    watch.cancel()
    if field not in output:
        raise LookupError(f"a command did not print {field}")
    return output


@contextlib.contextmanager
def ending(server):
    """Stops a server as Ctrl-C does, or ends it if the body fails."""
    try:
        yield
        server.send_signal(signal.SIGINT)
        server.communicate(timeout=SECONDS)
    finally:
        server.kill()
        server.wait()


@contextlib.contextmanager
def kcat(kafka: str, arguments: str, records: bytes = b"") -> Iterator[None]:
    """Runs kcat. Its input stays open, and so does the transaction of a producer."""
    with subprocess.Popen(
        ["setpriv", "--pdeathsig", "KILL", "kcat", "-b", kafka, *arguments.split()], bufsize=0,
        stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ) as client:
        try:
            client.stdin.write(records)
            yield
        finally:
            client.kill()
