// SPDX-License-Identifier: Apache-2.0
// Makes and changes elements. Strings always become text, never markup.

/** Attributes that elements have unless they are given others. */
const DEFAULTS = {
  button: { type: "button" },
  input: { autocomplete: "off", spellcheck: "false" },
  textarea: { spellcheck: "false" },
};

function make(node, classes, content) {
  const hasAttributes = Object.getPrototypeOf(content[0] ?? "") === Object.prototype;
  const [attributes, ...children] = hasAttributes ? content : [{}, ...content];
  if (classes.length) node.setAttribute("class", classes.join(" "));
  for (const [name, value] of Object.entries({ ...DEFAULTS[node.localName], ...attributes })) {
    if (value === undefined || value === null || value === false) continue;
    if (name.startsWith("on")) node.addEventListener(name.slice(2), value);
    else node.setAttribute(name, value === true ? "" : value);
  }
  node.append(
    ...children.flat(3).filter((child) => child !== null && child !== undefined && child !== false),
  );
  return node;
}

/**
 * Makes an HTML element: a name such as "p.words" with classes, perhaps attributes, then what is in it. Attributes
 * that begin with "on" are listeners.
 */
export function h(name, ...content) {
  const [tag, ...classes] = name.split(".");
  return make(document.createElement(tag), classes, content);
}

/** Makes a choice. Options: words by value. */
export const select = (attributes, options) =>
  h("select", attributes, Object.entries(options).map(([value, words]) => h("option", { value }, words)));

/** Makes a field for a search. */
export const searchField = (label, value) =>
  h("input", { type: "search", placeholder: "Search", "aria-label": label, value });

/** Makes a labelled control, with an optional hint. */
export const field = (label, input, hint) => h("label", h("span", label), input, hint && h("small", hint));

/** Makes the links to the tabs below a path. Titles are by the last part of the address; "" is the default. */
export function tabs(path, titles, tab) {
  const current = Object.hasOwn(titles, tab) ? tab : "";
  const links = Object.entries(titles).map(([key, title]) =>
    h("a", { href: `#/${path}${key && `/${key}`}`, "aria-current": key === current && "page" }, title)
  );
  return h("nav.tabs", { "aria-label": "Tabs" }, links);
}

/** Makes an SVG element in the same way. */
export function svg(name, ...content) {
  const [tag, ...classes] = name.split(".");
  return make(document.createElementNS("http://www.w3.org/2000/svg", tag), classes, content);
}

/** Sets the text of a node, and leaves an equal text alone. */
export function say(node, text) {
  if (node.textContent !== String(text)) node.textContent = text;
}

/** Sets an attribute, or removes it for `null`. */
export function mark(node, name, value) {
  if (value === null || value === false) node.removeAttribute(name);
  else if (node.getAttribute(name) !== String(value)) node.setAttribute(name, value);
}

/** Encodes a part of a path. */
export const part = encodeURIComponent;

/** The address of the page that is shown. The browser reports a new one only in a later task. */
let shown = location.hash;
addEventListener("hashchange", () => shown = location.hash);

/** Keeps the state of the page in its address, unless the user is already going to another page. */
export function keepInAddress(hash) {
  if (location.hash !== shown) return;
  history.replaceState(null, "", hash);
  shown = location.hash;
}

/**
 * Rows of a long list. Only the first ones are made; more follow when the end comes into view, or with the
 * button there. A row stays the same element as long as its key is listed.
 */
export class Rows {
  items = [];
  #made = new Map();

  /**
   * @param {HTMLElement} parent
   * @param {{key: Function, make: Function, change?: Function, step?: number}} options
   */
  constructor(parent, { key, make, change = () => {}, step = 60 }) {
    Object.assign(this, { parent, key, make, change, step, limit: step });
    this.more = h("button.more", { hidden: true, onclick: () => this.grow() });
    new IntersectionObserver((entries) => entries.some((entry) => entry.isIntersecting) && this.grow(), {
      rootMargin: "400px",
    }).observe(this.more);
  }

  grow() {
    if (this.limit >= this.items.length) return;
    this.limit += this.step * 2;
    this.show(this.items);
  }

  /** Shows these items, in this order. */
  show(items) {
    this.items = items;
    const visible = items.slice(0, this.limit);
    const keys = new Set(visible.map(this.key));
    for (const [key, row] of this.#made) {
      if (keys.has(key)) continue;
      row.remove();
      this.#made.delete(key);
    }
    let place = this.parent.firstElementChild;
    for (const item of visible) {
      const key = this.key(item);
      let row = this.#made.get(key);
      if (!row) this.#made.set(key, row = this.make(item));
      if (row === place) place = place.nextElementSibling;
      else this.parent.insertBefore(row, place);
      this.change(row, item);
    }
    this.more.hidden = items.length <= this.limit;
    say(this.more, `Show more (${items.length.toLocaleString("en")} in total)`);
  }

  /** Updates the rows that exist, in their places. */
  refresh() {
    for (const item of this.items.slice(0, this.limit)) this.change(this.#made.get(this.key(item)), item);
  }
}

/** A table with these heads of its columns; returns the table and its body. */
export function table(label, ...heads) {
  const body = h("tbody");
  heads.forEach((head) => mark(head, "scope", "col"));
  return { body, node: h("table", { "aria-label": label }, h("thead", h("tr", heads)), body) };
}

/** Invalid input in a form. */
export class InputError extends Error {
  title = "Invalid input:";
}

/** What a refused or failed request says, with what helps. */
export function complaint(error) {
  return h(
    "div",
    { class: "complaint", role: "alert" },
    h("strong", error.title ?? "Request failed:"),
    " ",
    error.message,
    error.hint && h("p", commands(error.hint)),
    error.code && h("small", error.code),
  );
}

/** Text in which a command at the end of a sentence stands out, and can be copied. */
export function commands(text) {
  const found = /^(.*?)[`]?(cordwood [a-z][^`]*?)[`]?\.?$/s.exec(text);
  if (!found || !/(^|[:`] ?)$/.test(found[1])) return [text];
  return [found[1], h("code", found[2]), " ", copyButton(() => found[2], "Copy the command")];
}

/** A button that copies text, and says so. */
export function copyButton(text, label = "Copy") {
  const button = h("button.quiet", { "aria-label": label }, "Copy");
  button.addEventListener("click", async () => {
    try {
      await navigator.clipboard.writeText(text());
      say(button, "Copied");
    } catch {
      say(button, "Copy failed");
    }
    setTimeout(() => say(button, "Copy"), 1500);
  });
  return button;
}

/** A part of a page: a heading, a sentence that says how things are, and the picture that shows it. */
export class Part {
  constructor(title, attributes = {}) {
    this.words = h("p.words");
    this.trouble = h("div", { hidden: true });
    this.body = h("div.body");
    this.heading = h("h2", title);
    this.node = h(
      "section",
      { ...attributes, class: `part ${attributes.class ?? ""}` },
      this.heading,
      this.words,
      this.trouble,
      this.body,
    );
  }

  say(text) {
    this.trouble.hidden = true;
    this.body.hidden = false;
    this.node.classList.remove("stale");
    say(this.words, text);
    this.known = true;
  }

  /** Says why there is nothing to see, or that it is old. */
  fail(error) {
    const text = error.isShared ? "" : error.message + error.hint;
    if (this.told !== text) this.trouble.replaceChildren(text && complaint(error));
    this.told = text;
    this.trouble.hidden = text === "";
    this.node.classList.toggle("stale", Boolean(this.known));
    this.body.hidden = !this.known;
    if (!this.known) say(this.words, "");
  }
}

/**
 * Asks for something in a dialog. `submit` gets the form and may throw a refusal, which is shown. The button
 * works once `ready` says so. Returns a function that asks `ready` again.
 * @type {(title: string, content: unknown, action: string, submit: Function,
 *   options?: {danger?: boolean, ready?: () => boolean}) => () => void}
 */
export function dialog(title, content, action, submit, { danger = false, ready = () => true } = {}) {
  const trouble = h("div");
  const button = h("button", { type: "submit", class: danger ? "danger" : "main" }, action);
  const form = h(
    "form",
    { novalidate: true },
    h("h2", { id: "dialog-title" }, title),
    content,
    trouble,
    h("p.actions", button, h("button", { onclick: () => box.close() }, "Cancel")),
  );
  const box = h("dialog", { "aria-labelledby": "dialog-title", onclose: () => box.remove() }, form);
  let isSubmitting = false;
  const check = () => {
    button.disabled = isSubmitting || !ready(form);
  };
  form.addEventListener("input", check);
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    if (button.disabled) return;
    button.disabled = isSubmitting = true;
    trouble.replaceChildren();
    try {
      await submit(form);
      box.close();
    } catch (error) {
      trouble.replaceChildren(complaint(error));
      isSubmitting = false;
      check();
    }
  });
  // Another page is another matter.
  addEventListener("hashchange", () => box.close(), { once: true });
  document.body.append(box);
  check();
  box.showModal();
  // Without fields, Cancel has the focus, so that a second Enter deletes nothing.
  (form.querySelector("input, select") ?? button.nextSibling).focus();
  return check;
}

/** Asks to confirm a destructive action. */
export function confirmAction(title, text, action, submit) {
  dialog(title, h("p", text), action, submit, { danger: true });
}
