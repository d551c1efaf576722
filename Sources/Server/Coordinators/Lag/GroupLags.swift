// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore
internal import PartitionRuntime
internal import Records
internal import Replication
internal import Synchronization

/// How far a consumer group is behind in a partition that this server leads.
public struct GroupLagStats: Sendable, Equatable {
    /// The group's id.
    public var group: String
    /// The topic's name.
    public var topic: String
    /// The partition's number, from 0.
    public var partition: Int
    /// Readable records from the group's committed offset on; all of them if it has none.
    public var lagRecords: Int64
    /// How long the first of them has been there, in milliseconds; 0 if there is none.
    public var lagMilliseconds: Int64
}

/// Collects the lag of consumer groups, as the leaders of their partitions see it.
///
/// ```
/// coordinators ──committed offsets──▶ leader of the partition: GroupLags ──▶ metrics, console
/// ```
///
/// Leaders ask for the offsets when somebody wants figures. So they keep nothing that a deleted group,
/// a new leader or a new coordinator could make wrong. Any thread may call.
final class GroupLags: Sendable {
    /// Returns the committed offsets in a log of groups; `nil` if this server does not coordinate it.
    typealias LocalPositions = @Sendable (_ part: Int) async -> [GroupPosition]?

    /// Milliseconds before another server is asked again.
    static let requestPause: Int64 = 1000
    /// Milliseconds for which the last answer counts if the coordinator cannot be asked.
    static let answerAgeMax: Int64 = 60_000

    private let partCount: Int
    private let topics: TopicSource
    private let monotonic: @Sendable () -> Int64
    /// The last answer of each coordinator, by the number of its log.
    private let known = Mutex<[Int: (time: Int64, positions: [GroupPosition])]>([:])

    /// - Parameter partCount: The number of logs among which the groups are divided.
    init(partCount: Int, topics: TopicSource, monotonic: @escaping @Sendable () -> Int64) {
        self.partCount = partCount
        self.topics = topics
        self.monotonic = monotonic
    }

    /// Calls `body` with the lags in the partitions that this server leads, by group, until it returns
    /// `false`.
    ///
    /// In a partition without a committed offset, all records count.
    func walk(local: @escaping LocalPositions, _ body: (GroupLagStats) -> Bool) async {
        // The sort is stable, so the positions of a group in a topic stay together.
        let positions = await positions(local: local).sorted { $0.group < $1.group }
        var wholes: [TopicID: [GroupLagStats]] = [:]
        for (index, position) in positions.enumerated() {
            guard position.partition.partition == GroupPosition.uncommitted else {
                if let stats = await stats(of: position), !body(stats) { return }
                continue
            }
            let topic = position.partition.topic
            if wholes[topic] == nil { wholes[topic] = await statsFromStart(of: topic) }
            let committed = Set(
                positions[..<index].reversed().prefix {
                    $0.partition.topic == topic && $0.group.utf8.elementsEqual(position.group.utf8)
                }.map { Int($0.partition.partition) })
            for var stats in wholes[topic] ?? [] where !committed.contains(stats.partition) {
                stats.group = position.group
                guard body(stats) else { return }
            }
        }
    }

    /// The lags of a group that has read nothing of a topic.
    private func statsFromStart(of topic: TopicID) async -> [GroupLagStats] {
        var lags: [GroupLagStats] = []
        var partition = RaftGroupID(topic: topic, partition: 0)
        // The lookup fails behind the last partition.
        while (try? topics.partition(topic, Int(partition.partition))) != nil {
            let position = GroupPosition(group: "", partition: partition, offset: .zero)
            if let stats = await stats(of: position) { lags.append(stats) }
            partition = RaftGroupID(topic: topic, partition: Int(partition.partition) + 1)
        }
        return lags
    }

    private func stats(of position: GroupPosition) async -> GroupLagStats? {
        do throws(Fault) {
            let partition = try topics.partition(
                position.partition.topic, Int(position.partition.partition))
            guard partition.isLeading else { return nil }
            let backlog = try await Backlog.measure(partition, from: position.offset)
            return GroupLagStats(
                group: position.group, topic: partition.topic, partition: partition.number,
                lagRecords: backlog.records(from: position.offset, without: position.finishedCount),
                lagMilliseconds: backlog.milliseconds ?? 0)
        } catch {
            // The topic was deleted, or the partition cannot be read.
            return nil
        }
    }

    /// The committed offsets in the partitions that this server leads.
    func positions(local: @escaping LocalPositions) async -> [GroupPosition] {
        await withTaskGroup(of: [GroupPosition].self) { group in
            for part in 0..<partCount {
                group.addTask { await self.positions(ofPart: part, local: local) }
            }
            return await group.reduce(into: []) { $0 += $1 }
        }
    }

    private func positions(ofPart part: Int, local: LocalPositions) async -> [GroupPosition] {
        let last = known.withLock { $0[part] }
        let now = monotonic()
        var positions = await local(part)
        if positions == nil {
            if let last, now - last.time < Self.requestPause { return last.positions }
            positions = await topics.remotePositions(part)
        }
        guard let positions else {
            // Another coordinator takes over soon.
            return last.map { now - $0.time < Self.answerAgeMax ? $0.positions : [] } ?? []
        }
        known.withLock { $0[part] = (now, positions) }
        return positions
    }
}
