// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import LogAPI
internal import Records

/// Sums up the partitions of topics.
enum TopicStatistics {
    /// Returns the statistics of each topic, with one call to each server that leads partitions.
    static func collect(
        of topics: [TopicDescription], in scope: RequestScope, at broker: GuardedBroker
    ) async -> [Cordwood_V1_TopicStatistics] {
        var statistics = topics.map { replication(of: $0, at: broker) }
        var partitions: [(topic: Int, partition: Partition)] = []
        for (index, topic) in topics.enumerated() {
            for number in 0..<topic.partitionCount {
                // The topic may have been deleted since it was listed.
                if let partition = try? scope.partition(topic.name, number, for: .describe) {
                    partitions.append((index, partition))
                } else {
                    statistics[index].unreachablePartitions += 1
                }
            }
        }
        let descriptions = await broker.describe(partitions.map(\.partition))
        for (index, found) in zip(partitions.map(\.topic), descriptions) {
            guard found.isKnown else {
                statistics[index].unreachablePartitions += 1
                continue
            }
            // The values come from other servers, so an overflow must not trap.
            statistics[index].records &+=
                found.highWatermark.rawValue &- found.logStartOffset.rawValue
            statistics[index].sizeBytes &+= Int64(clamping: found.sizeBytes)
        }
        return statistics
    }

    private static func replication(
        of topic: TopicDescription, at broker: GuardedBroker
    ) -> Cordwood_V1_TopicStatistics {
        let leaderships = (0..<topic.partitionCount).compactMap {
            broker.leadership(of: topic.topicID, partition: $0)
        }
        let lagging = leaderships.filter { $0.inSync.count < $0.replicas.count }
        var statistics = Cordwood_V1_TopicStatistics()
        statistics.replicas = Int32(clamping: leaderships.map(\.replicas.count).min() ?? 1)
        statistics.underReplicatedPartitions = Int32(clamping: lagging.count)
        return statistics
    }
}
