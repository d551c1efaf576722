// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import CommitLog
internal import RaftCore
internal import Records
internal import Replication

/// Tracks the uploads that the controller waits for while it creates a restore point.
///
/// 1. The controller asks a log's leader for the row that describes the log in the restore point.
/// 2. A majority confirms the leadership, and the high watermark becomes the upload's target.
/// 3. Once the committed archive reaches the target, the leader returns the row.
///
/// The log's row in the restore point therefore covers every record that was committed before the
/// controller's first request.
final class RestorePointUploads {
    /// The upload of one log that a restore point waits for.
    private struct RequestedUpload {
        /// The id of the controller's attempt to create a restore point.
        let round: UInt64
        /// The term in which this replica led when the controller first requested the upload.
        let term: Term
        /// The id of the Raft read that confirms the leadership.
        let read: ReadID
        /// The time since which the log has waited for an upload, also in earlier attempts.
        var waitingSince: Timestamp
        /// The offset up to which to upload: the high watermark when the leadership was confirmed.
        var target: Offset?
        /// Whether the restore point needs no further upload of this log.
        var isUploaded = false
    }

    private let node: ReplicaNode
    private var requests: [RaftGroupID: RequestedUpload] = [:]
    /// The Raft groups whose leadership was confirmed since the last ``takeConfirmedGroups()``.
    private var confirmed: [RaftGroupID] = []
    /// The id of the last Raft read that this type has started.
    ///
    /// The ids start at 2^63, so that they do not collide with the ids of the shard's other reads,
    /// which count from 0.
    private var lastRead: UInt64 = 1 << 63

    init(_ node: ReplicaNode) { self.node = node }

    /// Whether the controller has requested an upload of the Raft group's log for a restore point.
    func isRequested(for group: RaftGroupID) -> Bool { requests[group] != nil }

    func remove(_ group: RaftGroupID) { requests[group] = nil }

    /// Removes and returns the Raft groups whose leadership a majority has just confirmed.
    ///
    /// The target offsets of their uploads are now known.
    func takeConfirmedGroups() -> [RaftGroupID] {
        guard !confirmed.isEmpty else { return [] }
        defer { confirmed = [] }
        return confirmed
    }

    /// Returns the row that describes a log in a restore point; `nil` until this shard leads the
    /// log and has uploaded it.
    ///
    /// `round` identifies one attempt to create a restore point. The first call for each attempt
    /// starts the leadership confirmation and the upload.
    func row(of group: RaftGroupID, for round: UInt64) -> RestorePointRow? {
        guard let replica = node.replica(of: group), replica.isReady, replica.log.isArchiveSettled
        else { return nil }
        let log = replica.log
        let term = replica.raft.term
        var row = RestorePointRow(log: LogID(group), state: log.archive, term: term)
        guard replica.uploadsForRestorePoints || row.state != nil else { return row }
        guard let request = requests[group], request.round == round, request.term == term else {
            lastRead += 1
            let since = requests[group].flatMap { $0.isUploaded ? nil : $0.waitingSince }
            requests[group] = RequestedUpload(
                round: round, term: term, read: ReadID(lastRead),
                waitingSince: since ?? node.now.wall)
            node.perform(.read(ReadID(lastRead)), of: group)
            return nil
        }
        guard request.target != nil, self.round(awaiting: replica) == nil else { return nil }
        if let state = row.state {
            row.start = min(log.logStartOffset, row.end)
            row.lastTerm = log.termHistory.term(at: state.tailEnd.index.previous) ?? .zero
        }
        if replica.uploadsForRestorePoints { row.coverage = .complete(upTo: node.now.wall) }
        requests[group]?.isUploaded = true
        return row
    }

    /// The id of the controller's attempt to create a restore point, if that attempt still waits
    /// for this replica's upload.
    func round(awaiting replica: Replica) -> UInt64? {
        guard let request = requests[replica.group], let target = request.target,
            !request.isUploaded,
            request.term == replica.raft.term, replica.uploadsForRestorePoints,
            !replica.log.hasArchived(upTo: target)
        else { return nil }
        return request.round
    }

    /// How urgent the upload for a restore point is; `nil` if no attempt waits for one.
    ///
    /// If an attempt ends before all logs are uploaded, the next one thus begins with the rest.
    func uploadNeed(of replica: Replica) -> UploadNeed? {
        guard round(awaiting: replica) != nil else { return nil }
        return requests[replica.group].map { .waiting(since: $0.waitingSince) }
    }

    /// Records that all committed entries were uploaded, and that the new archive state was
    /// appended to the log.
    func recordUpload(of group: RaftGroupID, for round: UInt64) {
        requests[group]?.waitingSince = node.now.wall
        if requests[group]?.round == round { requests[group]?.isUploaded = true }
    }

    /// Sets an upload's target offset when the leadership is confirmed.
    ///
    /// If the confirmation fails, the upload request is forgotten.
    func handle(_ event: ReplicaEvent, of replica: Replica) {
        switch event {
        case .readReady(let read, _) where requests[replica.group]?.read == read:
            requests[replica.group]?.target = replica.log.highWatermark
            confirmed.append(replica.group)
        case .readFailed(let read) where requests[replica.group]?.read == read:
            remove(replica.group)
        default: break
        }
    }
}

extension Replica {
    /// Whether the log's new records are uploaded for each restore point.
    ///
    /// The logs of consumer groups are always uploaded.
    var uploadsForRestorePoints: Bool {
        log.settings.archive.mode == .uploading || group.topic == GroupsTopic.id
            || group == .consumerGroups
    }
}
