// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
package import Records

// The state of a log's archive, and the eviction of archived segments.
//
// Invariants:
// - every offset from the log start to the local start is in the committed archive;
// - the log start of a log with archived records moves only by an entry;
// - a checkpoint with a higher local start covers the entry that has permitted the eviction.
extension Log {
    /// The committed state of the archive; `nil` if nothing was ever uploaded.
    package var archive: ArchiveState? { committedArchive?.state }

    /// The committed state from the log start on; `nil` without one, or if its objects are to be deleted.
    package var retainedArchive: ArchiveState? {
        guard var state = archive, settings.archive.mode != .deleting else { return nil }
        state.start = max(state.start, logStartOffset)
        return state
    }

    /// The serial of the latest manifest, committed or not.
    package var latestManifest: ObjectReference.Serial? {
        archiveEntries.last?.state.manifest.serial
    }

    private var committedArchive: ArchiveEntry? {
        guard let last = archiveEntries.last, last.index > commitIndex else {
            return archiveEntries.last
        }
        return archiveEntries.dropLast().last
    }

    /// The entry by which evicted records are found.
    ///
    /// After a start the commit index may lie before it, although the eviction proves its commit.
    var readableArchive: ArchiveEntry? {
        guard let last = archiveEntries.last else { return nil }
        guard let committed = committedArchive, committed.state.end.offset >= localStart else {
            return last
        }
        return committed
    }

    /// Whether the latest state of the archive, if there is one, is committed and durable.
    package var isArchiveSettled: Bool {
        archiveEntries.last.map { $0.index <= durable.index } ?? true
    }

    /// Whether the archive has records that are not deleted, or is about to get some.
    package var hasArchivedRecords: Bool {
        [archive, archiveEntries.last?.state].contains { logStartOffset < $0?.end.offset ?? .zero }
    }

    /// Whether closed segments are uploaded, in order to be evicted.
    package var isTiering: Bool {
        settings.archive.mode == .uploading && settings.compaction == nil
    }

    /// The payload of the committed state, for a follower that restarts its log where these files begin.
    ///
    /// The entry that has permitted an eviction comes later, and without it the follower would take its
    /// local start for the log start.
    var committedArchiveState: [UInt8]? {
        // A new leader's commit index may still lie before that entry.
        let hasEvicted = logStartOffset < localStart
        guard var state = hasEvicted ? readableArchive?.state : archive else { return nil }
        state.start = logStartOffset
        return state.clipped(to: LogPosition(index: firstIndex, offset: startOffset)).payload
    }

    /// Appends the next state of the archive, which the next sync covers under any durability.
    ///
    /// - Returns: The entry, which is the log's last.
    package func append(_ state: ArchiveState, now: Timestamp) throws(LogError) -> LogEntry {
        precondition(isArchiveSettled, "the last state of the archive is not committed")
        precondition(state.tailEnd.index <= commitIndex.next, "an archive of uncommitted entries")
        var state = state
        state.start = max(state.start, logStartOffset)
        let entry = LogEntry(.state, term: term, baseOffset: nextOffset, payload: state.payload)
        try append(replicated: [entry], now: now)
        return entry
    }

    // MARK: Sizes

    /// The bytes of a closed segment from an offset on, in proportion to its offsets.
    func size(of number: Int, from offset: Offset) -> UInt64 {
        let (start, end) = (closed[number].baseOffset, header(after: number).baseOffset)
        guard offset > start else { return closed[number].size }
        let share = Double(max(0, end.distance(from: offset))) / Double(end.distance(from: start))
        return UInt64(Double(closed[number].size) * share)
    }

    /// The bytes of the stores from an offset on; the active segment counts whole.
    package func size(from offset: Offset) -> UInt64 {
        closed.indices.reduce(active.size) { $0 + size(of: $1, from: offset) }
    }

    /// The first offset of the segment with an entry; `nil` if the entry is gone.
    func baseOffset(ofSegmentWith index: LogIndex) -> Offset? {
        segments.last { $0.header.baseIndex <= index }?.baseOffset
    }

    // MARK: Eviction

    /// The conditions under which archived segments leave the disk.
    package struct EvictionLimits: Sendable {
        /// The first entry that a follower still needs.
        package var firstNeeded: LogIndex?
        /// The milliseconds for which a producer may repeat a batch.
        package var retryTime: Int64

        package init(firstNeeded: LogIndex?, retryTime: Int64) {
            self.firstNeeded = firstNeeded
            self.retryTime = retryTime
        }
    }

    /// The number of leading segments whose entries are all in the archive.
    private var archivedCount: Int {
        let mode = settings.archive.mode
        guard state == .open, !awaitsRewrite, mode == .uploading || mode == .paused,
            let entry = committedArchive, entry.index <= durable.index,
            logStartOffset < entry.state.end.offset, !isLeavingArchive
        else { return 0 }
        return closed.indices.partitionPoint { nextBaseIndex($0) <= entry.state.end.index }
    }

    /// The number of leading segments that may be evicted.
    private func evictableCount(_ limits: EvictionLimits, now: Timestamp) -> Int {
        let count = archivedCount
        guard count > 0 else { return 0 }
        // A new replica learns the sequence numbers of producers from the batches that it copies.
        var repeatable = nextOffset
        producers.visit { _, window in
            guard producerTime.milliseconds(since: window.lastUse) < limits.retryTime else {
                return
            }
            repeatable = min(repeatable, window.batch(0).baseOffset)
        }
        return (0..<count).prefix { number in
            let next = header(after: number)
            let isOld =
                next.created > .none && now.milliseconds(since: next.created) >= limits.retryTime
            return next.baseIndex <= limits.firstNeeded ?? .max
                && (next.baseOffset <= repeatable || isOld)
        }.count
    }

    /// The offset after the segments that exceed the local retention settings; `nil` if none does.
    package func expiredLocalEnd(_ limits: EvictionLimits, now: Timestamp) -> Offset? {
        let archive = settings.archive
        guard archive.localAge != nil || archive.localSize != nil else { return nil }
        var kept = size
        let expired = (0..<evictableCount(limits, now: now)).prefix { number in
            kept -= closed[number].size
            let age = now.milliseconds(since: newestTime(of: number, now))
            return age > archive.localAge ?? .max || archive.localSize.map { kept >= $0 } ?? false
        }
        return evictionEnd(ofFirst: expired.count)
    }

    /// The leading segments that may be evicted: the time of the newest record, and the end offset.
    package func evictableSegments(_ limits: EvictionLimits, now: Timestamp) -> [(
        time: Timestamp, end: Offset
    )] {
        (0..<min(evictableCount(limits, now: now), Self.evictionCountMax)).map {
            (newestTime(of: $0, now), header(after: $0).baseOffset)
        }
    }

    /// The offset of the next eviction towards the end of a store; `nil` unless the store is archived.
    package func evictionEnd(throughStore path: String) -> Offset? {
        closed[..<archivedCount].firstIndex { $0.store.path == path }
            .flatMap { evictionEnd(ofFirst: $0 + 1) }
    }

    /// The most segments of one eviction, so that the confirmation of their objects is recent.
    private static let evictionCountMax = 16

    private func evictionEnd(ofFirst count: Int) -> Offset? {
        count > 0 ? header(after: min(count, Self.evictionCountMax) - 1).baseOffset : nil
    }

    /// Evicts the archived segments before an offset, whose objects the caller has just confirmed.
    package func evict(before offset: Offset) {
        let count = (0..<archivedCount).partitionPoint { header(after: $0).baseOffset <= offset }
        if count > 0 { moveLogStart(to: header(after: count - 1).baseOffset) }
    }
}
