// SPDX-License-Identifier: Apache-2.0

// A server's data directory and the replicas in it, without threads.
//
// control plane ──ReplicaCommand──▶ shard's thread ──ShardOrder──▶ ShardLoop ──▶ ReplicaHost
//       ▲                                                                            │
//       └───────────────────────────── ReplicaReport ◀───────────────────────────────┘
//
// A server divides its replicas among log shards, each of which runs on one thread, or in the
// simulator. Each partition is a Raft group; in this module, "group" alone means a Raft group.
//
// - `DataDirectory` names and writes the files beside the logs.
// - `ReplicaSpec` opens a replica.
// - `ReplicaHost` runs the open replicas of a shard on a `ReplicaNode`, and brings each Raft group
//   that it leads to the members and the leader in the group's `GroupGoal`.
// - `ShardLoop` puts the host's commands and background jobs in order.
