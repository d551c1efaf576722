// SPDX-License-Identifier: Apache-2.0
// Reads records of one or several partitions, in both directions.

import { ask } from "./api.js";
import { part } from "./dom.js";

const REQUEST_MAX = 1000;

/** Gives each record its partition, and its key and value as the server has decoded them. */
export function complete(records, partition, decoded = []) {
  records.forEach((record, index) => Object.assign(record, { partition, decoded: decoded[index] }));
}

/** Where a partition was read from and to: `first` is the first offset that was read, `next` the one after the last. */
export class Reader {
  constructor(topic, partitions, signal) {
    Object.assign(this, { topic, signal });
    this.places = new Map(
      partitions.map((
        { number, log_start_offset: start, high_watermark: end },
      ) => [number, { first: start, next: start, start, end }]),
    );
  }

  get hasOlder() {
    return [...this.places.values()].some(({ first, start }) => first > start);
  }
  get hasNewer() {
    return [...this.places.values()].some(({ next, end }) => next < end);
  }

  async #ask(partition, query, limit) {
    const answer = await ask(
      `topics/${part(this.topic)}/records?partition=${partition}&limit=${limit}&decode=true&times=text&${query}`,
      {
        signal: this.signal,
      },
    );
    const place = this.places.get(partition);
    place.end = answer.high_watermark;
    complete(answer.records, partition, answer.decoded);
    return answer;
  }

  /** Reads each partition, and puts the records in order. */
  async #each(read) {
    const found = await Promise.all([...this.places].map(([partition, place]) => read(partition, place)));
    return this.sort(found.flat());
  }

  /** Puts records in order: by offset, or by time if they are of several partitions. */
  sort(records) {
    const order = this.places.size > 1
      ? (one, other) =>
        (one.timestamp_ms ?? 0) - (other.timestamp_ms ?? 0) || one.partition - other.partition ||
        one.offset - other.offset
      : (one, other) => one.offset - other.offset;
    return records.sort(order);
  }

  /** Goes to a place and reads from there. The query is the one of the server: `last`, `offset`, `timestamp_ms` or none. */
  begin(query, limit) {
    return this.#each(async (partition, place) => {
      const answer = await this.#ask(partition, query, Math.min(limit, REQUEST_MAX));
      place.next = answer.next_offset;
      place.first = answer.records[0]?.offset ?? answer.next_offset;
      return answer.records;
    });
  }

  newer(limit) {
    return this.#each(async (partition, place) => {
      if (place.next >= place.end) return [];
      const answer = await this.#ask(partition, `offset=${place.next}`, Math.min(limit, REQUEST_MAX));
      // The last offsets may have no records for consumers.
      place.next = answer.next_offset > place.next ? answer.next_offset : place.end;
      return answer.records;
    });
  }

  /** Finds out whether retention has removed the records at an offset. Otherwise the error stands. */
  async #moveStart(partition, from, error) {
    const path = `topics/${part(this.topic)}/offsets?partition=${partition}`;
    const { results: [bounds] } = await ask(path, { signal: this.signal });
    if (bounds.log_start_offset <= from) throw error;
    this.places.get(partition).start = bounds.log_start_offset;
  }

  older(limit) {
    return this.#each(async (partition, place) => {
      // Offsets may be missing, in compacted topics above all: go on until something is found.
      for (let step = Math.min(limit, REQUEST_MAX); place.first > place.start; step = REQUEST_MAX) {
        const from = Math.max(place.start, place.first - step), before = place.first;
        const answer = await this.#ask(partition, `offset=${from}`, before - from)
          .catch((error) => this.#moveStart(partition, from, error));
        if (!answer) continue;
        // A page of large records ends early.
        for (let last = answer; last.records.length > 0 && last.next_offset < before;) {
          last = await this.#ask(partition, `offset=${last.next_offset}`, before - last.next_offset);
          answer.records.push(...last.records);
        }
        place.first = from;
        const found = answer.records.filter((record) => record.offset < before);
        if (found.length > 0) return found;
      }
      return [];
    });
  }

  /** Takes in records that the server sent by itself. Returns those that are new. */
  receive({ partition: { partition }, records, decoded, next_offset: next, high_watermark: end }) {
    complete(records, partition, decoded);
    let place = this.places.get(partition);
    if (!place) {
      this.places.set(partition, place = { first: records[0]?.offset ?? next, next: -1, start: 0, end });
    }
    const fresh = records.filter((record) => record.offset >= place.next);
    place.next = Math.max(place.next, next);
    place.end = end;
    return fresh;
  }

  /** Where to go on, as the server writes it: 0=43,1=7. */
  get position() {
    return [...this.places].map(([partition, { next }]) => `${partition}=${next}`).join(",");
  }

  /** Notes that records at the front or at the end are no longer there. */
  forget(records, isFront) {
    for (const { partition, offset } of records) {
      const place = this.places.get(partition);
      if (isFront) place.first = Math.max(place.first, offset + 1);
      else place.next = Math.min(place.next, offset);
    }
  }
}
