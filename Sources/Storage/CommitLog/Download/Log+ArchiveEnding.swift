// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records

// The end of an archive: a state without records, after which the sweeps delete the objects.
//
// Invariant: a replica has such an entry only if its files have all records from the state's log start.
// So the entry commits only once a majority has them, and a replica without them cannot lead after it.
extension Log {
    /// How far a replica is in leaving object storage.
    package enum ArchiveEnding: Sendable, Equatable {
        case none
        /// The replica downloads its evicted records, and evicts no others.
        case downloading
        /// The replica leads, and all members have their records on disk.
        case due
    }

    /// Whether the next upload is the one that ends the archive.
    package var mayEndArchive: Bool {
        guard archiveEnding == .due, settings.archive.mode.endsArchive else { return false }
        return !hasEvictedRecords && hasObjects
    }

    /// Whether the committed archive lists any objects with entries.
    package var hasObjects: Bool {
        hasArchivedRecords || archive.map { $0.size + $0.tailSize > 0 } ?? false
    }

    /// Whether evictions wait, because the archive ends or is about to.
    var isLeavingArchive: Bool {
        archiveEnding != .none || archiveEntries.last?.state.hasNoRecords == true
    }

    /// The upload of an empty manifest.
    ///
    /// Its state ends where the files begin, so a later upload takes all of them again.
    var endingPlan: UploadPlan {
        let first = LogPosition(index: firstIndex, offset: startOffset)
        return UploadPlan(
            base: archive, start: logStartOffset, segments: [], end: first, keepsTail: false,
            tail: [], tailEnd: first, isWhole: false, endsArchive: true)
    }

    /// Whether an entry ends the archive while this replica reads some of the retained records from it.
    package func wouldLoseRecords(by entry: LogEntry) -> Bool {
        guard entry.kind == .state, hasEvictedRecords,
            let state = ArchiveState(payload: entry.payload.array), let latest = latestManifest
        else { return false }
        // A state before that of a snapshot has no effect.
        return state.manifest.serial >= latest && state.hasNoRecords && state.start < localStart
    }

    /// Whether the log start moves only by an entry, even without other replicas.
    ///
    /// Beyond the end of the archive, recovery needs that for ``TermHistory/downloadedStart(below:in:)``.
    package var needsStartEntries: Bool {
        archiveEntries.contains { logStartOffset < $0.state.end.offset }
    }
}

extension ArchiveState {
    /// Whether no retained record is read from this archive.
    var hasNoRecords: Bool { end.offset <= start }
}

extension TermHistory {
    /// The log start offset, if a recorded local start is one from before the archive has ended.
    ///
    /// An older copy of the checkpoint or of the owner's record must not delete downloaded records.
    ///
    /// - Parameter segments: The log's segments, without holes.
    func downloadedStart(below recorded: Offset, in segments: ArraySlice<Segment>) -> Offset? {
        let archives = states.compactMap { ArchiveState(payload: $0.payload) }
        guard archives.count == 2, archives[1].hasNoRecords, recorded <= archives[0].end.offset
        else { return nil }
        let start = max(
            archives[1].start, starts.last?.offset ?? .zero, segments.first?.baseOffset ?? recorded)
        return start < recorded ? start : nil
    }
}
