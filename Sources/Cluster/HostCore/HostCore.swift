// SPDX-License-Identifier: Apache-2.0

// Manages a server's data directory and the replicas in it. This module starts no threads.
//
// control plane ──ReplicaCommand──▶ shard's thread ─ShardCommand─▶ ShardLoop ──▶ ReplicaHost
//       ▲                                                                            │
//       └───────────────────────────── ReplicaReport ◀───────────────────────────────┘
//
// A server divides its replicas among log shards. Each shard is driven by one thread, or by the
// simulator. Each partition is a Raft group; in this module, "group" alone means a Raft group.
//
// - `DataDirectory` reads and writes the server's files other than logs.
// - `ReplicaSpec` opens a replica.
// - `ReplicaHost` runs the open replicas of a shard on a `ReplicaNode`. It changes the members and
//   the leader of each Raft group to match the group's `RaftGroupTarget`.
// - `ShardLoop` decides when the shard's commands and background jobs run.
// - `Pacer` decides how fast background jobs may use the disk.
//
// "The journal" is the file `hardstate`. For each replica, it has the Raft term and vote, and the
// part of the log that is known to be durable.
