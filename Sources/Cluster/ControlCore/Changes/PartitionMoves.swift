// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
package import Completions
package import Faults
internal import HostCore

/// Reassigns single partitions at an operator's request.
package final class PartitionMoves {
    private let context: ControlContext
    private let servers: ServerChanges
    private let gate: FeatureGate

    init(_ context: ControlContext, _ servers: ServerChanges, _ gate: FeatureGate) {
        self.context = context
        self.servers = servers
        self.gate = gate
    }

    /// Moves a partition to other servers; the first server is the preferred leader.
    ///
    /// - Parameter mayResize: Whether the number of replicas may change. If the number changes, all
    ///   replicas become voters.
    package func move(
        _ name: String, _ number: Int, to targets: [UInt32], mayResize: Bool = false,
        then completion: @escaping Completion<Void>
    ) throws(Fault) {
        // On a standalone server, a reassignment to the server itself is a no-op.
        if !context.settings.layout.hasPeers, targets == [context.localServer] {
            _ = try topic(name, having: number)
            return completion(.success(()))
        }
        servers.propose(then: completion) { [self] _ throws(Fault) in
            let topic = try topic(name, having: number)
            let present = topic.placements[number].wanted
            guard mayResize || targets.count == present.servers.count else {
                throw Fault(
                    .invalidArgument,
                    "\(name)-\(number) has \(present.servers.count) replicas, but "
                        + "\(targets.count) servers were specified")
            }
            let arriving = targets.filter { !present.servers.contains($0) }
            for server in arriving {
                try TopicChecks(context).checkAcceptsReplicas(server, mayBeUnreachable: false)
            }
            try PartitionAdmission(context, topic: name).check(replicasOn: arriving)
            let wanted = present.moved(to: targets)
            guard wanted != present else { return [] }
            try RackSpread(context.view.loads).checkMove(from: present, to: wanted)
            return [.topic(try reassignment(topic, number, to: wanted))]
        }
    }

    /// Cancels a partition's unfinished reassignment, if any.
    package func cancel(_ name: String, _ number: Int, then completion: @escaping Completion<Void>)
    {
        servers.propose(then: completion) { [self] _ throws(Fault) in
            let topic = try topic(name, having: number)
            let placement = topic.placements[number]
            let wanted = placement.wanted.moved(to: placement.settledServers)
            return wanted == placement.wanted
                ? [] : [.topic(try reassignment(topic, number, to: wanted))]
        }
    }

    /// Returns the named topic; throws if the topic or its partition `number` does not exist.
    private func topic(_ name: String, having number: Int) throws(Fault) -> ClusterState.Topic {
        let topic = try context.view.topic(name, hasPeers: context.settings.layout.hasPeers)
        guard topic.placements.indices.contains(number) else {
            throw Fault(
                .partitionNotFound,
                "\(name) has partitions 0 to \(topic.placements.count - 1), not \(number)")
        }
        return topic
    }

    /// Returns the change that moves a partition to the `wanted` replicas, after validating any
    /// change of the replication factor.
    private func reassignment(
        _ topic: ClusterState.Topic, _ number: Int, to wanted: ReplicaSet
    ) throws(Fault) -> TopicChange {
        let placement = topic.placements[number]
        guard wanted.servers.count != placement.wanted.servers.count else {
            return .place(
                id: topic.id, partition: UInt32(number), assignment: placement.assignment, wanted)
        }
        guard !TopicName.isInternal(topic.name) else {
            throw Fault(
                .invalidArgument,
                "\(topic.name) is an internal topic: its replication factor is managed by the "
                    + "cluster"
            )
        }
        try gate.require(
            ClusterState.settingsLevel, for: "changing the replication factor of one partition",
            else: .invalidArgument)
        try TopicChecks.checkMinInSyncReplicas(topic.overrides, voterCount: wanted.voters.count)
        try gate.recordLevel(ClusterState.settingsLevel)
        return .reassign(
            id: topic.id, partition: UInt32(number), assignment: placement.assignment, wanted)
    }
}

extension ReplicaSet {
    /// Returns this replica set moved to the servers `targets`.
    ///
    /// If the number of replicas stays the same, the numbers of voters and learners stay the same
    /// too. Otherwise all replicas become voters.
    func moved(to targets: [UInt32]) -> ReplicaSet {
        let count = targets.count == servers.count ? voters.count : targets.count
        return ReplicaSet(
            voters: Array(targets.prefix(count)), learners: Array(targets.dropFirst(count)))
    }
}
