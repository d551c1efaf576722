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
