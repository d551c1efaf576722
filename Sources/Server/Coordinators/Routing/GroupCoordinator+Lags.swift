// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import GroupCore
internal import HostCore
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
    package func lags(at server: UInt32, countMax: Int) async -> [GroupLagFigure] {
        await lagCollector?.figures(countMax: countMax) {
            await self.positions(ofPart: $0, ledBy: server)
        } ?? []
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
        var positions: [GroupPosition] = []
        var size = 0
        core.walkOffsets { group, place, committed in
            // A commit may have been in flight while its topic was deleted and created anew.
            guard size < Self.positionsSizeMax,
                let id = ids[place.topic], committed.topicID == 0 || committed.topicID == id.number
            else { return }
            let partition = GroupID(topic: id, partition: Int(place.partition))
            guard led.contains(partition) else { return }
            size += 30 + group.utf8.count
            positions.append(
                GroupPosition(group: group, partition: partition, offset: committed.offset))
        }
        return positions
    }
}
