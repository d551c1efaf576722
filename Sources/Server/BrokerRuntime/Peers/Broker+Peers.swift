// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import ClusterCore
internal import Completions
internal import ControlCore
public import Faults
internal import HostCore
internal import Logging
internal import PartitionRuntime
public import Replication
internal import Synchronization

// The interface to the connections between servers.
extension Broker {
    /// Takes a message between replicas.
    ///
    /// - Parameter whenProcessed: Called once when the log thread has processed the message, or drops
    ///   it.
    public func receive(
        _ message: NodeMessage, whenProcessed: @escaping @Sendable () -> Void = {}
    ) { replicas.receive(message, whenProcessed: whenProcessed) }

    /// Takes a one-way message of another server; unknown kinds are from newer releases.
    public func receive(kind: UInt16, payload: [UInt8], from server: UInt32) {
        guard let note = PeerNotification(kind: kind, payload: payload) else { return }
        if case .clock(let wall) = note { replicas.disk.clock.note(wall, of: server) }
        observe(.notification(note, from: server))
    }

    /// Answers a call of another server.
    ///
    /// - Parameter dismissal: Returns why the caller must stop, by the latest state of the cluster that
    ///   the link was given; `nil` if it may go on.
    public func answer(
        kind: UInt16, payload: [UInt8], dismissal: @escaping @Sendable () -> Fault? = { nil }
    ) async -> Result<[UInt8], Fault> {
        await peers.answer(kind: kind, payload: payload, from: PeerCaller(dismissal: dismissal))
    }

    /// Sets the source of the faults of links, for the cluster's status and the metrics.
    package func setLinkInspector(_ inspect: @escaping @Sendable () -> LinkFaults) {
        reporter.linkInspector.withLock { $0 = inspect }
    }

    /// A server can be reached: tells it what this one leads.
    public func connected(to server: UInt32) { observe(.connected(server)) }

    /// The connection to a server has closed, as it does when its process ends.
    public func disconnected(from server: UInt32) { observe(.disconnected(server)) }

    private func observe(_ change: ViewChange) {
        view.observe([change])
        if let command = change.hostCommand { replicas.perform(.host(command)) }
    }

    /// Notes that a server was refused because it runs on an old copy of its data directory.
    public func noteOldCopy(of server: UInt32) { view.observe([.oldCopyRefused(server)]) }

    /// After a start, returns once the other servers have confirmed this one's clock or outvoted it.
    ///
    /// Waits half a second for servers that may be down, and two seconds while any is connected. Returns
    /// at once after the first wait has ended.
    package func awaitClocks() async {
        guard !hasAwaitedClocks.load(ordering: .relaxed) else { return }
        let start = ContinuousClock.now
        while case let verdict = replicas.disk.clock.time.verdict,
            !verdict.isCompared || verdict.spread > 0
        {
            let limit: Duration =
                view.read { $0.reachableServers.isEmpty } ? .milliseconds(500) : .seconds(2)
            guard ContinuousClock.now - start < limit else { break }
            // The sleep fails if the caller is cancelled; other callers still have to wait.
            guard (try? await Task.sleep(for: .milliseconds(5))) != nil else { return }
        }
        hasAwaitedClocks.store(true, ordering: .relaxed)
    }

    /// Lets the replicas work, if they were held back when the broker was opened.
    public func release() { replicas.release() }

    /// Takes no more part in the cluster, because another server has told this one to stop.
    ///
    /// From now on the server neither votes nor acknowledges anything.
    public func retire(because fault: Fault) {
        replicas.retire(because: fault)
        view.observe([.report(.failed(fault))])
    }

    /// Whether the server has a state of its cluster, or needs none.
    public var knowsCluster: Bool { !layout.hasPeers || clusterState.server(serverNumber) != nil }

    /// Founds the cluster if that was not done yet, and tells it of this server's start.
    ///
    /// Returns once this server has the cluster's state, and the others know of the start.
    public func join(_ start: ServerStart) async throws(Fault) {
        try await control.request { $0.joiner.join(start, then: $1) }
        access.warnIfRulesAreNotEnforced()
        guard serverNumber == ClusterState.founder else { return }
        // A former standalone server brings its consumer groups.
        let partitions = try catalog.entry(GroupsTopic.name).partitions
        try await groups.moveFacts(to: partitions)
        try await control.request { (node, completion: Completion<Void>) in
            node.allowGroupLogMoves()
            completion(.success(()))
        }
        // Clients of a lone server expect groups from the start. Others have to find a leader anyway.
        guard clusterState.servers.count < 2 else { return }
        for partition in partitions { try await partition.waitForLeadership() }
    }

    /// Transfers the leadership of partitions to other servers, before this one stops.
    ///
    /// Returns once those lead, or after the limit. This server must answer its clients until then:
    /// they would ask the others too early, and wait a second before they ask again.
    public func handOver(within limit: Duration) async {
        let milliseconds = Int64(min(limit, .seconds(86_400)) / .milliseconds(1))
        // After a failure or the limit, the others elect leaders when this server is gone. The limit
        // holds even while the control thread opens replicas.
        await withTaskGroup { [control] group in
            group.addTask {
                try? await control.request { $0.leaders.handOver(within: milliseconds, then: $1) }
            }
            group.addTask { try? await Task.sleep(for: limit) }
            await group.next()
            group.cancelAll()
        }
    }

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
        public static let kind = AdmitCall.kind.rawValue

        /// The call's payload.
        public var payload: [UInt8] { AdmitCall(store: store, name: name, start: start).encoded }

        /// Reads the answer: the cluster's state, in which the store has its number.
        public static func state(of answer: [UInt8]) -> ClusterState? {
            AdmitCall.Response(decoding: answer)?.state
        }
    }
}
