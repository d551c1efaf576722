// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import ClusterCore
public import Faults
internal import Logging
internal import Records
public import Replication
internal import Synchronization

// Messages and calls of the other servers.
extension Broker {
    /// Takes a message between replicas.
    ///
    /// - Parameter whenProcessed: Called once when the log thread has processed the message, or drops
    ///   it.
    public func receive(
        _ message: NodeMessage, whenProcessed: @escaping @Sendable () -> Void = {}
    ) {
        let isLost = UInt32(exactly: message.from).map(threads.lost.contains) ?? true
        // A mere sign of life counts at the next tick.
        let isTaken =
            !isLost
            && threads.queue.push(
                .peer(message, whenProcessed: whenProcessed), canWait: message.messages.isEmpty)
        if !isTaken { whenProcessed() }
    }

    /// Takes a one-way message of another server; unknown kinds are from newer releases.
    public func receive(kind: UInt16, payload: [UInt8], from server: UInt32) {
        switch ClusterNote(rawValue: kind) {
        case .leader:
            guard let note = LeaderNote(payload) else { return }
            threads.cluster.note(
                ClusterView.Leader(server: server, term: note.term), inSync: note.inSync,
                of: note.group)
        case .room: threads.cluster.setFull(server, payload == [0])
        case .capacity:
            guard let capacity = ServerCapacity(payload) else { return }
            threads.cluster.setCapacity(server, capacity)
        case .clock:
            guard let wall = payload.fields?.first else { return }
            threads.queue.push(
                .run { thread in
                    thread.node.clocks.note(
                        Timestamp(milliseconds: wall), of: UInt64(server), at: thread.node.now)
                    thread.threads.cluster.clocks = thread.node.clocks
                })
        case nil: break
        }
    }

    /// Answers a call of another server.
    ///
    /// - Parameter dismissal: Returns why the caller must stop, by the latest state of the cluster that
    ///   the link was given; `nil` if it may go on.
    public func answer(
        kind: UInt16, payload: [UInt8], dismissal: @escaping @Sendable () -> Fault? = { nil }
    ) async -> Result<[UInt8], Fault> {
        do throws(Fault) {
            switch ClusterCall(rawValue: kind) {
            case .admit:
                return .success(
                    try await notingRefusals(of: payload) { () throws(Fault) in
                        try await self.admit(payload)
                    })
            case .change: return .success(try await change(payload, dismissal))
            case .report: return .success(try await report().encoded)
            case .transfer:
                guard let transfer = LeaderTransfer(payload) else {
                    throw Fault(.invalidArgument, "a transfer that cannot be read")
                }
                try await carryOut(transfer)
                return .success([])
            case .follow:
                guard payload.count == MemoryLayout<Int64>.size else {
                    throw Fault(.invalidArgument, "an offset of \(payload.count) bytes")
                }
                try await followChanges(
                    before: Offset(payload.withUnsafeBytes { $0.bigEndian(at: 0) }))
                try await threads.flush()
                return .success([])
            case .committed: return .success(try await ControllerRead(broker: self).answer())
            case .defaults: return .success(try await TopicDefaultsAdmin(self).answer(payload))
            case .describe: return .success(try await answerDescribe(payload))
            case .find: return .success(try await answerFind(payload))
            case .backlog: return .success(try await answerBacklog(payload))
            case .remains:
                guard let request = RemainsRequest(payload) else {
                    throw Fault(.invalidArgument, "a question that cannot be read")
                }
                return .success(try await answer(request).encoded)
            case .restore:
                guard let orders = [GroupRestoration](encoded: payload) else {
                    throw Fault(.invalidArgument, "an order that cannot be read")
                }
                try await threads.onLogThread { $0.restore(orders) }
                return .success([])
            // The server has a cluster.
            case .invite: return .success([])
            case .present: return .success([])
            case .redeem: return .success(relayTickets.redeem(payload) ?? [])
            case .clients: return .success(clients.report.encoded)
            case .audit:
                try await appendAudit(of: payload.split(separator: 0x0a).map { Array($0) })
                return .success([])
            case .positions: return .success(try await answerPositions(payload))
            case nil:
                throw Fault(.invalidArgument, "this release does not know calls of kind \(kind)")
            }
        } catch {
            return .failure(error)
        }
    }

    private func change(
        _ payload: [UInt8], _ dismissal: @escaping @Sendable () -> Fault?
    ) async throws(Fault) -> [UInt8] {
        guard let request = ClusterEvent.RequestID(Array(payload.prefix(16))),
            let event = ClusterEvent(Array(payload.dropFirst(16)))
        else { throw Fault(.invalidArgument, "a change that this release does not know") }
        // Only the leader commits changes for others, so that no two servers wait for each other.
        guard metadata.log.partition.isLeading else {
            throw Fault(.notLeader, "server \(serverNumber) is not the controller")
        }
        return try await changes.run { () throws(Fault) in
            // A new controller may not have applied the start that the caller's data lacks.
            try self.catchUp()
            if let dismissal = dismissal() { throw dismissal }
            let (outcomes, end) = try self.commitHere([(event, request)])
            var answer: [UInt8] = []
            answer.appendBigEndian(end.rawValue)
            return answer + outcomes[0].encoded
        }
    }

    /// A server can be reached: tells it what this one leads.
    public func connected(to server: UInt32) {
        refusedServers.forgetOldCopy(of: server)
        threads.cluster.setConnected(server, true)
        threads.queue.push(
            .run { thread in
                thread.tellLeaderships(to: server)
                thread.node.peerIsFound(UInt64(server))
            })
    }

    /// The connection to a server has closed, as it does when its process ends.
    public func disconnected(from server: UInt32) {
        threads.cluster.setConnected(server, false)
        threads.queue.push(.run { $0.node.peerIsGone(UInt64(server)) })
    }

    /// Transfers the leadership of partitions to other servers, before this one stops.
    ///
    /// Returns once those lead, or after the limit. This server must answer its clients until then:
    /// they would ask the others too early, and wait a second before they ask again.
    public func handOver(within limit: Duration) async {
        // The others take nothing from a retired server.
        guard !threads.isRetired.load(ordering: .sequentiallyConsistent) else { return }
        let waiter = Waiter()
        guard threads.queue.push(.run { $0.handOver(thenWaking: waiter) }) else { return }
        do throws(Fault) {
            try await waiter.wait(
                atMost: limit, orFail: Fault(.deadlineExceeded, "a partition keeps its leader"))
        } catch {
            // The others elect leaders when this server is gone.
        }
    }

    // MARK: Servers

    /// Asks for the admission of a store.
    public struct Admission: Sendable {
        public var store: StoreID
        public var name: String
        public var start: ServerStart

        /// A request with these values.
        public init(store: StoreID, name: String, start: ServerStart) {
            self.store = store
            self.name = name
            self.start = start
        }

        /// The kind of the call that asks a member of the cluster.
        public static let kind = ClusterCall.admit.rawValue

        /// The call's payload.
        public var payload: [UInt8] {
            let admit = ClusterEvent.server(.admit(store: store, name: name, silent: nil)).encoded
            let start = ClusterEvent.server(.start(0, start)).encoded
            var bytes: [UInt8] = []
            bytes.appendBigEndian(UInt32(admit.count))
            return bytes + admit + start
        }

        /// Reads the answer: the cluster's state, in which the store has its number.
        public static func state(of answer: [UInt8]) -> ClusterState? {
            guard case .state(let state)? = ClusterEvent(answer) else { return nil }
            return state
        }
    }

    private func admit(_ payload: [UInt8]) async throws(Fault) -> [UInt8] {
        let size = payload.prefix(4).reduce(0) { $0 << 8 | Int($1) }
        guard payload.count > 4, size <= payload.count - 4,
            let admit = ClusterEvent(Array(payload[4..<(4 + size)])),
            case .server(.admit(let store, let name, _)) = admit,
            case .server(.start(_, let start))? = ClusterEvent(Array(payload[(4 + size)...]))
        else { throw Fault(.invalidArgument, "a request for admission that cannot be read") }
        return try await runChange { () throws(Fault) in
            try self.catchUp()
            let state = self.threads.cluster.current
            let isKnown = state.servers.contains { $0.store == store }
            let silent = (isKnown ? nil : state.namesake(of: store, named: name))
                .flatMap { self.threads.cluster.silence(of: $0) == nil ? nil : $0 }
            let admission = ClusterEvent.server(.admit(store: store, name: name, silent: silent))
            guard case .server(let number) = try self.change(admission) else {
                throw Fault(.internalError, "an admission without a number")
            }
            try self.change(.server(.start(number, start)))
            self.logger.notice(
                "admitted a server", metadata: ["server": "\(number)", "name": "\(name)"])
            return ClusterEvent.state(self.threads.cluster.current).encoded
        }
    }

    /// Whether the server has a state of its cluster, or needs none.
    public var knowsCluster: Bool {
        threads.link == nil || threads.cluster.current.server(serverNumber) != nil
    }

    /// Founds the cluster if that was not done yet, and tells it of this server's start.
    ///
    /// Returns once this server has the cluster's state, and the others know of the start.
    public func join(_ start: ServerStart) async throws(Fault) {
        let store = threads.identity.store
        let name = nodeID
        // A new server knows the leader before its own replica of the metadata log does, so it must
        // not wait for that.
        try await changes.run { () throws(Fault) in
            let state = self.threads.cluster.current
            if self.serverNumber == ClusterState.founder, state.clusterID == nil {
                try self.enforceRulesIfNew()
                try self.change(.server(.found(store: store, name: name)))
            }
            try self.change(.server(.start(self.serverNumber, start)))
            self.hasJoined.store(true, ordering: .relaxed)
            try self.rename(to: name)
            let cluster = self.threads.cluster.current
            guard cluster.servers.count == 1 else { return }
            // The log of a server without a cluster may begin with a snapshot. So no older release can
            // join it.
            try self.raiseFeatureLevel()
            if cluster.topicDefaults.isEmpty {
                try self.change(.topic(.setDefaults(self.settings.configuredDefaults.entries)))
            }
        }
        warnIfRulesAreNotEnforced()
        // Clients may ask any server for replicas on this one.
        await waitForFollowers()
        try await prepareGroups()
    }

    /// Records a new `node.id` of this server, unless another one has it.
    private func rename(to name: String) throws(Fault) {
        let store = threads.identity.store
        guard let known = threads.cluster.current.server(serverNumber), known.name != name else {
            return
        }
        do throws(Fault) {
            try change(.server(.admit(store: store, name: name, silent: nil)))
        } catch  where error.code == .invalidArgument {
            logger.warning(
                "this server keeps its earlier name in the cluster",
                metadata: ["name": "\(known.name)", "reason": "\(error.message)"])
        }
    }

    /// Milliseconds of silence before a new server may take a place: longer than most restarts.
    private static let takeoverSilence: Int64 = 30_000

    /// As the controller, throws for a takeover from a server that may come back or is needed.
    ///
    /// The server that was asked may have lost its connection to it alone.
    func checkTakeover(_ event: ClusterEvent) throws(Fault) {
        guard case .server(.admit(_, let name, let silent?)) = event else { return }
        let holder = "server \(silent) has the name \(TopicName.quoted(name)) already"
        guard let silence = threads.cluster.silence(of: silent) else {
            throw Fault(.invalidArgument, "\(holder), and is connected")
        }
        guard silence >= Self.takeoverSilence else {
            // The new server asks again.
            throw Fault(
                .joinFailed, "\(holder), and must be silent for \(Self.takeoverSilence / 1000) s")
        }
        let away = threads.cluster.servers.filter { !$0.isConnected }.map(\.number)
        try threads.cluster.current.checkReplaceable(silent, without: Set(away))
    }

    /// Connects to the servers of the cluster.
    func followServers(_ cluster: ClusterState) {
        // Until a new server finds its own admission in the log, it keeps the peers that admitted it.
        guard let link = threads.link, let own = cluster.server(serverNumber) else { return }
        // If the disk takes no write, the store keeps starts that it could forget.
        if let start = own.start { try? openStore.noteRecorded(start.id) }
        let lost = threads.lost.all
        link.refuse(lost)
        link.setPeers(
            cluster.peers(of: threads.identity.store).filter { !lost.contains($0.number) },
            lastServer: cluster.lastServer)
    }
}
