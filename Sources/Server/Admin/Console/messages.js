// SPDX-License-Identifier: Apache-2.0
// The records of a topic: read them, search them, watch new ones arrive.

import { ask, Refusal } from "./api.js";
import { count, number, ZONE } from "./format.js";
import { complaint, h, keepInAddress, mark, part, say, select } from "./dom.js";
import { sendBack, sourceOf } from "./dead-letters.js";
import { download } from "./download.js";
import { hasToken } from "./login.js";
import { produce } from "./produce.js";
import { Reader } from "./reader.js";
import { RecordFilter } from "./record-filter.js";
import { details, RecordList } from "./records.js";
import { readEvents } from "./tail.js";
import { TopicSearch } from "./topic-search.js";

const PAGE = 100;
/** The records that are kept, and their size as the server sent them. Older ones make room. */
const KEPT_MAX = 10_000, KEPT_CHARACTERS_MAX = 64e6;
/** With more partitions, only one is read at a time. */
const PARTITIONS_MAX = 32;
const RETRY_MS = 2000;

/** Records in order, as many as there is room for. */
class Kept {
  #characters = 0;

  constructor(records = []) {
    this.records = records;
    this.#characters = this.#size(records);
  }

  #size(records) {
    return records.flatMap(({ key, value, decoded }) => [key, value, decoded?.key?.json, decoded?.value?.json])
      .reduce((sum, text) => sum + (text?.length ?? 0), 100 * records.length);
  }

  add(records) {
    this.records.push(...records);
    this.#characters += this.#size(records);
  }

  /** Drops records at the front or at the end until there is room, and returns them. */
  trim(isFront = true) {
    let drop = Math.max(0, this.records.length - KEPT_MAX);
    const cut =
      () => (isFront ? this.records.slice(0, drop) : this.records.slice(this.records.length - drop));
    while (this.#characters - this.#size(cut()) > KEPT_CHARACTERS_MAX && drop < this.records.length - 1) {
      drop += Math.ceil((this.records.length - drop) / 10);
    }
    const gone = cut();
    this.#characters -= this.#size(gone);
    this.records.splice(isFront ? 0 : this.records.length - drop, drop);
    return gone;
  }
}

class Messages {
  kept = new Kept();
  held = new Kept();
  /** The search on the server, whose matches replace the loaded records in the list. */
  scan = null;
  found = new Kept();
  shown = [];
  received = 0;
  unseen = 0;
  isPaused = false;
  /** Whether records between the kept and the held ones were dropped. */
  hasGap = false;

  constructor(view, topic, signal, query, listener) {
    Object.assign(this, { topic, signal, query, listener });
    this.build(view);
    this.open();
    signal.addEventListener("abort", () => this.stop());
  }

  build(view) {
    const button = (words, act, kind) => h("button", { class: kind, onclick: act }, words);
    this.partition = h("select", { "aria-label": "Partition" });
    this.from = select({ "aria-label": "Start position" }, {
      latest: "Latest",
      first: "Earliest",
      offset: "At offset",
      time: "At time",
    });
    this.offset = h("input", { type: "number", min: 0, "aria-label": "Offset", hidden: true });
    this.time = h("input", { type: "datetime-local", step: 1, "aria-label": "Time", hidden: true });
    this.zone = h("small", { hidden: true }, ZONE);
    this.search = new RecordFilter(this.query, () => {
      this.filter();
      if (this.reader) this.remember();
    });
    this.download = button("Download JSONL", () => download(this.topic, this.shown));
    const sendListed = () => sendBack(this.topic, this.shown.filter(sourceOf), this.listener.onSentBack);
    this.sendBack = button("Send back all listed", sendListed);
    this.tail = button("Live", () => this.toggle(), "main");
    this.pause = button("Pause", () => this.setPaused(!this.isPaused));
    this.older = button("Older", () => this.read("older"));
    this.newer = button("Newer", () => this.read("newer"));
    this.searchButton = button("", () => (this.scan?.running ? this.scan.stop() : this.searchTopic()));
    this.search.node.addEventListener("keydown", ({ key, target }) => {
      if (key === "Enter" && target.matches("input") && this.maySearch && !this.scan?.running) this.searchTopic();
    });
    this.status = h("p", { class: "words", role: "status" });
    this.counter = h("p", { class: "counter", id: "received" });
    this.trouble = h("div");
    this.aside = h("aside", { "aria-label": "Record", hidden: true });
    this.list = new RecordList((record) => this.choose(record));
    this.from.addEventListener("change", () => this.changeFrom());
    for (const input of [this.partition, this.offset, this.time]) {
      input.addEventListener("change", () => this.load());
    }
    this.aside.addEventListener("keydown", (event) => event.key === "Escape" && this.choose(null));
    // On a narrow screen the record is below the list.
    this.list.node.addEventListener("click", () => this.aside.firstElementChild?.scrollIntoView({ block: "nearest" }));
    this.list.node.addEventListener("keydown", (event) => event.key === "Escape" && this.choose(null));
    view.append(
      h(
        "div.tools",
        this.partition,
        this.from,
        this.offset,
        this.time,
        this.zone,
        this.search.node,
        this.pause,
        this.tail,
      ),
      this.trouble,
      h(
        "div.line",
        this.status,
        this.counter,
        this.searchButton,
        this.older,
        this.newer,
        this.sendBack,
        this.download,
      ),
      h("div.reading", this.list.frame, this.aside),
    );
    this.show();
  }

  /** Learns the partitions, and begins where the address says. */
  async open() {
    await this.try(async () => {
      const { partitions } = await ask(`topics/${part(this.topic)}`, { signal: this.signal });
      this.partitions = partitions;
      this.show();
      const choice = partitions.map((each) => [each.number, `Partition ${each.number}`]);
      if (partitions.length > 1 && partitions.length <= PARTITIONS_MAX) {
        choice.unshift(["", "All partitions"]);
      }
      this.partition.append(...choice.map(([value, words]) => h("option", { value }, words)));
      const wanted = this.query.get("partition");
      if (choice.some(([value]) => String(value) === wanted)) this.partition.value = wanted;
      for (const name of ["offset", "time"]) {
        if (this.query.has(name)) [this.from.value, this[name].value] = [name, this.query.get(name)];
      }
      if (this.query.has("first")) this.from.value = "first";
      this.changeFrom(true);
      if (this.query.has("live")) await this.follow();
      else await this.load();
      if (this.query.has("exact") && this.reader) this.requireRecord(wanted, this.query.get("offset"));
    });
  }

  /** Keeps a later record from passing for a linked one that is gone. */
  requireRecord(partition, offset) {
    const { chosen } = this.list;
    if (String(chosen?.partition) === partition && String(chosen?.offset) === offset) return;
    this.list.select(null);
    const message = `partition ${partition} has no record at offset ${offset}.`;
    this.trouble.replaceChildren(complaint({ title: "Not found:", message }));
  }

  changeFrom(isOpening = false) {
    this.offset.hidden = this.from.value !== "offset";
    this.time.hidden = this.zone.hidden = this.from.value !== "time";
    if (isOpening) return;
    const input = this[this.from.value];
    if (input && !input.value) input.focus();
    else this.load();
  }

  /** Does something that may fail, and shows how. */
  async try(work) {
    this.trouble.replaceChildren();
    try {
      return await work();
    } catch (error) {
      if (this.signal.aborted || error.name === "AbortError") return undefined;
      if (!(error instanceof Refusal)) console.error(error);
      this.trouble.replaceChildren(complaint(error));
    }
  }

  newReader() {
    this.reading?.abort();
    this.reading = new AbortController();
    const chosen = this.partition.value;
    return new Reader(
      this.topic,
      this.partitions.filter((each) => chosen === "" || each.number === Number(chosen)),
      AbortSignal.any([this.signal, this.reading.signal]),
    );
  }

  /** The place to begin at, for the server. */
  place() {
    if (this.from.value === "offset") {
      if (this.partition.value === "") this.partition.value = this.partitions[0].number;
      return `offset=${Math.max(0, Math.floor(Number(this.offset.value)) || 0)}`;
    }
    if (this.from.value === "time") return `timestamp_ms=${new Date(this.time.value).getTime() || 0}`;
    return this.from.value === "first" ? "" : `last=${this.perPartition}`;
  }

  get perPartition() {
    return Math.max(10, Math.ceil(PAGE / (this.partition.value === "" ? this.partitions.length : 1)));
  }

  async load() {
    if (!this.partitions) return;
    this.stop();
    const place = this.place(), reader = this.newReader();
    await this.try(async () => {
      const records = await reader.begin(place, this.perPartition);
      this.reader = reader;
      this.replace(records);
      this.remember();
      if (this.from.value === "offset" && records.length) this.list.select(records[0]);
    });
  }

  replace(records) {
    this.kept = new Kept(records);
    this.choose(null);
    this.filter({ end: this.from.value === "latest" });
  }

  /** Keeps the address in step, so that it can be loaded again and passed on. */
  remember() {
    const query = new URLSearchParams();
    if (this.partition.value !== "") query.set("partition", this.partition.value);
    if (this.source) query.set("live", "1");
    else if (this.from.value === "first") query.set("first", "1");
    else if (this.from.value !== "latest") query.set(this.from.value, this[this.from.value].value);
    this.search.save(query);
    keepInAddress(`#/topics/${part(this.topic)}/messages${query.size ? `?${query}` : ""}`);
  }

  async read(direction) {
    await this.try(async () => {
      const more = await this.reader[direction](this.perPartition);
      const anchor = this.list.records[0];
      this.kept.add(more);
      this.reader.sort(this.kept.records);
      this.reader.forget(this.kept.trim(direction === "newer"), direction === "newer");
      this.filter({ end: false, anchor: direction === "older" ? anchor : undefined });
    });
  }

  // Search

  /** Shows the loaded records that match the filter, and forgets the search on the server. */
  filter(options = {}) {
    this.scan?.stop();
    this.scan = null;
    this.found = new Kept();
    if (this.reader) this.showRecords(this.search.apply(this.kept.records), options);
  }

  showRecords(records, { end, anchor } = {}) {
    this.shown = [...records];
    const removed = anchor ? -this.shown.indexOf(anchor) : 0;
    this.list.frame.hidden = this.shown.length === 0;
    this.list.show(this.shown, { end, removed });
    this.show();
  }

  get maySearch() {
    return Boolean(this.reader) && !this.source && this.search.isActive && !this.scan?.isDone;
  }

  /** Whether a search begins at the chosen offset or time, and not at the first record. */
  get hasSearchStart() {
    return ["offset", "time"].includes(this.from.value);
  }

  /** Begins or continues the search on the server. */
  async searchTopic() {
    if (!this.scan) {
      const query = new URLSearchParams(`${this.search.parameters}&${this.hasSearchStart ? this.place() : ""}`);
      if (this.partition.value !== "") query.set("partition", this.partition.value);
      this.scan = new TopicSearch(this.topic, query);
    }
    const showFound = () => this.showRecords(this.reader.sort([...this.found.records]), { end: false });
    const running = this.try(() =>
      this.scan.run((matches) => {
        this.found.add(matches);
        this.found.trim();
        showFound();
      })
    );
    showFound();
    await running;
    this.show();
  }

  searchAction() {
    if (this.scan) return this.scan.running ? "Stop the search" : "Continue the search";
    if (this.hasSearchStart) return "Search from here on";
    return this.reader?.places.size < this.partitions?.length ? "Search the partition" : "Search the topic";
  }

  searchSummary() {
    const { matched, scanned, undecoded, isDone, running } = this.scan;
    return [
      `${number(matched, "match", "matches")} in ${number(scanned, "record")}.`,
      isDone ? "The search is complete." : running ? "Searching…" : "The search is paused.",
      matched > this.shown.length && `The list keeps the last ${count(this.shown.length)}.`,
      undecoded > 0 && `${number(undecoded, "record")} could not be decoded, and only their bytes were searched.`,
    ].filter(Boolean).join(" ");
  }

  // Live

  toggle() {
    if (!this.source) return this.follow();
    this.stop();
    this.remember();
  }

  /** Shows the latest records, then each new one. */
  async follow() {
    this.stop();
    this.from.value = "latest";
    this.changeFrom(true);
    const reader = this.newReader();
    await this.try(async () => {
      const records = await reader.begin(`last=${this.perPartition}`, this.perPartition);
      this.reader = reader;
      this.received = 0;
      this.unseen = 0;
      this.replace(records);
      this.listen();
      this.remember();
    });
  }

  async listen() {
    const chosen = this.partition.value === "" ? "" : `partition=${this.partition.value}&`;
    const path = `topics/${part(this.topic)}/tail?${chosen}decode=true&times=text&from=${part(this.reader.position)}`;
    const source = new AbortController(), start = performance.now();
    this.source = source;
    this.show();
    const failure = await readEvents(path, source.signal, {
      open: () => this.trouble.replaceChildren(),
      message: (message) => this.receive(message),
    });
    if (source !== this.source) return;
    // A stream ends with its token, and continues with the next one.
    if (failure && hasToken() && performance.now() - start > RETRY_MS) return void this.listen();
    if (failure || !this.trouble.firstChild) {
      const message = failure?.message ??
        "the server is not responding. The list will resume at its current offsets.";
      this.trouble.replaceChildren(complaint({ title: "Not connected:", message }));
    }
    this.connect(source);
  }

  /** Connects again, unless the server refuses. */
  connect(source) {
    this.retry = setTimeout(async () => {
      const refusal = await ask(`topics/${part(this.topic)}`, { signal: this.signal }).then(
        () => null,
        (error) => error,
      );
      if (source !== this.source) return;
      if (!refusal) return this.listen();
      if (!(refusal.status >= 400 && refusal.status < 500)) return this.connect(source);
      this.stop();
      this.trouble.replaceChildren(complaint(refusal));
    }, RETRY_MS);
  }

  receive(message) {
    const fresh = this.reader.receive(message);
    this.received += fresh.length;
    this.held.add(fresh);
    const dropped = this.held.trim();
    this.reader.forget(dropped, true);
    this.unseen += dropped.length;
    this.hasGap ||= dropped.length > 0;
    // While the page is hidden, nothing is drawn; the records are counted and kept.
    this.frame ??= requestAnimationFrame(() => {
      this.frame = undefined;
      this.release();
    });
  }

  /** Moves the new records to the list, unless it is paused. */
  release() {
    if (this.isPaused || this.held.records.length === 0) return this.show();
    const fresh = this.held.records, end = this.list.isAtEnd;
    this.held = new Kept();
    const beforeGap = this.hasGap ? this.kept.records : [];
    if (this.hasGap) this.kept = new Kept();
    this.hasGap = false;
    this.kept.add(fresh);
    this.shown.push(...this.search.apply(fresh));
    const gone = new Set([...beforeGap, ...this.kept.trim()]), before = this.shown.length;
    this.reader.forget(gone, true);
    this.unseen += gone.size;
    if (gone.size > 0) this.shown = this.shown.filter((record) => !gone.has(record));
    this.list.frame.hidden = this.shown.length === 0;
    this.list.show(this.shown, { end, removed: before - this.shown.length });
    this.show();
  }

  setPaused(isPaused) {
    this.isPaused = isPaused;
    this.release();
  }

  stop() {
    clearTimeout(this.retry);
    this.scan?.stop();
    this.source?.abort();
    this.source = null;
    this.isPaused = false;
    if (!this.signal.aborted) this.release();
  }

  // The rest

  action(record) {
    const { topic, listener: { onProduced, onSentBack } } = this;
    return sourceOf(record)
      ? h("button", { onclick: () => sendBack(topic, [record], onSentBack) }, `Send back to ${sourceOf(record).topic}`)
      : h("button", { onclick: () => produce(topic, onProduced, record) }, "Send again");
  }

  choose(record) {
    this.aside.hidden = !record;
    this.aside.parentNode?.classList.toggle("open", Boolean(record));
    this.aside.replaceChildren(
      ...(record
        ? details(record, this.action(record), () => {
          this.choose(null);
          this.list.node.focus();
        })
        : []),
    );
    if (!record && this.list.chosen) {
      this.list.chosen = null;
      this.list.draw();
    }
  }

  /** Brings words and buttons in step with what there is. */
  show() {
    const { reader } = this, isFiltered = this.search.isActive, isLive = Boolean(this.source);
    say(this.tail, isLive ? "Stop" : "Live");
    this.tail.disabled = !this.partitions;
    mark(this.tail, "aria-pressed", String(isLive));
    this.download.disabled = this.shown.length === 0;
    this.sendBack.hidden = isLive || !this.shown.some(sourceOf);
    this.pause.hidden = !isLive;
    say(this.pause, this.isPaused ? "Resume" : "Pause");
    this.counter.hidden = !isLive;
    const waiting = this.isPaused ? `, ${count(this.held.records.length)} buffered` : "";
    const gone = this.unseen ? `, ${count(this.unseen)} no longer shown` : "";
    say(this.counter, `${count(this.received)} received${waiting}${gone}`);
    this.older.hidden = isLive || isFiltered || !reader?.hasOlder;
    this.newer.hidden = isLive || isFiltered || !reader?.hasNewer;
    this.searchButton.hidden = !this.maySearch;
    say(this.searchButton, this.searchAction());
    // Screen readers would never stop.
    mark(this.status, "aria-live", isLive && "off");
    say(this.status, reader ? this.summary() : "");
  }

  /** Says which records there are to see. */
  summary() {
    const { kept: { records }, reader: { places } } = this, first = records[0];
    if (this.scan) return this.searchSummary();
    if (this.search.isActive) {
      const matches = number(this.shown.length, "match", "matches");
      return `${matches} in ${number(records.length, "loaded record")}.`;
    }
    if (!first) return this.source ? "Waiting for records." : "No records.";
    if (places.size > 1) return `${number(records.length, "record")} from ${places.size} partitions, by timestamp.`;
    const end = count(places.get(first.partition).end);
    return `Offsets ${count(first.offset)} to ${count(records.at(-1).offset)}. End offset: ${end}.`;
  }
}

export function messages(view, name, signal, query, listener) {
  new Messages(view, name, signal, query, listener);
}
