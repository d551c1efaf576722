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
