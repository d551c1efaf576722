// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
package import Buckets
internal import Records
package import Replication

/// A look at a log's objects before a local copy goes, which the owner runs on a thread that may wait.
package struct ArchiveCheck: Sendable {
    enum Subject {
        /// The objects of the segments that are to be evicted.
        case eviction(LogArchive, Range<Offset>)
        /// All segment objects, of which a member may have the last copy.
        case members(ArchiveInspection, any Bucket)
    }

    /// The most checks of a server; its threads enforce that for all shards together.
    package static let runningMax = 4

    package let group: GroupID
    let subject: Subject

    /// Blocks; returns the reason why the local copy has to stay.
    package func run() -> BucketError? {
        do throws(BucketError) {
            switch subject {
            case .eviction(let archive, let offsets): try archive.confirm(offsets)
            case .members(let inspection, let bucket):
                guard let gap = try inspection.run(bucket).segmentGaps.first else { break }
                return BucketError(.missingObject, gap.reason)
            }
            return nil
        } catch {
            return error
        }
    }
}
