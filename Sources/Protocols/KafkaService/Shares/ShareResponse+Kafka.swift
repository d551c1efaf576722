// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import CommitLog
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import ShareCore

extension ShareFetchResponse {
    /// The response with a gap for the batches of each row, in the order of the partitions.
    init(_ outcome: ShareResponse, _ hints: consuming LeaderHints) {
        self.init()
        if let refusal = outcome.error.map({ Refusal($0) }) {
            errorCode = refusal.fault == .accessDenied ? .groupAuthorizationFailed : refusal.code
            errorMessage = refusal.message
        }
        acquisitionLockTimeoutMs = Int32(clamping: outcome.lockDuration)
        for (key, row) in outcome.partitions.sorted(by: { $0.key < $1.key }) {
            let id = TopicID(number: key.topicID)
            if responses.last?.topicId != KafkaUUID(id) {
                responses.append(ShareFetchableTopicResponse())
                responses[responses.count - 1].topicId = KafkaUUID(id)
            }
            var data = PartitionData(key.partition, row)
            let hasMoved =
                data.errorCode == .notLeaderOrFollower
                || data.acknowledgeErrorCode == .notLeaderOrFollower
            let leader = hasMoved ? hints.leader(of: id, key.partition) : nil
            data.currentLeader.leaderId = leader?.id ?? -1
            data.currentLeader.leaderEpoch = leader?.epoch ?? -1
            responses[responses.count - 1].partitions.append(data)
        }
        nodeEndpoints = hints.endpoints.map { NodeEndpoint($0) }
    }
}

extension ShareFetchResponse.PartitionData {
    fileprivate init(_ number: Int32, _ row: ShareResponse.PartitionResult) {
        self.init()
        partitionIndex = number
        if let refusal = row.acknowledgementError.map({ Refusal($0) }) {
            (acknowledgeErrorCode, acknowledgeErrorMessage) = (refusal.code, refusal.message)
        }
        if let refusal = row.fetchFault.map({ Refusal(ShareError.fault($0)) }) {
            // Clients retry this code, and pass unexpected ones to the application.
            let isTemporary = refusal.code == .requestTimedOut || refusal.code == .groupIdNotFound
            (errorCode, errorMessage) = (
                isTemporary ? .replicaNotAvailable : refusal.code, refusal.message
            )
        }
        records = .external(count: row.batches?.byteCount ?? 0)
        acquiredRecords = row.acquired.map { acquired in
            var range = ShareFetchResponse.AcquiredRecords()
            range.firstOffset = acquired.offsets.lowerBound
            range.lastOffset = acquired.offsets.upperBound - 1
            range.deliveryCount = acquired.deliveryCount
            return range
        }
    }
}

extension ShareAcknowledgeResponse {
    /// The part of a response that is about acknowledgements.
    init(_ full: ShareFetchResponse) {
        self.init()
        (errorCode, errorMessage) = (full.errorCode, full.errorMessage)
        acquisitionLockTimeoutMs = full.acquisitionLockTimeoutMs
        responses = full.responses.map { topic in
            var rows = ShareAcknowledgeTopicResponse()
            rows.topicId = topic.topicId
            rows.partitions = topic.partitions.map { data in
                var row = PartitionData()
                (row.partitionIndex, row.errorCode) = (
                    data.partitionIndex, data.acknowledgeErrorCode
                )
                row.errorMessage = data.acknowledgeErrorMessage
                row.currentLeader.leaderId = data.currentLeader.leaderId
                row.currentLeader.leaderEpoch = data.currentLeader.leaderEpoch
                return row
            }
            return rows
        }
        nodeEndpoints = full.nodeEndpoints.map {
            NodeEndpoint(
                Endpoint(id: $0.nodeId, address: .init(host: $0.host, port: $0.port), rack: $0.rack)
            )
        }
    }
}

extension Refusal {
    fileprivate init(_ error: ShareError) {
        switch error {
        case .fault(let fault):
            self.init(fault)
            if fault.code == .topicNotFound { code = .unknownTopicId }
        case .invalidRecordState(let message): self.init(.invalidRecordState, message)
        case .sessionNotFound:
            self.init(.shareSessionNotFound, "the member has no share session at this server")
        case .invalidSessionEpoch:
            self.init(.invalidShareSessionEpoch, "the share session expects another epoch")
        case .sessionLimitReached:
            self.init(
                .shareSessionLimitReached, "the share groups have used up memory.share_groups")
        }
    }
}
