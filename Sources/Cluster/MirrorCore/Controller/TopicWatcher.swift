// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import Records

/// Copies a source's new topics, new partitions and changed topic settings to this cluster.
///
/// It runs on the controller.
final class TopicWatcher {
    /// The most problems that are kept for status reports.
    private static let findingsMax = 2000

    /// Schedules the reads of the source's topics, so that only one runs at a time.
    let task = PeriodicTask()
    /// The problems that the last read of the source's topics has found.
    private(set) var findings: [MirrorReport.Finding] = []

    /// The name of the mirror.
    private let name: String
    private let context: MirrorContext

    init(of name: String, _ context: MirrorContext) {
        self.name = name
        self.context = context
    }

    /// Reads the source's topics, and creates or updates the local topics to match.
    ///
    /// - Parameter required: The call fails if one of these topics cannot be updated. Failures of
    ///   other topics are only listed in ``findings``.
    func syncTopics(requiring required: [TopicID] = [], then completion: @escaping Completion<Void>)
    {
        guard let mirror = context.mirror(name) else { return completion(.success(())) }
        Steps { [context] next in SourceTopicListing.read(for: mirror, in: context, then: next) }
            .then { [self] listing, next in
                updateTopics(listing, isPaused: mirror.isPaused, then: next)
            }
            .map { [context] failures throws(Fault) -> Void in
                let names = required.compactMap { context.state.topic(id: $0)?.name }
                for (topic, fault) in failures where names.contains(topic) { throw fault }
            }
            .run(then: completion)
    }

    /// Updates the local topics to match the source's topics, and refreshes ``findings``.
    ///
    /// `completion` gets the topics that could not be created or updated.
    private func updateTopics(
        _ listing: SourceTopicListing, isPaused: Bool,
        then completion: @escaping Completion<[(topic: String, fault: Fault)]>
    ) {
        gather(listing.entries) { [self] (entry, done: @escaping Completion<Void>) in
            createOrUpdateTopic(entry, in: listing.metadata, isPaused: isPaused) {
                [context] result in
                // Call back from a timer, so that many unchanged topics cause no deep recursion.
                context.schedule(after: 0) { done(result) }
            }
        } then: { [self] results in
            let failures = zip(listing.entries, results).compactMap { entry, result in
                result.failure.map { (topic: entry.sourceTopic.name, fault: $0) }
            }
            findGrowthAfterPromotion(in: listing.metadata) { [self] surplus in
                var all = surplus + listing.entries.flatMap(Self.refusedSettings)
                all += failures.map { .notCopied(topic: $0.topic, reason: $0.fault.message) }
                findings = Array(all.prefix(Self.findingsMax))
                completion(.success(failures))
            }
        }
    }

    private static func refusedSettings(of entry: SourceTopicListing.Entry) -> [MirrorReport
        .Finding]
    {
        let reasons = entry.settings.value?.refused ?? []
        return reasons.map { .refusedSetting(topic: entry.sourceTopic.name, reason: $0) }
    }

    /// Creates or updates the local copy of one source topic.
    ///
    /// If the source has deleted and recreated the topic, copying of the topic stops instead.
    private func createOrUpdateTopic(
        _ entry: SourceTopicListing.Entry, in metadata: SourceMetadata, isPaused: Bool,
        then completion: @escaping Completion<Void>
    ) {
        let local = context.state.topic(entry.sourceTopic.name)
        if let local, local.mirror?.source == name, metadata.wasRecreated(local) {
            return stopAllPartitions(of: local, then: completion)
        }
        guard let settings = entry.settings.value?.values else {
            return completion(entry.settings.map { _ in })
        }
        guard let local else {
            guard !isPaused else { return completion(.success(())) }
            return createTopic(entry.sourceTopic, settings: settings, then: completion)
        }
        Steps { [self] next in copySettings(settings, to: local, then: next) }
            .then { [self] _, next in
                addPartitions(to: local, total: entry.sourceTopic.leaders.count, then: next)
            }
            .run(then: completion)
    }

    private func stopAllPartitions(
        of topic: ClusterState.Topic, then completion: @escaping Completion<Void>
    ) {
        if let stop = topic.mirror?.stops.first, stop.partition == nil {
            return completion(.success(()))
        }
        let stop = MirrorStop(.diverged, of: nil, SourceMetadata.recreatedReason)
        context.commit([.stop(topic.id, stop)], then: completion)
    }

    private func createTopic(
        _ sourceTopic: SourceMetadata.Topic, settings: [TopicOverride],
        then completion: @escaping Completion<Void>
    ) {
        let mirrored = MirroredTopic(source: name, sourceID: sourceTopic.id, settings: settings)
        context.host.runOnControlPlane(
            { node, done throws(Fault) in
                try node.topics.create(
                    sourceTopic.name, partitionCount: sourceTopic.leaders.count, settings: [],
                    mirror: mirrored
                ) { done($0.map { _ in }) }
            }, then: completion)
    }

    /// Applies the source's topic settings to the local topic, if they have changed.
    private func copySettings(
        _ settings: [TopicOverride], to topic: ClusterState.Topic,
        then completion: @escaping Completion<Void>
    ) {
        guard topic.mirror?.settings != settings else { return completion(.success(())) }
        context.commit([.copy(topic.id, settings: settings)], then: completion)
    }

    /// Adds partitions to the local topic until it has `count` partitions.
    private func addPartitions(
        to topic: ClusterState.Topic, total count: Int, then completion: @escaping Completion<Void>
    ) {
        guard count > topic.partitionCount else { return completion(.success(())) }
        context.host.runOnControlPlane(
            { node, done throws(Fault) in
                try node.topics.grow(
                    topic.name, to: count, mirrored: topic.id
                ) { done($0.map { _ in }) }
            }, then: completion)
    }

    /// Finds the promoted topics whose originals at the source still receive records.
    private func findGrowthAfterPromotion(
        in metadata: SourceMetadata, then resume: @escaping ([MirrorReport.Finding]) -> Void
    ) {
        let promoted = context.topics(of: name).filter { $0.mirror?.promotion != nil }
        // Ignore the topics that the source has deleted or recreated.
        let sourceTopics = promoted.compactMap { try? metadata.sourceTopic(of: $0) }
        let partitions = sourceTopics.flatMap(metadata.partitions)
        context.sourceClient(name).listOffsets(at: .latest, of: partitions) { [context] ends in
            var surplus: [String: Int64] = [:]
            for case (let partition, .success(let end)) in zip(partitions, ends) {
                let key = partition.key
                let promotion = context.state.topic(key.topic)?.mirror?.promotion
                let promotedEnd = promotion?.sourceEnds.dropFirst(Int(key.partition)).first ?? 0
                let growth = min(end.rawValue - promotedEnd, MirroredTopic.gapMax)
                if growth > 0 { surplus[key.topic, default: 0] += growth }
            }
            resume(
                surplus.sorted { $0.key < $1.key }.map {
                    .grownAfterPromotion(topic: $0, offsetCount: $1)
                })
        }
    }
}
