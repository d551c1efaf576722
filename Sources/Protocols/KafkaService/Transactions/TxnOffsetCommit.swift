// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import GroupCore
internal import KafkaProtocol
internal import Participation
internal import Records

/// TxnOffsetCommit: stores offsets that count once their transaction commits (KIP-447).
extension RequestHandlers {
    func txnOffsetCommit(_ request: TxnOffsetCommitRequest, _ context: RequestContext) async
        -> TxnOffsetCommitResponse
    {
        var response = TxnOffsetCommitResponse()
        var entries: [OffsetCommit.Entry] = []
        // The row in the response for each entry's error.
        var positions: [(topic: Int, partition: Int)] = []
        let access = Result { () throws(Refusal) in try claim(of: request, context) }
        for (number, topic) in request.topics.enumerated() {
            let (found, error) = find(topic.name, in: context.scope)
            var rows = TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic()
            rows.name = topic.name
            for partition in topic.partitions {
                var row = TxnOffsetCommitResponse.TxnOffsetCommitResponsePartition()
                row.partitionIndex = partition.partitionIndex
                if case .failure(let refusal) = access {
                    row.errorCode = refusal.code
                } else if let found, 0..<found.partitionCount ~= Int(partition.partitionIndex) {
                    positions.append((number, rows.partitions.count))
                    entries.append(
                        OffsetCommit.Entry(
                            topic: found.name, topicID: found.topicID.number,
                            partition: partition.partitionIndex,
                            offset: Offset(partition.committedOffset),
                            leaderEpoch: partition.committedLeaderEpoch,
                            metadata: partition.committedMetadata ?? ""))
                } else {
                    row.errorCode = error
                }
                rows.partitions.append(row)
            }
            response.topics.append(rows)
        }
        guard case .success((let groups, let claim)) = access, !entries.isEmpty else {
            return response
        }

        var commit = OffsetCommit(
            groupID: request.groupId, generation: request.generationId, memberID: request.memberId,
            instanceID: request.groupInstanceId, entries: entries)
        commit.claim = claim
        let answer = await groups.offsetCommit(commit)
        let refusal = answer.refusal.map { code(ofAdmission: $0, for: claim.id, context) }
        for (index, error) in zip(positions, answer.errors) {
            response.topics[index.topic].partitions[index.partition].errorCode =
                refusal ?? KafkaErrorCode(error)
        }
        return response
    }

    private func claim(
        of request: TxnOffsetCommitRequest, _ context: RequestContext
    ) throws(Refusal) -> (GroupCoordinator, Claim) {
        let transaction = try transaction(request.transactionalId, for: .write, context)
        guard let groups = context.groups(for: .read, on: request.groupId) else {
            throw Refusal(.groupAuthorizationFailed, "not authorized to access the group")
        }
        guard let group = Participant(group: request.groupId) else {
            throw Refusal(
                .invalidGroupId, "a group id must have 1 to \(Participant.groupSizeMax) bytes")
        }
        let producer = ProducerIdentity(id: request.producerId, epoch: request.producerEpoch)
        return (
            groups,
            Claim(
                id: transaction.id, producer: producer, participant: group,
                adds: context.apiVersion >= 5)
        )
    }

    private func code(
        ofAdmission error: TransactionError, for id: TransactionalID, _ context: RequestContext
    ) -> KafkaErrorCode {
        // All clients repeat the request after this code, at the same coordinator.
        guard !error.isRetriable else { return .coordinatorLoadInProgress }
        let code = code(of: .refused(error), for: id, fencedSince: .max, context)
        return code == .invalidTxnState && context.apiVersion >= 4 ? .transactionAbortable : code
    }
}
