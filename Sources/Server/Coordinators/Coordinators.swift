// SPDX-License-Identifier: Apache-2.0

// The coordinators of a server: their threads, their logs, and the way of a request to them.
//
//     handlers ──▶ GroupCoordinator ──by group──▶ PartitionCoordinator ──queue──▶ GroupThread
//                        │                                                            │
//                   TopicSource: topics, other servers              GroupStorage: a Partition
//
// `GroupCoordinator` starts a `PartitionCoordinator` for each log of groups that this server leads.
// Its thread drives a pure `CoordinatorNode`, which makes the decisions. The rest of the server is
// known only through a `TopicSource`.
