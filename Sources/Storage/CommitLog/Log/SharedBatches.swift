// SPDX-License-Identifier: Apache-2.0

internal import Disk
package import Records

/// The result of a read, from which later reads of the same log can take their batches.
///
/// The batches were committed, so their bytes never change within one open store: a truncation spares
/// them, and a repair writes the same entries. Compaction, a reset and a recovery open other stores.
/// A later read therefore gets the batches only if its own snapshot would read them from that store.
package struct SharedBatches: Sendable {
    /// The offsets from the start of the first batch to the end of the last one.
    package let offsets: Range<Offset>
    private let batches: FetchedBatches
    /// Weak, so that a deleted store frees its disk space.
    private weak var store: (any File)?

    /// Wraps batches that were read from a snapshot; `nil` if there are none.
    package init?(_ batches: FetchedBatches, readFrom snapshot: LogSnapshot) {
        guard let first = batches.slices.first.map(batches.header),
            first.baseOffset >= .zero, first.baseOffset < batches.nextOffset
        else { return nil }
        offsets = first.baseOffset..<batches.nextOffset
        self.batches = batches
        store = snapshot.store(of: first.baseOffset)
    }

    /// The size of the memory that the batches keep alive, in bytes.
    package var memorySize: Int { batches.memorySize }

    /// Returns the leading batches of a read from a snapshot, in the shared memory.
    ///
    /// - Returns: `nil` if the read has to use the store, which also reports its errors.
    package func read(from offset: Offset, bytesMax: Int, of snapshot: LogSnapshot)
        -> FetchedBatches?
    {
        guard offsets.contains(offset), offset >= snapshot.localStart, snapshot.damages.isEmpty,
            snapshot.store(of: offset) === store
        else { return nil }
        // A transaction may have been aborted since the first read.
        let found = batches.part(
            from: offset, bytesMax: bytesMax, of: snapshot, aborted: snapshot.aborted)
        return found.isEmpty ? nil : found
    }
}

extension LogSnapshot {
    fileprivate func store(of offset: Offset) -> any File {
        segment(segmentNumber(of: offset)).store
    }
}
