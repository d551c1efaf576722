// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import CommitLog
package import Records

/// The result of an ``ArchiveInspection``: which objects of a log's archive are intact or lost.
package struct ArchiveInventory: Sendable {
    /// A range of log entries that no intact object contains.
    package struct Gap: Sendable, Equatable {
        package var entries: Range<LogPosition>
        /// A one-line description, which names the lost object if it is known.
        package var reason: String

        package var offsets: Range<Offset> {
            min(entries.lowerBound.offset, entries.upperBound.offset)..<entries.upperBound.offset
        }
    }

    package let log: LogID
    /// The version of the archive that was inspected: its manifest and its range of offsets.
    package let state: ArchiveState
    /// A manifest of all known objects of the log, including lost objects.
    ///
    /// This manifest is flat: it has no pages, and lists each segment object directly.
    package internal(set) var manifest = Manifest()
    /// The rows of ``manifest`` whose objects may be duplicates that no restore point references.
    ///
    /// A sweep may delete such an object at any moment, so a repair lists a copy instead.
    var sweepableRows: [Manifest.Row] = []
    /// The reason why the manifest in the bucket has to be replaced; `nil` if it can stay.
    ///
    /// A defect of the manifest does not imply that any records are lost.
    package internal(set) var manifestDefect: String?
    /// The ranges of retained records that no intact segment object contains, ascending.
    package internal(set) var segmentGaps: [Gap] = []
    /// The ranges of log entries that no intact tail object contains, ascending.
    package internal(set) var tailGaps: [Gap] = []
    /// The objects in which a block has failed its verification.
    package internal(set) var damaged: [ArchiveLoss.DamagedObject] = []
    /// The total size of the blocks that were read, in bytes.
    package internal(set) var readSize: UInt64 = 0
    /// The offset at which verification stopped because of its byte limit; `nil` if verification
    /// was complete.
    package internal(set) var unverifiedStart: Offset?

    /// The number of objects with log entries, plus one for the manifest.
    package var objectCount: Int { 1 + manifest.rows.count + manifest.tail.count }

    package var gaps: [Gap] { segmentGaps + tailGaps }

    /// A description of the first problem that the inspection found; `nil` if the archive is
    /// intact.
    package var firstProblem: String? { manifestDefect ?? gaps.first?.reason }

    /// Asserts that the manifest is well formed, and that `gaps` reports all log entries that the
    /// manifest does not cover.
    package func checkInvariants() {
        manifest.checkInvariants()
        precondition(!manifest.rows.contains(where: \.isPage), "an inventory lists a page")
        for (gaps, holes) in [
            (segmentGaps, manifest.segmentHoles(in: state)),
            (tailGaps, manifest.tailHoles(in: state)),
        ] {
            let starts = gaps.map(\.entries.lowerBound)
            precondition(starts == starts.sorted(), "the gaps of \(log.text) are not ascending")
            for hole in holes {
                precondition(
                    gaps.contains { $0.entries == hole },
                    "the hole \(hole) of \(log.text) is not reported")
            }
        }
    }
}
