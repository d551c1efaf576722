// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
public import Records

/// A range of durable entries that cannot be read, which other replicas may still have.
///
/// See Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST '18.
public struct DamagedEntries: Sendable, Equatable {
    /// The first damaged entry.
    public var first: LogIndex
    /// The last damaged entry.
    public var last: LogIndex
    /// Whether the terms of all entries are known from their frame headers or their neighbours.
    public var termsAreKnown: Bool

    /// Entries with these values.
    public init(first: LogIndex, last: LogIndex, termsAreKnown: Bool) {
        self.first = first
        self.last = last
        self.termsAreKnown = termsAreKnown
    }
}

extension Log {
    /// The ranges of entries that recovery could not read, ascending.
    ///
    /// They count as part of the log. If the log is read-only, they cannot be rewritten one by one;
    /// only ``reset(after:term:offset:configuration:now:)`` recovers it.
    public var damagedEntries: [DamagedEntries] {
        if state == .readOnly {
            return [
                DamagedEntries(
                    first: firstIndex, last: max(firstIndex, lastIndex), termsAreKnown: false)
            ]
        }
        return regions.filter { !$0.isLate }.map {
            DamagedEntries(first: $0.first, last: $0.last, termsAreKnown: $0.termsAreKnown)
        }
    }

    /// Replaces a damaged entry; durable when this returns.
    ///
    /// The entries of one range have to be written in order. Does nothing if the entry is not among
    /// the ``damagedEntries``. The caller has checked the entry (``LogEntry/check()``).
    ///
    /// - Throws: ``LogError/unusable(path:reason:)`` if the entry does not fit in this place, and
    ///   the errors of ``append(_:now:)``.
    public func rewrite(_ entry: LogEntry, at index: LogIndex) throws(LogError) {
        requireCaller()
        try requireWritable()
        guard let position = regions.firstIndex(where: { $0.first <= index && index <= $0.last })
        else { return }
        let region = regions[position]
        let number = segments.firstIndex { $0.baseOffset == region.segment }
        guard let number, index == region.first, entry.baseOffset == region.offset,
            !entry.isCleaned, entry.endOffset <= region.endOffset,
            index != region.last || entry.endOffset == region.endOffset,
            !region.isLate || region.start + UInt64(entry.size) <= region.end
        else {
            throw .unusable(
                path: directory,
                reason:
                    "cannot restore entry \(index): it is out of order or does not fit the damaged range"
            )
        }
        try rewriting { () throws(FileError) in try put(entry, into: position, number) }
        regions[position].first = index.next
        regions[position].offset = entry.endOffset
        if index == region.last { try finish(position, number) }
        noteDamages()
    }

    /// Whether compaction, here or at the entry's source, keeps it from replacing the damaged one.
    package func isCleanedDifferently(_ entry: LogEntry, at index: LogIndex) -> Bool {
        guard let region = regions.first(where: { $0.first == index }) else { return false }
        return entry.isCleaned || region.isLate && region.start + UInt64(entry.size) > region.end
    }

    /// Runs a write into a damaged range; the log fails with it, unless the disk had no room for the bytes.
    func rewriting(_ write: () throws(FileError) -> Void) throws(LogError) {
        rewriteCount += 1
        do throws(FileError) {
            try write()
        } catch {
            let isRepeatable =
                error.operation == .write
                || error.operation == .open && error.path.hasSuffix(SegmentName.rewritten)
            if error.reason == .noSpace, isRepeatable, state == .open { throw .diskFull(error) }
            state = .failed(error)
            throw .failed(error)
        }
    }

    /// Writes an entry's frame at the start of a region and syncs it.
    ///
    /// The last one replaces the rest of the region in the same step: after a crash, invalid bytes before
    /// later frames could pass for a torn tail.
    private func put(_ entry: LogEntry, into position: Int, _ number: Int) throws(FileError) {
        let region = regions[position]
        let segment = segments[number]
        let frame = FrameHeader(
            kind: entry.kind, payloadLength: entry.payload.count, recordCount: entry.recordCount,
            group: group, salt: segment.header.salt, index: region.first, term: entry.term,
            baseOffset: entry.baseOffset, maxTimestamp: entry.maxTimestamp,
            durableIndex: region.first.previous, payloadChecksum: entry.payloadChecksum)
        var bytes: [UInt8] = []
        frame.append(to: &bytes)
        bytes += entry.payload.array
        let end = region.start + UInt64(bytes.count)
        let isInner = region.end < segment.size
        let leavesBytes = region.first == region.last && end < region.end
        if isInner, end > region.end || leavesBytes && !region.isLate {
            // The frame does not fit the damaged bytes, so the store has to be copied.
            var rest = region
            rest.start = min(end, region.end)
            // Marks keep the later frames in the positions that other files have recorded.
            if rest.holdsWholeMarks { bytes += marks(filling: rest, of: segment) }
            return try replace(position, of: number, with: bytes)
        }
        if end > segment.size {
            try setSize(of: number, to: end)
            regions[position].end = end
        }
        try segment.store.write(bytes, at: region.start)
        try segment.store.sync()
        regions[position].start = end
    }

    /// Fills or removes the unused bytes of a region after its last entry was rewritten.
    private func finish(_ index: Int, _ number: Int) throws(LogError) {
        let region = regions.remove(at: index)
        let segment = segments[number]
        do throws(FileError) {
            if region.start < region.end, region.isLate {
                try fill(region, of: segment)
            } else if region.start < region.end {
                assert(region.end == segment.size, "unused bytes before a frame")
                try segment.store.truncate(to: region.start)
                try segment.store.sync()
                try setSize(of: number, to: region.start)
            }
            try rebuildIndex(number)
        } catch {
            state = .failed(error)
            throw .failed(error)
        }
        guard !region.isLate, !awaitsRewrite else { return }
        termHistory = try recoverTermHistory()
        resumeStates()
        resumeStarts()
        try recoverProducers()
        checkpointIsDue = true
    }

    /// Overwrites a region without entries with marks, and syncs it.
    func fill(_ region: DamagedRegion, of segment: Segment) throws(FileError) {
        guard region.holdsWholeMarks else {
            throw FileError(.write, segment.store.path, code: 0, reason: .inputOutput)
        }
        try segment.store.write(marks(filling: region, of: segment), at: region.start)
        try segment.store.sync()
    }

    private func marks(filling region: DamagedRegion, of segment: Segment) -> [UInt8] {
        let mark = FrameHeader(
            kind: .mark, payloadLength: 0, recordCount: 0, group: group, salt: segment.header.salt,
            index: region.last, term: termHistory.term(at: region.last) ?? .zero,
            baseOffset: region.endOffset, maxTimestamp: .none, durableIndex: region.last,
            payloadChecksum: 0)
        var bytes: [UInt8] = []
        mark.append(to: &bytes)
        let count = Int(region.end - region.start) / FrameHeader.size
        return Array(repeatElement(bytes, count: count).joined())
    }

    // MARK: Segments

    /// Replaces the bytes of a region, by syncing a modified copy and renaming it over the store.
    private func replace(_ index: Int, of number: Int, with bytes: [UInt8]) throws(FileError) {
        let (region, segment) = (regions[index], segments[number])
        let behind = region.start + UInt64(bytes.count)
        let end = behind + segment.size - region.end
        let opened = try segment.store.renew(upTo: region.start, in: directory, on: fileSystem) {
            copy throws(FileError) in
            try copy.write(bytes, at: region.start)
            _ = try Self.copy(region.end..<segment.size, of: segment.store, to: copy, at: behind)
            // Update the successor's header first: recovery rescans a store that is shorter than stated
            // there, but truncates one that is longer.
            if end > segment.size { try setSize(of: number, to: end) }
        }
        try fileSystem.syncDirectory(directory)
        try setSize(of: number, to: end)
        if number < closed.count {
            closed[number] = Segment(
                directory: directory, fileSystem: fileSystem, store: opened,
                header: segment.header, size: end, maxTimestamp: segment.maxTimestamp,
                sparseIndex: SparseIndex().view)
        } else {
            active = ActiveSegment(
                store: opened, header: active.header, size: end,
                builder: IndexBuilder(
                    baseOffset: active.baseOffset, baseIndex: active.header.baseIndex))
        }
        (regions[index].start, regions[index].end) = (behind, behind)
        for later in regions.indices.dropFirst(index + 1)
        where regions[later].segment == region.segment && regions[later].start >= region.end {
            regions[later].start = behind + regions[later].start - region.end
            regions[later].end = behind + regions[later].end - region.end
        }
        try rebuildIndex(number)
    }

    /// Copies a range of bytes to another file; returns the position after the copy.
    static func copy(
        _ range: Range<UInt64>, of source: any File, to target: any File, at start: UInt64
    ) throws(FileError) -> UInt64 {
        var position = range.lowerBound
        var end = start
        while position < range.upperBound {
            let count = Int(min(1 << 20, range.upperBound - position))
            let bytes = try source.bytes(at: position, count: count)
            guard bytes.count == count else {
                throw FileError(.read, source.path, code: 0, reason: .inputOutput)
            }
            try target.write(bytes, at: end)
            position += UInt64(count)
            end += UInt64(count)
        }
        return end
    }

    /// Updates a segment's size, also in the header of its successor.
    private func setSize(of number: Int, to size: UInt64) throws(FileError) {
        guard number < closed.count else {
            active.size = size
            redo?.changeStore()
            return
        }
        closed[number].size = size
        forgetClosedSize()
        let next = segments[number + 1]
        var header = next.header
        guard header.previous?.size != size else { return }
        header.previous = StoreHeader.Previous(
            baseOffset: closed[number].baseOffset, size: size,
            maxTimestamp: closed[number].maxTimestamp)
        do throws(FileError) {
            try next.store.write(header.encoded, at: 0)
            try next.store.sync()
        } catch {
            // Also on a full disk, since the segment has changed already.
            state = .failed(error)
            throw error
        }
        if number + 1 < closed.count {
            closed[number + 1] = Segment(
                directory: directory, fileSystem: fileSystem, store: next.store, header: header,
                size: next.size, maxTimestamp: next.maxTimestamp, sparseIndex: next.sparseIndex)
        } else {
            active = ActiveSegment(
                store: active.store, header: header, size: active.size, builder: active.builder)
        }
    }

    /// Rebuilds a segment's index.
    private func rebuildIndex(_ number: Int) throws(FileError) {
        let segment = segments[number]
        var builder = IndexBuilder(
            baseOffset: segment.baseOffset, baseIndex: segment.header.baseIndex)
        builder.cut(to: 0)
        try builder.catchUp(
            with: segment.store, header: segment.header, end: segment.size,
            interval: settings.indexInterval)
        if number < closed.count {
            // Without its files the index stays in memory.
            let saved: Void? = try? builder.save(
                in: directory, of: segment.header.salt, on: fileSystem)
            closed[number].sparseIndex = saved == nil ? builder.index.view : nil
            closed[number].maxTimestamp = builder.maxTimestampOrNone
        } else {
            active.builder = builder
            spillIndex(committedBefore: highWatermark)
        }
    }

    // MARK: While something is damaged

    /// Updates the damages that readers see.
    func noteDamages() {
        guard state != .readOnly else { return }
        damages = regions.map(damage)
    }

    func damage(of region: DamagedRegion) -> Damage {
        Damage(
            offsets: region.offset.rawValue..<region.endOffset.rawValue,
            path: directory + "/" + SegmentName.store(region.segment), position: region.start,
            reason: "entries \(region.first) to \(region.last) are missing or damaged")
    }

    /// A checkpoint that repeats the extent of the last one, so that the next start finds the
    /// damage again.
    func heldCheckpoint() -> Checkpoint {
        var checkpoint =
            lastCheckpoint
            ?? Checkpoint(
                sequence: 0, group: group, isClean: false, hasProducers: true, term: .zero,
                logStartOffset: localStart, segment: segments[0].baseOffset,
                position: UInt64(StoreHeader.size), nextIndex: firstIndex,
                nextOffset: segments[0].baseOffset, maxTimestamp: .none)
        checkpoint.sequence = checkpointSequence
        checkpoint.isClean = false
        checkpoint.logStartOffset = max(localStart, checkpoint.logStartOffset)
        return checkpoint
    }
}
