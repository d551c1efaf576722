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
