// SPDX-License-Identifier: Apache-2.0

internal import LogAPI
internal import Records

extension CordwoodClient {
    /// Returns what is wrong in the cluster, with the causes and what helps.
    ///
    /// Any server answers, within about a second, even if the others do not.
    public func clusterStatus() async throws(CordwoodError) -> ClusterStatus {
        let answer = try await read(Cordwood_V1_GetClusterStatusRequest())
        return ClusterStatus(
            isHealthy: answer.healthy, allowsRestart: answer.restartAllowed,
            problems: answer.problems.map { problem in
                .init(
                    kind: problem.kind, isWarning: problem.severity == "warning",
                    message: problem.message, remedy: problem.remedy,
                    servers: problem.servers.map(Int.init))
            },
            serverCount: Int(answer.servers), partitionCount: Int(answer.partitions),
            leaderlessCount: Int(answer.leaderlessPartitions),
            underReplicatedCount: Int(answer.underReplicatedPartitions),
            featureLevel: Int(answer.featureLevel),
            featureLevelHolders: answer.featureLevelHeldBy.map(Int.init),
            remote: answer.hasRemote ? answer.remote : nil)
    }

    /// Lists the servers of the cluster, by number.
    public func listServers() async throws(CordwoodError) -> [ClusterServer] {
        let answer = try await read(Cordwood_V1_ListServersRequest())
        return answer.servers.map(ClusterServer.init)
    }

    /// Lists the clients that are connected to the servers, and what was refused in the last hour.
    ///
    /// Any server answers, within about a second, even if the others do not.
    public func listClients() async throws(CordwoodError) -> ConnectedClients {
        let answer = try await read(Cordwood_V1_ListClientsRequest())
        return ConnectedClients(answer)
    }

    /// Sets the use of a server; returns once the cluster has recorded it.
    ///
    /// Moving replicas and leaderships then takes a while.
    ///
    /// - Parameters:
    ///   - mode: The new use.
    ///   - server: The server's number or name.
    /// - Returns: The server's number.
    /// - Throws: ``CordwoodError/Code/memberNotFound``; ``CordwoodError/Code/invalidArgument`` if
    ///   the cluster cannot do without the server.
    @discardableResult
    public func setMode(
        _ mode: ClusterServer.Mode, of server: String
    ) async throws(CordwoodError) -> Int {
        var request = Cordwood_V1_SetServerModeRequest()
        request.server = server
        request.mode = mode.rawValue
        let answer = try await call(request)
        return Int(answer.server)
    }

    /// Removes a server without replicas from the cluster, for good.
    ///
    /// - Parameter server: The server's number or name.
    /// - Returns: The server's number, and what became of the key of its certificate; `nil` without
    ///   TLS.
    /// - Throws: ``CordwoodError/Code/memberNotFound``; ``CordwoodError/Code/invalidArgument`` while
    ///   the server has replicas.
    @discardableResult
    public func removeServer(
        _ server: String
    ) async throws(CordwoodError) -> (number: Int, key: RemovedKey?) {
        var request = Cordwood_V1_RemoveServerRequest()
        request.server = server
        let answer = try await call(request)
        // A later server may say more than this client knows.
        return (
            Int(answer.server),
            answer.key.isEmpty ? nil : RemovedKey(rawValue: answer.key) ?? .unknown
        )
    }

    /// Moves a partition to other servers; returns once the cluster has recorded it.
    ///
    /// The partition takes records while its leader copies the earlier ones.
    ///
    /// - Parameters:
    ///   - topic: The topic.
    ///   - partition: The partition's number.
    ///   - places: The numbers or names of the servers that get a replica, as many as there are
    ///     now. The first one should lead.
    /// - Returns: The numbers of the servers.
    /// - Throws: ``CordwoodError/Code/topicNotFound``, ``CordwoodError/Code/partitionNotFound``,
    ///   ``CordwoodError/Code/memberNotFound``, ``CordwoodError/Code/invalidArgument``.
    @discardableResult
    public func movePartition(
        _ topic: String, partition: Int, to places: [String]
    ) async throws(CordwoodError) -> [Int] {
        var request = Cordwood_V1_MovePartitionRequest()
        request.topic = topic
        request.partition = try partitionNumber(partition)
        request.servers = places
        let answer = try await call(request)
        return answer.servers.map(Int.init)
    }

    /// Says what is lost without servers that never come back, and has the cluster go on without them
    /// if `isConfirmed`.
    ///
    /// Each partition that has lost the majority of its replicas goes on from the newest one that is
    /// left. The lost servers are refused from then on, even if they come back.
    ///
    /// - Parameters:
    ///   - lost: The numbers or names of the lost servers. Others that are down are taken for lost as
    ///     well; a confirmed call has to name them all.
    ///   - isConfirmed: Whether to do it; otherwise nothing is changed.
    /// - Throws: ``CordwoodError/Code/memberNotFound``; ``CordwoodError/Code/invalidArgument`` for a
    ///   server that is connected, and if another one is down that is not named.
    public func recoverCluster(
        without lost: [String], isConfirmed: Bool
    ) async throws(CordwoodError) -> ClusterLosses {
        var request = Cordwood_V1_RecoverClusterRequest()
        request.lostServers = lost
        request.confirmed = isConfirmed
        let answer = try await call(request)
        return ClusterLosses(
            servers: answer.lostServers.map(Int.init),
            controller: answer.controller == 0 ? nil : Int(answer.controller),
            partitions: answer.partitions.map { loss in
                .init(
                    topic: loss.topic, number: Int(loss.partition),
                    replicaCount: Int(loss.replicas),
                    remainingServers: loss.remainingServers.map(Int.init),
                    source: loss.source == 0 ? nil : Int(loss.source), endOffset: loss.endOffset,
                    isDamaged: loss.damaged, isFromBucket: loss.fromBucket)
            }, topicsOnlyInBucket: answer.topicsOnlyInBucket,
            missingInBucket: answer.missingInBucket)
    }

    /// Moves replicas so that the servers have even numbers of replicas and bytes.
    ///
    /// Returns once the cluster has recorded the moves; copying the records then takes a while.
    ///
    /// - Parameter dryRun: Return the moves without making any.
    /// - Returns: The moves, none if nothing would improve, and how many have begun. At most 50
    ///   partitions move at a time: another call later begins further ones.
    public func balanceReplicas(
        dryRun: Bool = false
    ) async throws(CordwoodError) -> (moves: [ReplicaMove], begunCount: Int) {
        var request = Cordwood_V1_BalanceReplicasRequest()
        request.dryRun = dryRun
        let answer = try await call(request)
        let moves = answer.moves.map { move in
            ReplicaMove(
                topic: move.topic, partition: Int(move.partition), from: Int(move.from),
                to: Int(move.to), bytes: Int64(clamping: move.bytes))
        }
        return (moves, Int(answer.begun))
    }
}

extension ConnectedClients {
    fileprivate init(_ answer: Cordwood_V1_ListClientsResponse) {
        func text(_ value: String) -> String? { value.isEmpty ? nil : value }
        connections = answer.connections.map { client in
            Connection(
                server: Int(client.server), protocolName: client.protocol, address: client.address,
                principal: client.principal, proof: text(client.proof),
                tlsVersion: text(client.tlsVersion), software: text(client.software),
                connectTime: Timestamp(milliseconds: client.connectTimeMs),
                receivedBytes: client.receivedBytes, sentBytes: client.sentBytes,
                certificateEnd: client.hasCertificateEndTimeMs
                    ? Timestamp(milliseconds: client.certificateEndTimeMs) : nil,
                clientID: text(client.clientID))
        }
        refusals = answer.refusals.map { refusal in
            Refusal(
                server: Int(refusal.server), host: refusal.host, principal: refusal.principal,
                reason: refusal.reason, count: refusal.count,
                lastTime: Timestamp(milliseconds: refusal.lastTimeMs))
        }
        missingServers = Dictionary(
            answer.missingServers.map { (Int($0.server), $0.reason) }, uniquingKeysWith: { $1 })
    }
}

extension ClusterServer {
    init(_ message: Cordwood_V1_ClusterServer) {
        func text(_ value: String) -> String? { value.isEmpty ? nil : value }
        self.init(
            number: Int(message.number), name: message.name, rack: text(message.rack),
            version: text(message.version), mode: Mode(rawValue: message.mode),
            state: message.state,
            grpcAddress: text(message.grpcAddress), kafkaAddress: text(message.kafkaAddress),
            peersAddress: text(message.peersAddress), replicaCount: Int(message.replicas),
            leaderCount: Int(message.leaders), disk: text(message.disk),
            diskFreeBytes: message.diskFreeBytes, diskTotalBytes: message.diskTotalBytes)
    }
}
