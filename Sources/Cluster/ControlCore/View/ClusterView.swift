// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Faults
package import HostCore
package import Records
package import Replication

/// A change of a ``ClusterView``.
package enum ViewChange: Sendable {
    // The runtime observes the following changes, and passes them to the ``ControlNode``.

    case connected(UInt32)
    case disconnected(UInt32)
    /// Another server has sent a one-way message.
    case notification(PeerNotification, from: UInt32)
    /// The local replicas have reported a change.
    case report(ReplicaReport)
    /// A server was refused because it runs on an old copy of its data directory.
    case oldCopyRefused(UInt32)

    // The control node itself publishes the following changes.

    case state(ClusterState)
    /// These Raft groups were deleted.
    case groupsDeleted([RaftGroupID])
    /// The servers that this server cannot reach but another server can, by number.
    case relayedLeaders([UInt32: ClusterView.RelayedServer])
    /// A new server has asked to join the cluster.
    ///
    /// `refusal` is the error if the server was refused permanently, and `nil` if it was admitted.
    case admission(StoreID, name: String, refusal: Fault?)
    /// This server has applied all changes that were made before it started.
    case joined
    /// All servers that were declared permanently lost.
    case lost(Set<UInt32>)
}

extension ViewChange {
    /// The command to send to the local replicas at once, bypassing the control thread.
    ///
    /// The control thread is bypassed because an election must not wait while that thread opens
    /// other replicas.
    package var hostCommand: HostCommand? {
        switch self {
        case .connected(let server): .peerFound(server)
        case .disconnected(let server): .peerLost(server)
        default: nil
        }
    }
}

/// A server's knowledge of its cluster: the committed state, the connections to other servers, and
/// the leaders of Raft groups.
package struct ClusterView: Sendable {
    /// The last known leader of a Raft group.
    package struct Leader: Sendable, Equatable {
        package var server: UInt32?
        package var term: Term
    }

    /// A third server's report on a server that this server cannot reach.
    package struct RelayedServer: Sendable {
        /// The third server.
        var relay: UInt32
        /// The Raft groups that the unreachable server leads.
        var leaderships: [LeaderAnnouncement] = []
    }

    /// Milliseconds for which a disconnected server is still listed to clients.
    package static let reconnectGracePeriod: Int64 = 10_000

    /// This server's number.
    package let localServer: UInt32
    package private(set) var state = ClusterState()
    /// Whether any partition is being reassigned.
    package private(set) var isReassigning = false
    /// The voters of the metadata log's Raft group, as the local replica knows them.
    package private(set) var controllers: [UInt32] = []
    /// The capacity for replicas that each server has reported, including this server.
    package private(set) var capacities: [UInt32: ServerCapacity] = [:]
    /// The servers whose connection or request to join was recently refused.
    package private(set) var refusals = RefusedServers()
    /// Whether this server has applied all changes that were made before it started.
    package private(set) var hasJoined = false
    /// The servers that were declared permanently lost; their numbers are never reused.
    package private(set) var lostServers: Set<UInt32> = []
    /// When a Raft group last lost its leader or a server last disconnected, in milliseconds of the
    /// monotonic clock.
    package private(set) var lastLeaderLossTime: Int64?

    /// When this view was created, in milliseconds of the monotonic clock.
    private let creationTime: Int64
    private var connected: Set<UInt32> = []
    /// The time at which the connection to each server was last lost.
    private var disconnectTimes: [UInt32: Int64] = [:]
    /// The servers that have announced their shutdown, and have not connected again.
    private var stoppedServers: Set<UInt32> = []
    /// Servers that refuse records because their disks are full.
    private var fullDiskServers: Set<UInt32> = []
    private var leaders: [RaftGroupID: Leader] = [:]
    /// For each Raft group whose local replica currently knows no leader, the last known leader.
    ///
    /// Only leaders on other servers are stored.
    private var unconfirmedLeaders: [RaftGroupID: Leader] = [:]
    /// The in-sync replicas of each Raft group, as its latest leader has reported them.
    private var inSync: [RaftGroupID: [UInt32]] = [:]
    /// For each server that this server cannot reach, a third server that can.
    private var detours: [UInt32: UInt32] = [:]
    /// The Raft groups that the servers with a detour lead, as other servers have reported them.
    private var relayedLeaders: [RaftGroupID: (server: UInt32, announcement: LeaderAnnouncement)] =
        [:]

    package init(localServer: UInt32, at now: Int64) {
        self.localServer = localServer
        creationTime = now
    }

    // MARK: Changes

    package mutating func apply(_ change: ViewChange, at now: Int64) {
        switch change {
        case .connected(let server):
            connected.insert(server)
            stoppedServers.remove(server)
            refusals.forgetOldCopy(of: server)
            if detours.removeValue(forKey: server) != nil {
                relayedLeaders = relayedLeaders.filter { $0.value.server != server }
            }
        case .disconnected(let server):
            if connected.remove(server) != nil { disconnectTimes[server] = now }
            // The disconnected server may have led Raft groups, whose followers now start
            // elections.
            lastLeaderLossTime = now
        case .notification(let notification, let server): apply(notification, from: server, at: now)
        case .report(let report): apply(report, at: now)
        case .oldCopyRefused(let server): refusals.recordOldCopy(of: server, at: now)
        case .state(let state):
            self.state = state
            isReassigning = state.movingCount > 0
        case .groupsDeleted(let groups):
            for group in groups {
                leaders[group] = nil
                unconfirmedLeaders[group] = nil
                inSync[group] = nil
            }
        case .relayedLeaders(let servers): setRelayedLeaders(servers)
        case .admission(let store, let name, let refusal):
            refusals.setRefusal(refusal, of: store, named: name, at: now)
        case .joined: hasJoined = true
        case .lost(let servers): lostServers = servers
        }
    }

    private mutating func apply(
        _ notification: PeerNotification, from server: UInt32, at now: Int64
    ) {
        switch notification {
        case .leader(let announcement):
            setLeader(
                Leader(server: server, term: announcement.term), announcement.inSync,
                of: announcement.group, at: now)
        case .diskState(let isFull): setDiskFull(server, isFull)
        case .capacity(let capacity): capacities[server] = capacity
        case .stopping: stoppedServers.insert(server)
        case .clock: break
        }
    }

    private mutating func apply(_ report: ReplicaReport, at now: Int64) {
        switch report {
        case .leader(let group, let server, let term):
            // An earlier replica of the Raft group on this server may have raised its term in
            // failed elections, and `leaders` still has that term. Lower the stored term, or the
            // report of the new leader would be ignored as stale.
            if server != nil, leaders[group]?.server == nil,
                term >= unconfirmedLeaders[group]?.term ?? .zero
            {
                leaders[group]?.term = term
            }
            setLeader(Leader(server: server, term: term), nil, of: group, at: now)
        case .inSync(let group, let term, let servers):
            setLeader(Leader(server: localServer, term: term), servers, of: group, at: now)
        case .metadataVoters(let voters): controllers = voters
        case .diskIsFull(let isFull): setDiskFull(localServer, isFull)
        case .capacity(let capacity): capacities[localServer] = capacity
        case .elected, .metadataLeadership, .reassignmentsCompleted, .targetsUnconfirmed, .expired,
            .compactionPlanned, .transferEnded,
            .rebuildsNeeded, .suspectArchives,
            .failed:
            break
        }
    }

    private mutating func setDiskFull(_ server: UInt32, _ isFull: Bool) {
        if isFull { fullDiskServers.insert(server) } else { fullDiskServers.remove(server) }
    }

    /// Records the leader of a Raft group, ignoring reports from earlier terms.
    ///
    /// A report may arrive before the event that creates the group's topic. Late reports about
    /// deleted topics are dropped, since nothing would ever remove their entries.
    private mutating func setLeader(
        _ leader: Leader, _ servers: [UInt32]?, of group: RaftGroupID, at now: Int64
    ) {
        let known = leaders[group]
        if let known, known.term > leader.term {
            // The reported leader may still lead despite its lower term, because the local replica
            // may have raised its own term in an election that no other replica noticed. So
            // remember that leader as unconfirmed.
            if known.server == nil, let server = leader.server, server != localServer,
                leader.term >= unconfirmedLeaders[group]?.term ?? .zero
            {
                unconfirmedLeaders[group] = leader
            }
            return
        }
        guard known != nil || !state.isDeleted(group.topic) else { return }
        if leader.server != nil {
            unconfirmedLeaders[group] = nil
        } else if let server = known?.server, server != localServer {
            unconfirmedLeaders[group] = known
        }
        leaders[group] = leader
        if let servers { inSync[group] = servers }
        if leader.server == nil, known?.server != nil { lastLeaderLossTime = now }
    }

    /// Stores other servers' reports of which Raft groups the unreachable servers lead.
    ///
    /// The new reports replace all earlier reports.
    private mutating func setRelayedLeaders(_ servers: [UInt32: RelayedServer]) {
        detours = servers.filter { !connected.contains($0.key) }.mapValues(\.relay)
        relayedLeaders = [:]
        for server in cutLinks {
            for announcement in servers[server]?.leaderships ?? []
            where announcement.term >= relayedLeaders[announcement.group]?.announcement.term
                ?? .zero
            {
                relayedLeaders[announcement.group] = (server, announcement)
            }
        }
    }

    // MARK: Servers

    /// Whether this server is connected to a server; it can always reach itself.
    package func isConnected(_ server: UInt32) -> Bool {
        server == localServer || connected.contains(server)
    }

    /// Whether this server cannot reach a server, but a third server can.
    ///
    /// Clients may be able to reach such a server too.
    package func isReachableIndirectly(_ server: UInt32) -> Bool { detours[server] != nil }

    /// The third server through which this server calls `server`; `nil` if this server is connected
    /// to `server`, or no third server reaches it.
    package func detour(to server: UInt32) -> UInt32? { detours[server] }

    /// The servers that this server reaches only through a third server, ascending.
    package var cutLinks: [UInt32] { detours.keys.sorted() }

    /// The other servers that this server reaches directly or through a third server, ascending.
    package var callableServers: [UInt32] {
        otherServers.filter { isConnected($0) || isReachableIndirectly($0) }
    }

    /// The numbers of the other servers, ascending.
    package var otherServers: [UInt32] { state.servers.map(\.number).filter { $0 != localServer } }

    /// The other servers that can be reached, ascending.
    package var reachableServers: [UInt32] { otherServers.filter(connected.contains) }

    /// The connected servers, ascending, including servers that the cluster state does not list
    /// yet.
    var connectedServers: [UInt32] { connected.sorted() }

    /// The servers that cannot be reached.
    package var unreachableServers: Set<UInt32> { Set(otherServers).subtracting(connected) }

    /// Whether a server refuses records because its disk is full.
    package func isDiskFull(_ server: UInt32) -> Bool { fullDiskServers.contains(server) }

    /// Milliseconds since this server lost its connection to a server; `nil` while they are
    /// connected.
    package func disconnectedTime(of server: UInt32, at now: Int64) -> Int64? {
        isConnected(server) ? nil : now - (disconnectTimes[server] ?? creationTime)
    }

    /// Whether a server is known to be running, or is expected back soon.
    ///
    /// A server is expected back if it disconnected only recently and did not announce a shutdown.
    package func isPresumedAlive(_ server: UInt32, at now: Int64) -> Bool {
        guard !isReachableIndirectly(server), let silence = disconnectedTime(of: server, at: now)
        else { return true }
        return silence < Self.reconnectGracePeriod && !stoppedServers.contains(server)
    }

    /// Whether this server reaches a majority of the metadata log's voters; `true` while the voters
    /// are unknown.
    package var reachesMetadataQuorum: Bool {
        controllers.isEmpty || 2 * controllers.count(where: isConnected) > controllers.count
    }

    /// The load of each server.
    ///
    /// On a standalone server, the list has only this server. Its number is the number of a
    /// cluster's first server.
    package var loads: [ServerLoad] {
        guard state.servers.isEmpty else {
            return state.loads(silent: unreachableServers, capacities: capacities)
        }
        let count = state.topics.reduce(0) { $0 + $1.partitionCount }
        return [ServerLoad(number: ClusterState.founder, replicaCount: count)]
    }

    package var servers: [ServerDescription] {
        state.servers.map { server in
            ServerDescription(
                number: server.number, name: server.name, rack: server.start?.rack ?? "",
                grpcAddress: server.start?.grpcAddress ?? "",
                kafkaAddress: server.start?.kafkaAddress ?? "",
                isConnected: isConnected(server.number),
                isReachable: isConnected(server.number) || isReachableIndirectly(server.number),
                namedListeners: server.start?.namedListeners ?? [],
                detour: detour(to: server.number))
        }
    }

    /// The current conditions for leadership transfers.
    ///
    /// The conditions say which servers may lead partitions, and whether a running reassignment
    /// delays transfers to preferred leaders.
    var leaderPolicy: LeaderPolicy {
        let open = state.servers.filter { $0.mode == .open }.map(\.number)
        return LeaderPolicy(
            eligible: Set(open.filter { isConnected($0) && !isDiskFull($0) }),
            isMoving: isReassigning)
    }

    // MARK: Leaders

    /// The latest leader of a Raft group that this server has heard of, directly or through another
    /// server.
    package func leader(of group: RaftGroupID) -> Leader? {
        relayedLeader(of: group).map { Leader(server: $0.server, term: $0.announcement.term) }
            ?? directLeader(of: group)
    }

    /// The leader of a Raft group, ignoring what third servers have reported about unreachable
    /// servers.
    ///
    /// This server passes only this first-hand knowledge on to other servers.
    private func directLeader(of group: RaftGroupID) -> Leader? {
        unconfirmedLeader(of: group) ?? leaders[group]
    }

    /// The last known leader of a Raft group whose local replica no longer hears from that leader.
    ///
    /// Returns `nil` if the leader's server is disconnected, or the local replica is a voter.
    ///
    /// A non-voting replica may hear nothing although the leader is healthy: the replica was
    /// removed from its group, or the group is idle. No election follows that would announce a
    /// leader again, so this server keeps using the last known leader.
    private func unconfirmedLeader(of group: RaftGroupID) -> Leader? {
        guard !unconfirmedLeaders.isEmpty, let leader = unconfirmedLeaders[group],
            leader.server.map(isConnected) == true
        else { return nil }
        let voters = group == .metadata ? controllers : state.placement(of: group)?.wanted.voters
        return voters?.contains(localServer) == true ? nil : leader
    }

    /// The leader of a Raft group as another server has reported it, unless this server knows the
    /// leader of a later term.
    private func relayedLeader(of group: RaftGroupID)
        -> (server: UInt32, announcement: LeaderAnnouncement)?
    {
        guard !relayedLeaders.isEmpty, let found = relayedLeaders[group] else { return nil }
        // The local replica may have raised its term in an election that the others have ignored.
        let latest = leaders[group]?.server == nil ? unconfirmedLeaders[group] : leaders[group]
        return found.announcement.term >= latest?.term ?? .zero ? found : nil
    }

    /// The controller, which may be this server; `nil` if none is known.
    package var controller: UInt32? { leader(of: .metadata)?.server }

    /// The servers in sync with a Raft group's leader; `nil` if no leader has reported them.
    package func inSync(of group: RaftGroupID) -> [UInt32]? {
        relayedLeader(of: group)?.announcement.inSync ?? inSync[group]
    }

    /// The Raft groups that a server leads, ascending; reports of third servers are ignored.
    package func groups(ledBy server: UInt32) -> [RaftGroupID] {
        leaders.keys.filter { directLeader(of: $0)?.server == server }.sorted()
    }

    /// The message that announces a Raft group's latest leader to other servers.
    ///
    /// - Parameter voters: The servers to list as in sync if no leader has reported any. All voters
    ///   of a new partition are in sync, since they have nothing to fetch yet.
    func leaderAnnouncement(of group: RaftGroupID, voters: [UInt32]? = nil) -> LeaderAnnouncement {
        let wanted = { () -> [UInt32] in
            let placements = state.topic(id: group.topic)?.placements ?? []
            let number = Int(group.partition)
            return placements.indices.contains(number)
                ? placements[number].wanted.voters : controllers
        }
        return LeaderAnnouncement(
            group: group, term: directLeader(of: group)?.term ?? .zero,
            inSync: inSync[group] ?? voters ?? wanted())
    }

    /// A partition's leader, replicas and in-sync replicas, as they are reported to clients.
    package func leadership(of group: RaftGroupID, _ placement: Placement) -> PartitionLeadership {
        let leader = leader(of: group)
        let inSync = inSync(of: group)
        let replicas = placement.wanted.servers
        return PartitionLeadership(
            leader: leader?.server, term: leader?.term ?? .zero, replicas: replicas,
            inSync: replicas.filter { server in
                (isConnected(server) || isReachableIndirectly(server))
                    && inSync?.contains(server) != false
            })
    }
}
