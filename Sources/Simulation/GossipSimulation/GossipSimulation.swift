// SPDX-License-Identifier: Apache-2.0

// Seeded simulations of Serf clusters, in virtual time and a single loop.
//
//     GossipPlan (seed) ──▶ acts ─┐               ┌──▶ GossipWatch: after each step of a node
//                                 ▼               │
//       GossipRun ──▶ events by virtual time ──▶ GossipWorld ──▶ Serf ──▶ effects ─┐
//                                 ▲                                                │
//                                 └──────── packets, streams, ticks, answers ◀─────┘
//
// `GossipSimulator` runs a seed: `GossipPlan` contains all its decisions, `GossipRun` executes them
// and checks that the members' views converge, `GossipWorld` simulates machines and network. The
// Serf cores are the production code. `Oracles/` checks the protocol's guarantees, within the time
// limits of `GossipBounds`. `GossipStats` compares measured times with the papers' predictions.
