// SPDX-License-Identifier: Apache-2.0

// A server's partitions, and the threads that write, sync and read them.
//
//     control plane ──ReplicaCommand──▶ ReplicaManager ──▶ LogShard ──ReplicaReport──▶ control plane
//                                                             │
//     callers ──▶ Partition ──inbox──▶ LogThread ◀────────────┘
//                     ▲                  │ ├─▶ ReplicaHost ─▶ Log ─▶ page cache
//                     └─ snapshots ◀─────┘ └─▶ sync rounds, background jobs ─▶ pools ─▶ disk
//
// Services append and read through a `Partition`. The `ReplicaManager` opens replicas and routes typed
// commands to their `LogShard`, whose `LogThread` owns them; no other thread calls a log. Slow work is
// a `BackgroundJob`. The `DiskContext` has the pools and refuses appends before the space runs out.
// These parts log nothing themselves: they report each `StorageEvent`. They know nothing of the
// cluster's state.

@_exported public import Budgets
