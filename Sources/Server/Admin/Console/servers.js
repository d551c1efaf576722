// SPDX-License-Identifier: Apache-2.0
// The servers: how they are, how they replicate, and what gossip knows.

import { ask, follow } from "./api.js";
import { Meter, Sparkline } from "./charts.js";
import { live, watch } from "./figures.js";
import { bytes, commas, count, number, rough, short } from "./format.js";
import { h, Part, Rows, say } from "./dom.js";
import { interesting, replication } from "./replication.js";

/** The states of servers, in words. */
const STATES = { connected: "online", silent: "connected, not responding", down: "down" };
const MODES = { maintenance: "in maintenance", draining: "draining" };

/** How busy a server is, in words. */
export const load = (processor) =>
  processor.latest >= 0 ? `CPU ${Math.round(processor.latest)}%` : "";
export const use = (figures) =>
  `${bytes(figures.memory_bytes)} memory, ${number(figures.connections, "connection")}`;

function serverRow({ number: id }) {
  const row = h("li");
  Object.assign(row, {
    name: h("h3"),
    state: h("p"),
    disk: new Meter(),
    room: h("span"),
    line: new Sparkline("in"),
    load: h("span"),
    use: h("small"),
    leads: h("small"),
    place: h("small"),
  });
  row.append(
    row.name,
    row.state,
    h("p.gauge", row.disk.node, row.room),
    h("p.gauge", row.line.node, row.load),
    row.use,
    row.leads,
    row.place,
  );
  row.dataset.server = id;
  return row;
}

function changeServer(row, server) {
  const own = live.servers.get(server.number), figures = own?.figures, isUp = server.state === "connected";
  say(row.name, server.name);
  const age = isUp && figures && `uptime ${rough(figures.uptime_ms)}`;
  say(row.state, commas(STATES[server.state] ?? server.state, MODES[server.mode], age));
  row.dataset.state = !isUp ? "error" : server.mode === "open" ? "good" : "warning";
  row.disk.set(server);
  say(row.room, isUp ? `${bytes(server.disk_free_bytes)} free` : "disk usage unknown");
  row.line.update(isUp ? own?.requests : undefined);
  say(row.load, isUp && own?.requests.latest >= 0 ? `${short(own.requests.latest)} requests/s` : "–");
  say(row.use, isUp && figures ? commas(load(own.processor), use(figures)) : "");
  say(row.leads, commas(number(server.leaders, "leader"), number(server.replicas, "replica")));
  say(row.place, commas(server.grpc_address, server.rack && `rack ${server.rack}`, server.version));
}

const GOSSIP = { alive: "good", leaving: "warning", left: "", failed: "error" };

function gossip(view, signal) {
  const content = new Part("Gossip", { class: "wide" });
  const list = h("ul.members");
  content.body.append(list);
  view.append(content.node);
  follow(content, 5, signal, "members", ({ members, gossip: own }) => {
    const alive = members.filter(({ status }) => status === "alive").length;
    const safety = own.encrypted ? "encrypted" : "not encrypted";
    const health = own.health_score > 0 ? ` Local health is degraded (score ${own.health_score} of 7).` : "";
    const words = `${count(alive)} of ${number(members.length, "member")} alive, ${safety}.${health}`;
    content.say(own.state === "running" ? words : `Gossip is ${own.state}. ${own.detail}`);
    list.replaceChildren(
      ...members.map((member) =>
        h(
          "li",
          { "data-state": GOSSIP[member.status] ?? "" },
          h("b", member.name),
          ` ${member.status} for ${rough(Math.max(0, Date.now() - member.since_ms))}`,
          h("small", `${member.address}${member.is_server ? "" : ", not a server"}`),
        )
      ),
    );
  });
}

export function servers(view, { signal, query }) {
  const state = { servers: [], partitions: null };
  const content = new Part("Servers", { class: "wide page" });
  content.heading.replaceWith(h("h1", "Servers"));
  const list = h("ul.servers");
  const rows = new Rows(list, { key: (server) => server.number, make: serverRow, change: changeServer });
  content.body.append(list);
  view.append(content.node);
  follow(content, 3, signal, "servers", ({ servers: found }) => {
    state.servers = found;
    rows.show(found);
    const up = found.filter((server) => server.state === "connected").length;
    content.say(`${count(up)} of ${number(found.length, "server")} up.`);
    picture?.draw();
  });
  watch(signal, () => rows.refresh());
  const place = h("div");
  view.append(place);
  gossip(view, signal);
  let picture;
  ask("topics", { signal }).then(({ topics }) => {
    if (topics.length === 0) return;
    if (!query.get("topic")) query.set("topic", interesting(topics));
    picture = replication(place, signal, query, state);
    picture.names.append(...topics.map((topic) => h("option", { value: topic.name })));
  }).catch(() => {});
  return "Servers";
}
