// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import Faults
internal import HostCore
internal import RaftCore
package import Replication

/// Periodic cluster maintenance: replica placement, the metadata quorum and metadata snapshots.
///
/// ```
/// every server       begins and ends the reassignments of the partitions that it leads,
///                    and confirms that the files of deleted topics are gone
/// the controller     chooses reassignments and the voters of the metadata log,
///                    raises the feature level, and writes snapshots
/// ```
final class Controller {
    /// The state that this server keeps between ticks while it is the controller.
    ///
    /// The state is discarded when the server loses that role.
    private struct ControllerState {
        /// Measures how long each server has been unreachable.
        var silence = SilenceClock()
        var planner = PlacementPlanner()
        /// When the servers' topic defaults were last compared; `nil` before the first comparison.
        var lastDefaultsCheck: Int64?
    }

    /// Milliseconds between two comparisons of the servers' topic defaults.
    private static let defaultsCheckInterval: Int64 = 5000

    private let context: ControlContext
    private let proposals: Proposals
    private let metadata: MetadataLog
    private let peers: PeerTracker
    private let defaults: DefaultsChanges
    private let deletions: DeletionConfirmer
    /// The state that is discarded when this server stops being the controller.
    private var controllerState = ControllerState()
    /// The members that the metadata log's Raft group should have; `nil` unless this server is the
    /// controller.
    private var metadataMembers: RaftGroupTarget?
    /// Whether a proposal of maintenance events is in progress.
    private var isProposingMaintenance = false
    /// Whether a proposal that records completed reassignments is in progress.
    private var isCompletingReassignments = false
    /// Whether this server is fetching the latest metadata before it lets its partition leaders
    /// change the members of their Raft groups.
    private var isConfirmingMemberChanges = false

    init(
        _ context: ControlContext, _ proposals: Proposals, _ metadata: MetadataLog,
        _ peers: PeerTracker, _ defaults: DefaultsChanges
    ) {
        self.context = context
        self.proposals = proposals
        self.metadata = metadata
        self.peers = peers
        self.defaults = defaults
        deletions = DeletionConfirmer(context, metadata)
    }

    /// Records in the metadata log that the reassignments of the given Raft groups are complete.
    ///
    /// A skipped or failed attempt is harmless, because the leaders of the groups repeat their
    /// report until the event is committed.
    func completeReassignments(_ groups: [CompletedReassignment]) {
        guard !isCompletingReassignments else { return }
        isCompletingReassignments = true
        proposals.submitOnce { state in
            let events = groups.compactMap { settled -> ClusterEvent? in
                let id = settled.group.topic
                let number = settled.group.partition
                guard let placement = state.placement(of: settled.group),
                    placement.assignment == settled.assignment, !placement.isSettled
                else { return nil }
                return .topic(.settle(id: id, partition: number, assignment: settled.assignment))
            }
            return Array(events.prefix(PlacementPlan.movesMax))
        } then: { _ in
            self.isCompletingReassignments = false
        }
    }

    /// Lets local leaders change the members of their Raft groups, once this server has caught up
    /// with the controller.
    ///
    /// Without the catch-up, a leader could act on an outdated replica assignment.
    func confirmMemberChanges(_ targets: [UnconfirmedTarget]) {
        // A catch-up that is already running may have begun before these leaders asked, so it could
        // miss a newer assignment. The leaders will ask again.
        guard !isConfirmingMemberChanges else { return }
        isConfirmingMemberChanges = true
        proposals.catchUp { [self] result in
            isConfirmingMemberChanges = false
            if case .success = result { context.tellReplicas(.confirmTargets(targets)) }
        }
    }

    /// Proposes the maintenance events that are due, unless the previous proposal is still running.
    func tick() {
        if !metadata.isActiveController {
            // Only the controller measures how long servers are unreachable; a new controller
            // starts again from zero.
            controllerState = ControllerState()
            setMetadataMembers(nil)
        }
        guard !isProposingMaintenance else { return }
        isProposingMaintenance = true
        proposals.submitOnce { [self] state throws(Fault) in
            try deletions.confirmationEvents(in: state)
                + (metadata.isActiveController ? controllerEvents(state) : [])
        } then: { [self] result in
            isProposingMaintenance = false
            // Log a failure only at debug level, because the next tick retries, and a missing
            // controller is logged elsewhere.
            guard case .failure(let fault) = result else { return compactMetadataLog() }
            context.log(.debug, "cluster housekeeping postponed", ["reason": "\(fault)"])
        }
    }

    // MARK: As the controller

    /// Chooses the voters of the metadata log, and returns the controller's maintenance events.
    ///
    /// The events raise the feature level, move replicas and remove replaced servers.
    private func controllerEvents(_ state: ClusterState) -> [ClusterEvent] {
        guard context.settings.layout.hasPeers, state.clusterID != nil else { return [] }
        let view = context.view
        let now = context.now.milliseconds
        let silent = view.unreachableServers
        controllerState.silence.advance(to: now, silent: silent, of: state.servers.count)
        let lost = controllerState.silence.silent(for: context.settings.replaceAfterMilliseconds)
        // Keep the voters unchanged while a removed server is still connected, so that the server
        // receives the log entry that removes it.
        if !peers.isRemovedServerConnected {
            chooseMetadataVoters(state, silent: silent, lost: lost)
        }
        let isCheckDue =
            controllerState.lastDefaultsCheck.map { now >= $0 + Self.defaultsCheckInterval } ?? true
        if state.topicDefaults.isEmpty, silent.isEmpty, isCheckDue {
            controllerState.lastDefaultsCheck = now
            defaults.storeIfServersAgree()
        }
        // Move no replicas below this feature level, because older releases cannot open a replica
        // that is added to an existing Raft group.
        guard state.featureLevel >= ClusterState.movingLevel else {
            return state.featureLevelUpgrade
        }
        let changes = controllerState.planner.changes(
            of: state, silent: silent, lost: lost, capacities: view.capacities)
        if !changes.isEmpty {
            context.log(.notice, "placing replicas", ["partitions": "\(changes.count)"])
        }
        return state.featureLevelUpgrade + changes.map { .topic($0) }
            + eventsForReplacedServers(in: state)
    }

    /// Returns the events that drain or remove each server that a newer server has replaced.
    ///
    /// A server is removed once it has no replicas and no vote in the metadata quorum.
    ///
    /// The cluster keeps accepting a replaced server's TLS keys, because the new server usually has
    /// the same certificate.
    private func eventsForReplacedServers(in state: ClusterState) -> [ClusterEvent] {
        state.servers.compactMap { server -> ClusterEvent? in
            guard context.view.isReplaced(server, at: context.now.milliseconds) else { return nil }
            guard server.mode == .draining else {
                return .server(.setMode(server.number, .draining))
            }
            let isNeeded =
                context.view.controllers.contains(server.number)
                || state.hasReplicas(on: server.number)
            return isNeeded ? nil : .server(.remove(server.number))
        }
    }

    /// Chooses the voters and learners of the metadata log's Raft group.
    private func chooseMetadataVoters(_ state: ClusterState, silent: Set<UInt32>, lost: Set<UInt32>)
    {
        let members = ControllerMembers.choose(
            from: state.loads(silent: silent, capacities: [:]), voters: context.view.controllers,
            lost: lost)
        func replicaIDs(_ servers: [UInt32]) -> [ReplicaID] {
            servers.compactMap { number in
                state.server(number).map { ReplicaID(number, of: $0.store, assignment: 1) }
            }
        }
        setMetadataMembers(
            RaftGroupTarget(
                members: Configuration(
                    voters: replicaIDs(members.voters), learners: replicaIDs(members.learners))
            ))
    }

    /// Tells the local replica of the metadata log which members its Raft group should have.
    ///
    /// Does nothing if the replica was already told the same members.
    private func setMetadataMembers(_ wanted: RaftGroupTarget?) {
        guard wanted != metadataMembers else { return }
        metadataMembers = wanted
        context.tellReplicas(.setTarget(wanted, of: .metadata))
    }

    /// Replaces old metadata events by a snapshot of the cluster state, if every server's release
    /// can read snapshots.
    private func compactMetadataLog() {
        let state = context.state
        let isReadable =
            state.clusterID == nil
            || context.settings.layout.hasPeers
                && state.featureLevel >= ClusterState.compactingLevel
        guard metadata.isActiveController, isReadable, metadata.changeRefusal == nil else { return }
        metadata.deleteRecordsBeforeSnapshot()
        if metadata.isSnapshotDue { metadata.appendSnapshot() }
    }
}

extension ClusterView {
    /// Whether a server is down, and a newer server with the same name has replaced it.
    func isReplaced(_ server: ClusterState.Server, at now: Int64) -> Bool {
        guard let silence = disconnectedTime(of: server.number, at: now) else { return false }
        let namesakes = state.servers.filter { $0.name == server.name }
        // A server that replaces its damaged data directory rejoins as a new server, whose data
        // directory id is the `successor` of the old id. The old server never returns.
        if namesakes.contains(where: { $0.store == server.store.successor }) { return true }
        // In all other cases, the old server may have come back, and may be down only because it is
        // restarting under a new name. So it counts as replaced only if it is draining and has been
        // unreachable for some time.
        return server.mode == .draining && namesakes.contains { $0.number > server.number }
            && silence >= ServerAdmission.nameTakeoverDelay && !isReachableIndirectly(server.number)
    }
}

extension ClusterState {
    /// The event that raises the feature level to the highest level that all servers support.
    ///
    /// The result is empty if the cluster already has that level.
    var featureLevelUpgrade: [ClusterEvent] {
        let level = min(servers.map { $0.start?.featureLevel ?? 0 }.min() ?? 0, Self.knownLevel)
        return level > featureLevel ? [.server(.raiseFeatureLevel(to: level))] : []
    }

    func hasReplicas(on server: UInt32) -> Bool {
        topics.contains { $0.placements.contains { $0.replicas.contains { $0.server == server } } }
    }

    /// The replica placement of a Raft group's partition; `nil` if there is no such partition.
    package func placement(of group: RaftGroupID) -> Placement? {
        guard let placements = topic(id: group.topic)?.placements,
            placements.indices.contains(Int(group.partition))
        else { return nil }
        return placements[Int(group.partition)]
    }
}
