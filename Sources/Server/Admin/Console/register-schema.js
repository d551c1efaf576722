// SPDX-License-Identifier: Apache-2.0
// The dialog that registers a schema.

import { ask } from "./api.js";
import { dialog, field, h, InputError, part, select } from "./dom.js";
import { assignments } from "./format.js";

/** @type {Record<string, string>} */
export const TYPES = { AVRO: "Avro", JSON: "JSON Schema", PROTOBUF: "Protobuf" };

/** @param {string} text Lines such as `money.proto=money:2`. */
const parseReferences = (text) =>
  assignments("reference", text).map(([name, target]) => {
    const [, subject, version] = /^(.+):(\d{1,9})$/.exec(target.trim()) ?? [];
    if (!subject) throw new InputError(`The reference "${name}" must have the form name=subject:version.`);
    return { name: name.trim(), subject, version: Number(version) };
  });

/**
 * @param {(subject: string, result: {version: number, id: number, is_new: boolean}) => void} onRegistered
 * @param {string} [name] The subject.
 * @param {import("./schemas.js").Schema} [draft] The schema to start from.
 */
export function registerSchema(onRegistered, name, draft) {
  const subject = h("input", { value: name, placeholder: "TOPIC-value" }), type = select({}, TYPES);
  const text = h("textarea", { rows: 12 }, draft?.text);
  const lines = draft?.references.map((each) => `${each.name}=${each.subject}:${each.version}`);
  const references = h("textarea", { rows: 2, placeholder: "name=subject:version, one per line" }, lines?.join("\n"));
  type.value = draft?.type ?? "AVRO";
  dialog(
    "Register a schema",
    [
      h("div.pair", field("Subject", subject), field("Type", type)),
      field("Schema", text, "It must meet the subject's compatibility level."),
      field("References", references),
    ],
    "Register",
    async () => {
      const schema = { type: type.value, text: text.value, references: parseReferences(references.value) };
      const target = subject.value.trim();
      onRegistered(target, await ask(`subjects/${part(target)}/versions`, { method: "POST", body: { schema } }));
    },
    { ready: () => subject.value.trim() !== "" && text.value.trim() !== "" },
  );
}
