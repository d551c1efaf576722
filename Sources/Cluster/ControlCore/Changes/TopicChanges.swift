// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Completions
package import Faults
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// Creates, grows, configures and deletes topics.
///
/// Each operation completes once this server has applied its event. To wait for the other servers
/// as well, use ``Proposals/awaitEffect(then:)``.
package final class TopicChanges {
    /// The topic settings that Kafka does not have.
    ///
    /// A request to replace all settings leaves them unchanged.
    private static let nonKafkaSettings = [ClusterState.Topic.replicasSetting, "durability"]

    private let context: ControlContext
    private let proposals: Proposals
    private let gate: FeatureGate

    init(_ context: ControlContext, _ proposals: Proposals, _ gate: FeatureGate) {
        self.context = context
        self.proposals = proposals
        self.gate = gate
    }

    private var checks: TopicChecks { TopicChecks(context) }

    /// Creates a topic.
    ///
    /// - Parameters:
    ///   - replicas: The replication factor, unless `settings` specifies one.
    ///   - assignment: The servers of each partition, preferred leader first; overrides
    ///     `partitionCount` and `replicas`.
    ///   - mirror: The source topic, if the new topic is a mirror.
    package func create(
        _ name: String, partitionCount: Int?, settings: [TopicOverride],
        replicas: ReplicaCount = .auto, assignment: [[UInt32]]? = nil, validateOnly: Bool = false,
        mirror: MirroredTopic? = nil, then completion: @escaping Completion<AppliedTopic>
    ) throws(Fault) {
        try TopicName.check(name)
        try context.state.checkIsNew(name)
        let count = assignment?.count ?? partitionCount ?? context.topicDefaults.partitionCount
        try ClusterState.Topic.check(partitionCount: count, featureLevel: gate.level)
        let overrides = try [TopicOverride]().changed(set: settings, reset: [])
        try checks.checkMessageSizeLimit(of: overrides)
        try TopicChecks.checkCompactionLags(in: overrides)
        try gate.check(overrides)
        try checks.checkBucket(for: overrides)
        propose(validateOnly: validateOnly, then: completion) { [self] state throws(Fault) in
            try state.checkIsNew(name)
            let id = TopicID(high: context.random.next(), low: context.random.next())
            var topic = ClusterState.Topic(
                id: id, name: name, partitionCount: count, overrides: overrides)
            let partitions = try placeNewTopic(
                &topic, asked: assignment.map { .fixed($0[0].count) } ?? replicas,
                assigned: assignment?.map { ReplicaSet(voters: $0) })
            topic.place(partitions, from: 0)
            topic.mirror = mirror
            _ = try SettingsVerdict(
                from: TopicSettings(), to: context.topicDefaults.settings(of: topic).values,
                by: .topic)
            return (
                topic,
                .create(id: id, name: name, partitions: partitions, settings: topic.overrides)
            )
        }
    }

    /// Chooses the servers of a new topic's partitions, and records a fixed replication factor in
    /// the topic's settings.
    private func placeNewTopic(
        _ topic: inout ClusterState.Topic, asked: ReplicaCount, assigned: [ReplicaSet]?
    ) throws(Fault) -> [ReplicaSet] {
        // Kafka's clients always send a replication factor, which a standalone server ignores.
        let asked = context.settings.layout.hasPeers ? asked : .auto
        let replicas = topic.replicaCount == .auto ? asked : topic.replicaCount
        let partitions: [ReplicaSet]
        if let assigned {
            let count = if case .fixed(let count) = replicas { count } else { 1 }
            try checks.checkManualAssignment(assigned, of: topic.name, count: count)
            partitions = assigned
        } else {
            partitions = try chooseServers(replicas, count: topic.partitionCount, for: topic.name)
        }
        // In a cluster of one server, do not record the replication factor. The client could only
        // ask for one replica, and that should not limit the topic once the cluster grows.
        let state = context.state
        if replicas != .auto, state.servers.count > 1,
            state.featureLevel >= ClusterState.movingLevel
        {
            let setting = TopicOverride(
                name: ClusterState.Topic.replicasSetting, value: replicas.text)
            topic.overrides = try topic.overrides.changed(set: [setting], reset: [])
        }
        try TopicChecks.checkMinInSyncReplicas(
            topic.overrides, voterCount: partitions[0].voters.count)
        return partitions
    }

    /// Chooses servers for `count` new partitions, according to the servers' load.
    ///
    /// Throws if the partitions do not fit into a server's memory.
    private func chooseServers(
        _ replicas: ReplicaCount, count: Int, for name: String
    ) throws(Fault) -> [ReplicaSet] {
        let admission = PartitionAdmission(context, topic: name, adding: count)
        let partitions = try Placement.choose(
            partitionCount: count, replicas: replicas, on: admission.loads)
        try admission.check(replicasOn: partitions.flatMap(\.servers))
        return partitions
    }

    /// Adds partitions to a topic.
    ///
    /// - Parameters:
    ///   - count: The total number of partitions afterwards.
    ///   - assignment: The servers of each new partition, preferred leader first.
    ///   - mirrored: The topic's id, if a mirror grows the topic to match its source.
    package func grow(
        _ name: String, to count: Int, assignment: [[UInt32]]? = nil, validateOnly: Bool = false,
        mirrored: TopicID? = nil,
        then completion: @escaping Completion<AppliedTopic>
    ) throws(Fault) {
        try ClusterState.Topic.check(partitionCount: count, featureLevel: gate.level)
        propose(validateOnly: validateOnly, then: completion) { [self] _ throws(Fault) in
            var topic = try modifiableTopic(name)
            guard mirrored == (topic.isMirror ? topic.id : nil) else {
                throw Fault(
                    .invalidArgument, "\(name) is a mirror, which has the partitions of its source",
                    hint: "Add the partitions at the source, or promote the topic.")
            }
            let before = topic.partitionCount
            guard count > before else {
                throw Fault(
                    .invalidPartitionCount,
                    "\(name) has \(before) partitions; the new count must be higher, not \(count)")
            }
            let partitions = try placeNewPartitions(
                count - before, after: topic, assignment: assignment)
            topic.place(partitions, from: before)
            return (
                topic, .addPartitions(id: topic.id, first: UInt32(before), partitions: partitions)
            )
        }
    }

    /// Returns the servers of each new partition.
    ///
    /// A new partition gets as many replicas as the topic's first partition.
    private func placeNewPartitions(
        _ count: Int, after topic: ClusterState.Topic, assignment: [[UInt32]]?
    ) throws(Fault) -> [ReplicaSet] {
        let first = topic.placements[0]
        guard let assignment else {
            return try chooseServers(topic.replicaCount(of: first), count: count, for: topic.name)
        }
        guard assignment.count == count else {
            throw Fault(
                .invalidArgument,
                "\(assignment.count) replica assignments were specified for \(count) new "
                    + "partitions")
        }
        let partitions = assignment.map(first.wanted.moved)
        try checks.checkManualAssignment(
            partitions, of: topic.name, count: first.wanted.servers.count)
        return partitions
    }

    /// Sets and resets settings of a topic.
    ///
    /// - Parameter replacesAll: Whether all other settings are reset as well, except those that
    ///   Kafka does not have.
    package func configure(
        _ name: String, set changes: [TopicOverride], reset: [String], replacesAll: Bool = false,
        validateOnly: Bool = false, then completion: @escaping Completion<AppliedTopic>
    ) throws(Fault) {
        let changes = try validatedSettings(changes)
        let isExclusive =
            context.settings.layout.hasPeers
            && (replacesAll
                || (changes.map(\.name) + reset).contains(where: SettingsVerdict.dependsOnOthers))
        propose(validateOnly: validateOnly, isExclusive: isExclusive, then: completion) {
            [self] _ throws(Fault) in
            let (topic, reset, _) = try validate(name, changes, reset, replacesAll: replacesAll)
            // Propose only the named settings, even if that looks like a no-op: this server may not
            // have applied a change that another server has acknowledged.
            let isNoOp = changes.isEmpty && reset.isEmpty
            return (topic, isNoOp ? nil : .configure(id: topic.id, set: changes, reset: reset))
        }
    }

    /// Previews a change of a topic's settings; an invalid change fails with the same error as in
    /// `configure`.
    package func plan(
        _ name: String, set changes: [TopicOverride], reset: [String],
        then completion: @escaping Completion<SettingsPlan>
    ) throws(Fault) {
        let changes = try validatedSettings(changes)
        Steps(proposals.awaitLatestState)
            .map { [self] _ throws(Fault) in
                try validate(name, changes, reset, replacesAll: false).plan
            }
            .run(then: completion)
    }

    /// Checks topic settings against this server's limits.
    ///
    /// - Returns: The settings in the normalized form that every release can parse.
    private func validatedSettings(_ changes: [TopicOverride]) throws(Fault) -> [TopicOverride] {
        let changes = TopicSettingDefinition.normalized(changes)
        try checks.checkMessageSizeLimit(of: changes)
        try gate.check(changes)
        try checks.checkBucket(for: changes)
        return changes
    }

    /// Checks a change of a topic's settings against the cluster state.
    ///
    /// - Returns: The changed topic, the names of all settings that are reset, and the effects of
    ///   the change.
    private func validate(
        _ name: String, _ changes: [TopicOverride], _ reset: [String], replacesAll: Bool
    ) throws(Fault) -> (topic: ClusterState.Topic, reset: [String], plan: SettingsPlan) {
        let named = changes.map(\.name) + reset
        // Allow throttle settings on internal topics, because Kafka's reassignment tool sets them
        // on every topic that it moves.
        let isThrottle =
            !replacesAll && !named.isEmpty
            && named.allSatisfy { $0.hasSuffix(".replication.throttled.replicas") }
        let before = try modifiableTopic(name, mayBeInternal: isThrottle)
        var topic = before
        if named.contains(ClusterState.Topic.replicasSetting) { topic.forgetVoterCounts() }
        let others = (TopicSettings.names + (TopicSettings.facts + topic.overrides).map(\.name))
            .filter { replacesAll && !Self.nonKafkaSettings.contains($0) }
        let reset = Set(reset + others).sorted()
        topic.overrides = try topic.overrides.changed(set: changes, reset: reset)
        let plan = try SettingsPlan(
            of: before, setting: changes, resetting: reset, under: context.topicDefaults)
        try checks.checkReplicationFactor(of: topic, changes)
        if changes.contains(where: { $0.name.hasSuffix(".compaction.lag.ms") }) {
            try TopicChecks.checkCompactionLags(in: topic.overrides)
        }
        return (topic, reset, plan)
    }

    /// Deletes a topic with its records.
    ///
    /// - Parameter id: The id that the topic must have; `nil` for any.
    package func delete(
        _ name: String, id: TopicID? = nil, then completion: @escaping Completion<Void>
    ) {
        let terms = DeletionTermSurvey(context, gate)
        terms.collectTerms(of: context.state.topic(name).map { [$0] } ?? []) {
            [self] reportedTerms in
            proposals.propose(then: completion) { [self] _ throws(Fault) in
                let topic = try modifiableTopic(name)
                if let id, topic.id != id {
                    throw Fault(.topicNotFound, "topic \(name) with id \(id.text) does not exist")
                }
                let retention = try eventsRetainingPositions(in: topic)
                guard let lastTerm = try terms.prepareDeletion(of: [topic], reportedTerms) else {
                    return retention + [.topicDeleted(id: topic.id)]
                }
                return retention + [.topic(.delete(id: topic.id, lastTerm: lastTerm))]
            }
        }
    }

    /// The events that precede the deletion of a topic which a mirror is going to copy again.
    private func eventsRetainingPositions(in topic: ClusterState.Topic) throws(Fault)
        -> [ClusterEvent]
    {
        guard gate.level >= ClusterState.mirrorPositionsLevel,
            context.state.deletedCopy(of: topic) != nil
        else { return [] }
        try gate.recordLevel(ClusterState.mirrorPositionsLevel)
        return [ClusterEvent(mirror: .retainPositions(topic.id))]
    }

    /// Proposes a change of a topic, and passes the resulting topic to `completion`.
    ///
    /// With `validateOnly`, nothing is committed.
    private func propose(
        validateOnly: Bool, isExclusive: Bool = false,
        then completion: @escaping Completion<AppliedTopic>,
        _ decide: @escaping (ClusterState) throws(Fault) -> (ClusterState.Topic, TopicChange?)
    ) {
        var expected: ClusterState.Topic?
        proposals.submit(isExclusive: isExclusive) { [gate] state throws(Fault) in
            let (topic, change) = try decide(state)
            if !validateOnly { try gate.recordLevel(for: topic) }
            expected = topic
            guard !validateOnly, let change else { return [] }
            guard case .create = change, let mirrored = topic.mirror else {
                return [.topic(change)]
            }
            return [ClusterEvent(mirror: .create(mirrored, change))]
        } then: { [context] result in
            completion(
                result.map { _ in
                    guard let expected else { preconditionFailure("a success without a decision") }
                    // Another server may have deleted the topic meanwhile.
                    let topic =
                        validateOnly ? expected : context.state.topic(id: expected.id) ?? expected
                    return AppliedTopic(
                        topic: topic, settings: context.topicDefaults.settings(of: topic))
                })
        }
    }

    /// Returns the named topic; throws if it is missing, or is internal and `mayBeInternal` is not
    /// set.
    private func modifiableTopic(_ name: String, mayBeInternal: Bool = false) throws(Fault)
        -> ClusterState.Topic
    {
        let topic = try context.view.topic(name, hasPeers: context.settings.layout.hasPeers)
        guard mayBeInternal || !TopicName.isInternal(name) else {
            throw Fault(
                .invalidTopicName, "\(name) is an internal topic and cannot be modified")
        }
        return topic
    }
}
