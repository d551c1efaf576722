// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import RaftCore
internal import Records
internal import Replication

/// Keeps a leader from removing or resetting a replica that may have the last copy of archived
/// records.
///
/// Each replica evicts independently, so one replica may have segments that all other replicas
/// lack. The leader lets a replica drop its segments only in the iteration of the event loop in
/// which a check has found all objects in the bucket. If objects are known to be lost, the leader
/// instead waits until their records are uploaded again or deleted, or until an operator puts the
/// objects back.
///
/// Availability takes priority in two cases. First, an unresponsive replica is replaced without a
/// check. Second, a Raft snapshot may reset a follower if the bucket does not respond, or if for 5
/// s the leader could not commit without that follower.
final class LastCopyGuard {
    /// A leader's wait for a check of its log's objects in the bucket.
    private struct Wait {
        /// When the wait began, or when a check last found that an object is lost.
        var since: Int64
        /// When the leader last asked for the check.
        var lastRequest: Int64
        /// The latest withheld Raft snapshot for each follower.
        var snapshots: [NodeMessage] = []
    }

    /// The most milliseconds for which a leader delays a Raft snapshot to wait for a check of the
    /// bucket.
    ///
    /// The wait starts again whenever a check of any log on this shard succeeds, because that shows
    /// that the bucket responds.
    private static let snapshotTimeout: Int64 = 15_000
    /// The most milliseconds for which a leader delays a Raft snapshot if it cannot commit entries
    /// without the follower that needs the snapshot.
    private static let majorityTimeout: Int64 = 5000

    /// Whether the server has a bucket.
    var isActive = false
    /// The objects in the bucket that are known to be missing or damaged.
    var losses = KnownArchiveLosses()
    /// The Raft groups whose objects a check has found in this iteration of the event loop.
    private(set) var confirmedGroups: [RaftGroupID] = []

    private let node: ReplicaNode
    private var waits: [RaftGroupID: Wait] = [:]
    /// For each leader that cannot commit entries until it sends a Raft snapshot, when it first
    /// delayed that snapshot.
    private var majorityWaits: [RaftGroupID: (term: Term, since: Int64)] = [:]
    /// The Raft groups whose objects wait to be checked in the bucket.
    private var due: [RaftGroupID] = []
    /// The Raft groups whose objects are being checked in the bucket.
    private var running: Set<RaftGroupID> = []
    /// The time at which a check of any log's objects last succeeded.
    private var lastSuccess: Int64?

    init(_ node: ReplicaNode) { self.node = node }

    func remove(_ group: RaftGroupID) {
        waits[group] = nil
        majorityWaits[group] = nil
    }

    /// Whether replicas may be removed from a Raft group now; if not, the leader retries later.
    func permitsRemoval(of members: [ReplicaID], by leader: Replica) -> Bool {
        let responding = leader.raft.followers.filter(\.isActive).map(\.id) + [leader.id]
        return members.filter(responding.contains).allSatisfy {
            permitsErasingSegments(at: $0, by: leader)
        }
    }

    /// Ends an iteration of the event loop: withholds each outgoing Raft snapshot that could erase a
    /// follower's last copy of some records, and adds the snapshots whose check has just succeeded.
    func endTurn(_ outputs: inout [ReplicaNode.Output]) {
        guard isActive else { return }
        for group in confirmedGroups {
            let snapshots = waits.removeValue(forKey: group)?.snapshots ?? []
            outputs += snapshots.filter(isOfCurrentLeader).map { .send($0) }
        }
        withholdSnapshots(in: &outputs)
        confirmedGroups = []
    }

    private func isOfCurrentLeader(_ bundle: NodeMessage) -> Bool {
        bundle.messages.allSatisfy { snapshot in
            guard let leader = node.replica(of: snapshot.group) else { return false }
            return leader.isReady && leader.raft.term == snapshot.message.term
        }
    }

    private func withholdSnapshots(in outputs: inout [ReplicaNode.Output]) {
        for index in outputs.indices.reversed() {
            guard case .send(let bundle) = outputs[index],
                bundle.messages.contains(where: { $0.isSnapshot })
            else { continue }
            var permitted: [PeerMessage] = []
            for message in bundle.messages {
                if message.isSnapshot, !permitsSnapshot(message) {
                    waits[message.group]?.snapshots.removeAll { $0.to == bundle.to }
                    waits[message.group]?.snapshots.append(bundle.containing([message]))
                } else {
                    permitted.append(message)
                }
            }
            outputs.replaceSubrange(
                index...index, with: permitted.isEmpty ? [] : [.send(bundle.containing(permitted))])
        }
    }

    /// Whether a Raft snapshot may be sent now, although it erases the follower's local segments.
    private func permitsSnapshot(_ snapshot: PeerMessage) -> Bool {
        guard let leader = node.replica(of: snapshot.group),
            !permitsErasingSegments(at: snapshot.message.to, by: leader)
        else { return true }
        let others = leader.raft.followers.filter {
            $0.isVoter && $0.isActive && $0.id != snapshot.message.to
                && $0.match >= leader.raft.startIndex
        }
        guard 2 * (others.count + 1) > leader.raft.configuration.voters.count else {
            return hasWaitedForMajority(leader)
        }
        majorityWaits[leader.group] = nil
        guard let since = waits[leader.group]?.since else { return false }
        return node.now.milliseconds - max(since, lastSuccess ?? since) >= Self.snapshotTimeout
    }

    /// Whether a leader that cannot commit entries until it sends a Raft snapshot has delayed that
    /// snapshot long enough.
    ///
    /// The leader waits because it may not need the snapshot after all: right after an election,
    /// the other followers may be healthy but have not responded yet.
    private func hasWaitedForMajority(_ leader: Replica) -> Bool {
        let now = node.now.milliseconds
        guard let wait = majorityWaits[leader.group], wait.term == leader.raft.term else {
            majorityWaits[leader.group] = (leader.raft.term, now)
            return false
        }
        return now - wait.since >= Self.majorityTimeout
    }

    /// Whether a replica may lose its local segments; queues a check of the bucket if one is
    /// needed.
    private func permitsErasingSegments(at member: ReplicaID, by leader: Replica) -> Bool {
        let group = leader.group
        guard isActive, leader.log.hasArchivedRecords, leader.log.retainedArchive != nil else {
            return true
        }
        if let loss = losses.byGroup[group] {
            waits[group] = nil
            // Refuse even if no replica has reported a copy of the lost records. A lagging replica
            // may have them in a transaction that is still open in its log. It does not report
            // these records, because it cannot upload them until it knows the transaction's
            // outcome.
            return loss.keeper == nil && loss.unreadable == nil
        }
        if confirmedGroups.contains(group) { return true }
        let now = node.now.milliseconds
        // A wait that the leader has abandoned must not count toward the timeout of a new snapshot.
        if let wait = waits[group], now - wait.lastRequest < Self.snapshotTimeout {
            waits[group]?.lastRequest = now
        } else {
            waits[group] = Wait(since: now, lastRequest: now)
        }
        if !running.contains(group), !due.contains(group) { due.append(group) }
        return false
    }

    /// Returns the checks of archived objects to run now.
    func nextChecks(in bucket: any Bucket, of cluster: StoreID) -> [ArchiveCheck] {
        var checks: [ArchiveCheck] = []
        while running.count < ArchiveCheck.runningMax, let group = due.popLast() {
            guard let state = node.replica(of: group)?.log.retainedArchive else { continue }
            running.insert(group)
            let inspection = losses.inspection(of: group, state, in: cluster, now: node.now.wall)
            checks.append(ArchiveCheck(group: group, subject: .replicaRemoval(inspection, bucket)))
        }
        return checks
    }

    /// Handles the result of a check of a log's objects in the bucket.
    func end(_ check: ArchiveCheck, _ error: BucketError?) {
        running.remove(check.group)
        if error == nil {
            lastSuccess = node.now.milliseconds
            if waits[check.group] != nil { confirmedGroups.append(check.group) }
        } else if error?.isLoss == true {
            // The bucket responds, so the timeout for an unresponsive bucket starts again.
            waits[check.group]?.since = node.now.milliseconds
        }
    }
}

extension NodeMessage {
    fileprivate func containing(_ messages: [PeerMessage]) -> NodeMessage {
        var bundle = self
        bundle.messages = messages
        return bundle
    }
}

extension PeerMessage {
    fileprivate var isSnapshot: Bool {
        if case .snapshot = message.body { true } else { false }
    }
}
