// SPDX-License-Identifier: Apache-2.0

internal import Disk
package import Records
package import Sharing

extension Log {
    /// Lets time pass for idempotent producers, which are forgotten when idle for too long.
    ///
    /// The wall clock does not count, since a jump would make the log forget producers that may still
    /// repeat a batch. Replicas may forget a producer at different times: only the leader's table
    /// decides, and every replica keeps a producer for the whole time.
    ///
    /// - Parameter milliseconds: The time of a clock that never jumps.
    public func ageProducers(at milliseconds: Int64) {
        ageProducers(at: milliseconds, recordedHorizon: horizon)
    }

    /// Lets time pass, and forgets cleaned transactions up to the horizon that the owner durably has.
    package func ageProducers(at milliseconds: Int64, recordedHorizon: Offset) {
        if let lastAgeing, milliseconds > lastAgeing {
            producerTime = Timestamp(rawValue: producerTime.rawValue &+ (milliseconds - lastAgeing))
        }
        lastAgeing = milliseconds
        guard !transactions.isEmpty else { return }
        // Records before a log start that is not durable may come back.
        // So may cleaned ones, with an older store; the owner's record reveals that.
        let cleaned = min(cleaning.cleanOffset, recordedHorizon)
        transactions.forget(before: max(cleaned, min(startOffset, durableLogStart)))
    }

    /// Counts the log's producers in the tally of its server, and forgets idle ones if that is crowded.
    package func limitProducers(by tally: Shared<ProducerTally>) {
        if producerShare == nil { producerShare = ProducerShare(of: tally) }
        if !producers.isEmpty, let idleMax = tally.with({ $0.isCrowded ? $0.idleMin : nil }) {
            producers.expire(now: producerTime, idleMax: idleMax) {
                transactions.openEntry(of: $0) != nil
            }
            producers.shrink()
        }
        producerShare?.count = producers.count
    }

    /// Whether the next append is sure to know where a batch's producer continues.
    ///
    /// It takes any number from an unknown producer, and a transaction may begin before an aborted one's end.
    package func knowsSequence(for header: BatchHeader) -> Bool {
        guard let window = producers.window(of: header.producerID), window.count > 0,
            producerTime.milliseconds(since: window.lastUse) <= producers.limits.expiry
        else { return false }
        return !header.attributes.isTransactional
            || isUnaborted(at: window.newest.baseOffset, of: header.producerID)
    }

    /// Whether the log knows a batch of a producer from the present term.
    package func hasBatchInTerm(of producer: Int64) -> Bool {
        guard let window = producers.window(of: producer), window.count > 0 else { return false }
        return window.newest.baseOffset >= termHistory.terms.last?.offset ?? .zero
    }

    /// Whether a start needs the state of producers or transactions.
    var hasProducers: Bool { !producers.isEmpty || !transactions.isEmpty }

    /// The producer snapshot for a checkpoint; `nil` if the log has no producers.
    ///
    /// It shares the table's memory (copy on write), so that another thread can encode it.
    func producerSnapshot(for checkpoint: Checkpoint) -> ProducerSnapshot? {
        guard checkpoint.hasProducers else { return nil }
        return ProducerSnapshot(
            group: group, segment: checkpoint.segment, position: checkpoint.position,
            nextIndex: checkpoint.nextIndex, nextOffset: checkpoint.nextOffset,
            lastTerm: settings.commitRule == .byCaller ? lastTerm : nil, table: producers,
            transactions: transactions)
    }

    /// Replaces the producer snapshot atomically.
    ///
    /// A full disk is not an error: the old snapshot stays correct, only further behind, and
    /// retention needs the checkpoints to free space. `docs/internals/formats.md` describes the
    /// cost.
    static func write(
        _ snapshot: ProducerSnapshot, as name: String = ProducerSnapshot.name, in directory: String,
        on fileSystem: any FileSystem
    ) throws(FileError) {
        let path = directory + "/" + name + ProducerSnapshot.newSuffix
        do throws(FileError) {
            if try fileSystem.status(of: path) != nil { try fileSystem.remove(path) }
            let file = try fileSystem.open(path, .create)
            try file.write(snapshot.encoded, at: 0)
            try file.sync()
            try fileSystem.rename(path, to: directory + "/" + name)
            try fileSystem.syncDirectory(directory)
        } catch {
            if error.reason != .noSpace { throw error }
        }
    }

    /// Derives the producers and the transactions from the files again, after a repair.
    func recoverProducers() throws(LogError) {
        var recovery = producerRecovery(from: segments, before: nextIndex)
        recovery.refusesDamage = true
        (producers, transactions) = try recovery.run(settlingThrough: commitIndex)
        settleTransactions()
        producerTime = producers.latestUse ?? producerTime
    }

    /// Returns the producers as of a cut, and saves them if a replay could miss deleted batches.
    ///
    /// That snapshot fits the log both before and after the truncation.
    func saveProducers(at cut: Cut, after index: LogIndex) throws(LogError) -> ProducerTable {
        do throws(LogError) {
            let table = try producers(at: cut, after: index)
            guard localStart > .zero, !table.isEmpty, !awaitsRewrite else { return table }
            var snapshot = ProducerSnapshot(
                group: group, segment: cut.segment.baseOffset, position: cut.position,
                nextIndex: index.next, nextOffset: cut.offset,
                lastTerm: termHistory.term(at: index),
                table: table, transactions: transactions)
            snapshot.transactions.truncate(after: index)
            hasCutSnapshot = true
            try onDisk { () throws(FileError) in
                try Self.write(
                    snapshot, as: ProducerSnapshot.cutName, in: directory, on: fileSystem)
            }
            return table
        } catch {
            guard case .file(let cause) = error else { throw error }
            state = .failed(cause)
            throw .failed(cause)
        }
    }

    private func producers(at cut: Cut, after index: LogIndex) throws(LogError) -> ProducerTable {
        // A mirror's mark may have made the table forget all producers.
        let removesMark = mirrorEntry?.index ?? .zero > index
        guard removesMark || producers.hasBatch(from: cut.offset) else { return producers }
        var kept = Array(segments[...cut.number])
        kept[cut.number].size = cut.position
        // A crash brings a segment back until its removal is durable. None of these precedes a missing
        // one, since opening the log has synced the removal of those.
        let leaving = removable.filter { $0.end > durableLogStart }.map(\.segment)
        var recovery = producerRecovery(from: leaving + kept, before: index.next)
        recovery.readOnlyEnd = cut.offset
        let replayed = try recovery.run(settlingThrough: commitIndex).producers
        guard !removesMark else { return replayed }
        return producers.truncated(at: cut.offset, refilledFrom: replayed) { offset in
            // A batch that cannot be read counts as damaged.
            (try? Self.isDamaged(batchAt: offset, in: recovery.segments)) ?? true
        }
    }

    /// Whether a batch has a valid frame header and a damaged payload; false if it is deleted.
    private static func isDamaged(
        batchAt offset: Offset, in segments: [Segment]
    ) throws(LogError) -> Bool {
        guard let segment = segments.last(where: { $0.baseOffset <= offset }) else { return false }
        let location = try onDisk { () throws(FileError) in try segment.location(of: offset) }
        var walk = EnvelopeWalk(segment, from: location.position)
        while let frame = try walk.nextBatch(), frame.baseOffset <= offset {
            if frame.baseOffset == offset { return try walk.payload(of: frame) == nil }
        }
        return false
    }

    /// Removes the snapshot of a truncation, if the checkpoint of a later sync does not need it.
    func removeCutSnapshot(after ticket: SyncTicket) {
        do throws(FileError) {
            if ticket.checkpoint?.hasProducers == true {
                // The sync has written no snapshot if the disk is full, or the log is damaged.
                // After a failed read, the next checkpoint tries again.
                let saved = try? ProducerSnapshot.read(
                    in: directory, on: fileSystem, group: group, limits: settings.producerLimits)
                guard let saved, let wanted = ticket.producers,
                    (saved.nextIndex, saved.lastTerm) == (wanted.nextIndex, wanted.lastTerm)
                else { return }
            }
            hasCutSnapshot = false
            try fileSystem.remove(directory + "/" + ProducerSnapshot.cutName)
        } catch {
            if error.reason != .notFound { state = .failed(error) }
        }
    }

    /// The recovery of an open log's producers from its first segments.
    func producerRecovery(from segments: [Segment], before next: LogIndex) -> ProducerRecovery {
        ProducerRecovery(
            directory: directory, group: group, fileSystem: fileSystem,
            segments: segments, nextIndex: next, checkpoint: lastCheckpoint,
            termHistory: termHistory, limits: settings.producerLimits, now: producerTime)
    }
}
