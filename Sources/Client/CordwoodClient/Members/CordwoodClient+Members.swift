// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
internal import LogAPI
internal import Records

extension CordwoodClient {
    /// Lists the cluster's members, as known to the server's gossip.
    ///
    /// - Parameter statuses: Only members with one of these statuses; all when empty.
    /// - Throws: ``CordwoodError/Code/invalidArgument`` for a status that the server does not know.
    public func listMembers(
        statuses: [ClusterMember.Status] = []
    ) async throws(CordwoodError) -> ClusterMembers {
        var request = Cordwood_V1_ListMembersRequest()
        request.statuses = statuses.map(\.rawValue)
        let answer = try await servers.firstResponding().read(request)
        return ClusterMembers(
            members: answer.members.map(ClusterMember.init),
            gossip: ClusterMembers.Gossip(answer.gossip))
    }

    /// Reports the current members, then each change, until the task is cancelled.
    ///
    /// After a lost connection it reconnects and reports the changes since.
    ///
    /// - Parameter onChange: Called once per change, in order.
    /// - Throws: ``CordwoodError/Code/unreachable`` when the server stays away for longer than
    ///   ``Configuration/retryTimeout``.
    public func watchMembers(
        onChange: @escaping @Sendable (ClusterMemberChange) -> Void
    ) async throws(CordwoodError) {
        let members = WatchedMembers()
        var outage = Outage()
        while true {
            let newsCount = members.newsCount
            let server = await servers.firstResponding()
            var loss = CordwoodError(.unreachable, "\(server.address) ended the stream")
            do {
                try await watchOnce(at: server) { told in
                    if let news = members.news(in: told) { onChange(news) }
                }
            } catch {
                loss = error
            }
            if Task.isCancelled { throw CordwoodError(.cancelled, "watching was cancelled") }
            let away = outage.noteLoss(wasServed: members.newsCount > newsCount)
            guard loss.isRetryable, away < configuration.retryTimeout else { throw loss }
            await outage.wait()
        }
    }

    /// Reports the server's messages until the connection is lost.
    private func watchOnce(
        at server: ServerConnection, onChange: @escaping @Sendable (ClusterMemberChange) -> Void
    ) async throws(CordwoodError) {
        // The end of the stream cancels the watch.
        async let _: Void = servers.watchForFreeze(of: server)
        try await server.stream { options, acceptance in
            try await server.members.watchMembers(
                Cordwood_V1_WatchMembersRequest(), options: options
            ) { response in
                acceptance.mark()
                for try await message in response.messages {
                    onChange(
                        ClusterMemberChange(
                            change: message.change, member: ClusterMember(message.member)))
                }
            }
        }
    }

    /// Makes the server join the cluster at the given addresses.
    ///
    /// - Parameters:
    ///   - addresses: `host:port`; the port defaults to 8401.
    ///   - replayEvents: Whether to deliver user events that were sent before the join.
    /// - Throws: ``CordwoodError/Code/joinFailed`` if no address responded.
    @discardableResult
    public func joinMembers(
        _ addresses: [String], replayEvents: Bool = false
    ) async throws(CordwoodError) -> JoinOutcome {
        var request = Cordwood_V1_JoinMembersRequest()
        request.addresses = addresses
        request.replayEvents = replayEvents
        let answer = try await servers.firstResponding().call(request)
        return JoinOutcome(
            joined: Int(answer.joined),
            failures: answer.failures.map { .init(address: $0.address, reason: $0.reason) })
    }

    /// Makes the first configured server leave its cluster, and never another one.
    ///
    /// The server continues to serve records, and rejoins after a restart.
    public func leaveMembers() async throws(CordwoodError) {
        try await connection.call(Cordwood_V1_LeaveMembersRequest())
    }

    /// Marks a failed member as left; with `prune`, removes it from the list of members.
    ///
    /// A member that is alive refutes this and stays.
    ///
    /// - Throws: ``CordwoodError/Code/memberNotFound``.
    public func forceLeave(
        _ member: String, prune: Bool = false
    ) async throws(CordwoodError) {
        var request = Cordwood_V1_ForceLeaveRequest()
        request.name = member
        request.prune = prune
        try await servers.firstResponding().call(request)
    }

    /// Sends a user event to all members.
    ///
    /// - Parameters:
    ///   - event: The name of the event.
    ///   - payload: Any bytes; name and payload are limited to 512 bytes together.
    ///   - coalesce: Whether members may drop all but the latest event with this name.
    public func sendEvent(
        _ event: String, payload: [UInt8] = [], coalesce: Bool = false
    ) async throws(CordwoodError) {
        var request = Cordwood_V1_SendEventRequest()
        request.name = event
        request.payloadBytes = payload
        request.coalesce = coalesce
        try await servers.firstResponding().call(request)
    }

    /// Sends a query to the members, and reports their responses until it times out.
    public func queryMembers(
        _ query: MemberQuery, onNews: @escaping @Sendable (MemberQuery.News) -> Void
    ) async throws(CordwoodError) {
        let request = query.message
        let server = await servers.firstResponding()
        try await server.stream { options, acceptance in
            try await server.members.queryMembers(request, options: options) { response in
                acceptance.mark()
                for try await message in response.messages {
                    switch message.what {
                    case .acknowledgement(let name): onNews(.acknowledged(name))
                    case .answer(let answer):
                        onNews(.answered(answer.member, payload: answer.payloadBytes))
                    // Ignore kinds of news that this version does not know.
                    case nil: continue
                    }
                }
            }
        }
    }

    /// Asks all members for an acknowledgement, and reports each until the query times out.
    ///
    /// - Parameter timeout: The duration of the query; depends on the number of members when `nil`.
    public func checkReachability(
        timeout: Duration? = nil, onNews: @escaping @Sendable (ReachabilityNews) -> Void
    ) async throws(CordwoodError) {
        var request = Cordwood_V1_CheckReachabilityRequest()
        request.timeoutMs = timeout.map { max(1, $0.wholeMilliseconds) } ?? 0
        let asked = request
        let server = await servers.firstResponding()
        try await server.stream { options, acceptance in
            try await server.members.checkReachability(asked, options: options) {
                response in
                acceptance.mark()
                for try await message in response.messages {
                    switch message.what {
                    case .asked(let members): onNews(.asked(members.names))
                    case .acknowledgement(let name): onNews(.acknowledged(name))
                    case nil: continue
                    }
                }
            }
        }
    }

    /// Changes the gossip encryption keys of all members.
    ///
    /// To rotate a key: install, use, then remove the old key, each after the previous step is
    /// complete.
    ///
    /// - Parameter key: 16, 24 or 32 bytes.
    /// - Throws: ``CordwoodError/Code/gossipNotEncrypted``.
    public func changeKey(
        _ action: KeyAction, _ key: [UInt8]
    ) async throws(CordwoodError) -> KeyOutcome {
        var request = Cordwood_V1_ChangeKeyRequest()
        request.keyBytes = key
        request.action =
            switch action {
            case .install: .install
            case .use: .use
            case .remove: .remove
            }
        let answer = try await servers.firstResponding().call(request)
        return KeyOutcome(
            askedCount: Int(answer.asked), answeredCount: Int(answer.answered), keys: [],
            failures: answer.failures.map { .init(member: $0.member, reason: $0.reason) })
    }

    /// Lists the members' keys by fingerprint.
    ///
    /// - Throws: ``CordwoodError/Code/gossipNotEncrypted``.
    public func listKeys() async throws(CordwoodError) -> KeyOutcome {
        let answer = try await servers.firstResponding().read(Cordwood_V1_ListKeysRequest())
        return KeyOutcome(
            askedCount: Int(answer.asked), answeredCount: Int(answer.answered),
            keys: answer.keys.map {
                .init(
                    fingerprint: $0.fingerprint, memberCount: Int($0.members),
                    primaryCount: Int($0.primaries))
            },
            failures: answer.failures.map { .init(member: $0.member, reason: $0.reason) })
    }

    /// Estimates the round-trip time between two members from their network coordinates.
    ///
    /// - Parameters:
    ///   - from: The name of the first member.
    ///   - to: The name of the second member; the server itself when `nil`.
    /// - Throws: ``CordwoodError/Code/memberNotFound``, also for a member without coordinates.
    public func roundTrip(
        from: String, to: String? = nil
    ) async throws(CordwoodError) -> (from: String, to: String, time: Duration) {
        var request = Cordwood_V1_GetRoundTripRequest()
        request.from = from
        request.to = to ?? ""
        let answer = try await servers.firstResponding().read(request)
        return (answer.from, answer.to, .nanoseconds(answer.roundTripNs))
    }
}

extension ClusterMember {
    init(_ message: Cordwood_V1_Member) {
        func text(_ value: String) -> String? { value.isEmpty ? nil : value }
        name = message.name
        address = message.address
        status = Status(rawValue: message.status)
        since = Timestamp(milliseconds: message.sinceMs)
        tags = message.tags
        isServer = message.isServer
        isLocal = message.isLocal
        storeID = text(message.storeID)
        grpcAddress = text(message.grpcAddress)
        kafkaAddress = text(message.kafkaAddress)
        adminAddress = text(message.adminAddress)
        cluster = text(message.cluster)
        version = text(message.version)
    }
}

extension ClusterMembers.Gossip {
    init(_ message: Cordwood_V1_Gossip) {
        state = message.state
        detail = message.detail
        address = message.address
        healthScore = Int(message.healthScore)
        isEncrypted = message.encrypted
        cluster = message.cluster
    }
}

extension MemberQuery {
    var message: Cordwood_V1_QueryMembersRequest {
        var request = Cordwood_V1_QueryMembersRequest()
        request.name = name
        request.payloadBytes = payload
        request.members = members
        request.tags = tags
        request.acknowledge = wantsAcknowledgements
        request.relayFactor = Int32(clamping: relayFactor)
        request.timeoutMs = timeout.map { max(1, $0.wholeMilliseconds) } ?? 0
        return request
    }
}
