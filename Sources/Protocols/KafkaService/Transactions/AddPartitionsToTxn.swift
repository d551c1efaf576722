// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol
internal import Participation
internal import Records
internal import TransactionCore

/// AddPartitionsToTxn and AddOffsetsToTxn: add participants to a transaction, which the first one begins.
extension RequestHandlers {
    func addPartitionsToTxn(
        _ request: AddPartitionsToTxnRequest, _ context: RequestContext
    ) async -> AddPartitionsToTxnResponse {
        typealias Response = AddPartitionsToTxnResponse
        let found = request.v3AndBelowTopics.map { topic in
            topic.partitions.map { number in
                Result { () throws(Fault) in
                    try context.scope.partition(topic.name, Int(number), for: .write)
                }
            }
        }
        let participants = found.joined().compactMap { try? $0.get().group.participant }
        // All are added or none.
        var (code, isRefused) = (KafkaErrorCode.operationNotAttempted, false)
        do throws(Refusal) {
            let transaction = try transaction(
                request.v3AndBelowTransactionalId, for: .write, context)
            if participants.count == found.joined().count {
                let producer = ProducerIdentity(
                    id: request.v3AndBelowProducerId, epoch: request.v3AndBelowProducerEpoch)
                code = await add(participants, to: transaction, of: producer, context)
            }
        } catch {
            (code, isRefused) = (error.code, true)
        }
        var response = Response()
        response.resultsByTopicV3AndBelow = zip(request.v3AndBelowTopics, found).map {
            topic, partitions in
            var rows = Response.AddPartitionsToTxnTopicResult()
            rows.name = topic.name
            rows.resultsByPartition = zip(topic.partitions, partitions).map { number, partition in
                var row = Response.AddPartitionsToTxnPartitionResult()
                (row.partitionIndex, row.partitionErrorCode) = (number, code)
                guard !isRefused, case .failure(let fault) = partition else { return row }
                // Clients handle no other code for a topic that they must not write.
                row.partitionErrorCode =
                    [.accessDenied, .invalidTopicName].contains(fault.code)
                    ? .topicAuthorizationFailed : .unknownTopicOrPartition
                return row
            }
            return rows
        }
        return response
    }

    func addOffsetsToTxn(_ request: AddOffsetsToTxnRequest, _ context: RequestContext) async
        -> AddOffsetsToTxnResponse
    {
        var response = AddOffsetsToTxnResponse()
        do throws(Refusal) {
            let transaction = try transaction(request.transactionalId, for: .write, context)
            let producer = ProducerIdentity(id: request.producerId, epoch: request.producerEpoch)
            if context.groups(for: .read, on: request.groupId) == nil {
                response.errorCode = .groupAuthorizationFailed
            } else if let group = Participant(group: request.groupId) {
                response.errorCode = await add([group], to: transaction, of: producer, context)
            } else {
                response.errorCode = .invalidGroupId
            }
        } catch {
            response.errorCode = error.code
        }
        return response
    }

    private func add(
        _ participants: [Participant], to transaction: TransactionHandle,
        of producer: ProducerIdentity,
        _ context: RequestContext
    ) async -> KafkaErrorCode {
        let reply = await transaction.perform {
            .add($0, producer, participants, over: context.connection)
        }
        return code(of: reply, for: transaction.id, fencedSince: 2, context)
    }
}
