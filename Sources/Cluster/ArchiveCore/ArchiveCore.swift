// SPDX-License-Identifier: Apache-2.0

// The objects of a cluster in its bucket, and the work on them.
//
//     restore point ──names──▶ manifest of each log ──lists──▶ pages, segment objects, tail objects
//
// Raft decides and objects never change: a log's state entry names its current `Manifest`, and the
// metadata log names the `RestorePoint`s. So the bucket needs no conditional writes.
//
// An `Upload` writes objects, a `WholeLog` reads records from them, and a `Sweep` deletes those
// that nothing names. An `ArchiveInspection` finds the objects that are missing or damaged. All block
// on a `Bucket`, and their owners run them on threads for that.
