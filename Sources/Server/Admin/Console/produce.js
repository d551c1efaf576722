// SPDX-License-Identifier: Apache-2.0
// The dialog that produces a record.

import { ask } from "./api.js";
import { ContentField } from "./content-field.js";
import { complaint, dialog, field, h, part } from "./dom.js";
import { decode, encode, lenient, utf8 } from "./encoding.js";
import { assignments, integer } from "./format.js";

/** @typedef {import("./record-filter.js").LogRecord} LogRecord */

/**
 * The partition that Kafka's default partitioner chooses for a key, as in CordwoodClient's `Partitioner`.
 * @param {Uint8Array} key
 * @param {number} count
 */
export function partitionOf(key, count) {
  const multiply = (/** @type {number} */ value) => Math.imul(value, 0x5bd1e995);
  let hash = 0x9747b28c ^ key.length;
  for (let start = 0; start < key.length; start += 4) {
    const word = key.subarray(start, start + 4).reduceRight((high, byte) => high << 8 | byte, 0);
    const mixed = multiply(word);
    hash = start + 4 <= key.length ? multiply(hash) ^ multiply(mixed ^ mixed >>> 24) : multiply(hash ^ word);
  }
  hash = multiply(hash ^ hash >>> 13);
  return ((hash ^ hash >>> 15) & 0x7fffffff) % count;
}

/**
 * The field for headers. The line of an original header stands for its exact bytes until it is edited.
 * @param {LogRecord["headers"]} originals
 */
function headersField(originals) {
  const lines = originals.map(({ name, value }) =>
    `${name}=${lenient.decode(decode(value ?? ""))}`.replace(/[\r\n]/g, " ")
  );
  const input = h("textarea", { rows: 2, placeholder: "name=value, one per line" }, lines.join("\n"));
  /** @returns {LogRecord["headers"]} */
  const read = () => {
    const unused = lines.map((line, index) => ({ line, header: originals[index] }));
    return String(input.value).split("\n").flatMap((text) => {
      const index = unused.findIndex(({ line }) => line === text);
      if (index >= 0) return [unused.splice(index, 1)[0].header];
      return assignments("header", text).map(([name, value]) => ({ name, value: encode(utf8(value)) }));
    });
  };
  return { node: field("Headers", input), read };
}

/**
 * @param {string} topic
 * @param {Uint8Array | undefined} key
 */
async function choosePartition(topic, key) {
  const count = (await ask(`topics/${part(topic)}`)).topic.partition_count;
  return key ? partitionOf(key, count) : Math.floor(Math.random() * count);
}

/**
 * @param {string} topic
 * @param {(partition: number, offset: number) => void} onProduced
 * @param {LogRecord} [original] A record to send again.
 */
export function produce(topic, onProduced, original) {
  const key = new ContentField(topic, "key", original), value = new ContentField(topic, "value", original);
  const isNull = Boolean(original) && original?.value === undefined, trouble = h("div");
  const showTombstone = () => value.input.disabled = tombstone.checked;
  const tombstone = h("input", { type: "checkbox", checked: isNull, onchange: showTombstone });
  const headers = headersField(original?.headers ?? []);
  const chosen = h("input", { inputmode: "numeric", placeholder: "by key hash, or random", value: original?.partition });
  // Another key belongs in its own partition.
  if (original) key.input.addEventListener("input", () => chosen.value = "", { once: true });
  const fields = [
    key.node,
    value.node,
    h("label.check", tombstone, "Null value (tombstone)"),
    h("div.pair.top", key.options, value.options),
    headers.node,
    field("Partition", chosen),
    trouble,
  ];
  const submit = async () => {
    // Such a header names the schema of the original's encoding.
    const outdated = [key, value].filter((each) => each.isEncoded).map(({ side }) => `__${side}_schema_id`);
    const record = {
      headers: headers.read().filter(({ name }) => !outdated.includes(name)),
      key: await key.content(),
      value: tombstone.checked ? undefined : await value.content(),
    };
    const partition = chosen.value.trim()
      ? integer("The partition", chosen.value)
      : await choosePartition(topic, record.key === undefined ? undefined : decode(record.key));
    const body = { partition: { topic, partition }, records: [record] };
    onProduced(partition, (await ask("records", { method: "POST", body })).base_offset);
  };
  // Without an answer about the subjects, the form could store raw JSON in a topic with a schema.
  let isOpen = false;
  const title = original ? `Send offset ${original.offset} to ${topic} again` : `Produce to ${topic}`;
  const updateButton = dialog(title, fields, "Produce", submit, { ready: () => isOpen });
  Promise.all([key.open(), value.open()]).then(() => {
    isOpen = true;
    showTombstone();
    updateButton();
    key.input.focus();
  }, (error) => trouble.append(complaint(error)));
}
