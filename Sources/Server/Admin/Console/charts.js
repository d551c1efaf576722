// SPDX-License-Identifier: Apache-2.0
// Pictures of figures over time.

import { firstPoll, polls, pollTime } from "./figures.js";
import { clock, span, zoneOffset } from "./format.js";
import { h, mark, say, svg } from "./dom.js";

const WIDTH = 600, HEIGHT = 150;
/** The lengths of time that charts show: the first one that is long enough. */
const WINDOWS_MS = [30_000, 60_000, 120_000, 300_000];
/** A longer pause between polls is a gap in the lines. */
const GAP_MS = 9_000;

/** The charts in the page. They all show the time that the pointer is at in one of them. */
const shown = new Set();
let pointed = null;

const point = (time) => {
  pointed = time;
  for (const chart of shown) chart.update();
};

function timeWindow() {
  const end = polls.count ? pollTime(polls.count - 1) : Date.now();
  const age = polls.count ? end - pollTime(firstPoll()) : 0;
  return { end, length: WINDOWS_MS.find((length) => length >= age) ?? WINDOWS_MS.at(-1) };
}

/** The next number that is easy to read. */
function round(value) {
  const size = 10 ** Math.floor(Math.log10(value));
  return [1, 1.5, 2, 3, 4, 5, 6, 8, 10].find((step) => step * size >= value * 0.9999) * size;
}

/** The points of a track, in runs without gaps. */
function runs(track, x, y) {
  const found = [];
  let last = -Infinity;
  for (let index = firstPoll(); index < polls.count; index += 1) {
    const value = track.at(index), time = pollTime(index);
    if (!Number.isFinite(value)) continue;
    if (time - last > GAP_MS) found.push([]);
    found.at(-1).push(`${x(time).toFixed(1)} ${y(value).toFixed(1)}`);
    last = time;
  }
  return found;
}

const line = (points) => points.map((run) => `M${run.join("L")}${run.length === 1 ? "h.1" : ""}`).join("");

const area = (points, base) => {
  const x = (point) => point.split(" ")[0];
  return points.map((run) => `M${x(run[0])} ${base}L${run.join("L")}L${x(run.at(-1))} ${base}Z`).join("");
};

/**
 * Lines over the last minutes. Each has a name, a tone (a class) and a track; `down` draws it below the axis.
 * Arrow keys read older values, like the pointer.
 */
export class TimeChart {
  #top = 0;

  constructor(label, lines, format) {
    Object.assign(this, { label, format });
    this.isMirrored = lines.some((each) => each.down);
    this.lines = lines.map((each) => ({
      ...each,
      area: svg("path", { class: `area ${each.tone}` }),
      path: svg("path", { class: `line ${each.tone}` }),
      value: h("b"),
    }));
    this.at = h("span.at");
    this.hair = svg("path.hair");
    this.scale = h("span.scale");
    this.plot = svg(
      "svg",
      { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", "aria-hidden": "true" },
      svg("path", { class: "axis", d: `M0 ${this.#y(0, 1)}H${WIDTH}` }),
      this.lines.flatMap((each) => [each.area, each.path]),
      this.hair,
    );
    const frame = h("div.plot", this.plot, this.scale);
    frame.addEventListener("pointermove", (event) => {
      const box = frame.getBoundingClientRect(), { end, length } = timeWindow();
      point(end - length * (1 - (event.clientX - box.left) / box.width));
    });
    frame.addEventListener("pointerleave", () => point(null));
    this.node = h(
      "figure",
      { class: "chart", tabindex: 0, role: "group", "aria-label": label },
      h(
        "figcaption",
        this.lines.map((each) => h("span", { class: `key ${each.tone}` }, `${each.name} `, each.value)),
        this.at,
      ),
      frame,
    );
    this.node.addEventListener("keydown", (event) => this.#step(event));
    this.node.addEventListener("blur", () => point(null));
    shown.add(this);
    // An earlier page may have gone away under the pointer.
    pointed = null;
    this.update();
  }

  #step(event) {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!step || polls.count === 0) return;
    event.preventDefault();
    const index = pointed === null ? polls.count : this.#poll(pointed);
    const next = Math.max(firstPoll(), index + step);
    point(next >= polls.count ? null : pollTime(next));
  }

  /** The poll next to a time. */
  #poll(time) {
    let best = polls.count - 1;
    for (let index = firstPoll(); index < polls.count; index += 1) {
      if (Math.abs(pollTime(index) - time) < Math.abs(pollTime(best) - time)) best = index;
    }
    return best;
  }

  #y(value, top) {
    const room = this.isMirrored ? HEIGHT / 2 : HEIGHT;
    return room - 1 - (value / top) * (room - 8);
  }

  /** The top of the scale. It falls only if the lines have become much lower. */
  #scaleTop() {
    let most = 0;
    for (const { track } of this.lines) {
      for (let index = firstPoll(); index < polls.count; index += 1) {
        most = Math.max(most, track.at(index) || 0);
      }
    }
    const top = most > 0 ? round(most) : 1;
    if (top > this.#top || top < this.#top / 2.1) this.#top = top;
    return this.#top;
  }

  update() {
    if (this.wasShown && !this.node.isConnected) return shown.delete(this);
    this.wasShown = this.node.isConnected;
    const { end, length } = timeWindow(), top = this.#scaleTop();
    const x = (time) => WIDTH * (1 - (end - time) / length);
    const index = pointed === null ? polls.count - 1 : this.#poll(pointed);
    for (const { track, down, area: filled, path, value } of this.lines) {
      const points = runs(track, x, (each) => this.#y(down ? -each : each, top));
      mark(path, "d", line(points));
      mark(filled, "d", area(points, this.#y(0, top)));
      say(value, this.format(pointed === null ? track.latest : track.at(index)));
    }
    mark(this.hair, "d", pointed === null ? "" : `M${x(pollTime(index)).toFixed(1)} 0V${HEIGHT}`);
    say(this.at, pointed === null ? `last ${span(length)}` : `${clock(pollTime(index))} ${zoneOffset(pollTime(index))}`);
    say(this.scale, this.format(top));
  }
}

/** A small line without a scale. */
export class Sparkline {
  constructor(tone) {
    this.path = svg("path", { class: `line ${tone}` });
    this.area = svg("path", { class: `area ${tone}` });
    this.node = svg(
      "svg",
      { class: "spark", viewBox: "0 0 100 24", preserveAspectRatio: "none", "aria-hidden": "true" },
      this.area,
      this.path,
    );
  }

  update(track) {
    const { end, length } = timeWindow();
    let most = 0;
    if (track) {
      for (let index = firstPoll(); index < polls.count; index += 1) {
        most = Math.max(most, track.at(index) || 0);
      }
    }
    mark(this.node, "data-idle", most === 0 && "");
    if (most === 0) {
      mark(this.path, "d", "M0 23H100");
      return mark(this.area, "d", "");
    }
    const points = runs(
      track,
      (time) => 100 * (1 - (end - time) / length),
      (value) => 23 - (value / most) * 21,
    );
    mark(this.path, "d", line(points));
    mark(this.area, "d", area(points, 23));
  }
}

/** A bar that is as full as a disk or a budget. */
export class Meter {
  constructor() {
    this.fill = h("i");
    this.node = h("span", { class: "meter", "aria-hidden": "true" }, this.fill);
  }

  /** Shows how full the disk of a server is, as far as that is known. */
  set({ disk, disk_free_bytes: free, disk_total_bytes: total }) {
    this.fillTo(total > 0 ? 1 - free / total : 0, disk === "ok" ? null : disk);
  }

  /** Fills a share of the bar; the state is null, "low" or "full". */
  fillTo(share, state) {
    this.fill.style.width = `${(100 * Math.min(1, share)).toFixed(1)}%`;
    mark(this.fill, "class", state);
  }
}

/** A bar divided by how much each part has, with a key. Parts: [name, value]. */
export class Division {
  #parts = new Map();

  constructor(format) {
    this.format = format;
    this.bar = h("div", { class: "division", "aria-hidden": "true" });
    this.key = h("ul.legend");
    this.node = h("div", this.bar, this.key);
  }

  set(parts) {
    for (const [name, value] of parts) {
      let made = this.#parts.get(name);
      if (!made) {
        const tone = `stage-${this.#parts.size}`;
        made = { piece: h("i", { class: tone }), value: h("b") };
        this.#parts.set(name, made);
        this.bar.append(made.piece);
        this.key.append(h("li", { class: tone }, name, " ", made.value));
      }
      made.piece.style.flexGrow = value || 0;
      say(made.value, this.format(value));
    }
  }
}
