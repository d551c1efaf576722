// SPDX-License-Identifier: Apache-2.0

// Share groups (KIP-932) at the leaders of their partitions: locks, acknowledgements, dead letters.
//
//     ShareRequest ─▶ ShareNode ─▶ ShareSession ─▶ SharePartitionLeader ─▶ SharePartition: records in flight
//                                       │               ├─▶ ShareStateWriter ─▶ the group's coordinator
//                                  reads of logs        └─▶ DeadLetters ─▶ the dead-letter topic
//
// A server has one `ShareNode`, which reaches time, logs and other servers through its `ShareHost`.
// Members and durable states are in `GroupCore`. docs/internals/groups.md has the invariants.
