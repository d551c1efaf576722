// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Faults
internal import RaftCore
internal import Records
internal import Replication

/// A deletion of records that waits until its group has committed it, or its only replica synced it.
struct PendingDeletion {
    typealias Completion = @Sendable (Result<Offset, Fault>) -> Void

    /// The log start offset that was asked for.
    var start: Offset
    /// The term in which this replica leads.
    var term: Term
    var complete: Completion
}

extension PartitionReplica {
    /// Answers a deletion once the log begins at `start`.
    func answer(_ complete: @escaping PendingDeletion.Completion, onceStartIs start: Offset) {
        deletions.append(
            PendingDeletion(start: start, term: replica.raft.term, complete: complete))
        answerDeletions()
    }

    /// Answers the deletions that are committed, and those whose outcome this replica cannot learn.
    func answerDeletions() {
        guard !deletions.isEmpty else { return }
        let waiting = deletions
        deletions = []
        for deletion in waiting {
            let leads = replica.raft.role == .leader && replica.raft.term == deletion.term
            if replica.hasDeleted(before: deletion.start) {
                deletion.complete(.success(log.logStartOffset))
            } else if leads || !replica.statesStarts, log.failure == nil {
                deletions.append(deletion)
            } else {
                deletion.complete(.failure(uncertainty))
            }
        }
    }

    func failDeletions(_ fault: Fault) {
        let waiting = deletions
        deletions = []
        for deletion in waiting { deletion.complete(.failure(fault)) }
    }
}
