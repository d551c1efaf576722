// SPDX-License-Identifier: Apache-2.0
// Searches a topic on the server, in requests that each continue the one before.

import { ask } from "./api.js";
import { part } from "./dom.js";
import { complete } from "./reader.js";

/** A search pauses after this many further matches. */
const MATCHES_MAX = 1000;

export class TopicSearch {
  scanned = 0;
  matched = 0;
  /** The records that name a schema, and were searched as bytes. */
  undecoded = 0;
  isDone = false;
  /** @type {AbortController | null} */
  running = null;

  /**
   * @param {string} topic
   * @param {URLSearchParams} query The filter and the start, as the server takes them.
   */
  constructor(topic, query) {
    this.topic = topic;
    this.query = query;
  }

  /**
   * Searches until the end of the topic, a pause or `stop`.
   * @param {(matches: object[]) => void} onProgress
   */
  async run(onProgress) {
    const { signal } = this.running = new AbortController(), last = this.matched + MATCHES_MAX;
    try {
      while (!this.isDone && this.matched < last) {
        this.query.set("limit", String(last - this.matched));
        const answer = await ask(`topics/${part(this.topic)}/search?${this.query}`, { signal });
        signal.throwIfAborted();
        onProgress(this.take(answer));
      }
    } finally {
      if (this.running?.signal === signal) this.running = null;
    }
  }

  stop() {
    this.running?.abort();
    this.running = null;
  }

  /**
   * Counts a response, and returns its matches.
   * @param {{scanned: number, undecoded: number, next?: string,
   *   partitions: {partition: {partition: number}, records: object[], decoded?: object[]}[]}} answer
   */
  take({ scanned, undecoded, next, partitions }) {
    for (const page of partitions) complete(page.records, page.partition.partition, page.decoded);
    const matches = partitions.flatMap((page) => page.records);
    this.scanned += scanned;
    this.undecoded += undecoded;
    this.matched += matches.length;
    if (next === undefined) this.isDone = true;
    else this.query.set("from", next);
    return matches;
  }
}
