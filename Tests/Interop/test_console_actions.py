# SPDX-License-Identifier: Apache-2.0
"""The console's actions on three servers: their effect, their audit record, and their denial."""

import contextlib
import json
import re

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient

from browser import chromium, expect, violations
from console_site import Console, ConsoleSite, group_path
from logins import ALICE, Proof
from server import eventually
from test_admin import CHANGE, call

# Valid in the names of users too, which have no commas and equals signs.
MARKUP = "<img><b>&amp;/?#%41"
DENIED = "Permission denied"
SIZE = re.compile(r"^[1-9][\d.]* (bytes|kB)$")


@pytest.fixture(scope="module")
def site(binary, tmp_path_factory):
    with ConsoleSite(binary, tmp_path_factory.mktemp("console")) as site:
        site.enforce_rules()
        yield site


@pytest.fixture(scope="module")
def browser():
    with chromium() as browser:
        yield browser


@pytest.fixture
def visit(browser, site):
    """Opens a page as a user. No page may log an error or contain injected elements."""
    consoles = []

    def open_console(user, path):
        consoles.append(Console(browser, site, user))
        return consoles[-1].open(path)

    yield open_console
    problems = [(each.errors, each.page.locator("img").count()) for each in consoles]
    for console in consoles:
        console.context.close()
    assert problems == [([], 0)] * len(consoles)


def test_add_partitions(site, visit):
    site.create("growing", 2)
    viewer = visit("viewer", "topics/growing")
    viewer.click("Add partitions")
    viewer.submit({"New total": "3"}, error=DENIED)

    console = visit("alice", "topics/growing")
    console.click("Add partitions")
    expect(console.dialog).to_contain_text("It has 2 partitions.")
    assert violations(console.page) == []
    console.submit({"New total": "2"}, error="must be higher")
    console.submit({"New total": "5"})
    expect(console.page.get_by_text("growing now has 5 partitions.")).to_be_visible()
    for server in site.servers:
        eventually(lambda server=server: site.read(
            "topics/growing", server)["topic"]["partition_count"] == 5)
    site.expect_audit(operation="ALTER", resource="growing")


def test_produce_a_record(site, visit):
    site.create("manual", 3)
    viewer = visit("viewer", "topics/manual")
    viewer.click("Produce a record")
    viewer.submit({"Value": "denied"}, error=DENIED)
    site.expect_audit("viewer", "refused", operation="WRITE", resource="manual")

    console = visit("alice", "topics/manual")
    console.click("Produce a record")
    assert violations(console.page) == []
    console.submit({"Headers": MARKUP}, error=f'"{MARKUP}" must have the form name=value')
    console.submit(
        {"Headers": f"{MARKUP}=a=b\nempty=", "Partition": "1.5"}, error="must be an integer"
    )
    console.submit({"Key": MARKUP, "Value": "confidential\nü", "Partition": "0"})
    console.page.get_by_role("link", name="View record").click()
    expect(console.page.locator("aside pre")).to_have_text(["confidential\nü", MARKUP])
    console.click("Produce a record")
    console.submit(
        {"Value": "!", "Value encoding": "Base64", "Partition": "1"}, error="base64"
    )
    console.submit({"Value": "AP8="})
    console.click("Produce a record")
    console.dialog.get_by_label("Null value").check()
    console.submit({"Key": "gone", "Partition": "2"})

    text, binary, tombstone = sorted(site.records("manual"), key=lambda record: record["partition"])
    assert (text["key"], text["value"]) == (MARKUP, "confidential\nü")
    assert text["headers"] == [{"name": MARKUP, "value": "a=b"}, {"name": "empty", "value": ""}]
    assert (binary["key"], binary["value_base64"]) == (None, "AP8=")
    assert (tombstone["key"], tombstone["value"]) == ("gone", None)
    for partition in range(3):
        site.expect_audit(resource="manual", change=f"produce 1 record to partition {partition}")
    assert "confidential" not in json.dumps(site.audit())


def test_a_key_goes_to_the_partition_that_kafka_clients_choose(site, visit):
    site.create("keyed", 7)
    keys = ["größere Schlüssel"[:length] for length in range(1, 18)]
    producer = confluent_kafka.Producer({**site.kafka_settings(), "partitioner": "murmur2"})
    for key in keys:
        producer.produce("keyed", b"", key)
    assert producer.flush(60) == 0
    expected = {record["key"]: record["partition"] for record in site.records("keyed")}
    console = visit("alice", "topics/keyed")
    console.click("Produce a record")
    console.submit({"Key": keys[-1]})
    expect(console.page.locator(".notice")).to_contain_text(f"partition {expected[keys[-1]]} ")
    assert expected == console.page.evaluate(
        """async (keys) => {
        const { partitionOf } = await import("/console/produce.js");
        const { utf8 } = await import("/console/encoding.js");
        return Object.fromEntries(keys.map((key) => [key, partitionOf(utf8(key), 7)]));
    }""",
        keys,
    )


def test_filter_and_download_records(site, visit):
    site.create("filtered")
    big = 2**60
    producer = confluent_kafka.Producer({**site.kafka_settings(), "enable.idempotence": True})
    for key, value, headers in [
        ("u1", json.dumps({"user": {"id": big}, "items": [{"sku": "a"}, {"sku": "b"}]}), []),
        ("U12", json.dumps({"user": {"id": big + 1}, "a.b": None}), [("source", "web")]),
        (None, "u1 {web", [("source", None), ("other", "web")]),
        (MARKUP, b"\x00\xff", [(MARKUP, b"\xfe")]),
        ("gone", None, []),
    ]:
        producer.produce("filtered", value, key, headers=headers)
    assert producer.flush(60) == 0
    console = visit("alice", "topics/filtered/messages")
    page, stored = console.page, site.records("filtered")
    offsets = page.locator("[role=option] b")

    def download():
        with page.expect_download() as found:
            console.click("Download JSONL")
        assert found.value.suggested_filename == "filtered.jsonl"
        return [json.loads(line) for line in found.value.path().read_bytes().splitlines()]

    expect(offsets).to_have_count(5)
    expect(page.locator(".headings > *")).to_have_text(
        ["Time (UTC)", "Partition", "Offset", "Key", "Value"]
    )
    assert download() == stored
    for by, name, comparison, text, expected in [
        ("Whole record", None, "contains", "u1", "012"),
        ("Key", None, "contains", "u1", "01"),
        ("Key", None, "equals", "u1", "0"),
        ("Header", "source", "equals", "web", "1"),
        ("Header", "source", "equals", "", "12"),
        ("JSON field", "items.sku", "equals", "b", "0"),
        ("JSON field", "user.id", "equals", str(big + 1), "1"),
        ("JSON field", "items.0.sku", "equals", "b", ""),
        ("JSON field", "a.b", "equals", "null", "1"),
        ("JSON field", "constructor", "contains", "", ""),
        ("Header", MARKUP, "contains", "", "3"),
    ]:
        page.get_by_label("Filter by").select_option(by)
        if name:
            page.get_by_label(re.compile("Header name|Field path")).fill(name)
        page.get_by_label("Comparison").select_option(comparison)
        page.get_by_label("Search records").fill(text)
        expect(offsets).to_have_text(list(expected))
        # The server applies the same rules.
        console.click("Search the topic")
        expect(page.get_by_text("The search is complete.")).to_be_visible()
        expect(offsets).to_have_text(list(expected))
    page.reload()
    expect(offsets).to_have_text(["3"])
    assert download() == [stored[3]]

    viewer = visit("viewer", "topics/filtered/messages").page
    expect(viewer.get_by_role("alert")).to_contain_text(DENIED)
    expect(viewer.get_by_role("button", name="Download JSONL")).to_be_disabled()


def test_search_encoding_and_redrive_obey_the_access_rules(site):
    site.create("closed", records=1)
    site.create("shop.dead")
    fields = {"topic": "closed", "partition": "0", "offset": "0", "group": "g"}
    producer = confluent_kafka.Producer(site.kafka_settings())
    producer.produce("shop.dead", headers={f"__dlq.errors.{k}": v for k, v in fields.items()})
    assert producer.flush(60) == 0

    def status(user, path, body=None):
        headers = {**CHANGE, **Proof(user).headers}
        method = "GET" if body is None else "POST"
        return call(site.browsed, f"/api/v1/{path}", method, headers, body)[0]

    redrive = "topics/shop.dead/redrive?partition=0&offset=0"
    assert status("shop", "topics/shop.dead/search") == 200
    assert [status(user, "topics/closed/search") for user in ("shop", "viewer")] == [403, 403]
    assert status("shop", "subjects/closed-value/encode", '{"json": "1"}') == 403
    schema = json.dumps({"schema": {"text": '"int"'}})
    assert status("viewer", "subjects/closed-value/versions", schema) == 403
    assert status("shop", redrive, "{}") == 403
    assert status("alice", redrive, "{}") == 200
    assert len(site.records("closed")) == 2
    site.expect_audit(resource="closed", change="produce 1 record to partition 0")


def test_large_values_and_headers_are_shown_whole(site, visit):
    site.create("large")
    producer = confluent_kafka.Producer({**site.kafka_settings(), "enable.idempotence": True})
    header = "x" * 300 + "end"
    producer.produce("large", "[" + "1," * 60_000 + "2]", headers=[("trace", header)])
    assert producer.flush(60) == 0
    page = visit("alice", "topics/large/messages?offset=0").page
    expect(page.locator("aside dd")).to_have_text([header])
    assert json.loads(page.locator("aside pre").text_content()) == [1] * 60_000 + [2]


def test_an_overflow_of_the_paused_list_leaves_no_gap(site, visit):
    site.create("overflow", records=5)
    console = visit("alice", "topics/overflow/messages?live=1")
    console.click("Pause")
    site.run("produce", "overflow", text="record\n" * 10_500)
    expect(console.page.locator("#received")).to_contain_text("10,500 received")
    console.click("Stop")
    console.click("Older")
    expect(console.page.locator(".line .words")).to_contain_text("Offsets 405 to 10,404.")
    with console.page.expect_download() as found:
        console.click("Download JSONL")
    lines = found.value.path().read_bytes().splitlines()
    assert [json.loads(line)["offset"] for line in lines] == list(range(405, 10_405))


def test_reset_offsets_and_delete_a_group(site, visit):
    group = f"reset {MARKUP}"
    site.create("replayed", 2, records=10)
    site.commit(group, "replayed", 6)
    viewer = visit("viewer", group_path(group))
    viewer.click("Reset offsets")
    viewer.click("Preview")
    expect(viewer.dialog.get_by_role("alert")).to_contain_text(DENIED)
    expect(viewer.dialog.locator("[type=submit]")).to_be_disabled()
    viewer.click("Cancel")
    viewer.click("Delete")
    viewer.submit(error=DENIED)
    for operation in ("READ", "DELETE"):
        site.expect_audit("viewer", "refused", operation=operation, resource=group)

    console = visit("alice", group_path(group))
    console.click("Reset offsets")
    console.click("Preview")
    expect(console.rows("Preview")).to_have_count(2)
    assert violations(console.page) == []
    for fields, offset, effect in [
        ({"Topic": "replayed", "Partitions": "0"}, "0", "replays 6"),
        ({"Reset to": "Latest offset"}, "10", "skips 4"),
        ({"Reset to": "Timestamp", "Time (UTC)": "2020-01-01T00:00:01"}, "0", "replays 6"),
        ({"Reset to": "Specific offset", "Offset": "7"}, "7", "skips 1"),
        ({"Reset to": "Shift from current", "Shift by": "-1,000"}, "0", "replays 6"),
        ({"Reset to": "Shift from current", "Shift by": "+3"}, "9", "skips 3"),
        ({"Reset to": "Shift from current", "Shift by": "-2"}, "4", "replays 2"),
    ]:
        console.fill(fields)
        expect(console.dialog.locator("[type=submit]")).to_be_disabled()
        console.click("Preview")
        console.expect_row("Preview", None, "replayed", "0", "6", offset, effect)
    assert site.committed(group) == [6, 0]
    console.submit()
    assert site.committed(group) == [4, 0]
    expect(console.page.get_by_text("Total lag: 6 records.")).to_be_visible()
    site.expect_audit(resource=group, change="reset offsets: replayed-0=4")

    console.click("Delete")
    console.submit()
    expect(console.page.locator("h1")).to_have_text("Groups")
    eventually(lambda: site.get(site.other, f"/api/v1/{group_path(group)}", ALICE)[0] == 404)
    site.expect_audit(resource=group, change="delete group")


def test_a_group_shows_epochs_and_assignments_during_a_rebalance(site, visit):
    site.create("shared", 4)
    console = visit("alice", "groups")
    with contextlib.ExitStack() as stack:

        def join(client):
            consumer = confluent_kafka.Consumer(
                {
                    **site.kafka_settings(),
                    "group.id": "modern",
                    "group.protocol": "consumer",
                    "client.id": client,
                }
            )
            stack.callback(consumer.close)
            consumer.subscribe(["shared"], on_revoke=lambda *_: None)
            return consumer

        first = join(MARKUP)
        eventually(lambda: first.poll(0.1) is None and len(first.assignment()) == 4)
        # The first member releases partitions only when it polls.
        second = join("second")
        console.open("groups/modern")
        half = re.compile(r"^shared: \d(–|, )\d$")
        console.expect_row("Members", "second", ..., "127.0.0.1", "consumer", ..., "none", half)
        console.expect_row("Members", MARKUP, ..., "127.0.0.1", "consumer", ..., ..., half)
        expect(console.fact("State")).to_have_text("Reconciling")
        expect(console.fact("Type")).to_have_text("consumer")
        console.click("Delete")
        console.submit(error="members")
        console.click("Cancel")

        eventually(
            lambda: not (first.poll(0.1) or second.poll(0.1)) and len(second.assignment()) == 2
        )
        epoch = str(site.read("groups/modern")["generation"])
        console.expect_row("Members", MARKUP, ..., ..., ..., epoch, half, half)
        expect(console.fact("Group epoch")).to_have_text(epoch)
        expect(console.fact("Assignment epoch")).to_have_text(epoch)
        console.open("groups").expect_row("Groups", "modern", "modern", "consumer", "Stable", "2")


def test_a_shorter_retention_shows_what_it_deletes_and_asks(site, visit):
    def retention():
        settings = site.read("topics/shortened")["topic"]["settings"]
        return next(row["value"] for row in settings if row["name"] == "retention.ms")

    def shorten():
        console.click("Change retention.ms")
        console.fill({"Value": "1"})
        console.click("Save")
        expect(console.dialog).to_have_text([re.compile("Retention deletes up to 7 of 7 records")])

    site.create("shortened", records=7)
    console = visit("alice", "topics/shortened/settings")
    shorten()
    assert violations(console.page) == []
    console.click("Cancel")
    assert retention() == "-1"
    shorten()
    console.submit()
    eventually(lambda: site.read("topics/shortened")["partitions"][0]["log_start_offset"] == 7)


def test_change_a_group_setting(site, visit):
    name, path = "consumer.session.timeout.ms", f"{group_path(MARKUP)}/settings"
    viewer = visit("viewer", path)
    viewer.click(f"Change {name}")
    viewer.submit({"Value": "20 s"}, error=DENIED)
    site.expect_audit("viewer", "refused", operation="ALTER_CONFIGS", resource=MARKUP)

    console = visit("alice", path)
    console.click(f"Change {name}")
    console.submit({"Value": "30 s"})
    console.expect_row("Settings", name, ..., "30 s")
    eventually(
        lambda: {"name": name, "value": "30000", "is_set": True} in site.read(path)["settings"]
    )
    site.expect_audit(operation="ALTER_CONFIGS", resource=MARKUP)


def test_add_and_remove_rules(site, visit):
    def prefixes():
        return sorted(
            rule["prefix"]
            for rule in site.read("access/rules")["rules"]
            if rule["principal"] == MARKUP
        )

    rule = {
        "Principal": MARKUP,
        "Resource type": "group",
        "Resource name": MARKUP,
        "Operation": "DELETE",
    }
    console = visit("alice", "access")
    console.click("Add rule")
    assert violations(console.page) == []
    console.submit({**rule, "Host": "not an address"}, error="not an address")
    console.submit({"Host": ""})
    console.click("Add rule")
    console.submit({**rule, "Resource name": f"{MARKUP}*"})
    eventually(lambda: prefixes() == [False, True])
    site.expect_audit(request="AddAccessRules")

    remove = f'Remove ALLOW "{MARKUP}" DELETE on group "{MARKUP}"'
    viewer = visit("viewer", "access")
    viewer.click("Add rule")
    viewer.submit({**rule, "Effect": "DENY"}, error=DENIED)
    viewer.click("Cancel")
    viewer.click(remove)
    viewer.submit(error=DENIED)
    for request in ("AddAccessRules", "RemoveAccessRules"):
        site.expect_audit("viewer", "refused", request=request)

    console.page.get_by_label("Search rules").fill("<IMG>")
    expect(console.rows("Access rules")).to_have_count(2)
    console.click(remove)
    console.submit()
    console.expect_row(
        "Access rules", MARKUP, MARKUP, "ALLOW", "DELETE", "group", MARKUP, "prefixed", "*"
    )
    eventually(lambda: prefixes() == [True])
    site.expect_audit(outcome="completed", request="RemoveAccessRules")


def test_add_change_and_remove_a_user(site, visit):
    def logs_in(password):
        return site.get(site.other, "/api/v1/whoami", Proof(MARKUP, password))[0] == 200

    def passwords(text):
        return {"Password": text, "Confirm password": text}

    console, bodies = visit("alice", "access"), []
    console.page.on("request", lambda request: bodies.append(request.post_data or ""))
    console.click("Add user")
    console.submit({"Name": "shop", "Password": "first sécret"}, error="do not match")
    console.submit(passwords("first sécret"), error="already exists")
    console.submit({"Name": MARKUP})
    site.wait_for_all(
        lambda server: MARKUP in [user["name"] for user in site.read("users", server)["users"]]
    )
    for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512"):
        assert (
            AdminClient(site.kafka_settings(MARKUP, "first sécret", mechanism))
            .list_topics(timeout=60)
            .brokers
        )
    site.expect_audit(change=f"set password of user {MARKUP} for SCRAM-SHA-256, SCRAM-SHA-512")
    assert "stored_key" in "".join(bodies) and "sécret" not in "".join(bodies)

    viewer = visit("viewer", "access")
    for button, fields in [
        ("Add user", {"Name": "new", **passwords("x")}),
        (f"Change password {MARKUP}", passwords("x")),
        (f"Remove {MARKUP}", {}),
    ]:
        viewer.click(button)
        viewer.submit(fields, error=DENIED)
        viewer.click("Cancel")
    for request in ("SetUserCredentials", "RemoveUser"):
        site.expect_audit("viewer", "refused", request=request)
    assert logs_in("first sécret")

    console.click(f"Change password {MARKUP}")
    console.submit(passwords("second"))
    # Polling with the old password fails only once, which does not trigger the login throttle.
    eventually(lambda: not logs_in("first sécret"))
    eventually(lambda: logs_in("second"))
    console.click(f"Remove {MARKUP}")
    console.submit()
    expect(console.rows("Users", MARKUP)).to_have_count(0)
    eventually(lambda: not logs_in("second"))
    site.expect_audit(change=f"remove user {MARKUP}")


def test_set_change_and_remove_a_quota(site, visit):
    def expect_limits(*limits):
        quotas = [
            {"client_id": MARKUP, "kind": "consumer_byte_rate", "limit": limit} for limit in limits
        ]
        eventually(lambda: site.read("quotas")["quotas"] == quotas)

    name, limit = f'Fetch rate for client id "{MARKUP}"', "Limit per second"
    console = visit("alice", "access")
    console.click("Set quota")
    console.submit({"Type": "Fetch rate", "Client id": MARKUP, limit: "0"}, error="at least 1")
    console.submit({limit: "2 MiB/s"})
    console.expect_row("Quotas", MARKUP, "Fetch rate", "–", MARKUP, "–", "2 MiB/s")

    viewer = visit("viewer", "access")
    for button, fields in [
        ("Set quota", {"User": "shop", limit: "1"}),
        (f"Change {name}", {limit: "1"}),
        (f"Remove {name}", {}),
    ]:
        viewer.click(button)
        viewer.submit(fields, error=DENIED)
        viewer.click("Cancel")
    site.expect_audit("viewer", "refused", request="SetQuotas")
    expect_limits(2 << 20)

    console.click(f"Change {name}")
    console.submit({limit: "5000"})
    expect_limits(5000)
    site.expect_audit(change=f"set quota consumer_byte_rate=5000 for client-id={MARKUP}")
    console.click(f"Remove {name}")
    console.submit()
    expect_limits()
    site.expect_audit(change=f"remove quota consumer_byte_rate for client-id={MARKUP}")


def test_clients_of_other_servers_are_listed(site, visit):
    user = Proof(f"client{MARKUP}")
    site.add_user(user.user)
    list(site.consume(site.first, ALICE))
    with site.kafka(site.other, user) as connection:
        address = "{}:{}".format(*connection.getsockname())
        console = visit("viewer", "clients")
        console.expect_row(
            "Connections",
            MARKUP + address,
            user.user,
            address,
            "Kafka",
            ...,
            "plaintext, password",
            "server-3",
        )
        console.page.get_by_label("Search clients").fill("grpc-python")
        console.expect_row("Connections", None, "alice", ..., "gRPC", ..., ..., "server-1")
    site.first.close_channels()
    expect(console.rows("Connections")).to_have_count(0)


def test_a_user_with_partial_rights_sees_only_those_topics_and_groups(site, visit):
    site.create("shop.carts", records=10)
    site.run("topic", "trim", "shop.carts", "--before", "2", "-p", "0", "--yes")
    site.commit("shop.checkout", "shop.carts", 3)
    site.commit("shop.checkout", "orders", 0)
    site.commit("foreign", "shop.carts", 2)
    console = visit("shop", "")
    page, group = console.page, ["shop.checkout", "Empty", "0"]
    console.expect_row("Topics", None, "shop.carts", "1", "3", "8", SIZE)
    console.expect_row("Consumer groups", None, *group, "7")
    expect(page.get_by_role("alert")).to_have_count(0)
    expect(page.locator("header nav a:visible")).to_have_text(
        ["Overview", "Topics", "Groups", "Schemas", "Access"]
    )
    assert violations(page) == []

    console.open("topics/shop.carts").expect_row(
        "Partitions",
        None,
        "0",
        "2",
        "10",
        "8",
        SIZE,
        re.compile(r"^server-\d$"),
        re.compile(r"^server-\d, server-\d, server-\d$"),
        "online",
    )
    console.expect_row("Consumer groups", None, *group, "7")
    console.open("groups").expect_row(
        "Groups", None, "shop.checkout", "classic", "Empty", "0", ..., "7"
    )
    console.open("groups/shop.checkout").expect_row(
        "Offsets", None, "shop.carts", "0", "3", "10", "7"
    )
    for path in ("clients", "access", "servers"):
        console.open(path)
        expect(page.get_by_text("DESCRIBE permission on the cluster")).to_have_count(
            1 + (path == "access")
        )
    assert console.denied == []
    assert site.get(site.browsed, "/api/v1/clients", Proof("shop"))[0] == 403


def test_topic_pages_show_a_replica_that_is_out_of_sync(site, visit):
    site.create("degraded", records=5)
    site.other.stop()
    try:
        console = visit("alice", "topics/degraded")
        console.expect_row(
            "Partitions",
            None,
            "0",
            "0",
            "5",
            "5",
            SIZE,
            ...,
            re.compile("out of sync: server-3$"),
            "under-replicated",
        )
        expect(console.fact("Retention")).to_have_text("unlimited")
        console.open("topics").expect_row(
            "Topics", "degraded", re.compile("1 under-replicated partition$"), "1", "3", "5"
        )
        expect(
            console.open("clients").page.get_by_text(re.compile("no response from server.3"))
        ).to_be_visible()
    finally:
        site.other.start()
