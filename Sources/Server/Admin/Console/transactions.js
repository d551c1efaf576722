// SPDX-License-Identifier: Apache-2.0
// Open transactions: readers of committed records wait for them.

import { follow } from "./api.js";
import { count, number, span } from "./format.js";
import { h, Part, part, Rows, say, table } from "./dom.js";

/**
 * @typedef {{topic: string, partitions: number[]}} Places
 * @typedef {{id: string, state: string, start_time_ms: number, age_ms: number, topics: Places[],
 *   groups: string[]}} Transaction
 */

/** Topics or groups that a row names. */
const NAMES_MAX = 5;

/** @type {Record<string, string>} */
const STATES = { Ongoing: "open", PrepareCommit: "committing", PrepareAbort: "aborting" };

/**
 * Fills a cell with links, each with a remark, unless it has them already.
 * @param {HTMLElement & {told?: string}} cell
 * @param {string} page
 * @param {string[][]} entries
 */
function links(cell, page, entries) {
  const text = JSON.stringify(entries), rest = entries.length - NAMES_MAX;
  if (cell.told === text) return;
  cell.told = text;
  cell.replaceChildren(
    ...entries.slice(0, NAMES_MAX).map(([name, remark]) =>
      h("div", h("a", { href: `#/${page}/${part(name)}` }, name), remark)
    ),
    rest > 0 ? `and ${count(rest)} more` : entries.length ? "" : "–",
  );
}

/** @param {Places} places */
const places = ({ topic, partitions }) => [
  topic,
  ` ${partitions.length > NAMES_MAX ? `(${number(partitions.length, "partition")})` : partitions.join(", ")}`,
];

/**
 * The part of a page with the open transactions, the oldest first.
 * @param {AbortSignal} signal
 */
export function transactions(signal) {
  const content = new Part("Open transactions");
  const list = table(
    "Open transactions",
    h("th", "Transactional id"),
    h("th", "State"),
    h("th.extra", "Partitions"),
    h("th.extra", "Groups"),
    h("th.number", "Age"),
  );
  const rows = new Rows(list.body, {
    /** @param {Transaction} transaction */
    key: ({ id }) => id,
    /** @param {Transaction} transaction */
    make: ({ id }) =>
      h("tr", h("th", { scope: "row" }, id), h("td"), h("td.extra"), h("td.extra"), h("td.number")),
    /** @type {(...given: any[]) => void} */
    change: (/** @type {HTMLTableRowElement} */ row, /** @type {Transaction} */ transaction) => {
      const [, state, topics, groups, age] = row.cells;
      say(state, STATES[transaction.state] ?? transaction.state);
      links(topics, "topics", transaction.topics.map(places));
      links(groups, "groups", transaction.groups.map((name) => [name]));
      say(age, span(transaction.age_ms));
    },
  });
  list.node.hidden = true;
  content.body.append(list.node, rows.more);
  /** @param {{transactions: Transaction[], has_more: boolean}} list */
  const show = ({ transactions: open, has_more: hasMore }) => {
    rows.show(open.sort((one, other) => one.start_time_ms - other.start_time_ms));
    list.node.hidden = open.length === 0;
    const amount = `${hasMore ? "More than " : ""}${number(open.length, "transaction")}.`;
    content.say(
      open.length ? `${amount} read_committed consumers wait at the oldest one.` : "No open transactions.",
    );
  };
  follow(content, 3, signal, "transactions", show);
  return content.node;
}
