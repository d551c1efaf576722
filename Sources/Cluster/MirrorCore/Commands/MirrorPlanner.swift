// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// Reads a source for a ``MirrorPlan``.
final class MirrorPlanner {
    /// The limit of a size that a source states, in bytes, so that no sum overflows.
    private static let sizeMax: Int64 = 1 << 46

    private let mirror: Mirror
    private let source: SourceCluster
    private let layout: SourceLayout
    private var plan: MirrorPlan

    static func plan(
        _ mirror: Mirror, in context: MirrorContext,
        then completion: @escaping Completion<MirrorPlan>
    ) {
        TopicSurvey.read(
            for: mirror, in: context,
            then: step(of: completion) { survey in
                let planner = MirrorPlanner(mirror, survey, context)
                planner.countOffsets {
                    planner.measure { planner.findGroups { completion(.success(planner.plan)) } }
                }
            })
    }

    private init(_ mirror: Mirror, _ survey: TopicSurvey, _ context: MirrorContext) {
        (self.mirror, source, layout) = (mirror, context.source(mirror.name), survey.layout)
        let topics = survey.entries.map { entry in
            MirrorPlan.Topic(
                name: entry.original.name, partitionCount: entry.original.leaders.count,
                obstacle: entry.settings.failure?.message,
                refusedSettings: entry.settings.value?.refused ?? [])
        }
        // Only leaders fetch.
        let serverCount = min(
            context.servers.count, max(1, topics.reduce(0) { $0 + $1.partitionCount }))
        plan = MirrorPlan(
            clusterID: mirror.clusterID, topics: topics,
            bytesPerSecond: Int64(context.settings(of: mirror.name).bytesPerSecond)
                * Int64(serverCount))
        for entry in survey.entries {
            if entry.original.isUnreadable {
                plan.note(
                    Fault(source: .topicAuthorizationFailed, about: "topic \(entry.original.name)"))
            }
            if entry.settings.failure?.code == .accessDenied { plan.note(entry.settings.failure) }
        }
        noteUnmatched(
            mirror.topics, among: layout.topics.map(\.name).filter(mirror.covers), kind: "topic")
    }

    private func noteUnmatched(_ patterns: [String], among names: [String], kind: String) {
        for pattern in patterns
        where !names.contains(where: { Mirror.matches($0, anyOf: [pattern]) }) {
            plan.warnings.append(
                "no \(kind) matches \(TopicName.quoted(pattern)): the source has none, or does not grant Describe on it"
            )
        }
    }

    private var copied: [Int] { plan.topics.indices.filter { plan.topics[$0].obstacle == nil } }

    private func countOffsets(then resume: @escaping () -> Void) {
        let partitions = copied.compactMap { layout[plan.topics[$0].name] }.flatMap(
            layout.partitions)
        source.offsets(at: .earliest, of: partitions) { [self] starts in
            source.offsets(at: .latest, of: partitions) { [self] ends in
                var spans = zip(starts, ends).map { start, end in
                    values(of: [start, end]).map {
                        min(max(0, Int64($0[1].distance(from: $0[0]))), Self.sizeMax)
                    }
                }[...]
                for place in copied {
                    let counts = values(of: Array(spans.prefix(plan.topics[place].partitionCount)))
                    spans = spans.dropFirst(plan.topics[place].partitionCount)
                    plan.topics[place].offsetCount = counts.value?.reduce(0, +)
                    plan.note(counts.failure)
                }
                resume()
            }
        }
    }

    private func measure(then resume: @escaping () -> Void) {
        var request = DescribeLogDirsRequest()
        request.topics = copied.map { place in
            var topic = DescribeLogDirsRequest.DescribableLogDirTopic()
            (topic.topic, topic.partitions) = (
                plan.topics[place].name, Array(0..<Int32(plan.topics[place].partitionCount))
            )
            return topic
        }
        gather(copied.isEmpty ? [] : layout.brokers) {
            [source] (address, completion: @escaping Completion<DescribeLogDirsResponse>) in
            source.send(
                SourceRequest(request, .describeLogDirs, 1...4, to: address), then: completion)
        } then: { [self] results in
            var sizes: [TopicPartition: Int64] = [:]
            for topic in results.compactMap(\.value).flatMap(\.results).flatMap(\.topics) {
                for row in topic.partitions {
                    let key = TopicPartition(topic: topic.name, partition: row.partitionIndex)
                    sizes[key] = max(sizes[key] ?? 0, min(row.partitionSize, Self.sizeMax))
                }
            }
            for place in copied {
                let topic = plan.topics[place]
                let found = (0..<Int32(topic.partitionCount)).compactMap {
                    sizes[TopicPartition(topic: topic.name, partition: $0)]
                }
                plan.topics[place].bytes =
                    found.count == topic.partitionCount ? found.reduce(0, +) : nil
            }
            if plan.seconds == nil {
                plan.warnings.append(
                    "some sizes are not known: they need Describe on the source's cluster")
            }
            resume()
        }
    }

    private func findGroups(then resume: @escaping () -> Void) {
        let (reader, names) = (
            SourceGroups(source: source, layout: layout), Set(copied.map { plan.topics[$0].name })
        )
        reader.list(matching: mirror.groups) { [self] groups, fault in
            plan.note(fault)
            noteUnmatched(mirror.groups, among: groups.map(\.id), kind: "group")
            gather(groups) {
                reader.offsets(of: $0, in: names, then: $1)
            } then: { [self] results in
                for (group, result) in zip(groups, results) {
                    plan.note(result.failure)
                    guard let count = result.value?.count, count > 0 else { continue }
                    plan.groups.append(MirrorPlan.Group(id: group.id, partitionCount: count))
                }
                resume()
            }
        }
    }
}
