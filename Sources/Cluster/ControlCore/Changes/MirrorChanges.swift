// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import ClusterCore
package import Completions
package import Faults

/// Adds, changes and removes mirrors, which copy topics from other clusters.
///
/// This type also changes the phase of a mirrored topic, for example to promote the topic.
///
/// ``TopicChanges`` creates mirrored topics and adds their partitions.
package final class MirrorChanges {
    /// When a mirror is added, this cluster skips a number of producer ids; the count lies in this
    /// range.
    ///
    /// Skipping keeps this cluster's ids apart from those of the source cluster. The count is
    /// random, because the source cluster may have skipped ids too.
    private static let producerIDSkipRange: ClosedRange<Int64> = (1 << 40)...(1 << 50)

    private let context: ControlContext
    private let proposals: Proposals
    private let gate: FeatureGate

    init(_ context: ControlContext, _ proposals: Proposals, _ gate: FeatureGate) {
        self.context = context
        self.proposals = proposals
        self.gate = gate
    }

    /// Throws unless the feature level supports mirrors.
    package func checkLevel() throws(Fault) {
        try gate.require(ClusterState.mirrorsLevel, for: "a mirror", else: .invalidArgument)
    }

    /// Throws unless the feature level supports a mirror's patterns and start time.
    package func checkLevel(for mirror: Mirror) throws(Fault) {
        try checkLevel()
        guard mirror.isSelective else { return }
        try gate.require(
            ClusterState.lastCopyLevel, for: "a mirror with an exclusion or a start time",
            else: .invalidArgument)
    }

    /// Throws unless the feature level lets mirrors track the positions of groups.
    ///
    /// - Parameter willStore: Whether the caller is going to store formats of that level.
    package func checkPositionsLevel(willStore: Bool) throws(Fault) {
        let level = ClusterState.mirrorPositionsLevel
        try gate.require(level, for: "tracking the positions of groups", else: .unsupportedFormat)
        if willStore { try gate.recordLevel(level) }
    }

    /// Adds a mirror, or replaces the name patterns that select what an existing mirror copies.
    package func add(_ mirror: Mirror, then completion: @escaping Completion<Void>) throws(Fault) {
        try checkLevel(for: mirror)
        try context.state.check(adding: mirror)
        try gate.recordLevel(
            mirror.isSelective ? ClusterState.lastCopyLevel : ClusterState.mirrorsLevel)
        let gap = Int64.random(in: Self.producerIDSkipRange, using: &context.random)
        try commit([.add(mirror, producerIDGap: gap)], then: completion)
    }

    /// Commits changes of existing mirrors; fails with the error of the first refused change.
    package func commit(
        _ actions: [MirrorChange.Action], then completion: @escaping Completion<Void>
    ) throws(Fault) {
        try checkLevel()
        proposals.propose(then: completion) { [context] state in
            actions.flatMap { state.events(for: $0, defaults: context.topicDefaults) }
        }
    }

    /// Commits the source's ends of lagging partitions; does nothing below feature level 15.
    package func record(
        _ ends: [(topic: TopicID, ends: [MirroredTopic.SourceEnd])],
        then completion: @escaping Completion<Void>
    ) throws(Fault) {
        guard gate.level >= ClusterState.lastCopyLevel else { return completion(.success(())) }
        try gate.recordLevel(ClusterState.lastCopyLevel)
        try commit(ends.map { .recordEnds($0.topic, $0.ends) }, then: completion)
    }

    /// Commits a single event that removes a mirror and deletes the topics that the mirror still
    /// copies.
    ///
    /// - Parameter ids: The topics that may be deleted; the removal fails if the mirror copies any
    ///   other topic.
    package func abandon(
        _ name: String, deleting ids: [TopicID], then completion: @escaping Completion<Void>
    ) throws(Fault) {
        guard gate.level >= ClusterState.lastCopyLevel else {
            throw Fault(
                .invalidArgument,
                "deleting topics with their mirror needs feature level \(ClusterState.lastCopyLevel), "
                    + "and the cluster has \(gate.level)",
                hint: "Upgrade all servers; or pause the mirror, delete its topics and remove it.")
        }
        let terms = DeletionTermSurvey(context, gate)
        terms.collectTerms(of: try context.state.topics(abandoning: name)) {
            [gate, proposals] reportedTerms in
            proposals.propose(then: completion) { state throws(Fault) in
                let topics = try state.topics(abandoning: name, permitted: ids)
                try gate.recordLevel(ClusterState.lastCopyLevel)
                let lastTerm = try terms.prepareDeletion(of: topics, reportedTerms) ?? 0
                return [ClusterEvent(mirror: .abandon(name, topics: ids, lastTerm: lastTerm))]
            }
        }
    }
}
