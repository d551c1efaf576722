// SPDX-License-Identifier: Apache-2.0

public import Disk
public import Records

extension Log {
    /// Deletes all records before an offset, and removes segments that only contain such records.
    ///
    /// The new log start offset applies immediately, and is durable after the next sync.
    ///
    /// - Throws: ``LogError/offsetOutOfRange(_:valid:)`` beyond the high watermark.
    public func deleteRecords(before offset: Offset) throws(LogError) {
        try requireWritable()
        guard offset <= highWatermark, offset >= .zero else {
            throw .offsetOutOfRange(
                offset, valid: logStartOffset.rawValue..<highWatermark.rawValue)
        }
        moveLogStart(to: offset)
        // Also for a start that has not moved: recovery may have read it from the page cache only.
        if durableLogStart < logStartOffset { checkpointIsDue = true }
    }

    /// Moves the log start offset past the segments that exceed the retention settings.
    ///
    /// - Parameters:
    ///   - first: The first entry that is still needed; it and all later entries are kept.
    ///   - countsAge: Whether segments are removed for their age, which needs a right clock.
    public func applyRetention(
        now: Timestamp, keepingFrom first: LogIndex? = nil, countsAge: Bool = true
    ) {
        moveLogStart(to: expiredEnd(now: now, keepingFrom: first, countsAge: countsAge))
    }

    /// The offset after the segments that exceed the retention settings; the log start offset if none
    /// does.
    ///
    /// Only closed segments are removed; ``rollIfOld(now:)`` closes idle ones. The age of a segment
    /// is that of its newest record. Without a valid timestamp, or with one in the future, the time
    /// of its append counts.
    ///
    /// - Parameters:
    ///   - first: The first entry that is still needed; it and all later entries are kept.
    ///   - countsAge: Whether segments are removed for their age, which needs a right clock.
    public func expiredEnd(
        now: Timestamp, keepingFrom first: LogIndex? = nil, countsAge: Bool = true
    ) -> Offset {
        guard state == .open, !awaitsRewrite else { return logStartOffset }
        var start = logStartOffset
        var kept = size
        if let archive, start < archive.end.offset {
            kept = size(from: archive.end.offset)
            let expired = archive.expiredEnd(
                by: settings, now: countsAge ? now : nil, besides: kept,
                upTo: first.flatMap(baseOffset(ofSegmentWith:)))
            start = max(start, expired)
            guard start == archive.end.offset else { return start }
        }
        let archived = archive?.end.offset ?? .zero
        for number in closed.indices {
            let end = number + 1 < closed.count ? closed[number + 1].baseOffset : active.baseOffset
            guard end <= highWatermark, isCommitted(number) else { break }
            if let first, nextBaseIndex(number) > first { break }
            guard end > archived else { continue }
            var isExpired = false
            if countsAge, let age = settings.retentionAge {
                isExpired = now.milliseconds(since: newestTime(of: number, now)) > age
            }
            let size = size(of: number, from: archived)
            if let limit = settings.retentionSize, kept >= size + limit { isExpired = true }
            guard isExpired else { break }
            kept -= size
            start = max(start, end)
        }
        return max(start, logStartOffset)
    }

    /// Whether retention would remove the active segment next if it were closed.
    ///
    /// Earlier segments must be gone, so that records with old timestamps cannot cause a new segment
    /// with each check. Without a usable timestamp the segment's creation time counts; the records'
    /// retention time then begins when the segment is closed.
    func activeSegmentIsExpired(_ now: Timestamp) -> Bool {
        let age = isTiering ? settings.archive.localAge : settings.retentionAge
        guard let age, localStart >= active.baseOffset else { return false }
        let stated = active.builder.maxTimestampOrNone
        let newest = stated == .none || stated > now ? active.header.created : stated
        return now.milliseconds(since: newest) > age
    }

    /// The time from which the age of a closed segment is measured.
    func newestTime(of number: Int, _ now: Timestamp) -> Timestamp {
        let stated = closed[number].maxTimestamp
        guard stated == .none || stated > now else { return stated }
        // The segment was last appended to before the next one was created. Ignore creation times
        // before its own or in the future, which come from a wrong clock.
        let begun = closed[number].header.created
        let earliest = begun > now ? .none : begun
        let later = closed[(number + 1)...].lazy.map(\.header.created) + [active.header.created]
        if let time = later.filter({ $0 > .none && $0 >= earliest && $0 <= now }).min() {
            return time
        }
        if let undated, undated.end > closed[number].baseOffset, undated.since <= now {
            return undated.since
        }
        undated = (now, active.baseOffset)
        return now
    }

    /// Raises the local start, at most to the high watermark.
    ///
    /// Without archived records, this deletes the records before it.
    package func moveLogStart(to offset: Offset) {
        guard offset > localStart else { return }
        precondition(offset <= highWatermark, "log start beyond the high watermark")
        localStart = offset
        checkpointIsDue = true
        collectRemovable()
    }

    /// Moves the segments below the local start from ``closed`` to ``removable``.
    func collectRemovable() {
        // Repairing damaged entries requires the last checkpoint and the segments it refers to.
        guard !awaitsRewrite else { return }
        var count = 0
        while count < closed.count {
            let end = count + 1 < closed.count ? closed[count + 1].baseOffset : active.baseOffset
            guard end <= localStart, isCommitted(count) else { break }
            // New replicas learn an open transaction's ticket from its first entry.
            if let first = transactions.entries.first, first.index < nextBaseIndex(count) { break }
            removable.append(RemovableSegment(segment: closed[count], end: end))
            count += 1
        }
        closed.removeFirst(count)
        guard count > 0 else { return }
        checkpointIsDue = true
        guard !regions.isEmpty else { return }
        let first = firstIndex
        regions.removeAll { $0.last < first }
        noteDamages()
    }

    /// Whether all entries of a closed segment are committed, including those without records.
    private func isCommitted(_ number: Int) -> Bool {
        guard settings.commitRule == .byCaller else { return true }
        return nextBaseIndex(number) <= commitIndex.next
    }

    /// The index of the first entry after a closed segment.
    func nextBaseIndex(_ number: Int) -> LogIndex { header(after: number).baseIndex }

    /// The header of the segment that follows a closed one.
    func header(after number: Int) -> StoreHeader {
        number + 1 < closed.count ? closed[number + 1].header : active.header
    }

    /// Drops the first closed segments, which recovery has found below a missing one.
    func dropBelowHoles(count: Int) {
        guard count > 0 else { return }
        let end = header(after: count - 1).baseOffset
        removable += closed[..<count].map { RemovableSegment(segment: $0, end: end) }
        closed.removeFirst(count)
    }

    /// The files of removed segments, once the new log start offset and a later segment are durable;
    /// `nil` if there are none.
    ///
    /// Any thread may run the removal; deleting large files takes time.
    public func takeRemoval() -> SegmentRemoval? {
        // Only a checkpoint in a later segment proves that a crash leaves the log with a segment.
        let durable = min(durableLogStart, lastCheckpoint?.segment ?? .zero)
        let ready = removable.prefix { $0.end <= durable }
        guard state == .open, !ready.isEmpty else { return nil }
        removable.removeFirst(ready.count)
        return SegmentRemoval(
            directory: directory, fileSystem: fileSystem,
            bases: ready.map { $0.segment.baseOffset })
    }
}

/// A segment below the log start offset.
struct RemovableSegment {
    var segment: Segment
    /// The offset after its last record.
    var end: Offset
}

/// Segment files to delete; readers that have them open can continue to read.
public struct SegmentRemoval: Sendable {
    let directory: String
    let fileSystem: any FileSystem
    let bases: [Offset]

    /// The number of segments.
    public var segmentCount: Int { bases.count }

    /// Deletes the files; after a crash, the next start deletes the rest.
    public func run() -> Result<Void, FileError> { run(pacing: NoPacing()) }

    /// Deletes the files like ``run()``, one in each step.
    package func run(pacing: any Pacing) -> Result<Void, FileError> {
        do throws(FileError) {
            for base in bases {
                for name in [
                    SegmentName.index(base), SegmentName.timeIndex(base), SegmentName.store(base),
                ] {
                    do throws(FileError) {
                        try pacing.step { () throws(FileError) in
                            try fileSystem.remove(directory + "/" + name)
                        }
                    } catch  where error.reason == .notFound {
                        // Index files are optional.
                    }
                }
            }
            return .success(())
        } catch {
            return .failure(error)
        }
    }

    /// Deletes the files of segments that were merged into a cleaned store, once its name is durable.
    func runAfterSwap() throws(FileError) {
        try fileSystem.syncDirectory(directory)
        try run().get()
    }
}

extension LogRecovery.Result {
    /// The number of segments below the log start that lie before a missing one, or end too early.
    ///
    /// Their removal was interrupted or undone. Their outdated sequence numbers would have the next
    /// batches of producers refused.
    func countBelowHoles(in segments: [Segment], logStart: Offset, _ settings: LogSettings) -> Int {
        guard settings.commitRule == .byCaller, isUsable else { return 0 }
        return segments.indices.dropFirst().last { number in
            let (segment, next) = (segments[number - 1], segments[number].header)
            return next.baseOffset <= logStart && !segment.header.reaches(next, size: segment.size)
        } ?? 0
    }
}
