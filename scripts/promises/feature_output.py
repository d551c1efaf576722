# SPDX-License-Identifier: Apache-2.0
"""The JSON output of commands that need a bucket, schemas or a mirror."""

import json
import pathlib
import re
from typing import Any

from . import released_bucket
from .released_cluster import GRPC_PORT, SOURCE_HOST, Cluster

# The release whose cluster has these features.
RELEASE = "ab28b794"
# A server that is ready to restore the cluster.
NEW_HOST = "127.78.0.4"
# A restored cluster that has left only its marker in the bucket.
HEIR = "0123456789abcdef" * 2
RESTORE = "cluster restore {cluster} -o json"
ADD = "mirror add new --topics copied --groups readers -o json"
# These run in this order.
COMMANDS = [
    "context list -o json", "topic add-partitions orders --total 4 -o json",
    "topic describe archive -o json", "schema list -o json", "schema list orders-value -o json",
    "schema show orders-value -o json", "schema add notes-value note.avsc -o json",
    "schema level orders-value -o json", "remote check -o json", "remote status -o json",
    "remote points -o json", RESTORE, f"remote release {HEIR} --yes -o json",
    "remote adopt --yes -o json", "mirror add new --topics copied --dry-run -o json", ADD,
    "mirror status new --partitions -o json", "mirror sync new -o json", "mirror rules new -o json",
    "mirror pause new -o json", "mirror resume new -o json", "mirror verify copied -o json",
    "mirror promote copied --force --yes -o json", "mirror remove new -o json",
    "group redrive crew --dead-letter-topic dlq.crew --dry-run -o json"]
SOURCE_PREPARATION = [
    "topic create copied", "produce copied --file note.avsc",
    "group reset readers --topic copied --to end --yes", "acl allow billing read --topic copied",
    "acl mode watch"]
# Fields that are null until the mirror has reported. Only their presence is promised.
VOLATILE = {"import_age_ms", "source_end", "lag_offsets", "lag_ms"}
DEAD_LETTER = "produce dlq.crew --file note.avsc " + " ".join(
    f"-H __dlq.errors.{field}" for field in ("topic=gone", "partition=0", "offset=0", "group=crew"))
CONTEXTS = f"contexts:\n  source:\n    server: {SOURCE_HOST}:{GRPC_PORT}\n"


def outputs(cluster: Cluster) -> dict[str, str]:
    """Runs the commands, and returns the output of each."""
    identity = json.loads(cluster.run("remote status -o json"))["cluster"]
    write(cluster.directory / "note.avsc", '"string"')
    write(cluster.directory / "cordwood/client.yaml", CONTEXTS)
    write(cluster.directory / f"marker/{identity}/heirs/{HEIR}", "cordwood-heir-1\n")
    released_bucket.upload(cluster.directory / "marker")
    cluster.launch_alone(SOURCE_HOST, settings={})
    cluster.launch_alone(NEW_HOST, settings=released_bucket.SETTINGS)
    for host in SOURCE_HOST, NEW_HOST:
        wait_for_output(cluster, "cluster status", "^healthy", host)
    wait_for_output(cluster, RESTORE.format(cluster=identity), "orders", NEW_HOST)
    for line in SOURCE_PREPARATION:
        cluster.run(line, SOURCE_HOST)
    cluster.run("topic create dlq.crew")
    cluster.run(DEAD_LETTER)
    found = {}
    for line in COMMANDS:
        words = line.format(cluster=identity)
        found[line] = cluster.run(words, NEW_HOST) if line == RESTORE else cluster.run(words)
        if line == ADD:
            wait_for_output(cluster, "consume copied", "string")
    return {line: json.dumps(json.loads(text, object_hook=stable)) for line, text in found.items()}


def stable(fields: dict[str, Any]) -> dict[str, Any]:
    return {name: None if name in VOLATILE else value for name, value in fields.items()}


def write(path: pathlib.Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def wait_for_output(cluster: Cluster, line: str, pattern: str, *host: str) -> None:
    cluster.wait_for(f"{pattern} from cordwood {line}",
                     lambda: re.search(pattern, cluster.attempt(line, *host).stdout))
