// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
public import Records

extension Log {
    /// Removes all entries after an index; durable when this returns.
    ///
    /// A crash in between may leave some of them. None of them may be committed.
    ///
    /// - Throws: ``LogError/failed(_:)``, after which the log takes no more calls.
    public func truncate(after index: LogIndex) throws(LogError) {
        requireCaller()
        try requireWritable()
        guard index < lastIndex else { return }
        precondition(index >= commitIndex, "entry \(index.next) is committed: \(commitIndex)")
        precondition(index.next >= firstIndex, "entry \(index.next) is gone")
        let cut = try cutPoint(behind: index)
        let damaged = regions.filter { $0.first <= index }
        // The next start has to find the damage of this one again, so no checkpoint may pass it.
        let holdsCheckpoint = damaged.contains { !$0.isLate }
        if holdsCheckpoint, let last = damaged.last { try requireEvidence(of: last, upTo: index) }
        let header: StoreHeader
        let builder: IndexBuilder
        do throws(FileError) {
            try syncKept(cut)
            // Otherwise a replay would bring the removed entries back.
            header = try raiseGeneration(of: cut.segment)
            builder = try makeBuilder(of: cut)
        } catch {
            state = .failed(error)
            throw .failed(error)
        }
        if !holdsCheckpoint, vouchedIndex > index.next || !damaged.isEmpty {
            try writeCheckpoint(at: cut, after: index, maxTimestamp: builder.maxTimestampOrNone)
        }
        let keptProducers = try saveProducers(at: cut, after: index)
        do throws(FileError) {
            try removeSegments(behind: cut.number)
            try cut.segment.store.truncate(to: cut.position)
            try cut.segment.store.sync()
        } catch {
            state = .failed(error)
            throw .failed(error)
        }
        closed.removeLast(closed.count - min(cut.number, closed.count))
        forgetClosedSize()
        active = ActiveSegment(
            store: cut.segment.store, header: header, size: cut.position, builder: builder)
        nextIndex = index.next
        nextOffset = cut.offset
        let wasDamaged = awaitsRewrite
        regions.removeAll { $0.first > index }
        producers = keptProducers
        transactions.truncate(after: index)
        noteDamages()
        noteTruncation()
        // By this checkpoint a start tells the store from a copy with the removed entries.
        checkpointIsDue = true
        do throws(LogError) {
            if termHistory.truncate(after: index) { termHistory = try recoverTermHistory() }
            resumeStates()
            try producerRecovery(from: segments, before: nextIndex).checkSnapshots()
            if wasDamaged { settleTransactions() }
        } catch {
            if case .file(let error) = error { state = .failed(error) }
            throw error
        }
        term = lastTerm
        checkInvariants()
    }

    /// Throws if a truncation would drop the evidence that damaged entries before it were durable.
    ///
    /// That is a checkpoint which it has to lower, or the frames which it removes. The next start would
    /// take the damage for a torn tail.
    private func requireEvidence(of region: DamagedRegion, upTo index: LogIndex) throws(LogError) {
        guard vouchedIndex <= index.next else { throw .damaged(damage(of: region)) }
        guard region.needsLaterFrame || region.isLate else { return }
        guard index > region.last, let kept = try entryReader().find(index),
            kept.frame.durableIndex >= region.last
        else { throw .damaged(damage(of: region)) }
    }

    /// The position at which a log is truncated.
    struct Cut {
        /// The segment that becomes the last one.
        var number: Int
        var segment: Segment
        /// The size of that segment after the cut.
        var position: UInt64
        /// The offset of the next record after the cut.
        var offset: Offset
    }

    /// Finds the start of the entry that follows an index.
    private func cutPoint(behind index: LogIndex) throws(LogError) -> Cut {
        let reader = entryReader()
        let number = reader.segmentNumber(of: index.next)
        let segment = reader.segment(number)
        if let region = regions.first(where: { $0.first == index.next }) {
            return Cut(
                number: number, segment: segment, position: region.start, offset: region.offset)
        }
        guard let found = try reader.find(index.next), found.frame.index == index.next else {
            throw .damaged(
                Damage(
                    offsets: 0..<0, path: segment.store.path, position: segment.size,
                    reason: "entry \(index.next) was not found"))
        }
        return Cut(
            number: number, segment: segment, position: found.position,
            offset: found.frame.baseOffset)
    }

    /// Syncs everything before the cut, so that a checkpoint may cover it.
    private func syncKept(_ cut: Cut) throws(FileError) {
        let gone = (cut.number + 1..<max(closed.count, cut.number + 1)).map { closed[$0].store }
        for store in unsyncedStores where !gone.contains(where: { $0 === store }) {
            try store.sync()
        }
        try cut.segment.store.sync()
        // A running sync may not have synced the directory yet.
        try fileSystem.syncDirectory(directory)
        checkpointNameIsDoubtful = false
    }

    /// Writes a checkpoint that covers exactly the kept entries.
    ///
    /// With a lower one, a start could take damage among them for a torn tail. A running sync may still
    /// write a higher one, but that has another slot and a lower sequence number.
    private func writeCheckpoint(
        at cut: Cut, after index: LogIndex, maxTimestamp: Timestamp
    ) throws(LogError) {
        let file = try openCheckpointFile()
        // Unless the file `lineage` has this content, a start scans the last segment for it.
        var kept = termHistory
        _ = kept.truncate(after: index)
        let restoresProducers = mirrorEntry.map { $0.index > index && $0.mark.forgetsProducers }
        checkpointSequence += 1
        let checkpoint = Checkpoint(
            sequence: checkpointSequence, group: group, isClean: false,
            hasProducers: hasProducers || lastCheckpoint?.hasProducers == true
                || restoresProducers == true,
            termHistoryChecksum: CRC32C.checksum(kept.encoded), term: kept.lastTerm,
            logStartOffset: localStart, segment: cut.segment.baseOffset, position: cut.position,
            nextIndex: index.next, nextOffset: cut.offset, maxTimestamp: maxTimestamp)
        do throws(FileError) {
            let slots = try file.bytes(at: 0, count: Checkpoint.fileSize)
            try file.write(
                checkpoint.encoded, at: Checkpoint.lowerSlotPosition(in: slots, group: group))
            try file.sync()
        } catch {
            state = .failed(error)
            throw .failed(error)
        }
        lastCheckpoint = checkpoint
        vouchedIndex = checkpoint.nextIndex
        durableLogStart = max(durableLogStart, checkpoint.logStartOffset)
        checkpointIsDue = true
    }

    /// Removes the segments after one, newest first, syncing the directory after each.
    ///
    /// A later segment without its predecessors would look as if those had been lost.
    private func removeSegments(behind number: Int) throws(FileError) {
        guard number < closed.count else { return }
        let bases = closed[(number + 1)...].map(\.baseOffset) + [active.baseOffset]
        for base in bases.reversed() {
            for name in [SegmentName.index(base), SegmentName.timeIndex(base)] {
                do throws(FileError) {
                    try fileSystem.remove(directory + "/" + name)
                } catch  where error.reason == .notFound {
                    // Index files are optional.
                }
            }
            try fileSystem.remove(directory + "/" + SegmentName.store(base))
            try fileSystem.syncDirectory(directory)
        }
    }

    /// Builds the index of the truncated segment.
    private func makeBuilder(of cut: Cut) throws(FileError) -> IndexBuilder {
        var builder: IndexBuilder
        if cut.number == closed.count, active.builder.canCut(to: cut.position) {
            builder = active.builder
        } else {
            builder = try IndexBuilder.load(
                header: cut.segment.header, of: cut.segment.store, end: cut.position,
                in: directory, on: fileSystem)
        }
        builder.cut(to: cut.position)
        try builder.catchUp(
            with: cut.segment.store, header: cut.segment.header, end: cut.position,
            interval: settings.indexInterval)
        return builder
    }

    /// Updates the state after a truncation, which has synced everything that is left.
    func noteTruncation() {
        truncationCount += 1
        tail.truncate(after: lastIndex)
        pendingStarts.removeAll { $0.index > lastIndex }
        (syncedIndex, flushedIndex) = (lastIndex, lastIndex)
        redo?.changeStore()
        redo?.releaseAll()
        syncedOffset = nextOffset
        statedDurableIndex = min(statedDurableIndex, syncedIndex)
        unsyncedStores = []
        directoryIsUnsynced = false
        markIsUnsynced = false
    }

    /// All segments, the active one last.
    var segments: [Segment] {
        closed + [active.view(in: directory, on: fileSystem, isClosed: false)]
    }

    func recoverTermHistory() throws(LogError) -> TermHistory {
        try TermHistoryRecovery(
            directory: directory, fileSystem: fileSystem, segments: segments
        ).run()
    }
}
