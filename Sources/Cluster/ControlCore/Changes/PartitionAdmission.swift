// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults

/// Refuses new partitions and replicas that do not fit into a server's `memory.partitions`.
///
/// Only requests are checked. The replicas that the controller adds after a loss, a drain or a restore
/// are never refused, and neither are internal topics. A server that has not told its capacity yet
/// counts as unlimited.
struct PartitionAdmission {
    private static let hint =
        "Raise its memory.limit and restart it, delete unused topics, or add servers."

    private let context: ControlContext
    /// The memory for the cluster's topics and partitions, with those that are requested.
    private let known: PartitionMemory
    private let name: String
    /// The number of requested partitions.
    private let newCount: Int

    /// An admission for a request that adds this number of partitions to a topic, which may be new.
    init(_ context: ControlContext, topic name: String, adding newCount: Int = 0) {
        self.context = context
        self.name = name
        self.newCount = newCount
        var known = PartitionMemory(of: context.state)
        known.partitionCount += newCount
        if context.state.topic(name) == nil { known.topicCount += 1 }
        self.known = known
    }

    /// The load of each server, with the room that the requested partitions leave for replicas.
    var loads: [ServerLoad] {
        context.view.loads.map { load in
            var load = load
            load.replicasMax = known.replicasLeft(of: capacity(of: load.number))
            return load
        }
    }

    /// Throws unless the requested partitions fit, with new replicas on these servers.
    ///
    /// - Parameter servers: The server of each new replica.
    func check(replicasOn servers: [UInt32]) throws(Fault) {
        guard !TopicName.isInternal(name) else { return }
        for load in loads {
            let added = servers.count { $0 == load.number }
            // A server that is down must not block the partitions of the others.
            let isAffected = added > 0 || (newCount > 0 && !load.isSilent)
            guard isAffected, load.replicaCount + added > load.replicasMax else { continue }
            throw refusal(of: added, on: load)
        }
    }

    /// Throws unless the servers together have room to give each partition `count` replicas.
    func check(replicationFactor count: Int, of placements: [Placement]) throws(Fault) {
        let lacking = placements.map(\.wanted.servers).filter { $0.count < count }
        let added = lacking.reduce(0) { $0 + count - $1.count }
        let room = loads.reduce(0) { room, load in
            let possible = lacking.count { !$0.contains(load.number) }
            return room + min(possible, max(0, load.replicasMax - load.replicaCount))
        }
        guard added > room else { return }
        throw Fault(
            .invalidSetting,
            "replication factor \(count) would add \(added) replicas of \(name), but the servers' "
                + "memory.partitions has room for at most \(room) more",
            hint:
                "Raise memory.limit and restart the servers, delete unused topics, or add servers.")
    }

    private func capacity(of server: UInt32) -> Int {
        server == context.localServer
            ? PartitionMemory.capacity(ofBytes: context.settings.partitionBytes)
            : context.view.capacities[server]?.replicasMax ?? .max
    }

    private func refusal(of added: Int, on load: ServerLoad) -> Fault {
        var present = known
        present.partitionCount -= newCount
        present.replicaCount = load.replicaCount
        let capacity = capacity(of: load.number)
        let room =
            newCount > 0
            ? present.partitionsLeft(of: capacity) : max(0, present.replicasLeft(of: capacity))
        let message =
            added > 0
            ? "\(name) would add \(added) replicas to server \(load.number), which has room for "
                + "at most \(room) more in its memory.partitions"
            : "server \(load.number) has no room in its memory.partitions to know of "
                + "\(newCount) more partitions"
        let mayBeEarlier =
            load.number != context.localServer
            && context.state.featureLevel < ClusterState.largeTopicsLevel
        let note = mayBeEarlier ? " In earlier releases the limit is that of open files." : ""
        return Fault(.invalidPartitionCount, message, hint: Self.hint + note)
    }
}
