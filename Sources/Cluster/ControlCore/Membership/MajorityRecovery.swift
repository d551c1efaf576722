// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
package import ClusterCore
package import Completions
package import Faults
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// Recovers a cluster that has permanently lost a majority of its servers, or of a partition's
/// replicas.
///
/// 1. Every remaining server refuses all further messages from the lost servers.
/// 2. The metadata log is restored from its newest replica, and the controller removes the lost
///    servers.
/// 3. Each partition that cannot elect a leader gets a single voter: its newest replica, or a
///    replica that is built from the bucket.
///
/// A Raft group is not restored while a remaining server has files of that group that are not open.
/// Those files may have newer records than the open replicas.
///
/// Any remaining server can run the recovery. If it is interrupted, the same command resumes it.
package final class MajorityRecovery {
    /// The open replicas on the remaining servers, by Raft group.
    typealias ReplicasByGroup = [RaftGroupID: [SurvivingReplica]]

    /// The data that a recovery can use: the open replicas and unopened files of the remaining
    /// servers, and the newest restore point.
    private struct SurvivingData {
        /// The open replicas on the remaining servers, by Raft group.
        var openReplicas: ReplicasByGroup
        /// The unopened logs that may be newer than the open replicas.
        var unopenedLogs: [UnopenedLogSearch.FoundLog]
        /// The newest restore point, if there is one.
        var point: RestoreSource?

        /// The unopened logs that make a recovery fail before it has restored the metadata log.
        ///
        /// A partition's log is left out unless its server has confirmed that the files exist.
        /// Without that confirmation, the replica may be unopened only because the server's
        /// metadata is too old to include the partition.
        var blockingLogs: [UnopenedLogSearch.FoundLog] {
            unopenedLogs.filter { $0.isConfirmed || $0.log.group == .metadata }
        }
    }

    /// The hint of a recovery that has failed to read the newest restore point.
    package static let unreadableBucketHint =
        "Repeat the command, or restart this server without remote.bucket to do without it."

    /// Milliseconds to wait for restored Raft groups to elect a leader.
    ///
    /// This wait is shorter than the timeout of a ``RestoreQuorumCall``.
    private static let restorationTimeout: Int64 = 20_000
    /// Milliseconds to wait for a newly admitted server to connect.
    private static let connectionTimeout: Int64 = 10_000
    /// The maximum number of times that the replicas are listed again because the list keeps
    /// changing.
    private static let relistingsMax = 50
    /// Milliseconds between two listings of the replicas.
    private static let relistingDelay: Int64 = 100

    private let context: ControlContext
    private let proposals: Proposals
    private let metadata: MetadataLog
    /// Knows which servers were declared permanently lost.
    private let peers: PeerTracker
    private let unopened: UnopenedLogSearch
    /// Restores partitions from the bucket.
    private let bucket: BucketRecovery

    init(
        _ context: ControlContext, _ proposals: Proposals, _ metadata: MetadataLog,
        _ peers: PeerTracker
    ) {
        self.context = context
        self.proposals = proposals
        self.metadata = metadata
        self.peers = peers
        unopened = UnopenedLogSearch(context)
        bucket = BucketRecovery(context: context, proposals: proposals)
    }

    /// Previews the data that a recovery would lose, without changing anything.
    ///
    /// The preview treats the `named` servers and all other unreachable servers as lost.
    package func losses(
        without named: Set<UInt32>, then completion: @escaping Completion<ClusterLosses>
    ) throws(Fault) {
        try context.settings.layout.requireCluster()
        let lost = named.union(context.view.unreachableServers)
        findSurvivingData(without: lost, fencesLostServers: false) {
            completion($0.map { self.losses(without: lost, $0) })
        }
    }

    /// Declares servers permanently lost, and restores the cluster from the remaining servers.
    package func recover(
        without named: Set<UInt32>, then completion: @escaping Completion<ClusterLosses>
    ) throws(Fault) {
        try context.settings.layout.requireCluster()
        // Include the servers that an earlier recovery declared lost, because the cluster state may
        // still list them after a restart.
        let lost = named.union(peers.lostServers.intersection(context.view.otherServers))
        Steps { [self] next in
            findSurvivingData(without: lost, fencesLostServers: false, then: next)
        }
        .then { [self] preview, next throws(Fault) in
            try unopened.requireNone(preview.blockingLogs)
            context.log(
                .warning, "removing permanently lost servers", ["servers": "\(lost.sorted())"])
            fenceAndRestore(without: lost) { next($0.mapError(Self.addingResumeHint)) }
        }
        .run(then: completion)
    }

    private static func addingResumeHint(to fault: Fault) -> Fault {
        let hint = "Repeat the command with the server numbers; it resumes where it stopped."
        return Fault(fault.code, fault.message, hint: fault.hint ?? hint)
    }

    /// Runs the irreversible part of a recovery: makes all remaining servers refuse the lost
    /// servers, and restores the Raft groups.
    private func fenceAndRestore(
        without lost: Set<UInt32>, then completion: @escaping Completion<ClusterLosses>
    ) {
        Steps { [self] next in findSurvivingData(without: lost, fencesLostServers: true, then: next)
        }
        .then { [self] found, next throws(Fault) in
            try unopened.requireNone(found.blockingLogs)
            let losses = self.losses(without: lost, found)
            restoreMetadataAndPartitions(without: lost, found.openReplicas) { result in
                next(result.map { losses.corrected(by: self.losses(without: lost, $0)) })
            }
        }
        .run(then: completion)
    }

    /// Restores the metadata log and then the partitions.
    ///
    /// - Parameter completion: Receives the replicas, files and restore point that were found just
    ///   before the partitions were restored.
    private func restoreMetadataAndPartitions(
        without lost: Set<UInt32>, _ openReplicas: ReplicasByGroup,
        then completion: @escaping Completion<SurvivingData>
    ) {
        Steps { [self] next in restoreQuorums([.metadata], openReplicas, then: next) }
            .then { [proposals] _, next in
                proposals.propose(then: next) { _ in [.server(.giveUp(lost.sorted()))] }
            }
            .then { [self] _, next in awaitConnections(without: lost, then: next) }
            .then { [self] _, next in awaitMetadata(on: remainingServers(without: lost), then: next)
            }
            // Search again, because the first result is out of date in two ways. Each partition
            // that lost all its replicas now has a new, empty one. And this server may have learned
            // of members that joined while its metadata was stale.
            .then { [self] _, next in
                findSurvivingData(without: lost, fencesLostServers: true, then: next)
            }
            .then { [self] found, next in restorePartitions(found, without: lost, then: next) }
            .run(then: completion)
    }

    /// Calls `completion` once each listed server has applied all events that this server has
    /// applied.
    private func awaitMetadata(on servers: [UInt32], then completion: @escaping Completion<Void>) {
        let call = AwaitMetadataCall(end: metadata.nextOffset)
        forEach(servers, then: completion) { [context] server, done in
            context.call(server, call) { done($0.map { _ in }) }
        }
    }

    /// Restores each partition from the bucket or from its newest replica.
    ///
    /// - Parameter completion: Receives `found` unchanged.
    private func restorePartitions(
        _ found: SurvivingData, without lost: Set<UInt32>,
        then completion: @escaping Completion<SurvivingData>
    ) {
        let blocked = Set(found.unopenedLogs.map(\.log.group))
        let groups = restorablePartitions(without: lost, found.openReplicas).filter {
            !blocked.contains($0)
        }
        // A partition that has lost all its replicas gets a new, empty replica. Only this recovery
        // can make that replica a voter, so the recovery fails if the replica is not open.
        let missing = groups.count {
            found.openReplicas[$0] == nil && context.state.placement(of: $0)?.isSettled == false
        }
        Steps { [bucket] next in
            bucket.restore(groups, from: found.point, found.openReplicas, then: next)
        }
        .then { [self] others, next in restoreQuorums(others, found.openReplicas, then: next) }
        .map { [unopened] _ throws(Fault) in
            try unopened.requireNone(found.unopenedLogs)
            guard missing > 0 else { return found }
            throw Fault(
                .storageFailed, "\(missing) new replicas cannot be opened; check the server logs")
        }
        .run(then: completion)
    }

    /// The partitions that a recovery may restore.
    ///
    /// A partition is left out if it has lost no server and only waits for a replica to open.
    ///
    /// Restoring such a partition would drop the unopened replica from its Raft group, and no
    /// reassignment would add it back.
    private func restorablePartitions(without lost: Set<UInt32>, _ openReplicas: ReplicasByGroup)
        -> [RaftGroupID]
    {
        context.state.topics.flatMap { topic in
            topic.placements.enumerated().compactMap { number, placement -> RaftGroupID? in
                let group = RaftGroupID(topic: topic.id, partition: number)
                let isWhole =
                    placement.isSettled && !placement.replicas.contains { lost.contains($0.server) }
                let openCount = openReplicas[group]?.count ?? 0
                return isWhole && placement.replicas.count > openCount ? nil : group
            }
        }
    }

    // MARK: Remaining servers

    /// Asks the remaining servers for their open replicas and their unopened files.
    ///
    /// - Parameter fencesLostServers: Whether the servers also start to refuse the `lost` servers
    ///   permanently.
    private func findSurvivingData(
        without lost: Set<UInt32>, fencesLostServers: Bool,
        then completion: @escaping Completion<SurvivingData>
    ) {
        Steps<ReplicasByGroup> { [self] next throws(Fault) in
            guard fencesLostServers else {
                return try listReplicas(without: lost, fencesLostServers: false, then: next)
            }
            listReplicasUntilStable(
                without: lost, after: [:], relistings: Self.relistingsMax, then: next)
        }
        .then { [self] openReplicas, next in
            findFilesAndRestorePoint(openReplicas, without: lost, then: next)
        }
        .run(then: completion)
    }

    /// Searches for unopened log files and reads the newest restore point.
    ///
    /// - Parameter completion: Receives these results together with `openReplicas`.
    private func findFilesAndRestorePoint(
        _ openReplicas: ReplicasByGroup, without lost: Set<UInt32>,
        then completion: @escaping Completion<SurvivingData>
    ) {
        let groups = [RaftGroupID.metadata] + restorablePartitions(without: lost, openReplicas)
        var unopenedLogs: [UnopenedLogSearch.FoundLog] = []
        Steps { [self] next in
            unopened.search(
                groups, on: remainingServers(without: lost), besides: openReplicas, then: next)
        }
        .map { found in unopenedLogs = found }
        .then { [bucket] _, next in bucket.readNewestPoint(then: next) }
        .then { [bucket] point, next in
            bucket.findLostRecords(point, for: groups, openReplicas, then: next)
        }
        .map { point in
            SurvivingData(openReplicas: openReplicas, unopenedLogs: unopenedLogs, point: point)
        }
        .run(then: completion)
    }

    /// Lists the replicas repeatedly, until two consecutive lists agree on every Raft group that
    /// needs to be restored.
    ///
    /// The servers respond one after another, so a Raft group may change its members between two
    /// responses. Such a group can wrongly appear to have no majority. It still has a leader that
    /// acknowledges records, and restoring the group would drop those records.
    private func listReplicasUntilStable(
        without lost: Set<UInt32>, after earlier: ReplicasByGroup, relistings: Int,
        then completion: @escaping Completion<ReplicasByGroup>
    ) {
        Steps { [self] next in awaitConnections(without: lost, then: next) }
            .then { [self] _, next throws(Fault) in
                try listReplicas(without: lost, fencesLostServers: true, then: next)
            }
            .then { [self] found, next throws(Fault) in
                let isStable = ([.metadata] + restorablePartitions(without: lost, found)).allSatisfy
                {
                    group in
                    let survivors = found[group]?.map(\.survivor) ?? []
                    guard case .restoration = Survivors.outlook(of: survivors) else { return true }
                    return survivors == earlier[group]?.map(\.survivor)
                }
                guard !isStable else { return next(.success(found)) }
                guard relistings > 0 else {
                    throw Fault(.overloaded, "replicas without a majority are still changing")
                }
                context.after(milliseconds: Self.relistingDelay) { [self] in
                    listReplicasUntilStable(
                        without: lost, after: found, relistings: relistings - 1, then: next)
                }
            }
            .run(then: completion)
    }

    /// The servers that are not lost.
    ///
    /// A server that the local cluster state does not list yet is included if it is connected, or
    /// is a voter of the metadata log.
    private func remainingServers(without lost: Set<UInt32>) -> [UInt32] {
        let view = context.view
        let newer = (view.controllers + view.connectedServers).filter {
            $0 > view.state.lastServer && !peers.lostServers.contains($0)
        }
        return Set(view.otherServers + newer).subtracting(lost).union([view.localServer]).sorted()
    }

    /// Waits until all remaining servers are connected.
    ///
    /// The restored controller may admit new servers during the recovery, and those need time to
    /// connect.
    ///
    /// This method succeeds even after a timeout; `listReplicas` reports the missing server.
    private func awaitConnections(
        without lost: Set<UInt32>, then completion: @escaping Completion<Void>
    ) {
        context.wait(atMost: Self.connectionTimeout) { [self] in
            remainingServers(without: lost).allSatisfy(context.view.isConnected)
        } then: { _ in
            completion(.success(()))
        }
    }

    /// Asks the remaining servers for their open replicas.
    ///
    /// Every remaining server must respond, since it could have records that the others lack.
    private func listReplicas(
        without lost: Set<UInt32>, fencesLostServers: Bool,
        then completion: @escaping Completion<ReplicasByGroup>
    ) throws(Fault) {
        let view = context.view
        guard !view.controllers.isEmpty, !metadata.lacksEvents else {
            throw Fault(
                .unreachable,
                "server \(view.localServer) has not received the cluster metadata yet",
                hint: "Try another server.")
        }
        let silent = remainingServers(without: lost).filter { !view.isConnected($0) }.map {
            number in
            "server \(number)" + (view.state.server(number).map { " (\($0.name))" } ?? "")
        }
        guard silent.isEmpty else {
            throw Fault(
                .invalidArgument, "\(silent.joined(separator: ", ")) is down as well",
                hint: "Start it, or include it in the command if it is permanently lost.")
        }
        var openReplicas: ReplicasByGroup = [:]
        let call = ListReplicasCall(lost: lost, fencesLostServers: fencesLostServers)
        Steps { [self] next in
            forEach(remainingServers(without: lost), then: next) { [context] server, done in
                context.call(server, call) { result in
                    for found in result.value?.replicas ?? [] {
                        openReplicas[found.group, default: []].append(found)
                    }
                    done(result.map { _ in })
                }
            }
        }
        .map { _ in openReplicas }
        .run(then: completion)
    }

    func register(in handlers: inout PeerHandlers) {
        unopened.register(in: &handlers)
        handlers.add(ListReplicasCall.self) { [context, peers] call, _, completion throws(Fault) in
            let present = context.view.servers.first {
                call.lost.contains($0.number) && $0.isConnected
            }
            if let present {
                throw Fault(
                    .invalidArgument,
                    "server \(present.number) (\(present.name)) is not lost: server \(context.localServer) is "
                        + "connected to it")
            }
            if call.fencesLostServers { try peers.fence(call.lost) }
            context.askReplicas(.listReplicas) {
                completion($0.map { ListReplicasCall.Response(replicas: $0.replicas) })
            }
        }
        handlers.add(RestoreQuorumCall.self) { [self] call, _, completion in
            let deadline = context.now.milliseconds + Self.restorationTimeout
            Steps { [context] next in context.askReplicas(.restore(call.restorations), then: next) }
                .then { [self] _, next in
                    awaitLeaders(of: call.restorations, until: deadline, then: next)
                }
                .run(then: completion)
        }
    }

    /// Calls `completion` once each restored Raft group has committed an entry.
    ///
    /// Until then, a crash would undo the restoration.
    private func awaitLeaders(
        of restorations: [GroupRestoration], until deadline: Int64,
        then completion: @escaping Completion<NoContent>
    ) {
        Steps { [context] next in context.askReplicas(.listLeaderships, then: next) }
            .then { [self] response, next throws(Fault) in
                let led = Set(
                    response.leaderships.map {
                        RaftGroupID(topic: $0.topic, partition: Int($0.partition))
                    })
                let waiting = restorations.filter { restoration in
                    // Do not wait for a group that has since elected a leader on another server, or
                    // was deleted.
                    let leader = context.view.leader(of: restoration.group)
                    let isElsewhere = leader.map {
                        $0.term > restoration.term
                            && $0.server ?? context.localServer != context.localServer
                    }
                    return !led.contains(restoration.group) && isElsewhere == false
                }
                guard !waiting.isEmpty else { return next(.success(NoContent())) }
                guard context.now.milliseconds < deadline else {
                    throw Fault(
                        .storageFailed,
                        "server \(context.localServer) cannot persist the recovery of \(waiting.count) Raft "
                            + "groups")
                }
                context.after(milliseconds: 20) { [self] in
                    awaitLeaders(of: waiting, until: deadline, then: next)
                }
            }
            .run(then: completion)
    }

    // MARK: Raft groups

    /// For each Raft group that has lost its majority, makes the newest replica the only voter.
    private func restoreQuorums(
        _ groups: [RaftGroupID], _ openReplicas: ReplicasByGroup,
        then completion: @escaping Completion<Void>
    ) {
        var restorations: [UInt32: [GroupRestoration]] = [:]
        for group in groups {
            let survivors = openReplicas[group]?.map(\.survivor) ?? []
            guard case .restoration(let id) = Survivors.outlook(of: survivors),
                let source = survivors.first(where: { $0.id == id })
            else { continue }
            var known = context.view.leader(of: group)?.term ?? .zero
            if source.lastIndex == .zero { known = max(known, termBound(of: group)) }
            restorations[id.server, default: []].append(
                GroupRestoration(
                    group: group, lastIndex: source.lastIndex, lastTerm: source.lastTerm,
                    term: Survivors.nextTerm(after: survivors, known: known),
                    learners: survivors.map(\.id).filter { $0 != id }))
        }
        forEach(restorations.sorted { $0.key < $1.key }, then: completion) {
            [context] entry, done in
            context.log(
                .warning, "recovering Raft groups that have lost their majority",
                ["server": "\(entry.key)", "groups": "\(entry.value.count)"])
            context.call(entry.key, RestoreQuorumCall(restorations: entry.value)) {
                done($0.map { _ in })
            }
        }
    }

    /// Returns a term above every term that a partition's lost replicas may have reached, even if
    /// the remaining servers never saw those terms.
    ///
    /// If a term were reused, clients and share groups would not notice that the log has changed.
    private func termBound(of group: RaftGroupID) -> Term {
        guard let topic = context.state.topic(id: group.topic),
            let placement = context.state.placement(of: group)
        else { return .zero }
        return TermBound.aboveEarlierAssignments(of: placement, in: topic)
    }

    /// Computes which partitions have lost their majority, and which records each of them keeps.
    private func losses(without lost: Set<UInt32>, _ data: SurvivingData) -> ClusterLosses {
        let openReplicas = data.openReplicas
        let blockers = Dictionary(data.blockingLogs.map { ($0.log.group, $0.server) }) { first, _ in
            first
        }
        var losses = ClusterLosses(servers: lost.sorted(), controller: nil, partitions: [])
        if case .restoration(let id) = Survivors.outlook(
            of: openReplicas[.metadata]?.map(\.survivor) ?? [])
        {
            losses.controller = id.server
            losses.topicsOnlyInBucket = bucket.unknownTopics(in: data.point)
        }
        for topic in context.state.topics {
            for (number, placement) in topic.placements.enumerated() {
                let group = RaftGroupID(topic: topic.id, partition: number)
                let left = openReplicas[group] ?? []
                var source: UInt32?
                var isDamaged = false
                switch Survivors.outlook(of: left.map(\.survivor)) {
                case .election: continue
                case .restoration(let id): source = id.server
                case .damage(let id):
                    source = id.server
                    isDamaged = true
                case .loss: source = nil
                }
                if let server = blockers[group] {
                    source = server
                    isDamaged = true
                }
                losses.partitions.append(
                    ClusterLosses.Partition(
                        topic: topic.name, number: number, replicaCount: placement.replicas.count,
                        remaining: left.map(\.survivor.id.server).sorted(), source: source,
                        end: left.first { $0.survivor.id.server == source }?.end.rawValue ?? 0,
                        isDamaged: isDamaged))
                if let loss = data.point?.losses[LogID(group)] {
                    losses.missingInBucket.append(loss.text)
                }
                guard !isDamaged,
                    let row = bucket.rowToRestore(of: group, in: data.point, besides: left)
                else { continue }
                losses.partitions[losses.partitions.count - 1].continueFromBucket(
                    at: row.end.rawValue)
            }
        }
        return losses
    }
}

extension ClusterLosses {
    /// Returns this report of losses, corrected by a report from a later step of the recovery.
    ///
    /// A partition is marked as damaged if its newest replica failed between the two reports, and
    /// the partition was therefore not restored. A partition is marked as empty if a reassignment
    /// removed its last replica after the metadata log was restored.
    fileprivate func corrected(by later: ClusterLosses) -> ClusterLosses {
        var losses = self
        let empty = Set(later.partitions.filter { $0.end == 0 }.map { "\($0.topic)-\($0.number)" })
        for (index, earlier) in partitions.enumerated()
        where earlier.end > 0 && !earlier.isDamaged
            && empty.contains("\(earlier.topic)-\(earlier.number)")
        {
            losses.partitions[index] = Partition(
                topic: earlier.topic, number: earlier.number, replicaCount: earlier.replicaCount,
                remaining: [],
                source: nil, end: 0)
        }
        for damaged in later.partitions where damaged.isDamaged {
            let index = partitions.firstIndex {
                $0.topic == damaged.topic && $0.number == damaged.number
            }
            if let index {
                losses.partitions[index] = damaged
            } else {
                losses.partitions.append(damaged)
            }
        }
        return losses
    }
}
