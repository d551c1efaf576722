// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import GroupCore
internal import PartitionRuntime
internal import Records

/// Asks the leaders of partitions for the offsets to which a reset moves a group.
struct ResetLookup: Sendable {
    /// The new position in one partition.
    private struct Target: Sendable {
        let name: OwnedPartition
        let topicID: TopicID
        let partition: Partition
        let query: OffsetQuery
    }

    /// The limit for concurrent requests to leaders.
    private static let requestsMax = 32

    private let topics: TopicSource
    /// Ascending by topic and partition.
    private let targets: [Target]

    /// Finds the partitions; throws if a topic or a partition does not exist.
    init(_ positions: [ResetPositions], in topics: TopicSource) throws(Fault) {
        var targets: [Target] = []
        for position in positions {
            let topic = try topics.topic(position.topic)
            for number in Set(position.partitions ?? Array(0..<topic.partitionCount)).sorted() {
                targets.append(
                    Target(
                        name: OwnedPartition(topic: position.topic, partition: number),
                        topicID: topic.topicID,
                        partition: try topics.partition(topic.topicID, number),
                        query: position.query))
            }
        }
        self.topics = topics
        self.targets = targets.sorted { $0.name < $1.name }
    }

    /// Returns the new offsets, each with the group's committed offset.
    func resets(from commits: [GroupOverview.Commit]) async throws(Fault) -> [PreparedReset.Topic] {
        var committed: [OwnedPartition: Offset] = [:]
        for commit in commits where topics.isCurrent(commit.committed, commit.partition.topic) {
            let (topic, number) = (commit.partition.topic, Int(commit.partition.partition))
            committed[OwnedPartition(topic: topic, partition: number)] = commit.committed.offset
        }
        var resets: [PreparedReset.Topic] = []
        for (target, offset) in zip(targets, try await findOffsets()) {
            if resets.last?.id != target.topicID {
                resets.append(PreparedReset.Topic(id: target.topicID, offsets: []))
            }
            resets[resets.count - 1].offsets.append(
                OffsetReset(
                    topic: target.name.topic, partition: target.name.partition,
                    before: committed[target.name], after: offset))
        }
        return resets
    }

    /// The new offset of each target; the first failure ends the lookup.
    private func findOffsets() async throws(Fault) -> [Offset] {
        var offsets: [Offset] = []
        for start in stride(from: 0, to: targets.count, by: Self.requestsMax) {
            for result in await findOffsets(of: targets[start...].prefix(Self.requestsMax)) {
                offsets.append(try result.get())
            }
        }
        return offsets
    }

    private func findOffsets(of some: ArraySlice<Target>) async -> [Result<Offset, Fault>] {
        await withTaskGroup(of: (index: Int, result: Result<Offset, Fault>).self) { group in
            for index in some.indices {
                group.addTask { (index, await findOffset(of: targets[index])) }
            }
            var found: [(index: Int, result: Result<Offset, Fault>)] = []
            for await answer in group { found.append(answer) }
            return found.sorted { $0.index < $1.index }.map(\.result)
        }
    }

    /// The offset of a target, clamped to the bounds of its partition.
    private func findOffset(of target: Target) async -> Result<Offset, Fault> {
        do throws(Fault) {
            guard case .offset(let offset) = target.query else {
                return .success(try await topics.find(target.query, target.partition).offset)
            }
            let bounds = try await topics.find(.latest, target.partition)
            return .success(min(max(offset, bounds.logStartOffset), bounds.highWatermark))
        } catch {
            return .failure(error)
        }
    }
}
