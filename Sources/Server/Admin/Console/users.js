// SPDX-License-Identifier: Apache-2.0
// Lists, adds and removes SCRAM users, and changes their passwords.

import { AccessList } from "./access-list.js";
import { ask } from "./api.js";
import { DataTable } from "./data-table.js";
import { confirmAction, dialog, field, h, InputError, part } from "./dom.js";
import { encode, utf8 } from "./encoding.js";
import { number } from "./format.js";

/**
 * @typedef {{name: string, mechanisms: string[]}} User
 * @typedef {import("./access-list.js").Change} Change
 */

/** Kafka's default, which `cordwood user add` uses too. */
const ITERATIONS = 4096;
const SALT_BYTES = 32;

/**
 * Derives a SCRAM credential (RFC 5802, section 3), so that the password stays in the browser.
 * @param {string} password
 * @param {number} bits The size of the SHA-2 hash.
 */
async function credential(password, bits) {
  const { subtle } = crypto, hash = `SHA-${bits}`, salt = crypto.getRandomValues(new Uint8Array(SALT_BYTES));
  if (!subtle) throw new InputError("Setting a password requires HTTPS or a loopback address.");
  const secret = await subtle.importKey("raw", utf8(password), "PBKDF2", false, ["deriveBits"]);
  const salted = await subtle.deriveBits({ name: "PBKDF2", hash, salt, iterations: ITERATIONS }, secret, bits);
  const key = await subtle.importKey("raw", salted, { name: "HMAC", hash }, false, ["sign"]);
  return {
    mechanism: `SCRAM-${hash}`,
    iterations: ITERATIONS,
    salt: encode(salt),
    stored_key: encode(await subtle.digest(hash, await subtle.sign("HMAC", key, utf8("Client Key")))),
    server_key: encode(await subtle.sign("HMAC", key, utf8("Server Key"))),
  };
}

/**
 * @param {Change} change
 * @param {User} [existing] Undefined to add a user.
 */
function setPassword(change, existing) {
  const name = h("input"), secret = { type: "password", autocomplete: "new-password" };
  const password = h("input", secret), repeated = h("input", secret);
  const user = () => existing?.name ?? name.value.trim();
  dialog(
    existing ? `Change the password of ${user()}` : "Add a user",
    [!existing && field("Name", name), field("Password", password), field("Confirm password", repeated)],
    "Save",
    async () => {
      if (password.value !== repeated.value) throw new InputError("The passwords do not match.");
      // The API would overwrite the password.
      if (!existing && (await ask("users")).users.some((/** @type {User} */ each) => each.name === user())) {
        throw new InputError(`The user ${user()} already exists.`);
      }
      const credentials = await Promise.all([256, 512].map((bits) => credential(password.value, bits)));
      await change("PUT", `users/${part(user())}`, { credentials });
    },
    { ready: () => Boolean(user() && password.value) },
  );
}

/** @type {import("./data-table.js").Column<User>[]} */
const COLUMNS = [["Name", ({ name }) => name], ["Mechanisms", ({ mechanisms }) => mechanisms.join(", "), "extra"]];

/** @param {AbortSignal} signal */
export function users(signal) {
  const list = new AccessList("Users", "DESCRIBE");
  const table = new DataTable("Users", ({ name }) => name, COLUMNS, {
    "Change password": (user) => setPassword(list.change, user),
    Remove: ({ name }) =>
      confirmAction(
        `Remove user ${name}`,
        "The user can no longer log in. Access rules and quotas for this name remain.",
        "Remove user",
        () => list.change("DELETE", `users/${part(name)}`),
      ),
  });
  list.addButton("Add user", () => setPassword(list.change));
  return list.start("users", signal, [table.node], ({ users: all }) => {
    table.show(all);
    return all.length ? `${number(all.length, "user")} with password authentication.` : "No users.";
  });
}
