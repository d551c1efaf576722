// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Faults
internal import HostCore

/// Validates new and changed topics against the cluster's servers and their limits.
struct TopicChecks {
    private let context: ControlContext

    init(_ context: ControlContext) { self.context = context }

    /// Throws unless a server may get a new replica.
    ///
    /// - Parameter mayBeUnreachable: Whether an unreachable server is acceptable.
    func checkAcceptsReplicas(_ number: UInt32, mayBeUnreachable: Bool) throws(Fault) {
        guard let load = context.view.loads.first(where: { $0.number == number }) else {
            throw ClusterState.noServer(number)
        }
        guard load.mode == .open, mayBeUnreachable || !load.isSilent else {
            throw Fault(
                .invalidArgument,
                "server \(number) does not accept new replicas: it is "
                    + (load.mode == .open ? "not connected" : "drained or in maintenance"))
        }
    }

    /// Throws if a client's manual replica assignment is invalid.
    ///
    /// Also throws if the controller's automatic placement would move the replicas afterwards.
    ///
    /// - Parameter count: The number of replicas that each partition must have.
    func checkManualAssignment(_ partitions: [ReplicaSet], of name: String, count: Int)
        throws(Fault)
    {
        for server in Set(partitions.flatMap(\.servers)).sorted() {
            try checkAcceptsReplicas(server, mayBeUnreachable: true)
        }
        let loads = context.view.loads
        for wanted in partitions {
            try wanted.check()
            guard wanted.servers.count == count else {
                throw Fault(
                    .invalidArgument,
                    "each new partition of \(name) needs \(count) replicas, "
                        + "not \(wanted.servers.count)")
            }
            try RackSpread(loads).checkMove(from: ReplicaSet(voters: []), to: wanted)
        }
        try PartitionAdmission(context, topic: name, adding: partitions.count)
            .check(replicasOn: partitions.flatMap(\.servers))
    }

    /// Throws if a topic's `max.message.bytes` exceeds this server's limit.
    func checkMessageSizeLimit(of overrides: [TopicOverride]) throws(Fault) {
        let limit = context.settings.messageBytesLimit
        for override in overrides where override.name == "max.message.bytes" {
            guard let bytes = Int(override.value), bytes > limit else { continue }
            throw Fault(
                .invalidSetting,
                "max.message.bytes cannot be \(bytes): limits.record of this server is \(limit)",
                hint:
                    "Raise limits.record in the server's settings and restart it, or use a "
                    + "smaller value.")
        }
    }

    /// Throws if topic settings enable tiered storage but this server has no bucket.
    func checkBucket(for overrides: [TopicOverride]) throws(Fault) {
        let enabling = TopicOverride(name: RemoteTopicSettings.enableName, value: "true")
        guard context.settings.bucket == nil, overrides.contains(enabling) else { return }
        throw Fault(
            .invalidSetting, "\(enabling.name) cannot be true: this server has no bucket",
            hint: Fault.noBucket.hint)
    }

    /// Throws if a topic's settings do not fit its replication factor, or the factor exceeds the
    /// number of servers or their memory.
    ///
    /// - Parameter changes: The settings that are being set.
    func checkReplicationFactor(of topic: ClusterState.Topic, _ changes: [TopicOverride])
        throws(Fault)
    {
        // A partition may have its own number of replicas.
        for placement in topic.placements
        where topic.replicaCount(of: placement) != topic.replicaCount {
            try Self.checkMinInSyncReplicas(changes, voterCount: placement.wanted.voters.count)
        }
        let present = topic.placements[0].wanted.voters.count
        guard case .fixed(let count) = topic.replicaCount, count != present else {
            return try Self.checkMinInSyncReplicas(changes, voterCount: present)
        }
        let servers = max(1, context.state.servers.count)
        guard count <= servers else {
            throw Fault(
                .invalidSetting,
                "replication factor \(count) exceeds the number of servers (\(servers))")
        }
        try Self.checkMinInSyncReplicas(topic.overrides, voterCount: count)
        guard changes.contains(where: { $0.name == ClusterState.Topic.replicasSetting }) else {
            return
        }
        try PartitionAdmission(context, topic: topic.name)
            .check(replicationFactor: count, of: topic.placements)
    }

    /// Whether the controller must validate a change of topic settings again before committing it.
    ///
    /// The validity of some settings depends on the topic's other settings. The proposing server
    /// may have missed a change of those other settings.
    static func needsRevalidation(_ event: ClusterEvent) -> Bool {
        guard case .topic(.configure(_, let set, let reset)) = event else { return false }
        return (set.map(\.name) + reset).contains(where: SettingsVerdict.dependsOnOthers)
    }

    /// Throws if an event changes topic settings in a way that the current state does not permit.
    func revalidate(_ event: ClusterEvent) throws(Fault) {
        guard case .topic(.configure(let id, let set, let reset)) = event,
            let topic = context.state.topic(id: id)
        else { return }
        _ = try SettingsPlan(
            of: topic, setting: set, resetting: reset, under: context.topicDefaults)
    }

    /// Throws if `max.compaction.lag.ms` is less than `min.compaction.lag.ms`.
    static func checkCompactionLags(in overrides: [TopicOverride]) throws(Fault) {
        func value(of name: String) -> Int64? {
            overrides.first { $0.name == name }.flatMap { Int64($0.value) }
        }
        guard let least = value(of: "min.compaction.lag.ms"),
            let most = value(of: "max.compaction.lag.ms"), most < least
        else { return }
        throw Fault(
            .invalidSetting,
            "max.compaction.lag.ms cannot be \(most): min.compaction.lag.ms is \(least)")
    }

    /// Throws if `min.insync.replicas` exceeds a majority of the voters.
    ///
    /// A record is acknowledged as soon as a majority has it, so a higher value could not be
    /// honored.
    static func checkMinInSyncReplicas(_ overrides: [TopicOverride], voterCount: Int) throws(Fault)
    {
        let majority = voterCount / 2 + 1
        for override in overrides where override.name == "min.insync.replicas" {
            guard let count = Int(override.value), count > majority else { continue }
            throw Fault(
                .invalidSetting,
                "min.insync.replicas cannot be \(count): each partition of the topic has "
                    + (voterCount == 1 ? "one replica" : "\(voterCount) replicas")
                    + ", and records are acknowledged by a majority of them")
        }
    }
}

extension ClusterState {
    /// Throws if a topic with this name exists.
    ///
    /// This error must take precedence over all others, because tools implement "create if missing"
    /// by trying to create the topic and ignoring this error.
    package func checkIsNew(_ name: String) throws(Fault) {
        guard topic(name)?.name.utf8.elementsEqual(name.utf8) == true else { return }
        throw Fault(.topicExists, "topic \(name) already exists")
    }
}

extension ClusterView {
    /// Returns the named topic; throws if the name is invalid or this server does not know the
    /// topic.
    func topic(_ name: String, hasPeers: Bool) throws(Fault) -> ClusterState.Topic {
        // Validate the name before the lookup: Swift's `String` treats the Kelvin sign (U+212A) as
        // equal to the letter `K`.
        try TopicName.check(name)
        guard let topic = state.topic(name) else {
            throw error(forUnknownTopic: name, hasPeers: hasPeers)
        }
        return topic
    }

    /// The error for a topic that this server does not know.
    package func error(forUnknownTopic name: String, hasPeers: Bool) -> Fault {
        do throws(Fault) {
            try TopicName.check(name)
        } catch {
            return error
        }
        guard hasPeers, !hasJoined else {
            return Fault(.topicNotFound, "topic \(name) does not exist")
        }
        return Fault(
            .unreachable,
            "cannot look up topic \(name): the server's cluster metadata is not up to date yet")
    }
}
