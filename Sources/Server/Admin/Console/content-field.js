// SPDX-License-Identifier: Apache-2.0
// The key or the value of a record in a form: text, base64, or JSON for the schema of the topic's subject.

import { ask, Refusal } from "./api.js";
import { field, h, InputError, part, say, select } from "./dom.js";
import { decode, encode, utf8 } from "./encoding.js";
import { jsonText, printable } from "./records.js";

/** @typedef {import("./record-filter.js").LogRecord} LogRecord */

export class ContentField {
  /**
   * @param {string} topic
   * @param {"key" | "value"} side
   * @param {LogRecord} [original] The record that is sent again.
   */
  constructor(topic, side, original) {
    const label = side === "key" ? "Key" : "Value";
    this.side = side;
    this.subject = `${topic}-${side}`;
    this.original = original;
    this.input = side === "key" ? h("input", { placeholder: "null" }) : h("textarea", { rows: 6 });
    this.encoding = select({ onchange: () => this.warn() }, { text: "Text (UTF-8)", base64: "Base64" });
    this.message = h("input", { placeholder: "the first one" });
    this.warning = h("small.warning");
    this.node = h("label", h("span", label), this.input, this.warning);
    this.options = h("div.stack", field(`${label} encoding`, this.encoding));
    this.input.disabled = this.encoding.disabled = true;
  }

  /** Looks for the subject, whose schema is then the default, and fills in the original. */
  async open() {
    /** @type {{subject: import("./schemas.js").Subject}} */
    const { subject } = await ask(`subjects/${part(this.subject)}`);
    this.latest = subject.versions.filter(({ deleted }) => !deleted).at(-1);
    if (this.latest) {
      this.encoding.prepend(h("option", { value: "schema" }, `JSON for ${this.subject}`));
      this.encoding.value = "schema";
    }
    if (this.latest?.type === "PROTOBUF") this.options.append(field(`Message of the ${this.side}`, this.message));
    if (this.original?.[this.side] !== undefined) this.fill(this.original);
    this.initial = this.state;
    this.input.disabled = this.encoding.disabled = false;
    this.warn();
  }

  /** @param {LogRecord} record */
  fill(record) {
    const base64 = record[this.side] ?? "", json = record.decoded?.[this.side]?.json;
    const text = printable(decode(base64));
    if (this.latest && json !== undefined) {
      this.input.value = this.side === "key" ? json : jsonText(json);
    } else {
      this.encoding.value = text === undefined ? "base64" : "text";
      this.input.value = text ?? base64;
    }
  }

  get state() {
    return JSON.stringify([this.input.value, this.encoding.value, this.message.value]);
  }

  /** Whether the original's bytes are sent. A text field would change their line breaks. */
  get isOriginal() {
    return this.original?.[this.side] !== undefined && this.state === this.initial;
  }

  /** Whether the bytes get the id of a schema in front. */
  get isEncoded() {
    return !this.isOriginal && this.encoding.value === "schema";
  }

  warn() {
    const isRaw = this.latest && this.encoding.value !== "schema";
    say(this.warning, isRaw ? `Not encoded with ${this.subject}, so consumers that use the schema may fail.` : "");
  }

  /** @returns {Promise<string | undefined>} The bytes in base64; undefined for an empty key. */
  async content() {
    const text = this.input.value;
    if (this.isOriginal) return this.original?.[this.side];
    if (this.side === "key" && text === "") return undefined;
    if (this.encoding.value === "schema") return await this.encodeWithSchema(text);
    if (this.encoding.value === "text") return encode(utf8(text));
    try {
      return encode(decode(text));
    } catch {
      throw new InputError(`The ${this.side} must be valid base64.`);
    }
  }

  /**
   * A key that is no JSON for its schema is taken as a string, as `cordwood produce` takes it.
   * @param {string} text
   * @returns {Promise<string>}
   */
  async encodeWithSchema(text) {
    const request = async (/** @type {string} */ json) => {
      const body = { json, message: this.message.value.trim() || undefined };
      return (await ask(`subjects/${part(this.subject)}/encode`, { method: "POST", body })).data;
    };
    try {
      return await request(text);
    } catch (error) {
      const isMismatch = error instanceof Refusal && error.status === 400;
      if (this.side !== "key" || !isMismatch || /^\s*[{["]/.test(text)) throw error;
      return await request(JSON.stringify(text));
    }
  }
}
