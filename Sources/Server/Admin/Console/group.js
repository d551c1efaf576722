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
