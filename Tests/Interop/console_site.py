# SPDX-License-Identifier: Apache-2.0
"""Three servers that enforce access rules, and a user's view of their console.

`alice` may do everything, `viewer` may describe everything, and `shop` may read the topics and
groups whose names start with `shop.`. Browsers use the second server, and tests check effects at
the third.
"""

import json
import re
from urllib.parse import quote

from confluent_kafka import ElectionType, TopicPartition
from confluent_kafka.admin import AdminClient

from browser import expect
from logins import ALICE, PASSWORD, Site
from server import eventually

AUDIT = "__cordwood_audit"


def group_path(name):
    return f"groups/{quote(name, safe='')}"


class ConsoleSite(Site):
    def __init__(self, binary, directory):
        super().__init__(
            binary,
            directory,
            {
                "listen.admin.address": "127.0.0.1:0",
                "auth.required": "true",
                "kafka.sasl.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
            },
            count=3,
        )
        _, self.browsed, self.other = self.servers

    def enforce_rules(self):
        everything = ["--cluster", "--topic", "*", "--group", "*"]
        self.add_user("viewer")
        self.add_user("shop")
        self.run("acl", "allow", "alice", "all", *everything, "--topic", AUDIT)
        self.run("acl", "allow", "viewer", "describe", *everything)
        self.run("acl", "allow", "viewer", "describe-configs", *everything)
        self.run("acl", "allow", "shop", "read", "--topic", "shop.*", "--group", "shop.*")
        self.wait_until_stable("__cordwood_groups")
        self.wait_until_stable("orders")
        self.set_mode("enforce")

    def read(self, path, server=None):
        """The JSON of an API path, once the server returns it."""

        def attempt():
            status, body = self.get(server or self.other, f"/api/v1/{path}", ALICE)
            return status == 200 and body

        return json.loads(eventually(attempt, what=path))

    def wait_until_stable(self, topic):
        """Waits for all replicas and the preferred leaders, so that no leader moves in a test."""

        def is_stable(server):
            partitions = self.read(f"topics/{topic}", server)["partitions"]
            if any(len(each["in_sync_replicas"]) < 3 for each in partitions):
                return False
            misplaced = [
                TopicPartition(topic, each["number"])
                for each in partitions
                if each["leader"] != each["replicas"][0]
            ]
            if misplaced:
                admin = AdminClient(self.kafka_settings())
                # A failed election is repeated in the next round.
                admin.elect_leaders(ElectionType.PREFERRED, misplaced).exception()
            return not misplaced

        self.wait_for_all(is_stable)

    def create(self, topic, partitions=1, records=0):
        """Creates a topic with records in its first partition."""
        self.run("topic", "create", topic, "-p", str(partitions))
        self.wait_until_stable(topic)
        if records:
            self.run("produce", topic, "-p", "0", text="record\n" * records)

    def commit(self, group, topic, offset):
        self.run("group", "reset", group, "--topic", topic, "--to", str(offset), "--yes")

    def committed(self, group):
        return [each["committed_offset"] for each in self.read(group_path(group))["offsets"]]

    def records(self, topic):
        lines = self.run("consume", topic, "--from", "start", "-o", "jsonl", at=self.other)
        return [json.loads(line) for line in lines.split("\n") if line]

    def audit(self, **fields):
        """The audit records with these fields."""
        self.read(f"topics/{AUDIT}")
        records = (json.loads(record["value"]) for record in self.records(AUDIT))
        return [record for record in records if fields.items() <= record.items()]

    def expect_audit(self, principal="alice", outcome="allowed", **fields):
        eventually(
            lambda: self.audit(principal=principal, outcome=outcome, **fields),
            what=f"an audit record with {fields}",
        )

    def kafka_settings(self, user="alice", password=PASSWORD, mechanism="PLAIN"):
        return {
            "bootstrap.servers": self.other.kafka,
            "security.protocol": "SASL_PLAINTEXT",
            "sasl.mechanism": mechanism,
            "sasl.username": user,
            "sasl.password": password,
        }


class Console:
    """A browser page of one user."""

    def __init__(self, browser, site, user, **options):
        self.context = browser.new_context(
            **{"base_url": f"http://{site.browsed.admin}", "timezone_id": "UTC", **options},
            viewport={"width": 1280, "height": 800},
            http_credentials={"username": user, "password": PASSWORD},
        )
        self.context.set_default_timeout(60_000)
        self.page = self.context.new_page()
        self.dialog = self.page.get_by_role("dialog")
        self.errors, self.denied = [], []
        self.page.on("pageerror", lambda error: self.errors.append(error.stack))
        # The browser logs each failed request, and tests provoke those.
        self.page.on(
            "console",
            lambda line: (
                line.type == "error"
                and "Failed to load resource" not in line.text
                and self.errors.append(line.text)
            ),
        )
        self.page.on(
            "response", lambda found: found.status == 403 and self.denied.append(found.url)
        )

    def open(self, path):
        self.page.goto(f"./#/{path}")
        return self

    def click(self, name):
        self.page.get_by_role("button", name=name, exact=True).last.click()

    def fill(self, fields):
        """Fills the fields of the dialog, by their labels."""
        for label, value in fields.items():
            control = self.dialog.locator(f"label:has(> span:text-is('{label}')) > :nth-child(2)")
            if control.evaluate("node => node.localName") == "select":
                control.select_option(value)
            else:
                control.fill(value)

    def submit(self, fields=None, error=None):
        """Submits the dialog, and expects it to close or to show an error."""
        self.fill(fields or {})
        assert self.page.locator("img").count() == 0, "markup became an element"
        self.dialog.locator("[type=submit]").click()
        if error:
            expect(self.dialog.get_by_role("alert")).to_contain_text(error)
        else:
            expect(self.dialog).to_have_text([])

    def rows(self, table, text=None):
        return self.page.locator(f"table[aria-label='{table}'] tbody tr", has_text=text)

    def expect_row(self, table, text, *cells):
        """Expects the first cells of the row with a text; `...` matches any cell."""
        found = self.rows(table, text).locator(f"> :nth-child(-n+{len(cells)})")
        expect(found).to_have_text([re.compile(".*") if cell is ... else cell for cell in cells])

    def fact(self, label):
        return self.page.locator(f".facts dt:text-is('{label}') + dd")
