# SPDX-License-Identifier: Apache-2.0
"""The web console in a real browser, against a real server."""

import json
import re
import subprocess

import confluent_kafka
import pytest

from browser import chromium, expect, violations
from schemas import SCHEMAS, Registry
from server import Server, environment

ORDERS, TAIL, MARKUP, GROUP = "orders", "tail", "markup", "a/b <i>?&#"
PARTITIONS = "[aria-label=Partitions] tbody tr"

PAGES = {
    "": None, "topics": "Topics", f"topics/{ORDERS}": ORDERS, f"topics/{ORDERS}/messages": ORDERS,
    f"topics/{ORDERS}/settings": ORDERS, "groups": "Groups", "groups/a%2Fb%20%3Ci%3E%3F%26%23": GROUP,
    f"topics/{ORDERS}/segments": ORDERS, "clients": "Clients", "servers": "Servers", "mirrors": "Mirrors",
    "access": "Access",
    "schemas": "Schemas",
}

# Each would set `hit`, or ask the server for something, if it were more than text.
SCRIPTS = [
    "<script>hit = 1</script>", "<img src=x onerror='hit = 1'>", "</pre><svg onload=hit=1>",
    "\"'><iframe srcdoc='<script>parent.hit = 1</script>'>", "javascript:hit=1",
    "{\"a\": \"</script><script>hit = 1</script>\"}", "${hit = 1}{{hit = 1}}", "\u202e<b>hit</b>",
]


class Site:
    """A server with a console, and clients that write to it."""

    def __init__(self, server):
        self.server = server
        self.url = f"http://{server.admin}"
        self.kafka = server.kafka
        self.producer = confluent_kafka.Producer({
            "bootstrap.servers": server.kafka, "linger.ms": 5, "queue.buffering.max.messages": 50_000})

    def produce(self, topic, values, partition=0, key=None, headers=()):
        for value in values:
            self.producer.produce(topic, value, key, partition, headers=list(headers))
        assert self.producer.flush(60) == 0

    def read(self, topic, group, count):
        """Reads some records with a group, and commits them."""
        consumer = confluent_kafka.Consumer({
            "bootstrap.servers": self.kafka, "group.id": group, "auto.offset.reset": "earliest"})
        consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
        assert len(consumer.consume(count, 60)) == count
        consumer.commit(asynchronous=False)
        consumer.close()


@pytest.fixture(scope="module")
def site(binary, tmp_path_factory):
    settings = {"listen.admin.address": "127.0.0.1:0", **SCHEMAS}
    server = Server(binary, tmp_path_factory.mktemp("console"), settings).start()
    site = Site(server)
    yield site
    assert server.is_running(), f"a test brought the server down:\n{server.log()}"
    assert server.stop() == 0


@pytest.fixture(scope="module")
def browser(site):
    """A browser, and a site with some records."""
    site.produce(ORDERS, [json.dumps({"order": number, "big": 2**60 + 1}) for number in range(3000)], key="u42")
    site.produce(ORDERS, ["the needle", b"\x00\xff\x01"])
    site.read(ORDERS, GROUP, 10)
    with chromium() as browser:
        yield browser


@pytest.fixture
def page(browser, site):
    """A page, in whose log there is no error in the end."""
    context = browser.new_context(base_url=site.url, viewport={"width": 1280, "height": 800})
    context.set_default_timeout(60_000)
    page = context.new_page()
    page.errors = []
    page.on("pageerror", lambda error: page.errors.append(f"{error}\n{error.stack}"))
    page.on("console", lambda line: line.type in ("error", "warning") and page.errors.append(line.text))
    yield page
    context.close()
    assert page.errors == []


def number(text):
    """The first number in a text."""
    return int(re.search(r"[\d,]+", text)[0].replace(",", ""))


@pytest.mark.parametrize("path", PAGES)
def test_a_page_fits_and_is_accessible(page, path):
    page.goto(f"/#/{path}")
    expect(page.locator("h1")).to_have_text(PAGES[path] or re.compile("^Healthy"))
    expect(page.locator(".facts, :not(.bare) > .words:visible").first).not_to_be_empty()
    assert page.locator(".complaint").all_inner_texts() == []
    if path.endswith("messages"):
        page.locator("[role=option]").first.click()
    assert violations(page) == []
    page.emulate_media(color_scheme="dark")
    assert violations(page, "color-contrast") == []
    for width in (1280, 360):
        page.set_viewport_size({"width": width, "height": 800})
        beyond = page.evaluate("document.documentElement.scrollWidth - innerWidth")
        assert beyond <= 0, f"{beyond} px too wide for {width}"


def test_the_overview_shows_errors_and_lag_above_memory(page, site):
    page.goto("/")
    expect(page.get_by_text("No failed requests.")).to_be_visible()
    expect(page.get_by_text("No request waits for memory.")).to_be_visible()
    expect(page.locator(".memory .meter")).to_have_count(1)
    expect(page.locator(".memory b")).to_have_text(re.compile(r"^[1-9][\d.]* [kM]B of "))
    expect(page.locator(".memory")).to_contain_text("The fullest budget is ")
    lag, memory = (page.get_by_role("heading", name=name) for name in ("Consumer lag", "Memory"))
    assert lag.bounding_box()["y"] < memory.bounding_box()["y"]


def test_an_open_transaction_is_shown_until_it_ends(page, site):
    name = SCRIPTS[1] + "/" + "long" * 20
    producer = confluent_kafka.Producer({"bootstrap.servers": site.kafka, "transactional.id": name})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("invoices", b"open", partition=0)
    assert producer.flush(60) == 0
    consumer = confluent_kafka.Consumer({"bootstrap.servers": site.kafka, "group.id": GROUP})
    producer.send_offsets_to_transaction(
        [confluent_kafka.TopicPartition(ORDERS, 0, 11)], consumer.consumer_group_metadata(), 60)
    consumer.close()
    page.goto("/#/groups")
    cells = page.locator("[aria-label='Open transactions'] tbody tr > *")
    expect(cells).to_have_text([name, "open", "invoices 0", GROUP, re.compile(r"\d+ m?s")])
    assert page.evaluate("window.hit") is None and violations(page) == []
    page.set_viewport_size({"width": 360, "height": 800})
    assert page.evaluate("document.documentElement.scrollWidth - innerWidth") <= 0
    producer.abort_transaction(60)
    expect(page.get_by_text("No open transactions.")).to_be_visible()


def test_wrong_addresses_do_no_harm(page):
    for path in ("nowhere", "constructor", "%", "servers/1"):
        page.goto(f"/#/{path}")
        expect(page.locator("h1")).to_have_text("Page not found")
    page.goto(f"/#/topics/{ORDERS}/constructor")
    expect(page.locator(PARTITIONS)).to_have_count(1)
    page.goto("/#/groups/..")
    expect(page.locator(".complaint")).to_contain_text("group .. does not exist")
    page.goto("/#/topics/..%2F..%2Fmetrics")
    expect(page.locator(".complaint").first).to_be_visible()
    page.errors.clear()  # The browser logs the refusal.


def test_the_overview_says_how_things_are(page, site):
    page.goto("/")
    expect(page.locator("h1")).to_have_text(re.compile("^Healthy"))
    # Rates need two polls.
    for _ in range(3):
        site.produce(ORDERS, ["x"] * 100, partition=0)
        page.wait_for_timeout(700)
    expect(page.get_by_text(re.compile(r"^[\d.,k ]+ records/s in"))).to_be_visible()
    expect(page.get_by_role("heading", name="Servers and disks")).to_be_visible()
    expect(page.locator(".machines li")).to_have_count(1)


def test_rates_are_right_after_a_restart(page):
    page.goto("/livez")
    rates = page.evaluate("""async () => {
        const { live, take } = await import("/console/figures.js");
        const polls = [[10_000, 60_000, 1000], [12_000, 62_000, 1500], [14_000, 500, 70]];
        return polls.map(([time_ms, uptime_ms, count]) => {
            const topic = { topic: "orders", records_in: count, records_out: 0, bytes_in: 0, batches_in: 0, produce_seconds: 0 };
            const counts = { requests: count, failed_requests: 0, cpu_ms: 0, durations: [], groups: [], topics: [topic] };
            take({ servers: [{ server: 1, name: "one", time_ms, uptime_ms, ...counts }], missing_servers: [] }, time_ms);
            return live.recordsIn.latest;
        });
    }""")
    assert rates[1:] == [250, 140]


def test_nothing_is_asked_while_the_page_is_hidden(page):
    page.add_init_script("Object.defineProperty(document, 'hidden', { get: () => window.isHidden ?? false })")
    page.goto("/")
    expect(page.locator("h1")).to_have_text(re.compile("^Healthy"))
    hide = "hidden => { isHidden = hidden; document.dispatchEvent(new Event('visibilitychange')) }"
    page.evaluate(hide, True)
    page.wait_for_timeout(200)
    requests = []
    page.on("request", lambda request: requests.append(request.url))
    page.wait_for_timeout(2500)
    assert requests == []
    with page.expect_request("**/figures"):
        page.evaluate(hide, False)


def test_a_topic_is_created_changed_and_deleted(page):
    page.goto("/#/topics")
    page.get_by_role("button", name="Create a topic").click()
    dialog = page.get_by_role("dialog")
    expect(dialog.get_by_role("button", name="Create")).to_be_disabled()
    dialog.get_by_label("Name").fill("bad name")
    dialog.get_by_role("button", name="Create").click()
    expect(dialog.locator(".complaint")).to_contain_text("name")
    page.errors.clear()  # The browser logs the refusal.
    dialog.get_by_label("Name").fill("made.here")
    dialog.get_by_label("Partitions").fill("3")
    dialog.get_by_label("Retention").select_option("7 days")
    dialog.get_by_role("button", name="Create").click()
    expect(page.locator("h1")).to_have_text("made.here")
    expect(page.locator(PARTITIONS)).to_have_count(3)
    page.get_by_role("link", name="Segments").click()
    expect(page.locator(".partitions > li")).to_have_count(3)

    page.get_by_role("link", name="Settings").click()
    expect(page.get_by_role("row", name=re.compile("^retention.ms"))).to_contain_text("7 days")
    page.get_by_role("button", name="Change retention.ms").click()
    dialog.get_by_label("Value").fill("12 h")
    dialog.get_by_role("button", name="Save").click()
    expect(page.get_by_role("row", name=re.compile("^retention.ms"))).to_contain_text("12 h")
    page.get_by_role("button", name="Change retention.ms").click()
    dialog.get_by_label("Reset to the default").check()
    dialog.get_by_role("button", name="Save").click()
    expect(page.get_by_role("row", name=re.compile("^retention.ms"))).to_contain_text("unlimited")

    page.get_by_role("button", name="Change cleanup.policy").click()
    dialog.get_by_label("Value").fill("compact")
    dialog.get_by_role("button", name="Save").click()
    page.get_by_role("link", name="Partitions").click()
    expect(page.locator(".facts")).to_contain_text("compact")

    page.get_by_role("button", name="Delete").click()
    sure = dialog.get_by_role("button", name="Delete topic")
    dialog.get_by_role("textbox").fill("made.her")
    expect(sure).to_be_disabled()
    dialog.get_by_role("textbox").fill("made.here")
    sure.click()
    expect(page.locator("h1")).to_have_text("Topics")
    expect(page.get_by_role("link", name=ORDERS)).to_be_visible()
    expect(page.get_by_role("link", name="made.here")).to_have_count(0)


def test_records_are_found_by_offset_and_by_words(page):
    page.goto(f"/#/topics/{ORDERS}/messages?offset=1234")
    rows, value = page.locator("[role=option]"), page.locator("aside pre").first
    expect(rows.first).to_contain_text("1234")
    # Numbers keep all their digits.
    expect(value).to_contain_text(f'"big": {2**60 + 1}')
    page.get_by_role("button", name="Older").click()
    expect(page.get_by_text("Offsets 1,134 to 1,333")).to_be_visible()
    page.get_by_role("button", name="Newer").click()
    expect(page.get_by_text("Offsets 1,134 to 1,433")).to_be_visible()
    page.reload()
    expect(page.get_by_text("Offsets 1,234 to 1,333")).to_be_visible()

    page.get_by_label("Search records").fill('"order": 1300')
    expect(page.get_by_text("1 match in 100 loaded records.")).to_be_visible()
    page.get_by_label("Search records").fill("NEEDLE")
    expect(page.get_by_text("0 matches in 100 loaded records.")).to_be_visible()
    page.get_by_role("button", name="Search from here on").click()
    expect(rows).to_have_count(1)
    rows.first.click()
    expect(value).to_have_text("the needle")
    page.get_by_label("Search records").fill("")

    page.get_by_label("Start position").select_option("At offset")
    page.get_by_label("Offset", exact=True).fill("3001")
    page.get_by_label("Offset", exact=True).press("Enter")
    expect(value).to_contain_text("00 ff 01")
    page.get_by_label("Start position").select_option("Earliest")
    expect(page.get_by_text("Offsets 0 to 99")).to_be_visible()
    page.get_by_label("Start position").select_option("At time")
    page.get_by_label("Time", exact=True).fill("2020-01-01T00:00:00")
    expect(page.get_by_text("Offsets 0 to 99")).to_be_visible()


def test_a_live_tail_loses_nothing(page, site):
    site.produce(TAIL, ["old"])
    page.goto(f"/#/topics/{TAIL}/messages")
    page.get_by_role("button", name="Live").click()
    counter = page.locator("#received")
    expect(page.get_by_role("button", name="Stop")).to_be_visible()
    expect(counter).to_have_text("0 received")
    site.produce(TAIL, [f"{place} {'.' * 100}" for place in range(5000)])
    expect(counter).to_contain_text("5,000 received")
    page.get_by_role("button", name="Pause").click()
    site.produce(TAIL, [f"{place} {'.' * 100}" for place in range(5000, 10_000)])
    expect(counter).to_contain_text("10,000 received, 5,000 buffered")
    expect(page.locator("[role=option]").last).to_contain_text("4999 ..")
    page.get_by_role("button", name="Resume").click()
    # The list has room for 10,000.
    expect(counter).to_have_text("10,000 received, 1 no longer shown")
    expect(page.locator("[role=option]").last).to_contain_text("9999 ..")
    page.get_by_label("Search records").fill("7777 ..")
    expect(page.get_by_text("1 match in 10,000 loaded records.")).to_be_visible()
    page.get_by_role("button", name="Stop").click()
    expect(page.locator("[role=option]").last).to_contain_text("7777 ..")


def test_a_live_tail_goes_on_after_a_restart(browser, make_server):
    server = make_server({"listen.admin.address": "127.0.0.1:0"})
    server.settings |= {"listen.admin.address": server.admin, "listen.kafka.address": server.kafka}
    site = Site(server)
    site.produce(TAIL, ["old"])
    context = browser.new_context(base_url=site.url)
    page = context.new_page()
    page.goto(f"/#/topics/{TAIL}/messages?live=1")
    expect(page.get_by_role("button", name="Stop")).to_be_visible()
    server.stop()
    expect(page.locator(".complaint").first).to_contain_text("Not connected")
    server.start()
    site.produce(TAIL, ["x"] * 100)
    expect(page.locator("#received")).to_have_text("100 received")
    expect(page.locator(".complaint")).to_have_count(0)
    context.close()


def test_records_with_markup_stay_text(page, site):
    for text in SCRIPTS:
        site.produce(MARKUP, [text], key=text, headers=[("<img src=x onerror=hit=1>", text)])
    requests = []
    page.on("request", lambda request: requests.append(request.url))
    page.goto(f"/#/topics/{MARKUP}/messages")
    rows = page.locator("[role=option]")
    expect(rows).to_have_count(len(SCRIPTS))
    for place, text in enumerate(SCRIPTS):
        rows.nth(place).click()
        expect(rows.nth(place)).to_contain_text(text)
        for button in page.locator("aside").get_by_role("button", name="Text").all():
            button.click()
        assert page.locator("aside pre").first.text_content() == text
        assert page.locator("aside pre").nth(1).text_content() == text
        expect(page.locator("aside dt")).to_have_text("<img src=x onerror=hit=1>")
    assert page.evaluate("window.hit") is None
    assert page.locator("main :is(img, iframe, script)").count() == 0
    assert all("/api/v1/" in url or "/console/" in url or url.endswith(("/", "/login"))
               for url in requests), requests


def test_a_keyboard_is_enough(page):
    page.goto("/")
    expect(page.locator("h1")).to_have_text(re.compile("^Healthy"))
    page.keyboard.press("Tab")
    expect(page.get_by_text("Skip to the content")).to_be_focused()
    page.keyboard.press("Enter")
    expect(page.locator("main")).to_be_focused()
    seen = set()
    for _ in range(20):
        page.keyboard.press("Tab")
        focused = page.evaluate("""() => {
            const { outlineStyle } = getComputedStyle(document.activeElement);
            return [document.activeElement.outerHTML.slice(0, 80), outlineStyle, document.activeElement === document.body];
        }""")
        if focused[2]:
            break
        assert focused[1] != "none", f"no focus to be seen: {focused[0]}"
        seen.add(focused[0])
    assert len(seen) >= 3
    page.keyboard.press("/")
    expect(page.get_by_label("Search topics")).to_be_focused()
    page.keyboard.type("ord")
    expect(page.locator("tbody tr")).to_have_count(1)
    page.keyboard.press("Enter")
    expect(page.locator("h1")).to_have_text(ORDERS)
    page.keyboard.press("Tab")  # Produce a record
    page.keyboard.press("Tab")  # Add partitions
    page.keyboard.press("Tab")  # Delete
    page.keyboard.press("Tab")  # Partitions
    page.keyboard.press("Tab")
    expect(page.get_by_role("link", name="Records")).to_be_focused()
    page.keyboard.press("Enter")
    expect(page.locator("[role=option]").first).to_be_visible()
    page.get_by_role("listbox").focus()
    page.keyboard.press("End")
    page.keyboard.press("ArrowUp")
    expect(page.locator("aside")).to_be_visible()
    expect(page.locator("[aria-selected=true]")).to_have_count(1)
    page.keyboard.press("Escape")
    expect(page.locator("aside")).to_be_hidden()


def test_a_list_that_is_redrawn_does_not_cancel_a_navigation(page):
    page.goto("/#/topics?search=ord")
    expect(page.locator("tbody tr")).to_have_count(1)
    # In one task, so that the list is redrawn before the browser reports the new address.
    page.evaluate("""() => {
        document.querySelector("tbody a").click();
        document.querySelector("[type=search]").dispatchEvent(new Event("input"));
    }""")
    expect(page.locator("h1")).to_have_text(ORDERS)


def test_schemas_show_their_differences_and_decode_records(page, site, tmp_path):
    fields = [{"name": "id", "type": "long", "doc": SCRIPTS[1]}]
    for added in ([], [{"name": "note", "type": "string", "default": ""}]):
        (tmp_path / "s.avsc").write_text(json.dumps({"type": "record", "name": "R", "fields": fields + added}))
        site.server.command("schema", "add", "typed-value", tmp_path / "s.avsc")
    page.goto("/#/schemas")
    page.get_by_role("link", name="typed-value").click()
    expect(page.locator("ins").filter(has_text='"note"')).to_have_count(1)
    expect(page.get_by_label("Schema", exact=True)).to_contain_text(SCRIPTS[1])
    assert not violations(page)
    page.get_by_label("Version", exact=True).select_option("1")
    expect(page.get_by_label("Schema", exact=True)).not_to_contain_text("note")

    site.server.command("schema", "level", "odd", "--mode", "IMPORT")
    odd = {"schema": "]] not: json", "id": 900}
    Registry(site.server).ok("POST", "/subjects/odd/versions", odd)
    page.goto("/#/schemas/odd")
    expect(page.get_by_label("Schema", exact=True)).to_contain_text(odd["schema"])
    expect(page.get_by_text("stored only as text")).to_be_visible()

    big = b"\x82" + b"\x80" * 7 + b"\x20"
    site.produce("typed", [b"\0\0\0\0\2" + big + b"\4hi", b"\0\0\0\0\2\2"])
    page.goto("/#/topics/typed/messages")
    rows = page.locator("[role=option]")
    expect(rows.first).to_contain_text(f'{{"id":{2**60 + 1},"note":"hi"}}')
    rows.last.click()
    expect(page.locator("aside")).to_contain_text("Not decoded: the data ends too early")
    site.server.command("topic", "delete", "typed", "--yes")


def test_a_group_shows_how_far_it_is_behind(page):
    page.goto("/#/groups")
    page.get_by_role("link", name=GROUP).click()
    expect(page.locator("h1")).to_have_text(GROUP)
    row = page.locator("[aria-label=Offsets] tbody tr")
    expect(row).to_contain_text(ORDERS)
    assert number(row.locator("td").nth(3).inner_text()) >= 2992


def test_an_access_check_says_why_a_request_is_denied(page):
    page.goto("/#/access")
    page.get_by_label("Principal").fill("shop")
    page.get_by_label("Resource name").fill(ORDERS)
    page.get_by_role("button", name="Check").click()
    expect(page.locator(".answer")).to_contain_text("Denied. No rule matches.")


def test_refusals_leave_the_page_usable(page):
    refusal = {"error": {"code": "CW-4003", "message": "shop may not DESCRIBE the cluster", "hint": "Ask ops."}}
    page.route(re.compile("/(cluster|figures)$"), lambda route: route.fulfill(status=403, json=refusal))
    page.goto("/")
    expect(page.locator(".complaint").first).to_contain_text("shop may not DESCRIBE the cluster")
    page.get_by_role("link", name="Topics").click()
    expect(page.get_by_role("link", name=ORDERS)).to_be_visible()
    page.errors.clear()  # The browser logs the refusals.


def test_the_browser_asks_for_a_password_once(page):
    # A browser without a screen cannot ask; this is what the page gets after "Cancel".
    requests = []
    page.on("request", lambda request: requests.append(request.url))
    page.route("**/api/v1/*", lambda route: route.fulfill(status=401, json={"error": {"message": "log in"}}))
    page.goto("/")
    expect(page.get_by_role("button", name="Log in")).to_be_visible()
    assert page.locator(".complaint").all_inner_texts() == []
    requests.clear()
    page.wait_for_timeout(2500)
    assert requests == []
    page.errors.clear()  # The browser logs the refusals.


def test_people_log_in_and_learn_which_right_they_lack(browser, binary, make_server):
    server = make_server({"listen.admin.address": "127.0.0.1:0"})
    socket = f"unix:{server.data}/admin/socket"
    (server.directory / "password").write_text("open sesame")
    for command in (["user", "add", "shop", "--password-file", str(server.directory / "password")],
                    ["topic", "create", ORDERS], ["acl", "allow", "shop", "describe", "--topic", ORDERS],
                    ["acl", "allow", "ops", "all", "--cluster"], ["acl", "mode", "enforce"]):
        subprocess.run([binary, *command, "--server", socket], check=True, timeout=60, env=environment({}))
    context = browser.new_context(
        base_url=f"http://{server.admin}", http_credentials={"username": "shop", "password": "open sesame"})
    page = context.new_page()
    page.goto("/")
    expect(page.locator("#caller")).to_have_text("shop")
    expect(page.get_by_role("link", name=ORDERS)).to_be_visible()
    page.goto(f"/#/topics/{ORDERS}")
    expect(page.locator(PARTITIONS)).to_have_count(1)
    page.get_by_role("link", name="Records").click()
    expect(page.locator(".complaint")).to_contain_text(f"shop has no READ access to the topic {ORDERS}")
    context.close()

    context = browser.new_context(base_url=f"http://{server.admin}")
    page = context.new_page()
    # This is what the page gets when the password prompt is cancelled.
    page.route(re.compile(r"\?login$"), lambda route: route.fulfill(status=401, json={}))
    page.goto("/")
    expect(page.get_by_text("No topics.")).to_be_visible()
    expect(page.get_by_role("button", name="Log in")).to_be_visible()
    context.close()


def test_the_page_waits_for_a_server_that_is_away(page):
    page.goto("/")
    expect(page.locator("h1")).to_have_text(re.compile("^Healthy"))
    page.context.set_offline(True)
    expect(page.locator("#connection")).to_contain_text("not responding")
    page.context.set_offline(False)
    expect(page.locator("#connection")).to_be_hidden()
    page.errors.clear()  # The browser logs what failed.
