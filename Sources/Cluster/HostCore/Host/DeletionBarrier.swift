// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import RaftCore
internal import Records
internal import Replication

/// Says whether a server may delete the Raft votes and the folders of replicas that are no longer
/// assigned to it.
package enum DeletionPermit: Sendable {
    /// Votes and folders may be deleted: the metadata events that remove the replicas are durable.
    case granted
    /// Folders may be deleted to free space, because the disk is full.
    ///
    /// The votes must stay, because the metadata events that remove the replicas may not be
    /// durable.
    case forced
    /// Nothing may be deleted: the metadata events that remove the replicas cannot be made durable
    /// now.
    case withheld
}

/// Delays the deletion of a replica until the metadata events that remove the replica are durable.
///
/// After a crash, a server applies only the events that its journal records as committed. These may
/// be fewer events than it had applied before the crash. The server could then reopen a deleted
/// replica under the same id, but without the replica's votes and records.
struct DeletionBarrier {
    /// The commit index of the metadata log when the wait began; `nil` while nothing waits.
    private var awaitedCommit: LogIndex?
    /// The version of the journal of votes that must be synced to make `awaitedCommit` durable.
    ///
    /// It is `nil` until `awaitedCommit` has been written to the journal.
    private var awaitedVersion: UInt64?

    /// Returns whether replicas may be deleted; `nil` until the metadata log's commit index is
    /// durable in the journal of votes.
    ///
    /// Before this method returns `nil`, it starts the missing write or sync of the journal. After
    /// any other result, the next call begins a new wait.
    mutating func permit(at node: ReplicaNode) -> DeletionPermit? {
        guard let decision = decide(at: node) else { return nil }
        awaitedCommit = nil
        awaitedVersion = nil
        return decision
    }

    private mutating func decide(at node: ReplicaNode) -> DeletionPermit? {
        guard node.journalFailure == nil, let metadata = node.replica(of: .metadata),
            metadata.log.failure == nil, !metadata.raft.isRebuilding
        else { return .withheld }
        let commit = awaitedCommit ?? metadata.raft.commit
        awaitedCommit = commit
        guard node.journalRecord(of: .metadata)?.commit ?? .zero >= commit else {
            return node.recordCommit(commit, of: metadata) ? nil : .forced
        }
        let version = awaitedVersion ?? node.journalVersion
        awaitedVersion = version
        if node.isJournalSynced(through: version) { return .granted }
        node.syncJournal()
        return nil
    }
}
