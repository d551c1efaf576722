// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol

/// DescribeTopicPartitions: returns topics and their partitions in pages.
extension RequestHandlers {
    /// The limit for partitions on a page.
    private static let pageMax = 2000

    func describeTopicPartitions(
        _ request: DescribeTopicPartitionsRequest, _ context: RequestContext
    ) async -> DescribeTopicPartitionsResponse {
        var response = DescribeTopicPartitionsResponse()
        let endpoints = endpoints(advertised: context.advertised)
        var left = max(1, min(Self.pageMax, Int(request.responsePartitionLimit)))
        // Pages are sorted by name, so that the cursor stays valid when topics are created
        // meanwhile.
        let names =
            request.topics.isEmpty
            ? context.scope.topics.map(\.name) : Set(request.topics.map(\.name)).sorted()
        for name in names {
            var first = 0
            if let cursor = request.cursor {
                guard name >= cursor.topicName else { continue }
                if name == cursor.topicName { first = max(0, Int(cursor.partitionIndex)) }
            }
            guard left > 0 else {
                response.nextCursor = Self.cursor(name, 0)
                break
            }
            let (row, next) = row(
                name, from: first, atMost: left, among: endpoints, in: context.scope)
            left -= row.partitions.count
            response.topics.append(row)
            if let next {
                response.nextCursor = Self.cursor(name, next)
                break
            }
        }
        return response
    }

    private static func cursor(
        _ topic: String, _ partition: Int
    ) -> DescribeTopicPartitionsResponse.Cursor {
        var cursor = DescribeTopicPartitionsResponse.Cursor()
        cursor.topicName = topic
        cursor.partitionIndex = Int32(clamping: partition)
        return cursor
    }

    /// A topic with some of its partitions, and the first partition for the next page.
    private func row(
        _ name: String, from first: Int, atMost count: Int, among endpoints: [Endpoint],
        in scope: RequestScope
    ) -> (DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic, next: Int?) {
        var row = DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponseTopic()
        row.name = name
        row.topicAuthorizedOperations = AuthorizedOperations.notAsked
        do throws(Fault) {
            let topic = try scope.topic(name, for: .describe)
            row.topicId = KafkaUUID(topic.topicID)
            row.isInternal = topic.isInternal
            row.topicAuthorizedOperations = scope.operations(onTopic: name)
            let start = min(first, topic.partitionCount)
            let end = min(topic.partitionCount, start + count)
            row.partitions = (start..<end).map { number in
                Self.row(number, brokers(of: topic, number, among: endpoints))
            }
            return (row, end < topic.partitionCount ? end : nil)
        } catch {
            row.errorCode = KafkaErrorCode(error)
            return (row, nil)
        }
    }

    private static func row(
        _ number: Int, _ brokers: PartitionBrokers
    ) -> DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponsePartition {
        var row = DescribeTopicPartitionsResponse.DescribeTopicPartitionsResponsePartition()
        row.errorCode = brokers.errorCode
        row.partitionIndex = Int32(clamping: number)
        row.leaderId = brokers.leader
        row.leaderEpoch = brokers.leaderEpoch
        row.replicaNodes = brokers.replicas
        row.isrNodes = brokers.inSync
        row.offlineReplicas = brokers.offline
        row.eligibleLeaderReplicas = []
        row.lastKnownElr = []
        return row
    }
}
