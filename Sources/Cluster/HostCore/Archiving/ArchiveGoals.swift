// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import CommitLog
internal import RaftCore
internal import Records
internal import Replication

/// Tracks the uploads that the controller waits for in a round, in which it creates a restore point.
///
/// ```
/// asked ──a majority confirms the leader──▶ target known ──the committed archive reaches it──▶ row
/// ```
///
/// So a log's row covers every record that was committed before the round first requested the row.
final class ArchiveGoals {
    private struct Goal {
        let round: UInt64
        let term: Term
        let read: ReadID
        /// The high watermark when the leadership was confirmed.
        var target: Offset?
        var isUploaded = false
    }

    private let node: ReplicaNode
    private var goals: [GroupID: Goal] = [:]
    private var confirmed: [GroupID] = []
    /// Starts at 2^63, so that the ids do not collide with those of the owner's reads, which count
    /// from 0.
    private var lastRead: UInt64 = 1 << 63

    init(_ node: ReplicaNode) { self.node = node }

    func has(_ group: GroupID) -> Bool { goals[group] != nil }

    func remove(_ group: GroupID) { goals[group] = nil }

    /// Removes and returns the groups whose leadership was just confirmed, which fixes their target.
    func takeConfirmed() -> [GroupID] {
        guard !confirmed.isEmpty else { return [] }
        defer { confirmed = [] }
        return confirmed
    }

    /// Returns the row of a log that is led here; `nil` until it is ready.
    ///
    /// The first call of a round starts the leadership confirmation and the upload.
    func row(of group: GroupID, for round: UInt64) -> PointRow? {
        guard let replica = node.replica(of: group), replica.isReady, replica.log.isArchiveSettled
        else { return nil }
        let log = replica.log
        let term = replica.raft.term
        var row = PointRow(log: LogID(group), state: log.archive, term: term)
        guard replica.isUploaded || row.state != nil else { return row }
        guard let goal = goals[group], goal.round == round, goal.term == term else {
            lastRead += 1
            goals[group] = Goal(round: round, term: term, read: ReadID(lastRead))
            node.perform(.read(ReadID(lastRead)), of: group)
            return nil
        }
        guard goal.target != nil, self.round(awaiting: replica) == nil else { return nil }
        if let state = row.state {
            row.start = min(log.logStartOffset, row.end)
            row.lastTerm = log.termHistory.term(at: state.tailEnd.index.previous) ?? .zero
        }
        if replica.isUploaded { row.time = node.now.wall }
        goals[group]?.isUploaded = true
        return row
    }

    /// The restore point round that waits for a replica to upload all its committed entries, if any.
    func round(awaiting replica: Replica) -> UInt64? {
        guard let goal = goals[replica.group], let target = goal.target, !goal.isUploaded,
            goal.term == replica.raft.term, replica.isUploaded,
            !replica.log.hasArchived(upTo: target)
        else { return nil }
        return goal.round
    }

    /// Records that an upload of all committed entries has finished, and its state was appended.
    func noteUpload(of group: GroupID, for round: UInt64) {
        if goals[group]?.round == round { goals[group]?.isUploaded = true }
    }

    func handle(_ event: ReplicaEvent, of replica: Replica) {
        switch event {
        case .readReady(let read, _) where goals[replica.group]?.read == read:
            goals[replica.group]?.target = replica.log.highWatermark
            confirmed.append(replica.group)
        case .readFailed(let read) where goals[replica.group]?.read == read: remove(replica.group)
        default: break
        }
    }
}

extension Replica {
    /// Whether restore points include the log's records; they always include the logs of consumer
    /// groups.
    var isUploaded: Bool {
        log.settings.archive.mode == .uploading || group.topic == GroupsTopic.id
            || group == .consumerGroups
    }
}
