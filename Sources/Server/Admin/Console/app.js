// SPDX-License-Identifier: Apache-2.0
// The frame of the console: finds the page for the address, and says if the server does not answer.

import { connection, every } from "./api.js";
import { begin } from "./figures.js";
import { h, mark, say } from "./dom.js";
import { overview } from "./overview.js";
import { topics } from "./topics.js";
import { topic } from "./topic.js";
import { groups } from "./groups.js";
import { group } from "./group.js";
import { schemas, subject } from "./schemas.js";
import { clients } from "./clients.js";
import { servers } from "./servers.js";
import { mirrors } from "./mirrors.js";
import { access } from "./access.js";
import { failure, hasToken, issuer, logIn, logOut } from "./login.js";
import { caller, identify, may, needsLogin } from "./session.js";

/** The pages by the first part of the address, without and with a name behind it. */
const PAGES = {
  "": [overview],
  topics: [topics, topic],
  groups: [groups, group],
  schemas: [schemas, subject],
  clients: [clients],
  servers: [servers],
  mirrors: [mirrors],
  access: [access],
};

/** Whether a page needs DESCRIBE on the cluster, and the caller lacks it. */
const isDenied = (name) => ["clients", "servers", "mirrors"].includes(name) && !may("DESCRIBE");

const view = document.getElementById("view");
let open = new AbortController();

/** Reads the address: `#/topics/orders/messages?offset=4` has a page, a name, a tab and a query. */
function route() {
  const [path, query = ""] = location.hash.replace(/^#\/?/, "").split("?");
  try {
    return { parts: path.split("/").map(decodeURIComponent), query: new URLSearchParams(query) };
  } catch {
    return { parts: ["?"], query: new URLSearchParams() };
  }
}

function nowhere(view) {
  view.append(h("h1", "Page not found"), h("p", h("a", { href: "#/" }, "Go to the overview")));
  return "Page not found";
}

function denied(view) {
  view.append(
    h("h1", "Permission required"),
    h("p.words", "This page requires the DESCRIBE permission on the cluster."),
  );
  return "Permission required";
}

function show(isFirst) {
  if (/^#[a-z]/.test(location.hash)) return;
  open.abort();
  open = new AbortController();
  const { parts: [name, ...rest], query } = route();
  const page = isDenied(name) ? denied : PAGES[name]?.[rest[0] ? 1 : 0] ?? nowhere;
  for (const link of document.querySelectorAll("header nav a")) {
    link.hidden = isDenied(link.hash.slice(2));
    mark(link, "aria-current", link.hash === `#/${name}` ? "page" : null);
  }
  view.replaceChildren();
  const title = page(view, { signal: open.signal, name: rest[0], tab: rest[1] ?? "", query });
  document.title = `${title} · Cordwood`;
  if (isFirst) return;
  scrollTo(0, 0);
  view.focus({ preventScroll: true });
}

/** "/" searches: in the page, or else for a topic. */
function searchKey(event) {
  const isTyping = event.target.matches?.("input, select, textarea") ||
    document.querySelector("dialog[open]");
  if (event.key !== "/" || event.ctrlKey || event.metaKey || event.altKey || isTyping) return;
  event.preventDefault();
  if (!view.querySelector("[type=search]")) {
    location.hash = "#/topics";
    const focus = () => setTimeout(() => view.querySelector("[type=search]")?.focus());
    return addEventListener("hashchange", focus, { once: true });
  }
  view.querySelector("[type=search]").focus();
}

const passwordButton = (kind) =>
  h("button", { class: kind, onclick: () => logOut(true) }, issuer ? "Use a password" : "Log in");

const issuerButton = (kind) =>
  h("button", { class: kind, onclick: () => logIn().then(showNotice) }, `Log in with ${issuer}`);

/** The permissions that the page was built for; undefined before the first page. */
let permissions;

/** Shows the caller's name, and builds the page whenever the permissions that shape it have changed. */
async function followCaller() {
  await identify();
  const name = document.getElementById("caller");
  const offersLogin = issuer ? caller?.proof === "nothing" : needsLogin();
  if (!offersLogin) say(name, caller && caller.proof !== "nothing" ? caller.principal : "");
  else if (!name.firstElementChild) name.replaceChildren((issuer ? issuerButton : passwordButton)("quiet"));
  document.getElementById("logout").hidden = !hasToken();
  showNotice();
  if (permissions === undefined) {
    addEventListener("hashchange", () => show(false));
    begin();
  }
  const previous = permissions;
  permissions = ["DESCRIBE", "DESCRIBE_CONFIGS"].map(may).join();
  if (permissions !== previous) show(true);
}

const notice = document.getElementById("connection");
let lastRefusal = null;

/** Shows a refusal that concerns all requests, and the ways to log in if that helps. */
function showNotice() {
  const asksForLogin = lastRefusal ? lastRefusal.status === 401 : Boolean(failure || issuer && needsLogin());
  notice.hidden = !lastRefusal && !asksForLogin;
  if (!asksForLogin) return say(notice, lastRefusal?.message ?? "");
  const reason = failure || hasToken() && lastRefusal?.message;
  const text = reason ? `Login failed: ${reason}. ` : "Authentication required. ";
  if (notice.firstChild?.textContent === text) return;
  notice.replaceChildren(text, ...(issuer ? [issuerButton(), " "] : []), passwordButton());
}

connection.addEventListener("change", ({ detail }) => {
  lastRefusal = detail;
  showNotice();
});
document.getElementById("logout").addEventListener("click", () => logOut(false));
document.querySelector(".skip").addEventListener("click", (event) => {
  event.preventDefault();
  view.focus();
});
addEventListener("keydown", searchKey);
every(10, new AbortController().signal, followCaller);
