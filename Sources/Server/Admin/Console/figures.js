// SPDX-License-Identifier: Apache-2.0
// The servers' figures of the last minutes. The servers only count; rates are differences of two polls.

import { ask, every, Refusal } from "./api.js";
import { listGroups, totalLag } from "./group-lag.js";
import { may } from "./session.js";

const SECONDS = 2;
/** The number of polls that are remembered: five minutes. */
const KEPT = 150;
/** How much of the older figures counts in a figure over time, at each poll: about ten seconds' worth. */
const FADE = 0.8;

/** The polls: their times, the latest last. */
export const polls = { times: new Float64Array(KEPT), count: 0 };

/** The polls that are remembered, as indices from `first` to `polls.count`. */
export const firstPoll = () => Math.max(0, polls.count - KEPT);
export const pollTime = (index) => polls.times[index % KEPT];

/** The values of a figure at each poll. NaN where there was none. */
export class Track {
  #values = new Float32Array(KEPT).fill(NaN);
  #end = 0;
  latest = NaN;

  set(value) {
    // Polls in which the figure was absent leave a gap.
    for (let index = Math.max(this.#end, polls.count - KEPT); index < polls.count - 1; index += 1) {
      this.#values[index % KEPT] = NaN;
    }
    this.#values[(polls.count - 1) % KEPT] = value;
    this.#end = polls.count;
    this.latest = value;
  }

  at(index) {
    return index < this.#end && index >= this.#end - KEPT ? this.#values[index % KEPT] : NaN;
  }
}

/** How long something took in the last seconds. */
class Length {
  #count = 0;
  #sum = 0;
  #bounds = new Map();

  fade() {
    this.#count *= FADE;
    this.#sum *= FADE;
    for (const [bound, count] of this.#bounds) {
      if (count < 0.01) this.#bounds.delete(bound);
      else this.#bounds.set(bound, count * FADE);
    }
  }

  add(count, sum, counts = []) {
    this.#count += count;
    this.#sum += sum;
    for (const [bound, times] of counts) this.#bounds.set(bound, (this.#bounds.get(bound) ?? 0) + times);
  }

  /** The mean in milliseconds. NaN if it hardly ever happened. */
  get mean() {
    return this.#count > 0.3 ? (this.#sum / this.#count) * 1000 : NaN;
  }

  /** The time in milliseconds that this share of the requests did not exceed. */
  within(share) {
    const counts = [...this.#bounds].sort(([one], [other]) => one - other);
    const total = counts.reduce((sum, [, count]) => sum + count, 0);
    if (total < 0.3) return NaN;
    let rest = total * share;
    for (const [bound, count] of counts) {
      if (rest <= count) return bound * (0.7 + (0.3 * rest) / count) * 1000;
      rest -= count;
    }
    return counts.at(-1)[0] * 1000;
  }
}

/** The parts of a produce request, in order. */
export const STAGES = ["queue", "sync", "replicate", "answer"];

/** What is known. `error` is set if the last poll failed. */
export const live = {
  error: null,
  missing: [],
  recordsIn: new Track(),
  recordsOut: new Track(),
  failures: new Track(),
  requests: new Track(),
  half: new Track(),
  most: new Track(),
  lengths: new Map(),
  servers: new Map(),
  topics: new Map(),
  groups: new Map(),
};

export const serverName = (server) => live.servers.get(server)?.figures.name || `server ${server}`;

const changes = new EventTarget();
let previous = new Map();

/** Calls back now, if there are figures, and after each poll, until `signal`. */
export function watch(signal, show) {
  changes.addEventListener("change", show, { signal });
  if (polls.count > 0 || live.error) show();
}

const entry = (map, key, make) => {
  if (!map.has(key)) map.set(key, make());
  return map.get(key);
};

/** The differences of a server's counts to the previous poll, and the seconds between the two. */
function difference(now, before) {
  const restarted = now.uptime_ms < before.uptime_ms || now.requests < before.requests;
  const seconds = (restarted ? now.uptime_ms : now.time_ms - before.time_ms) / 1000;
  const old = restarted ? { topics: new Map(), durations: new Map() } : before;
  return { seconds, since: (name) => Math.max(0, now[name] - (old[name] ?? 0)), old, restarted };
}

function addServer(figures, sums) {
  const now = {
    ...figures,
    topics: new Map(figures.topics.map((topic) => [topic.topic, topic])),
    durations: new Map(
      figures.durations.map((
        length,
      ) => [length.name, {
        ...length,
        bounds: new Map(length.counts.map((each) => [each.up_to_seconds, each.count])),
      }]),
    ),
  };
  const server = entry(live.servers, now.server, () => ({ processor: new Track(), requests: new Track() }));
  server.figures = figures;
  const before = previous.get(now.server);
  if (!before) return now;
  const { seconds, since, old, restarted } = difference(now, before);
  if (!(seconds > 0)) return before;
  sums.known = true;
  sums.requests += since("requests") / seconds;
  sums.failures += since("failed_requests") / seconds;
  server.requests.set(since("requests") / seconds);
  server.processor.set(since("cpu_ms") / 10 / seconds);
  for (const [name, topic] of now.topics) {
    // The counts of a topic that another server has led until now began long ago.
    const past = old.topics.get(name) ?? (restarted ? {} : topic);
    const more = (count) => Math.max(0, topic[count] - (past[count] ?? 0));
    const sum = entry(sums.topics, name, () => ({ in: 0, out: 0, bytes: 0, batches: 0, seconds: 0 }));
    sum.in += more("records_in") / seconds;
    sum.out += more("records_out") / seconds;
    sum.bytes += more("bytes_in") / seconds;
    sum.batches += more("batches_in");
    sum.seconds += more("produce_seconds");
  }
  for (const [name, length] of now.durations) {
    const past = old.durations.get(name);
    entry(live.lengths, name, () => new Length()).add(
      Math.max(0, length.count - (past?.count ?? 0)),
      Math.max(0, length.sum_seconds - (past?.sum_seconds ?? 0)),
      [...length.bounds].map((
        [bound, count],
      ) => [bound, Math.max(0, count - (past?.bounds.get(bound) ?? 0))]),
    );
  }
  return now;
}

const newTopic = (name) => ({
  name,
  in: new Track(),
  out: new Track(),
  wait: new Track(),
  produce: new Length(),
});

function addTopics(sums) {
  for (const [name, topic] of live.topics) {
    topic.produce.fade();
    if (!sums.topics.has(name)) topic.in.latest = topic.out.latest = topic.bytes = 0;
  }
  let recordsIn = 0, recordsOut = 0;
  for (const [name, sum] of sums.topics) {
    const topic = entry(live.topics, name, () => newTopic(name));
    topic.in.set(sum.in);
    topic.out.set(sum.out);
    topic.bytes = sum.bytes;
    topic.produce.add(sum.batches, sum.seconds);
    topic.wait.set(topic.produce.mean);
    recordsIn += sum.in;
    recordsOut += sum.out;
  }
  live.recordsIn.set(recordsIn);
  live.recordsOut.set(recordsOut);
}

function addGroups(lags) {
  const groups = new Map();
  for (const lag of lags) {
    const group = entry(groups, lag.group, () => ({ ms: 0, records: 0 }));
    group.ms = Math.max(group.ms, lag.lag_ms);
    group.records += lag.lag_records;
  }
  for (const name of live.groups.keys()) if (!groups.has(name)) live.groups.delete(name);
  for (const [name, lag] of groups) {
    const group = entry(live.groups, name, () => ({ name, lag: new Track() }));
    group.lag.set(lag.ms);
    group.records = lag.records;
  }
}

/** Takes in the response of a poll. */
export function take({ servers, missing_servers: missing, lags }, now = Date.now()) {
  polls.times[polls.count % KEPT] = now;
  polls.count += 1;
  for (const length of live.lengths.values()) length.fade();
  const sums = { known: false, requests: 0, failures: 0, topics: new Map() };
  const next = new Map(previous);
  for (const server of servers) next.set(server.server, addServer(server, sums));
  previous = next;
  live.missing = missing;
  if (sums.known) {
    addTopics(sums);
    live.requests.set(sums.requests);
    live.failures.set(sums.failures);
    live.half.set(live.lengths.get("produce")?.within(0.5) ?? NaN);
    live.most.set(live.lengths.get("produce")?.within(0.99) ?? NaN);
  }
  addGroups(lags ?? servers.flatMap((server) => server.groups));
}

/** Describing groups costs more than reading figures, so it may take only this share of the time. */
const DESCRIBE_SHARE = 0.02;
let described = { lags: [], validUntil: 0 };

/** The figures for a caller without DESCRIBE on the cluster: only the lag of the caller's groups. */
async function restrictedFigures() {
  const start = performance.now();
  if (start >= described.validUntil) {
    const { descriptions } = await listGroups(true);
    described = {
      lags: descriptions.map(({ group, offsets }) => ({ group: group.name, ...totalLag(offsets) })),
      validUntil: start + Math.min(30_000, (performance.now() - start) / DESCRIBE_SHARE),
    };
  }
  return { servers: [], missing_servers: [], lags: described.lags };
}

/** Polls for as long as the page is open. */
export function begin() {
  every(SECONDS, new AbortController().signal, async () => {
    try {
      take(await (may("DESCRIBE") ? ask("figures") : restrictedFigures()));
      live.error = null;
    } catch (error) {
      if (!(error instanceof Refusal)) console.error(error);
      live.error = error;
    }
    changes.dispatchEvent(new Event("change"));
  });
}
