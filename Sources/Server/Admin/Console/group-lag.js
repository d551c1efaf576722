// SPDX-License-Identifier: Apache-2.0
// Lists consumer groups and their lag. Unlike the servers' figures, this needs no permission on the cluster.

import { ask } from "./api.js";
import { part } from "./dom.js";

/**
 * @typedef {{topic: string, partition: number}} TopicPartition
 * @typedef {{name: string, state: string, type: string, member_count: number,
 *   coordinator?: {node_id: string}}} Group
 * @typedef {{in_flight: number, pending_dead_letters: number, rejected: number, exhausted: number,
 *   dead_letters: number}} ShareCounts
 * @typedef {{partition: TopicPartition, member_id: string, committed_offset?: number, share?: ShareCounts,
 *   log_start_offset?: number, high_watermark?: number, lag_records?: number, lag_ms?: number}} GroupOffset
 * @typedef {{id: string, instance_id?: string, client_id: string, client_host: string, type: string,
 *   epoch?: number, assignment: TopicPartition[], target_assignment: TopicPartition[]}} Member
 * @typedef {{group: Group, protocol: string, generation: number, assignment_epoch?: number,
 *   members: Member[], offsets: GroupOffset[]}} Description
 */

const PAGES_MAX = 50;

/**
 * All groups that the caller may see, with their descriptions if `describe` is set.
 * @param {boolean} describe
 * @param {AbortSignal} [signal]
 * @returns {Promise<{groups: Group[], descriptions: Description[]}>}
 */
export async function listGroups(describe, signal) {
  const groups = [], descriptions = [];
  for (let page = 0, token = ""; page < PAGES_MAX; page += 1) {
    const response = await ask(`groups?describe=${describe}&page_token=${part(token)}`, { signal });
    groups.push(...response.groups);
    descriptions.push(...response.descriptions);
    token = response.next_page_token;
    if (!token) break;
  }
  return { groups, descriptions };
}

/**
 * The sum of a count over the partitions of a share group.
 * @param {GroupOffset[] | undefined} offsets
 * @param {keyof ShareCounts} name
 */
export const shareTotal = (offsets, name) => offsets?.reduce((sum, { share }) => sum + (share?.[name] ?? 0), 0);

/**
 * The total lag in records, and the age of the oldest of them. Both are NaN if no partition has a lag.
 * @param {GroupOffset[]} offsets
 */
export function totalLag(offsets) {
  const start = offsets.some((offset) => offset.lag_records !== undefined) ? 0 : NaN;
  return {
    lag_records: offsets.reduce((sum, offset) => sum + (offset.lag_records ?? 0), start),
    lag_ms: offsets.reduce((oldest, offset) => Math.max(oldest, offset.lag_ms ?? 0), start),
  };
}
