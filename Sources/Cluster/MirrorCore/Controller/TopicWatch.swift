// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import Records

/// Has the controller follow the topics of a source: new ones, new partitions and changed settings.
final class TopicWatch {
    let rounds = Rounds()
    /// The findings of the last survey.
    private(set) var findings: [MirrorReport.Finding] = []

    /// The most findings that are kept.
    private static let findingsMax = 2000

    private let name: String
    private let context: MirrorContext

    init(of name: String, _ context: MirrorContext) { (self.name, self.context) = (name, context) }

    /// Reads the source, and commits the differences.
    ///
    /// - Parameter required: The topics for which a failure is that of the whole run.
    func run(requiring required: [TopicID] = [], then completion: @escaping Completion<Void>) {
        guard let mirror = try? context.state.mirror(name) else { return completion(.success(())) }
        var found: [MirrorReport.Finding] = []
        let surveyed = step(of: completion) { [self] (survey: TopicSurvey) in
            gather(survey.entries) { [self] entry, done in
                found += (entry.settings.value?.refused ?? []).map {
                    .refusedSetting(topic: entry.original.name, reason: $0)
                }
                follow(entry, in: survey.layout, isPaused: mirror.isPaused, then: done)
            } then: { [self] results in
                let failures = zip(survey.entries, results).compactMap { entry, result in
                    result.failure.map { (topic: entry.original.name, fault: $0) }
                }
                found += failures.map { .skipped(topic: $0.topic, reason: $0.fault.message) }
                findSurplus(in: survey.layout) { [self] surplus in
                    findings = Array((surplus + found).prefix(Self.findingsMax))
                    let names = required.compactMap { context.state.topic(id: $0)?.name }
                    completion(
                        failures.first { names.contains($0.topic) }.map { .failure($0.fault) }
                            ?? .success(()))
                }
            }
        }
        TopicSurvey.read(for: mirror, in: context, then: surveyed)
    }

    private func follow(
        _ entry: TopicSurvey.Entry, in layout: SourceLayout, isPaused: Bool,
        then completion: @escaping Completion<Void>
    ) {
        // On a turn of its own, so that many topics without changes make no deep recursion.
        let finish: Completion<Void> = { [context] result in context.after(0) { completion(result) }
        }
        let (original, known) = (entry.original, context.state.topic(entry.original.name))
        if let known, known.mirror?.source == name, layout.hasRecreated(known) {
            guard known.mirror?.stops.first.map({ $0.partition == nil }) != true else {
                return finish(.success(()))
            }
            return context.commit(
                [.stop(known.id, MirrorStop(.diverged, of: nil, SourceLayout.recreatedReason))],
                then: finish)
        }
        guard let settings = entry.settings.value?.values else {
            return finish(entry.settings.map { _ in })
        }
        let (topic, count) = (original.name, original.leaders.count)
        guard let known else {
            guard !isPaused else { return finish(.success(())) }
            let mirrored = MirroredTopic(source: name, sourceID: original.id, settings: settings)
            return context.host.control(
                { node, done throws(Fault) in
                    try node.topics.create(
                        topic, partitionCount: count, settings: [], mirror: mirrored,
                        then: finishing(done))
                }, then: finish)
        }
        let grow = step(of: finish) { [context, id = known.id] (_: Void) in
            guard count > known.partitionCount else { return finish(.success(())) }
            context.host.control(
                { node, done throws(Fault) in
                    try node.topics.grow(topic, to: count, mirrored: id, then: finishing(done))
                },
                then: finish)
        }
        guard known.mirror?.settings != settings else { return grow(.success(())) }
        context.commit([.copy(known.id, settings: settings)], then: grow)
    }

    /// Finds the promoted topics to which producers still write at the source.
    private func findSurplus(
        in layout: SourceLayout, then resume: @escaping ([MirrorReport.Finding]) -> Void
    ) {
        let promoted = context.topics(of: name).filter { $0.mirror?.promotion != nil }
        let partitions = promoted.compactMap { try? layout.original(of: $0) }.flatMap(
            layout.partitions)
        context.source(name).offsets(at: .latest, of: partitions) { [context] ends in
            var surplus: [String: Int64] = [:]
            for (partition, end) in zip(partitions, ends) {
                let known =
                    context.state.topic(partition.key.topic)?.mirror?.promotion?.sourceEnds ?? []
                let more =
                    (end.value?.rawValue ?? 0)
                    - (known.dropFirst(Int(partition.key.partition)).first ?? 0)
                if more > 0 {
                    surplus[partition.key.topic, default: 0] += min(more, MirroredTopic.gapMax)
                }
            }
            resume(
                surplus.sorted { $0.key < $1.key }.map { .surplus(topic: $0, offsetCount: $1) })
        }
    }
}
