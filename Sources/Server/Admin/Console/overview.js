// SPDX-License-Identifier: Apache-2.0
// The first page: is the cluster well, and if not, what helps.

import { follow } from "./api.js";
import { Division, Meter, Sparkline, TimeChart } from "./charts.js";
import { live, serverName, STAGES, watch } from "./figures.js";
import { bytes, number, rough, short, span } from "./format.js";
import { commands, h, Part, part, Rows, say } from "./dom.js";
import { load, use } from "./servers.js";
import { groupTable } from "./group-table.js";
import { may } from "./session.js";
import { isOwn, topicList } from "./topics.js";

const SHOWN = 6;
/** Lists keep their order for this many polls, so that nothing jumps away from the pointer. */
const CALM_POLLS = 5;

const perSecond = (value) => `${short(value)}/s`;

/** Says in a few words how the cluster is. */
export function verdict({ healthy, problems }) {
  const warnings = problems.filter(({ severity }) => severity === "warning").length;
  const errors = problems.length - warnings;
  if (errors > 0 || !healthy) return `Unhealthy: ${number(Math.max(1, errors), "error")}`;
  return warnings > 0 ? `Healthy, with ${number(warnings, "warning")}` : "Healthy";
}

function details(status) {
  const held = `${number(status.servers, "server")}, ${number(status.partitions, "partition")}.`;
  const lacks = [
    [status.leaderless_partitions, "offline partition"],
    [status.under_replicated_partitions, "under-replicated partition"],
  ].filter(([count]) => count > 0).map(([count, what]) => `${number(count, what)}.`);
  const restart = status.restart_allowed
    ? "It is safe to restart one server."
    : "Do not restart another server now.";
  return [held, ...lacks, status.servers > 1 ? restart : "", bucket(status.remote)].join(" ").trimEnd();
}

function bucket(remote) {
  if (!remote) return "";
  const { newest_point: point, topics_not_uploaded: { length } } = remote;
  const age = point ? `The newest restore point is ${rough(point.age_ms)} old.` : "There is no restore point.";
  return length ? `${age} Not uploaded to the bucket: ${number(length, "topic")}.` : age;
}

const problem = ({ severity, message, remedy }) =>
  h("li", { class: severity }, h("strong", message), remedy && h("p", commands(remedy)));

function health(view, signal) {
  const title = h("h1", "Overview");
  const part = new Part("State", { class: "health" });
  part.heading.replaceWith(title);
  const list = h("ul.problems");
  part.body.append(list);
  view.append(part.node);
  let told = "";
  follow(part, 4, signal, "cluster", (status) => {
    say(title, verdict(status));
    part.node.dataset.state = !status.healthy ? "error" : status.problems.length ? "warning" : "good";
    part.say(details(status));
    const text = JSON.stringify(status.problems);
    if (text !== told) list.replaceChildren(...status.problems.map(problem));
    told = text;
  });
}

function traffic() {
  const part = new Part("Throughput");
  const chart = new TimeChart("Records in and out. Arrow keys show earlier values.", [
    { name: "in", tone: "in", track: live.recordsIn },
    { name: "out", tone: "out", track: live.recordsOut, down: true },
  ], perSecond);
  part.body.append(chart.node);
  return [part, () => {
    chart.update();
    const [goesIn, goesOut] = [live.recordsIn.latest, live.recordsOut.latest];
    const words = `${short(goesIn)} records/s in, ${short(goesOut)} records/s out.`;
    part.say(Number.isFinite(goesIn) ? words : "Measuring…");
  }];
}

const REASONS = {
  queue: ", mostly queueing",
  sync: ", mostly disk sync",
  replicate: ", mostly replication",
  answer: ", mostly sending the response",
};

function latency() {
  const part = new Part("Produce latency");
  const chart = new TimeChart("Produce latency. Arrow keys show earlier values.", [
    { name: "p99", tone: "most", track: live.most },
    { name: "p50", tone: "in", track: live.half },
  ], span);
  const stages = new Division(span);
  part.body.append(chart.node, stages.node);
  return [part, () => {
    chart.update();
    const means = STAGES.map((name) => [name, live.lengths.get(name)?.mean ?? NaN]);
    stages.node.hidden = !means.some(([, mean]) => mean > 0);
    stages.set(means.map(([name, mean]) => [name === "answer" ? "response" : name, mean]));
    const [longest] = means.reduce((one, other) => ((other[1] || 0) > (one[1] || 0) ? other : one));
    const reason = stages.node.hidden ? "" : REASONS[longest];
    const mean = live.lengths.get("produce")?.mean;
    part.say(mean > 0 ? `Mean: ${span(mean)}${reason}.` : "No produce requests.");
  }];
}

function errors() {
  const part = new Part("Errors", { class: "low" });
  const chart = new TimeChart("Failed requests. Arrow keys show earlier values.", [
    { name: "failed", tone: "most", track: live.failures },
  ], perSecond);
  part.body.append(chart.node);
  return [part, () => {
    chart.update();
    const [failed, all] = [live.failures.latest, live.requests.latest];
    const words = failed > 0 ? `${short(failed)} of ${short(all)} requests/s fail.` : "No failed requests.";
    part.say(Number.isFinite(failed) ? words : "Measuring…");
  }];
}

const total = (budgets, field) => budgets.reduce((sum, budget) => sum + budget[field], 0);
const fullness = (budgets) => total(budgets, "used_bytes") / total(budgets, "size_bytes") || 0;
const usage = (budgets) => `${bytes(total(budgets, "used_bytes"))} of ${bytes(total(budgets, "size_bytes"))}`;
const highest = (items, value) => items.reduce((one, other) => (value(other) > value(one) ? other : one));

/** One bar for all budgets of the server where they are fullest. A single budget can run out first, so it is named. */
function memory() {
  const part = new Part("Memory"), meter = new Meter(), amount = h("b"), detail = h("small");
  part.body.append(h("div.memory", amount, meter.node, detail));
  return [part, () => {
    const servers = [...live.servers.values()].map(({ figures }) => figures).filter(({ budgets }) => budgets?.length);
    if (servers.length === 0) return part.say("Measuring…");
    const all = servers.flatMap(({ server, budgets }) => budgets.map((budget) => ({ ...budget, server })));
    const fullest = highest(servers, ({ budgets }) => fullness(budgets));
    const tightest = highest(all, (budget) => fullness([budget])), waiting = total(all, "waiting");
    const place = ({ server }) => (servers.length > 1 ? ` on ${serverName(server)}` : "");
    meter.fillTo(fullness(fullest.budgets), waiting > 0 || fullness([tightest]) > 0.8 ? "low" : null);
    say(amount, `${usage(fullest.budgets)} in budgets${place(fullest)}`);
    say(detail, `The fullest budget is ${tightest.setting}${place(tightest)}, with ${usage([tightest])}.`);
    part.say(waiting > 0 ? `Waiting for memory: ${number(waiting, "request")}.` : "No request waits for memory.");
  }];
}

/** The first few of a list by some value, with a line each. */
function ranking(title, { link, tone, track, value, order, items, some, none }) {
  const part = new Part(title, { class: "third" });
  const list = h("ol.ranking");
  const rows = new Rows(list, {
    key: (item) => item.name,
    make: (item) => {
      const row = h("li", h("a", { href: link(item.name) }, item.name));
      row.line = new Sparkline(tone);
      row.append(row.line.node, row.figure = h("b"));
      return row;
    },
    change: (row, item) => {
      row.line.update(track(item));
      say(row.figure, value(item));
    },
  });
  part.body.append(list);
  let age = 0;
  return [part, () => {
    const all = items();
    const isCalm = age++ % CALM_POLLS !== 0 && rows.items.length >= Math.min(SHOWN, all.length) &&
      all.length > 0;
    if (isCalm || list.matches(":hover, :focus-within")) rows.refresh();
    else rows.show(all.sort((one, other) => order(other) - order(one)).slice(0, SHOWN));
    part.say(all.length ? some(all) : none());
  }];
}

const topicLink = (name) => `#/topics/${part(name)}`;

/** The topics of users that fit. */
const users = (fits) => [...live.topics.values()].filter((topic) => !isOwn(topic.name) && fits(topic));

const busiest = () =>
  ranking("Busiest topics", {
    link: topicLink,
    tone: "in",
    track: (topic) => topic.in,
    order: (topic) => topic.in.latest + topic.out.latest,
    value: (topic) => perSecond(topic.in.latest),
    items: () => users((topic) => topic.in.latest + topic.out.latest > 0),
    some: ({ length }) => `${number(length, "active topic")}.`,
    none: () => "No active topics.",
  });

const slowest = () =>
  ranking("Slowest topics", {
    link: topicLink,
    tone: "most",
    track: (topic) => topic.wait,
    order: (topic) => topic.produce.mean,
    value: (topic) => span(topic.produce.mean),
    items: () => users((topic) => topic.produce.mean > 0),
    some: () => "Mean commit latency.",
    none: () => "No produce requests.",
  });

const lagging = () =>
  ranking("Consumer lag", {
    link: (name) => `#/groups/${part(name)}`,
    tone: "most",
    track: (group) => group.lag,
    order: (group) => group.lag.latest,
    value: (group) => span(group.lag.latest),
    items: () => [...live.groups.values()].filter((group) => group.lag.latest >= 1000),
    some: ({ length }) => `${number(length, "group")} with a lag over 1 s.`,
    none: () => (live.groups.size ? "No group has a lag over 1 s." : "No committed offsets."),
  });

function machines() {
  const part = new Part("Servers and disks", { class: "wide" });
  const list = h("ul.machines");
  const rows = new Rows(list, {
    key: (server) => server.figures.server,
    make: ({ figures }) => {
      const row = h("li", h("a", { href: "#/servers" }, serverName(figures.server)));
      Object.assign(row, {
        disk: new Meter(),
        free: h("span"),
        processor: new Sparkline("in"),
        load: h("span"),
        memory: h("span.extra"),
      });
      row.append(
        h("span.gauge", row.disk.node, row.free),
        h("span.gauge", row.processor.node, row.load),
        row.memory,
      );
      return row;
    },
    change: (row, { figures, processor }) => {
      const isMissing = live.missing.includes(figures.server);
      row.classList.toggle("gone", isMissing);
      row.disk.set(figures);
      say(row.free, isMissing ? "not responding" : `${bytes(figures.disk_free_bytes)} free`);
      row.processor.update(isMissing ? undefined : processor);
      say(row.load, isMissing ? "" : load(processor));
      say(row.memory, isMissing ? "" : use(figures));
    },
  });
  part.body.append(list);
  return [part, () => {
    const unknown = live.missing.filter((id) => !live.servers.has(id)).map((server) => ({
      figures: { server },
    }));
    const servers = [...live.servers.values(), ...unknown];
    rows.show(servers.sort((one, other) => one.figures.server - other.figures.server));
    const tight = servers.map(({ figures }) => figures).filter(({ disk }) => disk && disk !== "ok");
    const silent = live.missing.length ? `Not responding: ${live.missing.map(serverName).join(", ")}. ` : "";
    const room = tight.length
      ? `Low disk space on ${tight.map(({ name }) => name).join(", ")}.`
      : "Disk space is sufficient.";
    part.say(`${silent}${room}`);
  }];
}

/** The first page for a caller without DESCRIBE on the cluster. */
function restrictedOverview(view, signal) {
  const intro = new Part("Overview", { class: "page intro" });
  intro.heading.replaceWith(h("h1", "Overview"));
  intro.say("The topics and consumer groups that you have access to.");
  view.append(intro.node, groupTable(signal), topicList(new Part("Topics"), signal));
  return "Overview";
}

export function overview(view, { signal }) {
  if (!may("DESCRIBE")) return restrictedOverview(view, signal);
  health(view, signal);
  const parts = [traffic(), latency(), lagging(), busiest(), slowest(), errors(), memory(), machines()];
  const grid = h("div.grid", parts.map(([part]) => part.node));
  view.append(grid);
  watch(signal, () => {
    for (const [part, update] of parts) {
      if (!live.error) update();
      else if (part === parts[0][0]) part.fail(live.error);
      // One complaint is enough.
      part.node.hidden = Boolean(live.error) && !part.known && part !== parts[0][0];
      if (live.error) part.node.classList.add("stale");
    }
  });
  return "Overview";
}
