// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
package import GroupCore
internal import HostCore
package import Records
internal import Replication

extension GroupCoordinator {
    /// The most figures of single partitions that are shown.
    package static let lagsMax = 10_000
    /// The most bytes of one coordinator's positions, as another server gets them: some 300,000.
    private static let positionsSizeMax = 15 << 20

    /// Returns the lag of each consumer group in each partition that this server leads, sorted by
    /// group, topic and partition.
    ///
    /// At most `countMax` figures are returned, the first ones by group. Other servers are asked for
    /// the offsets of their groups at most once a second.
    ///
    /// - Parameter server: The number of this server.
    package func lags(at server: UInt32, countMax: Int) async -> [GroupLagStats] {
        var lags: [GroupLagStats] = []
        await walkLags(at: server) { stats in
            if lags.count < countMax { lags.append(stats) }
            return lags.count < countMax
        }
        return lags.sorted {
            ($0.group, $0.topic, $0.partition) < ($1.group, $1.topic, $1.partition)
        }
    }

    /// Calls `body` with each lag of ``lags(at:countMax:)``, by group, until it returns `false`.
    package func walkLags(at server: UInt32, _ body: (GroupLagStats) -> Bool) async {
        await lagCollector?.walk(local: { await self.positions(ofPart: $0, ledBy: server) }, body)
    }

    /// The committed offsets of groups that are coordinated here, in partitions that a server leads.
    ///
    /// - Parameter part: The partition of the topic that has the groups' facts.
    /// - Returns: The positions by group; `nil` if this server does not coordinate these
    ///   groups, or has not read their facts yet.
    package func positions(ofPart part: Int, ledBy server: UInt32) async -> [GroupPosition]? {
        guard let topics, let coordinator = coordinator(ofPart: part), coordinator.isServing else {
            return nil
        }
        let core: GroupCore
        do throws(Fault) {
            core = try await coordinator.inspect()
        } catch {
            return nil
        }
        let led = topics.groupsLedBy(server)
        var ids: [String: TopicID] = [:]
        for topic in topics.topics() { ids[topic.name] = topic.topicID }
        let ledCounts = Dictionary(led.map { ($0.topic, 1) }, uniquingKeysWith: +)
        var positions: [GroupPosition] = []
        var size = 0
        core.walkTopics { group, topic, offsets, isSubscribed in
            guard size < Self.positionsSizeMax, let id = ids[topic], let ledCount = ledCounts[id]
            else { return }
            // A commit may have been in flight while its topic was deleted and created anew.
            let current = offsets.filter { [0, id.number].contains($0.committed.topicID) }
            var found = current.map {
                GroupPosition(
                    group: group,
                    partition: RaftGroupID(topic: id, partition: Int($0.partition.partition)),
                    offset: $0.committed.offset, finishedCount: $0.share?.finishedCount ?? 0)
            }.filter { led.contains($0.partition) }
            if found.count < ledCount, isSubscribed || !current.isEmpty {
                let others = RaftGroupID(topic: id, partition: Int(GroupPosition.uncommitted))
                found.append(GroupPosition(group: group, partition: others, offset: .zero))
            }
            size += found.reduce(0) { $0 + ($1.finishedCount > 0 ? 38 : 30) + group.utf8.count }
            positions += found
        }
        return positions
    }

    /// The time of the latest commit of each group that is coordinated here, by the bytes of its id.
    package func lastCommitTimes() async -> [[UInt8]: Timestamp] {
        var times: [[UInt8]: Timestamp] = [:]
        for coordinator in coordinators where coordinator.isServing {
            // A coordinator that is ending has no figures.
            try? await coordinator.inspect().walkTopics { group, _, offsets, _ in
                let commits = offsets.lazy.filter { $0.share == nil }
                guard let time = commits.map(\.committed.commitTime).max() else { return }
                let key = Array(group.utf8)
                times[key] = max(times[key] ?? time, time)
            }
        }
        return times
    }

    /// The share groups that are coordinated here, each with the states of its partitions.
    package func shareStates() async -> [(group: String, states: [ShareState])] {
        var groups: [(group: String, states: [ShareState])] = []
        for coordinator in coordinators where coordinator.isServing {
            // A coordinator that is ending has no figures.
            try? await coordinator.inspect().walkShares { key, state in
                if groups.last?.group.utf8.elementsEqual(key.group.utf8) != true {
                    groups.append((key.group, []))
                }
                groups[groups.count - 1].states.append(state)
            }
        }
        return groups
    }
}
