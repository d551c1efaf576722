// SPDX-License-Identifier: Apache-2.0
// The caller's identity and permissions on the cluster. Pages use them to skip requests that would be denied.

import { ask, Refusal } from "./api.js";

/** @typedef {{principal: string, proof: string, mode: string, cluster_operations: string[]}} Permissions */

/** @type {Permissions | undefined} */
export let caller;
let hasPrompted = false;

/**
 * Whether the caller may perform an operation on the cluster; true while that is unknown.
 * @param {string} operation
 */
export const may = (operation) => caller?.cluster_operations.includes(operation) ?? true;

/** Whether the caller is anonymous and would see more after logging in. */
export const needsLogin = () => caller?.proof === "nothing" && !may("DESCRIBE");

/** Updates `caller`. An anonymous caller without permissions is prompted for a password once. */
export async function identify() {
  try {
    caller = await ask("permissions");
    if (!needsLogin() || hasPrompted) return;
    hasPrompted = true;
    caller = await ask("permissions?login", { isLogin: true });
  } catch (error) {
    // The frame and the pages report a server that fails. A cancelled prompt leaves the caller anonymous.
    if (!(error instanceof Refusal)) throw error;
  }
}
