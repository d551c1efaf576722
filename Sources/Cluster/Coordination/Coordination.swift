// SPDX-License-Identifier: Apache-2.0

// A coordinator and its log, without threads, clocks or files.
//
//     requests, time, deleted topics ──▶ CoordinatorNode ──▶ answers, observations
//                                        │ CoordinatorCore
//     replayed records, append results ─▶│ FactLog       ──▶ batches to append, new log start
//
// A `CoordinatorCore`, such as `GroupCore`, decides what requests mean and states the result as
// `Fact`s. `FactLog` orders their appends and writes snapshots. `CoordinatorNode` joins the two, and
// decides when to serve, resign and end. Its owner is a thread of a server, or a simulated server.
