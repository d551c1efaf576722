// SPDX-License-Identifier: Apache-2.0

public import Faults

extension Placement {
    /// Chooses the servers of new partitions, so that racks, replicas and leaders are spread evenly.
    ///
    /// Each replica goes to the rack with the fewest replicas of its partition. Within it, servers
    /// that answer come first, then those with the fewest replicas, then those with the fewest bytes
    /// of replicas. Servers that are drained or in maintenance get none. Those with less than 20 % of
    /// their disk free get some only if there are too few others: a replica less would be worse.
    /// Servers whose `memory.partitions` is full come last; the caller refuses such a choice.
    ///
    /// - Parameter servers: All servers of the cluster.
    /// - Throws: ``Faults/ErrorCode/invalidSetting`` if there are fewer servers than replicas.
    public static func choose(
        partitionCount: Int, replicas: ReplicaCount, on servers: [ServerLoad]
    ) throws(Fault) -> [ReplicaSet] {
        try ClusterState.Topic.check(partitionCount: partitionCount)
        let open = servers.filter { $0.mode == .open }
        let roles = replicas.roles(servers: servers.count, usable: open.count)
        let count = roles.voters + roles.learners
        try check(count, servers: servers.count, usable: open.count)
        let spacious = open.filter(\.hasSpace)
        var choice = ReplicaChoice(spacious.count < count ? open : spacious)
        let members = (0..<partitionCount).map { _ in choice.next(count) }
        let leaders = LeaderChoice.leaders(
            of: members.map { members in
                let answering = members.filter { !choice.servers[$0].isSilent }
                return answering.isEmpty ? members : answering
            }, loads: choice.servers.map(\.leaderCount))
        return zip(members, leaders).map { members, leader in
            let others = members.filter { $0 != leader }
            let numbers = ([leader] + others).map { choice.servers[$0].number }
            return ReplicaSet(
                voters: Array(numbers.prefix(roles.voters)),
                learners: Array(numbers.dropFirst(roles.voters)))
        }
    }

    private static func check(_ count: Int, servers: Int, usable: Int) throws(Fault) {
        guard (1...ReplicaSet.countMax).contains(count) else {
            throw Fault(
                .invalidSetting,
                "the replication factor must be 1 to \(ReplicaSet.countMax), not \(count)")
        }
        guard count <= servers else {
            throw Fault(
                .invalidSetting,
                "replication factor \(count) exceeds the number of servers (\(servers))")
        }
        guard count <= usable else {
            throw Fault(
                .invalidSetting,
                "replication factor \(count) exceeds the number of available servers (\(usable) "
                    + "of \(servers)): the others are drained or in maintenance"
            )
        }
    }
}

/// Chooses the servers of one partition after another, and counts the replicas.
private struct ReplicaChoice {
    private(set) var servers: [ServerLoad]

    init(_ servers: [ServerLoad]) {
        self.servers = servers.sorted { $0.number < $1.number }
    }

    /// Returns the indexes of the servers for the next partition; there are at least `count`.
    mutating func next(_ count: Int) -> [Int] {
        var chosen: [Int] = []
        while chosen.count < count {
            let racks = chosen.map { servers[$0].rack }
            let best = servers.indices.filter { !chosen.contains($0) }
                .min { servers[$0].rank(beside: racks) < servers[$1].rank(beside: racks) }
            guard let best else { break }
            servers[best].replicaCount += 1
            chosen.append(best)
        }
        return chosen
    }
}
