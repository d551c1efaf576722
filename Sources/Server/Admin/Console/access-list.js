// SPDX-License-Identifier: Apache-2.0
// A section of the Access page: a table that follows an API path and refreshes after each change.

import { ask, follow } from "./api.js";
import { h, Part } from "./dom.js";
import { may } from "./session.js";

/** @typedef {(method: string, path: string, body?: object) => Promise<void>} Change */

export class AccessList extends Part {
  /**
   * @param {string} title
   * @param {string} operation The operation on the cluster that reading the list requires.
   */
  constructor(title, operation) {
    super(title);
    this.operation = operation;
    this.refresh = () => {};
    /** @type {Change} */
    this.change = async (method, path, body) => {
      await ask(path, { method, body });
      this.refresh();
    };
  }

  /**
   * @param {string} text
   * @param {() => void} onclick
   */
  addButton(text, onclick) {
    if (may(this.operation)) this.node.prepend(h("div.title", this.heading, h("button", { onclick }, text)));
  }

  /**
   * Starts polling, and returns the section's element.
   * @param {string} path
   * @param {AbortSignal} signal
   * @param {HTMLElement[]} content
   * @param {(response: any) => string} show Updates the content, and returns its summary.
   */
  start(path, signal, content, show) {
    if (may(this.operation)) {
      this.body.append(...content);
      this.refresh = follow(this, 15, signal, path, (/** @type {unknown} */ found) => this.say(show(found)));
    } else {
      this.say(`Requires the ${this.operation} permission on the cluster.`);
    }
    return this.node;
  }
}
