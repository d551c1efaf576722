// SPDX-License-Identifier: Apache-2.0

// A server's control plane: every decision on topics, servers and replicas, without threads.
//
//     requests ──▶ Proposals ──▶ metadata log ──committed──▶ ReplicaReconciler ──▶ ReplicaCommand
//                      ▲                                                                │
//                  Controller ◀──────────── ClusterView ◀────────── ReplicaReport ◀─────┘
//
// A request only proposes an event. Every effect follows from committed state, by the same code on
// every server, at startup and after a snapshot too. `ControlNode` ties the parts together; its owner
// is a server's control thread, or a simulated server. `PeerCall` declares the calls between servers.
