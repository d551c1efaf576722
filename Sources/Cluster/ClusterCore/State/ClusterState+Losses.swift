// SPDX-License-Identifier: Apache-2.0

internal import Faults

// Servers that are lost for good. The cluster goes on from what is left, which may lack the latest
// changes: those that only lost servers had.
extension ClusterState {
    /// The server numbers and producer ids that are skipped, since lost controllers may have given
    /// them without the knowledge of any server that is left.
    private static let (serverGap, producerIDGap): (UInt32, Int64) = (10, 1 << 32)

    /// Removes servers and all their replicas.
    ///
    /// - Throws: If a partition has no replica on another server; see ``replacements(for:)``.
    mutating func giveUp(_ lost: Set<UInt32>) throws(Fault) {
        let left = servers.filter { !lost.contains($0.number) }
        guard left.count < servers.count else { return }
        guard !left.isEmpty else {
            throw Fault(.invalidArgument, "no server would remain in the cluster")
        }
        var changed = topics
        for topic in changed.indices {
            for number in changed[topic].placements.indices {
                let placement = try changed[topic].placements[number].withoutReplicas(on: lost)
                guard let placement else {
                    throw Fault(
                        .invalidArgument,
                        "all replicas of \(changed[topic].name)-\(number) are on lost servers")
                }
                changed[topic].placements[number] = placement
            }
        }
        topics = changed
        servers = left
        for number in lost { confirm(by: number) { _ in true } }
        lastServer = min(Self.serverNumberMax, lastServer + Self.serverGap)
        skipIDs()
    }

    /// Skips the producer ids and schema ids that lost servers may have given.
    mutating func skipIDs() {
        let (end, isOver) = producerIDsEnd.addingReportingOverflow(Self.producerIDGap)
        if !isOver { producerIDsEnd = end }
        if featureLevel >= Self.schemasLevel { registry.skipIDs() }
    }

    /// Returns the events that remove lost servers; none if the cluster has none of them.
    ///
    /// They belong into one entry of the log.
    public func partings(from lost: Set<UInt32>) -> [ClusterEvent] {
        let present = lost.filter { server($0) != nil }
        guard !present.isEmpty, present.count < servers.count else { return [] }
        return replacements(for: present).map { .topic($0) }
            + [.server(.giveUp(present.sorted()))]
    }

    /// Returns the changes that give each partition without another replica an empty one, before its
    /// servers are given up.
    func replacements(for lost: Set<UInt32>) -> [TopicChange] {
        var loads = loads.filter { !lost.contains($0.number) }
        var changes: [TopicChange] = []
        for topic in topics {
            for (number, placement) in topic.placements.enumerated()
            where placement.replicas.allSatisfy({ lost.contains($0.server) }) {
                func rank(_ load: ServerLoad) -> (Int, Int, UInt32) {
                    (load.mode == .open ? 0 : 1, load.replicaCount, load.number)
                }
                guard let best = loads.indices.min(by: { rank(loads[$0]) < rank(loads[$1]) })
                else { return [] }
                loads[best].replicaCount += 1
                changes.append(
                    .place(
                        id: topic.id, partition: UInt32(number), assignment: placement.assignment,
                        ReplicaSet(voters: [loads[best].number])))
            }
        }
        return changes
    }
}

extension Placement {
    /// Returns the placement after the loss of servers; `nil` if no replica is left.
    ///
    /// If no replica with a vote is left, the others get one: first the learners, then those that
    /// were about to leave.
    func withoutReplicas(on lost: Set<UInt32>) throws(Fault) -> Placement? {
        guard replicas.contains(where: { lost.contains($0.server) }) else { return self }
        let left = replicas.filter { !lost.contains($0.server) }
        guard let role = left.first?.role else { return nil }
        func servers(_ role: Role) -> [UInt32] { left.filter { $0.role == role }.map(\.server) }
        var changed = try changed(
            to: ReplicaSet(
                voters: servers(role), learners: role == .voter ? servers(.learner) : []))
        changed.replicas.removeAll { lost.contains($0.server) }
        return changed
    }
}
