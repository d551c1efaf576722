// SPDX-License-Identifier: Apache-2.0

internal import KafkaProtocol
internal import NIOCore

/// The registration of a Kafka request: its handler and its size limit.
struct RequestRoute: Sendable {
    /// Decodes the body of a request and starts its handler, on the connection's event loop.
    typealias Serve =
        @Sendable (
            KafkaConnection, inout KafkaReader, _ frame: UnsafeRawBufferPointer, ApiKey,
            RequestContext, Answer
        ) throws(KafkaDecodingError) -> Void

    /// The limit of most requests.
    ///
    /// Decoded rows and their responses take many times the size of the request. Only payloads that
    /// are not decoded may use the listener's whole limit.
    private static let defaultBytesMax = 4 << 20
    /// Member metadata and assignments: a group may have 32 MiB of them.
    private static let groupBytesMax = 33 << 20

    /// The limit for a request, in bytes.
    let bytesMax: Int
    let serve: Serve

    /// The registration of each request.
    static func of(_ key: ApiKey) -> Self {
        switch key {
        case .produce: produce
        case .fetch: fetch
        case .apiVersions: immediate { $0.apiVersions }
        case .metadata: task({ $0.metadata }, isHelpless: { $0.lacksLeaders })
        case .listOffsets: task { $0.listOffsets }
        case .offsetForLeaderEpoch: task { $0.offsetForLeaderEpoch }
        // Idempotent producers ask for nothing else before they have an id.
        case .initProducerId: task({ $0.initProducerId }, isHelpless: { $0.errorCode != .none })
        case .addPartitionsToTxn: task { $0.addPartitionsToTxn }
        case .addOffsetsToTxn: task { $0.addOffsetsToTxn }
        case .txnOffsetCommit: task(bytesMax: 8 << 20) { $0.txnOffsetCommit }
        case .endTxn: endTxn
        case .describeTransactions: task { $0.describeTransactions }
        case .listTransactions: task { $0.listTransactions }
        case .describeProducers: task { $0.describeProducers }
        case .writeTxnMarkers: task { $0.writeTxnMarkers }

        case .findCoordinator: task({ $0.findCoordinator }, isHelpless: { $0.lacksCoordinators })
        case .joinGroup:
            task(bytesMax: groupBytesMax, { $0.joinGroup }, onStart: { $0.joining = $1 })
        case .syncGroup: task(bytesMax: groupBytesMax) { $0.syncGroup }
        case .offsetCommit: offsetCommit
        case .heartbeat: task { $0.heartbeat }
        case .consumerGroupHeartbeat: task(bytesMax: 1 << 20) { $0.consumerGroupHeartbeat }
        case .consumerGroupDescribe: task(bytesMax: 1 << 20) { $0.consumerGroupDescribe }
        case .leaveGroup: task { $0.leaveGroup }
        case .offsetFetch: task { $0.offsetFetch }
        case .describeGroups: task { $0.describeGroups }
        case .listGroups: task { $0.listGroups }
        case .deleteGroups: task { $0.deleteGroups }
        case .offsetDelete: task { $0.offsetDelete }
        case .shareGroupHeartbeat: task(bytesMax: 1 << 20) { $0.shareGroupHeartbeat }
        case .shareGroupDescribe: task(bytesMax: 1 << 20) { $0.shareGroupDescribe }
        case .shareFetch: share { $0.shareFetch }
        case .shareAcknowledge: share { $0.shareAcknowledge }
        case .describeShareGroupOffsets: task(bytesMax: 1 << 20) { $0.describeShareGroupOffsets }
        case .alterShareGroupOffsets: task(bytesMax: 1 << 20) { $0.alterShareGroupOffsets }
        case .deleteShareGroupOffsets: task(bytesMax: 1 << 20) { $0.deleteShareGroupOffsets }

        case .createTopics: task { $0.createTopics }
        case .deleteTopics: task { $0.deleteTopics }
        case .createPartitions: task { $0.createPartitions }
        case .deleteRecords: task { $0.deleteRecords }
        case .describeConfigs: task { $0.describeConfigs }
        case .alterConfigs: task { $0.alterConfigs }
        case .incrementalAlterConfigs: task { $0.incrementalAlterConfigs }
        case .listConfigResources: task { $0.listConfigResources }
        case .unregisterBroker: task { $0.unregisterBroker }
        case .alterReplicaLogDirs: task { $0.alterReplicaLogDirs }
        case .describeCluster: task { $0.describeCluster }
        case .describeTopicPartitions: task { $0.describeTopicPartitions }
        case .describeLogDirs: task { $0.describeLogDirs }
        case .alterPartitionReassignments: task { $0.alterPartitionReassignments }
        case .listPartitionReassignments: task { $0.listPartitionReassignments }
        case .electLeaders: task { $0.electLeaders }
        case .describeQuorum: task { $0.describeQuorum }

        case .saslHandshake: immediate { $0.saslHandshake }
        case .saslAuthenticate: immediate { $0.saslAuthenticate }
        case .describeUserScramCredentials: task { $0.describeUserScramCredentials }
        case .alterUserScramCredentials: task { $0.alterUserScramCredentials }
        case .describeClientQuotas: task { $0.describeClientQuotas }
        case .alterClientQuotas: task { $0.alterClientQuotas }
        case .describeAcls: task { $0.describeAcls }
        case .createAcls: task { $0.createAcls }
        case .deleteAcls: task { $0.deleteAcls }
        }
    }

    // The frequent requests have closures that capture nothing, so they allocate nothing.

    private static var produce: Self {
        Self(bytesMax: .max) {
            connection, reader, frame, _, context, answer throws(KafkaDecodingError) in
            let request = try ProduceRequest(from: &reader, version: context.apiVersion)
            connection.produce(request, frame, context, answer: answer)
        }
    }

    private static var fetch: Self {
        Self(bytesMax: defaultBytesMax) {
            connection, reader, _, _, context, answer throws(KafkaDecodingError) in
            let request = try FetchRequest(from: &reader, version: context.apiVersion)
            connection.fetch(request, context, answer: answer)
        }
    }

    private static var offsetCommit: Self {
        Self(bytesMax: 8 << 20) {
            connection, reader, _, _, context, answer throws(KafkaDecodingError) in
            let version = context.apiVersion
            let request = try OffsetCommitRequest(from: &reader, version: version)
            connection.handlers.offsetCommit(request, context) {
                answer.send($0, .offsetCommit, version)
            }
        }
    }

    /// A request like those of ``task(bytesMax:_:isHelpless:onStart:)`` that may close its connection.
    private static var endTxn: Self {
        Self(bytesMax: defaultBytesMax) {
            connection, reader, _, key, context, answer throws(KafkaDecodingError) in
            let request = try EndTxnRequest(from: &reader, version: context.apiVersion)
            // Unstructured, for the same reason.
            Task { [handlers = connection.handlers] in
                guard let response = await handlers.endTxn(request, context) else {
                    return answer.send {
                        .close(
                            """
                            EndTxn arrived on a connection that is older than its transaction; \
                            the client will retry
                            """
                        )
                    }
                }
                answer.send(response, key, context.apiVersion)
            }
        }
    }

    /// A request of a share session.
    private static func share<Request: KafkaMessage>(
        _ handler:
            @escaping @Sendable (KafkaConnection) -> (Request, RequestContext, Answer) -> Void
    ) -> Self {
        Self(bytesMax: 1 << 20) {
            connection, reader, _, _, context, answer throws(KafkaDecodingError) in
            handler(connection)(
                try Request(from: &reader, version: context.apiVersion), context, answer)
        }
    }

    /// A request that the connection handles on its event loop.
    private static func immediate<Request: KafkaMessage>(
        _ handler: @escaping @Sendable (KafkaConnection) -> (Request, Int16, Answer) -> Void
    ) -> Self {
        Self(bytesMax: defaultBytesMax) {
            connection, reader, _, _, context, answer throws(KafkaDecodingError) in
            let version = context.apiVersion
            handler(connection)(try Request(from: &reader, version: version), version, answer)
        }
    }

    /// A request with an asynchronous handler.
    ///
    /// - Parameters:
    ///   - isHelpless: Whether a response leads the client nowhere, so that it should ask another
    ///     server if this one is cut off.
    ///   - onStart: Receives the task that runs the handler.
    private static func task<Request: KafkaMessage, Response: KafkaMessage>(
        bytesMax: Int = defaultBytesMax,
        _ handler:
            @escaping @Sendable (RequestHandlers) ->
            @Sendable (Request, RequestContext) async -> Response,
        isHelpless: (@Sendable (Response) -> Bool)? = nil,
        onStart: (@Sendable (KafkaConnection, Task<Void, Never>) -> Void)? = nil
    ) -> Self {
        Self(bytesMax: bytesMax) {
            connection, reader, _, key, context, answer throws(KafkaDecodingError) in
            let request = try Request(from: &reader, version: context.apiVersion)
            let handle = handler(connection.handlers)
            // Unstructured: requests arrive on an event loop, outside any task. Each task ends by
            // itself, because long waits have deadlines.
            let task = Task {
                let response = await handle(request, context)
                guard isHelpless?(response) == true else {
                    return answer.send(response, key, context.apiVersion)
                }
                // In one turn of the loop, so that the client's next request cannot come between.
                answer.loop.execute {
                    answer.send(response, key, context.apiVersion)
                    answer.connection.value.sendAway(after: key)
                }
            }
            onStart?(connection, task)
        }
    }
}
