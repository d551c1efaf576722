// SPDX-License-Identifier: Apache-2.0
// The dialog that adds partitions to a topic.

import { ask } from "./api.js";
import { dialog, field, h, part, say } from "./dom.js";
import { integer, number } from "./format.js";

/**
 * @param {string} topic
 * @param {(total: number) => void} onAdded
 */
export function addPartitions(topic, onAdded) {
  const path = `topics/${part(topic)}`, present = h("p"), total = h("input", { inputmode: "numeric" });
  const warning = "Existing records stay where they are, so later records of a key may go to another partition. " +
    "Partitions cannot be removed.";
  // The request for the change reports the same error.
  ask(path).then(({ topic: found }) => say(present, `It has ${number(found.partition_count, "partition")}.`), () => {});
  dialog(
    `Add partitions to ${topic}`,
    [present, field("New total", total, warning)],
    "Add",
    async () => {
      const body = { partition_count: integer("The total", total.value) };
      onAdded((await ask(path, { method: "PATCH", body })).topic.partition_count);
    },
    // The API takes 0 for "unchanged".
    { ready: () => !/^[0\s]*$/.test(total.value) },
  );
}
