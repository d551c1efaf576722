// SPDX-License-Identifier: Apache-2.0
// Consumer groups and share groups: which are behind, by how long, and since when.

import { poll } from "./api.js";
import { Sparkline } from "./charts.js";
import { link } from "./data-table.js";
import { live, watch } from "./figures.js";
import { count, number, span } from "./format.js";
import { h, Part, Rows, say, searchField, table } from "./dom.js";
import { listGroups, shareTotal } from "./group-lag.js";
import { transactions } from "./transactions.js";

export function groups(view, { signal }) {
  let known = [], shares = new Map();
  const search = searchField("Search groups");
  const list = table(
    "Groups",
    h("th", "Group"),
    h("th.extra", "Type"),
    h("th.extra.state", "State"),
    h("th.number.extra", "Members"),
    h("th.picture.extra", h("span.unseen", "Lag history")),
    h("th.number", "Lag (records)"),
    h("th.number", "Lag (time)"),
    h("th.number.extra.share-only", "In flight"),
    h("th.number.extra.share-only", "Dead letters"),
  );
  const seconds = (group) => Math.floor((live.groups.get(group.name)?.lag.latest || 0) / 1000);
  const rows = new Rows(list.body, {
    key: (group) => group.name,
    make: (group) => {
      const row = h("tr", h("th", { scope: "row" }, link("groups", group.name)));
      Object.assign(row, {
        type: h("td.extra"),
        state: h("td.extra"),
        members: h("td.number.extra"),
        inFlight: h("td.number.extra.share-only"),
        deadLetters: h("td.number.extra.share-only"),
        line: new Sparkline("most"),
        records: h("td.number"),
        behind: h("td.number"),
      });
      const history = h("td.picture.extra", row.line.node);
      row.append(row.type, row.state, row.members, history, row.records, row.behind, row.inFlight, row.deadLetters);
      return row;
    },
    change: (row, group) => {
      const behind = live.groups.get(group.name);
      row.line.update(behind?.lag);
      say(row.behind, span(behind?.lag.latest));
      say(row.records, count(behind?.records));
      say(row.type, group.type || "classic");
      say(row.state, group.state);
      say(row.members, count(group.member_count));
      say(row.inFlight, count(shareTotal(shares.get(group.name), "in_flight")));
      say(row.deadLetters, count(shareTotal(shares.get(group.name), "dead_letters")));
      row.classList.toggle("idle", !(behind?.lag.latest > 0));
    },
  });
  const content = new Part("Groups", { class: "page" });
  content.heading.replaceWith(h("h1", "Groups"));
  content.body.append(h("div.tools", search), list.node, rows.more);
  view.append(content.node, transactions(signal));
  const show = () => {
    const words = search.value.toLowerCase();
    const found = known.filter((group) => group.name.toLowerCase().includes(words));
    rows.show(found.sort((one, other) => seconds(other) - seconds(one) || (one.name < other.name ? -1 : 1)));
    list.node.hidden = found.length === 0;
    const behind = known.filter(seconds).length;
    const state = behind > 0 ? `, ${count(behind)} with a lag over 1 s` : "";
    const amount = `${number(known.length, "group")}${state}.`;
    content.say(known.length ? amount : "No consumer groups.");
  };
  search.addEventListener("input", show);
  poll(content, 10, signal, async () => {
    known = (await listGroups(false, signal)).groups;
    const hasShares = known.some(({ type }) => type === "share");
    list.node.classList.toggle("shares", hasShares);
    show();
    if (!hasShares) return;
    // Descriptions take longer, so the list does not wait for them.
    const described = (await listGroups(true, signal)).descriptions.filter(({ group }) => group.type === "share");
    shares = new Map(described.map(({ group, offsets }) => [group.name, offsets]));
    rows.refresh();
  });
  let hadFigures = live.groups.size > 0;
  watch(signal, () => {
    if (!hadFigures && live.groups.size > 0 && known.length) show();
    else rows.refresh();
    hadFigures = live.groups.size > 0;
  });
  return "Groups";
}
