// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol
internal import Records

/// WriteTxnMarkers: aborts transactions for an operator, through their coordinators.
///
/// Kafka writes the marker into the named partitions alone, which can tear a transaction.
extension RequestHandlers {
    func writeTxnMarkers(_ request: WriteTxnMarkersRequest, _ context: RequestContext) async
        -> WriteTxnMarkersResponse
    {
        var response = WriteTxnMarkersResponse()
        for marker in request.markers {
            var result = WriteTxnMarkersResponse.WritableTxnMarkerResult()
            result.producerId = marker.producerId
            // The first abort closes the transaction in the other partitions too.
            var isAborted = false
            for topic in marker.topics {
                var rows = WriteTxnMarkersResponse.WritableTxnMarkerTopicResult()
                rows.name = topic.name
                for number in topic.partitionIndexes {
                    var row = WriteTxnMarkersResponse.WritableTxnMarkerPartitionResult()
                    row.partitionIndex = number
                    if !isAborted {
                        row.errorCode = await abort(marker, in: topic.name, number, context)
                    }
                    isAborted = row.errorCode == .none
                    rows.partitions.append(row)
                }
                result.topics.append(rows)
            }
            response.markers.append(result)
        }
        return response
    }

    private func abort(
        _ marker: WriteTxnMarkersRequest.WritableTxnMarker, in topic: String, _ number: Int32,
        _ context: RequestContext
    ) async -> KafkaErrorCode {
        do throws(Fault) {
            guard !marker.transactionResult else {
                throw Fault(.invalidArgument, "only a transaction's producer can commit it")
            }
            let change = AuditChange.abortTransaction(
                ofProducer: marker.producerId, in: "\(topic)-\(number)")
            try await context.scope.recording(change).abortTransaction(
                of: ProducerIdentity(id: marker.producerId, epoch: marker.producerEpoch), in: topic,
                Int(number))
            return .none
        } catch {
            guard error.code != .accessDenied else { return .clusterAuthorizationFailed }
            note(Refusal(error), of: "\(topic)-\(number)", context)
            return KafkaErrorCode(error)
        }
    }
}
