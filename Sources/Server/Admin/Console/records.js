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
