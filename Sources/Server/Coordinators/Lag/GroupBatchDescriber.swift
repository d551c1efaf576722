// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
public import Faults
internal import GroupCore
internal import PartitionRuntime
internal import Records
internal import Threading

extension GroupCoordinator {
    /// Describes many groups, with one request to each leader for the bounds of all partitions.
    ///
    /// - Parameters:
    ///   - ids: The groups. Those that are gone, or coordinated elsewhere by now, are left out.
    ///   - partitionsMax: No further group is described once the committed and the assigned
    ///     partitions add up to this number.
    /// - Returns: The descriptions, in the order of `ids`.
    /// - Throws: ``Faults/ErrorCode/shuttingDown``.
    public func describeGroups(
        _ ids: [String], partitionsMax: Int
    ) async throws(Fault) -> [GroupDescription] {
        guard let topics else { throw .stopping }
        var cores: [ObjectIdentifier: GroupCore] = [:]
        var groups: [GroupDescription] = []
        var count = 0
        for id in ids where count < partitionsMax {
            guard let coordinator = coordinator(of: id) else { continue }
            let key = ObjectIdentifier(coordinator)
            if cores[key] == nil { cores[key] = try await coordinator.inspect() }
            guard let overview = cores[key]?.overview(of: id) else { continue }
            let group = description(of: overview, topics)
            groups.append(group)
            count += overview.members.reduce(group.offsets.count + group.uncommitted.count) {
                $0 + $1.partitions.count
            }
        }
        return await GroupBatchDescriber(topics: topics).addingLags(to: groups)
    }

    /// The description of a group, without bounds and lags.
    func description(of overview: GroupOverview, _ topics: TopicSource) -> GroupDescription {
        let commits = overview.commits.filter { isCurrent($0.committed, $0.partition.topic) }
        // A topic that does not exist has no partitions.
        return GroupDescription(overview, commits) { (try? topics.topic($0))?.partitionCount ?? 0 }
    }
}

/// Measures the lag of many groups with few requests to other servers.
///
/// The bounds of a partition give the lag of the groups that are at its end. The leader is asked only
/// for the age of unconsumed records, once for each distinct offset.
struct GroupBatchDescriber {
    private struct Position: Hashable {
        var partition: OwnedPartition
        var offset: Offset

        init(_ commit: GroupOffsetDescription) {
            partition = OwnedPartition(topic: commit.topic, partition: commit.partition)
            offset = commit.committedOffset
        }
    }

    /// The limit for concurrent requests for ages.
    private static let requestsMax = 32

    let topics: TopicSource

    func addingLags(to groups: [GroupDescription]) async -> [GroupDescription] {
        let rows = groups.flatMap { $0.offsets + $0.uncommitted }
        let backlogs = await backlogs(at: Set(rows.map(Position.init)))
        func addingLag(to row: GroupOffsetDescription) -> GroupOffsetDescription {
            let backlog = backlogs[Position(row)]
            var row = row
            (row.logStartOffset, row.highWatermark) = (
                backlog?.logStartOffset, backlog?.highWatermark
            )
            row.lag = backlog?.records(
                from: row.committedOffset, without: row.share?.finishedCount ?? 0)
            row.lagMilliseconds = backlog?.milliseconds
            return row
        }
        return groups.map { group in
            var group = group
            group.offsets = group.offsets.map(addingLag)
            group.uncommitted = group.uncommitted.map(addingLag)
            return group
        }
    }

    /// The backlogs, without those of partitions that cannot be read.
    private func backlogs(at positions: Set<Position>) async -> [Position: Backlog] {
        let byPartition = Dictionary(grouping: positions, by: \.partition)
        let led = byPartition.compactMap { name, positions in
            ledPartition(name).map { (partition: $0, positions: positions) }
        }
        var backlogs: [Position: Backlog] = [:]
        var behind: [(Position, Partition)] = []
        for (entry, found) in zip(led, await topics.describe(led.map(\.partition)))
        where found.isKnown {
            for position in entry.positions {
                guard found.state == PartitionState.online.rawValue,
                    max(position.offset, found.logStartOffset) >= found.highWatermark
                else {
                    behind.append((position, entry.partition))
                    continue
                }
                backlogs[position] = Backlog(
                    logStartOffset: found.logStartOffset, highWatermark: found.highWatermark,
                    records: 0, milliseconds: 0)
            }
        }
        return backlogs.merging(await measure(behind)) { first, _ in first }
    }

    /// A partition; `nil` if it was deleted or has no leader.
    private func ledPartition(_ name: OwnedPartition) -> Partition? {
        do throws(Fault) {
            let partition = try topics.findPartition(name.partition, of: name.topic)
            return topics.hasLeader(partition) ? partition : nil
        } catch {
            return nil
        }
    }

    private func measure(_ positions: [(Position, Partition)]) async -> [Position: Backlog] {
        await withTaskGroup(of: (Position, Backlog?).self) { group in
            var backlogs: [Position: Backlog] = [:]
            // A leader that does not answer would cost its timeout for each position.
            var failed: Set<OwnedPartition> = []
            var runningCount = 0
            for (position, partition) in positions {
                if runningCount == Self.requestsMax, let (done, backlog) = await group.next() {
                    runningCount -= 1
                    backlogs[done] = backlog
                    if backlog == nil { failed.insert(done.partition) }
                }
                guard !failed.contains(position.partition) else { continue }
                runningCount += 1
                group.addTask {
                    // The committed offset is reported even if the partition cannot be read.
                    (
                        position,
                        try? await topics.backlog(partition, position.offset)
                    )
                }
            }
            for await (done, backlog) in group { backlogs[done] = backlog }
            return backlogs
        }
    }
}

extension GroupDescription {
    fileprivate init(
        _ overview: GroupOverview, _ commits: [GroupOverview.Commit],
        partitionCount: (String) -> Int
    ) {
        let shareType = overview.isShare ? overview.protocolType : nil
        var owners: [OwnedPartition: String] = [:]
        let members = overview.members.map { member in
            let partitions = Self.owned(member.partitions)
            for partition in partitions where !overview.isShare {
                owners[partition] = member.memberID
            }
            return GroupMemberDescription(
                id: member.memberID, instanceID: member.instanceID, clientID: member.clientID,
                clientHost: member.clientHost, partitions: partitions,
                type: shareType ?? member.type.rawValue,
                epoch: member.epoch,
                targetPartitions: overview.type == .classic ? nil : Self.owned(member.target))
        }
        let offsets = commits.map { commit in
            let (topic, number) = (commit.partition.topic, Int(commit.partition.partition))
            return GroupOffsetDescription(
                topic: topic, partition: number, committedOffset: commit.committed.offset,
                metadata: commit.committed.metadata, commitTime: commit.committed.commitTime,
                memberID: owners[OwnedPartition(topic: topic, partition: number)],
                share: commit.share)
        }
        self.init(
            id: overview.groupID, state: overview.state.rawValue,
            protocolType: overview.protocolType,
            protocolName: overview.protocolName, generation: overview.generation,
            members: members, offsets: offsets, type: shareType ?? overview.type.rawValue,
            assignmentEpoch: overview.assignmentEpoch)
        let committed = Set(Self.owned(commits.map(\.partition)))
        let read = overview.subscribedTopics.union(committed.map(\.topic)).flatMap { topic in
            (0..<partitionCount(topic)).map { OwnedPartition(topic: topic, partition: $0) }
        }
        uncommitted = Set(read).union(owners.keys).subtracting(committed).sorted().map {
            GroupOffsetDescription(
                topic: $0.topic, partition: $0.partition, committedOffset: .zero, metadata: "",
                commitTime: .none, memberID: owners[$0],
                share: overview.isShare ? ShareState(start: 0) : nil)
        }
    }

    private static func owned(_ partitions: [TopicPartition]) -> [OwnedPartition] {
        partitions.map { OwnedPartition(topic: $0.topic, partition: Int($0.partition)) }
    }
}
