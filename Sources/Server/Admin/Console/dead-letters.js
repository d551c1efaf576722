// SPDX-License-Identifier: Apache-2.0
// Recognizes dead letters, and sends their records back to their topics.

import { ask, Refusal } from "./api.js";
import { dialog, h, part, say } from "./dom.js";
import { decode, validText } from "./encoding.js";
import { count, number } from "./format.js";

/** @typedef {import("./record-filter.js").LogRecord} LogRecord */

/**
 * The place of a dead letter's record; undefined for other records. Any producer can write these headers.
 * @param {LogRecord} record
 */
export function sourceOf({ headers }) {
  const [topic, partition, offset] = ["topic", "partition", "offset"].map((field) =>
    validText(decode(headers.filter(({ name }) => name === `__dlq.errors.${field}`).at(-1)?.value ?? "")) ?? ""
  );
  const areNumbers = [partition, offset].every((digits) => /^(0|[1-9]\d{0,14})$/.test(digits));
  return areNumbers && /^(?!\.\.?$)[\w.-]{1,249}$/.test(topic) ? { topic, partition, offset } : undefined;
}

/**
 * Sends the record of a dead letter back. Returns the server's reason if that record cannot be sent.
 * @param {string} topic
 * @param {LogRecord} letter
 */
async function redrive(topic, { partition, offset }) {
  try {
    await ask(`topics/${part(topic)}/redrive?partition=${partition}&offset=${offset}`, { method: "POST" });
    return undefined;
  } catch (error) {
    if (!(error instanceof Refusal) || ![400, 404, 409].includes(error.status)) throw error;
    return `Partition ${partition}, offset ${offset}: ${error.message}`;
  }
}

/**
 * Asks, and sends dead letters back in order. After an error, the button continues with the rest.
 * @param {string} topic The dead-letter topic.
 * @param {LogRecord[]} letters
 * @param {(summary: string) => void} onProgress
 */
export function sendBack(topic, letters, onProgress) {
  const targets = [...new Set(letters.map((letter) => sourceOf(letter)?.topic))].join(", ");
  const progress = h("p", { role: "status" }), rest = [...letters];
  /** @type {string[]} */
  const reasons = [];
  let sent = 0;
  const summary = () =>
    `Sent back ${count(sent)} of ${number(letters.length, "dead letter")}.` +
    (reasons.length ? ` Skipped ${count(reasons.length)}. ${reasons[0]}.` : "");
  const explanation = [
    h("p", `This produces ${number(letters.length, "record")} to `, h("b", targets), ", where all groups read them."),
    h("p.words", `The dead letters stay in ${topic}. If they were sent back before, the records are sent twice.`),
  ];
  dialog(`Send back ${number(letters.length, "dead letter")}`, [...explanation, progress], "Send back", async () => {
    // Cancel closes the dialog, and so ends the loop.
    for (; rest.length > 0 && progress.isConnected; rest.shift()) {
      const reason = await redrive(topic, rest[0]);
      if (reason) reasons.push(reason);
      else sent += 1;
      say(progress, summary());
      onProgress(summary());
    }
  });
}
