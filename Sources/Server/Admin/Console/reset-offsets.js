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
