// SPDX-License-Identifier: Apache-2.0
// Consumer groups: which are behind, by how long, and since when.

import { ask, every, follow, Refusal } from "./api.js";
import { Sparkline, TimeChart } from "./charts.js";
import { live, Track, watch } from "./figures.js";
import { count, number, span } from "./format.js";
import { h, Part, part, Rows, say, searchField, table } from "./dom.js";
import { transactions } from "./transactions.js";

/** Pages of the list of groups that are asked for. */
const PAGES_MAX = 50;

const STATES = {
  PreparingRebalance: "members change",
  CompletingRebalance: "members change",
  Empty: "no members",
  Dead: "gone",
};
const state = ({ state: name, member_count: members }) => STATES[name] ?? number(members, "member");

async function all(signal) {
  const groups = [];
  for (let page = 0, token = ""; page < PAGES_MAX; page += 1) {
    const answer = await ask(`groups?page_token=${part(token)}`, { signal });
    groups.push(...answer.groups);
    token = answer.next_page_token;
    if (!token) break;
  }
  return groups;
}

export function groups(view, { signal }) {
  let known = [];
  const search = searchField("Search groups");
  const list = table(
    "Groups",
    h("th", "Group"),
    h("th.picture", h("span.unseen", "Last minutes")),
    h("th.number", "Behind"),
    h("th.number.extra", "Records"),
    h("th.number.extra", "Members"),
  );
  const seconds = (group) => Math.floor((live.groups.get(group.name)?.lag.latest || 0) / 1000);
  const rows = new Rows(list.body, {
    key: (group) => group.name,
    make: (group) => {
      const row = h(
        "tr",
        h(
          "th",
          { scope: "row" },
          h("a", { href: `#/groups/${part(group.name)}` }, group.name || "(no name)"),
        ),
      );
      Object.assign(row, {
        line: new Sparkline("most"),
        behind: h("td.number"),
        records: h("td.number.extra"),
        members: h("td.number.extra"),
      });
      row.append(h("td.picture", row.line.node), row.behind, row.records, row.members);
      return row;
    },
    change: (row, group) => {
      const behind = live.groups.get(group.name);
      row.line.update(behind?.lag);
      say(row.behind, behind ? (behind.lag.latest > 0 ? span(behind.lag.latest) : "0 s") : "–");
      say(row.records, behind ? count(behind.records) : "–");
      say(row.members, state(group));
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
    const state = behind > 0 ? `, ${count(behind)} of them more than a second behind` : "";
    const amount = `${number(known.length, "group")}${state}.`;
    content.say(known.length ? amount : "There are no consumer groups yet.");
  };
  search.addEventListener("input", show);
  every(10, signal, async () => {
    try {
      known = await all(signal);
      show();
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof Refusal)) console.error(error);
      content.fail(error);
    }
  });
  let hadFigures = live.groups.size > 0;
  watch(signal, () => {
    if (!hadFigures && live.groups.size > 0 && known.length) show();
    else rows.refresh();
    hadFigures = live.groups.size > 0;
  });
  return "Groups";
}

/** Where a group is in a partition: read, unread. */
function offsetRow() {
  const row = h("li"), read = h("i"), unread = h("i");
  Object.assign(row, {
    place: h("span.place"),
    words: h("span.lag"),
    member: h("span.member"),
  });
  row.append(
    row.place,
    h("span", { class: "progress", "aria-hidden": "true" }, read, unread),
    row.words,
    row.member,
  );
  row.draw = (share) => {
    read.style.flexGrow = Math.max(0, 1 - share) || 0;
    unread.style.flexGrow = share > 0 ? Math.max(share, 0.01) : 0;
  };
  return row;
}

/** How far behind a group is in a partition, in words. */
function distance({ committed_offset: place, high_watermark: end, lag_records: records, lag_ms: ms }) {
  if (place === undefined) return "nothing committed";
  if (end === undefined) return "the partition is gone";
  if (records === 0) return "all read";
  return ms === undefined ? number(records, "record") : `${number(records, "record")}, ${span(ms)}`;
}

function changeOffset(row, offset, names) {
  const { partition, committed_offset: place, log_start_offset: start, high_watermark: end } = offset;
  say(row.place, `${partition.topic} ${partition.partition}`);
  // NaN draws nothing: how far the group is, is not known.
  row.draw(end === start ? 0 : Math.min(1, (end - place) / (end - start)));
  say(row.words, distance(offset));
  say(row.member, names.get(offset.member_id) ?? "nobody");
  row.classList.toggle("behind", offset.lag_records > 0);
}

function backlog({ lag, records }) {
  if (records === 0) return "Everything is read.";
  return `The oldest unread record has waited for ${span(lag.latest)}. ${number(records, "record")} to go.`;
}

export function group(view, { signal, name }) {
  const lag = new Part("Behind");
  const described = { lag: new Track(), records: 0 };
  const line = { name: "oldest unread record", tone: "most", track: described.lag };
  const chart = new TimeChart(`How far ${name} is behind. Arrow keys read older values.`, [line], span);
  lag.body.append(chart.node);
  const members = new Part("Members");
  const people = h("ul.members");
  members.body.append(people);
  const places = new Part("Partitions", { class: "wide" });
  const list = h("ul.offsets");
  let names = new Map();
  const rows = new Rows(list, {
    key: ({ partition }) => `${partition.topic}/${partition.partition}`,
    make: offsetRow,
    change: (row, offset) => changeOffset(row, offset, names),
  });
  places.body.append(list, rows.more);
  view.append(
    h("div.title", h("h1", name)),
    h("div.grid", lag.node, members.node, places.node),
  );
  const showLag = () => {
    // The figures reach further back, but take a right on the cluster.
    const known = live.groups.get(name) ?? described;
    chart.lines[0].track = known.lag;
    chart.update();
    if (Number.isFinite(described.lag.latest)) lag.say(backlog(known));
  };
  watch(signal, showLag);
  let told = "";
  follow(members, 3, signal, `groups/${part(name)}`, (answer) => {
    names = new Map(
      answer.members.map(({ id, client_id: client }, index) => [id, `${client || "member"} ${index + 1}`]),
    );
    const all = `${number(answer.members.length, "member")}, generation ${count(answer.generation)}.`;
    members.say(answer.members.length ? all : "Nobody reads for this group just now.");
    const text = JSON.stringify(answer.members);
    if (text !== told) {
      people.replaceChildren(
        ...answer.members.map((member) =>
          h(
            "li",
            h("b", names.get(member.id)),
            ` ${member.client_host.replace(/^\//, "")}`,
            h("small", `reads ${number(member.assignment.length, "partition")}`),
          )
        ),
      );
    }
    told = text;
    const { offsets } = answer, behind = offsets.filter((offset) => offset.lag_records > 0);
    described.lag.set(behind.reduce((most, offset) => Math.max(most, offset.lag_ms ?? 0), 0));
    described.records = behind.reduce((sum, offset) => sum + offset.lag_records, 0);
    showLag();
    const amount = `Unread records in ${count(behind.length)} of ${number(offsets.length, "partition")}.`;
    places.say(offsets.length ? amount : "The group has committed no offsets.");
    rows.show(offsets);
  });
  return name;
}
