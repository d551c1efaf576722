// SPDX-License-Identifier: Apache-2.0
// A picture of how records get from leaders to their followers.

import { follow } from "./api.js";
import { live } from "./figures.js";
import { commas, count, number, short } from "./format.js";
import { h, keepInAddress, mark, Part, part, Rows, say, svg } from "./dom.js";
import { isOwn } from "./topics.js";

const WIDTH = 520, HEIGHT = 300;
/** Leaves room for the labels of the outer servers. */
const VIEW_BOX = `0 -22 ${WIDTH} ${HEIGHT + 30}`;

/** The servers as cut logs, and an arrow from each leader to its followers. */
class Picture {
  #nodes = new Map();
  #arrows = new Map();
  #ends = new Map();

  constructor() {
    this.arrows = svg("g");
    this.nodes = svg("g");
    this.node = svg(
      "svg",
      { class: "replication", viewBox: VIEW_BOX, role: "img", "aria-label": "Replication" },
      svg(
        "defs",
        ["good", "behind", "away"].map((tone) =>
          svg("marker", {
            id: `tip-${tone}`,
            class: tone,
            viewBox: "0 0 8 8",
            refX: 6,
            refY: 4,
            markerWidth: 7,
            markerHeight: 7,
            orient: "auto-start-reverse",
          }, svg("path", { d: "M0 .5L7 4L0 7.5Z" }))
        ),
      ),
      this.arrows,
      this.nodes,
    );
  }

  #place(index, total) {
    if (total === 1) return [WIDTH / 2, HEIGHT / 2 - 10];
    const angle = Math.PI * (2 * index / total - (total === 2 ? 1 : 0.5));
    return [
      WIDTH / 2 + Math.cos(angle) * 185,
      HEIGHT / 2 - 8 + Math.sin(angle) * (total === 3 ? 98 : 100) + (total === 3 ? 16 : 0),
    ];
  }

  /** Shows the replicas of these partitions. */
  show(servers, partitions) {
    const places = new Map(
      servers.map((server, index) => [server.number, this.#place(index, servers.length)]),
    );
    const leads = new Map();
    for (const { leader } of partitions) leads.set(leader, (leads.get(leader) ?? 0) + 1);
    for (const server of servers) {
      this.#drawServer(server, places.get(server.number), leads.get(server.number) ?? 0);
    }
    const links = new Map();
    for (const { partition, leader, high_watermark: end, replicas } of partitions) {
      const moves = this.#ends.get(partition) < end;
      this.#ends.set(partition, end);
      for (const replica of replicas) {
        if (replica.server === leader || !places.has(leader) || !places.has(replica.server)) continue;
        const key = `${leader} ${replica.server}`;
        const link = links.get(key) ??
          { from: places.get(leader), to: places.get(replica.server), lag: 0, isAway: false, moves: false };
        link.lag += replica.lag_records;
        link.isAway ||= !replica.in_sync;
        link.moves ||= moves;
        links.set(key, link);
      }
    }
    for (const [key, arrow] of this.#arrows) {
      if (links.has(key)) continue;
      arrow.remove();
      this.#arrows.delete(key);
    }
    for (const [key, link] of links) this.#drawLink(key, link);
  }

  #drawServer(server, [x, y], leads) {
    let made = this.#nodes.get(server.number);
    if (!made) {
      made = { rings: svg("g"), name: svg("text"), leads: svg("text.small") };
      made.node = svg("g", made.rings, made.name, made.leads);
      this.#nodes.set(server.number, made);
      this.nodes.append(made.node);
    }
    mark(made.node, "transform", `translate(${x.toFixed(1)} ${y.toFixed(1)})`);
    mark(made.node, "class", server.state === "connected" ? "log" : "log away");
    // Labels face away from the arrows.
    const top = y < HEIGHT / 3 ? -51 : 46;
    mark(made.name, "y", top);
    mark(made.leads, "y", top + 15);
    // A ring for each partition that it leads here, as far as there is room.
    const rings = Math.min(7, Math.max(1, leads));
    if (made.rings.childElementCount !== rings + 1) {
      made.rings.replaceChildren(
        svg("circle", { r: 28, class: "bark" }),
        ...Array.from({ length: rings }, (_, ring) =>
          svg("circle", {
            r: (24 * (ring + 1)) / (rings + 1) + 1,
            cx: -(rings - ring) * 0.5,
            cy: (rings - ring) * 0.5,
          })),
      );
    }
    say(made.name, server.name);
    say(
      made.leads,
      server.state === "connected" ? number(leads, "leader") : server.state,
    );
  }

  #drawLink(key, { from, to, lag, isAway, moves }) {
    let arrow = this.#arrows.get(key);
    if (!arrow) {
      arrow = svg("g", svg("path"), svg("text.small"));
      this.#arrows.set(key, arrow);
      this.arrows.append(arrow);
    }
    const [dx, dy] = [to[0] - from[0], to[1] - from[1]], length = Math.hypot(dx, dy);
    const [ux, uy] = [dx / length, dy / length], bend = 13, gap = 35;
    // The way back bends to the other side.
    const at = (along, aside) => {
      const [x, y] = [from[0] + ux * along - uy * aside, from[1] + uy * along + ux * aside];
      return `${x.toFixed(1)} ${y.toFixed(1)}`;
    };
    const tone = isAway ? "away" : lag > 1000 ? "behind" : "good";
    const [path, text] = arrow.children;
    mark(path, "d", `M${at(gap, 5)}Q${at(length / 2, bend * 2)} ${at(length - gap, 5)}`);
    mark(path, "marker-end", `url(#tip-${tone})`);
    mark(arrow, "class", `link ${tone}${moves ? " moving" : ""}`);
    const [x, y] = at(length / 2, bend + 12 + 26 * Math.abs(uy)).split(" ");
    mark(text, "x", x);
    mark(text, "y", y);
    say(text, isAway || lag > 1000 ? `lag ${short(lag)}` : "");
  }
}

/** A partition: its leader, and how far each follower is. */
function replicaRow({ partition }) {
  return h("li", h("b", `Partition ${partition}`), h("span.way"));
}

function changeReplicas(row, { replicas }, name) {
  const text = replicas.map(({ server, role, lag_records: lag, in_sync: isInSync }) => {
    if (role === "leader") return name(server);
    const state = lag > 0 ? `lag ${short(lag)}` : isInSync ? "in sync" : "out of sync";
    return commas(`${name(server)} ${state}`, role === "learner" && "learner");
  });
  if (row.told === text.join()) return;
  row.told = text.join();
  row.lastChild.replaceChildren(
    ...text.map((words, index) =>
      h("span", { class: replicas[index].in_sync ? "" : "away" }, index === 0 ? h("strong", words) : words)
    ),
  );
}

export function replication(view, signal, query, state) {
  const content = new Part("Replication", { class: "wide" });
  const names = h("datalist", { id: "topic-names" });
  const input = h("input", {
    type: "text",
    list: "topic-names",
    "aria-label": "Topic",
    value: query.get("topic"),
  });
  const picture = new Picture();
  const body = h("ol.replicas");
  const name = (id) => state.servers.find((server) => server.number === id)?.name ?? `server ${id}`;
  const rows = new Rows(body, {
    key: ({ partition }) => partition,
    step: 12,
    make: replicaRow,
    change: (row, partition) => changeReplicas(row, partition, name),
  });
  content.heading.after(h("label.choice", "of topic", input, names));
  content.body.append(h("div.two", picture.node, h("div", body, rows.more)));
  view.append(content.node);
  const refresh = follow(
    content,
    2,
    signal,
    () => `topics/${part(input.value)}/storage`,
    ({ partitions }) => {
      state.partitions = partitions;
      draw();
    },
  );
  const draw = () => {
    if (!state.servers.length || !state.partitions) return;
    // A single server has no links to draw.
    mark(picture.node, "hidden", state.servers.length === 1 && "");
    picture.show(state.servers, state.partitions);
    rows.show(state.partitions);
    const followers = state.partitions.flatMap(({ replicas }) =>
      replicas.filter(({ role }) => role !== "leader")
    );
    const late = followers.filter((replica) => !replica.in_sync);
    const places = [...new Set(late.map(({ server }) => name(server)))].join(", ");
    let words = "All replicas are in sync.";
    if (followers.length === 0) words = "Replication factor: 1.";
    if (late.length) {
      words = `${count(late.length)} of ${number(followers.length, "follower")} out of sync, on ${places}.`;
    }
    content.say(words);
    mark(picture.node, "aria-label", words);
  };
  input.addEventListener("change", () => {
    state.partitions = null;
    keepInAddress(`#/servers?topic=${part(input.value)}`);
    refresh();
  });
  input.addEventListener("focus", () => input.select());
  return { draw, input, names, refresh };
}

/** The topic with the most traffic, or else any. */
export function interesting(topics) {
  const names = new Set(topics.map((topic) => topic.name));
  const busiest = [...live.topics.values()].filter((topic) => names.has(topic.name) && topic.in.latest > 0)
    .sort((one, other) => other.in.latest - one.in.latest)[0];
  return busiest?.name ?? topics.find((topic) => !isOwn(topic.name))?.name ?? topics[0]?.name;
}
