// SPDX-License-Identifier: Apache-2.0
// Requests to the server that serves the console.

import { awaitsRenewal, credentials } from "./login.js";

const READ_WAIT_MS = 15_000, WRITE_WAIT_MS = 60_000;

/** A request that failed, for people. */
export class Refusal extends Error {
  constructor(status, { code = "", message = "", hint = "" } = {}) {
    super(message || `The server responded with status ${status}.`);
    this.status = status;
    Object.assign(this, { code, hint });
    /** Whether it is the same for all requests, so that the frame of the console shows it. */
    this.isShared = status === 0 || status === 401;
    this.title = {
      403: "Permission denied:",
      404: "Not found:",
    }[status];
  }
}

/** Hears how requests end: the detail of its events is a refusal that is the same for all, or null. */
export const connection = new EventTarget();
const tell = (refusal) => connection.dispatchEvent(new CustomEvent("change", { detail: refusal }));

/** The refusal for want of a password. The browser asks for one each time, so nothing more is requested then. */
let locked = null;

/** The fields that may replace the name in a path, by the path's first segment. */
const NAME_FIELDS = { groups: "group", subjects: "subject", users: "user" };

/** Browsers resolve dot segments, and nginx also escaped slashes, so such a name would lead to another path. */
const isUnsafe = (segment) => /%2F|^\.\.?$/.test(segment);

/** The relative URL of an API path, with an unsafe name moved into the query. */
function address(path) {
  const [route, query] = path.split("?"), [kind, name = "", ...rest] = route.split("/");
  if (!isUnsafe(name)) return `api/v1/${path}`;
  if (!NAME_FIELDS[kind]) throw new Refusal(400, { message: `"${decodeURIComponent(name)}" is not a valid name.` });
  return `api/v1/${[kind, "-", ...rest].join("/")}?${NAME_FIELDS[kind]}=${name}${query ? `&${query}` : ""}`;
}

/**
 * Sends a request, and returns the JSON of the response. Throws a `Refusal`.
 * @param {string} path
 * @param {{method?: string, body?: object, signal?: AbortSignal, isLogin?: boolean}} options With `isLogin`,
 *   the request waits for the browser's password prompt, which the user may cancel.
 */
export async function ask(path, { method = "GET", body, signal, isLogin = false } = {}) {
  if (locked) throw locked;
  const url = address(path);
  const headers = await credentials();
  if (awaitsRenewal()) {
    const refusal = new Refusal(0, { message: "The login cannot be renewed. Retrying…" });
    tell(refusal);
    throw refusal;
  }
  const timeout = isLogin ? undefined : AbortSignal.timeout(method === "GET" ? READ_WAIT_MS : WRITE_WAIT_MS);
  let response, text;
  try {
    response = await fetch(url, {
      method,
      signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
      headers: method === "GET" ? headers : { ...headers, "Content-Type": "application/json", "X-Cordwood": "1" },
      body: method === "GET" ? undefined : JSON.stringify(body ?? {}),
      cache: "no-store",
    });
    text = await response.text();
  } catch (error) {
    if (signal?.aborted) throw error;
    if (method !== "GET") {
      throw new Refusal(0, { message: "The server did not respond. The change may have been applied." });
    }
    const refusal = new Refusal(0, { message: "The server is not responding. Retrying…" });
    tell(refusal);
    throw refusal;
  }
  let answer;
  try {
    answer = JSON.parse(text || "{}");
  } catch {
    throw new Refusal(response.status, { message: "The response is not valid JSON." });
  }
  const refusal = response.ok ? null : new Refusal(response.status, answer.error);
  if (response.status === 401 && method === "GET" && !isLogin) locked = refusal;
  tell(locked);
  if (refusal) throw refusal;
  return answer;
}

/**
 * Does something now and again, until `signal`: `seconds` after it has ended, and never while the page is
 * hidden. Returns a function that does it at once, or right after a run that is in progress.
 */
export function every(seconds, signal, work) {
  let timer, busy = false, isOutdated = false;
  const run = async () => {
    clearTimeout(timer);
    isOutdated = busy;
    if (busy || document.hidden || signal.aborted) return;
    busy = true;
    try {
      await work();
    } finally {
      busy = false;
      if (!signal.aborted) timer = setTimeout(run, isOutdated ? 0 : seconds * 1000);
    }
  };
  document.addEventListener("visibilitychange", run, { signal });
  signal.addEventListener("abort", () => clearTimeout(timer));
  run();
  return run;
}

/** Repeats some work every few seconds, and shows its errors in a part of the page. */
export function poll(part, seconds, signal, work) {
  return every(seconds, signal, async () => {
    try {
      await work();
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof Refusal)) console.error(error);
      part.fail(error);
    }
  });
}

/** Asks for something every few seconds and shows it in a part of the page, with its errors. */
export function follow(part, seconds, signal, path, show) {
  return poll(part, seconds, signal, async () => {
    const answer = await ask(typeof path === "function" ? path() : path, { signal });
    if (!signal.aborted) show(answer);
  });
}
