# SPDX-License-Identifier: Apache-2.0
"""Promises about the routes of the admin port: parameters, status, content type and JSON fields.

The server's OpenAPI document gives the complete schemas. Every route is also called, because the
document does not list all routes and could differ from the responses.
"""

import http.client
import json
from collections.abc import Iterator
from typing import Any

from . import json_output
from .released_cluster import ADMIN_PORT, HOSTS, SECONDS, Cluster

API = "/api/v1"
# Requests to routes that are not in the OpenAPI document, with each of their parameters.
UNDOCUMENTED = [
    "/", "/livez", "/readyz", "/readyz?verbose", "/metrics", f"{API}/whoami",
    f"{API}/topics/{{topic}}/records?partition=0&offset=0&limit=50",
    f"{API}/topics/{{topic}}/records?timestamp_ms=0&limit=1",
    f"{API}/topics/{{topic}}/records?last=1",
    f"{API}/topics/{{topic}}/offsets?partition=0&timestamp_ms=0",
    f"{API}/topics/{{topic}}/tail?partition=0&from=0=0"]
QUERIES = {"/access/check": "?principal=billing&operation=READ&resource_type=TOPIC&name=orders"}
# Requests that change something, in this order. Their topic is `scratch`.
CHANGES = [
    ("POST", "/topics", {"name": "scratch"}), ("PATCH", "/topics/{topic}", {}),
    ("DELETE", "/topics/{topic}", None), ("PUT", "/log-level", {"level": "info"})]


def request(
    method: str, target: str, body: object = None, host: str = HOSTS[0]
) -> tuple[int, str, str]:
    """Returns status, media type and body; of an event stream, the data of its first event."""
    connection = http.client.HTTPConnection(host, ADMIN_PORT, timeout=SECONDS)
    try:
        headers = {} if method == "GET" else {"X-Cordwood": "1", "Content-Type": "application/json"}
        connection.request(method, target, None if body is None else json.dumps(body), headers)
        with connection.getresponse() as response:
            media_type = response.headers.get_content_type()
            if media_type == "text/event-stream":
                events = (line[5:] for line in response if line.startswith(b"data:"))
                return response.status, media_type, next(events, b"null").decode()
            return response.status, media_type, response.read().decode()
    finally:
        connection.close()


def promises(cluster: Cluster, trace_id: str) -> Iterator[str]:
    """Calls the first server of a cluster that remembers a trace."""
    cluster.wait_for("readiness", lambda: request("GET", "/readyz")[0] != 503)
    status, _, text = request("GET", f"{API}/openapi.json")
    if status != 200:
        raise LookupError(f"GET {API}/openapi.json returned status {status}")
    document = json.loads(text)
    yield from documented(document)
    # The stored transactional id expires, so the request is for an unknown one.
    names = {"topic": "orders", "group": "group-0", "trace_id": trace_id, "id": "unknown"}
    for target in UNDOCUMENTED:
        yield from observed("GET", target, names)
    for path, operations in document["paths"].items():
        if "get" in operations:
            yield from observed("GET", API + path + QUERIES.get(path, ""), names, is_shallow=True)
    for method, path, body in CHANGES:
        yield from observed(method, API + path, {"topic": "scratch"}, body, is_shallow=True)
    yield from observed("GET", f"{API}/topics/missing", {})


def observed(
    method: str, target: str, names: dict[str, str], body: object = None, is_shallow: bool = False
) -> Iterator[str]:
    """Describes a response. Nested fields can depend on timing; `is_shallow` leaves them out."""
    route = f"{method} {target.partition('?')[0]}"
    for name, value in names.items():
        target = target.replace(f"{{{name}}}", value)
    status, media_type, text = request(method, target, body)
    if query := target.partition("?")[2]:
        parameters = ", ".join(part.partition("=")[0] for part in query.split("&"))
        yield f"{route}  returns {status} {media_type} with {parameters}"
    else:
        yield f"{route}  returns {status} {media_type}"
    if media_type in ("application/json", "text/event-stream"):
        for path, kind in json_output.fields(json.loads(text)):
            if kind != "null" and not (is_shallow and path.count(".") > 1):
                yield f"{route} response {path}  {kind}"


def documented(document: dict[str, Any]) -> Iterator[str]:
    """The routes of an OpenAPI document, with their parameters and fields."""
    schemas = document["components"]["schemas"]
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            route = f"{method.upper()} {API}{path}"
            yield f"{route}  is documented"
            for parameter in operation.get("parameters", []):
                subject = f"{route} {parameter['in']}:{parameter['name']}"
                yield f"{subject}  {type_of(parameter['schema'])}"
                if parameter.get("required"):
                    yield f"{subject}  is required"
            bodies = {"request": operation.get("requestBody", {}),
                      "response": operation["responses"].get("200", {})}
            for name, body in bodies.items():
                for content in body.get("content", {}).values():
                    for field, kind in fields(content["schema"], schemas):
                        yield f"{route} {name} {field}  {kind}"


def fields(
    schema: dict[str, Any], schemas: dict[str, Any], path: str = "", parents: tuple[str, ...] = ()
) -> Iterator[tuple[str, str]]:
    """Yields path and type of each field, in the notation of `json_output.fields`."""
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        if name not in parents:
            yield from fields(schemas[name], schemas, path, (*parents, name))
        return
    yield path or ".", type_of(schema)
    for name, member in schema.get("properties", {}).items():
        yield from fields(member, schemas, f"{path}.{name}", parents)
    for key, suffix in (("items", "[]"), ("additionalProperties", ".*")):
        if isinstance(schema.get(key), dict):
            yield from fields(schema[key], schemas, path + suffix, parents)


def type_of(schema: dict[str, Any]) -> str:
    kind = schema.get("type", "any")
    # A response does not show the difference.
    return "number" if kind == "integer" else str(kind)


def new_duties(released: set[str], today: set[str]) -> Iterator[str]:
    """Parameters that requests to a released route now require."""
    for line in today - released:
        subject, _, detail = line.partition("  ")
        if detail == "is required" and f"{subject.rpartition(' ')[0]}  is documented" in released:
            yield line
