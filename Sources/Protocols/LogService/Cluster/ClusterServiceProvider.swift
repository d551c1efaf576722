// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import SwiftProtobuf

/// cordwood.v1.ClusterService: shows the state of the cluster, and operates its servers.
struct ClusterServiceProvider: Cordwood_V1_ClusterService.ServiceProtocol {
    /// The number of restore points of each cluster that a request gets by default.
    private static let pointCount = 10
    /// The largest number of restore points of each cluster that a request gets.
    private static let pointsMax = 1000

    let serviceContext: ServiceContext

    init(_ serviceContext: ServiceContext) {
        self.serviceContext = serviceContext
    }

    /// Returns the broker, for an operation on the cluster.
    func broker(
        for operation: Operation, _ metadata: Metadata, _ context: ServerContext
    ) throws(Fault) -> Broker {
        try serviceContext.scope(of: metadata, context).broker(for: operation)
    }

    /// Returns the administration of the cluster, for a change that the audit records.
    private func admin(
        for change: AuditChange, _ metadata: Metadata, _ context: ServerContext
    ) throws(Fault) -> ClusterAdmin {
        try serviceContext.scope(of: metadata, context).recording(change).clusterAdmin(for: .alter)
    }

    func getClusterStatus(
        request: ServerRequest<Cordwood_V1_GetClusterStatusRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_GetClusterStatusResponse> {
        try await answer {
            let broker = try broker(for: .describe, request.metadata, context)
            let survey = await broker.survey()
            var response = Cordwood_V1_GetClusterStatusResponse(survey)
            if let remote = Cordwood_V1_RemoteStatus(survey, at: broker) {
                response.remote = remote
            }
            return response
        }
    }

    func listServers(
        request: ServerRequest<Cordwood_V1_ListServersRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListServersResponse> {
        try await answer {
            let broker = try broker(for: .describe, request.metadata, context)
            var servers = await broker.survey().servers.map(Cordwood_V1_ClusterServer.init)
            // A server that belongs to no cluster has no registered name and address.
            if broker.servers.isEmpty {
                servers[0].name = broker.nodeID
                servers[0].grpcAddress = serviceContext.settings.advertisedAddress()
            }
            return .with { $0.servers = servers }
        }
    }

    func listClients(
        request: ServerRequest<Cordwood_V1_ListClientsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListClientsResponse> {
        try await answer {
            let answers = try await broker(for: .describe, request.metadata, context)
                .surveyClients()
            return .with { response in
                for (server, answer) in answers { response.add(answer, of: server) }
            }
        }
    }

    func listPendingPartitions(
        request: ServerRequest<Cordwood_V1_ListPendingPartitionsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListPendingPartitionsResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
            let broker = try scope.broker(for: .describe)
            let topics = Set(request.message.topics)
            guard request.metadata.callRoute != .passed else {
                return await Self.replicas(of: topics, at: broker)
            }
            if let all: Cordwood_V1_ListPendingPartitionsResponse =
                try await serviceContext.askThirdServer(request, context, in: scope)
            {
                return all
            }
            let pending = PendingPartitions(await broker.survey(), topics: topics)
            var narrowed = request
            narrowed.message.topics = pending.topics
            guard !narrowed.message.topics.isEmpty else { return .init() }
            let (answers, _) = try await serviceContext.askAll(narrowed, context, in: scope) {
                await Self.replicas(of: Set($0.topics), at: broker)
            }
            return .with { $0.partitions = pending.messages(sizes: answers.flatMap(\.partitions)) }
        }
    }

    /// The sizes of this server's replicas of topics; 0 for a replica that is not open yet.
    private static func replicas(
        of topics: Set<String>, at broker: Broker
    ) async -> Cordwood_V1_ListPendingPartitionsResponse {
        var response = Cordwood_V1_ListPendingPartitionsResponse()
        for topic in broker.clusterState.topics where topics.contains(topic.name) {
            for (number, placement) in topic.placements.enumerated()
            where placement.replicas.contains(where: { $0.server == broker.serverNumber }) {
                // A topic that was deleted meanwhile has no size.
                let found = try? await broker.partition(id: topic.id, number: number).describe()
                response.partitions.append(
                    .with {
                        $0.topic = topic.name
                        $0.partition = Int32(clamping: number)
                        $0.servers = [Int32(clamping: broker.serverNumber)]
                        $0.sizeBytes = found?.sizeBytes ?? 0
                    })
            }
        }
        return response
    }

    // MARK: Changes

    func setServerMode(
        request: ServerRequest<Cordwood_V1_SetServerModeRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_SetServerModeResponse> {
        try await answer {
            let change = AuditChange(
                "set mode of server \(request.message.server) to \(request.message.mode)")
            let admin = try admin(for: change, request.metadata, context)
            let word = request.message.mode
            guard let mode = ServerMode.allCases.first(where: { $0.word == word }) else {
                throw Fault(
                    .invalidArgument,
                    "the server mode must be open, maintenance or draining, not '\(word)'")
            }
            let number = try admin.presentOrRemovedNumber(named: request.message.server)
            try await admin.setMode(mode, ofServer: number)
            return .with { $0.server = Int32(clamping: number) }
        }
    }

    func removeServer(
        request: ServerRequest<Cordwood_V1_RemoveServerRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_RemoveServerResponse> {
        try await answer {
            let change = AuditChange("remove server \(request.message.server)")
            let admin = try admin(for: change, request.metadata, context)
            let number = try admin.presentOrRemovedNumber(named: request.message.server)
            let key = try await admin.removeServerAndKey(number)
            return .with {
                $0.server = Int32(clamping: number)
                $0.key = key?.rawValue ?? ""
            }
        }
    }

    func movePartition(
        request: ServerRequest<Cordwood_V1_MovePartitionRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_MovePartitionResponse> {
        try await answer {
            let change = AuditChange.movePartitions([
                (request.message.topic, request.message.partition, request.message.servers)
            ])
            let admin = try admin(for: change, request.metadata, context)
            let request = request.message
            try RequestChecks.topicName(request.topic)
            let servers = try request.servers.map { server throws(Fault) in
                try admin.serverNumber(named: server)
            }
            try await admin.movePartition(request.topic, Int(request.partition), to: servers)
            return .with { $0.servers = servers.map { Int32(clamping: $0) } }
        }
    }

    func recoverCluster(
        request: ServerRequest<Cordwood_V1_RecoverClusterRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_RecoverClusterResponse> {
        try await answer {
            let change = AuditChange(
                "recover cluster without servers "
                    + request.message.lostServers.joined(separator: ", ")
            ).dryRun(!request.message.confirmed)
            let admin = try admin(for: change, request.metadata, context)
            let request = request.message
            let lost = try request.lostServers.map { server throws(Fault) in
                try admin.lostServerNumber(named: server)
            }
            return Cordwood_V1_RecoverClusterResponse(
                request.confirmed
                    ? try await admin.recover(without: Set(lost))
                    : try await admin.losses(without: Set(lost)))
        }
    }

    func balanceReplicas(
        request: ServerRequest<Cordwood_V1_BalanceReplicasRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_BalanceReplicasResponse> {
        try await answer {
            let change = AuditChange("balance replicas").dryRun(request.message.dryRun)
            let admin = try admin(for: change, request.metadata, context)
            let (moves, begun) = try await admin.balanceReplicas(dryRun: request.message.dryRun)
            return .with {
                $0.moves = moves.map(Cordwood_V1_ReplicaMove.init)
                $0.begun = Int32(clamping: begun)
            }
        }
    }

    // MARK: The bucket

    func listRestorePoints(
        request: ServerRequest<Cordwood_V1_ListRestorePointsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListRestorePointsResponse> {
        try await answer {
            let broker = try broker(for: .describe, request.metadata, context)
            let text = request.message.cluster
            let limit = Int(request.message.limit)
            guard 0...Self.pointsMax ~= limit else {
                throw Fault(
                    .invalidArgument, "the limit must be 1 to \(Self.pointsMax), not \(limit)")
            }
            let listings = try await broker.restorePoints(
                of: text.isEmpty ? nil : text,
                limit: limit == 0 ? Self.pointCount : limit)
            return .with { $0.clusters = listings.map { .init($0, at: broker) } }
        }
    }

    func restoreCluster(
        request: ServerRequest<Cordwood_V1_RestoreClusterRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_RestoreClusterResponse> {
        try await answer {
            let message = request.message
            let point = message.hasPoint ? message.point : nil
            let change = AuditChange(
                "restore cluster \(message.cluster)" + (point.map { " from point \($0)" } ?? "")
                    + (message.skipMissing ? " without missing objects" : "")
            ).dryRun(!message.confirmed)
            let admin = try admin(for: change, request.metadata, context)
            var restore = RestoreRequest(
                try await admin.otherCluster(message.cluster), point: point,
                isConfirmed: message.confirmed)
            restore.skipsMissing = message.skipMissing
            restore.checkStart = Int(message.checkStart)
            return Cordwood_V1_RestoreClusterResponse(
                try await admin.restore(restore), at: admin.wallTime)
        }
    }

    func abortRestore(
        request: ServerRequest<Cordwood_V1_AbortRestoreRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_AbortRestoreResponse> {
        try await answer {
            let admin = try admin(for: AuditChange("abort restore"), request.metadata, context)
            let isAborted = try await admin.abortRestore()
            return .with { $0.aborted = isAborted }
        }
    }

    func verifyObjects(
        request: ServerRequest<Cordwood_V1_VerifyObjectsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_VerifyObjectsResponse> {
        try await answer {
            let message = request.message
            let change = AuditChange("verify objects").dryRun(!message.cursor.isEmpty)
            let admin = try admin(for: change, request.metadata, context)
            let report = try await admin.verifyObjects(
                of: message.topics, from: try ArchiveVerifier.Cursor(text: message.cursor),
                isDeep: message.deep)
            return Cordwood_V1_VerifyObjectsResponse(report)
        }
    }

    func previewBucketChange(
        request: ServerRequest<Cordwood_V1_PreviewBucketChangeRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_PreviewBucketChangeResponse> {
        try await answer {
            let change = AuditChange("change bucket").dryRun(true)
            let admin = try admin(for: change, request.metadata, context)
            let plan: BucketPlan
            switch request.message.change {
            case .adopt: plan = try await admin.adoptBucket(.preview)
            case .release(let release): plan = try await admin.release(release.cluster, .preview)
            case .replace: plan = try await admin.replaceBucket(.preview)
            case .abandon: plan = try await admin.abandonBucket(.preview)
            case nil: throw Fault(.invalidArgument, "the request names no change")
            }
            return .with { $0.plan = .init(plan) }
        }
    }

    func adoptBucket(
        request: ServerRequest<Cordwood_V1_AdoptBucketRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_AdoptBucketResponse> {
        try await answer {
            let accepts = request.message.acceptLoss
            let change = AuditChange("adopt bucket" + (accepts ? ", accepting losses" : ""))
            let plan = try await admin(for: change, request.metadata, context)
                .adoptBucket(accepts ? .acceptingLoss : .confirmed)
            return .with { $0.plan = .init(plan) }
        }
    }

    func releaseHeir(
        request: ServerRequest<Cordwood_V1_ReleaseHeirRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ReleaseHeirResponse> {
        try await answer {
            let accepts = request.message.acceptLoss
            let change = AuditChange(
                "release heir \(request.message.cluster)" + (accepts ? ", accepting losses" : ""))
            let plan = try await admin(for: change, request.metadata, context)
                .release(request.message.cluster, accepts ? .acceptingLoss : .confirmed)
            return .with { $0.plan = .init(plan) }
        }
    }

    func replaceBucket(
        request: ServerRequest<Cordwood_V1_ReplaceBucketRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ReplaceBucketResponse> {
        try await answer {
            let accepts = request.message.acceptLoss
            let change = AuditChange("replace bucket" + (accepts ? ", accepting losses" : ""))
            let plan = try await admin(for: change, request.metadata, context)
                .replaceBucket(accepts ? .acceptingLoss : .confirmed)
            return .with { $0.plan = .init(plan) }
        }
    }

    func abandonBucket(
        request: ServerRequest<Cordwood_V1_AbandonBucketRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_AbandonBucketResponse> {
        try await answer {
            let accepts = request.message.acceptLoss
            let change = AuditChange("abandon bucket" + (accepts ? ", accepting losses" : ""))
            let plan = try await admin(for: change, request.metadata, context)
                .abandonBucket(accepts ? .acceptingLoss : .confirmed)
            return .with { $0.plan = .init(plan) }
        }
    }
}
