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
