// SPDX-License-Identifier: Apache-2.0
// Made by scripts/generate-console.
// swift-format-ignore-file

/// A file of the console.
struct ConsoleFile: Sendable {
    let path: String
    let contentType: String
    let etag: String
    let content: String
}

enum ConsoleFiles {
    static let all: [ConsoleFile] = [
        ConsoleFile(
            path: "/console/access-list.js", contentType: "text/javascript; charset=utf-8",
            etag: #""bc7ddc5b951474d2""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// A section of the Access page: a table that follows an API path and refreshes after each change.

import { ask, follow } from "./api.js";
import { h, Part } from "./dom.js";
import { may } from "./session.js";

/** @typedef {(method: string, path: string, body?: object) => Promise<void>} Change */

export class AccessList extends Part {
  /**
   * @param {string} title
   * @param {string} operation The operation on the cluster that reading the list requires.
   */
  constructor(title, operation) {
    super(title);
    this.operation = operation;
    this.refresh = () => {};
    /** @type {Change} */
    this.change = async (method, path, body) => {
      await ask(path, { method, body });
      this.refresh();
    };
  }

  /**
   * @param {string} text
   * @param {() => void} onclick
   */
  addButton(text, onclick) {
    if (may(this.operation)) this.node.prepend(h("div.title", this.heading, h("button", { onclick }, text)));
  }

  /**
   * Starts polling, and returns the section's element.
   * @param {string} path
   * @param {AbortSignal} signal
   * @param {HTMLElement[]} content
   * @param {(response: any) => string} show Updates the content, and returns its summary.
   */
  start(path, signal, content, show) {
    if (may(this.operation)) {
      this.body.append(...content);
      this.refresh = follow(this, 15, signal, path, (/** @type {unknown} */ found) => this.say(show(found)));
    } else {
      this.say(`Requires the ${this.operation} permission on the cluster.`);
    }
    return this.node;
  }
}

"""#),
        ConsoleFile(
            path: "/console/access.js", contentType: "text/javascript; charset=utf-8",
            etag: #""809e02eee0dbc8be""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The Access page: the caller, access rules, users, quotas and recent denials.

import { AccessList } from "./access-list.js";
import { follow } from "./api.js";
import { DataTable } from "./data-table.js";
import { h, Part } from "./dom.js";
import { decode } from "./encoding.js";
import { ago, count, number } from "./format.js";
import { quotas } from "./quotas.js";
import { hex } from "./records.js";
import { accessCheck, rules } from "./rules.js";
import { may } from "./session.js";
import { users } from "./users.js";

const MODES = {
  off: "Access rules are off: all requests are allowed.",
  watch: "Access rules are in watch mode: all requests are allowed, and violations are logged.",
  enforce: "Access rules are enforced.",
};

function me(signal) {
  const content = new Part("Access", { class: "page intro" });
  content.heading.replaceWith(h("h1", "Access"));
  follow(content, 30, signal, "whoami", ({ principal, proof, mode }) => {
    const name = proof === "nothing" ? "Not authenticated." : `Authenticated as ${principal} by ${proof}.`;
    content.say(`${name} ${MODES[mode] ?? ""}`);
  });
  return content.node;
}

function denials(signal) {
  const key = ({ server, principal, host, reason }) => JSON.stringify([server, principal, host, reason]);
  const table = new DataTable("Denials", key, [
    ["Principal", ({ principal }) => principal],
    ["Reason", ({ reason }) => reason],
    ["Host", ({ host }) => host, "nowrap"],
    ["Count", (denial) => count(denial.count), "number"],
    ["Last seen", (denial) => ago(denial.last_time_ms), "number"],
  ]);
  return new AccessList("Denials", "DESCRIBE").start("clients", signal, [table.node], ({ refusals }) => {
    table.show(refusals.sort((one, other) => other.last_time_ms - one.last_time_ms));
    return `${number(refusals.reduce((sum, each) => sum + each.count, 0), "denial")} in the last hour.`;
  });
}

function refusedKeys(signal) {
  const table = new DataTable("Refused keys", (key) => key.fingerprint, [
    ["SHA-256 fingerprint", (key) => h("code", hex(decode(key.fingerprint)).replaceAll(" ", ""))],
    ["Note", ({ note }) => note],
  ]);
  return new AccessList("Refused keys", "DESCRIBE").start("refused-keys", signal, [table.node], ({ keys }) => {
    table.show(keys);
    return keys.length ? "Certificates with these keys cannot connect." : "No refused certificate keys.";
  });
}

export function access(view, { signal }) {
  const sections = may("DESCRIBE")
    ? [me, rules, accessCheck, users, quotas, denials, refusedKeys]
    : [me, rules, users, quotas];
  view.append(...sections.map((section) => section(signal)));
  return "Access";
}

"""#),
        ConsoleFile(
            path: "/console/add-partitions.js", contentType: "text/javascript; charset=utf-8",
            etag: #""1b9241eba5fde561""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The dialog that adds partitions to a topic.

import { ask } from "./api.js";
import { dialog, field, h, part, say } from "./dom.js";
import { integer, number } from "./format.js";

/**
 * @param {string} topic
 * @param {(total: number) => void} onAdded
 */
export function addPartitions(topic, onAdded) {
  const path = `topics/${part(topic)}`, present = h("p"), total = h("input", { inputmode: "numeric" });
  const warning = "Existing records stay where they are, so later records of a key may go to another partition. " +
    "Partitions cannot be removed.";
  // The request for the change reports the same error.
  ask(path).then(({ topic: found }) => say(present, `It has ${number(found.partition_count, "partition")}.`), () => {});
  dialog(
    `Add partitions to ${topic}`,
    [present, field("New total", total, warning)],
    "Add",
    async () => {
      const body = { partition_count: integer("The total", total.value) };
      onAdded((await ask(path, { method: "PATCH", body })).topic.partition_count);
    },
    // The API takes 0 for "unchanged".
    { ready: () => !/^[0\s]*$/.test(total.value) },
  );
}

"""#),
        ConsoleFile(
            path: "/console/api.js", contentType: "text/javascript; charset=utf-8",
            etag: #""1d932f906110d6a8""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Requests to the server that serves the console.

import { awaitsRenewal, credentials } from "./login.js";

const READ_WAIT_MS = 15_000, WRITE_WAIT_MS = 60_000;

/** A request that failed, for people. */
export class Refusal extends Error {
  constructor(status, { code = "", message = "", hint = "" } = {}) {
    super(message || `The server responded with status ${status}.`);
    this.status = status;
    Object.assign(this, { code, hint });
    /** Whether it is the same for all requests, so that the frame of the console shows it. */
    this.isShared = status === 0 || status === 401;
    this.title = {
      403: "Permission denied:",
      404: "Not found:",
    }[status];
  }
}

/** Hears how requests end: the detail of its events is a refusal that is the same for all, or null. */
export const connection = new EventTarget();
const tell = (refusal) => connection.dispatchEvent(new CustomEvent("change", { detail: refusal }));

/** The refusal for want of a password. The browser asks for one each time, so nothing more is requested then. */
let locked = null;

/** The fields that may replace the name in a path, by the path's first segment. */
const NAME_FIELDS = { groups: "group", subjects: "subject", users: "user" };

/** Browsers resolve dot segments, and nginx also escaped slashes, so such a name would lead to another path. */
const isUnsafe = (segment) => /%2F|^\.\.?$/.test(segment);

/** The relative URL of an API path, with an unsafe name moved into the query. */
function address(path) {
  const [route, query] = path.split("?"), [kind, name = "", ...rest] = route.split("/");
  if (!isUnsafe(name)) return `api/v1/${path}`;
  if (!NAME_FIELDS[kind]) throw new Refusal(400, { message: `"${decodeURIComponent(name)}" is not a valid name.` });
  return `api/v1/${[kind, "-", ...rest].join("/")}?${NAME_FIELDS[kind]}=${name}${query ? `&${query}` : ""}`;
}

/**
 * Sends a request, and returns the JSON of the response. Throws a `Refusal`.
 * @param {string} path
 * @param {{method?: string, body?: object, signal?: AbortSignal, isLogin?: boolean}} options With `isLogin`,
 *   the request waits for the browser's password prompt, which the user may cancel.
 */
export async function ask(path, { method = "GET", body, signal, isLogin = false } = {}) {
  if (locked) throw locked;
  const url = address(path);
  const headers = await credentials();
  if (awaitsRenewal()) {
    const refusal = new Refusal(0, { message: "The login cannot be renewed. Retrying…" });
    tell(refusal);
    throw refusal;
  }
  const timeout = isLogin ? undefined : AbortSignal.timeout(method === "GET" ? READ_WAIT_MS : WRITE_WAIT_MS);
  let response, text;
  try {
    response = await fetch(url, {
      method,
      signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
      headers: method === "GET" ? headers : { ...headers, "Content-Type": "application/json", "X-Cordwood": "1" },
      body: method === "GET" ? undefined : JSON.stringify(body ?? {}),
      cache: "no-store",
    });
    text = await response.text();
  } catch (error) {
    if (signal?.aborted) throw error;
    if (method !== "GET") {
      throw new Refusal(0, { message: "The server did not respond. The change may have been applied." });
    }
    const refusal = new Refusal(0, { message: "The server is not responding. Retrying…" });
    tell(refusal);
    throw refusal;
  }
  let answer;
  try {
    answer = JSON.parse(text || "{}");
  } catch {
    throw new Refusal(response.status, { message: "The response is not valid JSON." });
  }
  const refusal = response.ok ? null : new Refusal(response.status, answer.error);
  if (response.status === 401 && method === "GET" && !isLogin) locked = refusal;
  tell(locked);
  if (refusal) throw refusal;
  return answer;
}

/**
 * Does something now and again, until `signal`: `seconds` after it has ended, and never while the page is
 * hidden. Returns a function that does it at once, or right after a run that is in progress.
 */
export function every(seconds, signal, work) {
  let timer, busy = false, isOutdated = false;
  const run = async () => {
    clearTimeout(timer);
    isOutdated = busy;
    if (busy || document.hidden || signal.aborted) return;
    busy = true;
    try {
      await work();
    } finally {
      busy = false;
      if (!signal.aborted) timer = setTimeout(run, isOutdated ? 0 : seconds * 1000);
    }
  };
  document.addEventListener("visibilitychange", run, { signal });
  signal.addEventListener("abort", () => clearTimeout(timer));
  run();
  return run;
}

/** Repeats some work every few seconds, and shows its errors in a part of the page. */
export function poll(part, seconds, signal, work) {
  return every(seconds, signal, async () => {
    try {
      await work();
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof Refusal)) console.error(error);
      part.fail(error);
    }
  });
}

/** Asks for something every few seconds and shows it in a part of the page, with its errors. */
export function follow(part, seconds, signal, path, show) {
  return poll(part, seconds, signal, async () => {
    const answer = await ask(typeof path === "function" ? path() : path, { signal });
    if (!signal.aborted) show(answer);
  });
}

"""#),
        ConsoleFile(
            path: "/console/app.js", contentType: "text/javascript; charset=utf-8",
            etag: #""8a8a20d0c91a4597""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The frame of the console: finds the page for the address, and says if the server does not answer.

import { connection, every } from "./api.js";
import { begin } from "./figures.js";
import { h, mark, say } from "./dom.js";
import { overview } from "./overview.js";
import { topics } from "./topics.js";
import { topic } from "./topic.js";
import { groups } from "./groups.js";
import { group } from "./group.js";
import { schemas, subject } from "./schemas.js";
import { clients } from "./clients.js";
import { servers } from "./servers.js";
import { mirrors } from "./mirrors.js";
import { access } from "./access.js";
import { failure, hasToken, issuer, logIn, logOut } from "./login.js";
import { caller, identify, may, needsLogin } from "./session.js";

/** The pages by the first part of the address, without and with a name behind it. */
const PAGES = {
  "": [overview],
  topics: [topics, topic],
  groups: [groups, group],
  schemas: [schemas, subject],
  clients: [clients],
  servers: [servers],
  mirrors: [mirrors],
  access: [access],
};

/** Whether a page needs DESCRIBE on the cluster, and the caller lacks it. */
const isDenied = (name) => ["clients", "servers", "mirrors"].includes(name) && !may("DESCRIBE");

const view = document.getElementById("view");
let open = new AbortController();

/** Reads the address: `#/topics/orders/messages?offset=4` has a page, a name, a tab and a query. */
function route() {
  const [path, query = ""] = location.hash.replace(/^#\/?/, "").split("?");
  try {
    return { parts: path.split("/").map(decodeURIComponent), query: new URLSearchParams(query) };
  } catch {
    return { parts: ["?"], query: new URLSearchParams() };
  }
}

function nowhere(view) {
  view.append(h("h1", "Page not found"), h("p", h("a", { href: "#/" }, "Go to the overview")));
  return "Page not found";
}

function denied(view) {
  view.append(
    h("h1", "Permission required"),
    h("p.words", "This page requires the DESCRIBE permission on the cluster."),
  );
  return "Permission required";
}

function show(isFirst) {
  if (/^#[a-z]/.test(location.hash)) return;
  open.abort();
  open = new AbortController();
  const { parts: [name, ...rest], query } = route();
  const page = isDenied(name) ? denied : PAGES[name]?.[rest[0] ? 1 : 0] ?? nowhere;
  for (const link of document.querySelectorAll("header nav a")) {
    link.hidden = isDenied(link.hash.slice(2));
    mark(link, "aria-current", link.hash === `#/${name}` ? "page" : null);
  }
  view.replaceChildren();
  const title = page(view, { signal: open.signal, name: rest[0], tab: rest[1] ?? "", query });
  document.title = `${title} · Cordwood`;
  if (isFirst) return;
  scrollTo(0, 0);
  view.focus({ preventScroll: true });
}

/** "/" searches: in the page, or else for a topic. */
function searchKey(event) {
  const isTyping = event.target.matches?.("input, select, textarea") ||
    document.querySelector("dialog[open]");
  if (event.key !== "/" || event.ctrlKey || event.metaKey || event.altKey || isTyping) return;
  event.preventDefault();
  if (!view.querySelector("[type=search]")) {
    location.hash = "#/topics";
    const focus = () => setTimeout(() => view.querySelector("[type=search]")?.focus());
    return addEventListener("hashchange", focus, { once: true });
  }
  view.querySelector("[type=search]").focus();
}

const passwordButton = (kind) =>
  h("button", { class: kind, onclick: () => logOut(true) }, issuer ? "Use a password" : "Log in");

const issuerButton = (kind) =>
  h("button", { class: kind, onclick: () => logIn().then(showNotice) }, `Log in with ${issuer}`);

/** The permissions that the page was built for; undefined before the first page. */
let permissions;

/** Shows the caller's name, and builds the page whenever the permissions that shape it have changed. */
async function followCaller() {
  await identify();
  const name = document.getElementById("caller");
  const offersLogin = issuer ? caller?.proof === "nothing" : needsLogin();
  if (!offersLogin) say(name, caller && caller.proof !== "nothing" ? caller.principal : "");
  else if (!name.firstElementChild) name.replaceChildren((issuer ? issuerButton : passwordButton)("quiet"));
  document.getElementById("logout").hidden = !hasToken();
  showNotice();
  if (permissions === undefined) {
    addEventListener("hashchange", () => show(false));
    begin();
  }
  const previous = permissions;
  permissions = ["DESCRIBE", "DESCRIBE_CONFIGS"].map(may).join();
  if (permissions !== previous) show(true);
}

const notice = document.getElementById("connection");
let lastRefusal = null;

/** Shows a refusal that concerns all requests, and the ways to log in if that helps. */
function showNotice() {
  const asksForLogin = lastRefusal ? lastRefusal.status === 401 : Boolean(failure || issuer && needsLogin());
  notice.hidden = !lastRefusal && !asksForLogin;
  if (!asksForLogin) return say(notice, lastRefusal?.message ?? "");
  const reason = failure || hasToken() && lastRefusal?.message;
  const text = reason ? `Login failed: ${reason}. ` : "Authentication required. ";
  if (notice.firstChild?.textContent === text) return;
  notice.replaceChildren(text, ...(issuer ? [issuerButton(), " "] : []), passwordButton());
}

connection.addEventListener("change", ({ detail }) => {
  lastRefusal = detail;
  showNotice();
});
document.getElementById("logout").addEventListener("click", () => logOut(false));
document.querySelector(".skip").addEventListener("click", (event) => {
  event.preventDefault();
  view.focus();
});
addEventListener("keydown", searchKey);
every(10, new AbortController().signal, followCaller);

"""#),
        ConsoleFile(
            path: "/console/charts.js", contentType: "text/javascript; charset=utf-8",
            etag: #""6e580d9322affc07""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Pictures of figures over time.

import { firstPoll, polls, pollTime } from "./figures.js";
import { clock, span, zoneOffset } from "./format.js";
import { h, mark, say, svg } from "./dom.js";

const WIDTH = 600, HEIGHT = 150;
/** The lengths of time that charts show: the first one that is long enough. */
const WINDOWS_MS = [30_000, 60_000, 120_000, 300_000];
/** A longer pause between polls is a gap in the lines. */
const GAP_MS = 9_000;

/** The charts in the page. They all show the time that the pointer is at in one of them. */
const shown = new Set();
let pointed = null;

const point = (time) => {
  pointed = time;
  for (const chart of shown) chart.update();
};

function timeWindow() {
  const end = polls.count ? pollTime(polls.count - 1) : Date.now();
  const age = polls.count ? end - pollTime(firstPoll()) : 0;
  return { end, length: WINDOWS_MS.find((length) => length >= age) ?? WINDOWS_MS.at(-1) };
}

/** The next number that is easy to read. */
function round(value) {
  const size = 10 ** Math.floor(Math.log10(value));
  return [1, 1.5, 2, 3, 4, 5, 6, 8, 10].find((step) => step * size >= value * 0.9999) * size;
}

/** The points of a track, in runs without gaps. */
function runs(track, x, y) {
  const found = [];
  let last = -Infinity;
  for (let index = firstPoll(); index < polls.count; index += 1) {
    const value = track.at(index), time = pollTime(index);
    if (!Number.isFinite(value)) continue;
    if (time - last > GAP_MS) found.push([]);
    found.at(-1).push(`${x(time).toFixed(1)} ${y(value).toFixed(1)}`);
    last = time;
  }
  return found;
}

const line = (points) => points.map((run) => `M${run.join("L")}${run.length === 1 ? "h.1" : ""}`).join("");

const area = (points, base) => {
  const x = (point) => point.split(" ")[0];
  return points.map((run) => `M${x(run[0])} ${base}L${run.join("L")}L${x(run.at(-1))} ${base}Z`).join("");
};

/**
 * Lines over the last minutes. Each has a name, a tone (a class) and a track; `down` draws it below the axis.
 * Arrow keys read older values, like the pointer.
 */
export class TimeChart {
  #top = 0;

  constructor(label, lines, format) {
    Object.assign(this, { label, format });
    this.isMirrored = lines.some((each) => each.down);
    this.lines = lines.map((each) => ({
      ...each,
      area: svg("path", { class: `area ${each.tone}` }),
      path: svg("path", { class: `line ${each.tone}` }),
      value: h("b"),
    }));
    this.at = h("span.at");
    this.hair = svg("path.hair");
    this.scale = h("span.scale");
    this.plot = svg(
      "svg",
      { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": "true" },
      svg("path", { class: "axis", d: `M0 ${this.#y(0, 1)}H${WIDTH}` }),
      this.lines.flatMap((each) => [each.area, each.path]),
      this.hair,
    );
    const frame = h("div.plot", this.plot, this.scale);
    frame.addEventListener("pointermove", (event) => {
      const box = frame.getBoundingClientRect(), { end, length } = timeWindow();
      point(end - length * (1 - (event.clientX - box.left) / box.width));
    });
    frame.addEventListener("pointerleave", () => point(null));
    this.node = h(
      "figure",
      { class: "chart", tabindex: 0, role: "group", "aria-label": label },
      h(
        "figcaption",
        this.lines.map((each) => h("span", { class: `key ${each.tone}` }, `${each.name} `, each.value)),
        this.at,
      ),
      frame,
    );
    this.node.addEventListener("keydown", (event) => this.#step(event));
    this.node.addEventListener("blur", () => point(null));
    shown.add(this);
    // An earlier page may have gone away under the pointer.
    pointed = null;
    this.update();
  }

  #step(event) {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!step || polls.count === 0) return;
    event.preventDefault();
    const index = pointed === null ? polls.count : this.#poll(pointed);
    const next = Math.max(firstPoll(), index + step);
    point(next >= polls.count ? null : pollTime(next));
  }

  /** The poll next to a time. */
  #poll(time) {
    let best = polls.count - 1;
    for (let index = firstPoll(); index < polls.count; index += 1) {
      if (Math.abs(pollTime(index) - time) < Math.abs(pollTime(best) - time)) best = index;
    }
    return best;
  }

  #y(value, top) {
    const room = this.isMirrored ? HEIGHT / 2 : HEIGHT;
    return room - 1 - (value / top) * (room - 8);
  }

  /** The top of the scale. It falls only if the lines have become much lower. */
  #scaleTop() {
    let most = 0;
    for (const { track } of this.lines) {
      for (let index = firstPoll(); index < polls.count; index += 1) {
        most = Math.max(most, track.at(index) || 0);
      }
    }
    const top = most > 0 ? round(most) : 1;
    if (top > this.#top || top < this.#top / 2.1) this.#top = top;
    return this.#top;
  }

  update() {
    if (this.wasShown && !this.node.isConnected) return shown.delete(this);
    this.wasShown = this.node.isConnected;
    const { end, length } = timeWindow(), top = this.#scaleTop();
    const x = (time) => WIDTH * (1 - (end - time) / length);
    const index = pointed === null ? polls.count - 1 : this.#poll(pointed);
    for (const { track, down, area: filled, path, value } of this.lines) {
      const points = runs(track, x, (each) => this.#y(down ? -each : each, top));
      mark(path, "d", line(points));
      mark(filled, "d", area(points, this.#y(0, top)));
      say(value, this.format(pointed === null ? track.latest : track.at(index)));
    }
    mark(this.hair, "d", pointed === null ? "" : `M${x(pollTime(index)).toFixed(1)} 0V${HEIGHT}`);
    say(this.at, pointed === null ? `last ${span(length)}` : `${clock(pollTime(index))} ${zoneOffset(pollTime(index))}`);
    say(this.scale, this.format(top));
  }
}

/** A small line without a scale. */
export class Sparkline {
  constructor(tone) {
    this.path = svg("path", { class: `line ${tone}` });
    this.area = svg("path", { class: `area ${tone}` });
    this.node = svg(
      "svg",
      { class: "spark", viewBox: "0 0 100 24", preserveAspectRatio: "none", "aria-hidden": "true" },
      this.area,
      this.path,
    );
  }

  update(track) {
    const { end, length } = timeWindow();
    let most = 0;
    if (track) {
      for (let index = firstPoll(); index < polls.count; index += 1) {
        most = Math.max(most, track.at(index) || 0);
      }
    }
    mark(this.node, "data-idle", most === 0 && "");
    if (most === 0) {
      mark(this.path, "d", "M0 23H100");
      return mark(this.area, "d", "");
    }
    const points = runs(
      track,
      (time) => 100 * (1 - (end - time) / length),
      (value) => 23 - (value / most) * 21,
    );
    mark(this.path, "d", line(points));
    mark(this.area, "d", area(points, 23));
  }
}

/** A bar that is as full as a disk or a budget. */
export class Meter {
  constructor() {
    this.fill = h("i");
    this.node = h("span", { class: "meter", "aria-hidden": "true" }, this.fill);
  }

  /** Shows how full the disk of a server is, as far as that is known. */
  set({ disk, disk_free_bytes: free, disk_total_bytes: total }) {
    this.fillTo(total > 0 ? 1 - free / total : 0, disk === "ok" ? null : disk);
  }

  /** Fills a share of the bar; the state is null, "low" or "full". */
  fillTo(share, state) {
    this.fill.style.width = `${(100 * Math.min(1, share)).toFixed(1)}%`;
    mark(this.fill, "class", state);
  }
}

/** A bar divided by how much each part has, with a key. Parts: [name, value]. */
export class Division {
  #parts = new Map();

  constructor(format) {
    this.format = format;
    this.bar = h("div", { class: "division", "aria-hidden": "true" });
    this.key = h("ul.legend");
    this.node = h("div", this.bar, this.key);
  }

  set(parts) {
    for (const [name, value] of parts) {
      let made = this.#parts.get(name);
      if (!made) {
        const tone = `stage-${this.#parts.size}`;
        made = { piece: h("i", { class: tone }), value: h("b") };
        this.#parts.set(name, made);
        this.bar.append(made.piece);
        this.key.append(h("li", { class: tone }, name, " ", made.value));
      }
      made.piece.style.flexGrow = value || 0;
      say(made.value, this.format(value));
    }
  }
}

"""#),
        ConsoleFile(
            path: "/console/clients.js", contentType: "text/javascript; charset=utf-8",
            etag: #""86cf4eb9efdde7d0""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The Kafka and gRPC connections of all servers.

import { follow } from "./api.js";
import { DataTable } from "./data-table.js";
import { h, Part, searchField } from "./dom.js";
import { serverName, watch } from "./figures.js";
import { ago, bytes, commas, count, number } from "./format.js";

/**
 * @typedef {{server: number, protocol: string, address: string, principal: string, proof: string,
 *   tls_version: string, software: string, connect_time_ms: number, received_bytes: number,
 *   sent_bytes: number, client_id: string}} Connection
 * @typedef {{connections: Connection[], missing_servers: {server: number}[]}} ClientList
 */

/** @type {import("./data-table.js").Column<Connection>[]} */
const COLUMNS = [
  ["Principal", ({ principal }) => principal, "principal"],
  ["Address", ({ address }) => address, "nowrap"],
  ["Protocol", ({ protocol }) => (protocol === "grpc" ? "gRPC" : "Kafka"), "nowrap"],
  ["Software", ({ software }) => software || "–", "extra"],
  ["Security", ({ tls_version: tls, proof }) => commas(tls ? `TLS ${tls}` : "plaintext", proof), "nowrap"],
  ["Server", ({ server }) => serverName(server), "nowrap"],
  ["Connected", (connection) => ago(connection.connect_time_ms), "number"],
  ["Bytes in", (connection) => bytes(connection.received_bytes), "number"],
  ["Bytes out", (connection) => bytes(connection.sent_bytes), "number"],
  ["Client id", ({ client_id: id }) => id || "–", "extra"],
];

/** @param {Connection} connection */
const key = ({ server, protocol, address, connect_time_ms: time }) => [server, protocol, address, time].join();

/** @param {Connection} connection */
const searchText = (connection) =>
  COLUMNS.filter(([, , classes]) => classes !== "number").map(([, text]) => text(connection)).join(" ");

/**
 * @param {HTMLElement} view
 * @param {{signal: AbortSignal}} route
 */
export function clients(view, { signal }) {
  const content = new Part("Clients", { class: "page" }), search = searchField("Search clients");
  const table = new DataTable("Connections", key, COLUMNS);
  content.heading.replaceWith(h("h1", "Clients"));
  content.body.append(h("div.tools", search), table.node);
  view.append(content.node);
  /** @type {ClientList} */
  let list = { connections: [], missing_servers: [] };
  const show = () => {
    const wanted = search.value.trim().toLowerCase();
    const found = list.connections.filter((each) => !wanted || searchText(each).toLowerCase().includes(wanted));
    table.show(found);
    const missing = list.missing_servers.map(({ server }) => serverName(server)).join(", ");
    const total = `${wanted && `${count(found.length)} of `}${number(list.connections.length, "connection")}.`;
    content.say(missing ? `${total} The list is incomplete: no response from ${missing}.` : total);
  };
  search.addEventListener("input", show);
  follow(content, 5, signal, "clients", (/** @type {ClientList} */ response) => {
    list = response;
    show();
  });
  watch(signal, () => table.rows.refresh());
  return "Clients";
}

"""#),
        ConsoleFile(
            path: "/console/console.css", contentType: "text/css; charset=utf-8",
            etag: #""dafbbc67cd45523a""#,
            content: #"""
/* SPDX-License-Identifier: Apache-2.0 */

:root {
  color-scheme: light dark;
  --ground: #f4f6f2;
  --raised: #fcfdfb;
  --ink: #18201b;
  --soft: #536057;
  --line: #d8dfd7;
  --in: #14714e;
  --in-pale: #cfe5d9;
  --out: #3a5ea8;
  --out-pale: #d5def0;
  --most: #96590a;
  --most-pale: #f0e0c5;
  --bad: #b12d1d;
  --bad-pale: #f6dcd7;
  --sans: system-ui, -apple-system, "Segoe UI", "Liberation Sans", sans-serif;
  --mono: ui-monospace, "SF Mono", "Cascadia Mono", "DejaVu Sans Mono", monospace;
}

@media (prefers-color-scheme: dark) {
  :root {
      --ground: #101512;
      --raised: #171d19;
      --ink: #e4eae4;
      --soft: #9aa89e;
      --line: #2a332d;
      --in: #56c596;
      --in-pale: #1d4434;
      --out: #8db0f2;
      --out-pale: #243452;
      --most: #e0a850;
      --most-pale: #49371a;
      --bad: #f28b79;
      --bad-pale: #4e231d;
  }
}

* { box-sizing: border-box; }
@media (min-width: 641px) { html { scrollbar-gutter: stable; } }
body { margin: 0; background: var(--ground); color: var(--ink); font: 15px/1.5 var(--sans); font-variant-numeric: tabular-nums; }
h1, h2, h3, p, ul, ol, dl, dd, figure { margin: 0; padding: 0; }
ul, ol { list-style: none; }
h1 { font-size: 30px; line-height: 1.15; font-weight: 650; letter-spacing: -.022em; overflow-wrap: anywhere; }
h2 { font-size: 15px; font-weight: 650; }
h3 { font-size: 14px; font-weight: 650; }
b, strong { font-weight: 620; }
small { color: var(--soft); font-size: 13px; }
a { color: inherit; text-decoration: none; }
main a { text-decoration: underline; text-decoration-color: var(--line); text-underline-offset: 3px; }
main a:hover { text-decoration-color: currentcolor; }
code, pre { font-family: var(--mono); font-size: 13px; }
[hidden] { display: none !important; }
:focus-visible { outline: 2px solid var(--out); outline-offset: 2px; border-radius: 3px; }
main:focus { outline: none; }
.unseen { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); }
.skip { position: absolute; left: 12px; top: -60px; z-index: 9; padding: 8px 14px; background: var(--ink); color: var(--ground); border-radius: 4px; }
.skip:focus { top: 8px; }

/* The frame */

header { position: sticky; top: 0; z-index: 5; display: flex; align-items: center; gap: 28px; height: 54px; padding: 0 max(24px, calc(50% - 600px)); background: var(--ground); border-bottom: 1px solid var(--line); }
.brand { display: flex; align-items: center; gap: 9px; font-weight: 680; letter-spacing: -.01em; }
.brand svg { width: 22px; fill: none; stroke: var(--in); stroke-width: 2.4; }
header nav { display: flex; gap: 4px; align-self: stretch; }
header nav a { display: flex; align-items: center; padding: 0 11px; color: var(--soft); border-bottom: 2px solid transparent; margin-bottom: -1px; }
header nav a:hover { color: var(--ink); }
header nav a[aria-current] { color: var(--ink); font-weight: 620; border-color: var(--in); }
#caller { margin-left: auto; color: var(--soft); font-size: 14px; max-width: 30ch; overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
#connection { position: sticky; top: 54px; z-index: 4; padding: 9px max(24px, calc(50% - 600px)); background: var(--bad-pale); font-weight: 620; }
main { max-width: 1248px; margin: 0 auto; padding: 34px 24px 80px; }

/* Parts: a heading, a sentence, a picture */

.part { min-width: 0; padding: 16px 0 34px; border-top: 1px solid var(--line); }
.part.page, .part.health { border: 0; padding-top: 0; }
.words { color: var(--soft); max-width: 74ch; min-height: 1.5em; }
.part > .words { margin-bottom: 14px; }
.tab > h2 { position: absolute; width: 1px; height: 1px; overflow: hidden; clip-path: inset(50%); }
.page > .words { font-size: 16px; margin-top: 4px; }
.bare > .words { display: none; }
.part.intro { padding-bottom: 10px; }
.notice:not(:empty) { margin-bottom: 20px; padding: 10px 14px; border-left: 3px solid var(--in); background: var(--raised); }
.facts { display: flex; flex-wrap: wrap; gap: 12px 48px; margin-bottom: 26px; }
.facts dt { color: var(--soft); font-size: 13px; }
.facts dd { font-size: 18px; font-weight: 620; overflow-wrap: anywhere; }
.bad { color: var(--bad); }
.warning:not(li) { color: var(--most); overflow-wrap: anywhere; }
.stale .body { opacity: .5; }
.complaint { margin: 0 0 14px; padding: 10px 14px; border-left: 3px solid var(--most); background: var(--raised); max-width: 80ch; overflow-wrap: anywhere; }
.complaint small { display: block; }
.grid { display: grid; grid-template-columns: repeat(6, minmax(0, 1fr)); column-gap: 44px; }
.grid > .part { grid-column: span 3; }
.grid > .third { grid-column: span 2; }
.grid > .wide { grid-column: 1 / -1; }

/* The state of the cluster */

.health h1 { display: flex; align-items: center; gap: 14px; font-size: 34px; }
.health h1::before { content: ""; flex: none; width: 28px; height: 28px; border-radius: 50%; color: var(--line); background: radial-gradient(circle at 46% 54%, currentcolor 14%, transparent 17% 29%, currentcolor 32% 39%, transparent 42% 54%, currentcolor 57%); }
.health[data-state=good] h1::before { color: var(--in); }
.health[data-state=warning] h1::before { color: var(--most); }
.health[data-state=error] h1::before { color: var(--bad); }
.health > .words { font-size: 16px; margin-top: 6px; }
.problems li { max-width: 92ch; padding: 10px 16px; border-left: 3px solid var(--most); }
.problems li + li { margin-top: 10px; }
.problems .error { border-color: var(--bad); background: var(--raised); }
.problems strong { display: block; }
.problems strong::first-letter { text-transform: uppercase; }
.problems p { color: var(--soft); }
.problems code, .complaint code { color: var(--ink); }

/* Controls */

button, input, select, textarea { font: inherit; color: inherit; }
button { padding: 5px 14px; border: 1px solid var(--line); border-radius: 5px; background: var(--raised); cursor: pointer; white-space: nowrap; }
button:hover:enabled { border-color: var(--soft); }
button:disabled { color: var(--soft); cursor: default; opacity: .7; }
button.main { background: var(--in); border-color: var(--in); color: var(--ground); font-weight: 620; }
button.main:disabled { background: transparent; color: var(--soft); border-color: var(--line); }
button.quiet { padding: 1px 9px; font-size: 13px; background: none; }
button.danger { color: var(--bad); }
button.more { display: block; margin: 16px 0 0; }
input:not([type=checkbox]), select { min-width: 0; padding: 5px 10px; height: 34px; border: 1px solid var(--line); border-radius: 5px; background: var(--raised); }
::placeholder { color: var(--soft); opacity: 1; }
textarea { display: block; width: 100%; margin-top: 4px; padding: 6px 10px; border: 1px solid var(--line); border-radius: 5px; background: var(--raised); font: 13px/1.5 var(--mono); resize: vertical; }
:is(input, textarea):disabled { opacity: .45; }
input[type=checkbox] { accent-color: var(--in); width: 16px; height: 16px; margin: 0; }
label { display: block; }
label > span { display: block; font-size: 14px; font-weight: 620; }
label small { display: block; margin-top: 5px; }
.check { display: flex; align-items: center; gap: 7px; color: var(--soft); }
.tools { display: flex; flex-wrap: wrap; align-items: center; gap: 10px 14px; margin-bottom: 22px; }
.tools input[type=search] { flex: 1 1 220px; max-width: 420px; }
.tools .main { margin-left: auto; }
dialog { width: min(580px, calc(100vw - 32px)); padding: 24px 26px; color: inherit; background: var(--ground); border: 1px solid var(--line); border-radius: 8px; box-shadow: 0 18px 60px rgb(0 0 0 / .28); }
dialog::backdrop { background: rgb(8 14 10 / .42); }
dialog h2 { font-size: 21px; letter-spacing: -.015em; overflow-wrap: anywhere; }
dialog form > :not(:empty) { margin-top: 16px; overflow-wrap: anywhere; }
dialog form > :first-child { margin-top: 0; }
dialog label input:not([type=checkbox]), dialog label select { width: 100%; margin-top: 4px; }
dialog .data { max-height: 240px; }
.pair { display: grid; grid-template-columns: repeat(2, minmax(0, 1fr)); gap: 16px; align-items: end; }
.pair.top { align-items: start; }
.stack { display: grid; gap: 10px; }
.tag:not(:empty) { display: inline-block; padding: 0 7px; border-radius: 4px; background: var(--out-pale); color: var(--ink); font-size: 12px; line-height: 20px; }
a + .tag:not(:empty) { margin-left: 8px; }
.actions { display: flex; flex-wrap: wrap; gap: 10px; }

/* Tables and lists */

table { width: 100%; border-collapse: collapse; table-layout: fixed; }
th, td { padding: 7px 12px 7px 0; text-align: left; font-weight: 400; border-bottom: 1px solid var(--line); overflow-wrap: anywhere; }
thead th { color: var(--soft); font-size: 13px; }
thead button { padding: 0; border: 0; background: none; font-size: 13px; color: var(--soft); }
th[aria-sort] button { color: var(--ink); font-weight: 620; }
th[aria-sort]::after { content: " ↓"; }
th[aria-sort=ascending]::after { content: " ↑"; }
th:first-child { width: 28%; }
th.state { width: 170px; }
td.picture { padding-left: 24px; }
tbody th a { font-weight: 560; }
.number { text-align: right; width: 116px; }
td.number { white-space: nowrap; }
td small, th small { display: block; }
.restricted .traffic, .classic .consumer-only, table:not(.shares) .share-only { display: none; }
table.shares { table-layout: auto; }
table.shares td { white-space: nowrap; }
table.shares .picture { width: 12%; }
.data { position: relative; overflow: auto; }
/* A long table scrolls by itself, so that the sections below it stay within reach. */
.part:not(.page) > .body > .data { max-height: 620px; }
.data thead th { position: sticky; top: 0; background: var(--ground); }
.data table { table-layout: auto; }
.data :is(th, td):nth-child(n) { width: auto; }
.data thead th, .nowrap { white-space: nowrap; }
.data tbody :is(th, td):not(.number, .nowrap) { min-width: 84px; }
.data tbody th.principal:nth-child(n) { min-width: 116px; }
.number + .extra:not(.number), .data .number + :not(.number) { padding-left: 28px; }
.data small { max-width: 90ch; }
.buttons { padding-right: 0; text-align: right; white-space: nowrap; }
.buttons button + button { margin-left: 8px; }
.title { display: flex; flex-wrap: wrap; align-items: baseline; justify-content: space-between; gap: 16px; }
.tabs { display: flex; gap: 22px; margin: 12px 0 24px; border-bottom: 1px solid var(--line); }
main .tabs a { padding: 6px 0; color: var(--soft); text-decoration: none; border-bottom: 2px solid transparent; margin-bottom: -1px; }
main .tabs a:hover { color: var(--ink); }
main .tabs a[aria-current] { color: var(--ink); font-weight: 620; border-color: var(--in); }

/* Charts */

.line { fill: none; stroke: currentcolor; stroke-width: 1.6; vector-effect: non-scaling-stroke; stroke-linejoin: round; }
.area { stroke: none; }
.in { color: var(--in); }
.out { color: var(--out); }
.most { color: var(--most); }
.area.in { fill: var(--in-pale); }
.area.out { fill: var(--out-pale); }
.area.most { fill: var(--most-pale); }
.axis, .hair { fill: none; stroke: var(--line); vector-effect: non-scaling-stroke; }
.hair { stroke: var(--soft); }
figcaption { display: flex; flex-wrap: wrap; gap: 0 18px; font-size: 13px; margin-bottom: 4px; }
figcaption b { display: inline-block; min-width: 4.5em; }
.at { margin-left: auto; color: var(--soft); }
.plot { position: relative; }
.plot svg { display: block; width: 100%; height: 150px; }
.part.low .plot svg { height: 64px; }
.scale { position: absolute; top: 0; left: 0; padding-right: 6px; color: var(--soft); font-size: 12px; background: var(--ground); }
[data-idle] .line { color: var(--line); }
table:not(.restricted) .idle td { color: var(--soft); }
.spark { display: block; width: 100%; height: 22px; }
.meter { display: block; height: 8px; border-radius: 2px; background: var(--line); overflow: hidden; }
.meter i { display: block; height: 100%; background: var(--in); }
.meter .low { background: var(--most); }
.meter .full { background: var(--bad); }
.division { display: flex; gap: 2px; margin-top: 16px; }
.division i { flex: 1 1 0; height: 9px; min-width: 2px; }
.stage-0, .stage-0::before { background: var(--line); }
.stage-1, .stage-1::before { background: var(--in); }
.stage-2, .stage-2::before { background: var(--out); }
.stage-3, .stage-3::before { background: var(--most); }
.ranking li { display: grid; grid-template-columns: minmax(0, 1fr) 72px 96px; gap: 12px; align-items: center; padding: 4px 0; }
.ranking a { overflow: hidden; text-overflow: ellipsis; white-space: nowrap; }
.ranking b { text-align: right; white-space: nowrap; }
.memory { display: grid; gap: 8px; }
.memory .meter { height: 14px; }
.machines li { display: grid; grid-template-columns: minmax(0, 1.2fr) repeat(3, minmax(0, 2fr)); gap: 24px; align-items: center; padding: 7px 0; border-bottom: 1px solid var(--line); }
.machines .extra { color: var(--soft); }
.gauge { display: grid; grid-template-columns: minmax(50px, 1fr) minmax(112px, auto); gap: 10px; align-items: center; }
.machines .gauge { grid-template-columns: minmax(50px, 1fr) 164px; }
.gone { opacity: .55; }

/* Partitions and their segments */

.partitions li { display: grid; grid-template-columns: 110px minmax(0, 1fr) 190px; gap: 4px 20px; align-items: start; padding: 9px 0; }
.partitions h3 { line-height: 30px; }
.held { line-height: 30px; white-space: nowrap; text-align: right; color: var(--soft); font-size: 14px; }
.segments { display: flex; gap: 2px; height: 30px; }
.segments button { container-type: inline-size; flex: 1 1 0; min-width: 2px; padding: 0; border: 0; border-radius: 3px; font-size: 12px; background: var(--in-pale); color: var(--ink); overflow: hidden; }
.segments button:first-child { border-radius: 8px 3px 3px 8px; }
.segments span { display: none; }
@container (min-width: 50px) { .segments span { display: inline; } }
.segments .open { background: var(--in); color: var(--ground); }
.segments .later { background: var(--in-pale); }
.segments .soon { background: var(--most-pale); }
.segments .kept { background: var(--out-pale); }
.segments button:hover, .segments button:focus-visible { box-shadow: inset 0 0 0 2px var(--ink); }
.told { min-height: 20px; color: var(--soft); font-size: 13px; }
.legend { display: flex; flex-wrap: wrap; gap: 6px 20px; margin-top: 10px; font-size: 13px; color: var(--soft); }
.legend b { color: var(--ink); }
.legend li { background: none; }
.legend > ::before { content: ""; display: inline-block; width: 14px; height: 9px; margin-right: 7px; border-radius: 2px; }
.legend .later::before { background: var(--in-pale); }
.legend .open::before { background: var(--in); }
.legend .soon::before { background: var(--most-pale); }
.legend .kept::before { background: var(--out-pale); }
.segments .cleaned, .legend .cleaned::before { background: var(--soft); }

/* Records */

div.line { display: flex; flex-wrap: wrap; align-items: center; gap: 8px 12px; min-height: 34px; margin-bottom: 10px; }
div.line .words { margin-right: auto; }
.filter { display: flex; flex: 1 1 480px; flex-wrap: wrap; gap: 6px; }
.filter input { width: 150px; }
.tools .filter input[type=search] { flex-basis: 120px; }
.tools input[type=number] { width: 120px; }
.counter { font-weight: 620; }
main:has(.reading) { padding-bottom: 20px; }
.reading { display: grid; grid-template-columns: minmax(0, 1fr); }
.reading.open { grid-template-columns: minmax(0, 1fr) minmax(0, 440px); gap: 26px; }
.records { --row: 30px; position: relative; height: max(292px, calc(100vh - 354px)); overflow-y: auto; border-top: 1px solid var(--line); border-bottom: 1px solid var(--line); font: 13px/30px var(--mono); }
.space { position: relative; }
.headings { color: var(--soft); font-size: 13px; line-height: 28px; }
.records [role=option] { position: absolute; left: 0; right: 0; height: var(--row); }
.headings, .records [role=option] { display: grid; grid-template-columns: 182px 58px 72px 130px minmax(0, 1fr); gap: 14px; padding: 0 8px; cursor: default; white-space: nowrap; }
.headings > *, .records [role=option] > * { overflow: hidden; text-overflow: ellipsis; }
.records [role=option]:hover { background: var(--raised); }
.records [aria-selected=true] { background: var(--in-pale) !important; }
.records time, .records [data-kind=none] { color: var(--soft); }
.records [data-kind=hex] { color: var(--out); }
.records [aria-selected=true] > * { color: var(--ink); }
aside { position: relative; height: max(320px, calc(100vh - 322px)); overflow-y: auto; padding-right: 4px; }
aside .actions { margin-top: 10px; }
aside .actions button { max-width: 100%; overflow: hidden; text-overflow: ellipsis; }
aside section { margin-top: 18px; }
aside h3 small { margin-left: 10px; font-weight: 400; }
aside pre { margin: 6px 0 0; padding: 12px; max-height: 420px; overflow: auto; white-space: pre-wrap; overflow-wrap: anywhere; background: var(--raised); border: 1px solid var(--line); border-radius: 5px; }
aside dl { display: grid; grid-template-columns: auto minmax(0, 1fr); gap: 3px 16px; margin-top: 6px; font: 13px/1.5 var(--mono); overflow-wrap: anywhere; }
aside dt { color: var(--soft); }
.none { color: var(--soft); }
.views { display: flex; gap: 6px; margin-top: 6px; }
.views button { padding: 1px 9px; font-size: 13px; background: none; }
.views button[aria-pressed=true] { background: var(--in-pale); border-color: transparent; }
.views .quiet { margin-left: auto; }
pre.schema { margin: 0; padding: 12px 0; overflow: auto; background: var(--raised); border: 1px solid var(--line); border-radius: 5px; }
pre.schema > * { display: block; padding: 0 12px; white-space: pre-wrap; overflow-wrap: anywhere; text-decoration: none; }
pre.schema ins { background: var(--in-pale); }
pre.schema del { background: var(--bad-pale); }
pre .name { color: var(--out); }
pre .string { color: var(--in); }
pre .number { color: var(--most); }

/* Groups */

.progress { min-width: 110px; background: var(--line); display: flex; height: 10px; border-radius: 2px; overflow: hidden; }
.progress i:first-child { background: var(--in-pale); }
.progress i:last-child { background: var(--most); }
.members li { padding: 5px 0 5px 16px; position: relative; overflow-wrap: anywhere; }
.members li::before { content: ""; position: absolute; left: 0; top: 13px; width: 8px; height: 8px; border-radius: 50%; background: var(--in); }
.members [data-state=error]::before { background: var(--bad); border-radius: 1px; }
.members [data-state=warning]::before { background: var(--most); }
.members small { margin-left: 10px; }

/* Servers */

.servers { display: grid; grid-template-columns: repeat(auto-fit, minmax(270px, 1fr)); gap: 22px 40px; }
.servers li { max-width: 460px; border-top: 3px solid var(--in); padding-top: 10px; }
.servers [data-state=warning] { border-color: var(--most); }
.servers [data-state=error] { border-color: var(--bad); }
.servers h3 { font-size: 18px; overflow-wrap: anywhere; }
.servers .gauge { margin: 6px 0; font-size: 14px; }
.servers small { display: block; overflow-wrap: anywhere; }
section:has(.choice) > h2 { display: inline-block; margin-right: 7px; }
.choice { display: inline-flex; align-items: center; gap: 8px; color: var(--soft); }
.two { display: grid; grid-template-columns: minmax(0, 1fr) minmax(0, 1fr); gap: 40px; align-items: start; }
.replication { display: block; width: 100%; max-width: 620px; fill: var(--ink); font-size: 14px; text-anchor: middle; }
.replication .small { font-size: 11.5px; fill: var(--soft); }
.replication circle { fill: none; stroke: var(--in); stroke-width: 1.2; }
.replication .bark { fill: var(--raised); stroke-width: 3; }
.replication .away circle { stroke: var(--soft); stroke-dasharray: 3 4; }
.link path { fill: none; stroke: var(--in); stroke-width: 2; }
.link.behind path { stroke: var(--most); }
.link.away path { stroke: var(--bad); stroke-dasharray: 2 6; }
.link.behind .small, .link.away .small { fill: var(--ink); }
marker path { fill: var(--in); }
marker.behind path { fill: var(--most); }
marker.away path { fill: var(--bad); }
.link.moving:not(.away) path { stroke-dasharray: 9 5; animation: flow .7s linear infinite; }
@keyframes flow { to { stroke-dashoffset: -14; } }
@media (prefers-reduced-motion: reduce) { .link.moving path { animation: none !important; } }
.replicas li { display: grid; grid-template-columns: 120px minmax(0, 1fr); padding: 5px 0; border-bottom: 1px solid var(--line); }
.way { display: flex; flex-wrap: wrap; gap: 0 8px; }
.way span + span::before { content: "→ "; color: var(--soft); }
.way .away { color: var(--bad); }

/* Access */

.tester { display: flex; flex-wrap: wrap; align-items: end; gap: 10px; }
.tester label { flex: 1 1 150px; }
.tester :is(input, select) { width: 100%; }
.answer:not(:empty) { margin-top: 14px; overflow-wrap: anywhere; }

@media (max-width: 1100px) { .picture { display: none; } }

@media (max-width: 900px) {
  header { position: static; flex-wrap: wrap; gap: 0 12px; height: auto; padding-top: 10px; }
  header nav { order: 3; width: 100%; }
  header nav a { height: 42px; }
  #caller { flex: 1 1 0; max-width: none; text-align: right; }
  #connection { top: 0; }
  .traffic { display: none; }
  .number { width: 96px; }
  th.state { width: auto; }
  .grid > .part, .grid > .third { grid-column: 1 / -1; }
  .two { grid-template-columns: minmax(0, 1fr); gap: 16px; }
  .machines li { grid-template-columns: 1fr 1fr; gap: 4px 20px; }
  .reading.open { grid-template-columns: minmax(0, 1fr); }
  .reading.open .records { height: 260px; }
  aside { height: auto; }
  aside > .title { scroll-margin-bottom: 55vh; }
}

@media (max-width: 640px) {
  header { padding: 10px 16px 0; }
  header nav { display: grid; grid-template-columns: repeat(4, minmax(0, 1fr)); gap: 0; }
  header nav a { justify-content: center; padding: 0; }
  #connection { padding: 8px 16px; }
  main { padding: 22px 16px 60px; }
  h1 { font-size: 25px; }
  .health h1 { font-size: 27px; gap: 10px; }
  .tabs { gap: 16px; font-size: 14px; }
  .extra { display: none; }
  th:first-child { width: auto; }
  .number { width: 84px; }
  .tools { gap: 8px; margin-bottom: 14px; }
  .tools .main { margin-left: 0; }
  .tools > select { flex: 1 1 auto; }
  .tools input[type=number] { width: 80px; }
  .filter { order: 1; }
  .filter select { flex: 1 1 40%; }
  .title { gap: 8px; }
  .title .actions, div.line { gap: 6px; }
  .title > button, .title .actions button, div.line button { padding: 6px 8px; font-size: 13px; }
  div.line .words { width: 100%; }
  .facts { gap: 10px 26px; }
  .data table { font-size: 14px; }
  .data thead th { white-space: normal; overflow-wrap: normal; }
  .data code { font-size: 12px; }
  .tester label { flex-basis: 200px; }
  dialog { padding: 18px 16px; }
  .pair.top { grid-template-columns: minmax(0, 1fr); }
  .headings { font-size: 12px; }
  .machines li { grid-template-columns: 1fr; }
  .partitions li { grid-template-columns: 1fr auto; }
  .partitions li > div { grid-column: 1 / -1; grid-row: 2; }
  .records { --row: 50px; font-size: 12px; line-height: 24px; }
  .headings, .records [role=option] { grid-template-columns: 168px 56px minmax(0, 1fr); grid-template-rows: 24px 24px; gap: 0 8px; padding: 1px 4px; }
  .reading .value { grid-column: 2 / -1; }
}

"""#),
        ConsoleFile(
            path: "/console/content-field.js", contentType: "text/javascript; charset=utf-8",
            etag: #""c4ecc4c7486b2a19""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The key or the value of a record in a form: text, base64, or JSON for the schema of the topic's subject.

import { ask, Refusal } from "./api.js";
import { field, h, InputError, part, say, select } from "./dom.js";
import { decode, encode, utf8 } from "./encoding.js";
import { jsonText, printable } from "./records.js";

/** @typedef {import("./record-filter.js").LogRecord} LogRecord */

export class ContentField {
  /**
   * @param {string} topic
   * @param {"key" | "value"} side
   * @param {LogRecord} [original] The record that is sent again.
   */
  constructor(topic, side, original) {
    const label = side === "key" ? "Key" : "Value";
    this.side = side;
    this.subject = `${topic}-${side}`;
    this.original = original;
    this.input = side === "key" ? h("input", { placeholder: "null" }) : h("textarea", { rows: 6 });
    this.encoding = select({ onchange: () => this.warn() }, { text: "Text (UTF-8)", base64: "Base64" });
    this.message = h("input", { placeholder: "the first one" });
    this.warning = h("small.warning");
    this.node = h("label", h("span", label), this.input, this.warning);
    this.options = h("div.stack", field(`${label} encoding`, this.encoding));
    this.input.disabled = this.encoding.disabled = true;
  }

  /** Looks for the subject, whose schema is then the default, and fills in the original. */
  async open() {
    /** @type {{subject: import("./schemas.js").Subject}} */
    const { subject } = await ask(`subjects/${part(this.subject)}`);
    this.latest = subject.versions.filter(({ deleted }) => !deleted).at(-1);
    if (this.latest) {
      this.encoding.prepend(h("option", { value: "schema" }, `JSON for ${this.subject}`));
      this.encoding.value = "schema";
    }
    if (this.latest?.type === "PROTOBUF") this.options.append(field(`Message of the ${this.side}`, this.message));
    if (this.original?.[this.side] !== undefined) this.fill(this.original);
    this.initial = this.state;
    this.input.disabled = this.encoding.disabled = false;
    this.warn();
  }

  /** @param {LogRecord} record */
  fill(record) {
    const base64 = record[this.side] ?? "", json = record.decoded?.[this.side]?.json;
    const text = printable(decode(base64));
    if (this.latest && json !== undefined) {
      this.input.value = this.side === "key" ? json : jsonText(json);
    } else {
      this.encoding.value = text === undefined ? "base64" : "text";
      this.input.value = text ?? base64;
    }
  }

  get state() {
    return JSON.stringify([this.input.value, this.encoding.value, this.message.value]);
  }

  /** Whether the original's bytes are sent. A text field would change their line breaks. */
  get isOriginal() {
    return this.original?.[this.side] !== undefined && this.state === this.initial;
  }

  /** Whether the bytes get the id of a schema in front. */
  get isEncoded() {
    return !this.isOriginal && this.encoding.value === "schema";
  }

  warn() {
    const isRaw = this.latest && this.encoding.value !== "schema";
    say(this.warning, isRaw ? `Not encoded with ${this.subject}, so consumers that use the schema may fail.` : "");
  }

  /** @returns {Promise<string | undefined>} The bytes in base64; undefined for an empty key. */
  async content() {
    const text = this.input.value;
    if (this.isOriginal) return this.original?.[this.side];
    if (this.side === "key" && text === "") return undefined;
    if (this.encoding.value === "schema") return await this.encodeWithSchema(text);
    if (this.encoding.value === "text") return encode(utf8(text));
    try {
      return encode(decode(text));
    } catch {
      throw new InputError(`The ${this.side} must be valid base64.`);
    }
  }

  /**
   * A key that is no JSON for its schema is taken as a string, as `cordwood produce` takes it.
   * @param {string} text
   * @returns {Promise<string>}
   */
  async encodeWithSchema(text) {
    const request = async (/** @type {string} */ json) => {
      const body = { json, message: this.message.value.trim() || undefined };
      return (await ask(`subjects/${part(this.subject)}/encode`, { method: "POST", body })).data;
    };
    try {
      return await request(text);
    } catch (error) {
      const isMismatch = error instanceof Refusal && error.status === 400;
      if (this.side !== "key" || !isMismatch || /^\s*[{["]/.test(text)) throw error;
      return await request(JSON.stringify(text));
    }
  }
}

"""#),
        ConsoleFile(
            path: "/console/data-table.js", contentType: "text/javascript; charset=utf-8",
            etag: #""e80ef03e65fceb2b""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// A table that is defined by its columns, and updates only the cells that change.

import { h, part, Rows, table } from "./dom.js";

/**
 * @template Item
 * @typedef {[title: string, content: (item: Item) => unknown, classes?: string]} Column
 */

/**
 * A link to the page of a topic or group.
 * @param {"topics" | "groups"} page
 * @param {string} name
 */
export const link = (page, name) => h("a", { href: `#/${page}/${part(name)}` }, name || "(no name)");

/** @template Item */
export class DataTable {
  /**
   * @param {string} label
   * @param {(item: Item) => string} key Identifies a row, and names it in the labels of its buttons.
   * @param {Column<Item>[]} columns
   * @param {Record<string, (item: Item) => void>} actions The buttons of each row, by their text.
   */
  constructor(label, key, columns, actions = {}) {
    this.key = key;
    this.columns = columns;
    this.actions = Object.entries(actions);
    const heads = columns.map(([title, , classes]) => h("th", { class: classes }, title));
    if (this.actions.length) heads.push(h("th", h("span.unseen", "Actions")));
    const { node, body } = table(label, ...heads);
    this.rows = new Rows(body, { key, make: this.makeRow.bind(this), change: this.updateRow.bind(this) });
    // The focus lets a keyboard scroll a table that is wider than the screen.
    this.node = h("div.data", { hidden: true, tabindex: 0 }, node, this.rows.more);
  }

  /** @param {Item[]} items */
  show(items) {
    this.node.hidden = items.length === 0;
    this.rows.show(items);
  }

  /** @param {Item} item */
  makeRow(item) {
    const row = h("tr", this.columns.map(() => h("td")));
    const buttons = this.actions.map(([text, act]) =>
      h("button.quiet", { "aria-label": `${text} ${this.key(item)}`, onclick: () => act(row.item) }, text)
    );
    if (buttons.length) row.append(h("td.buttons", buttons));
    return row;
  }

  /**
   * @param {HTMLTableRowElement & {item: Item}} row
   * @param {Item} item
   */
  updateRow(row, item) {
    row.item = item;
    this.columns.forEach(([, content, classes], index) => {
      const cell = h(index ? "td" : "th", { class: classes, scope: !index && "row" }, content(item));
      if (!cell.isEqualNode(row.cells[index])) row.cells[index].replaceWith(cell);
    });
  }
}

/**
 * Fills a description list with labelled values, leaving out undefined ones.
 * @param {HTMLElement} list
 * @param {Record<string, string | undefined>} values
 */
export function showFacts(list, values) {
  const items = Object.entries(values).filter(([, value]) => value !== undefined)
    .map(([label, value]) => h("div", h("dt", label), h("dd", value)));
  if (items.map((item) => item.textContent).join("") !== list.textContent) list.replaceChildren(...items);
}

"""#),
        ConsoleFile(
            path: "/console/dead-letters.js", contentType: "text/javascript; charset=utf-8",
            etag: #""90ee61f06b341bad""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Recognizes dead letters, and sends their records back to their topics.

import { ask, Refusal } from "./api.js";
import { dialog, h, part, say } from "./dom.js";
import { decode, validText } from "./encoding.js";
import { count, number } from "./format.js";

/** @typedef {import("./record-filter.js").LogRecord} LogRecord */

/**
 * The place of a dead letter's record; undefined for other records. Any producer can write these headers.
 * @param {LogRecord} record
 */
export function sourceOf({ headers }) {
  const [topic, partition, offset] = ["topic", "partition", "offset"].map((field) =>
    validText(decode(headers.filter(({ name }) => name === `__dlq.errors.${field}`).at(-1)?.value ?? "")) ?? ""
  );
  const areNumbers = [partition, offset].every((digits) => /^(0|[1-9]\d{0,14})$/.test(digits));
  return areNumbers && /^(?!\.\.?$)[\w.-]{1,249}$/.test(topic) ? { topic, partition, offset } : undefined;
}

/**
 * Sends the record of a dead letter back. Returns the server's reason if that record cannot be sent.
 * @param {string} topic
 * @param {LogRecord} letter
 */
async function redrive(topic, { partition, offset }) {
  try {
    await ask(`topics/${part(topic)}/redrive?partition=${partition}&offset=${offset}`, { method: "POST" });
    return undefined;
  } catch (error) {
    if (!(error instanceof Refusal) || ![400, 404, 409].includes(error.status)) throw error;
    return `Partition ${partition}, offset ${offset}: ${error.message}`;
  }
}

/**
 * Asks, and sends dead letters back in order. After an error, the button continues with the rest.
 * @param {string} topic The dead-letter topic.
 * @param {LogRecord[]} letters
 * @param {(summary: string) => void} onProgress
 */
export function sendBack(topic, letters, onProgress) {
  const targets = [...new Set(letters.map((letter) => sourceOf(letter)?.topic))].join(", ");
  const progress = h("p", { role: "status" }), rest = [...letters];
  /** @type {string[]} */
  const reasons = [];
  let sent = 0;
  const summary = () =>
    `Sent back ${count(sent)} of ${number(letters.length, "dead letter")}.` +
    (reasons.length ? ` Skipped ${count(reasons.length)}. ${reasons[0]}.` : "");
  const explanation = [
    h("p", `This produces ${number(letters.length, "record")} to `, h("b", targets), ", where all groups read them."),
    h("p.words", `The dead letters stay in ${topic}. If they were sent back before, the records are sent twice.`),
  ];
  dialog(`Send back ${number(letters.length, "dead letter")}`, [...explanation, progress], "Send back", async () => {
    // Cancel closes the dialog, and so ends the loop.
    for (; rest.length > 0 && progress.isConnected; rest.shift()) {
      const reason = await redrive(topic, rest[0]);
      if (reason) reasons.push(reason);
      else sent += 1;
      say(progress, summary());
      onProgress(summary());
    }
  });
}

"""#),
        ConsoleFile(
            path: "/console/difference.js", contentType: "text/javascript; charset=utf-8",
            etag: #""77adf528ba747223""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The differences between two texts, line by line.

/** Above this size of the table, all lines between the common beginning and end count as replaced. */
const CELLS_MAX = 4_000_000;

/** @typedef {{sign: "+" | "-" | " ", line: string}} Change */

/**
 * The lines of both texts, by their longest common subsequence.
 * @param {string[]} before
 * @param {string[]} after
 * @returns {Change[]}
 */
export function difference(before, after) {
  let start = 0, end = 0;
  const shorter = Math.min(before.length, after.length);
  while (start < shorter && before[start] === after[start]) start += 1;
  while (end < shorter - start && before.at(-1 - end) === after.at(-1 - end)) end += 1;
  const old = before.slice(start, before.length - end), fresh = after.slice(start, after.length - end);
  const width = fresh.length + 1, fits = (old.length + 1) * width <= CELLS_MAX;
  // The length of the common subsequence of the lines from each pair of places on.
  const common = new Uint16Array(fits ? (old.length + 1) * width : 0);
  for (let row = fits ? old.length - 1 : -1; row >= 0; row -= 1) {
    for (let column = fresh.length - 1, at = row * width + column; column >= 0; column -= 1, at -= 1) {
      common[at] = old[row] === fresh[column] ? common[at + width + 1] + 1 : Math.max(common[at + width], common[at + 1]);
    }
  }
  /** @type {(line: string) => Change} */
  const kept = (line) => ({ sign: " ", line });
  const changes = after.slice(0, start).map(kept);
  for (let row = 0, column = 0; row < old.length || column < fresh.length;) {
    const at = row * width + column;
    if (fits && old[row] === fresh[column]) {
      changes.push(kept(old[row++]));
      column += 1;
    } else if (row < old.length && (!fits || column === fresh.length || common[at + width] >= common[at + 1])) {
      changes.push({ sign: "-", line: old[row++] });
    } else changes.push({ sign: "+", line: fresh[column++] });
  }
  return changes.concat(after.slice(after.length - end).map(kept));
}

"""#),
        ConsoleFile(
            path: "/console/dom.js", contentType: "text/javascript; charset=utf-8",
            etag: #""c1cac3b02471d77a""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Makes and changes elements. Strings always become text, never markup.

/** Attributes that elements have unless they are given others. */
const DEFAULTS = {
  button: { type: "button" },
  input: { autocomplete: "off", spellcheck: "false" },
  textarea: { spellcheck: "false" },
};

function make(node, classes, content) {
  const hasAttributes = Object.getPrototypeOf(content[0] ?? "") === Object.prototype;
  const [attributes, ...children] = hasAttributes ? content : [{}, ...content];
  if (classes.length) node.setAttribute("class", classes.join(" "));
  for (const [name, value] of Object.entries({ ...DEFAULTS[node.localName], ...attributes })) {
    if (value === undefined || value === null || value === false) continue;
    if (name.startsWith("on")) node.addEventListener(name.slice(2), value);
    else node.setAttribute(name, value === true ? "" : value);
  }
  node.append(
    ...children.flat(3).filter((child) => child !== null && child !== undefined && child !== false),
  );
  return node;
}

/**
 * Makes an HTML element: a name such as "p.words" with classes, perhaps attributes, then what is in it. Attributes
 * that begin with "on" are listeners.
 */
export function h(name, ...content) {
  const [tag, ...classes] = name.split(".");
  return make(document.createElement(tag), classes, content);
}

/** Makes a choice. Options: words by value. */
export const select = (attributes, options) =>
  h("select", attributes, Object.entries(options).map(([value, words]) => h("option", { value }, words)));

/** Makes a field for a search. */
export const searchField = (label, value) =>
  h("input", { type: "search", placeholder: "Search", "aria-label": label, value });

/** Makes a labelled control, with an optional hint. */
export const field = (label, input, hint) => h("label", h("span", label), input, hint && h("small", hint));

/** Makes the links to the tabs below a path. Titles are by the last part of the address; "" is the default. */
export function tabs(path, titles, tab) {
  const current = Object.hasOwn(titles, tab) ? tab : "";
  const links = Object.entries(titles).map(([key, title]) =>
    h("a", { href: `#/${path}${key && `/${key}`}`, "aria-current": key === current && "page" }, title)
  );
  return h("nav.tabs", { "aria-label": "Tabs" }, links);
}

/** Makes an SVG element in the same way. */
export function svg(name, ...content) {
  const [tag, ...classes] = name.split(".");
  return make(document.createElementNS("http://www.w3.org/2000/svg", tag), classes, content);
}

/** Sets the text of a node, and leaves an equal text alone. */
export function say(node, text) {
  if (node.textContent !== String(text)) node.textContent = text;
}

/** Sets an attribute, or removes it for `null`. */
export function mark(node, name, value) {
  if (value === null || value === false) node.removeAttribute(name);
  else if (node.getAttribute(name) !== String(value)) node.setAttribute(name, value);
}

/** Encodes a part of a path. */
export const part = encodeURIComponent;

/** The address of the page that is shown. The browser reports a new one only in a later task. */
let shown = location.hash;
addEventListener("hashchange", () => shown = location.hash);

/** Keeps the state of the page in its address, unless the user is already going to another page. */
export function keepInAddress(hash) {
  if (location.hash !== shown) return;
  history.replaceState(null, "", hash);
  shown = location.hash;
}

/**
 * Rows of a long list. Only the first ones are made; more follow when the end comes into view, or with the
 * button there. A row stays the same element as long as its key is listed.
 */
export class Rows {
  items = [];
  #made = new Map();

  /**
   * @param {HTMLElement} parent
   * @param {{key: Function, make: Function, change?: Function, step?: number}} options
   */
  constructor(parent, { key, make, change = () => {}, step = 60 }) {
    Object.assign(this, { parent, key, make, change, step, limit: step });
    this.more = h("button.more", { hidden: true, onclick: () => this.grow() });
    new IntersectionObserver((entries) => entries.some((entry) => entry.isIntersecting) && this.grow(), {
      rootMargin: "400px",
    }).observe(this.more);
  }

  grow() {
    if (this.limit >= this.items.length) return;
    this.limit += this.step * 2;
    this.show(this.items);
  }

  /** Shows these items, in this order. */
  show(items) {
    this.items = items;
    const visible = items.slice(0, this.limit);
    const keys = new Set(visible.map(this.key));
    for (const [key, row] of this.#made) {
      if (keys.has(key)) continue;
      row.remove();
      this.#made.delete(key);
    }
    let place = this.parent.firstElementChild;
    for (const item of visible) {
      const key = this.key(item);
      let row = this.#made.get(key);
      if (!row) this.#made.set(key, row = this.make(item));
      if (row === place) place = place.nextElementSibling;
      else this.parent.insertBefore(row, place);
      this.change(row, item);
    }
    this.more.hidden = items.length <= this.limit;
    say(this.more, `Show more (${items.length.toLocaleString("en")} in total)`);
  }

  /** Updates the rows that exist, in their places. */
  refresh() {
    for (const item of this.items.slice(0, this.limit)) this.change(this.#made.get(this.key(item)), item);
  }
}

/** A table with these heads of its columns; returns the table and its body. */
export function table(label, ...heads) {
  const body = h("tbody");
  heads.forEach((head) => mark(head, "scope", "col"));
  return { body, node: h("table", { "aria-label": label }, h("thead", h("tr", heads)), body) };
}

/** Invalid input in a form. */
export class InputError extends Error {
  title = "Invalid input:";
}

/** What a refused or failed request says, with what helps. */
export function complaint(error) {
  return h(
    "div",
    { class: "complaint", role: "alert" },
    h("strong", error.title ?? "Request failed:"),
    " ",
    error.message,
    error.hint && h("p", commands(error.hint)),
    error.code && h("small", error.code),
  );
}

/** Text in which a command at the end of a sentence stands out, and can be copied. */
export function commands(text) {
  const found = /^(.*?)[`]?(cordwood [a-z][^`]*?)[`]?\.?$/s.exec(text);
  if (!found || !/(^|[:`] ?)$/.test(found[1])) return [text];
  return [found[1], h("code", found[2]), " ", copyButton(() => found[2], "Copy the command")];
}

/** A button that copies text, and says so. */
export function copyButton(text, label = "Copy") {
  const button = h("button.quiet", { "aria-label": label }, "Copy");
  button.addEventListener("click", async () => {
    try {
      await navigator.clipboard.writeText(text());
      say(button, "Copied");
    } catch {
      say(button, "Copy failed");
    }
    setTimeout(() => say(button, "Copy"), 1500);
  });
  return button;
}

/** A part of a page: a heading, a sentence that says how things are, and the picture that shows it. */
export class Part {
  constructor(title, attributes = {}) {
    this.words = h("p.words");
    this.trouble = h("div", { hidden: true });
    this.body = h("div.body");
    this.heading = h("h2", title);
    this.node = h(
      "section",
      { ...attributes, class: `part ${attributes.class ?? ""}` },
      this.heading,
      this.words,
      this.trouble,
      this.body,
    );
  }

  say(text) {
    this.trouble.hidden = true;
    this.body.hidden = false;
    this.node.classList.remove("stale");
    say(this.words, text);
    this.known = true;
  }

  /** Says why there is nothing to see, or that it is old. */
  fail(error) {
    const text = error.isShared ? "" : error.message + error.hint;
    if (this.told !== text) this.trouble.replaceChildren(text && complaint(error));
    this.told = text;
    this.trouble.hidden = text === "";
    this.node.classList.toggle("stale", Boolean(this.known));
    this.body.hidden = !this.known;
    if (!this.known) say(this.words, "");
  }
}

/**
 * Asks for something in a dialog. `submit` gets the form and may throw a refusal, which is shown. The button
 * works once `ready` says so. Returns a function that asks `ready` again.
 * @type {(title: string, content: unknown, action: string, submit: Function,
 *   options?: {danger?: boolean, ready?: () => boolean}) => () => void}
 */
export function dialog(title, content, action, submit, { danger = false, ready = () => true } = {}) {
  const trouble = h("div");
  const button = h("button", { type: "submit", class: danger ? "danger" : "main" }, action);
  const form = h(
    "form",
    { novalidate: true },
    h("h2", { id: "dialog-title" }, title),
    content,
    trouble,
    h("p.actions", button, h("button", { onclick: () => box.close() }, "Cancel")),
  );
  const box = h("dialog", { "aria-labelledby": "dialog-title", onclose: () => box.remove() }, form);
  let isSubmitting = false;
  const check = () => {
    button.disabled = isSubmitting || !ready(form);
  };
  form.addEventListener("input", check);
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    if (button.disabled) return;
    button.disabled = isSubmitting = true;
    trouble.replaceChildren();
    try {
      await submit(form);
      box.close();
    } catch (error) {
      trouble.replaceChildren(complaint(error));
      isSubmitting = false;
      check();
    }
  });
  // Another page is another matter.
  addEventListener("hashchange", () => box.close(), { once: true });
  document.body.append(box);
  check();
  box.showModal();
  // Without fields, Cancel has the focus, so that a second Enter deletes nothing.
  (form.querySelector("input, select") ?? button.nextSibling).focus();
  return check;
}

/** Asks to confirm a destructive action. */
export function confirmAction(title, text, action, submit) {
  dialog(title, h("p", text), action, submit, { danger: true });
}

"""#),
        ConsoleFile(
            path: "/console/download.js", contentType: "text/javascript; charset=utf-8",
            etag: #""5bcaebe7565c70f2""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Saves records as JSON Lines, in the format of `cordwood consume -o jsonl`.

import { h } from "./dom.js";
import { decode, validText } from "./encoding.js";

/** The time that the browser gets to read the file. */
const RELEASE_MS = 60_000;

/**
 * A field with text, or with base64 under another name if the bytes are not UTF-8.
 * @param {string} name
 * @param {string | undefined} base64
 */
function content(name, base64) {
  const text = base64 === undefined ? null : validText(decode(base64));
  return text === undefined ? { [`${name}_base64`]: base64 } : { [name]: text };
}

/**
 * @param {string} topic
 * @param {import("./record-filter.js").LogRecord[]} records
 */
export function download(topic, records) {
  const lines = records.map(({ partition, offset, timestamp_ms = -1, key, value, headers }) =>
    JSON.stringify({
      topic,
      partition,
      offset,
      timestamp: timestamp_ms < 0 ? null : new Date(timestamp_ms),
      timestamp_ms,
      ...content("key", key),
      ...content("value", value),
      headers: headers.map((header) => ({ name: header.name, ...content("value", header.value) })),
    }) + "\n"
  );
  const href = URL.createObjectURL(new Blob(lines, { type: "application/jsonl" }));
  h("a", { href, download: `${topic}.jsonl` }).click();
  setTimeout(() => URL.revokeObjectURL(href), RELEASE_MS);
}

"""#),
        ConsoleFile(
            path: "/console/encoding.js", contentType: "text/javascript; charset=utf-8",
            etag: #""298edb1f6a8ee0b7""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Converts between bytes, UTF-8 and the base64 of the JSON API.

const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
export const lenient = new TextDecoder("utf-8", { ignoreBOM: true });

/** @param {string} base64 */
export const decode = (base64) => Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));

/** @param {Uint8Array | ArrayBuffer} bytes */
export const encode = (bytes) =>
  btoa(Array.from(new Uint8Array(bytes), (byte) => String.fromCharCode(byte)).join(""));

/** @param {string} text */
export const utf8 = (text) => new TextEncoder().encode(text);

/**
 * The text of valid UTF-8, or undefined.
 * @param {Uint8Array} bytes
 */
export function validText(bytes) {
  try {
    return strict.decode(bytes);
  } catch {
    return undefined;
  }
}

"""#),
        ConsoleFile(
            path: "/console/figures.js", contentType: "text/javascript; charset=utf-8",
            etag: #""158d05dcb6865062""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The servers' figures of the last minutes. The servers only count; rates are differences of two polls.

import { ask, every, Refusal } from "./api.js";
import { listGroups, totalLag } from "./group-lag.js";
import { may } from "./session.js";

const SECONDS = 2;
/** The number of polls that are remembered: five minutes. */
const KEPT = 150;
/** How much of the older figures counts in a figure over time, at each poll: about ten seconds' worth. */
const FADE = 0.8;

/** The polls: their times, the latest last. */
export const polls = { times: new Float64Array(KEPT), count: 0 };

/** The polls that are remembered, as indices from `first` to `polls.count`. */
export const firstPoll = () => Math.max(0, polls.count - KEPT);
export const pollTime = (index) => polls.times[index % KEPT];

/** The values of a figure at each poll. NaN where there was none. */
export class Track {
  #values = new Float32Array(KEPT).fill(NaN);
  #end = 0;
  latest = NaN;

  set(value) {
    // Polls in which the figure was absent leave a gap.
    for (let index = Math.max(this.#end, polls.count - KEPT); index < polls.count - 1; index += 1) {
      this.#values[index % KEPT] = NaN;
    }
    this.#values[(polls.count - 1) % KEPT] = value;
    this.#end = polls.count;
    this.latest = value;
  }

  at(index) {
    return index < this.#end && index >= this.#end - KEPT ? this.#values[index % KEPT] : NaN;
  }
}

/** How long something took in the last seconds. */
class Length {
  #count = 0;
  #sum = 0;
  #bounds = new Map();

  fade() {
    this.#count *= FADE;
    this.#sum *= FADE;
    for (const [bound, count] of this.#bounds) {
      if (count < 0.01) this.#bounds.delete(bound);
      else this.#bounds.set(bound, count * FADE);
    }
  }

  add(count, sum, counts = []) {
    this.#count += count;
    this.#sum += sum;
    for (const [bound, times] of counts) this.#bounds.set(bound, (this.#bounds.get(bound) ?? 0) + times);
  }

  /** The mean in milliseconds. NaN if it hardly ever happened. */
  get mean() {
    return this.#count > 0.3 ? (this.#sum / this.#count) * 1000 : NaN;
  }

  /** The time in milliseconds that this share of the requests did not exceed. */
  within(share) {
    const counts = [...this.#bounds].sort(([one], [other]) => one - other);
    const total = counts.reduce((sum, [, count]) => sum + count, 0);
    if (total < 0.3) return NaN;
    let rest = total * share;
    for (const [bound, count] of counts) {
      if (rest <= count) return bound * (0.7 + (0.3 * rest) / count) * 1000;
      rest -= count;
    }
    return counts.at(-1)[0] * 1000;
  }
}

/** The parts of a produce request, in order. */
export const STAGES = ["queue", "sync", "replicate", "answer"];

/** What is known. `error` is set if the last poll failed. */
export const live = {
  error: null,
  missing: [],
  recordsIn: new Track(),
  recordsOut: new Track(),
  failures: new Track(),
  requests: new Track(),
  half: new Track(),
  most: new Track(),
  lengths: new Map(),
  servers: new Map(),
  topics: new Map(),
  groups: new Map(),
};

export const serverName = (server) => live.servers.get(server)?.figures.name || `server ${server}`;

const changes = new EventTarget();
let previous = new Map();

/** Calls back now, if there are figures, and after each poll, until `signal`. */
export function watch(signal, show) {
  changes.addEventListener("change", show, { signal });
  if (polls.count > 0 || live.error) show();
}

const entry = (map, key, make) => {
  if (!map.has(key)) map.set(key, make());
  return map.get(key);
};

/** The differences of a server's counts to the previous poll, and the seconds between the two. */
function difference(now, before) {
  const restarted = now.uptime_ms < before.uptime_ms || now.requests < before.requests;
  const seconds = (restarted ? now.uptime_ms : now.time_ms - before.time_ms) / 1000;
  const old = restarted ? { topics: new Map(), durations: new Map() } : before;
  return { seconds, since: (name) => Math.max(0, now[name] - (old[name] ?? 0)), old, restarted };
}

function addServer(figures, sums) {
  const now = {
    ...figures,
    topics: new Map(figures.topics.map((topic) => [topic.topic, topic])),
    durations: new Map(
      figures.durations.map((
        length,
      ) => [length.name, {
        ...length,
        bounds: new Map(length.counts.map((each) => [each.up_to_seconds, each.count])),
      }]),
    ),
  };
  const server = entry(live.servers, now.server, () => ({ processor: new Track(), requests: new Track() }));
  server.figures = figures;
  const before = previous.get(now.server);
  if (!before) return now;
  const { seconds, since, old, restarted } = difference(now, before);
  if (!(seconds > 0)) return before;
  sums.known = true;
  sums.requests += since("requests") / seconds;
  sums.failures += since("failed_requests") / seconds;
  server.requests.set(since("requests") / seconds);
  server.processor.set(since("cpu_ms") / 10 / seconds);
  for (const [name, topic] of now.topics) {
    // The counts of a topic that another server has led until now began long ago.
    const past = old.topics.get(name) ?? (restarted ? {} : topic);
    const more = (count) => Math.max(0, topic[count] - (past[count] ?? 0));
    const sum = entry(sums.topics, name, () => ({ in: 0, out: 0, bytes: 0, batches: 0, seconds: 0 }));
    sum.in += more("records_in") / seconds;
    sum.out += more("records_out") / seconds;
    sum.bytes += more("bytes_in") / seconds;
    sum.batches += more("batches_in");
    sum.seconds += more("produce_seconds");
  }
  for (const [name, length] of now.durations) {
    const past = old.durations.get(name);
    entry(live.lengths, name, () => new Length()).add(
      Math.max(0, length.count - (past?.count ?? 0)),
      Math.max(0, length.sum_seconds - (past?.sum_seconds ?? 0)),
      [...length.bounds].map((
        [bound, count],
      ) => [bound, Math.max(0, count - (past?.bounds.get(bound) ?? 0))]),
    );
  }
  return now;
}

const newTopic = (name) => ({
  name,
  in: new Track(),
  out: new Track(),
  wait: new Track(),
  produce: new Length(),
});

function addTopics(sums) {
  for (const [name, topic] of live.topics) {
    topic.produce.fade();
    if (!sums.topics.has(name)) topic.in.latest = topic.out.latest = topic.bytes = 0;
  }
  let recordsIn = 0, recordsOut = 0;
  for (const [name, sum] of sums.topics) {
    const topic = entry(live.topics, name, () => newTopic(name));
    topic.in.set(sum.in);
    topic.out.set(sum.out);
    topic.bytes = sum.bytes;
    topic.produce.add(sum.batches, sum.seconds);
    topic.wait.set(topic.produce.mean);
    recordsIn += sum.in;
    recordsOut += sum.out;
  }
  live.recordsIn.set(recordsIn);
  live.recordsOut.set(recordsOut);
}

function addGroups(lags) {
  const groups = new Map();
  for (const lag of lags) {
    const group = entry(groups, lag.group, () => ({ ms: 0, records: 0 }));
    group.ms = Math.max(group.ms, lag.lag_ms);
    group.records += lag.lag_records;
  }
  for (const name of live.groups.keys()) if (!groups.has(name)) live.groups.delete(name);
  for (const [name, lag] of groups) {
    const group = entry(live.groups, name, () => ({ name, lag: new Track() }));
    group.lag.set(lag.ms);
    group.records = lag.records;
  }
}

/** Takes in the response of a poll. */
export function take({ servers, missing_servers: missing, lags }, now = Date.now()) {
  polls.times[polls.count % KEPT] = now;
  polls.count += 1;
  for (const length of live.lengths.values()) length.fade();
  const sums = { known: false, requests: 0, failures: 0, topics: new Map() };
  const next = new Map(previous);
  for (const server of servers) next.set(server.server, addServer(server, sums));
  previous = next;
  live.missing = missing;
  if (sums.known) {
    addTopics(sums);
    live.requests.set(sums.requests);
    live.failures.set(sums.failures);
    live.half.set(live.lengths.get("produce")?.within(0.5) ?? NaN);
    live.most.set(live.lengths.get("produce")?.within(0.99) ?? NaN);
  }
  addGroups(lags ?? servers.flatMap((server) => server.groups));
}

/** Describing groups costs more than reading figures, so it may take only this share of the time. */
const DESCRIBE_SHARE = 0.02;
let described = { lags: [], validUntil: 0 };

/** The figures for a caller without DESCRIBE on the cluster: only the lag of the caller's groups. */
async function restrictedFigures() {
  const start = performance.now();
  if (start >= described.validUntil) {
    const { descriptions } = await listGroups(true);
    described = {
      lags: descriptions.map(({ group, offsets }) => ({ group: group.name, ...totalLag(offsets) })),
      validUntil: start + Math.min(30_000, (performance.now() - start) / DESCRIBE_SHARE),
    };
  }
  return { servers: [], missing_servers: [], lags: described.lags };
}

/** Polls for as long as the page is open. */
export function begin() {
  every(SECONDS, new AbortController().signal, async () => {
    try {
      take(await (may("DESCRIBE") ? ask("figures") : restrictedFigures()));
      live.error = null;
    } catch (error) {
      if (!(error instanceof Refusal)) console.error(error);
      live.error = error;
    }
    changes.dispatchEvent(new Event("change"));
  });
}

"""#),
        ConsoleFile(
            path: "/console/format.js", contentType: "text/javascript; charset=utf-8",
            etag: #""6b4e24ee069e4d13""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Writes numbers, sizes and times for people, and reads what people write.

import { InputError } from "./dom.js";

const SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE, DAY = 24 * HOUR;
const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const precise = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

/** All digits: 12,430. */
export const count = (value) => (Number.isFinite(value) ? whole.format(value) : "–");

/** Three digits: 12.4 k. */
export function short(value) {
  if (!Number.isFinite(value)) return "–";
  for (const [unit, size] of [["G", 1e9], ["M", 1e6], ["k", 1e4]]) {
    if (Math.abs(value) >= size * 0.9995) {
      return `${precise.format(value / (unit === "k" ? 1e3 : size))} ${unit}`;
    }
  }
  return value >= 100 || value === 0
    ? whole.format(value)
    : value < 0.05
    ? "0"
    : precise.format(Number(value.toFixed(1)));
}

/** "1 server", "3 servers". */
export const number = (value, noun, nouns = `${noun}s`) => `${count(value)} ${value === 1 ? noun : nouns}`;

/** Those of some words that there are, with commas. */
export const commas = (...words) => words.filter(Boolean).join(", ");

/** A size: 1.21 GB. */
export function bytes(value) {
  if (!Number.isFinite(value)) return "–";
  const units = ["bytes", "kB", "MB", "GB", "TB", "PB"];
  let unit = 0;
  while (Math.abs(value) >= 999.5 && unit < units.length - 1) {
    value /= 1000;
    unit += 1;
  }
  return `${precise.format(value)} ${units[unit]}`;
}

/** A length of time: 4.2 ms, 12 s, 6 min 40 s, 5 days. */
export function span(ms) {
  if (!Number.isFinite(ms)) return "–";
  if (ms < SECOND) return `${precise.format(ms < 10 ? Number(ms.toFixed(2)) : Math.round(ms))} ms`;
  if (ms < MINUTE) {
    return `${
      precise.format(ms < 10 * SECOND ? Number((ms / SECOND).toFixed(1)) : Math.floor(ms / SECOND))
    } s`;
  }
  const pair = (big, small, names) => {
    const rest = Math.floor((ms % big) / small);
    return `${Math.floor(ms / big)} ${names[0]}${rest ? ` ${rest} ${names[1]}` : ""}`;
  };
  if (ms < HOUR) return pair(HOUR / 60, SECOND, ["min", "s"]);
  if (ms < 2 * DAY) return pair(HOUR, MINUTE, ["h", "min"]);
  return number(Math.floor(ms / DAY), "day");
}

/** A length of time in one unit: 6 min, 46 h, 5 days. */
export const rough = (ms) => span(ms).replace(/^(\S+ \S+) \d+ (s|min)$/, "$1");

const two = (value, width = 2) => String(value).padStart(width, "0");

/** A time by the clock of the browser: 2026-03-01 08:15:30.250. */
export function time(ms) {
  const date = new Date(ms);
  if (Number.isNaN(date.getTime())) return "–";
  const day = [date.getFullYear(), two(date.getMonth() + 1), two(date.getDate())].join("-");
  return `${day} ${clock(ms)}.${two(date.getMilliseconds(), 3)}`;
}

/** The name of the browser's time zone, in which all times are shown: Europe/Berlin. */
export const ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "local time";

/** The offset of that zone at a time: UTC+02:00. */
export function zoneOffset(ms) {
  const minutes = -Math.round(new Date(ms).getTimezoneOffset()), size = Math.abs(minutes);
  if (Number.isNaN(minutes)) return "";
  return size ? `UTC${minutes < 0 ? "-" : "+"}${two(Math.floor(size / 60))}:${two(size % 60)}` : "UTC";
}

/** A time with the offset of its zone. */
export const zonedTime = (ms) => `${time(ms)} ${zoneOffset(ms)}`;

/** The time of day: 08:15:30. */
export function clock(ms) {
  const date = new Date(ms);
  return Number.isNaN(date.getTime())
    ? "–"
    : [date.getHours(), date.getMinutes(), date.getSeconds()].map((value) => two(value)).join(":");
}

/** "3 min ago", or the time if it is in the future. */
export function ago(ms) {
  const age = Date.now() - ms;
  if (!Number.isFinite(age)) return "–";
  return age < -MINUTE ? zonedTime(ms) : age < SECOND ? "just now" : `${rough(age)} ago`;
}

/** A setting of a topic for people: "604800000" is 7 days. */
export function setting(name, value) {
  if (value === "-1") return "unlimited";
  if (value === "-2" && name.startsWith("local.")) return `as ${name.slice("local.".length)}`;
  if (!/^\d+$/.test(value)) return value;
  if (name.endsWith(".ms")) return span(Number(value));
  if (name.endsWith("bytes")) {
    for (const [unit, size] of [["TiB", 2 ** 40], ["GiB", 2 ** 30], ["MiB", 2 ** 20], ["KiB", 2 ** 10]]) {
      if (Number(value) >= size && Number(value) % size === 0) return `${Number(value) / size} ${unit}`;
    }
    return bytes(Number(value));
  }
  return value;
}

const UNITS = {
  ms: { ms: 1, s: SECOND, m: MINUTE, min: MINUTE, h: HOUR, d: DAY, day: DAY, days: DAY },
  bytes: {
    b: 1,
    kb: 1e3,
    mb: 1e6,
    gb: 1e9,
    tb: 1e12,
    kib: 2 ** 10,
    mib: 2 ** 20,
    gib: 2 ** 30,
    tib: 2 ** 40,
  },
};

/** The plain number that the server takes for what people write, such as "7 days" or "1 GiB". */
export function plain(name, text) {
  const units = name.endsWith(".ms") ? UNITS.ms : name.endsWith("bytes") ? UNITS.bytes : {};
  const found = /^([\d.]+)\s*([a-z]+)$/i.exec(text.trim());
  const size = found && units[found[2].toLowerCase()];
  if (size) return String(Math.round(Number(found[1]) * size));
  return /^(unlimited|no limit)$/i.test(text.trim()) ? "-1" : text.trim();
}

/**
 * Parses lines of the form name=value. Throws an `InputError` that names the noun.
 * @type {(noun: string, text: string) => [string, string][]}
 */
export const assignments = (noun, text) =>
  text.split("\n").filter((line) => line.trim()).map((line) => {
    const end = line.indexOf("=");
    if (end < 1) throw new InputError(`The ${noun} "${line}" must have the form name=value.`);
    return [line.slice(0, end), line.slice(end + 1)];
  });

/** Parses an integer. Throws an `InputError` whose message starts with the label. */
export function integer(label, text) {
  // The console's own tables group digits with commas.
  const value = Number(text.replaceAll(",", ""));
  if (/^[-+]?(\d+|\d{1,3}(,\d{3})+)$/.test(text.trim()) && Number.isSafeInteger(value)) return value;
  throw new InputError(`${label} must be an integer, not "${text}".`);
}

"""#),
        ConsoleFile(
            path: "/console/group-lag.js", contentType: "text/javascript; charset=utf-8",
            etag: #""7f6eba5976ed5f57""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Lists consumer groups and their lag. Unlike the servers' figures, this needs no permission on the cluster.

import { ask } from "./api.js";
import { part } from "./dom.js";

/**
 * @typedef {{topic: string, partition: number}} TopicPartition
 * @typedef {{name: string, state: string, type: string, member_count: number,
 *   coordinator?: {node_id: string}}} Group
 * @typedef {{in_flight: number, pending_dead_letters: number, rejected: number, exhausted: number,
 *   dead_letters: number}} ShareCounts
 * @typedef {{partition: TopicPartition, member_id: string, committed_offset?: number, share?: ShareCounts,
 *   log_start_offset?: number, high_watermark?: number, lag_records?: number, lag_ms?: number}} GroupOffset
 * @typedef {{id: string, instance_id?: string, client_id: string, client_host: string, type: string,
 *   epoch?: number, assignment: TopicPartition[], target_assignment: TopicPartition[]}} Member
 * @typedef {{group: Group, protocol: string, generation: number, assignment_epoch?: number,
 *   members: Member[], offsets: GroupOffset[]}} Description
 */

const PAGES_MAX = 50;

/**
 * All groups that the caller may see, with their descriptions if `describe` is set.
 * @param {boolean} describe
 * @param {AbortSignal} [signal]
 * @returns {Promise<{groups: Group[], descriptions: Description[]}>}
 */
export async function listGroups(describe, signal) {
  const groups = [], descriptions = [];
  for (let page = 0, token = ""; page < PAGES_MAX; page += 1) {
    const response = await ask(`groups?describe=${describe}&page_token=${part(token)}`, { signal });
    groups.push(...response.groups);
    descriptions.push(...response.descriptions);
    token = response.next_page_token;
    if (!token) break;
  }
  return { groups, descriptions };
}

/**
 * The sum of a count over the partitions of a share group.
 * @param {GroupOffset[] | undefined} offsets
 * @param {keyof ShareCounts} name
 */
export const shareTotal = (offsets, name) => offsets?.reduce((sum, { share }) => sum + (share?.[name] ?? 0), 0);

/**
 * The total lag in records, and the age of the oldest of them. Both are NaN if no partition has a lag.
 * @param {GroupOffset[]} offsets
 */
export function totalLag(offsets) {
  const start = offsets.some((offset) => offset.lag_records !== undefined) ? 0 : NaN;
  return {
    lag_records: offsets.reduce((sum, offset) => sum + (offset.lag_records ?? 0), start),
    lag_ms: offsets.reduce((oldest, offset) => Math.max(oldest, offset.lag_ms ?? 0), start),
  };
}

"""#),
        ConsoleFile(
            path: "/console/group-table.js", contentType: "text/javascript; charset=utf-8",
            etag: #""bfd10d55ad57a063""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// A table of consumer groups with their lag, in all topics or in one.

import { poll } from "./api.js";
import { DataTable, link } from "./data-table.js";
import { Part } from "./dom.js";
import { count, number, span } from "./format.js";
import { listGroups, totalLag } from "./group-lag.js";

/** @type {import("./data-table.js").Column<import("./group-lag.js").Group & ReturnType<totalLag>>[]} */
const COLUMNS = [
  ["Group", ({ name }) => link("groups", name)],
  ["State", ({ state }) => state, "nowrap extra"],
  ["Members", (group) => count(group.member_count), "number extra"],
  ["Lag (records)", (group) => count(group.lag_records), "number"],
  ["Lag (time)", (group) => span(group.lag_ms), "number"],
];

/**
 * @param {AbortSignal} signal
 * @param {string} [topic] Selects the groups with an offset or an assignment in this topic.
 */
export function groupTable(signal, topic) {
  const content = new Part("Consumer groups");
  const table = new DataTable("Consumer groups", ({ name }) => name, COLUMNS);
  content.body.append(table.node);
  poll(content, 10, signal, async () => {
    const { descriptions } = await listGroups(true, signal);
    const groups = descriptions.flatMap(({ group, offsets }) => {
      const selected = offsets.filter(({ partition }) => !topic || partition.topic === topic);
      return topic && selected.length === 0 ? [] : [{ ...group, ...totalLag(selected) }];
    });
    table.show(groups);
    content.say(groups.length ? `${number(groups.length, "group")}.` : "No consumer groups.");
  });
  return content.node;
}

"""#),
        ConsoleFile(
            path: "/console/group.js", contentType: "text/javascript; charset=utf-8",
            etag: #""34ee2d882b473b2c""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// One consumer group or share group: its epochs, members, assignments, offsets and settings.

import { ask, follow } from "./api.js";
import { TimeChart } from "./charts.js";
import { DataTable, link, showFacts } from "./data-table.js";
import { confirmAction, h, Part, part, say, tabs } from "./dom.js";
import { live, Track, watch } from "./figures.js";
import { commas, count, number, span } from "./format.js";
import { shareTotal, totalLag } from "./group-lag.js";
import { resetOffsets } from "./reset-offsets.js";
import { settings } from "./settings.js";

/**
 * @typedef {import("./group-lag.js").Description} Description
 * @typedef {import("./group-lag.js").GroupOffset} GroupOffset
 * @typedef {import("./group-lag.js").Member} Member
 * @typedef {import("./settings.js").Setting} Setting
 */

/**
 * Sorted partitions as a line for each topic, such as "orders: 0–3, 7".
 * @param {import("./group-lag.js").TopicPartition[]} partitions
 */
function assignment(partitions) {
  /** @type {Map<string, number[][]>} */
  const topics = new Map();
  for (const { topic, partition } of partitions) {
    const ranges = topics.get(topic) ?? [], last = ranges.at(-1);
    if (last?.at(-1) === partition - 1) last[1] = partition;
    else topics.set(topic, [...ranges, [partition]]);
  }
  if (topics.size === 0) return "none";
  return [...topics].map(([topic, ranges]) =>
    h("div", `${topic}: ${ranges.map((range) => range.join("–")).join(", ")}`)
  );
}

/** @param {Member} member */
const target = ({ assignment: current, target_assignment: wanted }) =>
  h("div", { class: JSON.stringify(current) !== JSON.stringify(wanted) && "warning" }, assignment(wanted));

/** @param {Member} member */
const memberName = ({ id, client_id: client, instance_id: instance }) => [
  commas(client, instance !== undefined && `instance ${instance}`),
  h("small", id),
];

/** @type {import("./data-table.js").Column<Member>[]} */
const MEMBER_COLUMNS = [
  ["Member", memberName],
  ["Host", (member) => member.client_host.replace(/^\//, ""), "extra"],
  ["Protocol", ({ type }) => type, "consumer-only extra"],
  ["Epoch", ({ epoch }) => count(epoch), "consumer-only number"],
  ["Current assignment", (member) => assignment(member.assignment)],
  ["Target assignment", target, "consumer-only"],
];

/**
 * A bar with the consumed and the unconsumed share of a partition.
 * @param {GroupOffset} offset
 */
function progress({ lag_records: lag, log_start_offset: start = 0, high_watermark: end = 0 }) {
  const consumed = h("i"), remaining = h("i");
  if (lag !== undefined) {
    const share = lag > 0 ? Math.min(1, Math.max(0.01, lag / (end - start))) : 0;
    consumed.style.flexGrow = 1 - share;
    remaining.style.flexGrow = share;
  }
  return h("span.progress", consumed, remaining);
}

/** @type {import("./data-table.js").Column<GroupOffset & {member?: Member}>[]} */
const OFFSET_COLUMNS = [
  ["Topic", ({ partition }) => link("topics", partition.topic)],
  ["Partition", ({ partition }) => partition.partition, "number"],
  ["Committed offset", (offset) => count(offset.committed_offset), "number"],
  ["End offset", (offset) => count(offset.high_watermark), "number extra"],
  ["Lag (records)", (offset) => count(offset.lag_records), "number"],
  ["Lag (time)", (offset) => span(offset.lag_ms), "number extra"],
  ["Progress", progress, "extra"],
  ["Member", ({ member }) => (member ? memberName(member) : "–"), "extra"],
];

/** @type {typeof OFFSET_COLUMNS} */
const SHARE_COLUMNS = [
  ...OFFSET_COLUMNS.slice(0, 2),
  ["Start offset", (offset) => count(offset.committed_offset), "number extra"],
  ...OFFSET_COLUMNS.slice(3, 6),
  ["In flight", ({ share }) => count(share?.in_flight), "number"],
  ["Rejected", ({ share }) => count(share?.rejected), "number extra"],
  ["Exhausted", ({ share }) => count(share?.exhausted), "number extra"],
  ["Dead letters", ({ share }) => count(share?.dead_letters), "number extra"],
];

/** @param {GroupOffset[]} offsets */
const shareFacts = (offsets) => ({
  "In flight": count(shareTotal(offsets, "in_flight")),
  "Dead letters": count(shareTotal(offsets, "dead_letters")),
  "Pending dead letters": count(shareTotal(offsets, "pending_dead_letters")),
});

/**
 * A section that links to the dead-letter topic of a share group.
 * @param {string} name
 * @param {AbortSignal} signal
 * @returns {HTMLElement}
 */
function deadLetterTopic(name, signal) {
  const content = new Part("Dead-letter topic"), anchor = h("a");
  content.body.append(anchor);
  follow(content, 15, signal, `groups/${part(name)}/settings`, (/** @type {{settings: Setting[]}} */ response) => {
    const topic = response.settings.find((each) => each.name === "errors.deadletterqueue.topic.name")?.value ?? "";
    content.say(`Rejected and exhausted records ${topic ? "get a dead letter in:" : "are only counted."}`);
    say(anchor, topic);
    Object.assign(anchor, { href: `#/topics/${part(topic)}/messages`, hidden: !topic });
  });
  return content.node;
}

/** @param {Description} description */
const facts = ({ group, protocol, generation, assignment_epoch: epoch }) => ({
  Type: group.type || "classic",
  State: group.state,
  [["consumer", "share"].includes(group.type) ? "Group epoch" : "Generation"]: count(generation),
  "Assignment epoch": epoch === undefined ? undefined : count(epoch),
  Assignor: protocol || undefined,
  Coordinator: group.coordinator?.node_id,
});

/**
 * @param {string} name
 * @param {AbortSignal} signal
 */
function lagChart(name, signal) {
  const line = { name: "age of the oldest unconsumed record", tone: "most", track: new Track() };
  const chart = new TimeChart(`Consumer lag of ${name}. Arrow keys show earlier values.`, [line], span);
  watch(signal, () => {
    chart.lines[0].track = live.groups.get(name)?.lag ?? line.track;
    chart.update();
  });
  return chart.node;
}

/**
 * Adds the first tab, and returns a function that refreshes it.
 * @param {HTMLElement} view
 * @param {string} name
 * @param {AbortSignal} signal
 * @param {Set<string>} topics Receives the topics of the group.
 */
function details(view, name, signal, topics) {
  const content = new Part("Details", { class: "page tab bare" }), summary = h("dl.facts");
  const members = new Part("Members"), offsets = new Part("Offsets"), lag = new Part("Consumer lag");
  const memberTable = new DataTable("Members", ({ id }) => id, MEMBER_COLUMNS);
  const offsetTable = new DataTable("Offsets", ({ partition }) => JSON.stringify(partition), OFFSET_COLUMNS);
  const shareTable = new DataTable("Start offsets", offsetTable.key, SHARE_COLUMNS);
  /** @type {HTMLElement | undefined} */
  let deadLetters;
  members.body.append(memberTable.node);
  offsets.body.append(offsetTable.node);
  lag.body.append(lagChart(name, signal));
  content.body.append(summary, lag.node, members.node, offsets.node);
  view.append(content.node);
  return follow(content, 3, signal, `groups/${part(name)}`, (/** @type {Description} */ description) => {
    content.say("");
    const isShare = description.group.type === "share";
    if (isShare && !deadLetters) {
      offsets.body.append(shareTable.node);
      offsets.node.after(deadLetters = deadLetterTopic(name, signal));
    }
    if (deadLetters) deadLetters.hidden = !isShare;
    showFacts(summary, { ...facts(description), ...(isShare && shareFacts(description.offsets)) });
    const byID = new Map(description.members.map((member) => [member.id, member]));
    memberTable.node.classList.toggle("classic", description.group.type !== "consumer");
    memberTable.show(description.members);
    members.say(byID.size ? `${number(byID.size, "member")}.` : "No active members.");
    const rows = description.offsets.map((offset) => ({ ...offset, member: byID.get(offset.member_id) }));
    offsetTable.show(isShare ? [] : rows);
    shareTable.show(isShare ? rows : []);
    offsets.say(rows.length ? `${number(rows.length, "partition")}.` : `No ${isShare ? "start" : "committed"} offsets.`);
    const { lag_records: records } = totalLag(rows);
    lag.say(records >= 0 ? `Total lag: ${number(records, "record")}.` : "Total lag: unknown.");
    for (const { partition } of rows) topics.add(partition.topic);
  });
}

/** @param {string} name */
function remove(name) {
  const warning = "This permanently deletes the group's committed offsets. The group must have no members.";
  confirmAction(`Delete group ${name}`, warning, "Delete group", async () => {
    await ask(`groups/${part(name)}`, { method: "DELETE" });
    location.hash = "#/groups";
  });
}

/**
 * @param {HTMLElement} view
 * @param {{signal: AbortSignal, name: string, tab: string}} route
 */
export function group(view, { signal, name, tab }) {
  const path = `groups/${part(name)}`, topics = new Set(), notice = h("p.notice", { role: "status" });
  let refresh = () => {};
  const reset = () =>
    resetOffsets(name, [...topics], (resets) => {
      say(notice, `Reset the offsets of ${number(resets.length, "partition")}.`);
      refresh();
    });
  const buttons = [
    h("button", { onclick: reset }, "Reset offsets"),
    h("button.danger", { onclick: () => remove(name) }, "Delete"),
  ];
  view.append(
    h("div.title", h("h1", name), h("div.actions", buttons)),
    tabs(path, { "": "Details", settings: "Settings" }, tab),
    notice,
  );
  if (tab === "settings") view.append(settings(`${path}/settings`, (response) => response.settings, signal));
  else refresh = details(view, name, signal, topics);
  return name;
}

"""#),
        ConsoleFile(
            path: "/console/groups.js", contentType: "text/javascript; charset=utf-8",
            etag: #""ffec69b96d27321f""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Consumer groups and share groups: which are behind, by how long, and since when.

import { poll } from "./api.js";
import { Sparkline } from "./charts.js";
import { link } from "./data-table.js";
import { live, watch } from "./figures.js";
import { count, number, span } from "./format.js";
import { h, Part, Rows, say, searchField, table } from "./dom.js";
import { listGroups, shareTotal } from "./group-lag.js";
import { transactions } from "./transactions.js";

export function groups(view, { signal }) {
  let known = [], shares = new Map();
  const search = searchField("Search groups");
  const list = table(
    "Groups",
    h("th", "Group"),
    h("th.extra", "Type"),
    h("th.extra.state", "State"),
    h("th.number.extra", "Members"),
    h("th.picture.extra", h("span.unseen", "Lag history")),
    h("th.number", "Lag (records)"),
    h("th.number", "Lag (time)"),
    h("th.number.extra.share-only", "In flight"),
    h("th.number.extra.share-only", "Dead letters"),
  );
  const seconds = (group) => Math.floor((live.groups.get(group.name)?.lag.latest || 0) / 1000);
  const rows = new Rows(list.body, {
    key: (group) => group.name,
    make: (group) => {
      const row = h("tr", h("th", { scope: "row" }, link("groups", group.name)));
      Object.assign(row, {
        type: h("td.extra"),
        state: h("td.extra"),
        members: h("td.number.extra"),
        inFlight: h("td.number.extra.share-only"),
        deadLetters: h("td.number.extra.share-only"),
        line: new Sparkline("most"),
        records: h("td.number"),
        behind: h("td.number"),
      });
      const history = h("td.picture.extra", row.line.node);
      row.append(row.type, row.state, row.members, history, row.records, row.behind, row.inFlight, row.deadLetters);
      return row;
    },
    change: (row, group) => {
      const behind = live.groups.get(group.name);
      row.line.update(behind?.lag);
      say(row.behind, span(behind?.lag.latest));
      say(row.records, count(behind?.records));
      say(row.type, group.type || "classic");
      say(row.state, group.state);
      say(row.members, count(group.member_count));
      say(row.inFlight, count(shareTotal(shares.get(group.name), "in_flight")));
      say(row.deadLetters, count(shareTotal(shares.get(group.name), "dead_letters")));
      row.classList.toggle("idle", !(behind?.lag.latest > 0));
    },
  });
  const content = new Part("Groups", { class: "page" });
  content.heading.replaceWith(h("h1", "Groups"));
  content.body.append(h("div.tools", search), list.node, rows.more);
  view.append(content.node, transactions(signal));
  const show = () => {
    const words = search.value.toLowerCase();
    const found = known.filter((group) => group.name.toLowerCase().includes(words));
    rows.show(found.sort((one, other) => seconds(other) - seconds(one) || (one.name < other.name ? -1 : 1)));
    list.node.hidden = found.length === 0;
    const behind = known.filter(seconds).length;
    const state = behind > 0 ? `, ${count(behind)} with a lag over 1 s` : "";
    const amount = `${number(known.length, "group")}${state}.`;
    content.say(known.length ? amount : "No consumer groups.");
  };
  search.addEventListener("input", show);
  poll(content, 10, signal, async () => {
    known = (await listGroups(false, signal)).groups;
    const hasShares = known.some(({ type }) => type === "share");
    list.node.classList.toggle("shares", hasShares);
    show();
    if (!hasShares) return;
    // Descriptions take longer, so the list does not wait for them.
    const described = (await listGroups(true, signal)).descriptions.filter(({ group }) => group.type === "share");
    shares = new Map(described.map(({ group, offsets }) => [group.name, offsets]));
    rows.refresh();
  });
  let hadFigures = live.groups.size > 0;
  watch(signal, () => {
    if (!hadFigures && live.groups.size > 0 && known.length) show();
    else rows.refresh();
    hadFigures = live.groups.size > 0;
  });
  return "Groups";
}

"""#),
        ConsoleFile(
            path: "/", contentType: "text/html; charset=utf-8",
            etag: #""97f14317dfabf514""#,
            content: #"""
<!doctype html>
<!-- SPDX-License-Identifier: Apache-2.0 -->
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Cordwood</title>
<link rel="icon" href="data:image/svg+xml,%3Csvg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 32 32' fill='none' stroke='%23238a63' stroke-width='2.6'%3E%3Ccircle cx='16' cy='16' r='14'/%3E%3Ccircle cx='15' cy='17' r='8.5'/%3E%3Ccircle cx='14' cy='18' r='3'/%3E%3C/svg%3E">
<link rel="stylesheet" href="console/console.css">
<link rel="modulepreload" href="console/dom.js">
<link rel="modulepreload" href="console/api.js">
<link rel="modulepreload" href="console/login.js">
<link rel="modulepreload" href="console/figures.js">
<link rel="modulepreload" href="console/charts.js">
<script type="module" src="console/app.js"></script>
</head>
<body>
<a class="skip" href="#view">Skip to the content</a>
<header>
<a class="brand" href="#/">
<svg viewBox="0 0 32 32" aria-hidden="true"><circle cx="16" cy="16" r="14"/><circle cx="15" cy="17" r="8.5"/><circle cx="14" cy="18" r="3"/></svg>
Cordwood</a>
<nav aria-label="Pages">
<a href="#/">Overview</a>
<a href="#/topics">Topics</a>
<a href="#/groups">Groups</a>
<a href="#/schemas">Schemas</a>
<a href="#/clients">Clients</a>
<a href="#/servers">Servers</a>
<a href="#/mirrors">Mirrors</a>
<a href="#/access">Access</a>
</nav>
<p id="caller"></p>
<button id="logout" class="quiet" hidden>Log out</button>
</header>
<p id="connection" role="status" hidden></p>
<main id="view" tabindex="-1"><noscript>The console requires JavaScript. On the command line, use: cordwood cluster status</noscript></main>
</body>
</html>

"""#),
        ConsoleFile(
            path: "/console/login.js", contentType: "text/javascript; charset=utf-8",
            etag: #""0a7e3ed2ab3b6287""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The login at an identity provider: authorization code with PKCE (RFC 7636). Tokens stay in this tab.

/** @typedef {{token: string, refreshToken: string | null, renewal: number, end: number}} Grant */

const WAIT_MS = 15_000, RETRY_MS = 3000;
/** A proxy may serve the console under a path, so all its addresses are relative. */
const REDIRECT_URI = location.origin + location.pathname;

/** @type {string | null | undefined} The name of the console's issuer; null without one, undefined if unknown. */
export let issuer;
/** The reason why the last login failed. */
export let failure = "";
/** @type {Promise<void> | null} */
let pending = null;

/** @param {string} name */
const load = (name) => issuer ? JSON.parse(sessionStorage.getItem(`cordwood.${name}`) ?? "null") : null;

/**
 * @param {string} name
 * @param {unknown} value
 */
const store = (name, value) => sessionStorage.setItem(`cordwood.${name}`, JSON.stringify(value));

/** @param {Uint8Array} bytes */
const base64url = (bytes) =>
  btoa(String.fromCharCode(...bytes)).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");

const random = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

/** A refusal after which another attempt cannot succeed. */
class FinalError extends Error {}

/** @param {unknown} error */
function fail(error) {
  failure = error instanceof Error ? error.message : String(error);
}

/**
 * Sends a request of the login.
 * @param {string} path
 * @param {object} [body]
 */
async function request(path, body) {
  const limit = new AbortController();
  setTimeout(() => limit.abort(), WAIT_MS);
  const response = await fetch(path, {
    method: body ? "POST" : "GET",
    headers: { "Content-Type": "application/json", "X-Cordwood": "1", "X-Cordwood-Login": "token" },
    body: JSON.stringify(body),
    signal: limit.signal,
  });
  const answer = await response.json();
  if (response.ok) return answer;
  throw new (response.status < 500 ? FinalError : Error)(answer.error.message);
}

/** @param {object} body A code or a refresh token. */
async function obtain(body) {
  const { token, refresh_token: refreshToken, lifetime_ms: lifetime } = await request("login/token", body);
  const now = Date.now(), left = Math.max(lifetime, RETRY_MS);
  store("grant", { token, refreshToken, renewal: now + left * 0.8, end: now + left });
}

/** Takes the issuer's response out of the address, and exchanges its code if this tab has asked for it. */
async function finishLogin() {
  const query = new URLSearchParams(location.search), attempt = load("attempt");
  if (!query.has("code") && !query.has("error")) return;
  store("attempt", null);
  const isOwn = attempt?.state === query.get("state");
  history.replaceState(null, "", `${REDIRECT_URI}${isOwn ? attempt.page : ""}`);
  try {
    if (!isOwn) throw new Error("the response does not belong to a login from this tab");
    if (query.has("error")) throw new Error(query.get("error_description") ?? query.get("error") ?? "");
    await obtain({ code: query.get("code"), verifier: attempt.verifier, redirect_uri: REDIRECT_URI });
  } catch (error) {
    fail(error);
  }
}

/** Finds the issuer, and renews a token that expires soon. */
async function prepare() {
  if (issuer === undefined) {
    // The request that follows reports a server that fails.
    ({ issuer } = await request("login").catch(() => ({})));
    if (issuer) await finishLogin();
  }
  /** @type {Grant | null} */
  const grant = load("grant");
  if (!grant?.refreshToken || Date.now() < grant.renewal) return;
  try {
    await obtain({ refresh_token: grant.refreshToken });
  } catch (error) {
    const refreshToken = error instanceof FinalError ? null : grant.refreshToken;
    store("grant", { ...grant, refreshToken, renewal: Date.now() + RETRY_MS });
  }
}

/** @returns {Promise<Record<string, string>>} The headers that authenticate a request. */
export async function credentials() {
  // One at a time: an issuer takes a code or a refresh token only once.
  pending ??= prepare().finally(() => {
    pending = null;
  });
  if (!(Date.now() < load("grant")?.end)) await pending;
  const grant = load("grant");
  if (grant) return { Authorization: `Bearer ${grant.token}` };
  return issuer && !load("password") ? { "X-Cordwood-Login": "token" } : {};
}

export const hasToken = () => Boolean(load("grant"));

/** Whether the token has expired, and a later request may still renew it. */
export const awaitsRenewal = () => Boolean(load("grant")?.refreshToken) && Date.now() >= load("grant").end;

/** Sends the browser to the issuer; sets `failure` if it cannot. */
export async function logIn() {
  try {
    const { url, ...client } = await request("login/start", {});
    if (!crypto.subtle) throw new Error("the console must be opened with https://");
    const attempt = { state: random(), verifier: random(), page: location.hash };
    const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(attempt.verifier));
    const target = new URL(url);
    const fields = {
      ...client,
      response_type: "code",
      redirect_uri: REDIRECT_URI,
      state: attempt.state,
      code_challenge: base64url(new Uint8Array(digest)),
      code_challenge_method: "S256",
    };
    for (const [name, value] of Object.entries(fields)) target.searchParams.set(name, value);
    store("attempt", attempt);
    store("grant", null);
    store("password", false);
    location.assign(target);
  } catch (error) {
    fail(error);
  }
}

/**
 * Forgets the tokens, and loads the console again.
 * @param {boolean} usesPassword Whether the browser is then to prompt for a password.
 */
export async function logOut(usesPassword) {
  await pending;
  if (issuer) {
    store("grant", null);
    store("password", usesPassword);
  }
  location.reload();
}

"""#),
        ConsoleFile(
            path: "/console/messages.js", contentType: "text/javascript; charset=utf-8",
            etag: #""4e4624f76152753c""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The records of a topic: read them, search them, watch new ones arrive.

import { ask, Refusal } from "./api.js";
import { count, number, ZONE } from "./format.js";
import { complaint, h, keepInAddress, mark, part, say, select } from "./dom.js";
import { sendBack, sourceOf } from "./dead-letters.js";
import { download } from "./download.js";
import { hasToken } from "./login.js";
import { produce } from "./produce.js";
import { Reader } from "./reader.js";
import { RecordFilter } from "./record-filter.js";
import { details, RecordList } from "./records.js";
import { readEvents } from "./tail.js";
import { TopicSearch } from "./topic-search.js";

const PAGE = 100;
/** The records that are kept, and their size as the server sent them. Older ones make room. */
const KEPT_MAX = 10_000, KEPT_CHARACTERS_MAX = 64e6;
/** With more partitions, only one is read at a time. */
const PARTITIONS_MAX = 32;
const RETRY_MS = 2000;

/** Records in order, as many as there is room for. */
class Kept {
  #characters = 0;

  constructor(records = []) {
    this.records = records;
    this.#characters = this.#size(records);
  }

  #size(records) {
    return records.flatMap(({ key, value, decoded }) => [key, value, decoded?.key?.json, decoded?.value?.json])
      .reduce((sum, text) => sum + (text?.length ?? 0), 100 * records.length);
  }

  add(records) {
    this.records.push(...records);
    this.#characters += this.#size(records);
  }

  /** Drops records at the front or at the end until there is room, and returns them. */
  trim(isFront = true) {
    let drop = Math.max(0, this.records.length - KEPT_MAX);
    const cut =
      () => (isFront ? this.records.slice(0, drop) : this.records.slice(this.records.length - drop));
    while (this.#characters - this.#size(cut()) > KEPT_CHARACTERS_MAX && drop < this.records.length - 1) {
      drop += Math.ceil((this.records.length - drop) / 10);
    }
    const gone = cut();
    this.#characters -= this.#size(gone);
    this.records.splice(isFront ? 0 : this.records.length - drop, drop);
    return gone;
  }
}

class Messages {
  kept = new Kept();
  held = new Kept();
  /** The search on the server, whose matches replace the loaded records in the list. */
  scan = null;
  found = new Kept();
  shown = [];
  received = 0;
  unseen = 0;
  isPaused = false;
  /** Whether records between the kept and the held ones were dropped. */
  hasGap = false;

  constructor(view, topic, signal, query, listener) {
    Object.assign(this, { topic, signal, query, listener });
    this.build(view);
    this.open();
    signal.addEventListener("abort", () => this.stop());
  }

  build(view) {
    const button = (words, act, kind) => h("button", { class: kind, onclick: act }, words);
    this.partition = h("select", { "aria-label": "Partition" });
    this.from = select({ "aria-label": "Start position" }, {
      latest: "Latest",
      first: "Earliest",
      offset: "At offset",
      time: "At time",
    });
    this.offset = h("input", { type: "number", min: 0, "aria-label": "Offset", hidden: true });
    this.time = h("input", { type: "datetime-local", step: 1, "aria-label": "Time", hidden: true });
    this.zone = h("small", { hidden: true }, ZONE);
    this.search = new RecordFilter(this.query, () => {
      this.filter();
      if (this.reader) this.remember();
    });
    this.download = button("Download JSONL", () => download(this.topic, this.shown));
    const sendListed = () => sendBack(this.topic, this.shown.filter(sourceOf), this.listener.onSentBack);
    this.sendBack = button("Send back all listed", sendListed);
    this.tail = button("Live", () => this.toggle(), "main");
    this.pause = button("Pause", () => this.setPaused(!this.isPaused));
    this.older = button("Older", () => this.read("older"));
    this.newer = button("Newer", () => this.read("newer"));
    this.searchButton = button("", () => (this.scan?.running ? this.scan.stop() : this.searchTopic()));
    this.search.node.addEventListener("keydown", ({ key, target }) => {
      if (key === "Enter" && target.matches("input") && this.maySearch && !this.scan?.running) this.searchTopic();
    });
    this.status = h("p", { class: "words", role: "status" });
    this.counter = h("p", { class: "counter", id: "received" });
    this.trouble = h("div");
    this.aside = h("aside", { "aria-label": "Record", hidden: true });
    this.list = new RecordList((record) => this.choose(record));
    this.from.addEventListener("change", () => this.changeFrom());
    for (const input of [this.partition, this.offset, this.time]) {
      input.addEventListener("change", () => this.load());
    }
    this.aside.addEventListener("keydown", (event) => event.key === "Escape" && this.choose(null));
    // On a narrow screen the record is below the list.
    this.list.node.addEventListener("click", () => this.aside.firstElementChild?.scrollIntoView({ block: "nearest" }));
    this.list.node.addEventListener("keydown", (event) => event.key === "Escape" && this.choose(null));
    view.append(
      h(
        "div.tools",
        this.partition,
        this.from,
        this.offset,
        this.time,
        this.zone,
        this.search.node,
        this.pause,
        this.tail,
      ),
      this.trouble,
      h(
        "div.line",
        this.status,
        this.counter,
        this.searchButton,
        this.older,
        this.newer,
        this.sendBack,
        this.download,
      ),
      h("div.reading", this.list.frame, this.aside),
    );
    this.show();
  }

  /** Learns the partitions, and begins where the address says. */
  async open() {
    await this.try(async () => {
      const { partitions } = await ask(`topics/${part(this.topic)}`, { signal: this.signal });
      this.partitions = partitions;
      this.show();
      const choice = partitions.map((each) => [each.number, `Partition ${each.number}`]);
      if (partitions.length > 1 && partitions.length <= PARTITIONS_MAX) {
        choice.unshift(["", "All partitions"]);
      }
      this.partition.append(...choice.map(([value, words]) => h("option", { value }, words)));
      const wanted = this.query.get("partition");
      if (choice.some(([value]) => String(value) === wanted)) this.partition.value = wanted;
      for (const name of ["offset", "time"]) {
        if (this.query.has(name)) [this.from.value, this[name].value] = [name, this.query.get(name)];
      }
      if (this.query.has("first")) this.from.value = "first";
      this.changeFrom(true);
      if (this.query.has("live")) await this.follow();
      else await this.load();
      if (this.query.has("exact") && this.reader) this.requireRecord(wanted, this.query.get("offset"));
    });
  }

  /** Keeps a later record from passing for a linked one that is gone. */
  requireRecord(partition, offset) {
    const { chosen } = this.list;
    if (String(chosen?.partition) === partition && String(chosen?.offset) === offset) return;
    this.list.select(null);
    const message = `partition ${partition} has no record at offset ${offset}.`;
    this.trouble.replaceChildren(complaint({ title: "Not found:", message }));
  }

  changeFrom(isOpening = false) {
    this.offset.hidden = this.from.value !== "offset";
    this.time.hidden = this.zone.hidden = this.from.value !== "time";
    if (isOpening) return;
    const input = this[this.from.value];
    if (input && !input.value) input.focus();
    else this.load();
  }

  /** Does something that may fail, and shows how. */
  async try(work) {
    this.trouble.replaceChildren();
    try {
      return await work();
    } catch (error) {
      if (this.signal.aborted || error.name === "AbortError") return undefined;
      if (!(error instanceof Refusal)) console.error(error);
      this.trouble.replaceChildren(complaint(error));
    }
  }

  newReader() {
    this.reading?.abort();
    this.reading = new AbortController();
    const chosen = this.partition.value;
    return new Reader(
      this.topic,
      this.partitions.filter((each) => chosen === "" || each.number === Number(chosen)),
      AbortSignal.any([this.signal, this.reading.signal]),
    );
  }

  /** The place to begin at, for the server. */
  place() {
    if (this.from.value === "offset") {
      if (this.partition.value === "") this.partition.value = this.partitions[0].number;
      return `offset=${Math.max(0, Math.floor(Number(this.offset.value)) || 0)}`;
    }
    if (this.from.value === "time") return `timestamp_ms=${new Date(this.time.value).getTime() || 0}`;
    return this.from.value === "first" ? "" : `last=${this.perPartition}`;
  }

  get perPartition() {
    return Math.max(10, Math.ceil(PAGE / (this.partition.value === "" ? this.partitions.length : 1)));
  }

  async load() {
    if (!this.partitions) return;
    this.stop();
    const place = this.place(), reader = this.newReader();
    await this.try(async () => {
      const records = await reader.begin(place, this.perPartition);
      this.reader = reader;
      this.replace(records);
      this.remember();
      if (this.from.value === "offset" && records.length) this.list.select(records[0]);
    });
  }

  replace(records) {
    this.kept = new Kept(records);
    this.choose(null);
    this.filter({ end: this.from.value === "latest" });
  }

  /** Keeps the address in step, so that it can be loaded again and passed on. */
  remember() {
    const query = new URLSearchParams();
    if (this.partition.value !== "") query.set("partition", this.partition.value);
    if (this.source) query.set("live", "1");
    else if (this.from.value === "first") query.set("first", "1");
    else if (this.from.value !== "latest") query.set(this.from.value, this[this.from.value].value);
    this.search.save(query);
    keepInAddress(`#/topics/${part(this.topic)}/messages${query.size ? `?${query}` : ""}`);
  }

  async read(direction) {
    await this.try(async () => {
      const more = await this.reader[direction](this.perPartition);
      const anchor = this.list.records[0];
      this.kept.add(more);
      this.reader.sort(this.kept.records);
      this.reader.forget(this.kept.trim(direction === "newer"), direction === "newer");
      this.filter({ end: false, anchor: direction === "older" ? anchor : undefined });
    });
  }

  // Search

  /** Shows the loaded records that match the filter, and forgets the search on the server. */
  filter(options = {}) {
    this.scan?.stop();
    this.scan = null;
    this.found = new Kept();
    if (this.reader) this.showRecords(this.search.apply(this.kept.records), options);
  }

  showRecords(records, { end, anchor } = {}) {
    this.shown = [...records];
    const removed = anchor ? -this.shown.indexOf(anchor) : 0;
    this.list.frame.hidden = this.shown.length === 0;
    this.list.show(this.shown, { end, removed });
    this.show();
  }

  get maySearch() {
    return Boolean(this.reader) && !this.source && this.search.isActive && !this.scan?.isDone;
  }

  /** Whether a search begins at the chosen offset or time, and not at the first record. */
  get hasSearchStart() {
    return ["offset", "time"].includes(this.from.value);
  }

  /** Begins or continues the search on the server. */
  async searchTopic() {
    if (!this.scan) {
      const query = new URLSearchParams(`${this.search.parameters}&${this.hasSearchStart ? this.place() : ""}`);
      if (this.partition.value !== "") query.set("partition", this.partition.value);
      this.scan = new TopicSearch(this.topic, query);
    }
    const showFound = () => this.showRecords(this.reader.sort([...this.found.records]), { end: false });
    const running = this.try(() =>
      this.scan.run((matches) => {
        this.found.add(matches);
        this.found.trim();
        showFound();
      })
    );
    showFound();
    await running;
    this.show();
  }

  searchAction() {
    if (this.scan) return this.scan.running ? "Stop the search" : "Continue the search";
    if (this.hasSearchStart) return "Search from here on";
    return this.reader?.places.size < this.partitions?.length ? "Search the partition" : "Search the topic";
  }

  searchSummary() {
    const { matched, scanned, undecoded, isDone, running } = this.scan;
    return [
      `${number(matched, "match", "matches")} in ${number(scanned, "record")}.`,
      isDone ? "The search is complete." : running ? "Searching…" : "The search is paused.",
      matched > this.shown.length && `The list keeps the last ${count(this.shown.length)}.`,
      undecoded > 0 && `${number(undecoded, "record")} could not be decoded, and only their bytes were searched.`,
    ].filter(Boolean).join(" ");
  }

  // Live

  toggle() {
    if (!this.source) return this.follow();
    this.stop();
    this.remember();
  }

  /** Shows the latest records, then each new one. */
  async follow() {
    this.stop();
    this.from.value = "latest";
    this.changeFrom(true);
    const reader = this.newReader();
    await this.try(async () => {
      const records = await reader.begin(`last=${this.perPartition}`, this.perPartition);
      this.reader = reader;
      this.received = 0;
      this.unseen = 0;
      this.replace(records);
      this.listen();
      this.remember();
    });
  }

  async listen() {
    const chosen = this.partition.value === "" ? "" : `partition=${this.partition.value}&`;
    const path = `topics/${part(this.topic)}/tail?${chosen}decode=true&times=text&from=${part(this.reader.position)}`;
    const source = new AbortController(), start = performance.now();
    this.source = source;
    this.show();
    const failure = await readEvents(path, source.signal, {
      open: () => this.trouble.replaceChildren(),
      message: (message) => this.receive(message),
    });
    if (source !== this.source) return;
    // A stream ends with its token, and continues with the next one.
    if (failure && hasToken() && performance.now() - start > RETRY_MS) return void this.listen();
    if (failure || !this.trouble.firstChild) {
      const message = failure?.message ??
        "the server is not responding. The list will resume at its current offsets.";
      this.trouble.replaceChildren(complaint({ title: "Not connected:", message }));
    }
    this.connect(source);
  }

  /** Connects again, unless the server refuses. */
  connect(source) {
    this.retry = setTimeout(async () => {
      const refusal = await ask(`topics/${part(this.topic)}`, { signal: this.signal }).then(
        () => null,
        (error) => error,
      );
      if (source !== this.source) return;
      if (!refusal) return this.listen();
      if (!(refusal.status >= 400 && refusal.status < 500)) return this.connect(source);
      this.stop();
      this.trouble.replaceChildren(complaint(refusal));
    }, RETRY_MS);
  }

  receive(message) {
    const fresh = this.reader.receive(message);
    this.received += fresh.length;
    this.held.add(fresh);
    const dropped = this.held.trim();
    this.reader.forget(dropped, true);
    this.unseen += dropped.length;
    this.hasGap ||= dropped.length > 0;
    // While the page is hidden, nothing is drawn; the records are counted and kept.
    this.frame ??= requestAnimationFrame(() => {
      this.frame = undefined;
      this.release();
    });
  }

  /** Moves the new records to the list, unless it is paused. */
  release() {
    if (this.isPaused || this.held.records.length === 0) return this.show();
    const fresh = this.held.records, end = this.list.isAtEnd;
    this.held = new Kept();
    const beforeGap = this.hasGap ? this.kept.records : [];
    if (this.hasGap) this.kept = new Kept();
    this.hasGap = false;
    this.kept.add(fresh);
    this.shown.push(...this.search.apply(fresh));
    const gone = new Set([...beforeGap, ...this.kept.trim()]), before = this.shown.length;
    this.reader.forget(gone, true);
    this.unseen += gone.size;
    if (gone.size > 0) this.shown = this.shown.filter((record) => !gone.has(record));
    this.list.frame.hidden = this.shown.length === 0;
    this.list.show(this.shown, { end, removed: before - this.shown.length });
    this.show();
  }

  setPaused(isPaused) {
    this.isPaused = isPaused;
    this.release();
  }

  stop() {
    clearTimeout(this.retry);
    this.scan?.stop();
    this.source?.abort();
    this.source = null;
    this.isPaused = false;
    if (!this.signal.aborted) this.release();
  }

  // The rest

  action(record) {
    const { topic, listener: { onProduced, onSentBack } } = this;
    return sourceOf(record)
      ? h("button", { onclick: () => sendBack(topic, [record], onSentBack) }, `Send back to ${sourceOf(record).topic}`)
      : h("button", { onclick: () => produce(topic, onProduced, record) }, "Send again");
  }

  choose(record) {
    this.aside.hidden = !record;
    this.aside.parentNode?.classList.toggle("open", Boolean(record));
    this.aside.replaceChildren(
      ...(record
        ? details(record, this.action(record), () => {
          this.choose(null);
          this.list.node.focus();
        })
        : []),
    );
    if (!record && this.list.chosen) {
      this.list.chosen = null;
      this.list.draw();
    }
  }

  /** Brings words and buttons in step with what there is. */
  show() {
    const { reader } = this, isFiltered = this.search.isActive, isLive = Boolean(this.source);
    say(this.tail, isLive ? "Stop" : "Live");
    this.tail.disabled = !this.partitions;
    mark(this.tail, "aria-pressed", String(isLive));
    this.download.disabled = this.shown.length === 0;
    this.sendBack.hidden = isLive || !this.shown.some(sourceOf);
    this.pause.hidden = !isLive;
    say(this.pause, this.isPaused ? "Resume" : "Pause");
    this.counter.hidden = !isLive;
    const waiting = this.isPaused ? `, ${count(this.held.records.length)} buffered` : "";
    const gone = this.unseen ? `, ${count(this.unseen)} no longer shown` : "";
    say(this.counter, `${count(this.received)} received${waiting}${gone}`);
    this.older.hidden = isLive || isFiltered || !reader?.hasOlder;
    this.newer.hidden = isLive || isFiltered || !reader?.hasNewer;
    this.searchButton.hidden = !this.maySearch;
    say(this.searchButton, this.searchAction());
    // Screen readers would never stop.
    mark(this.status, "aria-live", isLive && "off");
    say(this.status, reader ? this.summary() : "");
  }

  /** Says which records there are to see. */
  summary() {
    const { kept: { records }, reader: { places } } = this, first = records[0];
    if (this.scan) return this.searchSummary();
    if (this.search.isActive) {
      const matches = number(this.shown.length, "match", "matches");
      return `${matches} in ${number(records.length, "loaded record")}.`;
    }
    if (!first) return this.source ? "Waiting for records." : "No records.";
    if (places.size > 1) return `${number(records.length, "record")} from ${places.size} partitions, by timestamp.`;
    const end = count(places.get(first.partition).end);
    return `Offsets ${count(first.offset)} to ${count(records.at(-1).offset)}. End offset: ${end}.`;
  }
}

export function messages(view, name, signal, query, listener) {
  new Messages(view, name, signal, query, listener);
}

"""#),
        ConsoleFile(
            path: "/console/mirrors.js", contentType: "text/javascript; charset=utf-8",
            etag: #""e7dd6f838e4f5343""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Mirrors: the progress of the topics that are copied from other clusters.

import { follow } from "./api.js";
import { count, number, span } from "./format.js";
import { h, Part, part, Rows, say, table } from "./dom.js";

/**
 * @typedef {{partition: number, leader?: number, state: string, reason: string, start: number, end: number,
 *   lag_offsets?: number, lag_ms: number, missed?: {first: number, end: number}}} Partition
 * @typedef {{name: string, phase: string, partitions: Partition[], source_surplus: number,
 *   refused_settings: string[], warnings?: string[]}} Topic
 * @typedef {{name: string, cluster_id: string, paused: boolean, topic_patterns: string[], failures: string[],
 *   import_age_ms?: number, groups: number, skipped: {topic: string, reason: string}[], topics: Topic[]}} Mirror
 */

/** Problems that a mirror lists. */
const NOTES_MAX = 50;

/** The states of a partition that replace the phase of its topic, the most urgent first. */
const TROUBLES = ["diverged", "stale", "overtaken", "retrying", "unknown", "paused"];

/**
 * The most urgent state of a topic's partitions, if any does not copy.
 * @param {Partition[]} partitions
 */
const trouble = (partitions) => TROUBLES.find((state) => partitions.some((each) => each.state === state));

/**
 * The progress, the lag in offsets and the lag in time of a topic.
 * @param {Topic} topic
 */
function figures({ partitions }) {
  /** @param {(each: Partition) => number} value */
  const sum = (value) => partitions.reduce((total, each) => total + value(each), 0);
  // The sum is NaN if the lag of a partition is unknown.
  const lag = partitions.length ? sum((each) => each.lag_offsets ?? NaN) : NaN;
  const copied = sum((each) => each.end - each.start);
  const percent = lag > 0 ? Math.min(99, Math.floor(100 * copied / (copied + lag))) : 100;
  const times = partitions.filter((each) => "leader" in each).map((each) => each.lag_ms);
  // The lag is that of the last contact, after which the source may have grown.
  const isCurrent = lag > 0 || lag === 0 && !trouble(partitions);
  return [isCurrent ? `${percent}%` : "–", count(lag), span(Math.max(...times))];
}

/**
 * The problems of a topic.
 * @param {Topic} topic
 */
function notes({ name, partitions, source_surplus: surplus, refused_settings: settings, warnings = [] }) {
  return [
    ...partitions.flatMap(({ partition, state, reason, missed }) => [
      !["copying", "paused", "promoting"].includes(state) &&
      `${name}-${partition} is ${state}: ${reason || "no leader has responded"}`,
      missed && `${name}-${partition} missed offsets ${missed.first} to ${missed.end - 1}.`,
    ]),
    surplus > 0 && `${name} has grown by ${number(surplus, "offset")} at the source since its promotion.`,
    ...warnings,
    ...settings.map((text) => `Setting of ${name} not copied: ${text}`),
  ].filter(Boolean);
}

/**
 * Makes the section of a mirror, with a function that updates it.
 * @param {Mirror} mirror
 */
function section({ name }) {
  const content = new Part(name), problems = h("div");
  const heads = ["Progress", "Lag", "Lag time"].map((title) => h("th.number", title));
  const list = table(`Topics of ${name}`, h("th", "Topic"), h("th", "Phase"), ...heads);
  const rows = new Rows(list.body, {
    /** @param {Topic} topic */
    key: (topic) => topic.name,
    /** @param {Topic} topic */
    make: (topic) =>
      h(
        "tr",
        h("th", { scope: "row" }, h("a", { href: `#/topics/${part(topic.name)}` }, topic.name)),
        h("td"),
        heads.map(() => h("td.number")),
      ),
    /** @type {(...given: any[]) => void} */
    change: (/** @type {HTMLTableRowElement} */ row, /** @type {Topic} */ topic) =>
      [trouble(topic.partitions) ?? topic.phase, ...figures(topic)]
        .forEach((text, place) => say(row.cells[place + 1], text)),
  });
  const lines = new Rows(problems, { key: String, make: (/** @type {string} */ text) => h("p.warning", text) });
  content.body.append(problems, list.node, rows.more);
  /** @param {Mirror} mirror */
  const show = (mirror) => {
    const imports = "import_age_ms" in mirror
      ? ` Offsets of ${number(mirror.groups, "group")} imported ${span(mirror.import_age_ms)} ago.`
      : "";
    const patterns = mirror.topic_patterns.join(", ");
    content.say(`${mirror.paused ? "Paused. " : ""}Topics ${patterns} of cluster ${mirror.cluster_id}.${imports}`);
    const skipped = mirror.skipped.map(({ topic, reason }) => `Skipped topic ${topic}: ${reason}`);
    const all = [...new Set([...mirror.failures, ...mirror.topics.flatMap(notes), ...skipped])];
    const rest = all.splice(NOTES_MAX).length;
    lines.show(rest ? [...all, `And ${count(rest)} more; cordwood mirror status lists all.`] : all);
    list.node.hidden = mirror.topics.length === 0;
    rows.show(mirror.topics);
  };
  return Object.assign(content.node, { show });
}

/**
 * @param {HTMLElement} view
 * @param {{signal: AbortSignal}} place
 */
export function mirrors(view, { signal }) {
  const content = new Part("Mirrors", { class: "page" }), sections = h("div");
  content.heading.replaceWith(h("h1", "Mirrors"));
  const command = h("code", "cordwood mirror add NAME --topics '*' --groups '*' --dry-run");
  const help = h("p", "Set mirror.sources.NAME.bootstrap on all servers, then preview the copy: ", command);
  const rows = new Rows(sections, {
    /** @param {Mirror} mirror */
    key: ({ name }) => name,
    make: section,
    /** @type {(...given: any[]) => void} */
    change: (node, mirror) => node.show(mirror),
  });
  help.hidden = true;
  content.body.append(help, sections, rows.more);
  view.append(content.node);
  follow(content, 3, signal, "mirrors", (/** @type {{mirrors: Mirror[]}} */ { mirrors: all }) => {
    help.hidden = all.length > 0;
    content.say(
      all.length
        ? `${number(all.length, "mirror")}. Topics are read-only until they are promoted.`
        : "No mirrors. A mirror copies topics and group offsets from another Kafka or Cordwood cluster.",
    );
    rows.show(all);
  });
  return "Mirrors";
}

"""#),
        ConsoleFile(
            path: "/console/overview.js", contentType: "text/javascript; charset=utf-8",
            etag: #""b9113bc619fbaef2""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The first page: is the cluster well, and if not, what helps.

import { follow } from "./api.js";
import { Division, Meter, Sparkline, TimeChart } from "./charts.js";
import { live, serverName, STAGES, watch } from "./figures.js";
import { bytes, number, rough, short, span } from "./format.js";
import { commands, h, Part, part, Rows, say } from "./dom.js";
import { load, use } from "./servers.js";
import { groupTable } from "./group-table.js";
import { may } from "./session.js";
import { isOwn, topicList } from "./topics.js";

const SHOWN = 6;
/** Lists keep their order for this many polls, so that nothing jumps away from the pointer. */
const CALM_POLLS = 5;

const perSecond = (value) => `${short(value)}/s`;

/** Says in a few words how the cluster is. */
export function verdict({ healthy, problems }) {
  const warnings = problems.filter(({ severity }) => severity === "warning").length;
  const errors = problems.length - warnings;
  if (errors > 0 || !healthy) return `Unhealthy: ${number(Math.max(1, errors), "error")}`;
  return warnings > 0 ? `Healthy, with ${number(warnings, "warning")}` : "Healthy";
}

function details(status) {
  const held = `${number(status.servers, "server")}, ${number(status.partitions, "partition")}.`;
  const lacks = [
    [status.leaderless_partitions, "offline partition"],
    [status.under_replicated_partitions, "under-replicated partition"],
  ].filter(([count]) => count > 0).map(([count, what]) => `${number(count, what)}.`);
  const restart = status.restart_allowed
    ? "It is safe to restart one server."
    : "Do not restart another server now.";
  return [held, ...lacks, status.servers > 1 ? restart : "", bucket(status.remote)].join(" ").trimEnd();
}

function bucket(remote) {
  if (!remote) return "";
  const { newest_point: point, topics_not_uploaded: { length } } = remote;
  const age = point ? `The newest restore point is ${rough(point.age_ms)} old.` : "There is no restore point.";
  return length ? `${age} Not uploaded to the bucket: ${number(length, "topic")}.` : age;
}

const problem = ({ severity, message, remedy }) =>
  h("li", { class: severity }, h("strong", message), remedy && h("p", commands(remedy)));

function health(view, signal) {
  const title = h("h1", "Overview");
  const part = new Part("State", { class: "health" });
  part.heading.replaceWith(title);
  const list = h("ul.problems");
  part.body.append(list);
  view.append(part.node);
  let told = "";
  follow(part, 4, signal, "cluster", (status) => {
    say(title, verdict(status));
    part.node.dataset.state = !status.healthy ? "error" : status.problems.length ? "warning" : "good";
    part.say(details(status));
    const text = JSON.stringify(status.problems);
    if (text !== told) list.replaceChildren(...status.problems.map(problem));
    told = text;
  });
}

function traffic() {
  const part = new Part("Throughput");
  const chart = new TimeChart("Records in and out. Arrow keys show earlier values.", [
    { name: "in", tone: "in", track: live.recordsIn },
    { name: "out", tone: "out", track: live.recordsOut, down: true },
  ], perSecond);
  part.body.append(chart.node);
  return [part, () => {
    chart.update();
    const [goesIn, goesOut] = [live.recordsIn.latest, live.recordsOut.latest];
    const words = `${short(goesIn)} records/s in, ${short(goesOut)} records/s out.`;
    part.say(Number.isFinite(goesIn) ? words : "Measuring…");
  }];
}

const REASONS = {
  queue: ", mostly queueing",
  sync: ", mostly disk sync",
  replicate: ", mostly replication",
  answer: ", mostly sending the response",
};

function latency() {
  const part = new Part("Produce latency");
  const chart = new TimeChart("Produce latency. Arrow keys show earlier values.", [
    { name: "p99", tone: "most", track: live.most },
    { name: "p50", tone: "in", track: live.half },
  ], span);
  const stages = new Division(span);
  part.body.append(chart.node, stages.node);
  return [part, () => {
    chart.update();
    const means = STAGES.map((name) => [name, live.lengths.get(name)?.mean ?? NaN]);
    stages.node.hidden = !means.some(([, mean]) => mean > 0);
    stages.set(means.map(([name, mean]) => [name === "answer" ? "response" : name, mean]));
    const [longest] = means.reduce((one, other) => ((other[1] || 0) > (one[1] || 0) ? other : one));
    const reason = stages.node.hidden ? "" : REASONS[longest];
    const mean = live.lengths.get("produce")?.mean;
    part.say(mean > 0 ? `Mean: ${span(mean)}${reason}.` : "No produce requests.");
  }];
}

function errors() {
  const part = new Part("Errors", { class: "low" });
  const chart = new TimeChart("Failed requests. Arrow keys show earlier values.", [
    { name: "failed", tone: "most", track: live.failures },
  ], perSecond);
  part.body.append(chart.node);
  return [part, () => {
    chart.update();
    const [failed, all] = [live.failures.latest, live.requests.latest];
    const words = failed > 0 ? `${short(failed)} of ${short(all)} requests/s fail.` : "No failed requests.";
    part.say(Number.isFinite(failed) ? words : "Measuring…");
  }];
}

const total = (budgets, field) => budgets.reduce((sum, budget) => sum + budget[field], 0);
const fullness = (budgets) => total(budgets, "used_bytes") / total(budgets, "size_bytes") || 0;
const usage = (budgets) => `${bytes(total(budgets, "used_bytes"))} of ${bytes(total(budgets, "size_bytes"))}`;
const highest = (items, value) => items.reduce((one, other) => (value(other) > value(one) ? other : one));

/** One bar for all budgets of the server where they are fullest. A single budget can run out first, so it is named. */
function memory() {
  const part = new Part("Memory"), meter = new Meter(), amount = h("b"), detail = h("small");
  part.body.append(h("div.memory", amount, meter.node, detail));
  return [part, () => {
    const servers = [...live.servers.values()].map(({ figures }) => figures).filter(({ budgets }) => budgets?.length);
    if (servers.length === 0) return part.say("Measuring…");
    const all = servers.flatMap(({ server, budgets }) => budgets.map((budget) => ({ ...budget, server })));
    const fullest = highest(servers, ({ budgets }) => fullness(budgets));
    const tightest = highest(all, (budget) => fullness([budget])), waiting = total(all, "waiting");
    const place = ({ server }) => (servers.length > 1 ? ` on ${serverName(server)}` : "");
    meter.fillTo(fullness(fullest.budgets), waiting > 0 || fullness([tightest]) > 0.8 ? "low" : null);
    say(amount, `${usage(fullest.budgets)} in budgets${place(fullest)}`);
    say(detail, `The fullest budget is ${tightest.setting}${place(tightest)}, with ${usage([tightest])}.`);
    part.say(waiting > 0 ? `Waiting for memory: ${number(waiting, "request")}.` : "No request waits for memory.");
  }];
}

/** The first few of a list by some value, with a line each. */
function ranking(title, { link, tone, track, value, order, items, some, none }) {
  const part = new Part(title, { class: "third" });
  const list = h("ol.ranking");
  const rows = new Rows(list, {
    key: (item) => item.name,
    make: (item) => {
      const row = h("li", h("a", { href: link(item.name) }, item.name));
      row.line = new Sparkline(tone);
      row.append(row.line.node, row.figure = h("b"));
      return row;
    },
    change: (row, item) => {
      row.line.update(track(item));
      say(row.figure, value(item));
    },
  });
  part.body.append(list);
  let age = 0;
  return [part, () => {
    const all = items();
    const isCalm = age++ % CALM_POLLS !== 0 && rows.items.length >= Math.min(SHOWN, all.length) &&
      all.length > 0;
    if (isCalm || list.matches(":hover, :focus-within")) rows.refresh();
    else rows.show(all.sort((one, other) => order(other) - order(one)).slice(0, SHOWN));
    part.say(all.length ? some(all) : none());
  }];
}

const topicLink = (name) => `#/topics/${part(name)}`;

/** The topics of users that fit. */
const users = (fits) => [...live.topics.values()].filter((topic) => !isOwn(topic.name) && fits(topic));

const busiest = () =>
  ranking("Busiest topics", {
    link: topicLink,
    tone: "in",
    track: (topic) => topic.in,
    order: (topic) => topic.in.latest + topic.out.latest,
    value: (topic) => perSecond(topic.in.latest),
    items: () => users((topic) => topic.in.latest + topic.out.latest > 0),
    some: ({ length }) => `${number(length, "active topic")}.`,
    none: () => "No active topics.",
  });

const slowest = () =>
  ranking("Slowest topics", {
    link: topicLink,
    tone: "most",
    track: (topic) => topic.wait,
    order: (topic) => topic.produce.mean,
    value: (topic) => span(topic.produce.mean),
    items: () => users((topic) => topic.produce.mean > 0),
    some: () => "Mean commit latency.",
    none: () => "No produce requests.",
  });

const lagging = () =>
  ranking("Consumer lag", {
    link: (name) => `#/groups/${part(name)}`,
    tone: "most",
    track: (group) => group.lag,
    order: (group) => group.lag.latest,
    value: (group) => span(group.lag.latest),
    items: () => [...live.groups.values()].filter((group) => group.lag.latest >= 1000),
    some: ({ length }) => `${number(length, "group")} with a lag over 1 s.`,
    none: () => (live.groups.size ? "No group has a lag over 1 s." : "No committed offsets."),
  });

function machines() {
  const part = new Part("Servers and disks", { class: "wide" });
  const list = h("ul.machines");
  const rows = new Rows(list, {
    key: (server) => server.figures.server,
    make: ({ figures }) => {
      const row = h("li", h("a", { href: "#/servers" }, serverName(figures.server)));
      Object.assign(row, {
        disk: new Meter(),
        free: h("span"),
        processor: new Sparkline("in"),
        load: h("span"),
        memory: h("span.extra"),
      });
      row.append(
        h("span.gauge", row.disk.node, row.free),
        h("span.gauge", row.processor.node, row.load),
        row.memory,
      );
      return row;
    },
    change: (row, { figures, processor }) => {
      const isMissing = live.missing.includes(figures.server);
      row.classList.toggle("gone", isMissing);
      row.disk.set(figures);
      say(row.free, isMissing ? "not responding" : `${bytes(figures.disk_free_bytes)} free`);
      row.processor.update(isMissing ? undefined : processor);
      say(row.load, isMissing ? "" : load(processor));
      say(row.memory, isMissing ? "" : use(figures));
    },
  });
  part.body.append(list);
  return [part, () => {
    const unknown = live.missing.filter((id) => !live.servers.has(id)).map((server) => ({
      figures: { server },
    }));
    const servers = [...live.servers.values(), ...unknown];
    rows.show(servers.sort((one, other) => one.figures.server - other.figures.server));
    const tight = servers.map(({ figures }) => figures).filter(({ disk }) => disk && disk !== "ok");
    const silent = live.missing.length ? `Not responding: ${live.missing.map(serverName).join(", ")}. ` : "";
    const room = tight.length
      ? `Low disk space on ${tight.map(({ name }) => name).join(", ")}.`
      : "Disk space is sufficient.";
    part.say(`${silent}${room}`);
  }];
}

/** The first page for a caller without DESCRIBE on the cluster. */
function restrictedOverview(view, signal) {
  const intro = new Part("Overview", { class: "page intro" });
  intro.heading.replaceWith(h("h1", "Overview"));
  intro.say("The topics and consumer groups that you have access to.");
  view.append(intro.node, groupTable(signal), topicList(new Part("Topics"), signal));
  return "Overview";
}

export function overview(view, { signal }) {
  if (!may("DESCRIBE")) return restrictedOverview(view, signal);
  health(view, signal);
  const parts = [traffic(), latency(), lagging(), busiest(), slowest(), errors(), memory(), machines()];
  const grid = h("div.grid", parts.map(([part]) => part.node));
  view.append(grid);
  watch(signal, () => {
    for (const [part, update] of parts) {
      if (!live.error) update();
      else if (part === parts[0][0]) part.fail(live.error);
      // One complaint is enough.
      part.node.hidden = Boolean(live.error) && !part.known && part !== parts[0][0];
      if (live.error) part.node.classList.add("stale");
    }
  });
  return "Overview";
}

"""#),
        ConsoleFile(
            path: "/console/partitions.js", contentType: "text/javascript; charset=utf-8",
            etag: #""c7cb7b1a80e89699""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The first tab of a topic: offsets and replicas of its partitions, its consumer groups and its throughput.

import { follow } from "./api.js";
import { TimeChart } from "./charts.js";
import { DataTable, showFacts } from "./data-table.js";
import { h, Part, part } from "./dom.js";
import { live, Track, watch } from "./figures.js";
import { bytes, count, rough, setting, short, span } from "./format.js";
import { groupTable } from "./group-table.js";
import { may } from "./session.js";

/**
 * A standalone server lists no replicas. The offsets are -1 if no replica is reachable.
 * @typedef {{local_start_offset: number, tiered_end_offset: number, uploaded_end_offset: number,
 *   remote_bytes: number}} Tiers
 * @typedef {{number: number, log_start_offset: number, high_watermark: number, size_bytes: number,
 *   state: string, leader: string, replicas: string[], in_sync_replicas: string[], tiers?: Tiers}} Partition
 * @typedef {{topic: {settings: import("./settings.js").Setting[]}, partitions: Partition[],
 *   newest_point?: {age_ms: number}}} Description
 */

/** @param {Partition} partition */
const isKnown = (partition) => partition.high_watermark >= 0;

/** @param {Partition} partition */
const records = (partition) => partition.high_watermark - partition.log_start_offset;

/** @param {Partition} partition */
function status({ state, leader, replicas, in_sync_replicas: inSync }) {
  if (state === "elsewhere" || replicas.length && !leader) return h("b.bad", "offline");
  if (state !== "online") return h("b.bad", state);
  return inSync.length < replicas.length ? h("b.warning", "under-replicated") : state;
}

/** @param {Partition} partition */
function inSyncReplicas({ replicas, in_sync_replicas: inSync }) {
  if (replicas.length === 0) return "this server";
  const lagging = replicas.filter((name) => !inSync.includes(name)).join(", ");
  return [inSync.join(", ") || "none", lagging && h("small.bad", `out of sync: ${lagging}`)];
}

/** @type {import("./data-table.js").Column<Partition>[]} */
const COLUMNS = [
  ["Partition", ({ number }) => number],
  ["Start offset", (each) => (isKnown(each) ? count(each.log_start_offset) : "–"), "number"],
  ["End offset", (each) => (isKnown(each) ? count(each.high_watermark) : "–"), "number"],
  ["Records", (each) => (isKnown(each) ? count(records(each)) : "–"), "number extra"],
  ["Size", (each) => (isKnown(each) ? bytes(each.size_bytes) : "–"), "number"],
  ["Leader", ({ leader, replicas }) => (replicas.length ? leader || "none" : "this server"), "nowrap"],
  ["In-sync replicas", inSyncReplicas, "nowrap"],
  ["Status", status, "nowrap"],
];

/** @type {import("./data-table.js").Column<{number: number} & Tiers>[]} */
const TIERS = [
  ["Partition", ({ number }) => number],
  ["Local start", (each) => count(each.local_start_offset), "number"],
  ["Tiered end", (each) => count(each.tiered_end_offset), "number"],
  ["Uploaded end", (each) => count(each.uploaded_end_offset), "number"],
  ["Remote size", (each) => bytes(each.remote_bytes), "number"],
];

/** @param {Description} description */
function facts({ topic, partitions, newest_point: point }) {
  const values = new Map(topic.settings.map(({ name, value }) => [name, value]));
  const policy = values.get("cleanup.policy"), bound = partitions.every(isKnown) ? "" : "≥ ";
  const limits = [["retention.ms", ""], ["retention.bytes", " per partition"]]
    .filter(([name]) => policy?.includes("delete") && values.get(name) !== "-1")
    .map(([name, scope]) => setting(name, values.get(name)) + scope);
  return {
    Partitions: count(partitions.length),
    "Replication factor": count(Math.min(...partitions.map(({ replicas }) => replicas.length || 1))),
    Records: bound + count(partitions.reduce((sum, each) => sum + records(each), 0)),
    Size: bound + bytes(partitions.reduce((sum, each) => sum + each.size_bytes, 0)),
    "Cleanup policy": policy,
    Retention: policy && (limits.join(" or ") || "unlimited"),
    "Newest restore point": point ? `${rough(point.age_ms)} old` : undefined,
  };
}

/**
 * @param {string} name
 * @param {AbortSignal} signal
 */
function throughput(name, signal) {
  const content = new Part("Throughput");
  const chart = new TimeChart(`Records in and out of ${name}. Arrow keys show earlier values.`, [
    { name: "in", tone: "in", track: new Track() },
    { name: "out", tone: "out", track: new Track(), down: true },
  ], (/** @type {number} */ value) => `${short(value)}/s`);
  content.body.append(chart.node);
  watch(signal, () => {
    const topic = live.topics.get(name);
    if (live.error) return content.fail(live.error);
    if (!topic) return content.say("Measuring…");
    for (const line of chart.lines) line.track = topic[line.tone];
    chart.update();
    const latency = topic.produce.mean > 0 ? ` Commit latency: ${span(topic.produce.mean)}.` : "";
    content.say(`${short(topic.in.latest)} records/s in, ${short(topic.out.latest)} records/s out.${latency}`);
  });
  return content.node;
}

/**
 * @param {HTMLElement} view
 * @param {string} name
 * @param {AbortSignal} signal
 */
export function partitions(view, name, signal) {
  const content = new Part("Summary", { class: "page tab bare" }), summary = h("dl.facts");
  const list = new Part("Partitions", { class: "bare" });
  const table = new DataTable("Partitions", ({ number }) => String(number), COLUMNS);
  list.body.append(table.node);
  const remote = new Part("Object storage", { class: "bare" });
  const archives = new DataTable("Object storage", ({ number }) => String(number), TIERS);
  remote.body.append(archives.node);
  const traffic = may("DESCRIBE") ? throughput(name, signal) : "";
  content.body.append(summary, h(traffic ? "div.grid" : "div", traffic, groupTable(signal, name)), list.node);
  view.append(content.node);
  follow(content, 5, signal, `topics/${part(name)}`, (/** @type {Description} */ description) => {
    content.say("");
    showFacts(summary, facts(description));
    table.show(description.partitions);
    const archived = description.partitions.flatMap(({ number, tiers }) => (tiers ? [{ number, ...tiers }] : []));
    archives.show(archived);
    remote.say("Offsets before the local start are read from the bucket. Only a restore reads beyond the tiered end.");
    if (archived.length === 0) remote.node.remove();
    else if (!remote.node.isConnected) list.node.after(remote.node);
  });
}

"""#),
        ConsoleFile(
            path: "/console/produce.js", contentType: "text/javascript; charset=utf-8",
            etag: #""05df5014ac3c8df8""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The dialog that produces a record.

import { ask } from "./api.js";
import { ContentField } from "./content-field.js";
import { complaint, dialog, field, h, part } from "./dom.js";
import { decode, encode, lenient, utf8 } from "./encoding.js";
import { assignments, integer } from "./format.js";

/** @typedef {import("./record-filter.js").LogRecord} LogRecord */

/**
 * The partition that Kafka's default partitioner chooses for a key, as in CordwoodClient's `Partitioner`.
 * @param {Uint8Array} key
 * @param {number} count
 */
export function partitionOf(key, count) {
  const multiply = (/** @type {number} */ value) => Math.imul(value, 0x5bd1e995);
  let hash = 0x9747b28c ^ key.length;
  for (let start = 0; start < key.length; start += 4) {
    const word = key.subarray(start, start + 4).reduceRight((high, byte) => high << 8 | byte, 0);
    const mixed = multiply(word);
    hash = start + 4 <= key.length ? multiply(hash) ^ multiply(mixed ^ mixed >>> 24) : multiply(hash ^ word);
  }
  hash = multiply(hash ^ hash >>> 13);
  return ((hash ^ hash >>> 15) & 0x7fffffff) % count;
}

/**
 * The field for headers. The line of an original header stands for its exact bytes until it is edited.
 * @param {LogRecord["headers"]} originals
 */
function headersField(originals) {
  const lines = originals.map(({ name, value }) =>
    `${name}=${lenient.decode(decode(value ?? ""))}`.replace(/[\r\n]/g, " ")
  );
  const input = h("textarea", { rows: 2, placeholder: "name=value, one per line" }, lines.join("\n"));
  /** @returns {LogRecord["headers"]} */
  const read = () => {
    const unused = lines.map((line, index) => ({ line, header: originals[index] }));
    return String(input.value).split("\n").flatMap((text) => {
      const index = unused.findIndex(({ line }) => line === text);
      if (index >= 0) return [unused.splice(index, 1)[0].header];
      return assignments("header", text).map(([name, value]) => ({ name, value: encode(utf8(value)) }));
    });
  };
  return { node: field("Headers", input), read };
}

/**
 * @param {string} topic
 * @param {Uint8Array | undefined} key
 */
async function choosePartition(topic, key) {
  const count = (await ask(`topics/${part(topic)}`)).topic.partition_count;
  return key ? partitionOf(key, count) : Math.floor(Math.random() * count);
}

/**
 * @param {string} topic
 * @param {(partition: number, offset: number) => void} onProduced
 * @param {LogRecord} [original] A record to send again.
 */
export function produce(topic, onProduced, original) {
  const key = new ContentField(topic, "key", original), value = new ContentField(topic, "value", original);
  const isNull = Boolean(original) && original?.value === undefined, trouble = h("div");
  const showTombstone = () => value.input.disabled = tombstone.checked;
  const tombstone = h("input", { type: "checkbox", checked: isNull, onchange: showTombstone });
  const headers = headersField(original?.headers ?? []);
  const chosen = h("input", { inputmode: "numeric", placeholder: "by key hash, or random", value: original?.partition });
  // Another key belongs in its own partition.
  if (original) key.input.addEventListener("input", () => chosen.value = "", { once: true });
  const fields = [
    key.node,
    value.node,
    h("label.check", tombstone, "Null value (tombstone)"),
    h("div.pair.top", key.options, value.options),
    headers.node,
    field("Partition", chosen),
    trouble,
  ];
  const submit = async () => {
    // Such a header names the schema of the original's encoding.
    const outdated = [key, value].filter((each) => each.isEncoded).map(({ side }) => `__${side}_schema_id`);
    const record = {
      headers: headers.read().filter(({ name }) => !outdated.includes(name)),
      key: await key.content(),
      value: tombstone.checked ? undefined : await value.content(),
    };
    const partition = chosen.value.trim()
      ? integer("The partition", chosen.value)
      : await choosePartition(topic, record.key === undefined ? undefined : decode(record.key));
    const body = { partition: { topic, partition }, records: [record] };
    onProduced(partition, (await ask("records", { method: "POST", body })).base_offset);
  };
  // Without an answer about the subjects, the form could store raw JSON in a topic with a schema.
  let isOpen = false;
  const title = original ? `Send offset ${original.offset} to ${topic} again` : `Produce to ${topic}`;
  const updateButton = dialog(title, fields, "Produce", submit, { ready: () => isOpen });
  Promise.all([key.open(), value.open()]).then(() => {
    isOpen = true;
    showTombstone();
    updateButton();
    key.input.focus();
  }, (error) => trouble.append(complaint(error)));
}

"""#),
        ConsoleFile(
            path: "/console/quotas.js", contentType: "text/javascript; charset=utf-8",
            etag: #""9a290265dbb3addf""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Lists, sets and removes client quotas.

import { AccessList } from "./access-list.js";
import { DataTable } from "./data-table.js";
import { confirmAction, dialog, field, h, InputError, select } from "./dom.js";
import { commas, integer, number, plain, setting } from "./format.js";

/**
 * @typedef {{user?: string, client_id?: string, address?: string, kind: string, limit: number}} Quota
 * @typedef {(quota: Quota) => Promise<void>} Save
 */

const CONNECTIONS = "connection_creation_rate";
/** @type {Record<string, string>} */
const KINDS = {
  producer_byte_rate: "Produce rate",
  consumer_byte_rate: "Fetch rate",
  [CONNECTIONS]: "Connection rate",
};
const LIMIT_HINT = "Bytes, such as 10 MiB, or a number of connections.";

/** @param {Quota} quota */
function quotaText({ kind, user, client_id: client, address }) {
  const names = Object.entries({ user, "client id": client, address })
    .map(([label, name]) => name !== undefined && `${label} ${JSON.stringify(name)}`);
  return `${KINDS[kind] ?? kind} for ${commas(...names)}`;
}

/** @type {import("./data-table.js").Column<Quota>[]} */
const COLUMNS = [
  ["Quota", ({ kind }) => KINDS[kind] ?? kind, "nowrap"],
  ["User", ({ user }) => user ?? "–"],
  ["Client id", (quota) => quota.client_id ?? "–"],
  ["IP address", ({ address }) => address ?? "–", "nowrap"],
  ["Limit", ({ kind, limit }) =>
    `${kind === CONNECTIONS ? number(limit, "connection") : setting("bytes", String(limit))}/s`, "number"],
];

/**
 * @param {string} kind
 * @param {string} text
 */
function parseLimit(kind, text) {
  const amount = text.replace(/\/s\s*$/, "");
  const limit = integer("The limit", kind === CONNECTIONS ? amount : plain("bytes", amount));
  // The API would remove the quota for 0.
  if (limit < 1) throw new InputError("The limit must be at least 1.");
  return limit;
}

/** @param {Save} save */
function add(save) {
  const user = h("input"), client = h("input"), address = h("input", { disabled: true }), limit = h("input");
  const kind = select({}, KINDS);
  kind.addEventListener("input", () => {
    user.disabled = client.disabled = kind.value === CONNECTIONS;
    address.disabled = !user.disabled;
  });
  const read = (/** @type {HTMLInputElement} */ input) => !input.disabled && input.value.trim() || undefined;
  dialog(
    "Set a quota",
    [
      h("p.words", "* sets the default for each user, client id or address."),
      field("Type", kind),
      h("div.pair", field("User", user), field("Client id", client)),
      field("IP address", address),
      field("Limit per second", limit, LIMIT_HINT),
    ],
    "Save",
    () => {
      const subject = { user: read(user), client_id: read(client), address: read(address) };
      return save({ ...subject, kind: kind.value, limit: parseLimit(kind.value, limit.value) });
    },
    { ready: () => [user, client, address].some(read) && Boolean(read(limit)) },
  );
}

/**
 * @param {Quota} quota
 * @param {Save} save
 */
function edit(quota, save) {
  const limit = h("input", { value: quota.limit });
  const submit = () => save({ ...quota, limit: parseLimit(quota.kind, limit.value) });
  dialog(quotaText(quota), [field("Limit per second", limit, LIMIT_HINT)], "Save", submit);
}

/** @param {AbortSignal} signal */
export function quotas(signal) {
  const list = new AccessList("Quotas", "DESCRIBE_CONFIGS");
  /** @type {Save} */
  const save = (quota) => list.change("PATCH", "quotas", { quotas: [quota] });
  const table = new DataTable("Quotas", quotaText, COLUMNS, {
    Change: (quota) => edit(quota, save),
    Remove: (quota) =>
      confirmAction("Remove a quota", quotaText(quota), "Remove quota", () => save({ ...quota, limit: 0 })),
  });
  list.addButton("Set quota", () => add(save));
  return list.start("quotas", signal, [table.node], ({ quotas: all }) => {
    table.show(all);
    return all.length ? `${number(all.length, "quota")}. Limits apply per server.` : "No quotas.";
  });
}

"""#),
        ConsoleFile(
            path: "/console/reader.js", contentType: "text/javascript; charset=utf-8",
            etag: #""48605067d406d6f5""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Reads records of one or several partitions, in both directions.

import { ask } from "./api.js";
import { part } from "./dom.js";

const REQUEST_MAX = 1000;

/** Gives each record its partition, and its key and value as the server has decoded them. */
export function complete(records, partition, decoded = []) {
  records.forEach((record, index) => Object.assign(record, { partition, decoded: decoded[index] }));
}

/** Where a partition was read from and to: `first` is the first offset that was read, `next` the one after the last. */
export class Reader {
  constructor(topic, partitions, signal) {
    Object.assign(this, { topic, signal });
    this.places = new Map(
      partitions.map((
        { number, log_start_offset: start, high_watermark: end },
      ) => [number, { first: start, next: start, start, end }]),
    );
  }

  get hasOlder() {
    return [...this.places.values()].some(({ first, start }) => first > start);
  }
  get hasNewer() {
    return [...this.places.values()].some(({ next, end }) => next < end);
  }

  async #ask(partition, query, limit) {
    const answer = await ask(
      `topics/${part(this.topic)}/records?partition=${partition}&limit=${limit}&decode=true&times=text&${query}`,
      {
        signal: this.signal,
      },
    );
    const place = this.places.get(partition);
    place.end = answer.high_watermark;
    complete(answer.records, partition, answer.decoded);
    return answer;
  }

  /** Reads each partition, and puts the records in order. */
  async #each(read) {
    const found = await Promise.all([...this.places].map(([partition, place]) => read(partition, place)));
    return this.sort(found.flat());
  }

  /** Puts records in order: by offset, or by time if they are of several partitions. */
  sort(records) {
    const order = this.places.size > 1
      ? (one, other) =>
        (one.timestamp_ms ?? 0) - (other.timestamp_ms ?? 0) || one.partition - other.partition ||
        one.offset - other.offset
      : (one, other) => one.offset - other.offset;
    return records.sort(order);
  }

  /** Goes to a place and reads from there. The query is the one of the server: `last`, `offset`, `timestamp_ms` or none. */
  begin(query, limit) {
    return this.#each(async (partition, place) => {
      const answer = await this.#ask(partition, query, Math.min(limit, REQUEST_MAX));
      place.next = answer.next_offset;
      place.first = answer.records[0]?.offset ?? answer.next_offset;
      return answer.records;
    });
  }

  newer(limit) {
    return this.#each(async (partition, place) => {
      if (place.next >= place.end) return [];
      const answer = await this.#ask(partition, `offset=${place.next}`, Math.min(limit, REQUEST_MAX));
      // The last offsets may have no records for consumers.
      place.next = answer.next_offset > place.next ? answer.next_offset : place.end;
      return answer.records;
    });
  }

  /** Finds out whether retention has removed the records at an offset. Otherwise the error stands. */
  async #moveStart(partition, from, error) {
    const path = `topics/${part(this.topic)}/offsets?partition=${partition}`;
    const { results: [bounds] } = await ask(path, { signal: this.signal });
    if (bounds.log_start_offset <= from) throw error;
    this.places.get(partition).start = bounds.log_start_offset;
  }

  older(limit) {
    return this.#each(async (partition, place) => {
      // Offsets may be missing, in compacted topics above all: go on until something is found.
      for (let step = Math.min(limit, REQUEST_MAX); place.first > place.start; step = REQUEST_MAX) {
        const from = Math.max(place.start, place.first - step), before = place.first;
        const answer = await this.#ask(partition, `offset=${from}`, before - from)
          .catch((error) => this.#moveStart(partition, from, error));
        if (!answer) continue;
        // A page of large records ends early.
        for (let last = answer; last.records.length > 0 && last.next_offset < before;) {
          last = await this.#ask(partition, `offset=${last.next_offset}`, before - last.next_offset);
          answer.records.push(...last.records);
        }
        place.first = from;
        const found = answer.records.filter((record) => record.offset < before);
        if (found.length > 0) return found;
      }
      return [];
    });
  }

  /** Takes in records that the server sent by itself. Returns those that are new. */
  receive({ partition: { partition }, records, decoded, next_offset: next, high_watermark: end }) {
    complete(records, partition, decoded);
    let place = this.places.get(partition);
    if (!place) {
      this.places.set(partition, place = { first: records[0]?.offset ?? next, next: -1, start: 0, end });
    }
    const fresh = records.filter((record) => record.offset >= place.next);
    place.next = Math.max(place.next, next);
    place.end = end;
    return fresh;
  }

  /** Where to go on, as the server writes it: 0=43,1=7. */
  get position() {
    return [...this.places].map(([partition, { next }]) => `${partition}=${next}`).join(",");
  }

  /** Notes that records at the front or at the end are no longer there. */
  forget(records, isFront) {
    for (const { partition, offset } of records) {
      const place = this.places.get(partition);
      if (isFront) place.first = Math.max(place.first, offset + 1);
      else place.next = Math.min(place.next, offset);
    }
  }
}

"""#),
        ConsoleFile(
            path: "/console/record-filter.js", contentType: "text/javascript; charset=utf-8",
            etag: #""86e867842d06f8e9""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Filters the loaded records by key, header or JSON field. `RecordFilter.swift` has the same rules for a search.

import { h, searchField, select } from "./dom.js";
import { decode, lenient } from "./encoding.js";

/**
 * A record as the API returns it, with bytes in base64.
 * @typedef {{partition: number, offset: number, timestamp_ms?: number, key?: string, value?: string,
 *   headers: {name: string, value?: string}[], decoded?: Record<string, {json?: string}>}} LogRecord
 */

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** @param {string | undefined} base64 */
const texts = (base64) => (base64 === undefined ? [] : [lenient.decode(decode(base64))]);

/**
 * A key or a value as its schema decodes it, or else as text.
 * @param {LogRecord} record
 * @param {"key" | "value"} side
 */
function content(record, side) {
  const decoded = record.decoded?.[side]?.json;
  return decoded === undefined ? texts(record[side]) : [decoded.replace(/^"(.*)"$/s, "$1")];
}

/**
 * The scalars at or below a dotted path. An array is indexed by a number, or else searched as a whole.
 * @param {unknown} node
 * @param {string} path
 * @returns {string[]}
 */
function scalars(node, path) {
  if (node === null || typeof node !== "object") return path ? [] : [String(node)];
  const searchesAll = !path || Array.isArray(node) && !/^\d+(\.|$)/.test(path);
  return Object.entries(node).flatMap(([name, child]) => {
    if (searchesAll) return scalars(child, path);
    return path === name || path.startsWith(`${name}.`) ? scalars(child, path.slice(name.length + 1)) : [];
  });
}

/**
 * @param {string} source
 * @param {string} path
 */
function jsonField(source, path) {
  try {
    // The expression takes linear time only on valid JSON.
    JSON.parse(source);
    // Numbers are parsed as strings, so that 64-bit ids keep all their digits.
    const quoted = source.replace(STRING_OR_NUMBER, (token) => (token[0] === '"' ? token : `"${token}"`));
    return scalars(JSON.parse(quoted), path);
  } catch {
    // A value that is not JSON, or is nested too deeply, has no fields.
    return [];
  }
}

/** @type {Record<string, (record: LogRecord, name: string) => string[]>} */
const CANDIDATES = {
  all: (record) => [
    ...content(record, "key"),
    ...content(record, "value"),
    ...record.headers.flatMap((header) => [header.name, ...texts(header.value)]),
  ],
  key: (record) => content(record, "key"),
  header: ({ headers }, name) =>
    headers.filter((header) => !name || header.name === name).flatMap(({ value }) => texts(value ?? "")),
  json: (record, path) => content(record, "value").flatMap((source) => jsonField(source, path)),
};

/** The controls of a filter, and its test. */
export class RecordFilter {
  /**
   * @param {URLSearchParams} query The initial state, as `save` writes it.
   * @param {() => void} onChange
   */
  constructor(query, onChange) {
    this.inputs = {
      by: select({ "aria-label": "Filter by" }, {
        all: "Whole record",
        key: "Key",
        header: "Header",
        json: "JSON field",
      }),
      name: h("input"),
      match: select({ "aria-label": "Comparison" }, { contains: "contains", equals: "equals" }),
      search: searchField("Search records"),
    };
    for (const [name, input] of Object.entries(this.inputs)) {
      input.value = query.get(name) ?? "";
      if (input.selectedIndex < 0) input.selectedIndex = 0;
      input.addEventListener("input", () => {
        this.labelName();
        onChange();
      });
    }
    this.labelName();
    this.node = h("div.filter", { role: "search" }, Object.values(this.inputs));
  }

  labelName() {
    const { by, name } = this.inputs;
    name.hidden = by.value !== "header" && by.value !== "json";
    name.setAttribute("aria-label", by.value === "json" ? "Field path" : "Header name");
    name.placeholder = by.value === "json" ? "Path, e.g. user.id" : "Header name";
  }

  get isActive() {
    const { name, search } = this.inputs;
    return search.value !== "" || !name.hidden && name.value !== "";
  }

  /**
   * The records that match. Without a search text, the header or field only has to exist.
   * @param {LogRecord[]} records
   */
  apply(records) {
    if (!this.isActive) return records;
    const { by, name, match, search } = this.inputs;
    const exact = match.value === "equals" && search.value, fragment = search.value.trim().toLowerCase();
    return records.filter((record) =>
      CANDIDATES[by.value](record, name.value).some((text) =>
        exact ? text === exact : text.toLowerCase().includes(fragment)
      )
    );
  }

  /** The filter as the parameters of a search on the server. */
  get parameters() {
    const { by, name, match, search } = this.inputs;
    const text = match.value === "equals" ? search.value : search.value.trim();
    return new URLSearchParams({ by: by.value, name: name.hidden ? "" : name.value, match: match.value, text });
  }

  /** @param {URLSearchParams} query */
  save(query) {
    if (!this.isActive) return;
    for (const [name, input] of Object.entries(this.inputs)) {
      if (input.value && !input.hidden) query.set(name, input.value);
    }
  }
}

"""#),
        ConsoleFile(
            path: "/console/records.js", contentType: "text/javascript; charset=utf-8",
            etag: #""d0453a97c53310d7""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The contents of records: bytes as text, JSON or hex, and a list that makes only the rows in view.

import { bytes, count, time, ZONE, zonedTime } from "./format.js";
import { sourceOf } from "./dead-letters.js";
import { copyButton, h, mark, say } from "./dom.js";
import { decode, lenient, validText } from "./encoding.js";

/** The bytes of a row that are looked at. */
const PREVIEW_BYTES = 240;
/** The bytes of a value that are written into the page. A copy has all. */
const SHOWN_BYTES = 200_000, HEX_BYTES = 16_384;

const CONTROLS = /[\u0000-\u0008\u000e-\u001f\u007f]/;

/** The text that bytes are, or undefined. */
export function printable(content) {
  const found = validText(content);
  return CONTROLS.test(found ?? "") ? undefined : found;
}

/** Bytes as hexadecimal digits. */
export const hex = (content) => Array.from(content, (byte) => byte.toString(16).padStart(2, "0")).join(" ");

/** The beginning of some bytes on one line, and whether they are text. */
function preview(base64) {
  if (base64 === undefined) return { words: "null", kind: "none" };
  const content = decode(base64.slice(0, (PREVIEW_BYTES / 3) * 4));
  // The cut may be within a character.
  for (let cut = 0; cut < 4; cut += 1) {
    const found = printable(content.subarray(0, content.length - cut));
    if (found !== undefined && (cut === 0 || base64.length > (PREVIEW_BYTES / 3) * 4)) {
      return { words: found.replace(/\s+/g, " ") || "empty", kind: found ? "text" : "none" };
    }
  }
  return { words: hex(content.subarray(0, 40)), kind: "hex" };
}

const TOKENS = /("(?:[^"\\]|\\.)*")(\s*:)?|[{}[\],]|[^\s"{}[\],:]+/g;

/** JSON in lines, from its own text: numbers keep all their digits. */
export function json(source) {
  const nodes = [];
  let depth = 0, last = "";
  const next = (step = 0) => {
    depth += step;
    nodes.push(`\n${"  ".repeat(depth)}`);
  };
  for (const [token, string, colon] of source.matchAll(TOKENS)) {
    const closes = token === "}" || token === "]";
    if (closes && "{[".includes(last)) depth -= 1;
    else if (closes) next(-1);
    else if (last === "{" || last === "[" || last === ",") next();
    if (string) nodes.push(h("span", { class: colon ? "name" : "string" }, string), colon ? ": " : "");
    else nodes.push("{}[],".includes(token) ? token : h("span.number", token));
    if (token === "{" || token === "[") depth += 1;
    last = token;
  }
  return nodes;
}

/** The same as text. */
export const jsonText = (source) => json(source).map((node) => node.textContent ?? node).join("");

/** The classic dump: offset, bytes, characters. */
function dump(content) {
  const lines = [];
  for (let at = 0; at < Math.min(content.length, HEX_BYTES); at += 16) {
    const row = content.subarray(at, at + 16);
    const characters = Array.from(row, (byte) => (byte > 31 && byte < 127 ? String.fromCharCode(byte) : "·"));
    lines.push(`${at.toString(16).padStart(6, "0")}  ${hex(row).padEnd(47)}  ${characters.join("")}`);
  }
  return lines.join("\n");
}

function isJSON(found) {
  if (found === undefined || !/^\s*[{[]/.test(found)) return false;
  try {
    JSON.parse(found);
    return true;
  } catch {
    return false;
  }
}

/** Some bytes, with a choice of how to read them. `decoded` is their JSON by a schema, or the reason against it. */
function reading(label, base64, absent, decoded) {
  if (base64 === undefined) return h("section", h("h3", label), h("p.none", absent));
  const content = decode(base64), found = printable(content);
  const views = {
    ...(isJSON(found) && content.length < SHOWN_BYTES && { JSON: () => json(found) }),
    ...(decoded?.json !== undefined && {
      JSON: () => (decoded.json.length < SHOWN_BYTES ? json(decoded.json) : [decoded.json.slice(0, SHOWN_BYTES)]),
    }),
    Text: () => [lenient.decode(content.subarray(0, SHOWN_BYTES))],
    Hex: () => [dump(content)],
  };
  const pre = h("pre", { tabindex: 0, "aria-label": label });
  const rest = h("small");
  const buttons = Object.keys(views).map((name) => h("button", { onclick: () => show(name) }, name));
  const show = (name) => {
    buttons.forEach((button) => mark(button, "aria-pressed", button.textContent === name));
    // A JSON value may have more nodes than a call takes arguments.
    pre.replaceChildren();
    for (const node of views[name]()) pre.append(node);
    const limit = name === "Hex" ? HEX_BYTES : SHOWN_BYTES;
    const size = name === "JSON" ? decoded?.json?.length ?? 0 : content.length;
    say(rest, size > limit ? `Showing the first ${bytes(limit)} of ${bytes(size)}.` : "");
  };
  show(views.JSON ? "JSON" : found === undefined ? "Hex" : "Text");
  return h(
    "section",
    h("h3", label, h("small", bytes(content.length), decoded && `, schema ${decoded.schema}`)),
    decoded?.error && h("p.none", `Not decoded: ${decoded.error}`),
    h(
      "div.views",
      buttons,
      copyButton(() => decoded?.json ?? found ?? hex(content), `Copy the ${label.toLowerCase()}`),
    ),
    pre,
    rest,
  );
}

/** A link from a dead letter to its source record. */
function sourceLink(record) {
  const source = sourceOf(record);
  if (!source) return "";
  const { topic, partition, offset } = source;
  const href = `#/topics/${topic}/messages?partition=${partition}&offset=${offset}&exact=1`;
  return h("p.words", "Dead letter of ", h("a", { href }, `${topic}, partition ${partition}, offset ${offset}`));
}

/** All that a record has, with a button that acts on it. */
export function details(record, button, close) {
  const headers = record.headers.map(({ name, value }) => {
    const { words, kind } = preview(value);
    const whole = value ? printable(decode(value)) ?? hex(decode(value)) : words;
    return [h("dt", name), h("dd", { class: kind }, whole)];
  });
  return [
    h(
      "div.title",
      h("h2", `Offset ${count(record.offset)}`),
      h("button.quiet", { onclick: close }, "Close"),
    ),
    h(
      "p.words",
      `Partition ${record.partition}, `,
      record.timestamp_ms === undefined ? "no timestamp" : zonedTime(record.timestamp_ms),
    ),
    sourceLink(record),
    h("p.actions", button),
    reading(
      "Value",
      record.value,
      "Null (tombstone). In a compacted topic, this deletes the key.",
      record.decoded?.value,
    ),
    reading("Key", record.key, "Null.", record.decoded?.key),
    h(
      "section",
      h("h3", "Headers"),
      headers.length ? h("dl", headers) : h("p.none", "None."),
    ),
  ];
}

/** A list of records that makes only the rows in view. It stays at the end when it was there. */
export class RecordList {
  records = [];
  chosen = null;
  #rows = [];
  #made = 0;

  constructor(choose) {
    this.choose = choose;
    this.space = h("div", { class: "space", role: "presentation" });
    this.node = h(
      "div",
      { class: "records", role: "listbox", tabindex: 0, "aria-label": "Records" },
      this.space,
    );
    const headings = [`Time (${ZONE})`, "Partition", "Offset"].map((title) => h("span", { title }, title));
    this.frame = h(
      "div",
      { hidden: true },
      h("div.headings", headings, h("span.key", "Key"), h("span.value", "Value")),
      this.node,
    );
    this.node.addEventListener("scroll", () => this.draw(), { passive: true });
    this.node.addEventListener("keydown", (event) => this.#key(event));
    this.space.addEventListener("click", (event) => {
      const row = event.target.closest("[role=option]");
      if (row) this.select(this.records[row.index]);
    });
    new ResizeObserver(() => this.draw()).observe(this.node);
  }

  get rowHeight() {
    return parseFloat(getComputedStyle(this.node).getPropertyValue("--row")) || 32;
  }
  get isAtEnd() {
    return this.node.scrollTop + this.node.clientHeight >= this.node.scrollHeight - 2 * this.rowHeight;
  }

  #key(event) {
    const page = Math.max(1, Math.floor(this.node.clientHeight / this.rowHeight) - 1);
    const step =
      { ArrowUp: -1, ArrowDown: 1, PageUp: -page, PageDown: page, Home: -Infinity, End: Infinity }[event.key];
    if (!step || this.records.length === 0) return;
    event.preventDefault();
    const now = this.records.indexOf(this.chosen), last = this.records.length - 1;
    const begin = step > 0 ? 0 : last;
    const next = now < 0 && Number.isFinite(step) ? begin : Math.min(last, Math.max(0, now + step));
    this.select(this.records[next]);
    this.reveal(next);
  }

  reveal(index) {
    const height = this.rowHeight, top = index * height;
    if (top < this.node.scrollTop) this.node.scrollTop = top;
    else if (top + height > this.node.scrollTop + this.node.clientHeight) {
      this.node.scrollTop = top + height - this.node.clientHeight;
    }
    this.draw();
  }

  select(record) {
    this.chosen = record;
    this.draw();
    this.choose(record);
  }

  /** Shows other records. `removed` of them are gone from the front: those in view stay where they are. */
  show(records, { end = this.isAtEnd, removed = 0 } = {}) {
    this.records = records;
    const height = this.rowHeight, top = this.node.scrollTop;
    this.space.style.height = `${records.length * height}px`;
    this.node.scrollTop = end ? records.length * height : Math.max(0, top - removed * height);
    this.draw();
  }

  draw() {
    const height = this.rowHeight;
    const first = Math.max(0, Math.floor(this.node.scrollTop / height) - 4);
    const last = Math.min(
      this.records.length,
      Math.ceil((this.node.scrollTop + this.node.clientHeight) / height) + 4,
    );
    while (this.#rows.length < last - first) this.#rows.push(this.#row());
    while (this.#rows.length > Math.max(0, last - first)) this.#rows.pop().remove();
    let active = null;
    this.#rows.forEach((row, place) => {
      const index = first + place, record = this.records[index];
      row.index = index;
      row.style.top = `${index * height}px`;
      mark(row, "aria-posinset", index + 1);
      mark(row, "aria-setsize", this.records.length);
      mark(row, "aria-selected", String(record === this.chosen));
      if (record === this.chosen) active = row.id;
      if (row.record !== record) this.#fill(row, record);
    });
    mark(this.node, "aria-activedescendant", active);
  }

  #row() {
    const row = h(
      "div",
      { role: "option", id: `record-${this.#made += 1}` },
      h("time"),
      h("span"),
      h("b"),
      h("span.key"),
      h("span.value"),
    );
    this.space.append(row);
    return row;
  }

  #fill(row, record) {
    row.record = record;
    const [at, partition, offset, key, value] = row.children;
    say(at, record.timestamp_ms === undefined ? "–" : time(record.timestamp_ms));
    say(partition, record.partition);
    say(offset, record.offset);
    for (const [side, cell] of Object.entries({ key, value })) {
      const decoded = record.decoded?.[side]?.json?.slice(0, PREVIEW_BYTES);
      const { words, kind } = decoded ? { words: decoded, kind: "text" } : preview(record[side]);
      say(cell, words);
      cell.dataset.kind = kind;
    }
  }
}

"""#),
        ConsoleFile(
            path: "/console/register-schema.js", contentType: "text/javascript; charset=utf-8",
            etag: #""994e538f438882e0""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The dialog that registers a schema.

import { ask } from "./api.js";
import { dialog, field, h, InputError, part, select } from "./dom.js";
import { assignments } from "./format.js";

/** @type {Record<string, string>} */
export const TYPES = { AVRO: "Avro", JSON: "JSON Schema", PROTOBUF: "Protobuf" };

/** @param {string} text Lines such as `money.proto=money:2`. */
const parseReferences = (text) =>
  assignments("reference", text).map(([name, target]) => {
    const [, subject, version] = /^(.+):(\d{1,9})$/.exec(target.trim()) ?? [];
    if (!subject) throw new InputError(`The reference "${name}" must have the form name=subject:version.`);
    return { name: name.trim(), subject, version: Number(version) };
  });

/**
 * @param {(subject: string, result: {version: number, id: number, is_new: boolean}) => void} onRegistered
 * @param {string} [name] The subject.
 * @param {import("./schemas.js").Schema} [draft] The schema to start from.
 */
export function registerSchema(onRegistered, name, draft) {
  const subject = h("input", { value: name, placeholder: "TOPIC-value" }), type = select({}, TYPES);
  const text = h("textarea", { rows: 12 }, draft?.text);
  const lines = draft?.references.map((each) => `${each.name}=${each.subject}:${each.version}`);
  const references = h("textarea", { rows: 2, placeholder: "name=subject:version, one per line" }, lines?.join("\n"));
  type.value = draft?.type ?? "AVRO";
  dialog(
    "Register a schema",
    [
      h("div.pair", field("Subject", subject), field("Type", type)),
      field("Schema", text, "It must meet the subject's compatibility level."),
      field("References", references),
    ],
    "Register",
    async () => {
      const schema = { type: type.value, text: text.value, references: parseReferences(references.value) };
      const target = subject.value.trim();
      onRegistered(target, await ask(`subjects/${part(target)}/versions`, { method: "POST", body: { schema } }));
    },
    { ready: () => subject.value.trim() !== "" && text.value.trim() !== "" },
  );
}

"""#),
        ConsoleFile(
            path: "/console/replication.js", contentType: "text/javascript; charset=utf-8",
            etag: #""950b1c3fd2152733""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// A picture of how records get from leaders to their followers.

import { follow } from "./api.js";
import { live } from "./figures.js";
import { commas, count, number, short } from "./format.js";
import { h, keepInAddress, mark, Part, part, Rows, say, svg } from "./dom.js";
import { isOwn } from "./topics.js";

const WIDTH = 520, HEIGHT = 300;
/** Leaves room for the labels of the outer servers. */
const VIEW_BOX = `0 -22 ${WIDTH} ${HEIGHT + 30}`;

/** The servers as cut logs, and an arrow from each leader to its followers. */
class Picture {
  #nodes = new Map();
  #arrows = new Map();
  #ends = new Map();

  constructor() {
    this.arrows = svg("g");
    this.nodes = svg("g");
    this.node = svg(
      "svg",
      { class: "replication", viewBox: VIEW_BOX, role: "img", "aria-label": "Replication" },
      svg(
        "defs",
        ["good", "behind", "away"].map((tone) =>
          svg("marker", {
            id: `tip-${tone}`,
            class: tone,
            viewBox: "0 0 8 8",
            refX: 6,
            refY: 4,
            markerWidth: 7,
            markerHeight: 7,
            orient: "auto-start-reverse",
          }, svg("path", { d: "M0 .5L7 4L0 7.5Z" }))
        ),
      ),
      this.arrows,
      this.nodes,
    );
  }

  #place(index, total) {
    if (total === 1) return [WIDTH / 2, HEIGHT / 2 - 10];
    const angle = Math.PI * (2 * index / total - (total === 2 ? 1 : 0.5));
    return [
      WIDTH / 2 + Math.cos(angle) * 185,
      HEIGHT / 2 - 8 + Math.sin(angle) * (total === 3 ? 98 : 100) + (total === 3 ? 16 : 0),
    ];
  }

  /** Shows the replicas of these partitions. */
  show(servers, partitions) {
    const places = new Map(
      servers.map((server, index) => [server.number, this.#place(index, servers.length)]),
    );
    const leads = new Map();
    for (const { leader } of partitions) leads.set(leader, (leads.get(leader) ?? 0) + 1);
    for (const server of servers) {
      this.#drawServer(server, places.get(server.number), leads.get(server.number) ?? 0);
    }
    const links = new Map();
    for (const { partition, leader, high_watermark: end, replicas } of partitions) {
      const moves = this.#ends.get(partition) < end;
      this.#ends.set(partition, end);
      for (const replica of replicas) {
        if (replica.server === leader || !places.has(leader) || !places.has(replica.server)) continue;
        const key = `${leader} ${replica.server}`;
        const link = links.get(key) ??
          { from: places.get(leader), to: places.get(replica.server), lag: 0, isAway: false, moves: false };
        link.lag += replica.lag_records;
        link.isAway ||= !replica.in_sync;
        link.moves ||= moves;
        links.set(key, link);
      }
    }
    for (const [key, arrow] of this.#arrows) {
      if (links.has(key)) continue;
      arrow.remove();
      this.#arrows.delete(key);
    }
    for (const [key, link] of links) this.#drawLink(key, link);
  }

  #drawServer(server, [x, y], leads) {
    let made = this.#nodes.get(server.number);
    if (!made) {
      made = { rings: svg("g"), name: svg("text"), leads: svg("text.small") };
      made.node = svg("g", made.rings, made.name, made.leads);
      this.#nodes.set(server.number, made);
      this.nodes.append(made.node);
    }
    mark(made.node, "transform", `translate(${x.toFixed(1)} ${y.toFixed(1)})`);
    mark(made.node, "class", server.state === "connected" ? "log" : "log away");
    // Labels face away from the arrows.
    const top = y < HEIGHT / 3 ? -51 : 46;
    mark(made.name, "y", top);
    mark(made.leads, "y", top + 15);
    // A ring for each partition that it leads here, as far as there is room.
    const rings = Math.min(7, Math.max(1, leads));
    if (made.rings.childElementCount !== rings + 1) {
      made.rings.replaceChildren(
        svg("circle", { r: 28, class: "bark" }),
        ...Array.from({ length: rings }, (_, ring) =>
          svg("circle", {
            r: (24 * (ring + 1)) / (rings + 1) + 1,
            cx: -(rings - ring) * 0.5,
            cy: (rings - ring) * 0.5,
          })),
      );
    }
    say(made.name, server.name);
    say(
      made.leads,
      server.state === "connected" ? number(leads, "leader") : server.state,
    );
  }

  #drawLink(key, { from, to, lag, isAway, moves }) {
    let arrow = this.#arrows.get(key);
    if (!arrow) {
      arrow = svg("g", svg("path"), svg("text.small"));
      this.#arrows.set(key, arrow);
      this.arrows.append(arrow);
    }
    const [dx, dy] = [to[0] - from[0], to[1] - from[1]], length = Math.hypot(dx, dy);
    const [ux, uy] = [dx / length, dy / length], bend = 13, gap = 35;
    // The way back bends to the other side.
    const at = (along, aside) => {
      const [x, y] = [from[0] + ux * along - uy * aside, from[1] + uy * along + ux * aside];
      return `${x.toFixed(1)} ${y.toFixed(1)}`;
    };
    const tone = isAway ? "away" : lag > 1000 ? "behind" : "good";
    const [path, text] = arrow.children;
    mark(path, "d", `M${at(gap, 5)}Q${at(length / 2, bend * 2)} ${at(length - gap, 5)}`);
    mark(path, "marker-end", `url(#tip-${tone})`);
    mark(arrow, "class", `link ${tone}${moves ? " moving" : ""}`);
    const [x, y] = at(length / 2, bend + 12 + 26 * Math.abs(uy)).split(" ");
    mark(text, "x", x);
    mark(text, "y", y);
    say(text, isAway || lag > 1000 ? `lag ${short(lag)}` : "");
  }
}

/** A partition: its leader, and how far each follower is. */
function replicaRow({ partition }) {
  return h("li", h("b", `Partition ${partition}`), h("span.way"));
}

function changeReplicas(row, { replicas }, name) {
  const text = replicas.map(({ server, role, lag_records: lag, in_sync: isInSync }) => {
    if (role === "leader") return name(server);
    const state = lag > 0 ? `lag ${short(lag)}` : isInSync ? "in sync" : "out of sync";
    return commas(`${name(server)} ${state}`, role === "learner" && "learner");
  });
  if (row.told === text.join()) return;
  row.told = text.join();
  row.lastChild.replaceChildren(
    ...text.map((words, index) =>
      h("span", { class: replicas[index].in_sync ? "" : "away" }, index === 0 ? h("strong", words) : words)
    ),
  );
}

export function replication(view, signal, query, state) {
  const content = new Part("Replication", { class: "wide" });
  const names = h("datalist", { id: "topic-names" });
  const input = h("input", {
    type: "text",
    list: "topic-names",
    "aria-label": "Topic",
    value: query.get("topic"),
  });
  const picture = new Picture();
  const body = h("ol.replicas");
  const name = (id) => state.servers.find((server) => server.number === id)?.name ?? `server ${id}`;
  const rows = new Rows(body, {
    key: ({ partition }) => partition,
    step: 12,
    make: replicaRow,
    change: (row, partition) => changeReplicas(row, partition, name),
  });
  content.heading.after(h("label.choice", "of topic", input, names));
  content.body.append(h("div.two", picture.node, h("div", body, rows.more)));
  view.append(content.node);
  const refresh = follow(
    content,
    2,
    signal,
    () => `topics/${part(input.value)}/storage`,
    ({ partitions }) => {
      state.partitions = partitions;
      draw();
    },
  );
  const draw = () => {
    if (!state.servers.length || !state.partitions) return;
    // A single server has no links to draw.
    mark(picture.node, "hidden", state.servers.length === 1 && "");
    picture.show(state.servers, state.partitions);
    rows.show(state.partitions);
    const followers = state.partitions.flatMap(({ replicas }) =>
      replicas.filter(({ role }) => role !== "leader")
    );
    const late = followers.filter((replica) => !replica.in_sync);
    const places = [...new Set(late.map(({ server }) => name(server)))].join(", ");
    let words = "All replicas are in sync.";
    if (followers.length === 0) words = "Replication factor: 1.";
    if (late.length) {
      words = `${count(late.length)} of ${number(followers.length, "follower")} out of sync, on ${places}.`;
    }
    content.say(words);
    mark(picture.node, "aria-label", words);
  };
  input.addEventListener("change", () => {
    state.partitions = null;
    keepInAddress(`#/servers?topic=${part(input.value)}`);
    refresh();
  });
  input.addEventListener("focus", () => input.select());
  return { draw, input, names, refresh };
}

/** The topic with the most traffic, or else any. */
export function interesting(topics) {
  const names = new Set(topics.map((topic) => topic.name));
  const busiest = [...live.topics.values()].filter((topic) => names.has(topic.name) && topic.in.latest > 0)
    .sort((one, other) => other.in.latest - one.in.latest)[0];
  return busiest?.name ?? topics.find((topic) => !isOwn(topic.name))?.name ?? topics[0]?.name;
}

"""#),
        ConsoleFile(
            path: "/console/reset-offsets.js", contentType: "text/javascript; charset=utf-8",
            etag: #""26afe4529f12deb7""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The dialog that resets a group's offsets. A dry run of the same request must come first.

import { ask } from "./api.js";
import { DataTable } from "./data-table.js";
import { complaint, dialog, field, h, InputError, part, select } from "./dom.js";
import { count, integer, ZONE } from "./format.js";

/** @typedef {{partition: {topic: string, partition: number}, old_offset?: number, new_offset: number}} Reset */

/** @param {Reset} reset */
function effect({ old_offset: before, new_offset: after }) {
  if (before === undefined) return "first commit";
  if (after === before) return "unchanged";
  return after < before ? `replays ${count(before - after)}` : `skips ${count(after - before)}`;
}

/** @type {import("./data-table.js").Column<Reset>[]} */
const COLUMNS = [
  ["Topic", ({ partition }) => partition.topic],
  ["Partition", ({ partition }) => partition.partition, "number"],
  ["Current", (reset) => count(reset.old_offset), "number"],
  ["New", (reset) => count(reset.new_offset), "number"],
  ["Effect", effect, "number"],
];

/**
 * The fields of the dialog, and the request that they describe.
 * @param {string[]} topics
 */
function resetForm(topics) {
  const topic = h("input", { list: "group-topics", placeholder: "all with offsets" });
  const partitions = h("input", { placeholder: "all, or e.g. 0, 2" });
  const target = select({}, {
    earliest: "Earliest offset",
    latest: "Latest offset",
    offset: "Specific offset",
    timestamp_ms: "Timestamp",
    shift: "Shift from current",
  });
  /** @type {Record<string, HTMLLabelElement & {control: HTMLInputElement}>} */
  const values = {
    offset: field("Offset", h("input", { inputmode: "numeric" })),
    timestamp_ms: field(`Time (${ZONE})`, h("input", { type: "datetime-local", step: 1 })),
    shift: field("Shift by", h("input", { placeholder: "e.g. -100" })),
  };
  const update = () => {
    for (const [name, label] of Object.entries(values)) label.hidden = name !== target.value;
    partitions.disabled = !topic.value.trim();
  };
  const position = () => {
    const text = values[target.value]?.control.value;
    if (text === undefined) return {};
    if (target.value !== "timestamp_ms") return integer(`The ${target.value}`, text);
    if (!text) throw new InputError("Enter a date and a time.");
    return new Date(text).getTime();
  };
  const numbers = () =>
    String(partitions.value).split(/[\s,]+/).filter(Boolean).map((text) => integer("A partition", text));
  update();
  return {
    node: h(
      "div.pair",
      { oninput: update },
      [field("Topic", topic), field("Partitions", partitions), field("Reset to", target)],
      Object.values(values),
      h("datalist", { id: "group-topics" }, topics.map((value) => h("option", { value }))),
    ),
    request: () => ({
      topics: partitions.disabled ? [] : [{ topic: topic.value.trim(), partitions: numbers() }],
      [target.value]: position(),
    }),
  };
}

/**
 * @param {string} group
 * @param {string[]} topics The topics to suggest.
 * @param {(resets: Reset[]) => void} onReset
 */
export function resetOffsets(group, topics, onReset) {
  const form = resetForm(topics), result = h("div", { "aria-live": "polite" });
  const table = new DataTable("Preview", ({ partition }) => JSON.stringify(partition), COLUMNS);
  /** @param {boolean} dry_run */
  const send = async (dry_run) => {
    const body = { ...form.request(), dry_run };
    return (await ask(`groups/${part(group)}/reset-offsets`, { method: "POST", body })).resets;
  };
  let version = 0;
  const discardPreview = () => {
    result.replaceChildren();
    return version += 1;
  };
  form.node.addEventListener("input", discardPreview);
  const preview = async () => {
    const requested = discardPreview();
    updateButton();
    try {
      const resets = await send(true);
      if (requested !== version) return;
      table.show(resets);
      result.append(resets.length ? table.node : "No committed offsets to reset. Enter a topic.");
    } catch (error) {
      if (requested === version) result.append(complaint(error));
    }
    updateButton();
  };
  const updateButton = dialog(
    `Reset offsets of ${group}`,
    [
      h("p.words", "Stop the group's consumers first. The preview changes nothing."),
      h("p.words", "A share group forgets its records in flight and their pending dead letters."),
      form.node,
      h("p", h("button", { onclick: preview }, "Preview")),
      result,
    ],
    "Reset offsets",
    async () => onReset(await send(false)),
    { danger: true, ready: () => table.node.isConnected },
  );
}

"""#),
        ConsoleFile(
            path: "/console/rules.js", contentType: "text/javascript; charset=utf-8",
            etag: #""f8c83d43fda7db32""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Lists, adds, removes and tests access rules (ACLs).

import { AccessList } from "./access-list.js";
import { ask } from "./api.js";
import { DataTable } from "./data-table.js";
import { complaint, confirmAction, dialog, field, h, Part, searchField, select } from "./dom.js";
import { number } from "./format.js";

/**
 * @typedef {{effect: string, principal: string, operation: string, resource_type: string, name: string,
 *   prefix: boolean, host: string}} Rule
 * @typedef {import("./access-list.js").Change} Change
 */

/** @type {Record<string, string>} */
const RESOURCES = { TOPIC: "topic", GROUP: "group", TRANSACTIONAL_ID: "transactional id", CLUSTER: "cluster" };

const CONFIGS = ["DESCRIBE_CONFIGS", "ALTER_CONFIGS"];
/** @type {Record<string, string[]>} */
const OPERATIONS = {
  TOPIC: ["READ", "WRITE", "DESCRIBE", "CREATE", "DELETE", "ALTER", ...CONFIGS],
  GROUP: ["READ", "DESCRIBE", "DELETE", ...CONFIGS],
  TRANSACTIONAL_ID: ["WRITE", "DESCRIBE"],
  CLUSTER: ["DESCRIBE", "CREATE", "DELETE", "ALTER", ...CONFIGS, "CLUSTER_ACTION", "IDEMPOTENT_WRITE"],
};

/** @param {Rule} rule */
const ruleText = ({ effect, principal, operation, resource_type: type, name, prefix, host }) =>
  `${effect} ${JSON.stringify(principal)} ${operation} on ${RESOURCES[type] ?? type}` +
  `${prefix ? " prefix" : ""} ${JSON.stringify(name)}${host === "*" ? "" : ` from ${host}`}`;

/** @type {import("./data-table.js").Column<Rule>[]} */
const COLUMNS = [
  ["Principal", ({ principal }) => principal],
  ["Effect", ({ effect }) => (effect === "DENY" ? h("b.bad", effect) : effect), "nowrap"],
  ["Operation", ({ operation }) => operation, "nowrap"],
  ["Resource type", ({ resource_type: type }) => RESOURCES[type] ?? type, "nowrap"],
  ["Resource name", ({ name }) => name],
  ["Pattern", ({ prefix }) => (prefix ? "prefixed" : "literal"), "nowrap"],
  ["Host", ({ host }) => host, "nowrap"],
];

/**
 * The fields that a rule and an access check share.
 * @param {string[]} extraOperations
 */
function requestFields(...extraOperations) {
  const principal = h("input"), name = h("input"), host = h("input", { placeholder: "IP address (optional)" });
  const type = select({}, RESOURCES), operation = h("select");
  const update = () => {
    const choices = [...OPERATIONS[type.value], ...extraOperations], previous = operation.value;
    operation.replaceChildren(...choices.map((text) => h("option", { selected: text === previous }, text)));
    name.disabled = type.value === "CLUSTER";
  };
  type.addEventListener("input", update);
  update();
  return {
    nodes: [
      field("Principal", principal),
      field("Host", host),
      field("Resource type", type),
      field("Resource name", name),
      field("Operation", operation),
    ],
    read: () => ({
      principal: principal.value.trim(),
      operation: operation.value,
      resource_type: type.value,
      name: name.disabled ? "kafka-cluster" : name.value.trim(),
      host: host.value.trim(),
    }),
  };
}

/** @param {Change} change */
function add(change) {
  const { nodes, read } = requestFields("ALL");
  const effect = select({}, { ALLOW: "ALLOW", DENY: "DENY" });
  const rule = () => {
    const { name, ...fields } = read(), prefix = name !== "*" && name.endsWith("*");
    return { ...fields, effect: effect.value, name: prefix ? name.slice(0, -1) : name, prefix };
  };
  dialog(
    "Add an access rule",
    [
      h("p.words", "* matches any principal or resource name. A resource name such as shop-* is a prefix."),
      h("p.words", "The principal Group:NAME matches every token with that group."),
      h("div.pair", nodes, field("Effect", effect)),
    ],
    "Add rule",
    () => change("POST", "access/rules", { rules: [rule()] }),
    { ready: () => Boolean(read().principal && read().name) },
  );
}

/**
 * @param {Rule} rule
 * @param {Change} change
 */
function remove(rule, change) {
  const { prefix, ...fields } = rule, filter = { ...fields, name_match: prefix ? "PREFIXED" : "LITERAL" };
  const submit = () => change("POST", "access/rules/remove", { filter });
  confirmAction("Remove an access rule", ruleText(rule), "Remove rule", submit);
}

/** @param {AbortSignal} signal */
export function rules(signal) {
  const list = new AccessList("Access rules (ACLs)", "DESCRIBE"), warnings = h("ul.warning");
  const table = new DataTable("Access rules", ruleText, COLUMNS, { Remove: (rule) => remove(rule, list.change) });
  list.addButton("Add rule", () => add(list.change));
  const search = searchField("Search rules");
  /** @type {Rule[]} */
  let all = [];
  const show = () => {
    const wanted = search.value.trim().toLowerCase();
    table.show(all.filter((rule) => ruleText(rule).toLowerCase().includes(wanted)));
  };
  search.addEventListener("input", show);
  return list.start("access/rules", signal, [h("div.tools", search), warnings, table.node], (response) => {
    all = response.rules;
    show();
    warnings.replaceChildren(...response.warnings.map((/** @type {string} */ text) => h("li", `Warning: ${text}`)));
    return all.length ? `${number(all.length, "rule")}. DENY takes precedence over ALLOW.` : "No rules.";
  });
}

/** The form that evaluates the rules for a request. */
export function accessCheck() {
  const content = new Part("Check access"), { nodes, read } = requestFields();
  const result = h("div.answer", { role: "status" });
  /** @param {Event} event */
  const onsubmit = async (event) => {
    event.preventDefault();
    try {
      const { allowed, rule, mode, warnings } = await ask(`access/check?${new URLSearchParams(read())}`);
      result.replaceChildren(
        allowed ? h("strong.in", "Allowed. ") : h("strong.bad", "Denied. "),
        rule ? `Matching rule: ${ruleText(rule)}.` : "No rule matches.",
        mode === "enforce" ? "" : " The rules are not enforced.",
        ...warnings.map((/** @type {string} */ text) => h("p.warning", `Warning: ${text}`)),
      );
    } catch (error) {
      result.replaceChildren(complaint(error));
    }
  };
  content.say("Shows which rule decides a request.");
  content.body.append(h("form.tester", { onsubmit }, nodes, h("button", { type: "submit" }, "Check")), result);
  return content.node;
}

"""#),
        ConsoleFile(
            path: "/console/schemas.js", contentType: "text/javascript; charset=utf-8",
            etag: #""9d75a168eece0f09""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The subjects of the schema registry, their versions, and the differences between two of them.

import { ask, poll } from "./api.js";
import { difference } from "./difference.js";
import { number } from "./format.js";
import { h, keepInAddress, Part, part, Rows, say, searchField, select, table } from "./dom.js";
import { jsonText } from "./records.js";
import { registerSchema, TYPES } from "./register-schema.js";

/**
 * @typedef {{version: number, id: number, type: string, deleted: boolean}} Version
 * @typedef {{name: string, versions: Version[], level: string, mode: string}} Subject
 * @typedef {{type: string, text: string, id: number, problem: string,
 *   references: {name: string, subject: string, version: number}[]}} Schema
 */

/**
 * @param {string} name
 * @param {string} [query]
 */
const address = (name, query) => `#/schemas/${part(name)}${query ? `?${query}` : ""}`;

/**
 * @param {AbortSignal} signal
 * @returns {Promise<Subject[]>}
 */
async function allSubjects(signal) {
  /** @type {Subject[]} */
  const all = [];
  for (let page = { subjects: [], has_more: true }; page.has_more; all.push(...page.subjects)) {
    page = await ask(`subjects?after=${part(all.at(-1)?.name ?? "")}`, { signal });
  }
  return all;
}

/**
 * The page with all subjects.
 * @param {HTMLElement} view
 * @param {{signal: AbortSignal}} options
 */
export function schemas(view, { signal }) {
  const content = new Part("Schemas", { class: "page" });
  content.heading.replaceWith(h("h1", "Schemas"));
  const search = searchField("Search subjects");
  const list = table(
    "Subjects",
    h("th", "Subject"),
    h("th", "Type"),
    h("th.number", "Version"),
    h("th.number.extra", "Id"),
    h("th.extra", "Compatibility"),
  );
  const rows = new Rows(list.body, {
    /** @param {Subject} subject */
    key: ({ name }) => name,
    /** @param {Subject} subject */
    make: ({ name }) =>
      h(
        "tr",
        h("th", { scope: "row" }, h("a", { href: address(name) }, name)),
        ["td", "td.number", "td.number.extra", "td.extra"].map((cell) => h(cell)),
      ),
    /** @type {(...given: any[]) => void} */
    change: (/** @type {HTMLTableRowElement} */ row, /** @type {Subject} */ { versions: [latest], level }) =>
      [TYPES[latest.type], latest.version, latest.id, level].forEach((text, at) => say(row.cells[at + 1], text)),
  });
  /** @type {Subject[]} */
  let all = [];
  const show = () => {
    const found = all.filter(({ name }) => name.toLowerCase().includes(search.value.trim().toLowerCase()));
    rows.show(found);
    list.node.hidden = found.length === 0;
    content.say(all.length ? `${number(found.length, "subject")}.` : "No schemas.");
  };
  search.addEventListener("input", show);
  list.node.hidden = true;
  const register = () => registerSchema((name, { version }) => location.hash = address(name, `version=${version}`));
  content.body.append(h("div.tools", search, h("button.main", { onclick: register }, "Register a schema")), list.node, rows.more);
  view.append(content.node);
  poll(content, 10, signal, async () => {
    all = await allSubjects(signal);
    show();
  });
  return "Schemas";
}

/** @param {Schema} schema */
const lines = ({ type, text, problem }) =>
  (type === "PROTOBUF" || problem ? text : jsonText(text)).trimEnd().split("\n");

/**
 * A schema, with the lines marked that differ from an earlier one.
 * @param {Schema} schema
 * @param {Schema} earlier
 */
function source(schema, earlier) {
  const pre = h("pre.schema", { tabindex: 0, "aria-label": "Schema" });
  for (const { sign, line } of difference(lines(earlier), lines(schema))) {
    pre.append(h({ "+": "ins", "-": "del", " ": "span" }[sign], `${sign} ${line}\n`));
  }
  const links = schema.references.map(({ name, subject, version }) =>
    h("li", `${name}: `, h("a", { href: address(subject, `version=${version}`) }, `${subject}, version ${version}`))
  );
  const warning = schema.problem ? [h("p", `Records of this version are not decoded, since ${schema.problem}`)] : [];
  return [...warning, pre, ...(links.length ? [h("h2", "References"), h("ul", links)] : [])];
}

/**
 * The page of one subject.
 * @param {HTMLElement} view
 * @param {{signal: AbortSignal, name: string, query: URLSearchParams}} options
 */
export function subject(view, { signal, name, query }) {
  const content = new Part(name, { class: "page" });
  /** @type {Schema | undefined} */
  let draft;
  const register = h("button", { onclick: () => registerSchema(onRegistered, name, draft) }, "Register a version");
  content.heading.replaceWith(h("div.title", h("h1", name), register));
  const tools = h("div.tools"), text = h("div"), notice = h("p.notice", { role: "status" });
  content.body.append(notice, tools, text);
  view.append(content.node);
  let version = query.get("version"), base = query.get("compare"), shown = "";
  /** @param {string} wanted */
  const read = async (wanted) => {
    const { schema, problem } = await ask(`subjects/${part(name)}/versions/${wanted}?check=true`, { signal });
    return { ...schema, problem };
  };
  const refresh = poll(content, 10, signal, async () => {
    /** @type {{subject: Subject}} */
    const { subject: { versions, level, mode } } = await ask(`subjects/${part(name)}`, { signal });
    const names = Object.fromEntries(
      versions.map((own) => [own.version, `Version ${own.version}, id ${own.id}${own.deleted ? ", deleted" : ""}`]),
    );
    const numbers = Object.keys(names);
    const chosen = version && numbers.includes(version) ? version : numbers.at(-1);
    if (!chosen) {
      content.say("This subject has no versions.");
      content.body.hidden = true;
      return;
    }
    const other = base === "" || base && numbers.includes(base) ? base : numbers[numbers.indexOf(chosen) - 1] ?? "";
    const state = JSON.stringify([names, chosen, other]);
    if (state !== shown) {
      const [schema, earlier] = await Promise.all([read(chosen), read(other || chosen)]);
      text.replaceChildren(...source(schema, earlier));
      draft = { ...schema, text: lines(schema).join("\n") };
      if (!tools.contains(document.activeElement) || !shown.startsWith(`[${JSON.stringify(names)}`)) {
        tools.replaceChildren(...controls(names));
      }
      [tools.children[0].value, tools.children[1].value] = [chosen, other];
      shown = state;
    }
    const remark = mode === "READWRITE" ? "" : `, in ${mode} mode`;
    content.say(`${TYPES[versions[numbers.indexOf(chosen)].type]}, ${number(numbers.length, "version")}, compatibility ${level}${remark}.`);
  });
  /** @type {Parameters<typeof registerSchema>[0]} */
  function onRegistered(target, result) {
    if (target !== name) return void (location.hash = address(target, `version=${result.version}`));
    say(notice, `${result.is_new ? "Registered as" : "The subject already has this schema as"} version ${result.version}.`);
    choose(String(result.version), null);
  }
  /**
   * @param {string} wanted
   * @param {string | null} compared
   */
  function choose(wanted, compared) {
    [version, base] = [wanted, compared];
    keepInAddress(address(name, `version=${wanted}${compared === null ? "" : `&compare=${compared}`}`));
    refresh();
  }
  /** @param {Record<string, string>} names */
  function controls(names) {
    const earlier = Object.entries(names).map(([key, words]) => [key, `Differences from ${words.toLowerCase()}`]);
    const own = select({ "aria-label": "Version", onchange: () => choose(own.value, null) }, names);
    const other = select(
      { "aria-label": "Compare with", onchange: () => choose(own.value, other.value) },
      { ...Object.fromEntries(earlier), "": "No differences" },
    );
    return [own, other];
  }
  return name;
}

"""#),
        ConsoleFile(
            path: "/console/servers.js", contentType: "text/javascript; charset=utf-8",
            etag: #""4d6e0db90d9c943b""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The servers: how they are, how they replicate, and what gossip knows.

import { ask, follow } from "./api.js";
import { Meter, Sparkline } from "./charts.js";
import { live, watch } from "./figures.js";
import { bytes, commas, count, number, rough, short } from "./format.js";
import { h, Part, Rows, say } from "./dom.js";
import { interesting, replication } from "./replication.js";

/** The states of servers, in words. */
const STATES = { connected: "online", silent: "connected, not responding", down: "down" };
const MODES = { maintenance: "in maintenance", draining: "draining" };

/** How busy a server is, in words. */
export const load = (processor) =>
  processor.latest >= 0 ? `CPU ${Math.round(processor.latest)}%` : "";
export const use = (figures) =>
  `${bytes(figures.memory_bytes)} memory, ${number(figures.connections, "connection")}`;

function serverRow({ number: id }) {
  const row = h("li");
  Object.assign(row, {
    name: h("h3"),
    state: h("p"),
    disk: new Meter(),
    room: h("span"),
    line: new Sparkline("in"),
    load: h("span"),
    use: h("small"),
    leads: h("small"),
    place: h("small"),
  });
  row.append(
    row.name,
    row.state,
    h("p.gauge", row.disk.node, row.room),
    h("p.gauge", row.line.node, row.load),
    row.use,
    row.leads,
    row.place,
  );
  row.dataset.server = id;
  return row;
}

function changeServer(row, server) {
  const own = live.servers.get(server.number), figures = own?.figures, isUp = server.state === "connected";
  say(row.name, server.name);
  const age = isUp && figures && `uptime ${rough(figures.uptime_ms)}`;
  say(row.state, commas(STATES[server.state] ?? server.state, MODES[server.mode], age));
  row.dataset.state = !isUp ? "error" : server.mode === "open" ? "good" : "warning";
  row.disk.set(server);
  say(row.room, isUp ? `${bytes(server.disk_free_bytes)} free` : "disk usage unknown");
  row.line.update(isUp ? own?.requests : undefined);
  say(row.load, isUp && own?.requests.latest >= 0 ? `${short(own.requests.latest)} requests/s` : "–");
  say(row.use, isUp && figures ? commas(load(own.processor), use(figures)) : "");
  say(row.leads, commas(number(server.leaders, "leader"), number(server.replicas, "replica")));
  say(row.place, commas(server.grpc_address, server.rack && `rack ${server.rack}`, server.version));
}

const GOSSIP = { alive: "good", leaving: "warning", left: "", failed: "error" };

function gossip(view, signal) {
  const content = new Part("Gossip", { class: "wide" });
  const list = h("ul.members");
  content.body.append(list);
  view.append(content.node);
  follow(content, 5, signal, "members", ({ members, gossip: own }) => {
    const alive = members.filter(({ status }) => status === "alive").length;
    const safety = own.encrypted ? "encrypted" : "not encrypted";
    const health = own.health_score > 0 ? ` Local health is degraded (score ${own.health_score} of 7).` : "";
    const words = `${count(alive)} of ${number(members.length, "member")} alive, ${safety}.${health}`;
    content.say(own.state === "running" ? words : `Gossip is ${own.state}. ${own.detail}`);
    list.replaceChildren(
      ...members.map((member) =>
        h(
          "li",
          { "data-state": GOSSIP[member.status] ?? "" },
          h("b", member.name),
          ` ${member.status} for ${rough(Math.max(0, Date.now() - member.since_ms))}`,
          h("small", `${member.address}${member.is_server ? "" : ", not a server"}`),
        )
      ),
    );
  });
}

export function servers(view, { signal, query }) {
  const state = { servers: [], partitions: null };
  const content = new Part("Servers", { class: "wide page" });
  content.heading.replaceWith(h("h1", "Servers"));
  const list = h("ul.servers");
  const rows = new Rows(list, { key: (server) => server.number, make: serverRow, change: changeServer });
  content.body.append(list);
  view.append(content.node);
  follow(content, 3, signal, "servers", ({ servers: found }) => {
    state.servers = found;
    rows.show(found);
    const up = found.filter((server) => server.state === "connected").length;
    content.say(`${count(up)} of ${number(found.length, "server")} up.`);
    picture?.draw();
  });
  watch(signal, () => rows.refresh());
  const place = h("div");
  view.append(place);
  gossip(view, signal);
  let picture;
  ask("topics", { signal }).then(({ topics }) => {
    if (topics.length === 0) return;
    if (!query.get("topic")) query.set("topic", interesting(topics));
    picture = replication(place, signal, query, state);
    picture.names.append(...topics.map((topic) => h("option", { value: topic.name })));
  }).catch(() => {});
  return "Servers";
}

"""#),
        ConsoleFile(
            path: "/console/session.js", contentType: "text/javascript; charset=utf-8",
            etag: #""92f2165485da1d4e""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// The caller's identity and permissions on the cluster. Pages use them to skip requests that would be denied.

import { ask, Refusal } from "./api.js";

/** @typedef {{principal: string, proof: string, mode: string, cluster_operations: string[]}} Permissions */

/** @type {Permissions | undefined} */
export let caller;
let hasPrompted = false;

/**
 * Whether the caller may perform an operation on the cluster; true while that is unknown.
 * @param {string} operation
 */
export const may = (operation) => caller?.cluster_operations.includes(operation) ?? true;

/** Whether the caller is anonymous and would see more after logging in. */
export const needsLogin = () => caller?.proof === "nothing" && !may("DESCRIBE");

/** Updates `caller`. An anonymous caller without permissions is prompted for a password once. */
export async function identify() {
  try {
    caller = await ask("permissions");
    if (!needsLogin() || hasPrompted) return;
    hasPrompted = true;
    caller = await ask("permissions?login", { isLogin: true });
  } catch (error) {
    // The frame and the pages report a server that fails. A cancelled prompt leaves the caller anonymous.
    if (!(error instanceof Refusal)) throw error;
  }
}

"""#),
        ConsoleFile(
            path: "/console/settings.js", contentType: "text/javascript; charset=utf-8",
            etag: #""c55ae81729d0ffe0""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Shows and changes the settings of a topic or a group.

import { ask, follow } from "./api.js";
import { DataTable } from "./data-table.js";
import { confirmAction, dialog, field, h, Part, say, select } from "./dom.js";
import { bytes, count, number, plain, setting } from "./format.js";
// @ts-expect-error: the server makes this module from its definitions of the topic settings.
import { DEFINITIONS } from "./topic-settings.js";

/** @typedef {{name: string, value: string, is_set: boolean}} Setting */

/**
 * @typedef {{records: number, deleted_records: number, deleted_bytes: number, unknown_partitions: number,
 *   shortens_retention: boolean, starts_compaction: boolean, ends_tiering: boolean}} Removal
 */

/** @type {Record<string, string>} */
const DESCRIPTIONS = {
  ...Object.fromEntries(Object.entries(DEFINITIONS).map(([name, { description }]) => [name, description])),
  "consumer.heartbeat.interval.ms": "Heartbeat interval of members that use the consumer protocol.",
  "consumer.session.timeout.ms": "Time without a heartbeat after which a consumer protocol member is removed.",
  "errors.deadletterqueue.copy.record.enable": "Whether a dead letter has the key and the value of its record.",
  "errors.deadletterqueue.topic.name": "The topic that gets a dead letter for each rejected or exhausted record.",
  "share.auto.offset.reset": "Where a share group begins in a partition: latest, earliest or by_duration:PT1H.",
  "share.delivery.count.limit": "Maximum number of deliveries of a record.",
  "share.heartbeat.interval.ms": "Heartbeat interval of share consumers.",
  "share.isolation.level": "With read_committed, records of open and aborted transactions are not delivered.",
  "share.partition.max.record.locks": "Maximum number of records in flight in each partition.",
  "share.record.lock.duration.ms": "Time after which an unacknowledged record is released.",
  "share.renew.acknowledge.enable": "Whether share consumers may renew their locks.",
  "share.retry.backoff.max.ms": "Longest wait between two deliveries of a record.",
  "share.retry.backoff.ms": "Wait before the second delivery of a record; doubled for each further one.",
  "share.session.timeout.ms": "Time without a heartbeat after which a share consumer is removed.",
};

/**
 * Hints, by the last part of a setting's name.
 * @type {Record<string, string>}
 */
const HINTS = {
  ms: "For example 30 s, 12 h or 7 d.",
  bytes: "For example 64 MiB.",
  replicas: "2 tolerates no failure: a partition rejects writes while either server is down.",
};

/**
 * A name that breaks into lines after its dots.
 * @param {string} name
 */
const breakable = (name) => name.split(/(?<=\.)/).map((word) => [word, h("wbr")]);

/** @type {import("./data-table.js").Column<Setting>[]} */
const COLUMNS = [
  ["Setting", ({ name }) => [h("code", breakable(name)), h("small.extra", DESCRIPTIONS[name])]],
  ["Value", ({ name, value, is_set: isSet }) =>
    isSet ? h("b", setting(name, value)) : [setting(name, value), h("small", "default")], "nowrap"],
];

/**
 * @param {Setting} current
 * @param {(body: object) => Promise<void>} save
 */
function edit({ name, value, is_set: isSet }, save) {
  // A rounded value would change the setting when it is saved unedited.
  const readable = setting(name, value);
  const input = h("input", { value: plain(name, readable) === value ? readable : value });
  const reset = h("input", { type: "checkbox", onchange: () => input.disabled = reset.checked });
  dialog(
    name,
    [
      DESCRIPTIONS[name] && h("p", DESCRIPTIONS[name]),
      field("Value", input, HINTS[name.replace(/.*\./, "")]),
      isSet && h("label.check", reset, "Reset to the default"),
    ],
    "Save",
    () => save(reset.checked ? { reset: [name] } : { set: { [name]: plain(name, input.value) } }),
    { ready: () => reset.checked || input.value.trim() !== "" },
  );
}

/**
 * Asks for any topic setting, also for one that the list omits until it is set.
 * @param {Setting[]} listed
 * @param {(body: object) => Promise<void>} save
 */
function add(listed, save) {
  const names = Object.keys(DEFINITIONS).map((name) => [name, name]);
  const choice = select({ onchange: describe }, { "": "Choose…", ...Object.fromEntries(names) });
  const description = h("p"), range = h("small"), input = h("input");
  function describe() {
    const name = choice.value, definition = DEFINITIONS[name];
    const current = listed.find((each) => each.name === name)?.value;
    say(description, definition?.description ?? "");
    if (!definition) return say(range, "");
    const value = setting(name, current ?? definition.initial) || "empty";
    say(range, `Valid values: ${definition.range}. ${current === undefined ? "Built-in default" : "Now"}: ${value}.`);
  }
  dialog(
    "Add a setting",
    [field("Setting", choice), description, h("label", h("span", "Value"), input, range)],
    "Save",
    () => save({ set: { [choice.value]: plain(choice.value, input.value) } }),
    { ready: () => choice.value !== "" && input.value.trim() !== "" },
  );
}

/**
 * The records that go sooner after a change, in words.
 * @param {Removal} removal
 */
function consequences(removal) {
  const records = number(removal.records, "record");
  const amount = removal.deleted_records
    ? `up to ${count(removal.deleted_records)} of ${records} (${bytes(removal.deleted_bytes)})`
    : `none of ${records}`;
  return [
    removal.ends_tiering
      ? `Ending tiering deletes ${amount}.`
      : removal.shortens_retention && `Retention deletes ${amount} now, and later ones sooner.`,
    removal.starts_compaction && `Compaction keeps only the latest of each key among ${records}.`,
    removal.unknown_partitions &&
    `${number(removal.unknown_partitions, "partition")} could not be counted, and may lose all records.`,
    "This cannot be undone.",
  ].filter(Boolean).join(" ");
}

/**
 * @param {string} path The API path that returns the settings for GET and PATCH.
 * @param {(response: any) => Setting[]} extract
 * @param {AbortSignal} signal
 * @param {string} [preview] The API path that says what a change deletes; only topics have one.
 */
export function settings(path, extract, signal, preview) {
  const content = new Part("Settings", { class: "page tab" });
  const table = new DataTable("Settings", ({ name }) => name, COLUMNS, { Change: (current) => edit(current, save) });
  /** @type {Setting[]} */
  let listed = [];
  /** @param {object} body */
  async function save(body) {
    const apply = async () => show(await ask(path, { method: "PATCH", body }));
    const removal = preview && (await ask(preview, { method: "POST", body })).removal;
    if (removal) confirmAction("Remove records?", consequences(removal), "Save and remove records", apply);
    else await apply();
  }
  /** @param {unknown} response */
  function show(response) {
    const all = extract(response), overrides = all.filter((each) => each.is_set).length;
    table.show(listed = all);
    content.say(
      all.length
        ? `${number(all.length, "setting")}, ${count(overrides)} overridden.`
        : "Viewing the settings requires the DESCRIBE_CONFIGS permission.",
    );
  }
  if (preview) content.body.append(h("div.tools", h("button", { onclick: () => add(listed, save) }, "Add a setting")));
  content.body.append(table.node);
  follow(content, 15, signal, path, show);
  return content.node;
}

"""#),
        ConsoleFile(
            path: "/console/tail.js", contentType: "text/javascript; charset=utf-8",
            etag: #""e2754b3dc4a5631d""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Server-sent events over fetch, since EventSource cannot send a token.

import { credentials } from "./login.js";

/**
 * Reads the events of a path until the server ends them, or `signal`.
 * @param {string} path
 * @param {AbortSignal} signal
 * @param {{open: () => void, message: (message: object) => void}} listener
 * @returns {Promise<{code: string, message: string} | undefined>} The server's error, if it has sent one.
 */
export async function readEvents(path, signal, listener) {
  try {
    const response = await fetch(`api/v1/${path}`, { headers: await credentials(), signal, cache: "no-store" });
    if (!response.ok || !response.body) return (await response.json()).error;
    listener.open();
    const reader = response.body.getReader(), decoder = new TextDecoder();
    let rest = "", failure;
    for (let chunk = await reader.read(); !chunk.done && !signal.aborted; chunk = await reader.read()) {
      const lines = decoder.decode(chunk.value, { stream: true }).split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? "";
      for (const line of lines.filter((text) => text.startsWith("data: "))) {
        const message = JSON.parse(line.slice("data: ".length));
        if (message.error) failure = message.error;
        else listener.message(message);
      }
    }
    return failure;
  } catch {
    // The connection was lost or aborted.
    return undefined;
  }
}

"""#),
        ConsoleFile(
            path: "/console/topic-search.js", contentType: "text/javascript; charset=utf-8",
            etag: #""2716b4841f43ca85""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Searches a topic on the server, in requests that each continue the one before.

import { ask } from "./api.js";
import { part } from "./dom.js";
import { complete } from "./reader.js";

/** A search pauses after this many further matches. */
const MATCHES_MAX = 1000;

export class TopicSearch {
  scanned = 0;
  matched = 0;
  /** The records that name a schema, and were searched as bytes. */
  undecoded = 0;
  isDone = false;
  /** @type {AbortController | null} */
  running = null;

  /**
   * @param {string} topic
   * @param {URLSearchParams} query The filter and the start, as the server takes them.
   */
  constructor(topic, query) {
    this.topic = topic;
    this.query = query;
  }

  /**
   * Searches until the end of the topic, a pause or `stop`.
   * @param {(matches: object[]) => void} onProgress
   */
  async run(onProgress) {
    const { signal } = this.running = new AbortController(), last = this.matched + MATCHES_MAX;
    try {
      while (!this.isDone && this.matched < last) {
        this.query.set("limit", String(last - this.matched));
        const answer = await ask(`topics/${part(this.topic)}/search?${this.query}`, { signal });
        signal.throwIfAborted();
        onProgress(this.take(answer));
      }
    } finally {
      if (this.running?.signal === signal) this.running = null;
    }
  }

  stop() {
    this.running?.abort();
    this.running = null;
  }

  /**
   * Counts a response, and returns its matches.
   * @param {{scanned: number, undecoded: number, next?: string,
   *   partitions: {partition: {partition: number}, records: object[], decoded?: object[]}[]}} answer
   */
  take({ scanned, undecoded, next, partitions }) {
    for (const page of partitions) complete(page.records, page.partition.partition, page.decoded);
    const matches = partitions.flatMap((page) => page.records);
    this.scanned += scanned;
    this.undecoded += undecoded;
    this.matched += matches.length;
    if (next === undefined) this.isDone = true;
    else this.query.set("from", next);
    return matches;
  }
}

"""#),
        ConsoleFile(
            path: "/console/topic.js", contentType: "text/javascript; charset=utf-8",
            etag: #""9521c3f096d64be4""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// One topic: its partitions, records, segments and settings.

import { addPartitions } from "./add-partitions.js";
import { ask, every, follow } from "./api.js";
import { ago, bytes, count, number, rough } from "./format.js";
import { dialog, field, h, mark, Part, part, Rows, say, tabs } from "./dom.js";
import { messages } from "./messages.js";
import { partitions } from "./partitions.js";
import { produce } from "./produce.js";
import { settings } from "./settings.js";
import { mirrorTag } from "./topics.js";

/** More segments of a partition are drawn as one. */
const PIECES_MAX = 80;

function remove(name) {
  const typed = h("input", { name: "typed" });
  dialog(
    `Delete ${name}`,
    [
      h("p", "This permanently deletes the topic and all its records on all servers."),
      field(`Type ${name} to confirm`, typed),
    ],
    "Delete topic",
    async () => {
      await ask(`topics/${part(name)}`, { method: "DELETE" });
      location.hash = "#/topics";
    },
    { danger: true, ready: () => typed.value === name },
  );
}

/** When retention removes a segment, in words. */
function removal({ removal_time_ms: at, bytes_until_removal: room }) {
  const ways = [];
  if (at !== undefined) ways.push(at <= Date.now() ? "now" : `in ${rough(at - Date.now())}`);
  if (room !== undefined) ways.push(room === 0 ? "now" : `after another ${bytes(room)}`);
  return ways.length ? `expires ${ways.join(" or ")}` : "";
}

/** Joins the smallest neighbours, until few enough are left. */
function pieces(segments) {
  const size = Math.ceil(segments.length / PIECES_MAX);
  if (size <= 1) return segments.map((segment) => ({ ...segment, joined: 1 }));
  const found = [];
  for (let index = 0; index < segments.length; index += size) {
    const run = segments.slice(index, index + size);
    found.push({
      ...run[0],
      end_offset: run.at(-1).end_offset,
      last_time_ms: run.at(-1).last_time_ms,
      joined: run.length,
      cleaned: run.at(-1).cleaned,
      size_bytes: run.reduce((sum, segment) => sum + segment.size_bytes, 0),
    });
  }
  return found;
}

function describe(segment, isLast) {
  const held = segment.end_offset > segment.base_offset
    ? `offsets ${count(segment.base_offset)} to ${count(segment.end_offset - 1)}`
    : "empty";
  return [
    segment.joined > 1 ? number(segment.joined, "segment") : isLast ? "active" : "",
    held,
    segment.cleaned && "compacted",
    bytes(segment.size_bytes),
    segment.last_time_ms !== undefined && `last record ${ago(segment.last_time_ms)}`,
    removal(segment),
  ].filter(Boolean).join(" · ");
}

/** The segments of a partition, to scale. One of them takes the focus; arrow keys go to the others. */
class Segments {
  #chosen = 0;

  constructor(tell) {
    this.tell = tell;
    this.node = h("div", { class: "segments", role: "toolbar" });
    this.node.addEventListener("keydown", (event) => {
      const step = { ArrowLeft: -1, ArrowRight: 1, Home: -1e9, End: 1e9 }[event.key];
      if (!step) return;
      event.preventDefault();
      this.#chosen = Math.min(this.node.children.length - 1, Math.max(0, this.#chosen + step));
      this.#rove();
      this.node.children[this.#chosen].focus();
    });
  }

  #rove() {
    [...this.node.children].forEach((button, index) =>
      mark(button, "tabindex", index === this.#chosen ? 0 : -1)
    );
  }

  show(partition, largest) {
    const drawn = pieces(partition.segments);
    while (this.node.children.length > drawn.length) this.node.lastChild.remove();
    while (this.node.children.length < drawn.length) this.node.append(this.#button());
    const total = size(partition);
    this.node.style.width = `${Math.max(4, largest ? (100 * total) / largest : 0)}%`;
    mark(this.node, "aria-label", `Segments of partition ${partition.partition}`);
    drawn.forEach((segment, index) => {
      const button = this.node.children[index], isLast = index === drawn.length - 1;
      button.style.flexGrow = Math.max(segment.size_bytes, total / 500, 1);
      const soon =
        segment.removal_time_ms !== undefined && segment.removal_time_ms - Date.now() < 86_400_000 ||
        segment.bytes_until_removal === 0;
      const kept = segment.cleaned ? "cleaned" : "kept";
      mark(button, "class", isLast ? "open" : soon ? "soon" : removal(segment) ? "later" : kept);
      say(
        button.firstChild,
        segment.removal_time_ms === undefined ? "" : rough(Math.max(0, segment.removal_time_ms - Date.now())),
      );
      button.words = describe(segment, isLast);
      mark(button, "aria-label", button.words);
    });
    this.#chosen = Math.min(this.#chosen, drawn.length - 1);
    this.#rove();
  }

  #button() {
    const button = h("button", { type: "button" }, h("span"));
    const tell = () => this.tell(button.words);
    button.addEventListener("focus", () => {
      this.#chosen = [...this.node.children].indexOf(button);
      this.#rove();
      tell();
    });
    button.addEventListener("pointerenter", tell);
    return button;
  }
}

const sum = (items, value) => items.reduce((total, item) => total + value(item), 0);
const size = ({ segments }) => sum(segments, (segment) => segment.size_bytes);

/** The segments of a topic, and when the first expires. */
function contents(partitions) {
  const times = partitions.flatMap(({ segments }) =>
    segments.map((segment) => segment.removal_time_ms ?? Infinity)
  );
  const wait = times.reduce((one, other) => Math.min(one, other), Infinity) - Date.now();
  const amount = `${number(times.length, "segment")}, ${bytes(sum(partitions, size))}.`;
  if (wait === Infinity) return amount;
  return `${amount} The oldest segment expires ${wait > 0 ? `in ${rough(wait)}` : "now"}.`;
}

function partitionRow({ partition }) {
  const row = h("li");
  Object.assign(row, {
    held: h("p.held"),
    told: h("p", { class: "told", "aria-live": "off" }),
  });
  row.segments = new Segments((words) => say(row.told, words));
  row.append(h("h3", `Partition ${partition}`), h("div", row.segments.node, row.told), row.held);
  return row;
}

function segments(view, name, signal) {
  const content = new Part("Segments", { class: "page tab" });
  const list = h("ol.partitions");
  let largest = 0;
  const rows = new Rows(list, {
    key: ({ partition }) => partition,
    step: 30,
    make: partitionRow,
    change: (row, partition) => {
      say(row.held, `${number(partition.segments.length, "segment")}, ${bytes(size(partition))}`);
      row.segments.show(partition, largest);
    },
  });
  const legend = h(
    "p.legend",
    [["open", "active"], ["kept", "retained"], ["later", "expires later"], ["soon", "expires within a day"],
      ["cleaned", "compacted"]].map(([tone, words]) => h("span", { class: tone }, words)),
  );
  content.body.append(list, rows.more, legend);
  view.append(content.node);
  let total = 0;
  ask(`topics/${part(name)}`, { signal }).then(({ topic }) => total = topic.partition_count).catch(() => {});
  follow(content, 5, signal, `topics/${part(name)}/storage`, ({ partitions: found }) => {
    largest = Math.max(...found.map(size), 0);
    rows.show(found);
    const missing = total - found.length;
    const silence = missing > 0 ? ` ${number(missing, "partition")} unavailable.` : "";
    content.say(contents(found) + silence);
  });
}

/** Says which mirror a topic belongs to. */
function showMirror(node, { mirror, mirror_phase: phase }) {
  node.hidden = mirror === undefined;
  if (node.hidden) return;
  const words = phase === "promoted"
    ? `Copied by the mirror ${mirror}, and now writable.`
    : `A read-only copy, made by the mirror ${mirror}.`;
  node.replaceChildren(h("span.tag", mirrorTag(phase)), " ", words);
}

const TITLES = { "": "Partitions", messages: "Records", segments: "Segments", settings: "Settings" };

export function topic(view, { signal, name, tab, query }) {
  const path = `topics/${part(name)}`, notice = h("p.notice", { role: "status" });
  const onProduced = (partition, offset) =>
    notice.replaceChildren(
      `Produced to partition ${partition} at offset ${count(offset)}. `,
      h("a", { href: `#/${path}/messages?partition=${partition}&offset=${offset}` }, "View record"),
    );
  const onSentBack = (summary) => say(notice, summary);
  const onAdded = (total) => say(notice, `${name} now has ${number(total, "partition")}.`);
  const buttons = [
    h("button", { onclick: () => produce(name, onProduced) }, "Produce a record"),
    h("button", { onclick: () => addPartitions(name, onAdded) }, "Add partitions"),
    h("button.danger", { onclick: () => remove(name) }, "Delete"),
  ];
  const origin = h("p.words", { hidden: true });
  view.append(h("div.title", h("h1", name), h("div.actions", buttons)), origin, tabs(path, TITLES, tab), notice);
  // The tab reports the same error.
  every(15, signal, () => ask(path, { signal }).then((description) => showMirror(origin, description), () => {}));
  if (tab === "messages") messages(view, name, signal, query, { onProduced, onSentBack });
  else if (tab === "segments") segments(view, name, signal);
  else if (tab === "settings") view.append(settings(path, ({ topic }) => topic.settings, signal, `${path}/preview`));
  else partitions(view, name, signal);
  return tab && Object.hasOwn(TITLES, tab) ? `${TITLES[tab]} of ${name}` : name;
}

"""#),
        ConsoleFile(
            path: "/console/topics.js", contentType: "text/javascript; charset=utf-8",
            etag: #""22819ffee905ecfe""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// All topics: find one, create one.

import { ask, follow } from "./api.js";
import { Sparkline } from "./charts.js";
import { live, watch } from "./figures.js";
import { assignments, bytes, count, number, plain, short } from "./format.js";
import { dialog, field, h, keepInAddress, mark, Part, part, Rows, say, searchField, select, table } from "./dom.js";
import { may } from "./session.js";

/** Whether a topic is the servers' own. */
export const isOwn = (name) => name.startsWith("__cordwood");

/** The mark of a topic in a phase of its mirror; empty for other topics. */
export const mirrorTag = (phase) => (phase === "copying" ? "mirrored" : phase ?? "");

const byName = (one, other) => (one.name < other.name ? -1 : 1);
const byTraffic = (way) => (one, other) =>
  (live.topics.get(other.name)?.[way].latest || 0) - (live.topics.get(one.name)?.[way].latest || 0) ||
  byName(one, other);
const byStatistic = (name) => (one, other) =>
  other.statistics[name] - one.statistics[name] || byName(one, other);
const ORDERS = {
  name: byName,
  records: byStatistic("records"),
  size: byStatistic("size_bytes"),
  in: byTraffic("in"),
  out: byTraffic("out"),
};

function create() {
  const name = h("input", { name: "name", required: true, maxlength: 249 });
  const partitions = h("input", {
    name: "partitions",
    type: "number",
    min: 1,
    max: 10000,
    placeholder: "default",
  });
  const retention = select({ name: "retention" }, {
    86400000: "1 day",
    604800000: "7 days",
    2592000000: "30 days",
    [-1]: "unlimited",
  });
  // An object lists its integer keys first, so the default cannot be one of its members.
  retention.prepend(h("option", { value: "" }, "default"));
  retention.value = "";
  const others = h("textarea", { rows: 2, placeholder: "name=value, one per line" });
  const settings = () => ({
    ...(retention.value && { "retention.ms": retention.value }),
    ...Object.fromEntries(
      assignments("setting", others.value).map(([key, value]) => [key.trim(), plain(key.trim(), value)]),
    ),
  });
  dialog(
    "Create a topic",
    [
      field("Name", name, "Letters, digits, dots, hyphens and underscores."),
      field("Partitions", partitions, "Records are ordered within a partition."),
      field("Retention", retention),
      field("Other settings", others, "For example cleanup.policy=compact."),
    ],
    "Create",
    async () => {
      await ask("topics", {
        method: "POST",
        body: {
          name: name.value.trim(),
          partition_count: Number(partitions.value) || 0,
          settings: settings(),
        },
      });
      location.hash = `#/topics/${part(name.value.trim())}`;
    },
    { ready: () => name.value.trim() !== "" },
  );
}

function topicRow(topic) {
  const row = h(
    "tr",
    h("th", { scope: "row" }, h("a", { href: `#/topics/${part(topic.name)}` }, topic.name)),
  );
  Object.assign(row, {
    count: h("td.number.extra"),
    replicas: h("td.number.extra"),
    records: h("td.number"),
    size: h("td.number"),
    tag: h("span.tag"),
    problems: h("small.bad"),
    line: new Sparkline("in"),
    in: h("td.number.traffic"),
    out: h("td.number.traffic"),
  });
  row.firstChild.append(row.tag, row.problems);
  const history = h("td.picture.traffic", row.line.node);
  row.append(row.count, row.replicas, row.records, row.size, history, row.in, row.out);
  return row;
}

function changeRow(row, topic) {
  const traffic = live.topics.get(topic.name);
  say(row.count, count(topic.partition_count));
  say(row.tag, mirrorTag(topic.mirror_phase));
  const { statistics } = topic;
  const { under_replicated_partitions: lagging, unreachable_partitions: missing } = statistics;
  say(row.replicas, statistics.replicas);
  say(row.records, `${missing ? "≥ " : ""}${count(statistics.records)}`);
  say(row.size, `${missing ? "≥ " : ""}${bytes(statistics.size_bytes)}`);
  if (missing) say(row.problems, number(missing, "unreachable partition"));
  else say(row.problems, lagging ? number(lagging, "under-replicated partition") : "");
  say(row.in, traffic ? `${short(traffic.in.latest)}/s` : "–");
  say(row.out, traffic ? `${short(traffic.out.latest)}/s` : "–");
  // Most topics of many are idle; their line needs no work.
  const isIdle = !traffic || (traffic.in.latest === 0 && row.wasIdle);
  if (!isIdle || row.wasIdle === undefined) row.line.update(traffic?.in);
  row.wasIdle = !traffic || traffic.in.latest === 0;
  row.classList.toggle("idle", row.wasIdle && !traffic?.out.latest);
}

/** Fills a part with the list of topics. With a query, the search text is kept in the address. */
export function topicList(content, signal, query) {
  let all = [], order = "in", isCounted = Number.isFinite(live.recordsIn.latest);
  const search = searchField("Search topics", query?.get("search"));
  const choose = ({ target }) => {
    order = target.value;
    show();
  };
  const sorter = (value, words) => h("button", { value, onclick: choose }, words);
  const list = table(
    "Topics",
    h("th", sorter("name", "Name")),
    h("th.number.extra", "Partitions"),
    h("th.number.extra", "Replicas"),
    h("th.number", sorter("records", "Records")),
    h("th.number", sorter("size", "Size")),
    h("th.picture.traffic", h("span.unseen", "Throughput history")),
    h("th.number.traffic", sorter("in", "Records in")),
    h("th.number.traffic", sorter("out", "Records out")),
  );
  list.node.classList.toggle("restricted", !may("DESCRIBE"));
  const rows = new Rows(list.body, {
    key: (topic) => topic.id || topic.name,
    make: topicRow,
    change: changeRow,
  });
  content.body.append(
    h("div.tools", search, query && h("button.main", { onclick: create }, "Create a topic")),
    list.node,
    rows.more,
  );

  function show() {
    const words = search.value.toLowerCase().split(/\s+/).filter(Boolean);
    const found = all.filter((topic) => words.every((word) => topic.name.toLowerCase().includes(word)));
    rows.show(found.sort(ORDERS[order]));
    for (const button of list.node.querySelectorAll("thead button")) {
      const direction = button.value === "name" ? "ascending" : "descending";
      mark(button.parentNode, "aria-sort", button.value === order && direction);
    }
    list.node.hidden = found.length === 0;
    const amount = words.length
      ? `${count(found.length)} of ${number(all.length, "topic")}.`
      : `${number(found.length, "topic")}.`;
    content.say(all.length ? amount : "No topics.");
    if (!query) return;
    keepInAddress(search.value ? `#/topics?search=${part(search.value)}` : "#/topics");
  }
  search.addEventListener("input", () => {
    rows.limit = rows.step;
    show();
  });
  search.addEventListener("keydown", (event) => {
    if (event.key === "Enter") list.body.querySelector("a")?.click();
    if (event.key === "Escape") {
      search.value = "";
      show();
    }
  });
  let known;
  follow(content, 10, signal, "topics?statistics=true", (answer) => {
    all = answer.topics;
    const names = all.map((topic) => topic.id + topic.partition_count).join();
    // Rows do not move away from the pointer or the focus.
    const mayMove = order !== "name" && !list.node.matches(":hover, :focus-within");
    if (names !== known || mayMove || !content.trouble.hidden) show();
    else {
      const current = new Map(all.map((topic) => [topic.name, topic]));
      rows.show(rows.items.map(({ name }) => current.get(name)));
    }
    known = names;
  });
  watch(signal, () => {
    const wasCounted = isCounted;
    isCounted = Number.isFinite(live.recordsIn.latest);
    if (isCounted && !wasCounted && all.length) show();
    else rows.refresh();
  });
  return content.node;
}

export function topics(view, { signal, query }) {
  const content = new Part("Topics", { class: "page" });
  content.heading.replaceWith(h("h1", "Topics"));
  view.append(topicList(content, signal, query));
  return "Topics";
}

"""#),
        ConsoleFile(
            path: "/console/transactions.js", contentType: "text/javascript; charset=utf-8",
            etag: #""13cfbb9e913df273""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Open transactions: readers of committed records wait for them.

import { follow } from "./api.js";
import { count, number, span } from "./format.js";
import { h, Part, part, Rows, say, table } from "./dom.js";

/**
 * @typedef {{topic: string, partitions: number[]}} Places
 * @typedef {{id: string, state: string, start_time_ms: number, age_ms: number, topics: Places[],
 *   groups: string[]}} Transaction
 */

/** Topics or groups that a row names. */
const NAMES_MAX = 5;

/** @type {Record<string, string>} */
const STATES = { Ongoing: "open", PrepareCommit: "committing", PrepareAbort: "aborting" };

/**
 * Fills a cell with links, each with a remark, unless it has them already.
 * @param {HTMLElement & {told?: string}} cell
 * @param {string} page
 * @param {string[][]} entries
 */
function links(cell, page, entries) {
  const text = JSON.stringify(entries), rest = entries.length - NAMES_MAX;
  if (cell.told === text) return;
  cell.told = text;
  cell.replaceChildren(
    ...entries.slice(0, NAMES_MAX).map(([name, remark]) =>
      h("div", h("a", { href: `#/${page}/${part(name)}` }, name), remark)
    ),
    rest > 0 ? `and ${count(rest)} more` : entries.length ? "" : "–",
  );
}

/** @param {Places} places */
const places = ({ topic, partitions }) => [
  topic,
  ` ${partitions.length > NAMES_MAX ? `(${number(partitions.length, "partition")})` : partitions.join(", ")}`,
];

/**
 * The part of a page with the open transactions, the oldest first.
 * @param {AbortSignal} signal
 */
export function transactions(signal) {
  const content = new Part("Open transactions");
  const list = table(
    "Open transactions",
    h("th", "Transactional id"),
    h("th", "State"),
    h("th.extra", "Partitions"),
    h("th.extra", "Groups"),
    h("th.number", "Age"),
  );
  const rows = new Rows(list.body, {
    /** @param {Transaction} transaction */
    key: ({ id }) => id,
    /** @param {Transaction} transaction */
    make: ({ id }) =>
      h("tr", h("th", { scope: "row" }, id), h("td"), h("td.extra"), h("td.extra"), h("td.number")),
    /** @type {(...given: any[]) => void} */
    change: (/** @type {HTMLTableRowElement} */ row, /** @type {Transaction} */ transaction) => {
      const [, state, topics, groups, age] = row.cells;
      say(state, STATES[transaction.state] ?? transaction.state);
      links(topics, "topics", transaction.topics.map(places));
      links(groups, "groups", transaction.groups.map((name) => [name]));
      say(age, span(transaction.age_ms));
    },
  });
  list.node.hidden = true;
  content.body.append(list.node, rows.more);
  /** @param {{transactions: Transaction[], has_more: boolean}} list */
  const show = ({ transactions: open, has_more: hasMore }) => {
    rows.show(open.sort((one, other) => one.start_time_ms - other.start_time_ms));
    list.node.hidden = open.length === 0;
    const amount = `${hasMore ? "More than " : ""}${number(open.length, "transaction")}.`;
    content.say(
      open.length ? `${amount} read_committed consumers wait at the oldest one.` : "No open transactions.",
    );
  };
  follow(content, 3, signal, "transactions", show);
  return content.node;
}

"""#),
        ConsoleFile(
            path: "/console/users.js", contentType: "text/javascript; charset=utf-8",
            etag: #""8f560727d25cdd07""#,
            content: #"""
// SPDX-License-Identifier: Apache-2.0
// Lists, adds and removes SCRAM users, and changes their passwords.

import { AccessList } from "./access-list.js";
import { ask } from "./api.js";
import { DataTable } from "./data-table.js";
import { confirmAction, dialog, field, h, InputError, part } from "./dom.js";
import { encode, utf8 } from "./encoding.js";
import { number } from "./format.js";

/**
 * @typedef {{name: string, mechanisms: string[]}} User
 * @typedef {import("./access-list.js").Change} Change
 */

/** Kafka's default, which `cordwood user add` uses too. */
const ITERATIONS = 4096;
const SALT_BYTES = 32;

/**
 * Derives a SCRAM credential (RFC 5802, section 3), so that the password stays in the browser.
 * @param {string} password
 * @param {number} bits The size of the SHA-2 hash.
 */
async function credential(password, bits) {
  const { subtle } = crypto, hash = `SHA-${bits}`, salt = crypto.getRandomValues(new Uint8Array(SALT_BYTES));
  if (!subtle) throw new InputError("Setting a password requires HTTPS or a loopback address.");
  const secret = await subtle.importKey("raw", utf8(password), "PBKDF2", false, ["deriveBits"]);
  const salted = await subtle.deriveBits({ name: "PBKDF2", hash, salt, iterations: ITERATIONS }, secret, bits);
  const key = await subtle.importKey("raw", salted, { name: "HMAC", hash }, false, ["sign"]);
  return {
    mechanism: `SCRAM-${hash}`,
    iterations: ITERATIONS,
    salt: encode(salt),
    stored_key: encode(await subtle.digest(hash, await subtle.sign("HMAC", key, utf8("Client Key")))),
    server_key: encode(await subtle.sign("HMAC", key, utf8("Server Key"))),
  };
}

/**
 * @param {Change} change
 * @param {User} [existing] Undefined to add a user.
 */
function setPassword(change, existing) {
  const name = h("input"), secret = { type: "password", autocomplete: "new-password" };
  const password = h("input", secret), repeated = h("input", secret);
  const user = () => existing?.name ?? name.value.trim();
  dialog(
    existing ? `Change the password of ${user()}` : "Add a user",
    [!existing && field("Name", name), field("Password", password), field("Confirm password", repeated)],
    "Save",
    async () => {
      if (password.value !== repeated.value) throw new InputError("The passwords do not match.");
      // The API would overwrite the password.
      if (!existing && (await ask("users")).users.some((/** @type {User} */ each) => each.name === user())) {
        throw new InputError(`The user ${user()} already exists.`);
      }
      const credentials = await Promise.all([256, 512].map((bits) => credential(password.value, bits)));
      await change("PUT", `users/${part(user())}`, { credentials });
    },
    { ready: () => Boolean(user() && password.value) },
  );
}

/** @type {import("./data-table.js").Column<User>[]} */
const COLUMNS = [["Name", ({ name }) => name], ["Mechanisms", ({ mechanisms }) => mechanisms.join(", "), "extra"]];

/** @param {AbortSignal} signal */
export function users(signal) {
  const list = new AccessList("Users", "DESCRIBE");
  const table = new DataTable("Users", ({ name }) => name, COLUMNS, {
    "Change password": (user) => setPassword(list.change, user),
    Remove: ({ name }) =>
      confirmAction(
        `Remove user ${name}`,
        "The user can no longer log in. Access rules and quotas for this name remain.",
        "Remove user",
        () => list.change("DELETE", `users/${part(name)}`),
      ),
  });
  list.addButton("Add user", () => setPassword(list.change));
  return list.start("users", signal, [table.node], ({ users: all }) => {
    table.show(all);
    return all.length ? `${number(all.length, "user")} with password authentication.` : "No users.";
  });
}

"""#),
    ]
}
