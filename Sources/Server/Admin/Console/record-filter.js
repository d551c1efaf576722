// SPDX-License-Identifier: Apache-2.0
// Filters the loaded records by key, header or JSON field. `RecordFilter.swift` has the same rules for a search.

import { h, searchField, select } from "./dom.js";
import { decode, lenient } from "./encoding.js";

/**
 * A record as the API returns it, with bytes in base64.
 * @typedef {{partition: number, offset: number, timestamp_ms?: number, key?: string, value?: string,
 *   headers: {name: string, value?: string}[], decoded?: Record<string, {json?: string}>}} LogRecord
 */

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** @param {string | undefined} base64 */
const texts = (base64) => (base64 === undefined ? [] : [lenient.decode(decode(base64))]);

/**
 * A key or a value as its schema decodes it, or else as text.
 * @param {LogRecord} record
 * @param {"key" | "value"} side
 */
function content(record, side) {
  const decoded = record.decoded?.[side]?.json;
  return decoded === undefined ? texts(record[side]) : [decoded.replace(/^"(.*)"$/s, "$1")];
}

/**
 * The scalars at or below a dotted path. An array is indexed by a number, or else searched as a whole.
 * @param {unknown} node
 * @param {string} path
 * @returns {string[]}
 */
function scalars(node, path) {
  if (node === null || typeof node !== "object") return path ? [] : [String(node)];
  const searchesAll = !path || Array.isArray(node) && !/^\d+(\.|$)/.test(path);
  return Object.entries(node).flatMap(([name, child]) => {
    if (searchesAll) return scalars(child, path);
    return path === name || path.startsWith(`${name}.`) ? scalars(child, path.slice(name.length + 1)) : [];
  });
}

/**
 * @param {string} source
 * @param {string} path
 */
function jsonField(source, path) {
  try {
    // The expression takes linear time only on valid JSON.
    JSON.parse(source);
    // Numbers are parsed as strings, so that 64-bit ids keep all their digits.
    const quoted = source.replace(STRING_OR_NUMBER, (token) => (token[0] === '"' ? token : `"${token}"`));
    return scalars(JSON.parse(quoted), path);
  } catch {
    // A value that is not JSON, or is nested too deeply, has no fields.
    return [];
  }
}

/** @type {Record<string, (record: LogRecord, name: string) => string[]>} */
const CANDIDATES = {
  all: (record) => [
    ...content(record, "key"),
    ...content(record, "value"),
    ...record.headers.flatMap((header) => [header.name, ...texts(header.value)]),
  ],
  key: (record) => content(record, "key"),
  header: ({ headers }, name) =>
    headers.filter((header) => !name || header.name === name).flatMap(({ value }) => texts(value ?? "")),
  json: (record, path) => content(record, "value").flatMap((source) => jsonField(source, path)),
};

/** The controls of a filter, and its test. */
export class RecordFilter {
  /**
   * @param {URLSearchParams} query The initial state, as `save` writes it.
   * @param {() => void} onChange
   */
  constructor(query, onChange) {
    this.inputs = {
      by: select({ "aria-label": "Filter by" }, {
        all: "Whole record",
        key: "Key",
        header: "Header",
        json: "JSON field",
      }),
      name: h("input"),
      match: select({ "aria-label": "Comparison" }, { contains: "contains", equals: "equals" }),
      search: searchField("Search records"),
    };
    for (const [name, input] of Object.entries(this.inputs)) {
      input.value = query.get(name) ?? "";
      if (input.selectedIndex < 0) input.selectedIndex = 0;
      input.addEventListener("input", () => {
        this.labelName();
        onChange();
      });
    }
    this.labelName();
    this.node = h("div.filter", { role: "search" }, Object.values(this.inputs));
  }

  labelName() {
    const { by, name } = this.inputs;
    name.hidden = by.value !== "header" && by.value !== "json";
    name.setAttribute("aria-label", by.value === "json" ? "Field path" : "Header name");
    name.placeholder = by.value === "json" ? "Path, e.g. user.id" : "Header name";
  }

  get isActive() {
    const { name, search } = this.inputs;
    return search.value !== "" || !name.hidden && name.value !== "";
  }

  /**
   * The records that match. Without a search text, the header or field only has to exist.
   * @param {LogRecord[]} records
   */
  apply(records) {
    if (!this.isActive) return records;
    const { by, name, match, search } = this.inputs;
    const exact = match.value === "equals" && search.value, fragment = search.value.trim().toLowerCase();
    return records.filter((record) =>
      CANDIDATES[by.value](record, name.value).some((text) =>
        exact ? text === exact : text.toLowerCase().includes(fragment)
      )
    );
  }

  /** The filter as the parameters of a search on the server. */
  get parameters() {
    const { by, name, match, search } = this.inputs;
    const text = match.value === "equals" ? search.value : search.value.trim();
    return new URLSearchParams({ by: by.value, name: name.hidden ? "" : name.value, match: match.value, text });
  }

  /** @param {URLSearchParams} query */
  save(query) {
    if (!this.isActive) return;
    for (const [name, input] of Object.entries(this.inputs)) {
      if (input.value && !input.hidden) query.set(name, input.value);
    }
  }
}
