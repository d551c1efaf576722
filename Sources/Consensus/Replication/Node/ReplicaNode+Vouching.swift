// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Disk
internal import RaftCore
package import Records

// Records in the journal how much of each log is durable. A log cannot detect that its own end was
// cut off, because the evidence would be lost with it.
extension ReplicaNode {
    /// Updates the durable extents of all advanced logs in the journal, if that is due.
    ///
    /// Makes one write for all logs, which the next round syncs. Entries that are not known to be
    /// committed are pinned: a leader can replace them only after ``releasePin(of:)``.
    func vouchIfDue() {
        guard let interval = settings.vouchMilliseconds, now.milliseconds >= nextVouch else {
            return
        }
        nextVouch = now.milliseconds + interval
        vouch()
    }

    /// Updates the durable extents of all advanced logs in the journal.
    ///
    /// If the disk is full, the next call retries.
    public func vouch() {
        // Records that wait for disk space are older and must be written first.
        guard !ahead.isEmpty, journalFailure == nil, asked.isEmpty else { return }
        var records: [(HardStateRecord, Replica)] = []
        for replica in ahead {
            let record = record(of: replica, pinning: replica.raft.pinDurable())
            guard
                record.durable != replica.vouched || record.purge != replica.vouchedPurge
                    || record.pinnedIndex != replica.vouchedPin
                    || record.durable.start < replica.askedStart
            else { continue }
            records.append((record, replica))
        }
        do throws(FileError) {
            try commons.journal.with { journal throws(FileError) in
                if !records.isEmpty { try journal.appendKeepingReserve(records.map(\.0)) }
            }
        } catch {
            if let failure = commons.journal.with({ $0.failure }) { failAll(failure) }
            return
        }
        for (record, replica) in records {
            if record.durable.start < max(replica.vouched.start, replica.askedStart) {
                replica.formerStart = (replica.journalStart, journalVersion)
            }
            replica.askedStart = .zero
            (replica.vouched, replica.vouchedPurge) = (record.durable, record.purge)
            replica.vouchedPin = record.pinnedIndex
        }
        for replica in ahead {
            if let former = replica.formerStart, isJournalSynced(through: former.replacedIn) {
                replica.formerStart = nil
            }
            replica.isAhead = replica.formerStart != nil
        }
        ahead.removeAll { !$0.isAhead }
        if !records.isEmpty { scheduler.markDirty(.journal) }
    }

    /// Takes the next step to a record in the journal by which an entry is committed after a restart.
    ///
    /// Call again after each sync, until the journal has the record.
    ///
    /// - Returns: `false` if the disk is too full for that.
    package func recordCommit(_ index: LogIndex, of replica: Replica) -> Bool {
        guard replica.raft.durableIndex >= index else {
            return replica.isSyncing || scheduler.hasWork
        }
        if !asked.contains(where: { $0.record.group == replica.group }) {
            ask(recordToAsk(of: replica))
        }
        return !journalIsFull
    }

    /// Whether the journal durably has a replica's horizon at an offset or above.
    func hasRecorded(horizon: Offset, of replica: Replica) -> Bool {
        guard horizon > .zero, settings.vouchMilliseconds != nil else { return true }
        return replica.vouchedPurge.horizon >= horizon
            && commons.journal.with { $0.syncedCount >= $0.count }
    }

    /// The offset up to which the journal durably says that a replica has cleaned.
    func recordedHorizon(of replica: Replica) -> Offset {
        let purge =
            settings.vouchMilliseconds == nil ? replica.log.purgeExtent : replica.vouchedPurge
        let isRecorded = purge.isCleaned && hasRecorded(horizon: purge.horizon, of: replica)
        return isRecorded ? purge.horizon : .zero
    }

    /// Notes that a log may be durable beyond the extent in the journal.
    func noteProgress(of replica: Replica) {
        guard !replica.isAhead else { return }
        replica.isAhead = true
        ahead.append(replica)
    }

    /// Takes the next step to remove a replica's pinned entries from the journal.
    func releasePin(of replica: Replica) {
        if replica.vouchedPin > .zero {
            replica.vouchedPin = .zero
            replica.unpinVersion = nil
            ask(recordToAsk(of: replica))
        } else if asked.isEmpty {
            // Wait for no later records: on a slow disk, other replicas add some during each sync.
            let wanted = replica.unpinVersion ?? journalVersion
            replica.unpinVersion = wanted
            guard isJournalSynced(through: wanted) else { return }
            replica.unpinVersion = nil
            replica.raft.unpin()
        }
    }

    /// Returns a replica's record for ``ask(_:of:version:)``, and notes that the journal may get its start.
    func recordToAsk(of replica: Replica) -> HardStateRecord {
        let record = record(of: replica)
        replica.askedStart = max(replica.askedStart, record.durable.start)
        return record
    }

    /// Returns the journal record of a replica's current state.
    ///
    /// - Parameter pin: The last pinned entry, if it has changed.
    private func record(of replica: Replica, pinning pin: LogIndex? = nil) -> HardStateRecord {
        var record = HardStateRecord(
            group: replica.group, incarnation: replica.id.incarnation,
            state: replica.raft.hardState,
            commit: max(replica.commitFloor, min(replica.raft.commit, replica.raft.durableIndex)),
            durable: replica.vouched.joined(with: replica.log.durable))
        if replica.log.archive != nil {
            // A download lowers the start, and so may a new copy from a leader that has evicted less.
            record.durable.start = min(record.durable.start, replica.log.localStart)
        }
        record.purge = replica.log.purgeExtent
        let last = max(pin ?? replica.vouchedPin, record.durable.index)
        record.pinnedCount = UInt32(clamping: last.distance(from: record.durable.index))
        // Nobody replaces the entries of a replica that is alone.
        if !replica.isAlone { record.lastTerm = replica.log.knownTerm(at: last) ?? .zero }
        return record
    }
}
