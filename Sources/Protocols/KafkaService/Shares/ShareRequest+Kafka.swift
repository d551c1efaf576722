// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import GroupCore
internal import KafkaProtocol
internal import ShareCore
internal import TransactionCore

extension GroupPartition {
    init(_ topic: KafkaUUID, _ number: Int32) {
        self.init(topicID: TopicID(topic).number, partition: number)
    }
}

extension ShareRequest {
    /// Takes a ShareFetch with its own limits, which the connection lowers.
    init(_ request: ShareFetchRequest, _ context: RequestContext) {
        self.init(
            group: request.groupId ?? "", member: request.memberId ?? "",
            epoch: request.shareSessionEpoch,
            connection: context.connection.id)
        mayRenew = request.isRenewAck
        for topic in request.topics {
            for row in topic.partitions {
                partitions[GroupPartition(topic.topicId, row.partitionIndex), default: []] +=
                    row.acknowledgementBatches.map {
                        Acknowledgement(
                            first: $0.firstOffset, last: $0.lastOffset, kinds: $0.acknowledgeTypes)
                    }
            }
        }
        var fetch = FetchParameters(
            recordsMax: Int(request.maxRecords), waitMax: Int64(max(0, request.maxWaitMs)))
        fetch.isRecordLimitStrict = request.shareAcquireMode == 1
        // With a limit of 0 the first batch is returned all the same, as in a fetch.
        (fetch.bytesMin, fetch.bytesMax) = (Int(request.minBytes), Int(max(1, request.maxBytes)))
        for topic in request.forgottenTopicsData {
            fetch.forgottenPartitions.formUnion(
                topic.partitions.map { GroupPartition(topic.topicId, $0) })
        }
        self.fetch = fetch
    }

    init(_ request: ShareAcknowledgeRequest, _ context: RequestContext) {
        self.init(
            group: request.groupId ?? "", member: request.memberId ?? "",
            epoch: request.shareSessionEpoch,
            connection: context.connection.id)
        mayRenew = request.isRenewAck
        for topic in request.topics {
            for row in topic.partitions {
                partitions[GroupPartition(topic.topicId, row.partitionIndex), default: []] +=
                    row.acknowledgementBatches.map {
                        Acknowledgement(
                            first: $0.firstOffset, last: $0.lastOffset, kinds: $0.acknowledgeTypes)
                    }
            }
        }
    }
}
