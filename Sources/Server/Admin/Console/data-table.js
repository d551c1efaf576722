// SPDX-License-Identifier: Apache-2.0
// A table that is defined by its columns, and updates only the cells that change.

import { h, part, Rows, table } from "./dom.js";

/**
 * @template Item
 * @typedef {[title: string, content: (item: Item) => unknown, classes?: string]} Column
 */

/**
 * A link to the page of a topic or group.
 * @param {"topics" | "groups"} page
 * @param {string} name
 */
export const link = (page, name) => h("a", { href: `#/${page}/${part(name)}` }, name || "(no name)");

/** @template Item */
export class DataTable {
  /**
   * @param {string} label
   * @param {(item: Item) => string} key Identifies a row, and names it in the labels of its buttons.
   * @param {Column<Item>[]} columns
   * @param {Record<string, (item: Item) => void>} actions The buttons of each row, by their text.
   */
  constructor(label, key, columns, actions = {}) {
    this.key = key;
    this.columns = columns;
    this.actions = Object.entries(actions);
    const heads = columns.map(([title, , classes]) => h("th", { class: classes }, title));
    if (this.actions.length) heads.push(h("th", h("span.unseen", "Actions")));
    const { node, body } = table(label, ...heads);
    this.rows = new Rows(body, { key, make: this.makeRow.bind(this), change: this.updateRow.bind(this) });
    // The focus lets a keyboard scroll a table that is wider than the screen.
    this.node = h("div.data", { hidden: true, tabindex: 0 }, node, this.rows.more);
  }

  /** @param {Item[]} items */
  show(items) {
    this.node.hidden = items.length === 0;
    this.rows.show(items);
  }

  /** @param {Item} item */
  makeRow(item) {
    const row = h("tr", this.columns.map(() => h("td")));
    const buttons = this.actions.map(([text, act]) =>
      h("button.quiet", { "aria-label": `${text} ${this.key(item)}`, onclick: () => act(row.item) }, text)
    );
    if (buttons.length) row.append(h("td.buttons", buttons));
    return row;
  }

  /**
   * @param {HTMLTableRowElement & {item: Item}} row
   * @param {Item} item
   */
  updateRow(row, item) {
    row.item = item;
    this.columns.forEach(([, content, classes], index) => {
      const cell = h(index ? "td" : "th", { class: classes, scope: !index && "row" }, content(item));
      if (!cell.isEqualNode(row.cells[index])) row.cells[index].replaceWith(cell);
    });
  }
}

/**
 * Fills a description list with labelled values, leaving out undefined ones.
 * @param {HTMLElement} list
 * @param {Record<string, string | undefined>} values
 */
export function showFacts(list, values) {
  const items = Object.entries(values).filter(([, value]) => value !== undefined)
    .map(([label, value]) => h("div", h("dt", label), h("dd", value)));
  if (items.map((item) => item.textContent).join("") !== list.textContent) list.replaceChildren(...items);
}
