// SPDX-License-Identifier: Apache-2.0

import KafkaProtocol
import Testing

/// A request of each kind about the transactional id `payments`, like ``RequestSamples``.
enum TransactionSamples {
    typealias Session = RequestSamples.Session

    private static let id = "payments"

    /// Makes the id known; the coordinator serves already.
    static func initialize(_ session: inout Session) async throws {
        var request = InitProducerIdRequest()
        (request.transactionalId, request.transactionTimeoutMs) = (id, 60_000)
        let response: InitProducerIdResponse = try await session.ask(.initProducerId, 5, request)
        #expect(response.errorCode == .none)
    }

    static func ask(_ key: ApiKey, _ session: inout Session) async throws -> KafkaErrorCode {
        switch key {
        case .addPartitionsToTxn:
            var request = AddPartitionsToTxnRequest()
            (request.v3AndBelowTransactionalId, request.v3AndBelowTopics) = (id, [.init()])
            request.v3AndBelowTopics[0].name = RequestSamples.topic
            request.v3AndBelowTopics[0].partitions = [0]
            return try await RequestSamples.ask(key, &session, request) {
                (response: AddPartitionsToTxnResponse) in
                response.resultsByTopicV3AndBelow.first?.resultsByPartition.first?
                    .partitionErrorCode
            }
        case .addOffsetsToTxn:
            var request = AddOffsetsToTxnRequest()
            (request.transactionalId, request.groupId) = (id, RequestSamples.group)
            return try await RequestSamples.ask(key, &session, request) {
                (response: AddOffsetsToTxnResponse) in response.errorCode
            }
        case .txnOffsetCommit:
            var request = TxnOffsetCommitRequest()
            (request.transactionalId, request.groupId, request.topics) = (
                id, RequestSamples.group, [.init()]
            )
            request.topics[0].name = RequestSamples.topic
            request.topics[0].partitions = [.init()]
            return try await RequestSamples.ask(key, &session, request) {
                (response: TxnOffsetCommitResponse) in
                response.topics.first?.partitions.first?.errorCode
            }
        case .endTxn:
            var request = EndTxnRequest()
            request.transactionalId = id
            return try await RequestSamples.ask(key, &session, request) {
                (response: EndTxnResponse) in response.errorCode
            }
        default: return try await askAsOperator(key, &session)
        }
    }

    private static func askAsOperator(_ key: ApiKey, _ session: inout Session) async throws
        -> KafkaErrorCode
    {
        switch key {
        case .describeTransactions:
            var request = DescribeTransactionsRequest()
            request.transactionalIds = [id]
            return try await RequestSamples.ask(key, &session, request) {
                (response: DescribeTransactionsResponse) in
                response.transactionStates.first?.errorCode
            }
        case .listTransactions:
            return try await RequestSamples.ask(key, &session, ListTransactionsRequest()) {
                (response: ListTransactionsResponse) in
                response.transactionStates.isEmpty
                    ? .transactionalIdAuthorizationFailed : response.errorCode
            }
        case .describeProducers:
            var request = DescribeProducersRequest()
            request.topics = [.init()]
            (request.topics[0].name, request.topics[0].partitionIndexes) = (
                RequestSamples.topic, [0]
            )
            return try await RequestSamples.ask(key, &session, request) {
                (response: DescribeProducersResponse) in
                response.topics.first?.partitions.first?.errorCode
            }
        default:
            var marker = WriteTxnMarkersRequest.WritableTxnMarker()
            marker.topics = [.init()]
            (marker.topics[0].name, marker.topics[0].partitionIndexes) = (RequestSamples.topic, [0])
            var request = WriteTxnMarkersRequest()
            request.markers = [marker]
            return try await RequestSamples.ask(key, &session, request) {
                (response: WriteTxnMarkersResponse) in
                response.markers.first?.topics.first?.partitions.first?.errorCode
            }
        }
    }
}
