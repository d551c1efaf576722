// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults

/// Completes the topic promotions that operators have begun.
///
/// It runs on the controller. Each step relies only on results that cannot change afterwards, so a
/// new controller can safely repeat the step.
final class PromotionDriver {
    /// No further promotion begins while this many topics have a step in flight.
    private static let topicsInProgressMax = 16

    private let context: MirrorContext
    /// The topics for which a step of the promotion is in flight.
    private var topicsInProgress: Set<TopicID> = []

    init(_ context: MirrorContext) { self.context = context }

    /// Begins the next step of each topic's promotion.
    ///
    /// A step that has failed is repeated at the next tick.
    func tick(_ topics: [ClusterState.Topic]) {
        let idle = topics.filter { !topicsInProgress.contains($0.id) }
        let promoting = idle.filter {
            $0.mirror?.phase == .promoting && context.state.predecessor(of: $0) == nil
        }
        for topic in promoting.prefix(max(0, Self.topicsInProgressMax - topicsInProgress.count)) {
            endImportsAndCommitBounds(topic)
        }
        let sealing = idle.filter { $0.mirror?.phase == .sealing }
        if !sealing.isEmpty { finishPromotions(sealing) }
    }

    /// Performs the first step of a promotion, which ends the import of committed offsets.
    ///
    /// It then commits a lower bound for each partition to the metadata log. Records from producers
    /// get offsets at or above that bound.
    private func endImportsAndCommitBounds(_ topic: ClusterState.Topic) {
        topicsInProgress.insert(topic.id)
        Steps { [self] next in endImports(of: topic.id, then: next) }
            .map { responses in Self.offsetLowerBounds(of: topic, responses) }
            .then { [context] bounds, next in
                context.commit([.seal(topic.id, floors: bounds)], then: next)
            }
            .run { [self] _ in topicsInProgress.remove(topic.id) }
    }

    /// Asks every group coordinator to confirm that it imports no more offsets of a topic.
    private func endImports(
        of topic: TopicID, then completion: @escaping Completion<[EndImportsCall.Response]>
    ) {
        gather(Array(0..<context.groupsPartitionCount)) { [context] groupsPartition, done in
            context.call(
                context.coordinator(ofGroupsPartition: groupsPartition),
                EndImportsCall(groupsPartition: groupsPartition, topic: topic),
                then: done)
        } then: { results in
            completion(values(of: results))
        }
    }

    /// Returns, for each partition, a lower bound for the offsets of records that producers append.
    ///
    /// The bound is the source's end offset or the highest imported offset, whichever is higher.
    private static func offsetLowerBounds(
        of topic: ClusterState.Topic, _ responses: [EndImportsCall.Response]
    )
        -> [Int64]
    {
        var bounds = topic.mirror?.promotion?.sourceEnds ?? []
        if let mirror = topic.mirror, mirror.promotion?.isForced == true {
            bounds = bounds.enumerated().map { max($1, mirror.knownEnd(of: $0)) }
        }
        for response in responses { bounds = zip(bounds, response.offsets).map(max) }
        return bounds
    }

    /// Marks a topic as promoted in the metadata log once all of its partitions accept producers.
    private func finishPromotions(_ topics: [ClusterState.Topic]) {
        let ids = topics.map(\.id)
        topicsInProgress.formUnion(ids)
        Steps { [context] next in CombinedMirrorReport.read(of: ids, in: context, then: next) }
            .map { report in
                topics.filter { report.progress(of: $0).allSatisfy { $0?.isSealed == true } }
            }
            .then { [context] sealed, next in
                context.commit(sealed.map { .finish($0.id) }, then: next)
            }
            .run { [self] _ in topicsInProgress.subtract(ids) }
    }
}
