// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The moves of replicas that even out the servers: first their numbers of replicas, then the bytes.
///
/// Each step evens out two servers and leaves all others as they are. A step is made only if the
/// replica's new rack has no more replicas of the partition than the old one, and if the new server
/// keeps 20 % of its disk free. Each replica moves once at most, so the steps come to an end.
public struct BalancePlan {
    /// The move of a replica to another server.
    public struct Move: Sendable, Equatable {
        public var topic: TopicID
        public var partition: Int
        public var from: UInt32
        public var to: UInt32
        /// The bytes that are copied.
        public var bytes: UInt64
    }

    /// A partition whose replicas can move.
    private struct Item {
        let topic: TopicID
        let number: Int
        let bytes: Int
        /// The indices of the servers in ``servers``, in the order of the placement.
        var serverIndices: [Int]
        /// The servers that get or lose a replica by this plan.
        var changed: [Int] = []
    }

    /// Differences in bytes that no move is worth.
    private static let toleranceMin = 64 << 20

    private var servers: [ServerLoad]
    /// The bytes of each server's replicas after the steps so far.
    private var bytes: [Int]
    /// The bytes that each server gets by the steps so far.
    private var incoming: [Int]
    private var items: [Item] = []
    /// The items with a replica on each server.
    private var held: [[Int]]
    private var tolerance = 0
    private(set) var moves: [Move] = []

    /// Returns the moves; none if nothing would improve.
    ///
    /// - Parameters:
    ///   - servers: The loads of all servers; those that are silent or not open are left alone.
    ///   - size: Returns the bytes of a partition; `nil` if its leader cannot be asked, so that it
    ///     stays.
    public static func moves(
        of state: ClusterState, on servers: [ServerLoad], size: (TopicID, Int) -> UInt64?
    ) -> [Move] {
        var plan = BalancePlan(state, servers, size)
        while plan.evenOutCounts() {}
        while plan.evenOutBytes() {}
        return plan.moves
    }

    private init(
        _ state: ClusterState, _ servers: [ServerLoad], _ size: (TopicID, Int) -> UInt64?
    ) {
        self.servers = servers
        bytes = servers.map { _ in 0 }
        incoming = bytes
        held = servers.map { _ in [] }
        for topic in state.topics {
            for (number, placement) in topic.placements.enumerated() {
                let serverIndices = placement.wanted.servers.compactMap { number in
                    servers.firstIndex { $0.number == number }
                }
                let size = size(topic.id, number).map { Int(clamping: $0) }
                for serverIndex in serverIndices { bytes[serverIndex] += size ?? 0 }
                guard let size, placement.isSettled,
                    serverIndices.count == placement.wanted.servers.count
                else { continue }
                for serverIndex in serverIndices { held[serverIndex].append(items.count) }
                items.append(
                    Item(topic: topic.id, number: number, bytes: size, serverIndices: serverIndices)
                )
            }
        }
        tolerance = max(Self.toleranceMin, bytes.reduce(0, +) / max(1, servers.count) / 10)
    }

    // MARK: Steps

    /// Two servers between which replicas may move, and how much more the first one has.
    private typealias Pair = (from: Int, to: Int, excess: Int)

    /// The pairs of servers whose loads differ, the most uneven first.
    private func pairs(by load: (Int) -> Int) -> [Pair] {
        let usable = servers.indices.filter { servers[$0].mode == .open && !servers[$0].isSilent }
        return usable.flatMap { from in
            usable.map { (from, $0, load(from) - load($0)) }.filter { $0.excess > 0 }
        }.sorted { ($1.excess, $0.from, $0.to) < ($0.excess, $1.from, $1.to) }
    }

    /// Moves a replica to a server with at least two fewer; returns whether that was possible.
    private mutating func evenOutCounts() -> Bool {
        for pair in pairs(by: { servers[$0].replicaCount }) where pair.excess > 1 {
            let excess = bytes[pair.from] - bytes[pair.to]
            let best = movable(from: pair.from, to: pair.to)
                .min { abs(excess - 2 * items[$0].bytes) < abs(excess - 2 * items[$1].bytes) }
            guard let best else { continue }
            move(best, from: pair.from, to: pair.to)
            return true
        }
        return false
    }

    /// Evens out the bytes of two servers whose numbers of replicas stay as even as they are.
    private mutating func evenOutBytes() -> Bool {
        for pair in pairs(by: { bytes[$0] }) where pair.excess > tolerance {
            let hasMore = servers[pair.from].replicaCount > servers[pair.to].replicaCount
            let options = hasMore ? singles(pair) : exchanges(pair)
            guard let best = options.min(by: { $0.rest < $1.rest }) else { continue }
            move(best.item, from: pair.from, to: pair.to)
            if let other = best.other { move(other, from: pair.to, to: pair.from) }
            return true
        }
        return false
    }

    /// A replica to move, one to take back for it, and the difference in bytes that is left.
    private typealias Option = (item: Int, other: Int?, rest: Int)

    private func singles(_ pair: Pair) -> [Option] {
        movable(from: pair.from, to: pair.to).compactMap { item in
            option(item, nil, pair)
        }
    }

    private func exchanges(_ pair: Pair) -> [Option] {
        let others = movable(from: pair.to, to: pair.from)
            .sorted { (items[$0].bytes, $0) < (items[$1].bytes, $1) }
        return movable(from: pair.from, to: pair.to).flatMap { item -> [Option] in
            // The best one is smaller by half the difference.
            let wanted = items[item].bytes - pair.excess / 2
            let next = others.partitionPoint { items[$0].bytes < wanted }
            return [next - 1, next].filter(others.indices.contains).compactMap {
                option(item, others[$0], pair)
            }
        }
    }

    /// Returns an option that is worth its copies.
    private func option(_ item: Int, _ other: Int?, _ pair: Pair) -> Option? {
        let returned = other.map { items[$0].bytes } ?? 0
        let rest = abs(pair.excess - 2 * (items[item].bytes - returned))
        let gain = pair.excess - rest
        guard gain > tolerance / 2, 4 * gain >= items[item].bytes + returned else { return nil }
        return (item, other, rest)
    }

    // MARK: Replicas

    /// The items with a replica that may move between two servers.
    private func movable(from: Int, to: Int) -> [Int] {
        let server = servers[to]
        guard server.hasSpareMemory else { return [] }
        return held[from].filter { number in
            let item = items[number]
            guard !item.serverIndices.contains(to), !item.changed.contains(from),
                !item.changed.contains(to)
            else { return false }
            let neighbours = item.serverIndices.filter { $0 != from }.map { servers[$0].rack }
            let space = Int(clamping: server.freeBytes) - incoming[to] - item.bytes
            return Self.keepsSpread(from: servers[from].rack, to: server.rack, beside: neighbours)
                && (server.totalBytes == 0 || space >= Int(clamping: server.totalBytes / 5))
        }
    }

    /// Whether a replica may change its rack without giving the ``RackSpread`` a reason to move one.
    private static func keepsSpread(from: String, to: String, beside racks: [String]) -> Bool {
        func count(_ rack: String) -> Int { racks.count { $0 == rack } }
        guard count(to) <= count(from) else { return false }
        // The spread ignores replicas without a rack, so for it one appears or disappears.
        switch (from.isEmpty, to.isEmpty) {
        case (true, false): return count(to) == 0
        case (false, true): return racks.allSatisfy { $0.isEmpty || count($0) <= count(from) + 1 }
        default: return true
        }
    }

    private mutating func move(_ number: Int, from: Int, to: Int) {
        items[number].serverIndices = items[number].serverIndices.map { $0 == from ? to : $0 }
        items[number].changed += [from, to]
        held[from].removeAll { $0 == number }
        held[to].append(number)
        servers[from].replicaCount -= 1
        servers[to].replicaCount += 1
        bytes[from] -= items[number].bytes
        bytes[to] += items[number].bytes
        incoming[to] += items[number].bytes
        moves.append(
            Move(
                topic: items[number].topic, partition: items[number].number,
                from: servers[from].number, to: servers[to].number,
                bytes: UInt64(items[number].bytes)))
    }
}

extension BalancePlan {
    /// Returns the changes that carry out moves, one for each partition.
    ///
    /// Moves of partitions that have changed since the plan was made are left out, if they have
    /// become impossible or would crowd a rack.
    public static func changes(for moves: [Move], of state: ClusterState) -> [TopicChange] {
        var wanted: [ReplicaSet?] = []
        var serverIndices: [(topic: ClusterState.Topic, partition: Int)] = []
        for move in moves {
            guard let topic = state.topic(id: move.topic),
                topic.placements.indices.contains(move.partition),
                topic.placements[move.partition].isSettled
            else { continue }
            var serverIndex = serverIndices.firstIndex {
                $0.topic.id == move.topic && $0.partition == move.partition
            }
            if serverIndex == nil {
                serverIndex = serverIndices.count
                serverIndices.append((topic, move.partition))
                wanted.append(topic.placements[move.partition].wanted)
            }
            if let serverIndex {
                wanted[serverIndex] = wanted[serverIndex]?.exchanging(move.from, for: move.to)
            }
        }
        let racks = RackSpread(state.loads)
        return zip(serverIndices, wanted).compactMap { serverIndex, wanted in
            let placement = serverIndex.topic.placements[serverIndex.partition]
            guard let wanted,
                racks.crowding(wanted.voters) <= racks.crowding(placement.wanted.voters)
            else { return nil }
            return .place(
                id: serverIndex.topic.id, partition: UInt32(serverIndex.partition),
                assignment: placement.assignment, wanted)
        }
    }
}

extension ReplicaSet {
    /// Returns the set with another server in the place of one; `nil` if that is impossible.
    fileprivate func exchanging(_ old: UInt32, for new: UInt32) -> ReplicaSet? {
        guard servers.contains(old), !servers.contains(new) else { return nil }
        func exchanged(_ servers: [UInt32]) -> [UInt32] { servers.map { $0 == old ? new : $0 } }
        return ReplicaSet(voters: exchanged(voters), learners: exchanged(learners))
    }
}
