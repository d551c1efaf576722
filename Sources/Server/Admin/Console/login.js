// SPDX-License-Identifier: Apache-2.0
// The login at an identity provider: authorization code with PKCE (RFC 7636). Tokens stay in this tab.

/** @typedef {{token: string, refreshToken: string | null, renewal: number, end: number}} Grant */

const WAIT_MS = 15_000, RETRY_MS = 3000;
/** A proxy may serve the console under a path, so all its addresses are relative. */
const REDIRECT_URI = location.origin + location.pathname;

/** @type {string | null | undefined} The name of the console's issuer; null without one, undefined if unknown. */
export let issuer;
/** The reason why the last login failed. */
export let failure = "";
/** @type {Promise<void> | null} */
let pending = null;

/** @param {string} name */
const load = (name) => issuer ? JSON.parse(sessionStorage.getItem(`cordwood.${name}`) ?? "null") : null;

/**
 * @param {string} name
 * @param {unknown} value
 */
const store = (name, value) => sessionStorage.setItem(`cordwood.${name}`, JSON.stringify(value));

/** @param {Uint8Array} bytes */
const base64url = (bytes) =>
  btoa(String.fromCharCode(...bytes)).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");

const random = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

/** A refusal after which another attempt cannot succeed. */
class FinalError extends Error {}

/** @param {unknown} error */
function fail(error) {
  failure = error instanceof Error ? error.message : String(error);
}

/**
 * Sends a request of the login.
 * @param {string} path
 * @param {object} [body]
 */
async function request(path, body) {
  const limit = new AbortController();
  setTimeout(() => limit.abort(), WAIT_MS);
  const response = await fetch(path, {
    method: body ? "POST" : "GET",
    headers: { "Content-Type": "application/json", "X-Cordwood": "1", "X-Cordwood-Login": "token" },
    body: JSON.stringify(body),
    signal: limit.signal,
  });
  const answer = await response.json();
  if (response.ok) return answer;
  throw new (response.status < 500 ? FinalError : Error)(answer.error.message);
}

/** @param {object} body A code or a refresh token. */
async function obtain(body) {
  const { token, refresh_token: refreshToken, lifetime_ms: lifetime } = await request("login/token", body);
  const now = Date.now(), left = Math.max(lifetime, RETRY_MS);
  store("grant", { token, refreshToken, renewal: now + left * 0.8, end: now + left });
}

/** Takes the issuer's response out of the address, and exchanges its code if this tab has asked for it. */
async function finishLogin() {
  const query = new URLSearchParams(location.search), attempt = load("attempt");
  if (!query.has("code") && !query.has("error")) return;
  store("attempt", null);
  const isOwn = attempt?.state === query.get("state");
  history.replaceState(null, "", `${REDIRECT_URI}${isOwn ? attempt.page : ""}`);
  try {
    if (!isOwn) throw new Error("the response does not belong to a login from this tab");
    if (query.has("error")) throw new Error(query.get("error_description") ?? query.get("error") ?? "");
    await obtain({ code: query.get("code"), verifier: attempt.verifier, redirect_uri: REDIRECT_URI });
  } catch (error) {
    fail(error);
  }
}

/** Finds the issuer, and renews a token that expires soon. */
async function prepare() {
  if (issuer === undefined) {
    // The request that follows reports a server that fails.
    ({ issuer } = await request("login").catch(() => ({})));
    if (issuer) await finishLogin();
  }
  /** @type {Grant | null} */
  const grant = load("grant");
  if (!grant?.refreshToken || Date.now() < grant.renewal) return;
  try {
    await obtain({ refresh_token: grant.refreshToken });
  } catch (error) {
    const refreshToken = error instanceof FinalError ? null : grant.refreshToken;
    store("grant", { ...grant, refreshToken, renewal: Date.now() + RETRY_MS });
  }
}

/** @returns {Promise<Record<string, string>>} The headers that authenticate a request. */
export async function credentials() {
  // One at a time: an issuer takes a code or a refresh token only once.
  pending ??= prepare().finally(() => {
    pending = null;
  });
  if (!(Date.now() < load("grant")?.end)) await pending;
  const grant = load("grant");
  if (grant) return { Authorization: `Bearer ${grant.token}` };
  return issuer && !load("password") ? { "X-Cordwood-Login": "token" } : {};
}

export const hasToken = () => Boolean(load("grant"));

/** Whether the token has expired, and a later request may still renew it. */
export const awaitsRenewal = () => Boolean(load("grant")?.refreshToken) && Date.now() >= load("grant").end;

/** Sends the browser to the issuer; sets `failure` if it cannot. */
export async function logIn() {
  try {
    const { url, ...client } = await request("login/start", {});
    if (!crypto.subtle) throw new Error("the console must be opened with https://");
    const attempt = { state: random(), verifier: random(), page: location.hash };
    const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(attempt.verifier));
    const target = new URL(url);
    const fields = {
      ...client,
      response_type: "code",
      redirect_uri: REDIRECT_URI,
      state: attempt.state,
      code_challenge: base64url(new Uint8Array(digest)),
      code_challenge_method: "S256",
    };
    for (const [name, value] of Object.entries(fields)) target.searchParams.set(name, value);
    store("attempt", attempt);
    store("grant", null);
    store("password", false);
    location.assign(target);
  } catch (error) {
    fail(error);
  }
}

/**
 * Forgets the tokens, and loads the console again.
 * @param {boolean} usesPassword Whether the browser is then to prompt for a password.
 */
export async function logOut(usesPassword) {
  await pending;
  if (issuer) {
    store("grant", null);
    store("password", usesPassword);
  }
  location.reload();
}
