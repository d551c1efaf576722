// SPDX-License-Identifier: Apache-2.0
// Lists, adds, removes and tests access rules (ACLs).

import { AccessList } from "./access-list.js";
import { ask } from "./api.js";
import { DataTable } from "./data-table.js";
import { complaint, confirmAction, dialog, field, h, Part, searchField, select } from "./dom.js";
import { number } from "./format.js";

/**
 * @typedef {{effect: string, principal: string, operation: string, resource_type: string, name: string,
 *   prefix: boolean, host: string}} Rule
 * @typedef {import("./access-list.js").Change} Change
 */

/** @type {Record<string, string>} */
const RESOURCES = { TOPIC: "topic", GROUP: "group", TRANSACTIONAL_ID: "transactional id", CLUSTER: "cluster" };

const CONFIGS = ["DESCRIBE_CONFIGS", "ALTER_CONFIGS"];
/** @type {Record<string, string[]>} */
const OPERATIONS = {
  TOPIC: ["READ", "WRITE", "DESCRIBE", "CREATE", "DELETE", "ALTER", ...CONFIGS],
  GROUP: ["READ", "DESCRIBE", "DELETE", ...CONFIGS],
  TRANSACTIONAL_ID: ["WRITE", "DESCRIBE"],
  CLUSTER: ["DESCRIBE", "CREATE", "DELETE", "ALTER", ...CONFIGS, "CLUSTER_ACTION", "IDEMPOTENT_WRITE"],
};

/** @param {Rule} rule */
const ruleText = ({ effect, principal, operation, resource_type: type, name, prefix, host }) =>
  `${effect} ${JSON.stringify(principal)} ${operation} on ${RESOURCES[type] ?? type}` +
  `${prefix ? " prefix" : ""} ${JSON.stringify(name)}${host === "*" ? "" : ` from ${host}`}`;

/** @type {import("./data-table.js").Column<Rule>[]} */
const COLUMNS = [
  ["Principal", ({ principal }) => principal],
  ["Effect", ({ effect }) => (effect === "DENY" ? h("b.bad", effect) : effect), "nowrap"],
  ["Operation", ({ operation }) => operation, "nowrap"],
  ["Resource type", ({ resource_type: type }) => RESOURCES[type] ?? type, "nowrap"],
  ["Resource name", ({ name }) => name],
  ["Pattern", ({ prefix }) => (prefix ? "prefixed" : "literal"), "nowrap"],
  ["Host", ({ host }) => host, "nowrap"],
];

/**
 * The fields that a rule and an access check share.
 * @param {string[]} extraOperations
 */
function requestFields(...extraOperations) {
  const principal = h("input"), name = h("input"), host = h("input", { placeholder: "IP address (optional)" });
  const type = select({}, RESOURCES), operation = h("select");
  const update = () => {
    const choices = [...OPERATIONS[type.value], ...extraOperations], previous = operation.value;
    operation.replaceChildren(...choices.map((text) => h("option", { selected: text === previous }, text)));
    name.disabled = type.value === "CLUSTER";
  };
  type.addEventListener("input", update);
  update();
  return {
    nodes: [
      field("Principal", principal),
      field("Host", host),
      field("Resource type", type),
      field("Resource name", name),
      field("Operation", operation),
    ],
    read: () => ({
      principal: principal.value.trim(),
      operation: operation.value,
      resource_type: type.value,
      name: name.disabled ? "kafka-cluster" : name.value.trim(),
      host: host.value.trim(),
    }),
  };
}

/** @param {Change} change */
function add(change) {
  const { nodes, read } = requestFields("ALL");
  const effect = select({}, { ALLOW: "ALLOW", DENY: "DENY" });
  const rule = () => {
    const { name, ...fields } = read(), prefix = name !== "*" && name.endsWith("*");
    return { ...fields, effect: effect.value, name: prefix ? name.slice(0, -1) : name, prefix };
  };
  dialog(
    "Add an access rule",
    [
      h("p.words", "* matches any principal or resource name. A resource name such as shop-* is a prefix."),
      h("p.words", "The principal Group:NAME matches every token with that group."),
      h("div.pair", nodes, field("Effect", effect)),
    ],
    "Add rule",
    () => change("POST", "access/rules", { rules: [rule()] }),
    { ready: () => Boolean(read().principal && read().name) },
  );
}

/**
 * @param {Rule} rule
 * @param {Change} change
 */
function remove(rule, change) {
  const { prefix, ...fields } = rule, filter = { ...fields, name_match: prefix ? "PREFIXED" : "LITERAL" };
  const submit = () => change("POST", "access/rules/remove", { filter });
  confirmAction("Remove an access rule", ruleText(rule), "Remove rule", submit);
}

/** @param {AbortSignal} signal */
export function rules(signal) {
  const list = new AccessList("Access rules (ACLs)", "DESCRIBE"), warnings = h("ul.warning");
  const table = new DataTable("Access rules", ruleText, COLUMNS, { Remove: (rule) => remove(rule, list.change) });
  list.addButton("Add rule", () => add(list.change));
  const search = searchField("Search rules");
  /** @type {Rule[]} */
  let all = [];
  const show = () => {
    const wanted = search.value.trim().toLowerCase();
    table.show(all.filter((rule) => ruleText(rule).toLowerCase().includes(wanted)));
  };
  search.addEventListener("input", show);
  return list.start("access/rules", signal, [h("div.tools", search), warnings, table.node], (response) => {
    all = response.rules;
    show();
    warnings.replaceChildren(...response.warnings.map((/** @type {string} */ text) => h("li", `Warning: ${text}`)));
    return all.length ? `${number(all.length, "rule")}. DENY takes precedence over ALLOW.` : "No rules.";
  });
}

/** The form that evaluates the rules for a request. */
export function accessCheck() {
  const content = new Part("Check access"), { nodes, read } = requestFields();
  const result = h("div.answer", { role: "status" });
  /** @param {Event} event */
  const onsubmit = async (event) => {
    event.preventDefault();
    try {
      const { allowed, rule, mode, warnings } = await ask(`access/check?${new URLSearchParams(read())}`);
      result.replaceChildren(
        allowed ? h("strong.in", "Allowed. ") : h("strong.bad", "Denied. "),
        rule ? `Matching rule: ${ruleText(rule)}.` : "No rule matches.",
        mode === "enforce" ? "" : " The rules are not enforced.",
        ...warnings.map((/** @type {string} */ text) => h("p.warning", `Warning: ${text}`)),
      );
    } catch (error) {
      result.replaceChildren(complaint(error));
    }
  };
  content.say("Shows which rule decides a request.");
  content.body.append(h("form.tester", { onsubmit }, nodes, h("button", { type: "submit" }, "Check")), result);
  return content.node;
}
