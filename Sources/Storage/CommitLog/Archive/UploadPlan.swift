// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import Records

/// The next change of a log's archive: the entries to upload, and the ends that follow.
package struct UploadPlan: Sendable {
    /// The state that the upload continues; `nil` for the first.
    package let base: ArchiveState?
    /// The log start offset; objects before it leave the manifest.
    package let start: Offset
    package private(set) var segments: [StoreSlice]
    package let end: LogPosition
    /// Whether the tail objects of the base stay, as far as they reach beyond the end.
    package private(set) var keepsTail: Bool
    package private(set) var tail: [StoreSlice]
    package private(set) var tailEnd: LogPosition
    /// Whether the archive then has all entries that are committed now.
    package let isWhole: Bool
    /// Whether no object of the base stays, although it has retained records.
    package var endsArchive = false

    /// Whether the base's manifest lists an object that stays.
    package var needsManifest: Bool {
        !endsArchive && (keepsTail || base.map { start < $0.end.offset } ?? false)
    }

    /// Whether the upload has segments beyond the base's end.
    package var addsSegments: Bool { segments.contains { $0.end > base?.end ?? $0.first } }

    /// A plan of the same state, without uploads.
    package static func keeping(_ state: ArchiveState) -> UploadPlan {
        UploadPlan(
            base: state, start: state.start, segments: [], end: state.end,
            keepsTail: state.tailEnd > state.end,
            tail: [], tailEnd: state.tailEnd, isWhole: false)
    }

    /// Narrows a plan of ``Log/planMending(withTail:now:)`` to the objects that are lost.
    ///
    /// - Returns: Whether the disk has more lost entries than one upload takes.
    package mutating func narrow(to lost: [Range<LogPosition>], replacesTail: Bool) -> Bool {
        let wanted = lost.flatMap { entries in segments.compactMap { $0.clamped(to: entries) } }
        segments = Array(wanted.prefix(Log.uploadCountMax))
        if !replacesTail, let base {
            (keepsTail, tail, tailEnd) = (base.tailEnd > end, [], max(base.tailEnd, end))
        }
        return wanted.count > segments.count
    }
}

extension Log {
    /// The most segments of one upload, so that a backlog is committed in parts.
    static let uploadCountMax = 8

    /// The position from which entries are in no segment object, and in the files.
    private var untiered: LogPosition {
        let first = LogPosition(index: firstIndex, offset: startOffset)
        return max(archive?.end ?? first, first)
    }

    /// The closed segments that are due for an upload.
    ///
    /// The transactions in them have to be settled, since an object lists the aborted ones.
    private var uploadable: Range<Int> {
        guard isTiering else { return 0..<0 }
        let first = untiered
        let limit = min(commitIndex.next, transactions.entries.first?.index ?? .max)
        let positions = closed.indices
        let start = positions.partitionPoint { header(after: $0).start <= first }
        return start..<max(start, positions.partitionPoint { nextBaseIndex($0) <= limit })
    }

    /// Whether the manifest lists objects that retention or the settings have made obsolete.
    private var hasObsoleteObjects: Bool {
        guard let archive else { return false }
        if let first = archive.prefixes.first { return first.end <= logStartOffset }
        return settings.archive.mode == .deleting && archive.tailSize > 0
    }

    /// Whether the tail has to be written anew, from the files as they are.
    ///
    /// A tail that ends below the horizon may have a value whose tombstone is purged.
    private var isTailOutdated: Bool {
        guard let archive, archive.tailSize > 0 else { return false }
        return horizon > archive.tailEnd.offset || archive.tailSize > 2 * size
    }

    /// Whether a restore from the archive would bring the records before an offset, and no deleted ones.
    package func hasArchived(upTo end: Offset) -> Bool {
        guard let archive else { return end == .zero }
        let hasDeleted = archive.tailSize > 0 && archive.end.index < firstIndex
        return archive.tailEnd.offset >= end && !hasDeleted && !isTailOutdated
    }

    /// How urgent the log's next upload is; `nil` if no upload is due.
    package var uploadNeed: UploadNeed? {
        guard let first = uploadable.first else {
            return hasObsoleteObjects || mayEndArchive ? .immediate : nil
        }
        // The header of a segment that a repair has written stores no creation time.
        let created = closed[first].header.created
        return created == .none ? .immediate : .waiting(since: created)
    }

    /// The bytes of the closed segments that wait for their upload.
    package var uploadBacklog: UInt64 {
        isTiering ? size(from: untiered.offset) - active.size : 0
    }

    /// Plans an upload; `nil` while the log cannot have one.
    ///
    /// - Parameter withTail: Whether to upload all committed entries.
    package func planUpload(withTail: Bool, now: Timestamp) -> UploadPlan? {
        guard state == .open, regions.isEmpty, isArchiveSettled else { return nil }
        if mayEndArchive { return endingPlan }
        let (due, first) = (uploadable, untiered)
        let end = due.prefix(Self.uploadCountMax).last.map { header(after: $0).start } ?? first
        let isWhole = withTail && due.count <= Self.uploadCountMax
        var tailStart = end
        if let archive, archive.tailEnd > end, archive.tailSize > 0,
            !(isWhole && isTailOutdated), settings.archive.mode != .deleting
        {
            tailStart = archive.tailEnd
        }
        let committed = LogPosition(index: commitIndex.next, offset: highWatermark)
        let tailEnd = isWhole ? committed : tailStart
        return UploadPlan(
            base: archive, start: logStartOffset,
            segments: slices(first..<end, isTail: false, now: now), end: end,
            keepsTail: tailStart > end, tail: slices(tailStart..<tailEnd, isTail: true, now: now),
            tailEnd: tailEnd, isWhole: isWhole)
    }

    /// Plans to upload again all archived entries that the disk has; `nil` while the log cannot.
    ///
    /// - Parameter withTail: Whether a new tail may have entries beyond the present one.
    package func planMending(withTail: Bool, now: Timestamp) -> UploadPlan? {
        guard state == .open, regions.isEmpty, isArchiveSettled, let archive else { return nil }
        let (first, end) = (LogPosition(index: firstIndex, offset: startOffset), untiered)
        // Compaction may have merged the entries on both sides of the tail's end.
        let tailEnd =
            withTail || settings.compaction != nil
            ? LogPosition(index: commitIndex.next, offset: highWatermark)
            : max(archive.tailEnd, end)
        return UploadPlan(
            base: archive, start: logStartOffset,
            segments: slices(first..<end, isTail: false, now: now), end: end, keepsTail: false,
            tail: slices(end..<tailEnd, isTail: true, now: now), tailEnd: tailEnd, isWhole: false)
    }

    /// The position after the committed entries whose transactions are all settled.
    private var settledEnd: LogPosition {
        let committed = LogPosition(index: commitIndex.next, offset: highWatermark)
        let open = transactions.entries.first.map {
            LogPosition(index: $0.index, offset: $0.offset)
        }
        return max(min(committed, open ?? committed), segments[0].header.start)
    }

    /// The offsets that the files have, and that segment objects could be made of.
    package var uploadableOffsets: Range<Offset> {
        localStart..<max(localStart, settledEnd.offset, archive?.end.offset ?? .zero)
    }

    /// Plans the upload of the segments with some offsets, for a follower; `nil` while the log cannot.
    package func planRescue(of offsets: Range<Offset>, now: Timestamp) -> UploadPlan? {
        guard state == .open, regions.isEmpty else { return nil }
        let end = max(settledEnd, untiered)
        let wanted = slices(segments[0].header.start..<end, isTail: false, now: now).filter {
            offsets.overlaps($0.first.offset..<$0.end.offset)
        }
        return UploadPlan(
            base: nil, start: logStartOffset, segments: Array(wanted.prefix(Self.uploadCountMax)),
            end: end, keepsTail: false, tail: [], tailEnd: end, isWhole: false)
    }

    /// The time from which the age of a segment's object is measured for good.
    ///
    /// Records that seem to be from the future may only show that this clock is behind. Stores refuse
    /// a clock that is wrong by more than a day.
    private func lastingTime(of number: Int, _ now: Timestamp) -> Timestamp {
        let (stated, arrived) = (closed[number].maxTimestamp, newestTime(of: number, now))
        return stated.milliseconds(since: now) <= 86_400_000 ? max(stated, arrived) : arrived
    }

    /// The parts of the segments that have some entries.
    private func slices(_ entries: Range<LogPosition>, isTail: Bool, now: Timestamp) -> [StoreSlice]
    {
        segments.enumerated().compactMap { number, segment in
            let isClosed = number < closed.count
            let first = max(entries.lowerBound, segment.header.start)
            let end = min(
                entries.upperBound, isClosed ? header(after: number).start : entries.upperBound)
            guard first < end, isTail || end.offset > logStartOffset else { return nil }
            return StoreSlice(
                source: StoreSlice.Source(segment), first: first, end: end,
                newestTime: isClosed ? lastingTime(of: number, now) : now,
                aborted: isTail ? AbortedRanges() : transactions.aborted)
        }
    }
}
