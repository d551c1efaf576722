// SPDX-License-Identifier: Apache-2.0
// The dialog that produces a record.

import { ask } from "./api.js";
import { dialog, field, h, InputError, part, select } from "./dom.js";
import { decode, encode, utf8 } from "./encoding.js";
import { integer } from "./format.js";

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

/** @param {string} text */
function parseHeaders(text) {
  return text.split("\n").filter((line) => line.trim()).map((line) => {
    const end = line.indexOf("=");
    if (end < 1) throw new InputError(`The header "${line}" must have the form name=value.`);
    return { name: line.slice(0, end), value: encode(utf8(line.slice(end + 1))) };
  });
}

/** @param {string} text */
function parseBase64(text) {
  try {
    return decode(text);
  } catch {
    throw new InputError("The key and the value must be valid base64.");
  }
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
 */
export function produce(topic, onProduced) {
  const key = h("input", { placeholder: "null" }), value = h("textarea", { rows: 6 });
  const tombstone = h("input", { type: "checkbox", onchange: () => value.disabled = tombstone.checked });
  const headers = h("textarea", { rows: 2, placeholder: "name=value, one per line" });
  const chosen = h("input", { inputmode: "numeric", placeholder: "by key hash, or random" });
  const encoding = select({}, { text: "Text (UTF-8)", base64: "Base64" });
  const fields = [
    field("Key", key),
    field("Value", value),
    h("label.check", tombstone, "Null value (tombstone)"),
    field("Headers", headers),
    h("div.pair", field("Partition", chosen), field("Key and value encoding", encoding)),
  ];
  dialog(`Produce to ${topic}`, fields, "Produce", async () => {
    const parse = encoding.value === "text" ? utf8 : parseBase64;
    const keyBytes = key.value ? parse(key.value) : undefined;
    const record = {
      key: keyBytes && encode(keyBytes),
      value: tombstone.checked ? undefined : encode(parse(value.value)),
      headers: parseHeaders(headers.value),
    };
    const partition = chosen.value.trim()
      ? integer("The partition", chosen.value)
      : await choosePartition(topic, keyBytes);
    const body = { partition: { topic, partition }, records: [record] };
    onProduced(partition, (await ask("records", { method: "POST", body })).base_offset);
  });
}
