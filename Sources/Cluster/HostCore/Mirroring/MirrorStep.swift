// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Records
package import Replication

/// A validated batch from a mirror's source cluster.
package struct SourceBatch: Sendable {
    package var offsets: Range<Offset>
    /// The batch's leader epoch in the source cluster.
    package var epoch: Int32
    /// The batch's bytes; `nil` if the batch is not copied, so that its offsets have no records in
    /// the log.
    package var buffer: BatchBuffer?

    package init(offsets: Range<Offset>, epoch: Int32, buffer: BatchBuffer?) {
        self.offsets = offsets
        self.epoch = epoch
        self.buffer = buffer
    }
}

/// A request to the leader of a mirrored partition: append any records, and return the state of the
/// log.
package struct MirrorStep: Sendable {
    /// Records from the source cluster to append to a mirrored partition's log.
    package struct Append: Sendable {
        /// The term and the end offset that the log is expected to have; the append is dropped if
        /// either differs.
        package var term: Term
        package var end: Offset
        /// The offset before which the source has deleted its records, so that they cannot be
        /// copied.
        ///
        /// If the log ends earlier, it is padded up to this offset with gap entries, which cover
        /// offsets but contain no records.
        package var padEnd = Offset.zero
        /// The batches in offset order, starting at or after both `end` and `padEnd`.
        package var batches: [SourceBatch] = []
        /// The log start offset of the source partition.
        package var sourceStart = Offset.zero
        /// The last time before this append at which the log had all of the source's records; see
        /// ``CommitLog/MirrorMark/caughtUp``.
        package var caughtUp: Timestamp

        package init(after position: MirrorPosition, caughtUp: Timestamp) {
            term = position.term
            end = position.end
            self.caughtUp = caughtUp
        }
    }

    package var group: RaftGroupID
    package var append: Append?
    /// Whether to fill ``MirrorPosition/openProducers``.
    package var listsOpenProducers = false

    package init(_ group: RaftGroupID, _ append: Append? = nil) {
        self.group = group
        self.append = append
    }
}

/// The state of a mirrored partition's log at its leader, after a ``MirrorStep``.
package struct MirrorPosition: Sendable {
    package var group: RaftGroupID
    package var term: Term
    package var start: Offset
    package var lastStableOffset: Offset
    package var highWatermark: Offset
    /// The offset after the last record, which may not be committed.
    package var end: Offset
    /// The mirror's progress, from the latest log entry that records it; `nil` if the log has no
    /// such entry.
    package var mark: MirrorMark?
    /// Whether mirroring has ended permanently, and the log is open to producers.
    ///
    /// It becomes `true` once the log entry that ends mirroring is committed, so a change of leader
    /// cannot undo it.
    package var isSealed: Bool
    package var hasOpenTransaction: Bool
    /// The reason why the log accepts no records from the source; `nil` if it accepts them.
    package var obstacle: String?
    /// The number of the request's batches that were appended; `nil` if the append was dropped.
    package var takenCount: Int?
    /// The source's producers with an open transaction; empty unless the step has asked for them.
    package var openProducers: [ProducerIdentity] = []
}
