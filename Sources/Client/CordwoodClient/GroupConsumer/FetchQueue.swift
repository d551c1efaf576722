// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import Records

/// The fetch positions of a member's partitions, and the batches that await delivery.
struct FetchQueue: Sendable {
    /// The partitions of one topic that one reader fetches.
    struct Plan: Sendable {
        let topic: String
        let topicID: String
        /// Changes with the set of partitions, which invalidates the topic's previous reader.
        var version = 0
        var positions: [Int: Offset] = [:]
    }

    /// The partitions whose start offset is not known yet.
    private(set) var unpositioned: [GroupPartition: PartitionOwnership.Grant] = [:]
    private(set) var plans: [String: Plan] = [:]
    /// The highest version of any plan so far.
    private(set) var version = 0
    private var batches: Deque<ConsumedBatch> = []
    private var batchCounts: [String: Int] = [:]

    var isEmpty: Bool { batches.isEmpty }

    func hasBatches(of topic: String) -> Bool { batchCounts[topic] != nil }

    func isCurrent(_ plan: Plan) -> Bool { plans[plan.topic]?.version == plan.version }

    mutating func apply(_ change: PartitionOwnership.Change) {
        for partition in change.stopped {
            unpositioned[partition] = nil
            if plans[partition.topic]?.positions.removeValue(forKey: partition.partition) != nil {
                replaceReader(of: partition.topic)
            }
        }
        if !change.stopped.isEmpty {
            batches.removeAll { change.stopped.contains($0.groupPartition) }
            batchCounts = Dictionary(batches.map { ($0.topic, 1) }, uniquingKeysWith: +)
        }
        unpositioned.merge(change.started) { $1 }
    }

    /// Sets start offsets, except for partitions that have changed owners since they were looked up.
    mutating func start(
        at offsets: [GroupPartition: Offset], grants: [GroupPartition: PartitionOwnership.Grant]
    ) {
        for (partition, offset) in offsets {
            guard let grant = grants[partition], unpositioned[partition] == grant else { continue }
            unpositioned[partition] = nil
            let topic = partition.topic
            plans[topic, default: Plan(topic: topic, topicID: grant.id.topicID)]
                .positions[partition.partition] = offset
            replaceReader(of: topic)
        }
    }

    /// Moves a position that was out of range.
    mutating func seek(_ partition: Int, to offset: Offset, in plan: Plan) {
        if isCurrent(plan) { plans[plan.topic]?.positions[partition] = offset }
    }

    /// Queues batches, unless their reader was replaced: its successor fetches them again.
    mutating func append(_ fetched: [ConsumedBatch], for plan: Plan) {
        guard isCurrent(plan) else { return }
        for batch in fetched {
            plans[plan.topic]?.positions[batch.partition] = batch.nextOffset
            batchCounts[batch.topic, default: 0] += 1
            batches.append(batch)
        }
    }

    mutating func popFirst() -> ConsumedBatch? {
        guard let batch = batches.popFirst() else { return nil }
        let count = batchCounts[batch.topic, default: 1] - 1
        batchCounts[batch.topic] = count == 0 ? nil : count
        return batch
    }

    private mutating func replaceReader(of topic: String) {
        version += 1
        plans[topic]?.version = version
        if plans[topic]?.positions.isEmpty == true { plans[topic] = nil }
    }
}
