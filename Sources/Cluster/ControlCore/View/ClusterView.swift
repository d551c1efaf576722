// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Faults
package import HostCore
package import Records
package import Replication

/// A change of a ``ClusterView``.
package enum ViewChange: Sendable {
    // The owner of a ``ControlNode`` observes the following changes.

    case connected(UInt32)
    case disconnected(UInt32)
    case note(PeerNote, from: UInt32)
    case report(ReplicaReport)
    /// A server was refused because it runs on an old copy of its data directory.
    case oldCopy(UInt32)

    // The node itself publishes the following changes.

    case state(ClusterState)
    /// The groups were deleted.
    case forget([GroupID])
    /// The servers that only other servers can reach, and the groups that they lead.
    case relayed([UInt32: [LeaderNote]])
    /// A new server has asked for admission; `refusal` is the error if it was refused permanently.
    case admission(StoreID, name: String, refusal: Fault?)
    /// This server has applied all changes that were made before it started.
    case joined
    /// All servers that were declared permanently lost.
    case lost(Set<UInt32>)
}

extension ViewChange {
    /// The command that the owner sends the replicas immediately: an election must not wait while
    /// the control thread opens other replicas.
    package var hostCommand: HostCommand? {
        switch self {
        case .connected(let server): .peerFound(server)
        case .disconnected(let server): .peerLost(server)
        default: nil
        }
    }
}

/// A server's knowledge of its cluster: the committed state, its connections, the leaders of groups.
package struct ClusterView: Sendable {
    /// The last known leader of a Raft group.
    package struct Leader: Sendable, Equatable {
        package var server: UInt32?
        package var term: Term
    }

    /// Milliseconds for which a disconnected server is still listed to clients.
    package static let returnTime: Int64 = 10_000

    /// This server's number.
    package let own: UInt32
    package private(set) var state = ClusterState()
    /// Whether any partition is being reassigned.
    package private(set) var isMoving = false
    /// The voters of the metadata log's group, as this server's replica knows them.
    package private(set) var controllers: [UInt32] = []
    /// The capacity for replicas that each server has reported, including this server.
    package private(set) var capacities: [UInt32: ServerCapacity] = [:]
    package private(set) var refusals = RefusedServers()
    package private(set) var hasJoined = false
    /// The servers that were declared permanently lost; their numbers are never reused.
    package private(set) var lost: Set<UInt32> = []
    /// When a leader or a server was last lost, in milliseconds of the monotonic clock.
    package private(set) var lastLoss: Int64?

    private let start: Int64
    private var connected: Set<UInt32> = []
    /// The times at which connections were lost.
    private var disconnectTimes: [UInt32: Int64] = [:]
    /// Servers that have announced their stop, and have not connected again.
    private var stopped: Set<UInt32> = []
    /// Servers that refuse records because their disks are full.
    private var full: Set<UInt32> = []
    private var leaders: [GroupID: Leader] = [:]
    /// The last known remote leader of each group whose local replica currently knows no leader.
    private var unconfirmedLeaders: [GroupID: Leader] = [:]
    /// The in-sync replicas of each group, as its last leader has reported them.
    private var inSync: [GroupID: [UInt32]] = [:]
    /// The servers that only other servers can reach, and the groups that they lead.
    private var relayedServers: Set<UInt32> = []
    private var relayed: [GroupID: (server: UInt32, note: LeaderNote)] = [:]

    package init(own: UInt32, at now: Int64) {
        self.own = own
        start = now
    }

    // MARK: Changes

    package mutating func apply(_ change: ViewChange, at now: Int64) {
        switch change {
        case .connected(let server):
            connected.insert(server)
            stopped.remove(server)
            refusals.forgetOldCopy(of: server)
            if relayedServers.remove(server) != nil {
                relayed = relayed.filter { $0.value.server != server }
            }
        case .disconnected(let server):
            if connected.remove(server) != nil { disconnectTimes[server] = now }
            // The server may have led groups, whose followers now start elections.
            lastLoss = now
        case .note(let note, let server): apply(note, from: server, at: now)
        case .report(let report): apply(report, at: now)
        case .oldCopy(let server): refusals.noteOldCopy(of: server, at: now)
        case .state(let state):
            self.state = state
            isMoving = state.movingCount > 0
        case .forget(let groups):
            for group in groups {
                leaders[group] = nil
                unconfirmedLeaders[group] = nil
                inSync[group] = nil
            }
        case .relayed(let notes): relay(notes)
        case .admission(let store, let name, let refusal):
            refusals.note(store, name, refusal: refusal, at: now)
        case .joined: hasJoined = true
        case .lost(let servers): lost = servers
        }
    }

    private mutating func apply(_ note: PeerNote, from server: UInt32, at now: Int64) {
        switch note {
        case .leader(let note):
            set(Leader(server: server, term: note.term), note.inSync, of: note.group, at: now)
        case .room(let isFull): setFull(server, isFull)
        case .capacity(let capacity): capacities[server] = capacity
        case .stopping: stopped.insert(server)
        case .clock: break
        }
    }

    private mutating func apply(_ report: ReplicaReport, at now: Int64) {
        switch report {
        case .leader(let group, let server, let term):
            // An earlier local replica may have left a higher term that no other replica knows.
            if server != nil, leaders[group]?.server == nil,
                term >= unconfirmedLeaders[group]?.term ?? .zero
            {
                leaders[group]?.term = term
            }
            set(Leader(server: server, term: term), nil, of: group, at: now)
        case .inSync(let group, let term, let servers):
            set(Leader(server: own, term: term), servers, of: group, at: now)
        case .controllers(let voters): controllers = voters
        case .diskIsFull(let isFull): setFull(own, isFull)
        case .capacity(let capacity): capacities[own] = capacity
        case .elected, .controlling, .settled, .unconfirmed, .expired, .planned, .transferEnded,
            .unsound, .suspectArchives,
            .failed:
            break
        }
    }

    private mutating func setFull(_ server: UInt32, _ isFull: Bool) {
        if isFull { full.insert(server) } else { full.remove(server) }
    }

    /// Records the leader of a group, ignoring reports from earlier terms.
    ///
    /// A group's leader may be known before its topic. Late notes about deleted topics are dropped,
    /// since nothing would remove them.
    private mutating func set(
        _ leader: Leader, _ servers: [UInt32]?, of group: GroupID, at now: Int64
    ) {
        let known = leaders[group]
        if let known, known.term > leader.term {
            // The local replica may have raised its term in an election that no other replica
            // noticed.
            if known.server == nil, let server = leader.server, server != own,
                leader.term >= unconfirmedLeaders[group]?.term ?? .zero
            {
                unconfirmedLeaders[group] = leader
            }
            return
        }
        guard known != nil || !state.isDeleted(group.topic) else { return }
        if leader.server != nil {
            unconfirmedLeaders[group] = nil
        } else if let server = known?.server, server != own {
            unconfirmedLeaders[group] = known
        }
        leaders[group] = leader
        if let servers { inSync[group] = servers }
        if leader.server == nil, known?.server != nil { lastLoss = now }
    }

    private mutating func relay(_ notes: [UInt32: [LeaderNote]]) {
        relayedServers = Set(notes.keys).subtracting(connected)
        relayed = [:]
        for server in relayedServers.sorted() {
            for note in notes[server] ?? []
            where note.term >= relayed[note.group]?.note.term ?? .zero {
                relayed[note.group] = (server, note)
            }
        }
    }

    // MARK: Servers

    /// Whether this server is connected to a server; it can always reach itself.
    package func isConnected(_ server: UInt32) -> Bool {
        server == own || connected.contains(server)
    }

    /// Whether a server is unreachable from here but reachable from another server, so that clients
    /// may reach it too.
    package func isRelayed(_ server: UInt32) -> Bool { relayedServers.contains(server) }

    /// The numbers of the other servers, ascending.
    package var others: [UInt32] { state.servers.map(\.number).filter { $0 != own } }

    /// The other servers that can be reached, ascending.
    package var reachable: [UInt32] { others.filter(connected.contains) }

    /// The servers with a connection, ascending; the state may lack some of them yet.
    var connections: [UInt32] { connected.sorted() }

    /// The servers that cannot be reached.
    package var silent: Set<UInt32> { Set(others).subtracting(connected) }

    /// Whether a server refuses records because its disk is full.
    package func isFull(_ server: UInt32) -> Bool { full.contains(server) }

    /// Milliseconds since this server lost its connection to a server; `nil` while they are
    /// connected.
    package func silence(of server: UInt32, at now: Int64) -> Int64? {
        isConnected(server) ? nil : now - (disconnectTimes[server] ?? start)
    }

    /// Whether a server is known to be running, or disconnected only recently and without
    /// announcing a stop.
    package func isExpected(_ server: UInt32, at now: Int64) -> Bool {
        guard !isRelayed(server), let silence = silence(of: server, at: now) else { return true }
        return silence < Self.returnTime && !stopped.contains(server)
    }

    /// Whether this server reaches a majority of the metadata log's voters; `true` before it knows
    /// them.
    package var reachesControllers: Bool {
        controllers.isEmpty || 2 * controllers.count(where: isConnected) > controllers.count
    }

    /// The load of each server; before a cluster is founded, that of its future founder.
    package var loads: [ServerLoad] {
        guard state.servers.isEmpty else {
            return state.loads(silent: silent, capacities: capacities)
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
                isReachable: isConnected(server.number) || isRelayed(server.number),
                namedListeners: server.start?.namedListeners ?? [])
        }
    }

    /// The servers that may lead partitions now, and whether preferred leaders have to wait.
    var leaderPolicy: LeaderPolicy {
        let open = state.servers.filter { $0.mode == .open }.map(\.number)
        return LeaderPolicy(
            eligible: Set(open.filter { isConnected($0) && !isFull($0) }), isMoving: isMoving)
    }

    // MARK: Leaders

    /// The latest leader of a group that this server has heard of, directly or by another server.
    package func leader(of group: GroupID) -> Leader? {
        relayedLeader(of: group).map { Leader(server: $0.server, term: $0.note.term) }
            ?? directLeader(of: group)
    }

    /// The leader that this server knows without a relay, and reports to other servers.
    private func directLeader(of group: GroupID) -> Leader? {
        unconfirmedLeader(of: group) ?? leaders[group]
    }

    /// The last leader, if it is still connected but the local non-voting replica no longer hears
    /// from it.
    ///
    /// No election resolves this case: the local replica was removed from its group, or the group
    /// is idle.
    private func unconfirmedLeader(of group: GroupID) -> Leader? {
        guard !unconfirmedLeaders.isEmpty, let leader = unconfirmedLeaders[group],
            leader.server.map(isConnected) == true
        else { return nil }
        let voters = group == .metadata ? controllers : state.placement(of: group)?.wanted.voters
        return voters?.contains(own) == true ? nil : leader
    }

    private func relayedLeader(of group: GroupID) -> (server: UInt32, note: LeaderNote)? {
        guard !relayed.isEmpty, let found = relayed[group] else { return nil }
        return found.note.term >= leaders[group]?.term ?? .zero ? found : nil
    }

    /// The controller, which may be this server; `nil` if none is known.
    package var controller: UInt32? { leader(of: .metadata)?.server }

    /// The servers in sync with a group's leader; `nil` if no leader has reported them.
    package func inSync(of group: GroupID) -> [UInt32]? {
        relayedLeader(of: group)?.note.inSync ?? inSync[group]
    }

    /// The groups that a server has said it leads, ascending.
    package func groups(ledBy server: UInt32) -> [GroupID] {
        leaders.keys.filter { directLeader(of: $0)?.server == server }.sorted()
    }

    /// The note that announces a group's latest leader.
    ///
    /// - Parameter voters: The in-sync servers to assume if no leader has reported any: the
    ///   replicas of a new partition have nothing to fetch yet.
    func note(of group: GroupID, voters: [UInt32]? = nil) -> LeaderNote {
        let wanted = { () -> [UInt32] in
            let placements = state.topic(id: group.topic)?.placements ?? []
            let number = Int(group.partition)
            return placements.indices.contains(number)
                ? placements[number].wanted.voters : controllers
        }
        return LeaderNote(
            group: group, term: directLeader(of: group)?.term ?? .zero,
            inSync: inSync[group] ?? voters ?? wanted())
    }

    package func leadership(of group: GroupID, _ placement: Placement) -> PartitionLeadership {
        let leader = leader(of: group)
        let inSync = inSync(of: group)
        let replicas = placement.wanted.servers
        return PartitionLeadership(
            leader: leader?.server, term: leader?.term ?? .zero, replicas: replicas,
            inSync: replicas.filter { server in
                (isConnected(server) || isRelayed(server)) && inSync?.contains(server) != false
            })
    }
}
