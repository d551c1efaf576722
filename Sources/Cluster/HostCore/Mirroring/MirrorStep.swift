// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Records
package import Replication

/// A checked batch of a mirror's source.
package struct SourceBatch: Sendable {
    package var offsets: Range<Offset>
    /// The leader epoch that it has at the source.
    package var epoch: Int32
    /// `nil` for a batch that becomes a gap.
    package var buffer: BatchBuffer?

    package init(offsets: Range<Offset>, epoch: Int32, buffer: BatchBuffer?) {
        (self.offsets, self.epoch, self.buffer) = (offsets, epoch, buffer)
    }
}

/// A request to the leader of a mirrored partition for its ``MirrorPosition``, and for an append.
package struct MirrorStep: Sendable {
    package struct Append: Sendable {
        /// The append is dropped unless the log is led in this term, and has this end.
        package var term: Term
        package var end: Offset
        /// The offset below which the source has deleted records that the log lacks; 0 if it has not.
        package var padEnd = Offset.zero
        /// Ascending, from the greater of the two ends on.
        package var batches: [SourceBatch] = []
        package var sourceStart = Offset.zero
        /// See ``CommitLog/MirrorMark/caughtUp``; it holds before the append.
        package var caughtUp = Timestamp.none

        package init(after position: MirrorPosition) { (term, end) = (position.term, position.end) }
    }

    package var group: GroupID
    package var append: Append?

    package init(_ group: GroupID, _ append: Append? = nil) {
        (self.group, self.append) = (group, append)
    }
}

/// The log of a mirrored partition at its leader, after a ``MirrorStep``.
package struct MirrorPosition: Sendable {
    package var group: GroupID
    package var term: Term
    package var start: Offset
    package var lastStableOffset: Offset
    package var highWatermark: Offset
    /// The offset after the last record, which may not be committed.
    package var end: Offset
    package var mark: MirrorMark?
    /// Whether the log is sealed, whoever leads next.
    package var isSealed: Bool
    package var hasOpenTransaction: Bool
    /// The reason why the log takes no records of the source; `nil` if it does.
    package var obstacle: String?
    /// The number of the step's batches that were appended; `nil` if the append was dropped.
    package var takenCount: Int?
}
