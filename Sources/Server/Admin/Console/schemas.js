// SPDX-License-Identifier: Apache-2.0
// The subjects of the schema registry, their versions, and the differences between two of them.

import { ask, poll } from "./api.js";
import { difference } from "./difference.js";
import { number } from "./format.js";
import { h, keepInAddress, Part, part, Rows, say, searchField, select, table } from "./dom.js";
import { jsonText } from "./records.js";
import { registerSchema, TYPES } from "./register-schema.js";

/**
 * @typedef {{version: number, id: number, type: string, deleted: boolean}} Version
 * @typedef {{name: string, versions: Version[], level: string, mode: string}} Subject
 * @typedef {{type: string, text: string, id: number, problem: string,
 *   references: {name: string, subject: string, version: number}[]}} Schema
 */

/**
 * @param {string} name
 * @param {string} [query]
 */
const address = (name, query) => `#/schemas/${part(name)}${query ? `?${query}` : ""}`;

/**
 * @param {AbortSignal} signal
 * @returns {Promise<Subject[]>}
 */
async function allSubjects(signal) {
  /** @type {Subject[]} */
  const all = [];
  for (let page = { subjects: [], has_more: true }; page.has_more; all.push(...page.subjects)) {
    page = await ask(`subjects?after=${part(all.at(-1)?.name ?? "")}`, { signal });
  }
  return all;
}

/**
 * The page with all subjects.
 * @param {HTMLElement} view
 * @param {{signal: AbortSignal}} options
 */
export function schemas(view, { signal }) {
  const content = new Part("Schemas", { class: "page" });
  content.heading.replaceWith(h("h1", "Schemas"));
  const search = searchField("Search subjects");
  const list = table(
    "Subjects",
    h("th", "Subject"),
    h("th", "Type"),
    h("th.number", "Version"),
    h("th.number.extra", "Id"),
    h("th.extra", "Compatibility"),
  );
  const rows = new Rows(list.body, {
    /** @param {Subject} subject */
    key: ({ name }) => name,
    /** @param {Subject} subject */
    make: ({ name }) =>
      h(
        "tr",
        h("th", { scope: "row" }, h("a", { href: address(name) }, name)),
        ["td", "td.number", "td.number.extra", "td.extra"].map((cell) => h(cell)),
      ),
    /** @type {(...given: any[]) => void} */
    change: (/** @type {HTMLTableRowElement} */ row, /** @type {Subject} */ { versions: [latest], level }) =>
      [TYPES[latest.type], latest.version, latest.id, level].forEach((text, at) => say(row.cells[at + 1], text)),
  });
  /** @type {Subject[]} */
  let all = [];
  const show = () => {
    const found = all.filter(({ name }) => name.toLowerCase().includes(search.value.trim().toLowerCase()));
    rows.show(found);
    list.node.hidden = found.length === 0;
    content.say(all.length ? `${number(found.length, "subject")}.` : "No schemas.");
  };
  search.addEventListener("input", show);
  list.node.hidden = true;
  const register = () => registerSchema((name, { version }) => location.hash = address(name, `version=${version}`));
  content.body.append(h("div.tools", search, h("button.main", { onclick: register }, "Register a schema")), list.node, rows.more);
  view.append(content.node);
  poll(content, 10, signal, async () => {
    all = await allSubjects(signal);
    show();
  });
  return "Schemas";
}

/** @param {Schema} schema */
const lines = ({ type, text, problem }) =>
  (type === "PROTOBUF" || problem ? text : jsonText(text)).trimEnd().split("\n");

/**
 * A schema, with the lines marked that differ from an earlier one.
 * @param {Schema} schema
 * @param {Schema} earlier
 */
function source(schema, earlier) {
  const pre = h("pre.schema", { tabindex: 0, "aria-label": "Schema" });
  for (const { sign, line } of difference(lines(earlier), lines(schema))) {
    pre.append(h({ "+": "ins", "-": "del", " ": "span" }[sign], `${sign} ${line}\n`));
  }
  const links = schema.references.map(({ name, subject, version }) =>
    h("li", `${name}: `, h("a", { href: address(subject, `version=${version}`) }, `${subject}, version ${version}`))
  );
  const warning = schema.problem ? [h("p", `Records of this version are not decoded, since ${schema.problem}`)] : [];
  return [...warning, pre, ...(links.length ? [h("h2", "References"), h("ul", links)] : [])];
}

/**
 * The page of one subject.
 * @param {HTMLElement} view
 * @param {{signal: AbortSignal, name: string, query: URLSearchParams}} options
 */
export function subject(view, { signal, name, query }) {
  const content = new Part(name, { class: "page" });
  /** @type {Schema | undefined} */
  let draft;
  const register = h("button", { onclick: () => registerSchema(onRegistered, name, draft) }, "Register a version");
  content.heading.replaceWith(h("div.title", h("h1", name), register));
  const tools = h("div.tools"), text = h("div"), notice = h("p.notice", { role: "status" });
  content.body.append(notice, tools, text);
  view.append(content.node);
  let version = query.get("version"), base = query.get("compare"), shown = "";
  /** @param {string} wanted */
  const read = async (wanted) => {
    const { schema, problem } = await ask(`subjects/${part(name)}/versions/${wanted}?check=true`, { signal });
    return { ...schema, problem };
  };
  const refresh = poll(content, 10, signal, async () => {
    /** @type {{subject: Subject}} */
    const { subject: { versions, level, mode } } = await ask(`subjects/${part(name)}`, { signal });
    const names = Object.fromEntries(
      versions.map((own) => [own.version, `Version ${own.version}, id ${own.id}${own.deleted ? ", deleted" : ""}`]),
    );
    const numbers = Object.keys(names);
    const chosen = version && numbers.includes(version) ? version : numbers.at(-1);
    if (!chosen) {
      content.say("This subject has no versions.");
      content.body.hidden = true;
      return;
    }
    const other = base === "" || base && numbers.includes(base) ? base : numbers[numbers.indexOf(chosen) - 1] ?? "";
    const state = JSON.stringify([names, chosen, other]);
    if (state !== shown) {
      const [schema, earlier] = await Promise.all([read(chosen), read(other || chosen)]);
      text.replaceChildren(...source(schema, earlier));
      draft = { ...schema, text: lines(schema).join("\n") };
      if (!tools.contains(document.activeElement) || !shown.startsWith(`[${JSON.stringify(names)}`)) {
        tools.replaceChildren(...controls(names));
      }
      [tools.children[0].value, tools.children[1].value] = [chosen, other];
      shown = state;
    }
    const remark = mode === "READWRITE" ? "" : `, in ${mode} mode`;
    content.say(`${TYPES[versions[numbers.indexOf(chosen)].type]}, ${number(numbers.length, "version")}, compatibility ${level}${remark}.`);
  });
  /** @type {Parameters<typeof registerSchema>[0]} */
  function onRegistered(target, result) {
    if (target !== name) return void (location.hash = address(target, `version=${result.version}`));
    say(notice, `${result.is_new ? "Registered as" : "The subject already has this schema as"} version ${result.version}.`);
    choose(String(result.version), null);
  }
  /**
   * @param {string} wanted
   * @param {string | null} compared
   */
  function choose(wanted, compared) {
    [version, base] = [wanted, compared];
    keepInAddress(address(name, `version=${wanted}${compared === null ? "" : `&compare=${compared}`}`));
    refresh();
  }
  /** @param {Record<string, string>} names */
  function controls(names) {
    const earlier = Object.entries(names).map(([key, words]) => [key, `Differences from ${words.toLowerCase()}`]);
    const own = select({ "aria-label": "Version", onchange: () => choose(own.value, null) }, names);
    const other = select(
      { "aria-label": "Compare with", onchange: () => choose(own.value, other.value) },
      { ...Object.fromEntries(earlier), "": "No differences" },
    );
    return [own, other];
  }
  return name;
}
