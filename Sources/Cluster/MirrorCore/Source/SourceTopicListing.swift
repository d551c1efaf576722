// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import KafkaProtocol

/// The result of reading a mirror's topics at the source.
///
/// Each topic comes with the settings to copy, or with the reason why it cannot be copied.
struct SourceTopicListing {
    /// One topic of the source that the mirror covers.
    struct Entry {
        var sourceTopic: SourceMetadata.Topic
        /// The settings to copy, or the reason why the topic is left out.
        var settings: Result<CopiedSettings, Fault>
    }

    var metadata: SourceMetadata
    /// The source's topics that the mirror covers, sorted by name.
    ///
    /// A topic is left out once its promotion has begun.
    var entries: [Entry]

    /// Reads the topics that match the mirror's patterns or are already being copied.
    static func read(
        for mirror: Mirror, in context: MirrorContext,
        then completion: @escaping Completion<SourceTopicListing>
    ) {
        let source = context.sourceClient(mirror.name)
        Steps { next in source.readMetadata(of: nil, clusterID: mirror.clusterID, then: next) }
            .then { metadata, next in readSettings(for: mirror, metadata, in: context, then: next) }
            .run(then: completion)
    }

    private static func readSettings(
        for mirror: Mirror, _ metadata: SourceMetadata, in context: MirrorContext,
        then completion: @escaping Completion<SourceTopicListing>
    ) {
        let state = context.state
        let wanted = metadata.topics.filter { sourceTopic in
            guard let mirrored = state.topic(sourceTopic.name)?.mirror,
                mirrored.source == mirror.name
            else { return mirror.covers(topic: sourceTopic.name) }
            return mirrored.phase == .copying
        }
        Steps { next in
            CopiedSettings.read(
                of: wanted.map(\.name), from: context.sourceClient(mirror.name),
                at: metadata.responder,
                messageBytesLimit: context.settings.messageBytesLimit, then: next)
        }
        .map { settings -> SourceTopicListing in
            let entries = zip(wanted, settings).map { sourceTopic, settings in
                let reason = reasonNotToCopy(sourceTopic, of: mirror, in: state, metadata)
                return Entry(
                    sourceTopic: sourceTopic, settings: reason.map { .failure($0) } ?? settings)
            }
            return SourceTopicListing(metadata: metadata, entries: entries)
        }
        .run(then: completion)
    }

    /// Returns the reason why a source topic cannot be copied; `nil` if it can be copied.
    private static func reasonNotToCopy(
        _ sourceTopic: SourceMetadata.Topic, of mirror: Mirror, in state: ClusterState,
        _ metadata: SourceMetadata
    ) -> Fault? {
        guard sourceTopic.error == .none else {
            return Fault(source: sourceTopic.error, about: "topic \(sourceTopic.name)")
        }
        if let known = state.topic(sourceTopic.name) {
            guard known.mirror?.source == mirror.name else {
                return Fault(
                    .topicExists, "a topic with this name exists here",
                    hint: "Exclude the topic from the mirror, or delete the local topic.")
            }
            guard !metadata.wasRecreated(known) else {
                return Fault(.dataLoss, SourceMetadata.recreatedReason)
            }
        }
        return Result { () throws(Fault) in
            try ClusterState.Topic.check(partitionCount: sourceTopic.leaders.count)
        }.failure
    }
}
