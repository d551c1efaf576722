// SPDX-License-Identifier: Apache-2.0

public import CommitLog
public import Disk
internal import RaftCore
public import Records

// Changes of a replica's log at an operator's request.
extension ReplicaNode {
    /// Deletes the records before an offset on all replicas; only the leader can.
    ///
    /// They are deleted once ``Replica/hasDeleted(before:)`` is true for the returned offset, which the
    /// next ``Output/changed(_:)`` of the replica may show. If the replica stops leading before, or leads
    /// in another term, the outcome is unknown.
    ///
    /// - Parameter offset: The new log start offset; `nil` for the high watermark.
    public func deleteRecords(
        of replica: Replica, before offset: Offset?
    ) throws(Replica.DeletionRefusal) -> Offset {
        let result = call(replica) { replica, wanted in
            Result { () throws(Replica.DeletionRefusal) in
                try replica.deleteRecords(before: offset, into: &wanted)
            }
        }
        noteChanged(replica)
        schedule(replica)
        return try result.get()
    }

    /// Applies new settings to a log.
    public func configure(
        _ replica: Replica, _ settings: LogSettings, _ syncing: SyncPolicy
    ) throws(LogError) {
        try replica.log.configure(settings)
        call(replica) { $0.setSyncing(syncing, into: &$1) }
        noteChanged(replica)
        noteWritten(replica)
    }

    /// Changes when a replica's log is synced.
    ///
    /// Entries that were not synced before are not so yet when this returns: see
    /// ``Replica/isSynced``.
    public func setSyncing(_ syncing: SyncPolicy, of replica: Replica) {
        call(replica) { $0.setSyncing(syncing, into: &$1) }
        noteWritten(replica)
    }

    /// Ends a replica whose files were lost.
    public func fail(_ replica: Replica, _ error: FileError) {
        guard !replica.failureIsTold else { return }
        call(replica) { $0.note(.failed($0.log.failure ?? error), into: &$1) }
        noteChanged(replica)
    }

    /// Takes the result of a segment's check, and has damaged entries fetched from other replicas.
    package func apply(_ result: SegmentCheck.Result, to replica: Replica) -> Log.Finding {
        defer { noteChanged(replica) }
        do throws(LogError) {
            let finding = try replica.log.apply(result)
            guard case .damaged(let ranges) = finding else { return finding }
            for range in ranges {
                perform(.damaged(first: range.first, last: range.last), of: replica.group)
            }
            return finding
        } catch {
            call(replica) { $0.note(error, into: &$1) }
            return .inconclusive
        }
    }

    /// Passes the entries of a read to the replica that asked for them.
    public func endRead(_ read: EntryRead, _ entries: [LogEntry]) {
        if read.request.isCopy { copies.end(read, bytes: entries.reduce(0) { $0 + $1.size }) }
        guard let replica = replicas[read.group], replica.id == read.id else { return }
        call(replica) { $0.finish(read.request, with: entries, into: &$1) }
    }
}
