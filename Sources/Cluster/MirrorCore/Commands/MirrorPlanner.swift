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
    /// The upper limit for a partition's size and offset count, so that sums cannot overflow.
    private static let sizeMax: Int64 = 1 << 46

    private let mirror: Mirror
    private let source: SourceClient
    private let metadata: SourceMetadata
    private var plan: MirrorPlan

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
        }
        warnOfUnmatched(
            mirror.topics, among: metadata.topics.map(\.name).filter(mirror.covers), kind: "topic")
    }

    private func run(then completion: @escaping Completion<MirrorPlan>) {
        Steps(countOffsets)
            .then { [self] _, next in readSizes(then: next) }
            .then { [self] _, next in findGroups(then: next) }
            .map { [self] _ in plan }
            .run(then: completion)
    }

    /// The indices of the plan's topics that would be copied.
    private var copiedIndices: [Int] {
        plan.topics.indices.filter { plan.topics[$0].skipReason == nil }
    }

    private var copiedNames: [String] { copiedIndices.map { plan.topics[$0].name } }

    /// Adds a warning to the plan for each pattern that matches none of the names.
    private func warnOfUnmatched(_ patterns: [String], among names: [String], kind: String) {
        for pattern in patterns
        where !names.contains(where: { Mirror.matches($0, anyOf: [pattern]) }) {
            plan.warnings.append(
                "no \(kind) matches \(TopicName.quoted(pattern)): the source has none, or does not grant Describe on it"
            )
        }
    }

    /// Reads the source's start and end offsets, and sets each topic's offset count in the plan.
    private func countOffsets(then completion: @escaping Completion<Void>) {
        let partitions = copiedNames.compactMap { metadata[$0] }.flatMap(metadata.partitions)
        source.listOffsets(at: .earliest, of: partitions) { [self] starts in
            source.listOffsets(at: .latest, of: partitions) { [self] ends in
                var rest = zip(starts, ends).map(Self.offsetCount)[...]
                for index in copiedIndices {
                    let partitionCount = plan.topics[index].partitionCount
                    let counts = values(of: Array(rest.prefix(partitionCount)))
                    rest = rest.dropFirst(partitionCount)
                    plan.topics[index].offsetCount = counts.value?.reduce(0, +)
                    plan.addProblem(counts.failure)
                }
                completion(.success(()))
            }
        }
    }

    private static func offsetCount(
        from start: Result<Offset, Fault>, to end: Result<Offset, Fault>
    )
        -> Result<Int64, Fault>
    {
        start.flatMap { start in
            end.map { end in min(max(0, Int64(end.distance(from: start))), sizeMax) }
        }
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
                sizes[key] = max(sizes[key] ?? 0, min(row.partitionSize, Self.sizeMax))
            }
        }
        for index in copiedIndices {
            let topic = plan.topics[index]
            let found = (0..<Int32(topic.partitionCount)).compactMap {
                sizes[TopicPartition(topic: topic.name, partition: $0)]
            }
            plan.topics[index].bytes =
                found.count == topic.partitionCount ? found.reduce(0, +) : nil
        }
        if plan.seconds == nil {
            plan.warnings.append(
                "some sizes are not known: they need Describe on the source's cluster")
        }
    }

    /// Adds to the plan the matching consumer groups that have committed offsets in its topics.
    private func findGroups(then completion: @escaping Completion<Void>) {
        let reader = SourceGroupReader(source: source, metadata: metadata)
        let names = Set(copiedNames)
        reader.listGroups(matching: mirror.groups) { [self] groups, fault in
            plan.addProblem(fault)
            warnOfUnmatched(mirror.groups, among: groups.map(\.id), kind: "group")
            gather(groups) { group, done in
                reader.fetchOffsets(of: group, in: names, then: done)
            } then: { [self] results in
                for (group, result) in zip(groups, results) {
                    plan.addProblem(result.failure)
                    guard let count = result.value?.count, count > 0 else { continue }
                    plan.groups.append(MirrorPlan.Group(id: group.id, partitionCount: count))
                }
                completion(.success(()))
            }
        }
    }
}
