// SPDX-License-Identifier: Apache-2.0
// One topic: what its partitions hold and when that goes, its records, its settings.

import { ask, follow } from "./api.js";
import { TimeChart } from "./charts.js";
import { live, Track, watch } from "./figures.js";
import { ago, bytes, count, number, plain, rough, setting, short, span } from "./format.js";
import { dialog, h, mark, Part, part, Rows, say, table } from "./dom.js";
import { messages } from "./messages.js";
import { DESCRIPTIONS } from "./topic-settings.js";
import { field } from "./topics.js";

/** More segments of a partition are drawn as one. */
const PIECES_MAX = 80;

function remove(name) {
  const typed = h("input", { name: "typed" });
  dialog(
    `Delete ${name}`,
    [
      h("p", "All its records are gone at once, on all servers, and nothing brings them back."),
      field(`Type the name of the topic: ${name}`, typed),
    ],
    "Delete the topic",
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
  if (at !== undefined) ways.push(at <= Date.now() ? "any moment" : `in ${rough(at - Date.now())}`);
  if (room !== undefined) ways.push(room === 0 ? "any moment" : `after another ${bytes(room)}`);
  return ways.length ? `goes ${ways.join(" or ")}` : "";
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
    ? `${count(segment.base_offset)} to ${count(segment.end_offset - 1)}`
    : "no records yet";
  return [
    segment.joined > 1 ? number(segment.joined, "segment") : isLast ? "being written" : "",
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
const held = (partition) => partition.high_watermark - partition.log_start_offset;

/** The traffic of a topic, in words. */
function flow(topic) {
  if (topic.in.latest + topic.out.latest === 0) return "Nothing goes in or out just now.";
  const wait = topic.produce.mean > 0 ? ` A batch is safe after ${span(topic.produce.mean)}.` : "";
  return `${short(topic.in.latest)} records come in each second, ${short(topic.out.latest)} go out.${wait}`;
}

/** How much a topic holds, and when the first of it goes. */
function contents(partitions) {
  const times = partitions.flatMap(({ segments }) =>
    segments.map((segment) => segment.removal_time_ms ?? Infinity)
  );
  const wait = times.reduce((one, other) => Math.min(one, other), Infinity) - Date.now();
  const goes = wait > 0 ? `The oldest go in ${rough(wait)}.` : "The oldest go any moment.";
  const amount = `${number(sum(partitions, held), "record")} in ${bytes(sum(partitions, size))}.`;
  return `${amount} ${wait === Infinity ? "No record goes because of its age." : goes}`;
}

function partitionRow({ partition }) {
  const row = h("li");
  Object.assign(row, {
    leader: h("span"),
    held: h("p.held"),
    told: h("p", { class: "told", "aria-live": "off" }),
  });
  row.segments = new Segments((words) => say(row.told, words));
  row.append(h("h3", `${partition}`, row.leader), h("div", row.segments.node, row.told), row.held);
  return row;
}

function partitions(view, name, signal) {
  const content = new Part("Partitions", { class: "page tab" });
  const list = h("ol.partitions");
  let largest = 0;
  const rows = new Rows(list, {
    key: ({ partition }) => partition,
    step: 30,
    make: partitionRow,
    change: (row, partition) => {
      const { leader } = partition;
      say(row.leader, leader ? live.servers.get(leader)?.figures.name ?? `server ${leader}` : "no leader");
      say(row.held, `${short(held(partition))} records, ${bytes(size(partition))}`);
      row.segments.show(partition, largest);
    },
  });
  const legend = h(
    "p.legend",
    [["open", "being written"], ["kept", "stays"], ["later", "goes later"], ["soon", "goes within a day"],
      ["cleaned", "compacted"]].map(([tone, words]) => h("span", { class: tone }, words)),
  );
  content.body.append(list, rows.more, legend);

  const traffic = new Part("Traffic");
  const none = { in: new Track(), out: new Track() };
  const own = live.topics.get(name) ?? none;
  const chart = new TimeChart(`Records in and out of ${name}. Arrow keys read older values.`, [
    { name: "in", tone: "in", track: own.in },
    { name: "out", tone: "out", track: own.out, down: true },
  ], (value) => `${short(value)}/s`);
  traffic.body.append(chart.node);
  view.append(content.node, traffic.node);
  let total = 0;
  ask(`topics/${part(name)}`, { signal }).then(({ topic }) => total = topic.partition_count).catch(() => {});
  follow(content, 5, signal, `topics/${part(name)}/storage`, ({ partitions: found }) => {
    largest = Math.max(...found.map(size), 0);
    rows.show(found);
    const missing = total - found.length;
    const silence = missing > 0 ? ` ${number(missing, "partition")} without an answer.` : "";
    content.say(contents(found) + silence);
  });
  watch(signal, () => {
    const topic = live.topics.get(name);
    if (live.error) return traffic.fail(live.error);
    if (topic) { for (const line of chart.lines) line.track = topic[line.tone]; }
    chart.update();
    traffic.say(topic ? flow(topic) : "Counting…");
  });
}

/** How to write settings, by the end of their names. */
const EXAMPLES = {
  ms: "Such as 12 h or 7 d.",
  bytes: "Such as 64 MiB.",
  replicas: "2 tolerates no stop: a partition takes no records while either server is down.",
};

function settings(view, name, signal) {
  const content = new Part("Settings", { class: "page tab" });
  const list = table(
    "Settings",
    h("th", "Setting"),
    h("th", "Value"),
    h("th.number", h("span.unseen", "Change")),
  );
  content.body.append(list.node);
  view.append(content.node);
  const show = ({ topic }) => {
    const own = topic.settings.filter((each) => each.is_set).length;
    list.node.hidden = topic.settings.length === 0;
    content.say(
      topic.settings.length
        ? `${number(own, "setting")} of its own. The others are the server's defaults.`
        : "You may not see the settings. That needs DESCRIBE_CONFIGS access to the topic.",
    );
    list.body.replaceChildren(
      ...topic.settings.map((each) =>
        h(
          "tr",
          h("th", { scope: "row" }, h("code", each.name), h("small", DESCRIPTIONS[each.name])),
          h(
            "td",
            h("span", { class: each.is_set ? "own" : "default" }, setting(each.name, each.value)),
            !each.is_set && h("small", "default"),
          ),
          h(
            "td.number",
            h("button", {
              class: "quiet",
              "aria-label": `Change ${each.name}`,
              onclick: () => change(each),
            }, "Change"),
          ),
        )
      ),
    );
  };
  const change = (each) => {
    const input = h("input", {
      name: "value",
      value: setting(each.name, each.value),
    });
    const reset = h("input", {
      type: "checkbox",
      name: "reset",
      onchange: () => {
        input.disabled = reset.checked;
      },
    });
    dialog(
      each.name,
      [
        h("p", DESCRIPTIONS[each.name]),
        field("Value", input, EXAMPLES[/[^.]*$/.exec(each.name)[0]]),
        each.is_set && h("label.check", reset, "Use the server's default again"),
      ],
      "Save",
      async () => {
        const body = reset.checked
          ? { reset: [each.name] }
          : { set: { [each.name]: plain(each.name, input.value) } };
        show(await ask(`topics/${part(name)}`, { method: "PATCH", body }));
      },
      { ready: () => reset.checked || input.value.trim() !== "" },
    );
  };
  let told = "";
  follow(content, 15, signal, `topics/${part(name)}`, (answer) => {
    const text = JSON.stringify(answer.topic);
    if (text !== told || !content.trouble.hidden) show(answer);
    told = text;
  });
}

const TABS = {
  "": ["Partitions", partitions],
  messages: ["Messages", messages],
  settings: ["Settings", settings],
};

export function topic(view, { signal, name, tab, query }) {
  const [title, show] = TABS[Object.hasOwn(TABS, tab) ? tab : ""];
  view.append(
    h(
      "div.title",
      h("h1", name),
      h("button.quiet.danger", { onclick: () => remove(name) }, "Delete"),
    ),
    h(
      "nav",
      { class: "tabs", "aria-label": `Pages of ${name}` },
      Object.entries(TABS).map(([key, [words, made]]) =>
        h(
          "a",
          { href: `#/topics/${part(name)}${key && `/${key}`}`, "aria-current": made === show && "page" },
          words,
        )
      ),
    ),
  );
  show(view, name, signal, query);
  return tab ? `${title} of ${name}` : name;
}
