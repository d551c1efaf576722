// SPDX-License-Identifier: Apache-2.0

/// Decides which replicas belong on other servers than now.
///
/// ```
/// one server        1 votes
/// two servers       1 votes, 2 learns
/// three and more    1 2 3 vote
/// 3 is drained      1 2 4 vote              if there is a server 4
/// 3 is lost         1 2 4 vote              likewise
/// five and more     1 2 3 4 5 vote          in the group log only
/// ```
///
/// A partition keeps each replica that may stay where it is, so a new server gets replicas of old
/// partitions only where some are missing, or for the ``RackSpread``. The number of voters falls
/// only if too few servers are left, or if the topic's setting `replicas` or a reassignment says
/// so. The groups follow, see ``MemberPlan``.
public struct PlacementPlan {
    /// The most partitions whose groups change their members at one time.
    public static let movesMax = 50

    /// The voters of the group log in a cluster of as many servers: all consumer groups depend on
    /// it, also those of topics that survive the loss of two servers.
    private static let groupLogVoters = 5

    private let state: ClusterState
    /// The servers that cannot be reached at present, which get no new replicas.
    private let silent: Set<UInt32>
    /// The silent servers whose replicas are to be replaced.
    private let lost: Set<UInt32>
    /// The number of servers that may keep replicas.
    private let usable: Int
    /// The load of each server, with the changes that are planned already.
    private var loads: [ServerLoad]
    /// The number of partitions of the present topic that each server should lead.
    private var leads: [UInt32: Int] = [:]
    /// The estimate for the size of a replica that is to be copied.
    private let replicaBytesMean: UInt64
    /// The number of partitions on the move, with the changes that are planned already.
    private var movingCount = 0
    private var changes: [TopicChange] = []
    /// The partitions that ``changes`` are about.
    private var changed: [TopicID: Set<Int>] = [:]

    /// Returns the next changes of placements; none once all replicas are where they belong.
    ///
    /// - Parameters:
    ///   - silent: The servers that cannot be reached at present.
    ///   - lost: The servers whose replicas are to be replaced, if others can take them; those in
    ///     maintenance come back.
    ///   - capacities: The rooms that the servers have told of.
    ///   - movesMax: The most partitions to be on the move, with those that are so already.
    public static func changes(
        of state: ClusterState, silent: Set<UInt32> = [], lost: Set<UInt32> = [],
        capacities: [UInt32: ServerCapacity] = [:], movesMax: Int = Self.movesMax
    ) -> [TopicChange] {
        guard state.clusterID != nil else { return [] }
        let maintained = state.servers.filter { $0.mode == .maintenance }.map(\.number)
        var plan = PlacementPlan(
            state, silent: silent.union(lost), lost: lost.subtracting(maintained),
            capacities: capacities)
        plan.movingCount = state.movingCount
        plan.planEach { plan, topic, placement in
            guard placement.isSettled ? plan.movingCount < movesMax : plan.isStuck(placement)
            else { return nil }
            return plan.next(placement, of: topic)
        }
        guard RackSpread(plan.loads).rackCount > 1 else { return plan.changes }
        // Half of the moves stay free for partitions that lose a replica meanwhile.
        let spreadingMax = movesMax - movesMax / 2
        plan.reserveSpaceForMoves()
        plan.planEach { plan, _, placement in
            placement.isSettled && plan.movingCount < spreadingMax ? plan.spread(placement) : nil
        }
        return plan.changes
    }

    private init(
        _ state: ClusterState, silent: Set<UInt32>, lost: Set<UInt32>,
        capacities: [UInt32: ServerCapacity]
    ) {
        self.state = state
        self.silent = silent
        self.lost = lost
        usable = state.servers.count { $0.mode != .draining }
        let loads = state.loads(silent: silent, capacities: capacities)
        let count = UInt64(max(1, loads.reduce(0) { $0 + $1.replicaCount }))
        replicaBytesMean = loads.reduce(0) { $0 &+ $1.replicaBytes / count }
        self.loads = loads
    }

    /// Whether a change that is under way waits for a server that is not to have the replica.
    private func isStuck(_ placement: Placement) -> Bool {
        placement.wanted.servers.contains { lost.contains($0) || !mayStay(on: $0) }
    }

    private func mayStay(on server: UInt32) -> Bool { load(server)?.mode != .draining }

    private func load(_ server: UInt32) -> ServerLoad? {
        loads.first { $0.number == server }
    }

    /// Asks for the next replicas of each partition that has no change yet, and records them.
    private mutating func planEach(
        _ decide: (PlacementPlan, ClusterState.Topic, Placement) -> ReplicaSet?
    ) {
        for topic in state.topics {
            leads = [:]
            for placement in topic.placements {
                if let leader = placement.replicas.first { leads[leader.server, default: 0] += 1 }
            }
            for (number, placement) in topic.placements.enumerated() {
                guard let next = decide(self, topic, placement),
                    changed[topic.id, default: []].insert(number).inserted
                else { continue }
                if placement.isSettled { movingCount += 1 }
                note(placement.wanted, by: -1)
                note(next, by: 1)
                for server in next.servers where !placement.wanted.servers.contains(server) {
                    reserveSpace(on: server)
                }
                changes.append(
                    .place(
                        id: topic.id, partition: UInt32(number), assignment: placement.assignment,
                        next))
            }
        }
    }

    /// The next replicas of a partition; `nil` if they stay as they are.
    private func next(_ placement: Placement, of topic: ClusterState.Topic) -> ReplicaSet? {
        let wanted = placement.wanted
        // A group without a majority cannot change its members.
        guard !placement.isSettled || hasMajority(wanted.voters) else { return nil }
        let roles = roles(of: placement, in: topic)
        let size = roles.voters + roles.learners
        let staying = wanted.servers.filter { mayStay(on: $0) }
        var chosen = keep(size, of: staying.filter { !lost.contains($0) }, in: placement)
        while chosen.count < size, let server = bestServer(beside: chosen) {
            chosen.append(server)
        }
        // A lost server keeps its replica while no other one can have it.
        chosen += staying.filter { lost.contains($0) }.prefix(size - chosen.count)
        guard chosen.count == size, size > 0 else { return nil }
        // Those that have a vote keep it: the others must receive the records first.
        let old = chosen.filter { wanted.voters.contains($0) }
        let ranked = old + chosen.filter { !old.contains($0) }
        let voters = Array(ranked.prefix(roles.voters))
        let learners = Array(ranked.dropFirst(roles.voters))
        guard
            voters.sorted() != wanted.voters.sorted()
                || learners.sorted() != wanted.learners.sorted(),
            hasMajority(voters)
        else { return nil }
        return replicas(voters, learners, after: wanted)
    }

    private func hasMajority(_ voters: [UInt32]) -> Bool {
        2 * voters.count { !silent.contains($0) } > voters.count
    }

    /// The numbers of voters and learners that a partition should have.
    private func roles(
        of placement: Placement, in topic: ClusterState.Topic
    ) -> (voters: Int, learners: Int) {
        let count = topic.replicaCount(of: placement)
        let voters = placement.wanted.voters
        guard topic.id == .groupLog, count == .auto else {
            return count.roles(servers: loads.count, usable: usable, voters: voters.count)
        }
        // A change of members waits for each new voter, and holds up the repairs after it.
        let hopeless = placement.arriving.filter(lost.contains)
        let able = loads.count { load in
            voters.contains(load.number)
                ? load.mode != .draining && !hopeless.contains(load.number)
                : load.mode == .open && !load.isSilent
        }
        let hasAll = voters.count >= Self.groupLogVoters && hopeless.isEmpty
        if able >= Self.groupLogVoters || (hasAll && usable >= Self.groupLogVoters) {
            return (Self.groupLogVoters, 0)
        }
        // Four voters survive no more losses than three, and fewer losses of racks.
        return count.roles(servers: loads.count, usable: usable, voters: min(3, voters.count))
    }

    /// The servers that keep their replicas if there are too many: voters, those that answer, those
    /// that have the records, and those in different racks.
    private func keep(_ size: Int, of servers: [UInt32], in placement: Placement) -> [UInt32] {
        guard servers.count > size else { return servers }
        let (voters, arriving) = (placement.wanted.voters, placement.arriving)
        var kept: [UInt32] = []
        func rank(_ server: UInt32) -> (Int, Int, Int, Int) {
            (
                voters.contains(server) ? 0 : 1, silent.contains(server) ? 1 : 0,
                arriving.contains(server) ? 1 : 0,
                kept.count { load($0)?.rack == load(server)?.rack }
            )
        }
        while kept.count < size,
            let best = servers.filter({ !kept.contains($0) }).min(by: { rank($0) < rank($1) })
        {
            kept.append(best)
        }
        return kept
    }

    /// The replicas of a partition after moves to other racks; `nil` if they stay as they are.
    private func spread(_ placement: Placement) -> ReplicaSet? {
        let wanted = placement.wanted
        guard wanted.learners.isEmpty, !RackSpread(loads).isSpread(wanted.voters) else {
            return nil
        }
        let able = loads.filter { wanted.voters.contains($0.number) || $0.hasMemory }
        let voters = RackSpread(able).spread(wanted.voters)
        return voters == wanted.voters ? nil : replicas(voters, [], after: wanted)
    }

    /// Counts the replicas that are being copied against the free space of their servers.
    private mutating func reserveSpaceForMoves() {
        for placement in state.topics.lazy.flatMap(\.placements) where !placement.isSettled {
            for server in placement.arriving { reserveSpace(on: server) }
        }
    }

    private mutating func reserveSpace(on server: UInt32) {
        guard let index = loads.firstIndex(where: { $0.number == server }) else { return }
        loads[index].freeBytes -= min(loads[index].freeBytes, replicaBytesMean)
    }

    /// A replica set whose first voter is the one that should lead.
    private func replicas(
        _ voters: [UInt32], _ learners: [UInt32], after present: ReplicaSet
    ) -> ReplicaSet {
        let leader = leader(among: voters, before: present.voters.first)
        return ReplicaSet(voters: [leader] + voters.filter { $0 != leader }, learners: learners)
    }

    /// The server that should get the next replica of a partition; `nil` if none can.
    ///
    /// A server without memory comes last, but is not ruled out: a replica less would be worse.
    private func bestServer(beside chosen: [UInt32]) -> UInt32? {
        let racks = chosen.compactMap { load($0)?.rack }
        return loads.filter {
            $0.mode == .open && !$0.isSilent && !chosen.contains($0.number)
        }.min { $0.rank(beside: racks) < $1.rank(beside: racks) }?.number
    }

    /// The voter that should lead: of those that can, the one that leads the fewest partitions of the
    /// topic, then of all.
    private func leader(among voters: [UInt32], before present: UInt32?) -> UInt32 {
        func rank(_ server: UInt32) -> (Int, Int, Int, Int, UInt32) {
            guard let load = load(server) else { return (2, 0, 0, 0, server) }
            let own = server == present ? 1 : 0
            return (
                load.isSilent || load.mode != .open ? 1 : 0, leads[server, default: 0] - own,
                load.leaderCount - own, 1 - own, server
            )
        }
        return voters.min { rank($0) < rank($1) } ?? voters[0]
    }

    private mutating func note(_ replicas: ReplicaSet, by count: Int) {
        for index in loads.indices where replicas.servers.contains(loads[index].number) {
            loads[index].replicaCount += count
            guard replicas.voters.first == loads[index].number else { continue }
            loads[index].leaderCount += count
            leads[loads[index].number, default: 0] += count
        }
    }
}

extension ClusterState {
    /// The number of partitions whose groups do not have the wanted members yet.
    public var movingCount: Int {
        topics.reduce(0) { $0 + $1.placements.count { !$0.isSettled } }
    }
}
