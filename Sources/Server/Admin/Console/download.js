// SPDX-License-Identifier: Apache-2.0
// Saves records as JSON Lines, in the format of `cordwood consume -o jsonl`.

import { h } from "./dom.js";
import { decode, validText } from "./encoding.js";

/** The time that the browser gets to read the file. */
const RELEASE_MS = 60_000;

/**
 * A field with text, or with base64 under another name if the bytes are not UTF-8.
 * @param {string} name
 * @param {string | undefined} base64
 */
function content(name, base64) {
  const text = base64 === undefined ? null : validText(decode(base64));
  return text === undefined ? { [`${name}_base64`]: base64 } : { [name]: text };
}

/**
 * @param {string} topic
 * @param {import("./record-filter.js").LogRecord[]} records
 */
export function download(topic, records) {
  const lines = records.map(({ partition, offset, timestamp_ms = -1, key, value, headers }) =>
    JSON.stringify({
      topic,
      partition,
      offset,
      timestamp: timestamp_ms < 0 ? null : new Date(timestamp_ms),
      timestamp_ms,
      ...content("key", key),
      ...content("value", value),
      headers: headers.map((header) => ({ name: header.name, ...content("value", header.value) })),
    }) + "\n"
  );
  const href = URL.createObjectURL(new Blob(lines, { type: "application/jsonl" }));
  h("a", { href, download: `${topic}.jsonl` }).click();
  setTimeout(() => URL.revokeObjectURL(href), RELEASE_MS);
}
