// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// Builds a ``MirrorPlan`` by reading a source.
///
/// Once the source's topics are known, a failure only adds a message to the plan.
final class MirrorPlanner {
    private let mirror: Mirror
    private let context: MirrorContext
    private let source: SourceClient
    private let metadata: SourceMetadata
    private var plan: MirrorPlan
    /// The topics whose copy would begin at the mirror's start time.
    private var timedTopics: Set<String> = []
    private var copySizes: [TopicPartition: CopySize] = [:]

    static func plan(
        _ mirror: Mirror, in context: MirrorContext,
        then completion: @escaping Completion<MirrorPlan>
    ) {
        Steps { next in SourceTopicListing.read(for: mirror, in: context, then: next) }
            .then { listing, next in MirrorPlanner(mirror, listing, context).run(then: next) }
            .run(then: completion)
    }

    private init(_ mirror: Mirror, _ listing: SourceTopicListing, _ context: MirrorContext) {
        self.mirror = mirror
        self.context = context
        source = context.sourceClient(mirror.name)
        metadata = listing.metadata
        let topics = listing.entries.map { entry in
            MirrorPlan.Topic(
                name: entry.sourceTopic.name, partitionCount: entry.sourceTopic.leaders.count,
                skipReason: entry.settings.failure?.message,
                refusedSettings: entry.settings.value?.refused ?? [])
        }
        // Only partition leaders fetch, so the partition count limits the number of fetching
        // servers.
        let partitionCount = topics.reduce(0) { $0 + $1.partitionCount }
        let serverCount = min(context.servers.count, max(1, partitionCount))
        let rate = Int64(context.settings(of: mirror.name).bytesPerSecond) * Int64(serverCount)
        plan = MirrorPlan(clusterID: mirror.clusterID, topics: topics, bytesPerSecond: rate)
        for entry in listing.entries {
            if entry.sourceTopic.isUnreadable {
                plan.addProblem(
                    Fault(
                        source: .topicAuthorizationFailed, about: "topic \(entry.sourceTopic.name)")
                )
            }
            if entry.settings.failure?.code == .accessDenied {
                plan.addProblem(entry.settings.failure)
            }
            planStart(of: entry, isNew: context.state.topic(entry.sourceTopic.name) == nil)
        }
        warnOfUnmatched(
            mirror.topics, among: metadata.topics.map(\.name).filter(mirror.covers), kind: "topic")
    }

    private func run(then completion: @escaping Completion<MirrorPlan>) {
        Steps(countOffsets)
            .then { [self] _, next in readSizes(then: next) }
            .then { [self] _, next in takeInventory(then: next) }
            .map { [self] _ in plan }
            .run(then: completion)
    }

    /// The indices of the plan's topics that would be copied.
    private var copiedIndices: [Int] {
        plan.topics.indices.filter { plan.topics[$0].skipReason == nil }
    }

    private var copiedNames: [String] { copiedIndices.map { plan.topics[$0].name } }

    /// Decides where the copy of a topic would begin, and warns if it differs from the request.
    private func planStart(of entry: SourceTopicListing.Entry, isNew: Bool) {
        guard let settings = entry.settings.value?.values else { return }
        let name = entry.sourceTopic.name
        let retention = MirroredTopic.tombstoneRetention(in: settings)
        plan.warn(TombstoneWindow.warning(about: name, retention: retention))
        if !mirror.covers(topic: name) {
            plan.warn("\(name) no longer matches, but is copied until you delete it here")
        }
        guard mirror.startTime != nil else { return }
        if !isNew {
            plan.warn("\(name) is already being copied, and keeps its start")
        } else if retention != nil {
            plan.warn("\(name) is compacted, so it is copied whole")
        } else {
            timedTopics.insert(name)
        }
    }

    /// Adds a warning to the plan for each pattern that matches none of the names.
    private func warnOfUnmatched(_ patterns: [String], among names: [String], kind: String) {
        for pattern in Mirror.unmatched(patterns, among: names) {
            plan.warnings.append(
                "no \(kind) matches \(TopicName.quoted(pattern)): the source has none, or does not grant Describe on it"
            )
        }
    }

    /// Reads the offsets of the source's partitions, and sets each topic's offset count in the plan.
    private func countOffsets(then completion: @escaping Completion<Void>) {
        let sets = [false, true].map { isTimed in
            let names = copiedNames.filter { timedTopics.contains($0) == isTimed }
            let partitions = names.compactMap { metadata[$0] }.flatMap(metadata.partitions)
            return (partitions: partitions, startTime: isTimed ? mirror.startTime : nil)
        }
        gather(sets) { [self] (set, done: @escaping Completion<Void>) in
            CopySize.read(of: set.partitions, startTime: set.startTime, from: source) {
                [self] results in
                for (partition, result) in zip(set.partitions, results) {
                    copySizes[partition.key] = result.value
                    plan.addProblem(result.failure)
                }
                done(.success(()))
            }
        } then: { [self] _ in
            for index in copiedIndices {
                plan.topics[index].offsetCount = sum(over: plan.topics[index]) {
                    copySizes[$0]?.offsetCount
                }
            }
            completion(.success(()))
        }
    }

    /// Adds up a figure of each partition of a topic; `nil` if one of them is unknown.
    private func sum(over topic: MirrorPlan.Topic, _ figure: (TopicPartition) -> Int64?) -> Int64? {
        let found = (0..<Int32(topic.partitionCount)).compactMap {
            figure(TopicPartition(topic: topic.name, partition: $0))
        }
        return found.count == topic.partitionCount ? found.reduce(0, +) : nil
    }

    private func readSizes(then completion: @escaping Completion<Void>) {
        var request = DescribeLogDirsRequest()
        request.topics = copiedIndices.map { index in
            var topic = DescribeLogDirsRequest.DescribableLogDirTopic()
            topic.topic = plan.topics[index].name
            topic.partitions = Array(0..<Int32(plan.topics[index].partitionCount))
            return topic
        }
        gather(copiedIndices.isEmpty ? [] : metadata.brokers) {
            [source] (address, done: @escaping Completion<DescribeLogDirsResponse>) in
            source.send(SourceRequest(request, .describeLogDirs, 1...4, to: address), then: done)
        } then: { [self] results in
            recordSizes(in: results.compactMap(\.value))
            completion(.success(()))
        }
    }

    /// Sets each topic's size from the largest replica of each of its partitions.
    private func recordSizes(in responses: [DescribeLogDirsResponse]) {
        var sizes: [TopicPartition: Int64] = [:]
        for topic in responses.flatMap(\.results).flatMap(\.topics) {
            for row in topic.partitions {
                let key = TopicPartition(topic: topic.name, partition: row.partitionIndex)
                sizes[key] = max(sizes[key] ?? 0, min(row.partitionSize, CopySize.sizeMax))
            }
        }
        for index in copiedIndices {
            plan.topics[index].bytes = sum(over: plan.topics[index]) { key in
                sizes[key].flatMap { copySizes[key]?.bytes(onDisk: $0) }
            }
        }
        if copySizes.values.contains(where: \.isEstimated) {
            plan.warnings.append(
                "some sizes are estimates: the source reports only the bytes on its disks, "
                    + "and neither those in object storage nor those after a time")
        }
        if copySizes.keys.contains(where: { sizes[$0] == nil }) {
            plan.warnings.append(
                "some sizes are not known: they need Describe on the source's cluster")
        }
    }

    private func takeInventory(then completion: @escaping Completion<Void>) {
        let reader = InventoryReader(of: mirror, topics: copiedNames, metadata, context)
        reader.copyStarts = copySizes.mapValues(\.copyStart.rawValue)
        Steps(reader.read)
            .map { [self] inventory in
                plan.inventory = inventory
                plan.addProblem(inventory.failure)
                for group in inventory.groups where group.isSelected {
                    plan.addProblem(group.failure)
                }
                warnOfUnmatched(mirror.groups, among: inventory.listedIDs, kind: "group")
            }
            .run(then: completion)
    }
}
