// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import CommitLog
package import Faults
package import Participation
internal import RaftCore
internal import Records
package import Replication

/// Runs the open replicas of one log shard, and applies the control plane's commands to them.
///
/// The shard's thread calls the ``node`` directly to append records and to complete I/O. It calls
/// the host to add and remove replicas, to deliver messages, and to end each iteration of its event
/// loop. Through these calls, the host reports changes to the control plane, and drops the messages
/// of servers that were declared lost.
package final class ReplicaHost {
    /// The replicas, and the loop that runs them.
    package let node: ReplicaNode
    /// Repairs damaged replicas; the shard's thread fetches and performs the resulting work.
    package let repairs: ReplicaRepairs
    /// Compacts the replicas' logs; the shard's thread schedules the compaction steps.
    package let cleaner: ReplicaCleaner
    /// Uploads the replicas' logs and evicts archived segments; the shard's thread schedules the
    /// upload steps.
    package let archiver: ReplicaArchiver
    /// Downloads evicted records from the bucket; the shard's thread schedules the download steps.
    package let downloader: ReplicaDownloader
    /// Appends the records that mirrors copy from their source clusters.
    let mirrors: ReplicaMirrors
    /// The schedule for asking transaction coordinators about long-running transactions.
    package var inquiries = InquirySchedule()
    private let reconciler: RaftGroupReconciler
    private let stopPermits: StopPermits
    /// The name of each replica, for error messages.
    private var names: [RaftGroupID: String] = [:]
    /// The servers that were declared permanently lost, with which no messages are exchanged.
    private var lostServers: Set<UInt32> = []
    /// The Raft groups whose leadership transfer for a ``HostRequest/handOver`` has not ended.
    private var pendingHandovers: Set<RaftGroupID> = []
    /// The term in which this server leads the metadata log, as last reported to the control plane.
    ///
    /// It is `nil` if this server does not lead the metadata log.
    private var metadataLeaderTerm: Term?
    private var reports: [ReplicaReport] = []
    /// Delays the deletion of replicas until the metadata events that remove them are durable.
    ///
    /// It is `nil` on a standalone server, which treats its whole metadata log as committed at each
    /// startup.
    private var barrier: DeletionBarrier?
    /// The replica folders whose removal was not permitted or has to wait, and must be tried again.
    private var withheldFolders: [ReplicaFolder] = []
    /// Whether the metadata log's voters must still be reported to the control plane, once that log
    /// is rebuilt.
    private var hasUnreportedVoters = false

    /// The most closed logs with unflushed stores, at which folders are still removed.
    private static let removedUnflushedMax = 32

    /// Creates a host without replicas.
    ///
    /// - Parameter leadershipTransferDelay: Milliseconds for which a Raft group keeps its leader
    ///   before the preferred leader takes over.
    package init(_ node: ReplicaNode, leadershipTransferDelay: Int64) {
        self.node = node
        repairs = ReplicaRepairs(node)
        stopPermits = StopPermits(node)
        archiver = ReplicaArchiver(node, repairs: repairs)
        reconciler = RaftGroupReconciler(
            node, permits: stopPermits, lastCopyGuard: archiver.lastCopyGuard,
            leadershipTransferDelay: leadershipTransferDelay)
        cleaner = ReplicaCleaner(node, repairs: repairs, reconciler: reconciler)
        downloader = ReplicaDownloader(node, archiver: archiver, repairs: repairs)
        mirrors = ReplicaMirrors(node)
    }

    // MARK: Replicas

    /// Adds a replica that was opened from a spec.
    package func add(_ replica: Replica, _ spec: ReplicaSpec, for owner: AnyObject? = nil) {
        node.add(replica, for: owner)
        names[replica.group] = spec.name
        mirrors.configure(replica.group, spec.topicSettings?.mirror)
        reconciler.add(
            replica, unreplicatedSyncPolicy: spec.unreplicatedSyncPolicy,
            relaxesReplication: spec.relaxesReplication)
        reportMetadataVoters(of: replica)
        if replica.group == .metadata, node.settings.isClusterMember { barrier = DeletionBarrier() }
        repairs.add(replica)
    }

    /// Returns whether the next ``ReplicaCommand/release(_:because:)`` or
    /// ``ReplicaCommand/remove(_:)`` may delete votes and folders.
    ///
    /// The shard with the metadata log decides for all shards. The result is `nil` while the
    /// decision waits for a sync of the journal of votes. The caller then asks again after each
    /// sync.
    package func permitDeletion() -> DeletionPermit? {
        barrier == nil ? .granted : barrier?.permit(at: node)
    }

    /// Returns the replica folders that may be removed now, and keeps the other folders for
    /// ``takeFoldersAwaitingRemoval()``.
    package func filterRemovable(_ folders: [ReplicaFolder], by permit: DeletionPermit)
        -> [ReplicaFolder]
    {
        // A removed store keeps its descriptor until the write-ahead log has flushed it.
        let isFlushing = (node.writeAheadLog?.departedCount ?? 0) > Self.removedUnflushedMax
        guard permit == .withheld || isFlushing else { return folders }
        withheldFolders += folders
        return []
    }

    /// Returns the replica folders whose removal the caller should retry, and clears the list.
    package func takeFoldersAwaitingRemoval() -> [ReplicaFolder] {
        defer { withheldFolders = [] }
        return withheldFolders
    }

    /// Whether the removal of these Raft groups' replicas must wait for a running sync.
    package func isSyncing(any groups: [RaftGroupID]) -> Bool {
        groups.contains { node.replica(of: $0)?.isSyncing == true }
    }

    /// Whether a removed replica may be reopened, which requires that the write-ahead log no longer
    /// holds any of the replica's records.
    package func mayReopen(_ spec: ReplicaSpec, in directory: DataDirectory) -> Bool {
        node.writeAheadLog?.holdsRecords(ofLogIn: spec.path(in: directory)) != true
    }

    /// Removes replicas; if `permit` is `.granted`, also deletes their Raft terms and votes.
    package func remove(_ groups: [RaftGroupID], deletingBy permit: DeletionPermit? = nil) {
        // Without permission, keep the vote in the journal. If the replica is opened again, the
        // vote reveals that the replica's records are gone.
        node.removeAll(groups, forgetting: permit == .granted)
        for group in groups {
            names[group] = nil
            reconciler.remove(group)
            cleaner.remove(group)
            archiver.remove(group)
            mirrors.configure(group, nil)
            endHandover(of: group)
            if group == .metadata { reportMetadataLeadership(of: nil) }
        }
    }

    /// Applies a topic's settings to a replica, if it is open.
    package func configure(_ group: RaftGroupID, _ settings: TopicSettings) throws(LogError) {
        guard let replica = node.replica(of: group) else { return }
        mirrors.configure(group, settings.mirror)
        reconciler.setUnreplicatedSyncPolicy(SyncPolicy(settings.durability), of: group)
        try node.configure(replica, settings.logSettings, reconciler.syncPolicy(of: replica))
    }

    /// Starts the repair of a segment file that may be damaged.
    ///
    /// An archived segment is evicted. Any other segment is checked, and repaired from other
    /// replicas.
    package func reportDamage(in group: RaftGroupID, segmentPath path: String) {
        // Prefer eviction: the other replicas may have evicted these entries already.
        if !archiver.evictor.scheduleEviction(ofDamagedSegment: path, in: group) {
            repairs.reportDamage(in: group, segmentPath: path)
        }
    }

    // MARK: Commands

    package func perform(_ command: HostCommand) {
        switch command {
        case .setTarget(let target, let group): reconciler.setTarget(target, of: group)
        case .confirmTargets(let targets): reconciler.confirm(targets)
        case .setLeaderPolicy(let policy): reconciler.policy = policy
        case .refuseServers(let servers): lostServers = servers
        case .peerFound(let server): node.peerIsFound(UInt64(server))
        case .peerLost(let server): node.peerIsGone(UInt64(server))
        case .applyRetention(let expired): node.applyRetention(to: expired)
        case .runCompaction(let pass): cleaner.confirm(pass)
        case .setCopyRate(let rate): node.setCopyRate(rate)
        case .stopForRebuild(let permits): repairs.stop(by: permits)
        case .stopStalled(let groups): repairs.stopStalled(groups)
        case .rebuild(let groups): repairs.rebuild(groups)
        case .checkFiles(let group): repairs.reportDamage(in: group, segmentPath: nil)
        case .permitArchiving(let permit): archiver.permit = permit
        case .setArchiveLosses(let losses): archiver.losses = losses
        }
    }

    package func respond(to request: HostRequest) throws(Fault) -> HostResponse {
        var response = HostResponse()
        switch request {
        case .flush: break
        case .listReplicas: response.replicas = node.sortedReplicas.map(SurvivingReplica.init)
        case .listLeaderships:
            response.leaderships = node.sortedReplicas.filter(\.isReady)
                .map { ServerReport.Leadership($0, stopPermits) }
            response.failures = repairs.failures
            response.cleaningStatuses = cleaner.statuses
            response.unrecordedLosses = archiver.losses.unrecorded
            response.archiveFailures = archiver.failureReasons
            response.uploadBacklog = archiver.backlog
            response.archiveFailures += downloader.failureReasons
        case .archive(let groups, let round):
            response.restorePointRows = groups.compactMap {
                archiver.restorePointUploads.row(of: $0, for: round)
            }
        case .listArchives(let groups):
            response.archiveStatuses = groups.compactMap(node.replica(of:)).map(
                ReplicaArchiveStatus.init)
        case .mirror(let steps): response.mirrored = steps.compactMap(mirrors.perform)
        case .findDurableEvents:
            response.durableEventsEnd =
                node.commons.journal.with { journal in
                    journal.syncedCount >= journal.count
                        ? journal.record(of: .metadata)?.durable.end : nil
                } ?? .zero
        case .restore(let orders):
            // Try all Raft groups even if one fails, and throw the first failure.
            if let failure = orders.compactMap(restore).first { throw failure }
        case .transfer(let group, let server): try reconciler.transfer(group, to: server)
        case .handOver:
            response.transfers = reconciler.handOverLeaderships()
            pendingHandovers.formUnion(response.transfers)
        case .permitStops(let groups, let server):
            response.permits = groups.compactMap { stopPermits.grant($0, to: server) }
        }
        return response
    }

    /// Makes a surviving replica the only voter of its Raft group; returns the fault if that fails.
    private func restore(_ order: GroupRestoration) -> Fault? {
        guard let replica = node.replica(of: order.group), let name = names[order.group] else {
            return Fault(.partitionNotFound, "a replica to restore is not on this server")
        }
        let survivor = replica.raft.survivor
        guard (survivor.lastTerm, survivor.lastIndex) == (order.lastTerm, order.lastIndex) else {
            return Fault(.overloaded, "\(name) has changed; repeat the command")
        }
        node.perform(.restore(learners: order.learners, term: order.term), of: order.group)
        guard replica.raft.configuration.voters == [replica.id] else {
            return Fault(
                .storageFailed, "\(name) cannot be restored: its disk does not accept writes")
        }
        return nil
    }

    // MARK: Event loop

    /// Processes a message from another server, unless that server was declared lost.
    ///
    /// A lost server that comes back could otherwise help to elect a second leader of a Raft group
    /// that was restored without it.
    package func receive(_ message: NodeMessage) {
        if !isLost(message.from) { node.receive(message) }
    }

    private func isLost(_ node: UInt64) -> Bool {
        UInt32(exactly: node).map { !lostServers.isEmpty && lostServers.contains($0) } ?? true
    }

    /// Does the periodic work, such as the next step toward each Raft group's target; called once a
    /// second.
    ///
    /// - Returns: The replicas that have changed recently.
    package func tick() -> [Replica] {
        repairs.tick()
        stopPermits.tick()
        downloader.tick()
        archiver.tick()
        mirrors.tick()
        for group in repairs.groupsAwaitingRebuild { reconciler.requireHandover(of: group) }
        return reconciler.tick(into: &reports)
    }

    /// Returns the requests that ask coordinators about long-running transactions; called once a
    /// second.
    ///
    /// The caller may ignore the replies.
    package func takeInquiries() -> [TransactionCall] {
        guard node.now.milliseconds >= inquiries.nextTime else { return [] }
        let open = node.sortedReplicas.filter(\.isReady).flatMap { replica in
            replica.log.openTransactions.map { ($0, replica.group.participant) }
        }
        return inquiries.inquiries(about: open, at: node.now.milliseconds)
    }

    /// Ends an iteration of the event loop, and returns the node's outputs.
    ///
    /// The caller must call ``takeReports()`` before it performs the outputs. The caller ignores
    /// ``Replication/ReplicaNode/Output/expired(_:)``, because the host turns that output into a
    /// report.
    package func endTurn() -> [ReplicaNode.Output] {
        reconciler.resumeReassignments(of: archiver.lastCopyGuard.confirmedGroups)
        var outputs = node.endTurn()
        for output in outputs { handle(output) }
        archiver.lastCopyGuard.endTurn(&outputs)
        guard !lostServers.isEmpty else { return outputs }
        outputs.removeAll { if case .send(let message) = $0 { isLost(message.to) } else { false } }
        return outputs
    }

    /// Checks the invariants that hold after each iteration of the event loop.
    package func checkInvariants() {
        precondition(
            names.count == node.sortedReplicas.count,
            "\(names.count) replicas have a name, and \(node.sortedReplicas.count) are open")
        precondition(
            pendingHandovers.allSatisfy { node.replica(of: $0) != nil },
            "a handover waits for a replica that is not open")
        precondition(
            metadataLeaderTerm == nil
                || node.replica(of: .metadata)?.raft.term == metadataLeaderTerm,
            "the server controls the cluster in another term than that of its metadata log")
    }

    /// Removes and returns the reports since the last call.
    package func takeReports() -> [ReplicaReport] {
        let damaged = repairs.takeReplicasToRebuild()
        if !damaged.isEmpty { reports.append(.rebuildsNeeded(damaged)) }
        let suspects = archiver.takeSuspects()
        if !suspects.isEmpty { reports.append(.suspectArchives(suspects)) }
        if let pass = cleaner.takePlannedCompaction() { reports.append(.compactionPlanned(pass)) }
        guard !reports.isEmpty else { return [] }
        defer { reports = [] }
        return reports
    }

    private func handle(_ output: ReplicaNode.Output) {
        switch output {
        case .expired(let records): reports.append(.expired(records))
        case .changed(let replica):
            guard replica.group == .metadata else { return }
            if hasUnreportedVoters { reportMetadataVoters(of: replica) }
            reportMetadataLeadership(of: replica)
        case .event(_, .committed): break
        case .event(let replica, let event):
            // The replica may have been removed in this iteration of the event loop.
            if node.replica(of: replica.group) === replica { handle(event, of: replica) }
        case .send, .sync, .read, .remove, .answered, .journalFailed: break
        }
    }

    private func handle(_ event: ReplicaEvent, of replica: Replica) {
        let group = replica.group
        repairs.handle(event, of: replica)
        archiver.restorePointUploads.handle(event, of: replica)
        switch event {
        case .roleChanged(let report):
            reports.append(.leader(group, server: report.leader?.server, term: report.term))
            if report.role == .leader {
                reconciler.recordElection(of: group)
                let voters = replica.raft.configuration.voters.map(\.server)
                reports.append(.elected(group, term: report.term, voters: voters))
            }
            if report.role == .follower, report.leader != nil { endHandover(of: group) }
        case .membersChanged: reportMetadataVoters(of: replica)
        // After a successful transfer, the handover ends only when the new leader is known.
        case .transferEnded: if replica.raft.role == .leader { endHandover(of: group) }
        default: break
        }
    }

    /// Reports the voters of the metadata log to the control plane.
    private func reportMetadataVoters(of replica: Replica) {
        guard replica.group == .metadata else { return }
        // Do not report the voters during a rebuild, which replays outdated Raft configurations.
        hasUnreportedVoters = replica.raft.isRebuilding
        guard !hasUnreportedVoters else { return }
        reports.append(.metadataVoters(replica.raft.configuration.voters.map(\.server)))
    }

    /// Reports to the control plane when this server begins or ceases to lead the metadata log.
    private func reportMetadataLeadership(of replica: Replica?) {
        let leader = replica.flatMap { replica in
            replica.isReady && replica.log.failure == nil && node.journalFailure == nil
                ? (term: replica.raft.term, end: replica.log.highWatermark) : nil
        }
        guard leader?.term != metadataLeaderTerm else { return }
        metadataLeaderTerm = leader?.term
        reports.append(.metadataLeadership(leader))
    }

    /// Reports the end of a leadership transfer, if a ``HostRequest/handOver`` began that transfer.
    private func endHandover(of group: RaftGroupID) {
        if pendingHandovers.remove(group) != nil { reports.append(.transferEnded(group)) }
    }
}

extension SurvivingReplica {
    fileprivate init(_ replica: Replica) {
        var survivor = replica.raft.survivor
        if replica.isDamaged || replica.log.failure != nil { survivor.canLead = false }
        self.init(group: replica.group, survivor: survivor, end: replica.log.nextOffset)
        latestUpload = replica.log.latestManifest.map {
            $0.term < survivor.lastTerm
                ? .inEarlierTerm : .inLastTerm(sequence: UInt32(clamping: $0.sequence))
        }
    }
}

extension ServerReport.Leadership {
    /// Describes a leader and its followers for the server's report.
    ///
    /// A follower that has permission to stop for a rebuild counts as out of sync, so that no
    /// server relies on it.
    fileprivate init(_ replica: Replica, _ permits: StopPermits) {
        let commit = replica.raft.commit
        self.init(
            topic: replica.group.topic, partition: replica.group.partition,
            term: replica.raft.term.rawValue,
            followers: replica.raft.followers.map { follower in
                ServerReport.Follower(
                    server: follower.id.server, isVoter: replica.raft.hasSettledVote(follower.id),
                    isInSync: follower.isInSync && !permits.isHeld(by: follower.id, from: replica),
                    missingCount: commit.rawValue - min(commit, follower.match).rawValue)
            })
    }
}

extension ReplicaNode.Settings {
    /// The cluster id that a standalone server uses in replication messages.
    private static let standaloneCluster: UInt64 = 0

    /// Whether the server is a member of a cluster, rather than standalone.
    var isClusterMember: Bool { cluster != Self.standaloneCluster }

    /// The settings of a server's node, with default timers and limits.
    ///
    /// - Parameter hasPeers: Whether the server is a cluster member. Other servers can then change
    ///   a topic's settings, so the control plane must confirm the settings before retention
    ///   deletes records. A member's votes must not wait for the syncs of partitions.
    package init(_ identity: NodeIdentity, hasPeers: Bool) {
        self.init(
            node: UInt64(identity.server), cluster: identity.cluster ?? Self.standaloneCluster,
            incarnation: identity.incarnation)
        confirmsRetention = hasPeers
        hasConcurrentRounds = hasPeers
    }
}
