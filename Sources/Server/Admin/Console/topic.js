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
