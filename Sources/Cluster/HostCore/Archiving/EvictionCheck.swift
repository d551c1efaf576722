// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
package import Buckets
internal import Records
package import Replication

/// The confirmation of the objects of an eviction, which the owner runs on a thread that may wait.
package struct EvictionCheck: Sendable {
    package let group: GroupID
    let archive: LogArchive
    let offsets: Range<Offset>

    /// Blocks; returns the reason why the segments have to stay.
    package func run() -> BucketError? {
        do throws(BucketError) {
            try archive.confirm(offsets)
            return nil
        } catch {
            return error
        }
    }
}
