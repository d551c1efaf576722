// SPDX-License-Identifier: Apache-2.0

// Threads for calls that block, which the cooperative pool and the event loops must not make.
//
//     any thread ──push──▶ BlockingQueue ──take──▶ DedicatedThread ──wake──▶ Waiter ──▶ a task
//
// A `DedicatedThread` owns state and takes its commands from a `BlockingQueue`. A `JobPool` runs
// independent jobs on a few such threads. A `Waiter` suspends a task until a thread has its result.
// A `NodeThread` combines them to run a pure node in turns.
//
// Each of a server's `WatchedThreads` has a `Pulse`, from whose readings the `HangDetector` finds hangs.
