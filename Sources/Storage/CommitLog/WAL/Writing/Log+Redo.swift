// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

// The log's side of a ``WriteAheadLog``.
extension Log {
    /// The way in which the latest frames become durable.
    enum SyncWay {
        /// They are, or a sync is in flight at whose end the question is asked again.
        case none
        case record
        case ticket
    }

    /// The extent of the log that a record makes durable.
    struct RecordedExtent {
        let index: LogIndex
        let offset: Offset
        let truncationCount: UInt64
    }

    var syncWay: SyncWay {
        guard needsSync else { return .none }
        guard let redo, redo.hasCopy(upTo: active.size), regions.isEmpty, unsyncedStores.isEmpty,
            !directoryIsUnsynced
        else { return .ticket }
        guard redo.followsDurableEnd else { return ticketIsOut ? .none : .ticket }
        return redo.copy.isEmpty ? .none : .record
    }

    /// Whether appends may be acknowledged through a write-ahead log; off unless each one is synced.
    package var usesRecords: Bool {
        get { redo?.isEnabled ?? false }
        set { redo?.isEnabled = newValue }
    }

    /// Whether entries are durable only in a write-ahead log, or not at all.
    package var needsFlush: Bool { state == .open && flushedIndex < lastIndex }

    var recordedExtent: RecordedExtent {
        RecordedExtent(index: lastIndex, offset: nextOffset, truncationCount: truncationCount)
    }

    /// Notes that a record is durable.
    func noteDurable(_ extent: RecordedExtent) {
        // After a truncation the same indexes mean other entries.
        guard state == .open, extent.truncationCount == truncationCount else { return }
        noteSynced(upTo: extent.index, extent.offset)
    }

    /// Makes the records of a store obsolete, all of whose bytes are synced; returns the new header.
    func raiseGeneration(of segment: Segment) throws(FileError) -> StoreHeader {
        guard redo != nil else { return segment.header }
        var header = segment.header
        header.generation &+= 1
        try segment.store.write(header.encoded, at: 0)
        try segment.store.sync()
        return header
    }
}
