// SPDX-License-Identifier: Apache-2.0

// The objects that a cluster keeps in its bucket, and the operations on them.
//
//     restore point ──names──▶ manifest of each log ──lists──▶ pages, segment objects, tail objects
//
// Objects are immutable, and Raft decides which are current: a log's state entry names its
// `Manifest`, and the metadata log names the `RestorePoint`s. So the bucket needs no conditional
// writes.
//
// An `Upload` writes objects, a `WholeLog` reads records from them, and a `Sweep` deletes
// unreferenced objects. An `ArchiveInspection` finds missing and damaged objects. All four block on
// a `Bucket`, so their owners run them on dedicated threads.
