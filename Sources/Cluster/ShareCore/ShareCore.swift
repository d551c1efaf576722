// SPDX-License-Identifier: Apache-2.0

// Share groups (KIP-932) at the leaders of their partitions: locks, acknowledgements, dead letters.
//
//     ShareRequest ─▶ ShareNode ─▶ ShareSession ─▶ SharePartitionLeader
//                                       │            ├─▶ SharePartition: the records in flight
//                                  reads of logs     ├─▶ ShareStateWriter ─▶ the group's coordinator
//                                                    └─▶ DeadLetters ─▶ the dead-letter topic
//
// A server has one `ShareNode`, which reaches time, logs and other servers through its `ShareHost`.
// `GroupCore` stores a share group's members and the durable state of its partitions.
// docs/internals/groups.md lists the invariants.
