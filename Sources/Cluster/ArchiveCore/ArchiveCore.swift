// SPDX-License-Identifier: Apache-2.0

// The objects that a cluster keeps in its bucket, and the operations on them.
//
//     restore point ─names─▶ manifest of each log ─lists─▶ pages, segment objects, tail objects
//
// Segment objects hold the entries of a log's closed segments, and tail objects hold the entries
// after them. A page lists older segment objects, and so keeps the manifest small.
//
// Objects are immutable, and Raft decides which objects are current. Each log has an entry that
// refers to the log's current `Manifest`. The metadata log lists the retained `RestorePoint`s. So
// the bucket needs no conditional writes.
//
// An `Upload` writes objects, a `UnifiedLog` reads records from them, and a `BucketSweep` deletes
// unreferenced objects. An `ArchiveInspection` finds missing and damaged objects. All four block on
// a `Bucket`, so their callers run them on dedicated threads.
