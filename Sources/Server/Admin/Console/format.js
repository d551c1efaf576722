// SPDX-License-Identifier: Apache-2.0
// Writes numbers, sizes and times for people, and reads what people write.

import { InputError } from "./dom.js";

const SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE, DAY = 24 * HOUR;
const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const precise = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });

/** All digits: 12,430. */
export const count = (value) => (Number.isFinite(value) ? whole.format(value) : "–");

/** Three digits: 12.4 k. */
export function short(value) {
  if (!Number.isFinite(value)) return "–";
  for (const [unit, size] of [["G", 1e9], ["M", 1e6], ["k", 1e4]]) {
    if (Math.abs(value) >= size * 0.9995) {
      return `${precise.format(value / (unit === "k" ? 1e3 : size))} ${unit}`;
    }
  }
  return value >= 100 || value === 0
    ? whole.format(value)
    : value < 0.05
    ? "0"
    : precise.format(Number(value.toFixed(1)));
}

/** "1 server", "3 servers". */
export const number = (value, noun, nouns = `${noun}s`) => `${count(value)} ${value === 1 ? noun : nouns}`;

/** Those of some words that there are, with commas. */
export const commas = (...words) => words.filter(Boolean).join(", ");

/** A size: 1.21 GB. */
export function bytes(value) {
  if (!Number.isFinite(value)) return "–";
  const units = ["bytes", "kB", "MB", "GB", "TB", "PB"];
  let unit = 0;
  while (Math.abs(value) >= 999.5 && unit < units.length - 1) {
    value /= 1000;
    unit += 1;
  }
  return `${precise.format(value)} ${units[unit]}`;
}

/** A length of time: 4.2 ms, 12 s, 6 min 40 s, 5 days. */
export function span(ms) {
  if (!Number.isFinite(ms)) return "–";
  if (ms < SECOND) return `${precise.format(ms < 10 ? Number(ms.toFixed(2)) : Math.round(ms))} ms`;
  if (ms < MINUTE) {
    return `${
      precise.format(ms < 10 * SECOND ? Number((ms / SECOND).toFixed(1)) : Math.floor(ms / SECOND))
    } s`;
  }
  const pair = (big, small, names) => {
    const rest = Math.floor((ms % big) / small);
    return `${Math.floor(ms / big)} ${names[0]}${rest ? ` ${rest} ${names[1]}` : ""}`;
  };
  if (ms < HOUR) return pair(HOUR / 60, SECOND, ["min", "s"]);
  if (ms < 2 * DAY) return pair(HOUR, MINUTE, ["h", "min"]);
  return number(Math.floor(ms / DAY), "day");
}

/** A length of time in one unit: 6 min, 46 h, 5 days. */
export const rough = (ms) => span(ms).replace(/^(\S+ \S+) \d+ (s|min)$/, "$1");

const two = (value, width = 2) => String(value).padStart(width, "0");

/** A time by the clock of the browser: 2026-03-01 08:15:30.250. */
export function time(ms) {
  const date = new Date(ms);
  if (Number.isNaN(date.getTime())) return "–";
  const day = [date.getFullYear(), two(date.getMonth() + 1), two(date.getDate())].join("-");
  return `${day} ${clock(ms)}.${two(date.getMilliseconds(), 3)}`;
}

/** The name of the browser's time zone, in which all times are shown: Europe/Berlin. */
export const ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "local time";

/** The offset of that zone at a time: UTC+02:00. */
export function zoneOffset(ms) {
  const minutes = -Math.round(new Date(ms).getTimezoneOffset()), size = Math.abs(minutes);
  if (Number.isNaN(minutes)) return "";
  return size ? `UTC${minutes < 0 ? "-" : "+"}${two(Math.floor(size / 60))}:${two(size % 60)}` : "UTC";
}

/** A time with the offset of its zone. */
export const zonedTime = (ms) => `${time(ms)} ${zoneOffset(ms)}`;

/** The time of day: 08:15:30. */
export function clock(ms) {
  const date = new Date(ms);
  return Number.isNaN(date.getTime())
    ? "–"
    : [date.getHours(), date.getMinutes(), date.getSeconds()].map((value) => two(value)).join(":");
}

/** "3 min ago", or the time if it is in the future. */
export function ago(ms) {
  const age = Date.now() - ms;
  if (!Number.isFinite(age)) return "–";
  return age < -MINUTE ? zonedTime(ms) : age < SECOND ? "just now" : `${rough(age)} ago`;
}

/** A setting of a topic for people: "604800000" is 7 days. */
export function setting(name, value) {
  if (value === "-1") return "unlimited";
  if (value === "-2" && name.startsWith("local.")) return `as ${name.slice("local.".length)}`;
  if (!/^\d+$/.test(value)) return value;
  if (name.endsWith(".ms")) return span(Number(value));
  if (name.endsWith("bytes")) {
    for (const [unit, size] of [["TiB", 2 ** 40], ["GiB", 2 ** 30], ["MiB", 2 ** 20], ["KiB", 2 ** 10]]) {
      if (Number(value) >= size && Number(value) % size === 0) return `${Number(value) / size} ${unit}`;
    }
    return bytes(Number(value));
  }
  return value;
}

const UNITS = {
  ms: { ms: 1, s: SECOND, m: MINUTE, min: MINUTE, h: HOUR, d: DAY, day: DAY, days: DAY },
  bytes: {
    b: 1,
    kb: 1e3,
    mb: 1e6,
    gb: 1e9,
    tb: 1e12,
    kib: 2 ** 10,
    mib: 2 ** 20,
    gib: 2 ** 30,
    tib: 2 ** 40,
  },
};

/** The plain number that the server takes for what people write, such as "7 days" or "1 GiB". */
export function plain(name, text) {
  const units = name.endsWith(".ms") ? UNITS.ms : name.endsWith("bytes") ? UNITS.bytes : {};
  const found = /^([\d.]+)\s*([a-z]+)$/i.exec(text.trim());
  const size = found && units[found[2].toLowerCase()];
  if (size) return String(Math.round(Number(found[1]) * size));
  return /^(unlimited|no limit)$/i.test(text.trim()) ? "-1" : text.trim();
}

/**
 * Parses lines of the form name=value. Throws an `InputError` that names the noun.
 * @type {(noun: string, text: string) => [string, string][]}
 */
export const assignments = (noun, text) =>
  text.split("\n").filter((line) => line.trim()).map((line) => {
    const end = line.indexOf("=");
    if (end < 1) throw new InputError(`The ${noun} "${line}" must have the form name=value.`);
    return [line.slice(0, end), line.slice(end + 1)];
  });

/** Parses an integer. Throws an `InputError` whose message starts with the label. */
export function integer(label, text) {
  // The console's own tables group digits with commas.
  const value = Number(text.replaceAll(",", ""));
  if (/^[-+]?(\d+|\d{1,3}(,\d{3})+)$/.test(text.trim()) && Number.isSafeInteger(value)) return value;
  throw new InputError(`${label} must be an integer, not "${text}".`);
}
