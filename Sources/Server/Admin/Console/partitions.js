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
