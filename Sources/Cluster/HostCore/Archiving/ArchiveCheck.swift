// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
package import Buckets
internal import Records
package import Replication

/// Verifies a log's objects in the bucket before a local copy of their records is deleted.
///
/// It runs on a thread that may wait for the bucket.
package struct ArchiveCheck: Sendable {
    /// The objects that the check verifies.
    enum Subject {
        /// The objects of the segments that are to be evicted.
        case eviction(LogArchive, Range<Offset>)
        /// All segment objects of the log.
        ///
        /// The leader checks them before it removes or resets a replica, because that replica may
        /// have the last copy of some records.
        case replicaRemoval(ArchiveInspection, any Bucket)
    }

    /// The most concurrent checks on a server; its thread pool enforces the limit across shards.
    package static let runningMax = 4

    package let group: RaftGroupID
    let subject: Subject

    /// Runs the check; blocks, and returns the reason to keep the local copy, if there is one.
    package func run() -> BucketError? {
        do throws(BucketError) {
            switch subject {
            case .eviction(let archive, let offsets): try archive.requireObjects(for: offsets)
            case .replicaRemoval(let inspection, let bucket):
                guard let gap = try inspection.run(bucket).segmentGaps.first else { break }
                return BucketError(.missingObject, gap.reason)
            }
            return nil
        } catch {
            return error
        }
    }
}
