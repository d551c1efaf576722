// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Faults

// Decisions on changes of servers.
extension ClusterState {
    mutating func decide(_ change: ServerChange) throws(Fault) -> ClusterOutcome {
        switch change {
        case .found(let store, let name): return try found(store, name)
        case .admit(let store, let name, let silent): return try admit(store, name, silent)
        case .start(let number, let start): try record(start, of: number)
        case .setMode(let number, let mode): try setMode(of: number, to: mode)
        case .remove(let number): try remove(number)
        case .takeProducerIDs(let number, let count):
            return try takeProducerIDs(number, count: count)
        case .filesAreGone(let number, let topics): try confirmDeletions(of: topics, by: number)
        case .raiseFeatureLevel(let level): try raiseFeatureLevel(to: level)
        case .giveUp(let lost): try giveUp(Set(lost))
        case .setThrottles(let changes): try setThrottles(changes)
        }
        throttles = throttles.filter { $0.server == Throttle.allServers || isMember($0.server) }
        return .done
    }

    /// Throws unless throttles are for servers of the cluster.
    package func check(_ changes: [Throttle]) throws(Fault) {
        for change in changes where change.server != Throttle.allServers {
            guard isMember(change.server) else { throw Self.noServer(change.server) }
        }
    }

    private mutating func setThrottles(_ changes: [Throttle]) throws(Fault) {
        try check(changes)
        for change in changes {
            throttles.removeAll { $0.server == change.server && $0.kind == change.kind }
            guard change.bytesPerSecond != nil else { continue }
            throttles.insert(change, at: throttles.partitionPoint { $0.precedes(change) })
        }
    }

    private func index(ofServer number: UInt32) throws(Fault) -> Int {
        let index = servers.partitionPoint { $0.number < number }
        guard index < servers.count, servers[index].number == number else {
            throw Self.noServer(number)
        }
        return index
    }

    package static func noServer(_ number: UInt32) -> Fault {
        Fault(.memberNotFound, "the cluster has no server \(number)")
    }

    private mutating func found(_ store: StoreID, _ name: String) throws(Fault) -> ClusterOutcome {
        if let clusterID {
            guard clusterID == store, let server = servers.first(where: { $0.store == store })
            else {
                throw Fault(
                    .invalidArgument, "cluster \(clusterID.text) has already been bootstrapped")
            }
            return .server(server.number)
        }
        clusterID = store
        lastServer = Self.founder
        servers = [Server(number: lastServer, store: store, name: name)]
        return .server(lastServer)
    }

    private mutating func admit(
        _ store: StoreID, _ name: String, _ silent: UInt32?
    ) throws(Fault) -> ClusterOutcome {
        guard clusterID != nil else {
            throw Fault(
                .invalidArgument, "cannot admit a server: the cluster has not been bootstrapped yet"
            )
        }
        // A new server that crashed before it knew its number asks again.
        if let known = servers.first(where: { $0.store == store }), known.name == name {
            return .server(known.number)
        }
        let holder = namesake(of: store, named: name)
        // Of two stores that ask for one name at once, the second must not take over from the first.
        guard holder == nil || holder == silent else {
            throw Fault(
                .invalidArgument,
                "server \(holder ?? 0) already has the name \(TopicName.quoted(name))")
        }
        if let index = servers.firstIndex(where: { $0.store == store }) {
            servers[index].name = name
            return .server(servers[index].number)
        }
        guard servers.count < Self.serversMax, lastServer < Self.serverNumberMax else {
            throw Fault(
                .overloaded, "a cluster can have at most \(Self.serversMax) servers",
                hint: "Remove a server with `cordwood cluster remove` first.")
        }
        let number = lastServer + 1
        if let holder {
            try handOver(from: holder, to: number)
            servers[try index(ofServer: holder)].mode = .draining
        }
        lastServer = number
        servers.append(Server(number: number, store: store, name: name))
        return .server(number)
    }

    /// Whether a server was removed or given up.
    ///
    /// Numbers only grow, so a state from before the server's admission says `false`.
    public func hasRemoved(_ number: UInt32) -> Bool {
        number > 0 && number <= lastServer && server(number) == nil
    }

    /// The latest other server with a name.
    public func namesake(of store: StoreID, named name: String) -> UInt32? {
        servers.last { $0.name == name && $0.store != store }?.number
    }

    /// Throws if a server may have the only copy of acknowledged records, so that a new one must not
    /// take its place.
    ///
    /// - Parameter away: The servers that cannot be reached, this one included.
    public func checkReplaceable(_ server: UInt32, without away: Set<UInt32>) throws(Fault) {
        for topic in topics {
            for (number, placement) in topic.placements.enumerated() {
                let isNeeded = placement.possibleVoters.contains { voters in
                    voters.contains(server)
                        && 2 * voters.count(where: away.contains) >= voters.count
                }
                guard isNeeded else { continue }
                throw Fault(
                    .invalidArgument,
                    "server \(server) already has this name, is unreachable, and may have the "
                        + "only copy of records in \(topic.name)-\(number)")
            }
        }
    }

    private mutating func handOver(from server: UInt32, to heir: UInt32) throws(Fault) {
        var changed = topics
        for topic in changed.indices {
            for partition in changed[topic].placements.indices {
                changed[topic].placements[partition] =
                    try changed[topic].placements[partition].changed(replacing: server, by: heir)
            }
        }
        topics = changed
    }

    private mutating func record(_ start: ServerStart, of number: UInt32) throws(Fault) {
        let index = try index(ofServer: number)
        if let last = servers[index].start {
            let isSame = start.incarnation == last.incarnation && start.mark == last.mark
            guard isSame || start.incarnation > last.incarnation else {
                throw Fault(
                    .dataDirectoryUnusable,
                    "the data directory of server \(number) is an old copy: its start count is "
                        + "\(start.incarnation), but the cluster has already recorded "
                        + "\(last.incarnation)")
            }
        }
        guard start.featureLevel >= featureLevel else {
            throw Fault(
                .unsupportedFormat,
                "server \(number) supports feature level \(start.featureLevel), but the cluster "
                    + "uses \(featureLevel)")
        }
        servers[index].start = start
    }

    private mutating func setMode(of number: UInt32, to mode: ServerMode) throws(Fault) {
        let index = try index(ofServer: number)
        switch mode {
        case .open: break
        case .maintenance:
            let away = servers.filter { $0.mode == .maintenance }.map(\.number)
            try checkMajorities(without: Set(away + [number]), of: number)
        case .draining:
            guard servers.contains(where: { $0.number != number && $0.mode != .draining }) else {
                throw Fault(
                    .invalidArgument,
                    "no other server can take over the replicas of server \(number)")
            }
        }
        servers[index].mode = mode
    }

    /// Throws if a partition with a voter on a server would have no majority without some servers.
    public func checkMajorities(without away: Set<UInt32>, of server: UInt32) throws(Fault) {
        for topic in topics {
            for (number, placement) in topic.placements.enumerated() {
                let voters = placement.wanted.voters
                guard voters.contains(server),
                    2 * voters.count(where: away.contains) >= voters.count
                else { continue }
                throw Fault(
                    .invalidArgument,
                    "\(topic.name)-\(number) would lose its majority: it has \(voters.count) "
                        + "voters, on servers "
                        + "\(voters.sorted().map(String.init).joined(separator: ", "))"
                )
            }
        }
    }

    private mutating func remove(_ number: UInt32) throws(Fault) {
        let index = try index(ofServer: number)
        let count = topics.reduce(0) { count, topic in
            count + topic.placements.count { $0.replicas.contains { $0.server == number } }
        }
        guard count == 0 else {
            throw Fault(
                .invalidArgument,
                "server \(number) still has \(count == 1 ? "a replica" : "\(count) replicas")")
        }
        guard servers.count > 1 else {
            throw Fault(.invalidArgument, "server \(number) is the only server in the cluster")
        }
        // Otherwise it could still get a replica, or a vote on the metadata log.
        guard servers[index].mode == .draining else {
            throw Fault(.invalidArgument, "server \(number) has not been drained")
        }
        servers.remove(at: index)
        confirm(by: number) { _ in true }
    }

    private mutating func takeProducerIDs(
        _ number: UInt32, count: UInt32
    ) throws(Fault) -> ClusterOutcome {
        let index = try index(ofServer: number)
        guard !isImporting else { throw Self.importing }
        guard count > 0 else {
            throw Fault(.invalidArgument, "a producer id block must not be empty")
        }
        let (end, isOver) = producerIDsEnd.addingReportingOverflow(Int64(count))
        guard !isOver else { throw Fault(.internalError, "producer ids are exhausted") }
        let ids = producerIDsEnd..<end
        servers[index].producerIDs = ids
        producerIDsEnd = end
        return .producerIDs(ids)
    }

    private mutating func confirmDeletions(
        of topics: [TopicID], by number: UInt32
    ) throws(Fault) {
        guard isMember(number) else { throw Self.noServer(number) }
        let confirmed = Set(topics)
        confirm(by: number, where: confirmed.contains)
    }

    /// Notes that a server has no files of some deleted topics, and forgets those without any.
    mutating func confirm(by number: UInt32, where isGone: (TopicID) -> Bool) {
        for index in deletions.indices where isGone(deletions[index].id) {
            deletions[index].unconfirmed.removeAll { $0 == number }
        }
        deletions.removeAll { $0.unconfirmed.isEmpty }
    }

    private mutating func raiseFeatureLevel(to level: UInt16) throws(Fault) {
        guard level >= featureLevel else {
            throw Fault(
                .invalidArgument,
                "the feature level is already \(featureLevel) and cannot be lowered to \(level)")
        }
        if let server = servers.first(where: { ($0.start?.featureLevel ?? 0) < level }) {
            throw Fault(
                .invalidArgument, "server \(server.number) does not support feature level \(level)")
        }
        featureLevel = level
    }
}
