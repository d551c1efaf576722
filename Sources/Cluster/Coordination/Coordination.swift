// SPDX-License-Identifier: Apache-2.0

// A coordinator and its log, without threads, clocks or files.
//
//     requests, time, deleted topics ──▶ CoordinatorNode ──▶ answers, observations
//                                        │ CoordinatorCore
//     replayed records, append results ─▶│ FactLog       ──▶ batches to append, new log start
//
// A `CoordinatorCore` decides what requests mean and states the result as `Fact`s; a server's is a
// `JointCore` of groups and transactions. `FactLog` orders their appends and writes snapshots. `CoordinatorNode` joins the two, and
// decides when to serve, resign and end. Its owner is a thread of a server, or a simulated server.
