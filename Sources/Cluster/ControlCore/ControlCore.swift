// SPDX-License-Identifier: Apache-2.0

// A server's control plane: every decision on topics, servers and replicas, without threads.
//
//     requests ──▶ Proposals ──▶ metadata log ──committed──▶ ReplicaReconciler ──▶ ReplicaCommand
//                      ▲                                                                │
//                  Controller ◀──────────── ClusterView ◀────────── ReplicaReport ◀─────┘
//
// A request only proposes an event for the metadata log. Every effect follows from committed state,
// and the same code derives the effects on every server, also at startup and after a snapshot.
// `ControlNode` connects the parts. A runtime drives the node and does its I/O: a server's control
// thread, or a simulated server. `Peers/` declares the calls between servers.
