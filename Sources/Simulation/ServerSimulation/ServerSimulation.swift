// SPDX-License-Identifier: Apache-2.0

// Whole servers from a seed: the production control plane, replicas and coordinators, without threads.
//
//     ServersPlan ──acts──▶ Chaos, Operator ─┐        ┌─ ControlThread: ControlNode
//     Producer, Committer ───────────────────┴▶ ServerProcess ─ ShardThread: ReplicaHost ─▶ disk
//                                  PeerNetwork ◀──────┴─ CoordinatorHost: JointNode
//
// A `Timeline` orders all events. `MetadataHistory` reads the committed state from the logs, and the
// ledgers compare it and the logs with what clients were told. `Convergence` checks the end of a run.
// With a bucket, a `RestoreDrill` runs a second cluster on the same timeline.
// Apart from all this, a `HotPath` repeats one operation without faults, to count its instructions.
