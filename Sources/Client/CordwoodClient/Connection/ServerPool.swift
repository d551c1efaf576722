// SPDX-License-Identifier: Apache-2.0

internal import Encryption
internal import GRPCCore
internal import LogAPI
internal import Logging
internal import Synchronization

/// The servers that a client knows, with a connection to each, and the choice of one for each call.
///
/// The pool begins with the configured addresses and learns the other servers of the cluster from
/// the first one that answers. With a single server, which is all that a server without a cluster
/// has, every call goes there and fails with it.
///
/// A leader is probed before its first use. If its address does not answer, calls for its partitions
/// go to a *forwarder*: a second connection to a server that does answer, and passes them on.
final class ServerPool: Sendable {
    /// A partition whose leader takes a call.
    typealias PartitionKey = (topic: String, number: Int)
    /// Partitions and the server to call for them.
    typealias Group = (server: ServerConnection, isLed: Bool, partitions: [Int])

    /// The limit for connections, since servers name the addresses.
    private static let serversMax = 64
    /// Refusals in a row that are followed without a pause.
    private static let hopsMax = 2
    /// The time for a leader to answer a probe, after which its calls are forwarded.
    private static let probeMax = Duration.seconds(1)

    private struct State {
        /// The configured servers, then the others in the order in which they were learned.
        var servers: [ServerConnection]
        /// The index of the server for calls that any server takes.
        var current = 0
        /// The known leaders by topic and partition.
        var leaders: [String: [Int: ServerConnection]] = [:]
        var reachability: [ObjectIdentifier: Reachability] = [:]
        /// The forwarders, by the server that each is a second connection to.
        var forwarders: [ObjectIdentifier: ServerConnection] = [:]
        /// The servers whose connections do not run yet.
        var idle: [ServerConnection]
        /// Whether to ask for the servers of the cluster.
        var wantsServers = false
        var hasAnswer = false
        var hasRun = false
        var isClosed = false

        subscript(server: ServerConnection) -> Reachability {
            get { reachability[ObjectIdentifier(server)] ?? Reachability() }
            set { reachability[ObjectIdentifier(server)] = newValue }
        }

        /// The current server, or one that answers if that is not known of the current one.
        var answering: ServerConnection {
            let current = servers[current]
            if self[current].isAnswering { return current }
            return servers.first { self[$0].isAnswering }
                ?? ([current] + servers).first { !self[$0].isUnreachable } ?? current
        }

        /// The next server in the list.
        func server(after server: ServerConnection) -> ServerConnection {
            let index = servers.firstIndex { $0 === server } ?? current
            return servers[(index + 1) % servers.count]
        }
    }

    private let configuration: CordwoodClient.Configuration
    /// `nil` for connections without TLS.
    private let tls: TLSClient?
    /// Whether the client is known only on this machine: by a socket, or by a password without TLS.
    private let isLocal: Bool
    private let state: Mutex<State>
    private let freezeWatch: FreezeWatch
    /// Rung when ``run()`` has something to do.
    private let bell = Doorbell()

    /// Creates a pool with the configured servers.
    init(
        _ configuration: CordwoodClient.Configuration, logger: Logger
    ) throws(CordwoodError) {
        guard !configuration.servers.isEmpty else {
            throw CordwoodError(.invalidArgument, "no server address is configured")
        }
        let tls = try TLSClient(configuration, logger: logger)
        var servers: [ServerConnection] = []
        for text in configuration.servers {
            let address = try ServerAddress(ServerAddress.withoutScheme(text))
            servers.append(try ServerConnection(address, configuration, tls: tls))
        }
        self.configuration = configuration
        self.tls = tls
        freezeWatch = FreezeWatch(configuration, tls: tls)
        isLocal =
            servers.contains { $0.address.socket != nil }
            || (configuration.credentials != nil || configuration.tokenProvider != nil)
                && tls == nil
        state = Mutex(State(servers: servers, idle: servers))
    }

    /// The first configured server.
    var first: ServerConnection { state.withLock { $0.servers[0] } }

    /// The first configured server that responds now, or else the first one.
    ///
    /// For calls whose answer is a server's own view, which a learned server must not take.
    func firstResponding() async -> ServerConnection {
        let configured = state.withLock { Array($0.servers.prefix(configuration.servers.count)) }
        guard configured.count > 1 else { return first }
        return await BootstrapRace.winner(of: configured) ?? first
    }

    /// Disconnects a server if it freezes and another one is configured; runs until cancellation.
    func watchForFreeze(of server: ServerConnection) async {
        guard configuration.servers.count > 1 else { return }
        await freezeWatch.run(for: server) { self.other(than: server) }
    }

    /// A server that is known to answer, if there is one.
    var answering: ServerConnection { state.withLock { $0.answering } }

    /// Any server but this one, if there is another.
    func other(than server: ServerConnection) -> ServerConnection {
        state.withLock { state in
            state.servers.filter { $0 !== server && !state[$0].isUnreachable }.randomElement()
                ?? state.server(after: server)
        }
    }

    /// Whether only one server is known, so that calls wait for it instead of going elsewhere.
    var isSingle: Bool { state.withLock { $0.servers.count == 1 } }

    // MARK: Connections

    /// Runs the connections to all servers until ``close()`` or cancellation.
    func run() async throws(CordwoodError) {
        let hasRun = state.withLock { state in
            defer { state.hasRun = true }
            return state.hasRun
        }
        // The connection throws the error for a second run.
        if hasRun { return try await first.run() }
        do {
            try await withThrowingTaskGroup(of: Void.self) { group in
                while true {
                    let (idle, wantsServers, isClosed) = state.withLock { state in
                        defer {
                            state.idle = []
                            state.wantsServers = false
                        }
                        return (state.idle, state.wantsServers, state.isClosed)
                    }
                    for server in idle { group.addTask { try await server.run() } }
                    if isClosed || Task.isCancelled { break }
                    if wantsServers { group.addTask { await self.learnServers() } }
                    await bell.wait()
                }
                try await group.waitForAll()
            }
        } catch {
            throw CordwoodError(error, server: first.address.description)
        }
    }

    /// Rejects new calls, and ends ``run()`` once the calls in progress are done.
    func close() {
        let servers = state.withLock { state in
            state.isClosed = true
            return state.servers + state.forwarders.values
        }
        for server in servers { server.close() }
        bell.ring()
    }

    /// Asks for the servers of the cluster.
    private func learnServers() async {
        let server = state.withLock { $0.answering }
        do throws(CordwoodError) {
            let answer = try await server.call(Log_V1_GetServersRequest())
            // A server without a cluster names itself, perhaps by an address that does not lead
            // there from here.
            guard answer.servers.count > 1 else { return }
            for server in answer.servers { _ = connection(to: server.rpcAddr) }
        } catch {
            // The known servers remain; after the next loss another one is asked.
        }
    }

    /// The connection to a server that another server named; `nil` for an unusable address.
    ///
    /// A client of a local socket stays there: the other servers do not know it as the administrator.
    private func connection(to text: String) -> ServerConnection? {
        guard !isLocal else { return nil }
        do throws(CordwoodError) {
            let address = try ServerAddress(text)
            let known = state.withLock { state in
                state.servers.first { $0.address == address }
            }
            if let known { return known }
            let new = try ServerConnection(address, configuration, tls: tls)
            let added = state.withLock { state -> ServerConnection? in
                if let known = state.servers.first(where: { $0.address == address }) {
                    return known
                }
                guard !state.isClosed, state.servers.count < Self.serversMax else { return nil }
                state.servers.append(new)
                state.idle.append(new)
                return new
            }
            bell.ring()
            return added
        } catch {
            return nil
        }
    }

    // MARK: Forwarding

    /// Probes the known leaders of partitions, unless it is known whether they can be reached.
    func probeLeaders(of partitions: [Int], in topic: String) async {
        let leaders = state.withLock { state in
            let named = Set(
                partitions.compactMap { state.leaders[topic]?[$0].map(ObjectIdentifier.init) })
            return state.servers.filter { named.contains(ObjectIdentifier($0)) }
        }
        await withDiscardingTaskGroup { group in
            for leader in leaders { group.addTask { await self.probe(leader) } }
        }
    }

    private func probe(_ server: ServerConnection, within limit: Duration = probeMax) async {
        let start = ContinuousClock.now
        guard state.withLock({ $0[server].needsProbe(at: start) }) else { return }
        let answers = await server.probe(within: min(limit, configuration.connectTimeout))
        guard !Task.isCancelled else { return }
        state.withLock { state in
            if answers {
                state[server].noteAnswer()
            } else {
                state[server].noteFailedProbe(from: start, to: .now)
            }
        }
    }

    /// The connection for a server's calls, after a probe if one is due.
    private func reach(_ server: ServerConnection) async -> ServerConnection {
        await probe(server)
        return route(to: server)
    }

    /// The connection for a leader's calls: its own, or a forwarder.
    private func route(to leader: ServerConnection) -> ServerConnection {
        let (server, known) = state.withLock { state -> (ServerConnection?, ServerConnection?) in
            guard state[leader].needsForwarding else { return (nil, leader) }
            return (state.answering, state.forwarders[ObjectIdentifier(state.answering)])
        }
        // The same address and configuration have made a connection before, so this does not fail.
        guard known == nil, let server,
            let new = try? ServerConnection(
                server.address, configuration, tls: tls, isForwarder: true)
        else { return known ?? leader }
        defer { bell.ring() }
        return state.withLock { state in
            if let known = state.forwarders[ObjectIdentifier(server)] { return known }
            guard !state.isClosed else { return leader }
            state.forwarders[ObjectIdentifier(server)] = new
            state.idle.append(new)
            return new
        }
    }

    /// Notes a refusal.
    ///
    /// A server never names itself as the leader. If it names the address that it was called at, that
    /// address leads to the wrong server from here. If a forwarder names a leader, that one is probed
    /// again.
    func noteRefusal(_ error: CordwoodError, of server: ServerConnection) {
        guard let address = error.leaderAddress, !address.isEmpty,
            let leader = connection(to: address)
        else { return }
        state.withLock { state in
            if server.isForwarder {
                state[leader].forgetFailedProbe()
            } else if leader === server {
                state[leader].isMisdirected = true
            }
        }
    }

    /// The server for a call after a loss; `nil` if none is left.
    ///
    /// An advertised address that has never answered is probed, so that a call does not wait there
    /// for its whole timeout.
    private func nextServer(lossCount: inout Int) async -> ServerConnection? {
        while lossCount < state.withLock({ $0.servers.count }) {
            let (server, isTrusted) = state.withLock { state in
                let server = state.servers[state.current]
                let isConfigured = state.current < configuration.servers.count
                return (server, isConfigured || state[server].hasAnswered)
            }
            if isTrusted { return server }
            await probe(server, within: configuration.connectTimeout)
            if !state.withLock({ $0[server].isUnreachable }) { return server }
            noteLoss(of: server)
            lossCount += 1
        }
        return nil
    }

    /// Makes a configured address the current one again if it answers, and the next one never has.
    ///
    /// A load balancer leads to another server after a loss, and the advertised addresses behind it may
    /// all be silent.
    private func returnToConfigured() async -> Bool {
        let count = configuration.servers.count
        let entry = state.withLock { state -> (index: Int, server: ServerConnection)? in
            guard state.current >= count, !state[state.servers[state.current]].hasAnswered,
                let index = state.servers[..<count].lastIndex(where: { state[$0].hasAnswered })
            else { return nil }
            return (index, state.servers[index])
        }
        guard let entry else { return false }
        // The transport may still take the lost connection for an open one.
        var backoff = JitteredBackoff()
        await backoff.wait()
        let limit = min(Self.probeMax, configuration.connectTimeout)
        guard await entry.server.probe(within: limit), !Task.isCancelled else { return false }
        state.withLock { state in
            state[entry.server].noteAnswer()
            state.current = entry.index
        }
        return true
    }

    // MARK: Leaders

    /// The connections for the partitions with a known leader.
    private func routes(of partitions: [Int], in topic: String) -> [Int: ServerConnection] {
        let leaders = state.withLock { $0.leaders[topic] } ?? [:]
        var routes: [Int: ServerConnection] = [:]
        for partition in partitions { routes[partition] = leaders[partition].map(route) }
        return routes
    }

    /// Groups partitions by their leaders, after ``probeLeaders(of:in:)``.
    ///
    /// Partitions without a known leader are a group of their own, for any server: it names them.
    func byLeader(_ partitions: [Int], of topic: String) -> [Group] {
        let leaders = routes(of: partitions, in: topic)
        return state.withLock { state in
            var indexes: [ObjectIdentifier?: Int] = [:]
            var groups: [Group] = []
            for partition in partitions {
                let leader = leaders[partition]
                if let index = indexes[leader.map(ObjectIdentifier.init)] {
                    groups[index].partitions.append(partition)
                } else {
                    indexes[leader.map(ObjectIdentifier.init)] = groups.count
                    groups.append(
                        (leader ?? state.answering, leader != nil, [partition]))
                }
            }
            return groups
        }
    }

    /// Whether a server other than this one leads one of the partitions, as far as known.
    func knowsLeader(
        of partitions: [Int], in topic: String, otherThan server: ServerConnection?
    ) -> Bool {
        routes(of: partitions, in: topic).values.contains { $0 !== server }
    }

    /// Notes the leaders that a server named in the description of a topic.
    func noteLeaders(_ partitions: [Cordwood_V1_Partition], of topic: String) {
        var leaders: [Int: ServerConnection] = [:]
        for partition in partitions where !partition.leaderAddress.isEmpty {
            leaders[Int(partition.number)] = connection(to: partition.leaderAddress)
        }
        state.withLock { $0.leaders[topic] = leaders.isEmpty ? nil : leaders }
    }

    /// Notes that a server was lost: other calls go elsewhere.
    func noteLoss(of server: ServerConnection) {
        state.withLock { state in
            state[server].noteLoss(at: .now)
            for topic in state.leaders.keys {
                state.leaders[topic] = state.leaders[topic]?.filter { $0.value !== server }
            }
            if state.servers[state.current] === server {
                state.current = (state.current + 1) % state.servers.count
            }
            state.wantsServers = state.servers.count > 1
        }
        bell.ring()
    }

    /// Notes an answer: the first one makes the pool ask for the other servers.
    func noteAnswer(of server: ServerConnection, for partition: PartitionKey? = nil) {
        let isFirst = state.withLock { state -> Bool in
            state[server].noteAnswer()
            if let partition, state.servers.count > 1, !server.isForwarder {
                state.leaders[partition.topic, default: [:]][partition.number] = server
            }
            guard !state.hasAnswer else { return false }
            state.hasAnswer = true
            state.wantsServers = true
            return true
        }
        if isFirst { bell.ring() }
    }

    // MARK: Calls

    /// Makes a unary call, at a partition's leader or at any server.
    ///
    /// It is repeated only if no server has carried it out.
    func call<Answer>(
        for partition: PartitionKey? = nil,
        _ body: (ServerConnection, CallOptions) async throws -> Answer
    ) async throws(CordwoodError) -> Answer {
        try await attempt(for: partition, mayRepeat: false) { server throws(CordwoodError) in
            guard isSingle else {
                return try await callOnce(at: server) { options in try await body(server, options) }
            }
            return try await server.call { options in try await body(server, options) }
        }
    }

    /// Makes a unary call that changes nothing, and repeats it at another server if one is lost.
    func read<Answer>(
        _ body: (ServerConnection, CallOptions) async throws -> Answer
    ) async throws(CordwoodError) -> Answer {
        try await attempt(for: nil, mayRepeat: true) { server throws(CordwoodError) in
            try await read(at: server) { options in try await body(server, options) }
        }
    }

    /// Makes a unary call that changes nothing.
    ///
    /// Only a single server is waited for after its connection was lost.
    func read<Answer>(
        at server: ServerConnection, _ body: (CallOptions) async throws -> Answer
    ) async throws(CordwoodError) -> Answer {
        isSingle ? try await server.read(body) : try await callOnce(at: server, body)
    }

    /// Makes a unary call at one of several servers, which fails if that server freezes.
    private func callOnce<Answer>(
        at server: ServerConnection, _ body: (CallOptions) async throws -> Answer
    ) async throws(CordwoodError) -> Answer {
        // The end of the call cancels the watch.
        async let _: Void = freezeWatch.run(for: server) { self.other(than: server) }
        return try await server.callOnce(body)
    }

    /// Makes the first configured server that responds the current one, before the first call.
    private func bootstrap() async {
        let servers = state.withLock { $0.hasAnswer ? [] : $0.servers }
        guard servers.count > 1, let winner = await BootstrapRace.winner(of: servers) else {
            return
        }
        state.withLock { $0.current = $0.servers.firstIndex { $0 === winner } ?? $0.current }
        noteAnswer(of: winner)
    }

    private func attempt<Answer>(
        for partition: PartitionKey?, mayRepeat: Bool,
        _ body: (ServerConnection) async throws(CordwoodError) -> Answer
    ) async throws(CordwoodError) -> Answer {
        let deadline = ContinuousClock.now + configuration.requestTimeout
        await bootstrap()
        var lossCount = 0
        // Once a call: a stopping server may answer probes and refuse everything else.
        var hasReturned = await returnToConfigured()
        var server = await nextServer(lossCount: &lossCount) ?? first
        if let partition,
            let leader = state.withLock({ $0.leaders[partition.topic]?[partition.number] })
        {
            server = await reach(leader)
        }
        var hopCount = 0
        while true {
            do throws(CordwoodError) {
                let answer = try await body(server)
                noteAnswer(of: server, for: partition)
                return answer
            } catch {
                if let address = error.leaderAddress, .now < deadline {
                    noteRefusal(error, of: server)
                    let leader = await follow(address, for: partition)
                    hopCount += 1
                    if leader == nil || leader === server || hopCount > Self.hopsMax {
                        var backoff = JitteredBackoff()
                        await backoff.wait()
                        hopCount = 0
                    }
                    lossCount = 0
                    if let leader {
                        server = leader
                    } else {
                        server = await reach(state.withLock { $0.server(after: server) })
                    }
                    continue
                }
                guard error.isLoss else { throw error }
                noteLoss(of: server)
                if server.isForwarder, let partition {
                    // The next call asks for the leader again.
                    state.withLock { $0.leaders[partition.topic]?[partition.number] = nil }
                }
                guard error.isUnsent || mayRepeat && error.code != .deadlineExceeded else {
                    throw error
                }
                if !hasReturned, await returnToConfigured() {
                    hasReturned = true
                } else {
                    lossCount += 1
                }
                guard let next = await nextServer(lossCount: &lossCount) else { throw error }
                server = next
            }
        }
    }

    /// The connection for the leader that a refusal names; `nil` if it names none that is usable.
    private func follow(_ address: String, for partition: PartitionKey?) async -> ServerConnection?
    {
        guard let leader = connection(to: address) else { return nil }
        if let partition {
            state.withLock { $0.leaders[partition.topic, default: [:]][partition.number] = leader }
        }
        return await reach(leader)
    }
}
