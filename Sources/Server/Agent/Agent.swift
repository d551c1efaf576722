// SPDX-License-Identifier: Apache-2.0

// Assembles a node: the only module that knows all others of the server.
//
//     flags, CORDWOOD_*, YAML ──▶ SettingsLoader ──▶ Settings
//                                                       │
//     NodeRunner (signals) ──▶ Node ──▶ Broker ◀── LogServices ◀── gRPC ◀── ConnectionGuard
//                               ├─────▶ NodeGossip ──▶ ServerRegistry ──▶ LogServices
//                               └─────▶ NodeCluster ──▶ PeerNetwork ──▶ other servers
//
// `Settings/` has one table of keys, from which the loader, the checks, the example file and the
// reference page are made. `Node/` starts and stops a node, and enforces limits on clients that the
// gRPC transport lacks. `Gossip/` runs the node's Serf member and publishes its events. `Cluster/`
// gives the node its place in a cluster and connects it to the other servers.
//
// Main types: `Settings`, `SettingsLoader`, `Node`.

@_exported public import Conventions
