// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import CommitLog
package import Records

/// The result of an ``ArchiveInspection``: the objects that one state of a log has, and those it lacks.
package struct ArchiveInventory: Sendable {
    /// Entries that no intact object has.
    package struct Gap: Sendable, Equatable {
        package var entries: Range<LogPosition>
        /// One line, which names the object if that is known.
        package var reason: String

        package var offsets: Range<Offset> {
            min(entries.lowerBound.offset, entries.upperBound.offset)..<entries.upperBound.offset
        }
    }

    package let log: LogID
    package let state: ArchiveState
    /// All known objects, lost ones too, without pages.
    package internal(set) var manifest = Manifest()
    /// The reason why the stored manifest has to be replaced, whether or not any records are lost.
    package internal(set) var manifestFlaw: String?
    /// The retained records that segment objects should have; ascending.
    package internal(set) var segmentGaps: [Gap] = []
    /// The entries that tail objects should have; ascending.
    package internal(set) var tailGaps: [Gap] = []
    package internal(set) var damaged: [ArchiveLoss.DamagedObject] = []
    /// The bytes of the blocks that were read.
    package internal(set) var readSize: UInt64 = 0
    /// The offset from which objects were not read, since the reading had reached its limit.
    package internal(set) var unreadStart: Offset?

    package var objectCount: Int { 1 + manifest.rows.count + manifest.tail.count }

    package var gaps: [Gap] { segmentGaps + tailGaps }

    /// The first finding; `nil` if the archive is intact.
    package var flaw: String? { manifestFlaw ?? gaps.first?.reason }
}
