// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Disk
internal import RaftCore

// A log that contradicts another replica's, as after a majority was restored from backups.
//
// Such a majority repeats terms. Once its log has grown, the two logs can agree in index and term
// although their records differ, so a conflict that was found once must outlast a restart.
extension Replica {
    /// Stops a replica whose core has halted.
    func stop(after halt: Observation.HaltReason, into outputs: inout [ReplicaOutput]) {
        func conflict(_ detail: String) -> LogError {
            noteConflict("conflicts with another replica: \(detail)", into: &outputs)
        }
        let error: LogError =
            switch halt {
            case .twoLeaders: conflict("both have led the same term")
            case .committedConflict: conflict("the leader lacks an entry that is committed here")
            case .fallingTerm: conflict("the leader's next entry has an earlier term")
            case .membersWereUnreadable:
                .failed(FileError(.read, log.directory, code: 0, reason: .inputOutput))
            }
        failureIsTold = true
        fail(error, into: &outputs)
    }

    /// Stops a replica whose log had a conflict before it was opened.
    func stopForMarkedConflict(into outputs: inout [ReplicaOutput]) {
        let reason = "conflicts with another replica, as its file `conflict` records"
        note(noteConflict(reason, into: &outputs), into: &outputs)
    }

    /// Marks the log, and returns the error with which the replica has to fail.
    func noteConflict(_ reason: String, into outputs: inout [ReplicaOutput]) -> LogError {
        hasConflict = true
        do throws(LogError) {
            // The loss of synced entries explains a conflict, and such a replica is rebuilt.
            if !raft.lacksPinnedEntries { try log.markConflict() }
        } catch {
            outputs.append(.event(.housekeepingFailed(error)))
        }
        return .unusable(path: log.directory, reason: reason)
    }
}
