// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
public import Disk
internal import RaftCore

// Syncs of logs and of the journal.
extension ReplicaNode {
    /// Whether a sync round is under way.
    public var isSyncing: Bool { scheduler.isBusy }

    /// Whether no sync is under way or wanted.
    public var isSynced: Bool { !scheduler.isBusy && !scheduler.hasWork && wal?.isIdle != false }

    /// The ticks by which this node's slow disk lengthens its timeouts; 0 for a fast disk.
    var graceTicks: Int { max(syncLatency.graceTicks, journalLatency.graceTicks) }

    /// Wants a sync of everything that is written, whatever the logs' policies are.
    public func syncAll() {
        for replica in sortedReplicas where replica.needsSync || replica.log.needsFlush {
            schedule(replica)
        }
    }

    // MARK: Scheduling

    /// Schedules a sync for a replica that may have written, as its policy asks for.
    func noteWritten(_ replica: Replica) {
        switch replica.syncing {
        case .always:
            guard replica.log.needsSync, wal?.log.offer(replica.log, at: now.milliseconds) != true
            else { return }
            schedule(replica)
        case .never: if replica.log.needsBackgroundSync { schedule(replica) }
        case .interval:
            guard replica.log.needsSync, !replica.isTimed, !replica.isSyncing else { return }
            replica.isTimed = true
            timed.append(replica)
        }
    }

    func schedule(_ replica: Replica) { scheduler.markDirty(.log(replica.group)) }

    /// The time at which a replica's interval ends.
    private func deadline(of replica: Replica) -> Int64 {
        guard case .interval(let milliseconds) = replica.syncing else { return now.milliseconds }
        return replica.lastSync + milliseconds
    }

    /// The time of the next sync at an interval.
    var nextTimedSync: Int64? { timed.map { deadline(of: $0) }.min() }

    /// Schedules the syncs whose interval has ended.
    func tickTimed() {
        guard !timed.isEmpty else { return }
        for replica in timed where deadline(of: replica) <= now.milliseconds {
            replica.isTimed = false
            schedule(replica)
        }
        timed.removeAll { !$0.isTimed }
    }

    // MARK: Rounds

    /// Begins a round over everything dirty in each lane that has no round under way.
    func beginRounds() {
        while let (round, lane) = scheduler.beginRound() {
            var parts: [SyncRound.Part] = []
            for target in round.targets {
                if let part = part(for: target) {
                    parts.append(part)
                } else {
                    scheduler.end(target)
                }
            }
            guard !parts.isEmpty else { continue }
            // The whole file system would include the stores that the write-ahead log flushes slowly.
            let isWide =
                round.isWide && wal.map { $0.log.isClosing || !$0.log.writer.hasRecords } != false
            if settings.hasConcurrentRounds, lane == .partitions, !isWide, graceTicks > 0 {
                beginDetached(parts)
            } else {
                outputs.append(.sync(SyncRound(parts: parts, isWide: isWide, lane: lane)))
            }
        }
    }

    /// Gives each log a round of its own, which holds up no other round.
    private func beginDetached(_ parts: [SyncRound.Part]) {
        for case .log(let group, let ticket) in parts {
            scheduler.detach(.log(group))
            outputs.append(
                .sync(SyncRound(parts: [.log(group, ticket)], isWide: false, lane: nil)))
        }
    }

    /// Begins the sync of a target; `nil` if it is clean.
    private func part(for target: SyncScheduler.Target) -> SyncRound.Part? {
        switch target {
        case .journal: return beginJournalSync().map { .journal($0) }
        case .log(let group):
            return replicas[group].flatMap(beginSync).map { .log(group, $0) }
        }
    }

    /// Begins the sync of a log; `nil` if it is clean, being synced, or cannot begin.
    func beginSync(of replica: Replica) -> SyncTicket? {
        do throws(LogError) {
            guard let ticket = try replica.beginSync() else { return nil }
            replica.isSyncing = true
            return ticket
        } catch {
            if case .diskFull = error {
                outputs.append(.event(replica, .diskFull(error)))
                if !stalled.contains(where: { $0 === replica }) { stalled.append(replica) }
            } else {
                call(replica) { $0.tellFailure(into: &$1) }
            }
            return nil
        }
    }

    /// Completes a round.
    ///
    /// - Parameter results: The result of each part, in order.
    public func endSync(_ round: SyncRound, _ results: [Result<Void, FileError>]) {
        precondition(results.count == round.parts.count, "a result for each part")
        if round.lane == .partitions { syncLatency.syncEnded() }
        if round.lane == .journal { journalLatency.syncEnded() }
        for (part, result) in zip(round.parts, results) {
            switch part {
            case .journal(let ticket):
                scheduler.end(.journal)
                endJournalSync(ticket, result)
            case .log(let group, let ticket):
                scheduler.end(.log(group))
                endSync(ticket, of: group, result)
            }
        }
    }

    func endSync(_ ticket: SyncTicket, of group: RaftGroupID, _ result: Result<Void, FileError>) {
        // The replica may have been removed, or another one have taken its place.
        guard let replica = replicas[group], replica.isSyncing else { return }
        replica.isSyncing = false
        replica.lastSync = now.milliseconds
        call(replica) { $0.endSync(ticket, result, into: &$1) }
        noteProgress(of: replica)
        noteChanged(replica)
        if let removal = replica.log.takeRemoval() { outputs.append(.remove(replica, removal)) }
        noteWritten(replica)
        // The last round may have skipped a log that was being flushed.
        if wal?.log.isClosing == true, replica.log.needsFlush { schedule(replica) }
    }

    // MARK: The journal

    /// Has the journal's file written again from memory, after it was damaged or removed.
    package func rewriteJournal() {
        commons.journal.with { $0.wantsRewrite = true }
        syncJournal()
    }

    /// Wants a sync of the journal, with the records of other shards too.
    package func syncJournal() {
        awaitsJournal = true
        scheduler.markDirty(.journal)
    }

    /// The latest record of a group in the journal.
    package func journalRecord(of group: RaftGroupID) -> HardStateRecord? {
        commons.journal.with { $0.record(of: group) }
    }

    /// Identifies the records that the journal has now, for ``isJournalSynced(through:)``.
    package var journalVersion: UInt64 { commons.journal.with { $0.version } }

    /// Whether the records that the journal had at a version are durable, whatever later ones are.
    package func isJournalSynced(through version: UInt64) -> Bool {
        commons.journal.with { $0.syncedVersion >= version }
    }

    /// Asks for a record in the journal at the end of the turn.
    func ask(_ record: HardStateRecord, of replica: Replica? = nil, version: UInt64 = 0) {
        // A later record replaces an earlier one of the same group, which bounds the queue.
        var request = (record: record, replica: replica, version: version)
        if journalIsFull {
            for earlier in asked where earlier.record.group == record.group {
                // It has the earlier one's state too, for which the replica still waits.
                if replica == nil, earlier.replica != nil {
                    (request.replica, request.version) = (earlier.replica, earlier.version)
                }
            }
            asked.removeAll { $0.record.group == record.group }
        }
        asked.append(request)
    }

    /// Writes the records asked for to the journal; if the disk is full, the next tick retries.
    ///
    /// Until then the replicas concerned send nothing that depends on them.
    func writeAsked() {
        guard !asked.isEmpty, !journalIsFull else { return }
        do throws(FileError) {
            try commons.journal.with { journal throws(FileError) in
                try journal.append(asked.map(\.record))
            }
        } catch {
            if let failure = commons.journal.with({ $0.failure }) { return failAll(failure) }
            journalIsFull = true
            for case (_, let replica?, _) in asked {
                outputs.append(.event(replica, .diskFull(.diskFull(error))))
            }
            return
        }
        for case (_, let replica?, let version) in asked { unsaved.append((replica, version)) }
        asked.removeAll(keepingCapacity: true)
        scheduler.markDirty(.journal)
    }

    private func beginJournalSync() -> HardStateTicket? {
        let isAwaited = awaitsJournal || !unsaved.isEmpty
        awaitsJournal = false
        guard let ticket = commons.journal.beginSync(isAwaited: isAwaited) else {
            return nil
        }
        beingSaved = unsaved
        unsaved = []
        return ticket
    }

    /// Informs the replicas that waited for the journal.
    private func endJournalSync(_ ticket: HardStateTicket, _ result: Result<Void, FileError>) {
        commons.journal.endSync(ticket, result)
        let (failure, needsSync) = commons.journal.with { ($0.failure, $0.needsSync) }
        if let failure { return failAll(failure) }
        let saved = beingSaved
        beingSaved = []
        for (replica, version) in saved {
            call(replica) { $0.hardStateSaved(version: version, into: &$1) }
        }
        if needsSync { scheduler.markDirty(.journal) }
    }

    /// Fails all replicas: without a journal none may vote or acknowledge.
    func failAll(_ error: FileError) {
        asked = []
        guard journalFailure == nil else { return }
        journalFailure = error
        outputs.append(.journalFailed(error))
        for replica in sortedReplicas {
            call(replica) { $0.hardStateFailed(into: &$1) }
            noteChanged(replica)
        }
    }
}
