// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import CommitLog
internal import Faults
internal import KafkaProtocol
internal import Records

/// DescribeProducers: the producers of partitions, as the replicas here know them (KIP-664).
extension RequestHandlers {
    func describeProducers(_ request: DescribeProducersRequest, _ context: RequestContext) async
        -> DescribeProducersResponse
    {
        var response = DescribeProducersResponse()
        // Describe each partition once: repeats would inflate the response.
        var seen: Set<String> = []
        for topic in request.topics {
            var rows = DescribeProducersResponse.TopicResponse()
            rows.name = topic.name
            for number in topic.partitionIndexes
            where seen.insert("\(number) \(topic.name)").inserted {
                var row = DescribeProducersResponse.PartitionResponse()
                row.partitionIndex = number
                do throws(Fault) {
                    let partition = try context.scope.partition(topic.name, Int(number), for: .read)
                    try checkReplica(of: partition)
                    let now = broker.clusterTime
                    row.activeProducers = try await partition.describeProducers().map {
                        Self.row($0, at: now)
                    }
                } catch {
                    (row.errorCode, row.errorMessage) = (KafkaErrorCode(error), error.message)
                }
                rows.partitions.append(row)
            }
            response.topics.append(rows)
        }
        return response
    }

    private func checkReplica(of partition: Partition) throws(Fault) {
        let id = try broker.topic(of: partition).topicID
        let replicas = broker.leadership(of: id, partition: partition.number)?.replicas
        guard replicas?.contains(broker.serverNumber) ?? true else {
            throw Fault(.notLeader, "\(partition.name) has no replica on this server")
        }
    }

    private static func row(_ found: ProducerDescription, at now: Timestamp)
        -> DescribeProducersResponse.ProducerState
    {
        var row = DescribeProducersResponse.ProducerState()
        (row.producerId, row.producerEpoch) = (found.producer.id, Int32(found.producer.epoch))
        row.lastSequence = found.lastSequence
        row.lastTimestamp = now.advanced(by: -found.idleMilliseconds).rawValue
        row.currentTxnStartOffset = found.open?.offset.rawValue ?? -1
        return row
    }
}
