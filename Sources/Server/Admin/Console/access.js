// SPDX-License-Identifier: Apache-2.0
// The Access page: the caller, access rules, users, quotas and recent denials.

import { AccessList } from "./access-list.js";
import { follow } from "./api.js";
import { DataTable } from "./data-table.js";
import { h, Part } from "./dom.js";
import { decode } from "./encoding.js";
import { ago, count, number } from "./format.js";
import { quotas } from "./quotas.js";
import { hex } from "./records.js";
import { accessCheck, rules } from "./rules.js";
import { may } from "./session.js";
import { users } from "./users.js";

const MODES = {
  off: "Access rules are off: all requests are allowed.",
  watch: "Access rules are in watch mode: all requests are allowed, and violations are logged.",
  enforce: "Access rules are enforced.",
};

function me(signal) {
  const content = new Part("Access", { class: "page intro" });
  content.heading.replaceWith(h("h1", "Access"));
  follow(content, 30, signal, "whoami", ({ principal, proof, mode }) => {
    const name = proof === "nothing" ? "Not authenticated." : `Authenticated as ${principal} by ${proof}.`;
    content.say(`${name} ${MODES[mode] ?? ""}`);
  });
  return content.node;
}

function denials(signal) {
  const key = ({ server, principal, host, reason }) => JSON.stringify([server, principal, host, reason]);
  const table = new DataTable("Denials", key, [
    ["Principal", ({ principal }) => principal],
    ["Reason", ({ reason }) => reason],
    ["Host", ({ host }) => host, "nowrap"],
    ["Count", (denial) => count(denial.count), "number"],
    ["Last seen", (denial) => ago(denial.last_time_ms), "number"],
  ]);
  return new AccessList("Denials", "DESCRIBE").start("clients", signal, [table.node], ({ refusals }) => {
    table.show(refusals.sort((one, other) => other.last_time_ms - one.last_time_ms));
    return `${number(refusals.reduce((sum, each) => sum + each.count, 0), "denial")} in the last hour.`;
  });
}

function refusedKeys(signal) {
  const table = new DataTable("Refused keys", (key) => key.fingerprint, [
    ["SHA-256 fingerprint", (key) => h("code", hex(decode(key.fingerprint)).replaceAll(" ", ""))],
    ["Note", ({ note }) => note],
  ]);
  return new AccessList("Refused keys", "DESCRIBE").start("refused-keys", signal, [table.node], ({ keys }) => {
    table.show(keys);
    return keys.length ? "Certificates with these keys cannot connect." : "No refused certificate keys.";
  });
}

export function access(view, { signal }) {
  const sections = may("DESCRIBE")
    ? [me, rules, accessCheck, users, quotas, denials, refusedKeys]
    : [me, rules, users, quotas];
  view.append(...sections.map((section) => section(signal)));
  return "Access";
}
