// SPDX-License-Identifier: Apache-2.0

// An append-only log on disk: it stores batches, assigns offsets, and recovers from any crash.
//
//     append ─▶ Log ─▶ ActiveSegment ─▶ Store/ frames       LogSnapshot ─▶ Segment ─▶ read
//                │          └─────────▶ Index/ derived         ▲
//                ├─ SyncTicket ─▶ run on any thread ─▶ endSync ┘ advances the high watermark
//                └─ Recovery/ runs at every open
//
// Start with `Log`, then `FrameHeader` for the disk format and `RecoveryVerdict` for the states
// that a crash can leave. `Inspection/` reads logs that no process has open, for `cordwood debug`.
// `Compaction/` removes the records that later ones with the same key have superseded.
// `WAL/` lets an owner of many logs make their small appends durable with one sync.
//
// Pure: no threads and no clock of its own; the owner passes the time and runs the syncs.
