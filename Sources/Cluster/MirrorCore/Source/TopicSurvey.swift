// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import KafkaProtocol

/// The source's topics that a mirror covers, each with its settings or the reason why it is not copied.
struct TopicSurvey {
    struct Entry {
        var original: SourceLayout.Topic
        /// The settings to copy, or the reason why the topic is left out.
        var settings: Result<CopiedSettings, Fault>
    }

    var layout: SourceLayout
    /// Sorted by name, without the topics whose promotion has begun.
    var entries: [Entry]

    /// Reads the topics that match the mirror's patterns or are already being copied.
    static func read(
        for mirror: Mirror, in context: MirrorContext,
        then completion: @escaping Completion<TopicSurvey>
    ) {
        let source = context.source(mirror.name)
        Steps { next in source.layout(of: nil, clusterID: mirror.clusterID, then: next) }
            .then { layout, next in readSettings(for: mirror, layout, in: context, then: next) }
            .run(then: completion)
    }

    private static func readSettings(
        for mirror: Mirror, _ layout: SourceLayout, in context: MirrorContext,
        then completion: @escaping Completion<TopicSurvey>
    ) {
        let state = context.state
        let wanted = layout.topics.filter { original in
            guard let mirrored = state.topic(original.name)?.mirror, mirrored.source == mirror.name
            else { return mirror.covers(topic: original.name) }
            return mirrored.phase == .copying
        }
        Steps { next in
            CopiedSettings.read(
                of: wanted.map(\.name), from: context.source(mirror.name), at: layout.responder,
                messageBytesLimit: context.settings.messageBytesLimit, then: next)
        }
        .map { settings -> TopicSurvey in
            let entries = zip(wanted, settings).map { original, settings in
                let obstacle = obstacle(to: original, of: mirror, in: state, layout)
                return Entry(
                    original: original, settings: obstacle.map { .failure($0) } ?? settings)
            }
            return TopicSurvey(layout: layout, entries: entries)
        }
        .run(then: completion)
    }

    private static func obstacle(
        to original: SourceLayout.Topic, of mirror: Mirror, in state: ClusterState,
        _ layout: SourceLayout
    ) -> Fault? {
        guard original.error == .none else {
            return Fault(source: original.error, about: "topic \(original.name)")
        }
        if let known = state.topic(original.name) {
            guard known.mirror?.source == mirror.name else {
                return Fault(.topicExists, "a topic with this name exists here")
            }
            guard !layout.hasRecreated(known) else {
                return Fault(.dataLoss, SourceLayout.recreatedReason)
            }
        }
        return Result { () throws(Fault) in
            try ClusterState.Topic.check(partitionCount: original.leaders.count)
        }.failure
    }
}
