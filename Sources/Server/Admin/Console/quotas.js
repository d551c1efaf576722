// SPDX-License-Identifier: Apache-2.0
// Lists, sets and removes client quotas.

import { AccessList } from "./access-list.js";
import { DataTable } from "./data-table.js";
import { confirmAction, dialog, field, h, InputError, select } from "./dom.js";
import { commas, integer, number, plain, setting } from "./format.js";

/**
 * @typedef {{user?: string, client_id?: string, address?: string, kind: string, limit: number}} Quota
 * @typedef {(quota: Quota) => Promise<void>} Save
 */

const CONNECTIONS = "connection_creation_rate";
/** @type {Record<string, string>} */
const KINDS = {
  producer_byte_rate: "Produce rate",
  consumer_byte_rate: "Fetch rate",
  [CONNECTIONS]: "Connection rate",
};
const LIMIT_HINT = "Bytes, such as 10 MiB, or a number of connections.";

/** @param {Quota} quota */
function quotaText({ kind, user, client_id: client, address }) {
  const names = Object.entries({ user, "client id": client, address })
    .map(([label, name]) => name !== undefined && `${label} ${JSON.stringify(name)}`);
  return `${KINDS[kind] ?? kind} for ${commas(...names)}`;
}

/** @type {import("./data-table.js").Column<Quota>[]} */
const COLUMNS = [
  ["Quota", ({ kind }) => KINDS[kind] ?? kind, "nowrap"],
  ["User", ({ user }) => user ?? "–"],
  ["Client id", (quota) => quota.client_id ?? "–"],
  ["IP address", ({ address }) => address ?? "–", "nowrap"],
  ["Limit", ({ kind, limit }) =>
    `${kind === CONNECTIONS ? number(limit, "connection") : setting("bytes", String(limit))}/s`, "number"],
];

/**
 * @param {string} kind
 * @param {string} text
 */
function parseLimit(kind, text) {
  const amount = text.replace(/\/s\s*$/, "");
  const limit = integer("The limit", kind === CONNECTIONS ? amount : plain("bytes", amount));
  // The API would remove the quota for 0.
  if (limit < 1) throw new InputError("The limit must be at least 1.");
  return limit;
}

/** @param {Save} save */
function add(save) {
  const user = h("input"), client = h("input"), address = h("input", { disabled: true }), limit = h("input");
  const kind = select({}, KINDS);
  kind.addEventListener("input", () => {
    user.disabled = client.disabled = kind.value === CONNECTIONS;
    address.disabled = !user.disabled;
  });
  const read = (/** @type {HTMLInputElement} */ input) => !input.disabled && input.value.trim() || undefined;
  dialog(
    "Set a quota",
    [
      h("p.words", "* sets the default for each user, client id or address."),
      field("Type", kind),
      h("div.pair", field("User", user), field("Client id", client)),
      field("IP address", address),
      field("Limit per second", limit, LIMIT_HINT),
    ],
    "Save",
    () => {
      const subject = { user: read(user), client_id: read(client), address: read(address) };
      return save({ ...subject, kind: kind.value, limit: parseLimit(kind.value, limit.value) });
    },
    { ready: () => [user, client, address].some(read) && Boolean(read(limit)) },
  );
}

/**
 * @param {Quota} quota
 * @param {Save} save
 */
function edit(quota, save) {
  const limit = h("input", { value: quota.limit });
  const submit = () => save({ ...quota, limit: parseLimit(quota.kind, limit.value) });
  dialog(quotaText(quota), [field("Limit per second", limit, LIMIT_HINT)], "Save", submit);
}

/** @param {AbortSignal} signal */
export function quotas(signal) {
  const list = new AccessList("Quotas", "DESCRIBE_CONFIGS");
  /** @type {Save} */
  const save = (quota) => list.change("PATCH", "quotas", { quotas: [quota] });
  const table = new DataTable("Quotas", quotaText, COLUMNS, {
    Change: (quota) => edit(quota, save),
    Remove: (quota) =>
      confirmAction("Remove a quota", quotaText(quota), "Remove quota", () => save({ ...quota, limit: 0 })),
  });
  list.addButton("Set quota", () => add(save));
  return list.start("quotas", signal, [table.node], ({ quotas: all }) => {
    table.show(all);
    return all.length ? `${number(all.length, "quota")}. Limits apply per server.` : "No quotas.";
  });
}
