// SPDX-License-Identifier: Apache-2.0

internal import Disk
package import Records

// The owner's part of compaction: it plans passes, and puts their stores in place.
//
// Invariants:
// - cleaned stores come before all others, and their entries are committed and durable;
// - a tombstone is purged only below a horizon, and below the clean offset of an earlier pass;
// - the last committed record is never removed.
extension Log {
    /// The reason for a pass; a greater one is more urgent.
    package enum CleaningNeed: Sendable, Comparable {
        /// The ages of the horizons have to be saved.
        case saving
        /// Tombstones may be removed.
        case purging
        /// Another replica has cleaned further, and waits for this one before it purges.
        case following
        /// Enough is dirty, in millionths of the cleanable bytes.
        case dirty(share: Int)
        /// A dirty segment has exceeded ``CompactionSettings/lagMax`` by these milliseconds.
        case overdue(by: UInt64)
    }

    /// The state of a pass after a step.
    package enum CleaningProgress: Sendable, Equatable {
        case continuing
        /// Advance again later, once more entries are committed.
        case waiting
        /// Continuing; entries up to this one have changed.
        case swapped(through: LogIndex)
        case finished
        /// The segments have changed meanwhile; discard the pass.
        case obsolete
    }

    /// Milliseconds after which the ages of the horizons are saved.
    private static let unsavedAgeMax: Int64 = 3_600_000

    /// No two records below this offset have the same key, also after a crash.
    package var cleanOffset: Offset {
        // Evicted records may return, so a horizon must not pass them.
        max(cleaning.cleanOffset, hasEvictedRecords ? logStartOffset : startOffset)
    }

    /// The highest offset up to which every replica is known to have cleaned.
    ///
    /// The log has no superseded record below it, and lacks no tombstone from there on.
    package var horizon: Offset { cleaning.horizons.latest }

    /// The extent for the owner to record.
    package var purgeExtent: PurgeExtent {
        // The log start does not count: the segments before it may come back uncleaned after a crash.
        PurgeExtent(
            horizon: horizon,
            isCleaned: horizon > .zero && (cleaning.cleanOffset >= horizon || cleaning.isOutdated))
    }

    /// Whether a store may be an older copy with deleted values: the list of the right ones is lost.
    package var mayHaveOlderStores: Bool { cleaning.isOutdated }

    /// Takes the extent that the owner has recorded before the log was opened.
    package func resumeCleaning(from recorded: PurgeExtent) throws(LogError) {
        noteCleaning(horizon: recorded.horizon, highest: .zero)
        cleaning.isOutdated = recorded.exceeds(max(cleanOffset, localStart), end: nextOffset)
        let isUnlisted = cleaning.cleanOffset == .zero && closed.contains(where: \.isCompacted)
        guard cleaning.isOutdated || isUnlisted else { return }
        // An older store may have aborted records that the snapshot of the producers has forgotten,
        // or that a rebuilt replica has never had.
        transactions = try ProducerRecovery(
            directory: directory, group: group, fileSystem: fileSystem, segments: segments,
            nextIndex: nextIndex, checkpoint: nil, termHistory: termHistory,
            limits: settings.producerLimits, now: producerTime,
            readOnlyEnd: isReadOnly ? nextOffset : nil,
            refusesDamage: settings.isMended && !isReadOnly && regions.isEmpty
        ).replayTransactions(settlingThrough: regions.isEmpty ? commitIndex : .zero).table
        settleTransactions()
    }

    /// Whether tombstones are kept because some replica has not cleaned past them.
    package var awaitsHorizon: Bool { cleaning.firstTombstone != nil && horizon < cleanOffset }

    /// The milliseconds for which tombstones have waited for the horizon to rise.
    package var horizonWait: Int64 { awaitsHorizon ? cleaning.horizonWait : 0 }

    /// The estimated size of the records in closed segments that no pass has reached.
    package var dirtySize: UInt64 { dirtySize(of: closed.count) }

    /// Notes how far all replicas have cleaned, and how far any has.
    package func noteCleaning(horizon: Offset, highest: Offset) {
        // If this replica became the only survivor, later offsets would get other records.
        let horizon = min(horizon, nextOffset)
        if horizon > self.horizon { cleaning.horizonWait = 0 }
        cleaning.horizons.note(horizon)
        cleaning.target = max(cleaning.target, highest)
    }

    /// Lets time pass for the horizons.
    ///
    /// - Parameter milliseconds: The time of a clock that never jumps.
    package func ageHorizons(at milliseconds: Int64) {
        let elapsed = max(0, milliseconds - (cleaning.lastAgeing ?? milliseconds))
        cleaning.lastAgeing = milliseconds
        cleaning.horizons.age(
            by: elapsed, retention: settings.compaction?.tombstoneRetention ?? .max)
        if cleaning.firstTombstone != nil { cleaning.unsavedAge += elapsed }
        cleaning.horizonWait = awaitsHorizon ? cleaning.horizonWait + elapsed : 0
    }

    func loadCleaningState() throws(LogError) {
        // Retention removes stores in any order, so those before the log start may be of any age.
        let headers = closed.indices.filter { header(after: $0).baseOffset > localStart }
            .map { closed[$0].header }
        let found = try onDisk { () throws(FileError) in
            try CleaningState.read(in: directory, describing: headers, on: fileSystem)
        }
        if let found { cleaning = found }
    }

    // MARK: Planning

    private var mayClean: Bool {
        // A segment that retention has dropped would come back uncleaned after a crash.
        settings.compaction != nil && settings.commitRule == .byCaller && state == .open
            && regions.isEmpty && removable.allSatisfy { $0.end <= durableLogStart }
            // A purged tombstone would revive the values in the archive.
            && !hasArchivedRecords
    }

    /// Closes the active segment if another replica has cleaned into it, and asks for the checkpoint
    /// without which closed segments are not cleaned; the owner then syncs the log.
    package func prepareCleaning(now: Timestamp) throws(LogError) {
        guard mayClean else { return }
        if cleaning.goal <= cleanOffset, cleaning.target <= highWatermark {
            cleaning.goal = cleaning.target
        }
        if cleaning.goal > active.baseOffset { try roll(now: now) }
        if lastCheckpoint?.segment ?? .zero < active.baseOffset { checkpointIsDue = true }
    }

    /// The reason for a pass, if one is due.
    package func cleaningNeed(now: Timestamp) -> CleaningNeed? { nextPass(now: now)?.need }

    /// Plans the pass that is due.
    ///
    /// - Parameter seed: Secret, and different for each pass.
    package func beginCleaning(now: Timestamp, limits: CleaningLimits, seed: UInt64)
        -> CleaningPass?
    {
        guard let (need, end) = nextPass(now: now) else { return nil }
        let count = need == .saving ? 0 : closed.prefix { $0.baseOffset < end }.count
        let inputs = (0..<count).map { number in
            let next = header(after: number)
            return FrameSource.Input(
                segment: closed[number], nextIndex: next.baseIndex, nextOffset: next.baseOffset)
        }
        expireProducers()
        let plan = CleaningPass.Plan(
            directory: directory, fileSystem: fileSystem, group: group, settings: settings,
            inputs: inputs, dirty: cleanOffset..<end, purgeOffset: purgeOffset,
            producers: producers, aborted: transactions.aborted,
            last: (lastIndex, term(at: lastIndex)), state: cleaning)
        return CleaningPass(plan, limits: limits, seed: seed)
    }

    private var purgeOffset: Offset {
        let retention = settings.compaction?.tombstoneRetention ?? .max
        // The last record stays: Faust waits for it, and consumers would show a lag behind it.
        let last = max(.zero, highWatermark.advanced(by: -1))
        return min(cleaning.horizons.latest(ofAge: retention), cleaning.cleanOffset, last)
    }

    private func nextPass(now: Timestamp) -> (need: CleaningNeed, end: Offset)? {
        guard mayClean, let compaction = settings.compaction else { return nil }
        let stable = closed.indices.prefix { number in
            let next = header(after: number)
            // Neither an unsynced value nor that of an open transaction may displace another one.
            return next.baseIndex <= durable.index.next
                && next.baseIndex <= transactions.entries.first?.index ?? .max
                && next.baseOffset <= lastCheckpoint?.segment ?? .zero
        }
        let aged = stable.prefix { number in
            compaction.lagMin == 0
                || now.milliseconds(since: newestTime(of: number, now)) >= compaction.lagMin
        }
        let stableEnd = stable.last.map { header(after: $0).baseOffset } ?? .zero
        // Going no further than the other replica keeps the two from overtaking each other for ever.
        let followed = [cleaning.target, cleaning.goal].first { $0 <= stableEnd } ?? .zero
        if let need = ownNeed(of: aged.count, compaction, now: now), let last = aged.last {
            return (need, max(header(after: last).baseOffset, followed))
        }
        if followed > cleanOffset { return (.following, followed) }
        guard let tombstone = cleaning.firstTombstone, cleaning.cleanOffset > startOffset,
            cleanOffset <= stableEnd
        else { return nil }
        if tombstone < purgeOffset { return (.purging, cleanOffset) }
        return cleaning.unsavedAge >= Self.unsavedAgeMax ? (.saving, cleanOffset) : nil
    }

    /// The reason to clean a number of leading segments, by the log's own settings.
    private func ownNeed(
        of count: Int, _ compaction: CompactionSettings, now: Timestamp
    ) -> CleaningNeed? {
        guard let first = (0..<count).first(where: { header(after: $0).baseOffset > cleanOffset })
        else { return nil }
        // A time far in the future comes from a wrong clock, and must not postpone the pass.
        let (age, lag) = (
            now.milliseconds(since: closed[first].header.created).magnitude, compaction.lagMax
        )
        if lag < .max, age >= lag { return .overdue(by: age - lag.magnitude) }
        let share =
            Double(dirtySize(of: count)) / Double(closed[..<count].reduce(0) { $0 + $1.size })
        return share >= compaction.dirtyRatioMin ? .dirty(share: Int(share * 1e6)) : nil
    }

    /// The dirty bytes in a number of leading segments; within one, in proportion to the offsets.
    private func dirtySize(of count: Int) -> UInt64 {
        (0..<count).reduce(0) { sum, number in
            let (start, end) = (closed[number].baseOffset, header(after: number).baseOffset)
            guard end > cleanOffset else { return sum }
            let share =
                Double(end.distance(from: max(start, cleanOffset)))
                / Double(end.distance(from: start))
            return sum + UInt64(Double(closed[number].size) * share)
        }
    }

    // MARK: Applying

    /// Takes the result of a pass's step.
    ///
    /// - Throws: ``LogError/failed(_:)`` if the log cannot go on, and other errors if only the pass cannot.
    package func advance(_ pass: CleaningPass) throws(LogError) -> CleaningProgress {
        guard mayClean, pass.plan.settings.compaction == settings.compaction else {
            return .obsolete
        }
        switch pass.phase {
        case .finished(let state):
            guard state.cleanOffset <= highWatermark else { return .obsolete }
            cleaning.cleanOffset = state.cleanOffset
            (cleaning.firstTombstone, cleaning.unsavedAge) = (state.firstTombstone, 0)
            (cleaning.stores, cleaning.isOutdated) = (state.stores, false)
            return .finished
        case .swapping(let writer):
            // A truncation would bring batches back into the producers' windows.
            let last = pass.plan.last
            guard last.index < firstIndex || term(at: last.index) == last.term else {
                return .obsolete
            }
            guard last.index <= commitIndex else { return .waiting }
            let inputs = pass.run
            guard
                let first = closed.firstIndex(where: { $0.store === inputs.first?.segment.store }),
                closed[first...].starts(with: inputs, by: { $0.store === $1.segment.store }),
                let end = writer.header.cleaned
            else { return .obsolete }
            let segment = try install(writer, end, from: SegmentName.cleaning)
            closed.replaceSubrange(first..<(first + inputs.count), with: [segment])
            forgetClosedSize()
            pass.phase = .removing
            return .swapped(through: end.nextIndex.previous)
        default: return .continuing
        }
    }

    /// Gives a finished store the name of its base offset, and writes its index.
    func install(
        _ writer: CleanedStoreWriter, _ end: StoreHeader.End, from name: String
    ) throws(LogError) -> Segment {
        let path = directory + "/" + SegmentName.store(writer.header.baseOffset)
        try onDisk { () throws(FileError) in
            try fileSystem.rename(directory + "/" + name, to: path)
        }
        let store: any File
        do throws(FileError) {
            store = try fileSystem.open(path, .readWrite)
        } catch {
            state = .failed(error)
            throw .failed(error)
        }
        var index = writer.index
        // Without its files the index stays in memory.
        let saved: Void? = try? index.save(in: directory, of: writer.header.salt, on: fileSystem)
        return Segment(
            directory: directory, fileSystem: fileSystem, store: store, header: writer.header,
            size: end.size, maxTimestamp: end.maxTimestamp,
            sparseIndex: saved == nil ? index.index.view : nil)
    }
}
