// SPDX-License-Identifier: Apache-2.0

internal import LogAPI

/// Runs the tasks of a ``GroupConsumer``, from joining to leaving.
struct GroupConsumerEngine: Sendable {
    private let options: GroupConsumerOptions
    private let state: Monitor<GroupMembership>
    /// A client for the coordinator alone.
    ///
    /// Its calls do not queue behind records, and it still runs when the application's client has been
    /// cancelled, so that the member can commit and leave.
    private let control: CordwoodClient
    private let heartbeats: HeartbeatLoop
    private let offsets: MemberOffsets
    private let fetcher: GroupFetcher

    init(
        group: String, topics: [String], pattern: String, options: GroupConsumerOptions,
        client: CordwoodClient
    ) throws(CordwoodError) {
        var configuration = client.configuration
        // A silent server must not use up the session.
        configuration.requestTimeout = min(
            configuration.requestTimeout, configuration.connectTimeout * 2)
        let answering = client.servers.answering
        if answering !== client.connection {
            // The configured servers may have gone since the client discovered the cluster.
            configuration.servers.append(answering.address.description)
        }
        control = try CordwoodClient(configuration, logger: client.logger)

        var request = Cordwood_V1_HeartbeatRequest()
        request.group = group
        request.memberID = String(UInt128.random(in: (1 << 124)...UInt128.max), radix: 16)
        if let instanceID = options.instanceID { request.instanceID = instanceID }
        request.clientID = options.clientID
        request.topics = topics
        request.topicPattern = pattern
        request.assignor = options.assignor ?? ""
        request.rebalanceTimeoutMs = Int32(clamping: options.rebalanceTimeout.wholeMilliseconds)

        self.options = options
        state = Monitor(GroupMembership(options))
        heartbeats = HeartbeatLoop(template: request, state: state, client: control)
        offsets = MemberOffsets(
            group: group, memberID: request.memberID, state: state, client: control)
        fetcher = GroupFetcher(options: options, state: state, offsets: offsets, client: client)
    }

    func run<Value>(_ body: (GroupConsumer) async throws -> Value) async throws -> Value {
        // Not a child task: the membership must outlast a cancellation until `body` has returned.
        let membership = Task { await keepMembership() }
        let outcome: Result<Value, any Error>
        do {
            outcome = .success(try await consume(body))
        } catch {
            outcome = .failure(error)
        }
        var commitError: CordwoodError?
        do throws(CordwoodError) {
            if options.autoCommitInterval != nil {
                try await offsets.commit { $0.commitProcessed() }
            }
        } catch {
            if error.code != .memberFenced { commitError = error }
        }
        state.update { $0.leave() }
        await membership.value
        let value = try outcome.get()
        if let commitError { throw commitError }
        return value
    }

    private func consume<Value>(_ body: (GroupConsumer) async throws -> Value) async throws -> Value
    {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await fetcher.run() }
            if let interval = options.autoCommitInterval {
                group.addTask {
                    while true {
                        await state.wait { !$0.processed.isEmpty }
                        // Collects the batches of one interval; cancellation ends the loop here.
                        try await Task.sleep(for: interval)
                        await offsets.autoCommit()
                    }
                }
            }
            defer { group.cancelAll() }
            return try await body(
                GroupConsumer(
                    offsets: offsets, commitsAutomatically: options.autoCommitInterval != nil))
        }
    }

    /// Runs until the member has left or failed.
    private func keepMembership() async {
        await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await control.servers.run() }
            group.addTask { await heartbeats.watchLease() }
            await Cancellation.run {
                await heartbeats.run()
            } until: {
                // If leaving fails, the session timeout removes the member.
                await state.wait { $0.phase == .leaving }
                await state.wait(atMost: control.configuration.requestTimeout) { _ in false }
            }
            control.servers.close()
            group.cancelAll()
        }
    }
}

extension CordwoodClient {
    /// Consumes topics as a member of a group, which shares their partitions among its members.
    ///
    /// The member leaves when `body` returns or throws, also after cancellation. Kafka clients can be
    /// members of the same group.
    ///
    /// - Parameters:
    ///   - group: The group, which is created if necessary.
    ///   - topics: The topics to subscribe to. They need not exist yet.
    ///   - pattern: A regular expression in RE2 syntax, which subscribes to all topics whose whole
    ///     name matches, including future ones.
    ///   - options: The start position, commit interval and identity of the member.
    ///   - body: Iterates over the events. Errors of joining, such as
    ///     ``CordwoodError/Code/accessDenied`` and ``CordwoodError/Code/instanceInUse``, are thrown
    ///     by the iteration.
    /// - Returns: The result of `body`.
    /// - Throws: Errors of `body` and of the last automatic commit;
    ///   ``CordwoodError/Code/invalidArgument`` for invalid options or an empty subscription.
    @discardableResult
    public func withGroupConsumer<Result>(
        _ group: String, topics: [String] = [], pattern: String? = nil,
        options: GroupConsumerOptions = .init(), _ body: (GroupConsumer) async throws -> Result
    ) async throws -> Result {
        try options.validate()
        guard !topics.isEmpty || pattern?.isEmpty == false else {
            throw CordwoodError(.invalidArgument, "a topic or a pattern is required")
        }
        return try await GroupConsumerEngine(
            group: group, topics: topics, pattern: pattern ?? "", options: options, client: self
        ).run(body)
    }
}
