// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import Faults
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// The part of a majority recovery that restores partitions from the newest restore point.
///
/// A partition is restored from the bucket if the restore point is ahead of every remaining
/// replica. It is also restored if the newest replica refers to bucket objects that may already
/// have been deleted.
struct BucketRecovery {
    /// Milliseconds to wait for the replicas to be built from the bucket.
    ///
    /// This wait is shorter than the timeout of the operator's request.
    private static let timeout: Int64 = 20_000

    let context: ControlContext
    let proposals: Proposals

    /// Reads the cluster's newest restore point from the bucket.
    ///
    /// - Parameter completion: Receives `nil` if this server has no bucket, or the bucket has no
    ///   restore point.
    func readNewestPoint(then completion: @escaping Completion<RestoreSource?>) {
        guard context.settings.bucket != nil, let token = context.state.remote.token else {
            return completion(.success(nil))
        }
        let cluster = context.clusterID
        context.withBucket { bucket throws(BucketError) -> RestoreSource? in
            let folder = ClusterFolder(of: cluster, in: bucket)
            try folder.checkIdentity(token: token)
            let names = try folder.points()
            guard let name = names.last else { return nil }
            var source = RestoreSource(try RestorePoint(name, of: cluster, in: bucket))
            guard let before = names.dropLast().last else { return source }
            do throws(BucketError) {
                let rows = RestoreSource(try RestorePoint(before, of: cluster, in: bucket)).rows
                source.earlierManifests = rows.compactMapValues { $0.state?.manifest.serial }
            } catch  where error.isLoss {
                // The previous restore point has just expired, or is damaged. Rely on the newest
                // restore point alone.
            }
            return source
        }
        .run { result in
            let hint = MajorityRecovery.unreadableBucketHint
            completion(result.mapError { Fault($0.code, $0.message, hint: hint) })
        }
    }

    /// Checks the bucket objects of the partitions that would be restored from a restore point.
    ///
    /// - Parameter completion: Receives `source` with the lost records added to its `losses`.
    func findLostRecords(
        _ source: RestoreSource?, for groups: [RaftGroupID],
        _ openReplicas: MajorityRecovery.ReplicasByGroup,
        then completion: @escaping Completion<RestoreSource?>
    ) {
        let rows = groups.compactMap {
            rowToRestore(of: $0, in: source, besides: openReplicas[$0] ?? [])
        }
        guard let source, !rows.isEmpty else { return completion(.success(source)) }
        let now = context.now.wall
        context.withBucket { bucket throws(BucketError) -> RestoreSource? in
            var checked = source
            for row in rows {
                let inventory = try source.inspection(of: row, now: now)?.run(bucket)
                checked.losses[row.log] = inventory.flatMap(source.loss)
            }
            return checked
        }
        .run(then: completion)
    }

    /// The names of the topics that the restore point has, but the cluster state lacks.
    ///
    /// These topics were created after the last metadata change that the remaining servers know.
    func unknownTopics(in source: RestoreSource?) -> [String] {
        let state = context.state
        // If the cluster state lists this restore point, the state is the newer of the two. A topic
        // that the state lacks was then deleted on purpose.
        guard let point = source?.point, state.remote.isForeign(point.name) else { return [] }
        return point.state.topics.filter { state.topic(id: $0.id) == nil }.map(\.name)
            .filter { !TopicName.isInternal($0) }
    }

    /// Returns the restore point's entry for a partition without a majority, if the partition
    /// should be restored from the bucket.
    ///
    /// Returns `nil` if a remaining replica is at least as complete as the restore point.
    func rowToRestore(
        of group: RaftGroupID, in source: RestoreSource?, besides replicas: [SurvivingReplica]
    )
        -> RestorePointRow?
    {
        guard let source, let row = source.rows[LogID(group)], let end = row.state?.tailEnd else {
            return nil
        }
        // Do not restore from the bucket if a replica may have the last copy of records that the
        // bucket has lost.
        if let lost = source.losses[row.log]?.offsets,
            replicas.contains(where: { $0.end.rawValue > lost.lowerBound })
        {
            return nil
        }
        let survivors = replicas.map(\.survivor)
        switch Survivors.outlook(of: survivors) {
        case .election, .damage: return nil
        case .restoration(let id)
        where replicas.contains { $0.survivor.id == id && source.mayHaveDeletedObjects(of: $0) }:
            // The replica may refer to deleted objects, so restore from the bucket. The exception
            // is a partition whose tiered storage was turned off, and of which the bucket has no
            // records. The replica may have downloaded all records, so recover from the replica.
            return !row.isTiered && row.start == row.end ? nil : row
        case .loss, .restoration:
            // A replica is not behind if its last entry has a later term than the restore point,
            // because such a replica either has all entries of the restore point or comes from a
            // later recovery.
            let areBehind = survivors.allSatisfy {
                $0.lastTerm < row.lastTerm
                    || $0.lastTerm <= row.term && $0.lastIndex < end.index.previous
            }
            return areBehind ? row : nil
        }
    }

    /// Restores from the bucket the partitions for which the restore point is ahead of the
    /// remaining replicas.
    ///
    /// - Parameter completion: Receives the Raft groups of the partitions that were not restored.
    func restore(
        _ groups: [RaftGroupID], from source: RestoreSource?,
        _ openReplicas: MajorityRecovery.ReplicasByGroup,
        then completion: @escaping Completion<[RaftGroupID]>
    ) {
        let pending = Set(context.state.remote.restoration?.seeds.map(\.log.group) ?? [])
        let groupsToRestore = groups.filter {
            rowToRestore(of: $0, in: source, besides: openReplicas[$0] ?? []) != nil
        }
        guard let source, !groupsToRestore.isEmpty else { return completion(.success(groups)) }
        Steps { next in
            commitRestoreStart(
                restoring: groupsToRestore, from: source, openReplicas, pending: pending,
                then: next)
        }
        .then { _, next in awaitRestoredLogs(count: groupsToRestore.count, then: next) }
        .map { _ in groups.filter { !groupsToRestore.contains($0) } }
        .run(then: completion)
    }

    /// Commits the event that starts a restore of partitions from the bucket.
    ///
    /// Commits nothing if a restore of exactly these partitions is in progress and can still
    /// finish: it has not halted, and its servers are still members.
    ///
    /// - Parameter pending: The partitions of the restore that is in progress, if any.
    private func commitRestoreStart(
        restoring groupsToRestore: [RaftGroupID], from source: RestoreSource,
        _ openReplicas: MajorityRecovery.ReplicasByGroup,
        pending: Set<RaftGroupID>, then completion: @escaping Completion<Void>
    ) {
        proposals.propose(then: completion) { state in
            let servers = state.remote.restoration?.seeds.map(\.server) ?? []
            if pending == Set(groupsToRestore), servers.allSatisfy({ state.server($0) != nil }),
                state.remote.restoration?.obstacle == nil
            {
                return []
            }
            let attempt = state.remote.attemptCount + 1
            let seeds = groupsToRestore.compactMap { group -> Restoration.Seed? in
                guard let placement = state.placement(of: group) else { return nil }
                let terms =
                    (openReplicas[group] ?? []).map(\.survivor.term) + [
                        context.view.leader(of: group)?.term ?? .zero
                    ]
                return source.seed(
                    of: LogID(group), on: placement.replicas[0].server,
                    after: placement.assignment,
                    known: terms.max() ?? .zero, attempt: attempt)
            }
            var restoration = Restoration(
                source: source.point.cluster, point: source.point.name, importsState: false,
                seeds: seeds)
            // Skip the lost records that the recovery has already reported. Other damage may be
            // found only while a replica is built. Such damage halts this restore attempt, and the
            // next attempt skips the damaged objects.
            restoration.skipsMissing =
                state.featureLevel >= ClusterState.lastCopyLevel
                && (state.remote.restoration?.obstacle != nil
                    || groupsToRestore.contains { source.losses[LogID($0)] != nil })
            return [ClusterEvent(.begin(attempt: attempt, restoration))]
        }
    }

    /// Calls `completion` once the restored replicas have been built from the bucket.
    ///
    /// Fails if the restore halts or takes too long.
    private func awaitRestoredLogs(count: Int, then completion: @escaping Completion<Void>) {
        context.wait(atMost: Self.timeout) {
            context.state.remote.restoration.map { $0.obstacle != nil } ?? true
        } then: { isDone in
            if let obstacle = context.state.remote.restoration?.obstacle {
                let hint = "Repeat the command to go on without the records of damaged objects."
                return completion(.failure(Fault(.dataLoss, obstacle, hint: hint)))
            }
            let fault = Fault(
                .deadlineExceeded, "\(count) partitions are still being read from the bucket")
            completion(isDone ? .success(()) : .failure(fault))
        }
    }
}
