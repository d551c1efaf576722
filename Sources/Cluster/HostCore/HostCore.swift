// SPDX-License-Identifier: Apache-2.0

// A server's data directory and the replicas in it, without threads.
//
//     control plane ──ReplicaCommand──▶ owner ──ShardOrder──▶ ShardLoop ──▶ ReplicaHost ──▶ ReplicaNode
//           ▲                                                                   │
//           └──────────────────────────── ReplicaReport ◀───────────────────────┘
//
// `DataDirectory` names and writes the files beside the logs. A `ReplicaSpec` opens a replica. A
// `ReplicaHost` runs the open replicas and brings each group that it leads to its `GroupGoal`. A
// `ShardLoop` orders the host's commands and jobs. Its owner is a server's log thread, or the
// simulator.
