// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import Records

/// Checks that topics of one mirror can be promoted without losing records or committed offsets.
///
/// The check has three conditions:
/// - the source's end offsets do not change during the check;
/// - the local logs have reached those end offsets;
/// - the ``MirrorInventory`` has no group that would skip or repeat records.
struct PromotionCheck {
    /// The source's end offset of each partition, by topic.
    typealias EndOffsets = [TopicID: [Int64]]

    /// The result of a check that has passed.
    struct Outcome {
        var ends: EndOffsets
        /// The consequences that the inventory names.
        var warnings: [String]
    }

    /// The source's metadata and end offsets at one moment.
    private struct SourceSnapshot {
        var metadata: SourceMetadata
        var ends: EndOffsets
    }

    private static let hint =
        "Stop the topic's producers and consumers at the source, and try again."

    private let topics: [ClusterState.Topic]
    private let mirror: Mirror
    private let context: MirrorContext
    private let source: SourceClient

    init(of topics: [ClusterState.Topic], in mirror: Mirror, _ context: MirrorContext) {
        self.topics = topics
        self.mirror = mirror
        self.context = context
        source = context.sourceClient(mirror.name)
    }

    /// Runs the check, which includes a final import of the groups' offsets.
    func run(then completion: @escaping Completion<Outcome>) {
        Steps { next in readSource(expecting: [:], then: next) }
            .then { (first, next: @escaping Completion<Outcome>) in
                Steps(inventoryReader(first.metadata).readGroups)
                    .then { groups, next in confirmSourceIsIdle(first, groups, then: next) }
                    .run(then: next)
            }
            .run(then: completion)
    }

    /// Confirms that the topics have been idle at the source since the snapshot `first`.
    ///
    /// After waiting for ``MirrorSettings/promotionQuietTime``, it checks the local logs, and imports
    /// the groups' offsets. It then takes the inventory again, and checks that neither the groups'
    /// offsets nor the source's end offsets have changed.
    private func confirmSourceIsIdle(
        _ first: SourceSnapshot, _ earlier: MirrorInventory,
        then completion: @escaping Completion<Outcome>
    ) {
        let lastImport = RefreshMirrorCall(
            mirror: mirror.name, readsTopics: true, groups: mirror.groups, topics: topics.map(\.id))
        Steps<Void> { next in
            context.schedule(after: context.settings.promotionQuietTime) { next(.success(())) }
        }
        .then { _, next in checkLogs(reach: first.ends, then: next) }
        .then { _, next in context.callController(lastImport, then: next) }
        // The import may have changed the settings of share groups.
        .then { _, next in context.catchUpWithMetadata(then: next) }
        .then { _, next in checkInventory(since: earlier, then: next) }
        .then { (inventory, next: @escaping Completion<Outcome>) in
            readSource(expecting: first.ends) { result in
                next(result.map { Outcome(ends: $0.ends, warnings: inventory.warnings) })
            }
        }
        .run(then: completion)
    }

    // MARK: The inventory

    private func inventoryReader(_ metadata: SourceMetadata) -> InventoryReader {
        InventoryReader(of: mirror, topics: topics.map(\.name), metadata, context)
    }

    /// Takes the inventory, and fails if a group would skip or repeat records.
    private func checkInventory(
        since earlier: MirrorInventory, then completion: @escaping Completion<MirrorInventory>
    ) {
        Steps { next in source.readMetadata(of: nil, clusterID: mirror.clusterID, then: next) }
            .then { metadata, next in inventoryReader(metadata).read(then: next) }
            .map { found throws(Fault) -> MirrorInventory in
                var inventory = found
                inventory.noteCommits(since: earlier)
                if let refusal = inventory.refusal { throw refusal }
                return inventory
            }
            .run(then: completion)
    }

    // MARK: The source

    /// Reads the source's end offsets, and fails if they differ from the expected offsets.
    private func readSource(
        expecting expected: EndOffsets, then completion: @escaping Completion<SourceSnapshot>
    ) {
        let names = topics.map(\.name)
        Steps { next in source.readMetadata(of: names, clusterID: mirror.clusterID, then: next) }
            .then { metadata, next throws(Fault) in
                try readEndOffsets(in: metadata, expecting: expected, then: next)
            }
            .run(then: completion)
    }

    private func readEndOffsets(
        in metadata: SourceMetadata, expecting expected: EndOffsets,
        then completion: @escaping Completion<SourceSnapshot>
    ) throws(Fault) {
        let partitions = try topics.map { topic throws(Fault) in
            metadata.partitions(of: try metadata.sourceTopic(of: topic))
        }
        source.listOffsets(at: .latest, of: Array(partitions.joined())) { results in
            do throws(Fault) {
                var rest = try values(of: results).get().map(\.rawValue)[...]
                var ends: EndOffsets = [:]
                for (topic, partitions) in zip(topics, partitions) {
                    let found = Array(rest.prefix(partitions.count))
                    rest = rest.dropFirst(found.count)
                    try Self.checkEndOffsets(found, of: topic, expecting: expected[topic.id])
                    ends[topic.id] = found
                }
                completion(.success(SourceSnapshot(metadata: metadata, ends: ends)))
            } catch {
                completion(.failure(error))
            }
        }
    }

    /// Throws if the source has a different number of partitions, or unexpected end offsets.
    private static func checkEndOffsets(
        _ found: [Int64], of topic: ClusterState.Topic, expecting expected: [Int64]?
    ) throws(Fault) {
        guard found.count == topic.partitionCount else {
            throw Fault(
                .invalidArgument,
                "\(topic.name) has \(found.count) partitions at the source, and \(topic.partitionCount) here",
                hint: "The mirror adds partitions within mirror.sources.NAME.topic_interval.")
        }
        guard let expected,
            let partition = found.indices.first(where: { found[$0] != expected[$0] })
        else { return }
        throw Fault(
            .invalidArgument,
            "\(topic.name)-\(partition) still grows at the source, from offset \(expected[partition]) to \(found[partition])",
            hint: hint)
    }

    // MARK: The local logs

    /// Fails unless every local log has caught up with the source and can be promoted.
    private func checkLogs(reach ends: EndOffsets, then completion: @escaping Completion<Void>) {
        Steps { next in CombinedMirrorReport.read(of: topics.map(\.id), in: context, then: next) }
            .map { report throws(Fault) -> Void in
                for topic in topics {
                    let pairs = zip(report.progress(of: topic), ends[topic.id] ?? [])
                    for (partition, (progress, end)) in pairs.enumerated() {
                        try checkLog(partition, of: topic, progress, sourceEnd: end)
                    }
                }
            }
            .run(then: completion)
    }

    /// Throws unless a local partition ends at `sourceEnd`, is not stopped, and has no open
    /// transaction.
    private func checkLog(
        _ partition: Int, of topic: ClusterState.Topic, _ progress: MirrorReport.PartitionProgress?,
        sourceEnd: Int64
    ) throws(Fault) {
        let name = "\(topic.name)-\(partition)"
        if let stop = context.state.topic(id: topic.id)?.mirror?.stop(of: partition), stop.holds {
            throw Fault(
                .invalidArgument, "\(name) is \(stop.kind): \(stop.reason)",
                hint: "With --force the topic is promoted as it is.")
        }
        guard let progress else { throw Fault(.unreachable, "\(name) currently has no leader") }
        guard progress.highWatermark <= sourceEnd else {
            throw Fault(
                .invalidArgument,
                "\(name) still grows at the source, from offset \(sourceEnd) to \(progress.highWatermark)",
                hint: Self.hint)
        }
        guard progress.highWatermark == sourceEnd else {
            throw Fault(
                .invalidArgument,
                "\(name) ends at offset \(progress.highWatermark), and at \(sourceEnd) at the source",
                hint: "Wait until cordwood mirror status shows no lag.")
        }
        guard progress.lastStableOffset >= progress.highWatermark else {
            throw Fault(
                .invalidArgument,
                "\(name) has an open transaction from offset \(progress.lastStableOffset)",
                hint: "Wait until the source commits or aborts it.")
        }
    }
}
