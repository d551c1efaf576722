// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import Records

/// An operator's request to promote topics; the ``PromotionDriver`` finishes what it commits.
///
/// ```
/// the source's ends stay ─▶ the logs have them ─▶ no group consumes there ─▶ last import ─▶ commit ─▶ wait
/// └──────────────────────────────── left out when forced ─────────────────────────────┘
/// ```
final class Promotion {
    /// The milliseconds for which the request waits for the seals.
    private static let patience: Int64 = 30_000
    private static let hint =
        "Stop the topic's producers and consumers at the source, and try again."

    private let context: MirrorContext
    private let ids: [TopicID]
    private let isForced: Bool
    private let gap: Int64
    /// The source's ends of the topics that were checked.
    private var ends: [TopicID: [Int64]] = [:]

    init(of ids: [TopicID], isForced: Bool, gap: Int64, _ context: MirrorContext) {
        (self.ids, self.isForced, self.gap, self.context) = (ids, isForced, gap, context)
    }

    private var topics: [ClusterState.Topic] { context.state.topics.filter { ids.contains($0.id) } }
    private var copying: [ClusterState.Topic] { topics.filter { $0.mirror?.phase == .copying } }

    func run(then completion: @escaping Completion<Void>) {
        let committed = step(of: completion) { [self] (_: Void) in
            wait(until: context.now + Self.patience, then: completion)
        }
        let checked = step(of: completion) { [self] (_: Void) in
            ClusterReport.read(of: ids, in: context) { [self] report in
                context.commit(
                    copying.map { .promote($0.id, promotion(of: $0, report)) }, then: committed)
            }
        }
        let mirrors = context.state.mirrors.filter { mirror in
            !isForced && copying.contains { $0.mirror?.source == mirror.name }
        }
        forEach(mirrors[...], then: checked, run: check)
    }

    private func promotion(of topic: ClusterState.Topic, _ report: ClusterReport)
        -> MirroredTopic.Promotion
    {
        let known = report.rows(of: topic).map { max($0?.sourceEnd ?? 0, $0?.end ?? 0) }
        return .init(isForced: isForced, gap: gap, sourceEnds: ends[topic.id] ?? known)
    }

    private func wait(until deadline: Int64, then completion: @escaping Completion<Void>) {
        guard let topic = topics.first(where: \.isMirror) else {
            guard topics.count == ids.count else {
                let fault = Fault(
                    .topicNotFound, "a topic was deleted before its promotion had finished",
                    hint: "cordwood topic list shows the topics that exist.")
                return completion(.failure(fault))
            }
            return context.host.control({ $0.proposals.awaitEffect(then: $1) }, then: completion)
        }
        guard context.now < deadline else {
            let fault = Fault(
                .deadlineExceeded,
                "the promotion of \(topic.name) has begun, and is not finished yet",
                hint:
                    "It continues once all its partitions and all groups have leaders; see cordwood mirror status."
            )
            return completion(.failure(fault))
        }
        context.after(20) { [self] in wait(until: deadline, then: completion) }
    }

    // MARK: Checks

    private func check(_ mirror: Mirror, then completion: @escaping Completion<Void>) {
        let topics = copying.filter { $0.mirror?.source == mirror.name }
        let source = context.source(mirror.name)
        var layout: SourceLayout?
        func readEnds(then done: @escaping Completion<Void>) {
            let located = step(of: done) { [self] (found: SourceLayout) throws(Fault) in
                layout = found
                try compareEnds(of: topics, with: source, found, then: done)
            }
            source.layout(of: topics.map(\.name), clusterID: mirror.clusterID, then: located)
        }
        let refresh = RefreshCall(
            mirror: mirror.name, readsTopics: true, groups: mirror.groups, topics: topics.map(\.id))
        let steps: [(@escaping Completion<Void>) -> Void] = [
            readEnds,
            { [context] done in context.after(context.settings.quietTime) { done(.success(())) } },
            { [self] in checkLogs(of: topics, then: $0) },
            { [self] done in
                guard let layout else { preconditionFailure("the ends were read without a layout") }
                checkConsumers(
                    of: topics, in: SourceGroups(source: source, layout: layout), mirror, then: done
                )
            },
            { [context] in context.callController(refresh, then: finishing($0)) },
            readEnds,
        ]
        forEach(steps[...], then: completion) { $0($1) }
    }

    /// Reads the source's ends, which have to be those of an earlier reading.
    private func compareEnds(
        of topics: [ClusterState.Topic], with source: SourceCluster, _ layout: SourceLayout,
        then completion: @escaping Completion<Void>
    ) throws(Fault) {
        let partitions = try topics.map { topic throws(Fault) in
            layout.partitions(of: try layout.original(of: topic))
        }
        source.offsets(at: .latest, of: Array(partitions.joined())) { [self] results in
            step(of: completion) { [self] (offsets: [Offset]) throws(Fault) in
                var rest = offsets.map(\.rawValue)[...]
                for (topic, partitions) in zip(topics, partitions) {
                    let found = Array(rest.prefix(partitions.count))
                    rest = rest.dropFirst(found.count)
                    guard found.count == topic.partitionCount else {
                        throw Fault(
                            .invalidArgument,
                            "\(topic.name) has \(found.count) partitions at the source, and \(topic.partitionCount) here",
                            hint:
                                "The mirror adds partitions within mirror.sources.NAME.topic_interval."
                        )
                    }
                    if let earlier = ends[topic.id],
                        let number = found.indices.first(where: { found[$0] != earlier[$0] })
                    {
                        throw Fault(
                            .invalidArgument,
                            "\(topic.name)-\(number) still grows at the source, from offset \(earlier[number]) to \(found[number])",
                            hint: Self.hint)
                    }
                    ends[topic.id] = found
                }
                completion(.success(()))
            }(values(of: results))
        }
    }

    private func checkLogs(
        of topics: [ClusterState.Topic], then completion: @escaping Completion<Void>
    ) {
        ClusterReport.read(of: topics.map(\.id), in: context) { [self] report in
            completion(
                Result { () throws(Fault) in
                    for topic in topics {
                        for (number, row) in report.rows(of: topic).enumerated() {
                            try check(number, of: topic, row)
                        }
                    }
                })
        }
    }

    private func check(_ number: Int, of topic: ClusterState.Topic, _ row: MirrorReport.Row?)
        throws(Fault)
    {
        let (name, end) = ("\(topic.name)-\(number)", ends[topic.id]?[number] ?? 0)
        if let stop = context.state.topic(id: topic.id)?.mirror?.stop(of: number), stop.holds {
            throw Fault(
                .invalidArgument, "\(name) is \(stop.kind): \(stop.reason)",
                hint: "With --force the topic is promoted as it is.")
        }
        guard let row else { throw Fault(.unreachable, "\(name) currently has no leader") }
        guard row.end <= end else {
            throw Fault(
                .invalidArgument,
                "\(name) still grows at the source, from offset \(end) to \(row.end)",
                hint: Self.hint)
        }
        guard row.end == end else {
            throw Fault(
                .invalidArgument, "\(name) ends at offset \(row.end), and at \(end) at the source",
                hint: "Wait until cordwood mirror status shows no lag.")
        }
        guard row.lastStableOffset < row.end else { return }
        throw Fault(
            .invalidArgument, "\(name) has an open transaction from offset \(row.lastStableOffset)",
            hint: "Wait until the source commits or aborts it.")
    }

    private func checkConsumers(
        of topics: [ClusterState.Topic], in groups: SourceGroups, _ mirror: Mirror,
        then completion: @escaping Completion<Void>
    ) {
        groups.consumers(
            of: Set(topics.map(\.name)), matching: mirror.groups,
            then: step(of: completion) { found throws(Fault) in
                guard let (group, topic) = found.first else { return completion(.success(())) }
                throw Fault(
                    .invalidArgument, "\(group.subject) still consumes \(topic) at the source",
                    hint: Self.hint)
            })
    }
}
