// SPDX-License-Identifier: Apache-2.0
// The differences between two texts, line by line.

/** Above this size of the table, all lines between the common beginning and end count as replaced. */
const CELLS_MAX = 4_000_000;

/** @typedef {{sign: "+" | "-" | " ", line: string}} Change */

/**
 * The lines of both texts, by their longest common subsequence.
 * @param {string[]} before
 * @param {string[]} after
 * @returns {Change[]}
 */
export function difference(before, after) {
  let start = 0, end = 0;
  const shorter = Math.min(before.length, after.length);
  while (start < shorter && before[start] === after[start]) start += 1;
  while (end < shorter - start && before.at(-1 - end) === after.at(-1 - end)) end += 1;
  const old = before.slice(start, before.length - end), fresh = after.slice(start, after.length - end);
  const width = fresh.length + 1, fits = (old.length + 1) * width <= CELLS_MAX;
  // The length of the common subsequence of the lines from each pair of places on.
  const common = new Uint16Array(fits ? (old.length + 1) * width : 0);
  for (let row = fits ? old.length - 1 : -1; row >= 0; row -= 1) {
    for (let column = fresh.length - 1, at = row * width + column; column >= 0; column -= 1, at -= 1) {
      common[at] = old[row] === fresh[column] ? common[at + width + 1] + 1 : Math.max(common[at + width], common[at + 1]);
    }
  }
  /** @type {(line: string) => Change} */
  const kept = (line) => ({ sign: " ", line });
  const changes = after.slice(0, start).map(kept);
  for (let row = 0, column = 0; row < old.length || column < fresh.length;) {
    const at = row * width + column;
    if (fits && old[row] === fresh[column]) {
      changes.push(kept(old[row++]));
      column += 1;
    } else if (row < old.length && (!fits || column === fresh.length || common[at + width] >= common[at + 1])) {
      changes.push({ sign: "-", line: old[row++] });
    } else changes.push({ sign: "+", line: fresh[column++] });
  }
  return changes.concat(after.slice(after.length - end).map(kept));
}
