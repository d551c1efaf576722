# SPDX-License-Identifier: Apache-2.0
"""The JSON output of commands that need a cluster, access rules or certificates."""

import json
import re
from typing import Any

from .released_cluster import Cluster

# The release whose cluster has users, quotas and a group of the consumer protocol.
RELEASE = "3a36f178"
PREPARATION = [
    "cert ca", "cert server --uri spiffe://example.org/server", "cert client stolen",
    "cert refuse certs/stolen-client.pem --note lost",
    "quota set --client-id reports --read 1MB", "quota set --ip 192.0.2.1 --connections 20"]
TRACE = "trace produce orders -o json"
BALANCE = "cluster balance --dry-run -o json"
COMMANDS = [
    "cluster status -o json", "cluster servers -o json", BALANCE,
    "topic list -o json", "topic describe orders -o json", "topic describe table -o json",
    "group lag group-0 -o json", "group describe group-4 -o json",
    "top -n 1 --interval 100ms -o json", "trace show {trace} -o json", "trace list -o json",
    "acl list -o json", "acl check billing read --topic orders -o json", "user list -o json",
    "quota list -o json", "cert show certs/server.pem -o json", "cert refused -o json",
    "cert check {tls} --ca certs/ca.pem -o json"]
# Fields whose content depends on timing. Only their presence is promised.
VOLATILE = {"attributes", "links", "produce_p99", "sync_p99", "latency"}
LISTENING = re.compile(r"listening\b.*?\baddress\W+(127\.0\.0\.1:\d+)")


def outputs(cluster: Cluster) -> dict[str, str]:
    """Runs the commands, and returns the output of each."""
    for line in PREPARATION:
        cluster.run(line)
    log = cluster.launch(
        "serve --data-dir tls --listen 127.0.0.1:0 --kafka none --admin none --gossip none"
        " --set tls.cert=certs/server.pem --set tls.key=certs/server-key.pem"
        " --set tls.ca=certs/ca.pem")
    tls = cluster.wait_for("the server with TLS", lambda: LISTENING.search(log.read_text()))[1]
    found = {TRACE: cluster.run(TRACE)}
    for line in COMMANDS:
        found[line] = cluster.run(line.format(trace=trace_id(found), tls=tls))
    # The moves of a plan depend on the free space of the machine's disk.
    found[BALANCE] = json.dumps(json.loads(found[BALANCE])[:0])
    return {line: json.dumps(json.loads(text, object_hook=stable)) for line, text in found.items()}


def stable(fields: dict[str, Any]) -> dict[str, Any]:
    return {name: None if name in VOLATILE else value for name, value in fields.items()}


def trace_id(found: dict[str, str]) -> str:
    return json.loads(found[TRACE])[0]["trace_id"]
