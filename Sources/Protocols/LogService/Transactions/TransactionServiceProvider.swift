// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import GRPCCore
internal import LogAPI
internal import Records
internal import SwiftProtobuf
internal import TransactionCore

/// cordwood.v1.TransactionService: lists, describes and aborts transactions.
///
/// The broker calls the coordinators, so no call is passed on.
struct TransactionServiceProvider: Cordwood_V1_TransactionService.ServiceProtocol {
    /// The size at which a list ends, in bytes: below the 4 MiB that gRPC clients accept by default.
    private static let listBytesMax = 3 << 20

    private let serviceContext: ServiceContext

    init(_ serviceContext: ServiceContext) {
        self.serviceContext = serviceContext
    }

    func listTransactions(
        request: ServerRequest<Cordwood_V1_ListTransactionsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListTransactionsResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
            let (found, hasMore) = try await scope.transactions(openOnly: !request.message.all)
            let mirrored = try await scope.mirroredTransactions()
            let all = found.map { message(of: $0, in: scope) } + Self.messages(of: mirrored)
            var response = Cordwood_V1_ListTransactionsResponse()
            var bytes = 0
            for transaction in all {
                guard bytes < Self.listBytesMax else { break }
                let encoded: [UInt8] = try transaction.serializedBytes()
                // The tag and the length of the field take up to 4 bytes.
                bytes += encoded.count + 4
                response.transactions.append(transaction)
            }
            response.hasMore_p =
                hasMore || mirrored.isIncomplete || response.transactions.count < all.count
            return response
        }
    }

    func describeTransaction(
        request: ServerRequest<Cordwood_V1_DescribeTransactionRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_DescribeTransactionResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
            let transaction = try scope.transaction(request.message.id, for: .describe)
            var response = Cordwood_V1_DescribeTransactionResponse()
            response.transaction = message(of: try await transaction.describe(), in: scope)
            let broker = serviceContext.broker
            if broker.servers.count <= 1 {
                response.coordinator.nodeID = broker.nodeID
                response.coordinator.address = serviceContext.settings.advertisedAddress()
            } else if let server = broker.server(transaction.coordinator) {
                response.coordinator.nodeID = server.name
                response.coordinator.address = server.grpcAddress
            }
            return response
        }
    }

    func abortTransaction(
        request: ServerRequest<Cordwood_V1_AbortTransactionRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_AbortTransactionResponse> {
        try await answer {
            try await serviceContext.scope(of: request.metadata, context)
                .transactionToAbort(request.message.id).abort()
            return Cordwood_V1_AbortTransactionResponse()
        }
    }

    /// One message for each producer of a source, with the partitions of its open transaction.
    private static func messages(of mirrored: MirroredTransactions) -> [Cordwood_V1_Transaction] {
        var messages: [Cordwood_V1_Transaction] = []
        for entry in mirrored.entries {
            var message = Cordwood_V1_Transaction()
            message.state = "Mirrored"
            message.mirror = entry.mirror
            message.producerID = entry.producer.id
            message.producerEpoch = Int32(entry.producer.epoch)
            if let last = messages.last, last.mirror == message.mirror,
                last.producerID == message.producerID, last.producerEpoch == message.producerEpoch
            {
                message = messages.removeLast()
            }
            if message.topics.last?.topic != entry.topic {
                message.topics.append(.with { $0.topic = entry.topic })
            }
            message.topics[message.topics.count - 1].partitions.append(entry.partition)
            messages.append(message)
        }
        return messages
    }

    /// A transactional id, with the participants that the caller may see.
    private func message(
        of description: TransactionDescription, in scope: RequestScope
    ) -> Cordwood_V1_Transaction {
        let state = description.state
        var message = Cordwood_V1_Transaction()
        message.id = description.id.text
        message.state = state.phase.rawValue
        message.producerID = state.producer.id
        message.producerEpoch = Int32(state.producer.epoch)
        message.timeoutMs = state.timeout
        guard let current = state.current else { return message }
        message.startTimeMs = current.startTime.rawValue
        message.ageMs = max(
            0, serviceContext.broker.clusterTime.rawValue - current.startTime.rawValue)
        message.topics = scope.partitions(among: current.participants).map { topic, partitions in
            Cordwood_V1_TopicPartitions.with {
                $0.topic = topic
                $0.partitions = partitions
            }
        }
        message.groups = scope.groups(among: current.participants)
        return message
    }
}
