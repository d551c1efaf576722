// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The properties of a server that decide whether it gets a replica.
public struct ServerLoad: Sendable, Equatable {
    public var number: UInt32
    /// `node.rack`; servers without one are in one rack together.
    public var rack: String
    /// Whether the server takes new replicas.
    public var mode: ServerMode
    /// Whether the server does not answer at present.
    public var isSilent: Bool
    /// The number of replicas that belong to the server.
    public var replicaCount: Int
    /// The number of partitions that the server should lead.
    public var leaderCount: Int
    /// The size of the data directory's disk; 0 if it is unknown.
    public var totalBytes: UInt64
    /// The free space of that disk.
    public var freeBytes: UInt64
    /// The size of its replicas.
    public var replicaBytes: UInt64
    /// The most replicas that fit into its memory, beside the cluster's topics and partitions.
    package var replicasMax = Int.max

    /// The load of a server; without a size, its disk counts as free.
    public init(
        number: UInt32, rack: String = "", mode: ServerMode = .open, isSilent: Bool = false,
        replicaCount: Int = 0, leaderCount: Int = 0, totalBytes: UInt64 = 0, freeBytes: UInt64 = 0,
        replicaBytes: UInt64 = 0
    ) {
        self.number = number
        self.rack = rack
        self.mode = mode
        self.isSilent = isSilent
        self.replicaCount = replicaCount
        self.leaderCount = leaderCount
        self.totalBytes = totalBytes
        self.freeBytes = freeBytes
        self.replicaBytes = replicaBytes
    }

    /// Whether at least 20 % of the disk is free.
    var hasSpace: Bool { freeBytes >= totalBytes / 5 }

    /// Whether another replica fits into the memory.
    var hasMemory: Bool { replicaCount < replicasMax }

    /// Whether over 20 % of that memory is free, which the partitions of other servers need too.
    var hasSpareMemory: Bool { replicaCount < replicasMax - replicasMax / 5 }

    /// The order in which servers get a replica of a partition that has some in these racks, the
    /// least first.
    func rank(beside racks: [String]) -> Rank {
        let neighbours = racks.count { $0 == rack }
        let free = totalBytes == 0 ? UInt64.max : freeBytes
        let shortage = (hasMemory ? 0 : 2) + (hasSpace ? 0 : 1)
        return Rank(
            fitness: (shortage, neighbours, isSilent ? 1 : 0, hasSpareMemory ? 0 : 1),
            load: (replicaCount, replicaBytes, ~free, number))
    }

    /// The place of a server among those that can get a replica.
    struct Rank: Comparable {
        /// Its shortage of memory or space, the number of replicas in its rack, 1 while the server is
        /// silent, and 1 without spare memory.
        var fitness: (Int, Int, Int, Int)
        var load: (Int, UInt64, UInt64, UInt32)

        static func == (left: Rank, right: Rank) -> Bool {
            left.fitness == right.fitness && left.load == right.load
        }

        static func < (left: Rank, right: Rank) -> Bool {
            left.fitness == right.fitness ? left.load < right.load : left.fitness < right.fitness
        }
    }
}

extension ClusterState {
    /// The load of each server.
    ///
    /// - Parameters:
    ///   - silent: The servers that do not answer at present.
    ///   - capacities: The rooms that the servers have told of.
    public func loads(
        silent: Set<UInt32>, capacities: [UInt32: ServerCapacity]
    ) -> [ServerLoad] {
        let known = PartitionMemory(of: self)
        return loads.map { load in
            var load = load
            load.isSilent = silent.contains(load.number)
            guard let capacity = capacities[load.number] else { return load }
            load.totalBytes = capacity.totalBytes
            load.freeBytes = capacity.freeBytes
            load.replicaBytes = capacity.replicaBytes
            load.replicasMax = known.replicasLeft(of: capacity.replicasMax)
            return load
        }
    }

    /// The load of each server by its placements, without its disk and whether it is silent.
    public var loads: [ServerLoad] {
        var loads = servers.map { server in
            ServerLoad(number: server.number, rack: server.start?.rack ?? "", mode: server.mode)
        }
        for placement in topics.lazy.flatMap(\.placements) {
            for (fitness, replica) in placement.replicas.enumerated() where replica.role != .leaving
            {
                let server = loads.partitionPoint { $0.number < replica.server }
                guard server < loads.count else { continue }
                loads[server].replicaCount += 1
                if fitness == 0 { loads[server].leaderCount += 1 }
            }
        }
        return loads
    }
}
