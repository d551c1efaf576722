// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults

/// Completes the topic promotions that operators have begun.
///
/// It runs on the controller. Each step relies only on results that cannot change afterwards, so a
/// new controller can safely repeat the step.
final class PromotionDriver {
    /// The driver takes up no further promotion while this many topics have a step in flight.
    private static let busyMax = 16

    private let context: MirrorContext
    /// The topics for which a step of the promotion is in flight.
    private var busy: Set<TopicID> = []

    init(_ context: MirrorContext) { self.context = context }

    /// Begins the next step of each topic's promotion.
    ///
    /// A step that has failed is repeated at the next tick.
    func tick(_ topics: [ClusterState.Topic]) {
        let idle = topics.filter { !busy.contains($0.id) }
        let promoting = idle.filter { $0.mirror?.phase == .promoting }
        for topic in promoting.prefix(max(0, Self.busyMax - busy.count)) { beginSealing(topic) }
        let sealing = idle.filter { $0.mirror?.phase == .sealing }
        if !sealing.isEmpty { finishIfSealed(sealing) }
    }

    /// Ends the import of a topic's committed offsets, and commits where new records may begin.
    ///
    /// For each partition, the metadata log gets a lower bound for the offsets of new records.
    private func beginSealing(_ topic: ClusterState.Topic) {
        busy.insert(topic.id)
        Steps { [self] next in endImports(of: topic.id, then: next) }
            .map { responses in Self.floors(of: topic, responses) }
            .then { [context] floors, next in
                context.commit([.seal(topic.id, floors: floors)], then: next)
            }
            .run { [self] _ in busy.remove(topic.id) }
    }

    /// Asks every group coordinator to confirm that it imports no more offsets of a topic.
    private func endImports(
        of topic: TopicID, then completion: @escaping Completion<[EndImportsCall.Response]>
    ) {
        gather(Array(0..<context.partCount)) { [context] part, done in
            context.call(
                context.coordinator(ofPart: part), EndImportsCall(part: part, topic: topic),
                then: done)
        } then: { results in
            completion(values(of: results))
        }
    }

    /// Returns, for each partition, a lower bound for the offsets of records that producers append.
    ///
    /// The bound is the source's end offset or the highest imported offset, whichever is higher.
    private static func floors(of topic: ClusterState.Topic, _ responses: [EndImportsCall.Response])
        -> [Int64]
    {
        var floors = topic.mirror?.promotion?.sourceEnds ?? []
        for response in responses { floors = zip(floors, response.offsets).map(max) }
        return floors
    }

    /// Marks a topic as promoted in the metadata log once all of its partitions accept producers.
    private func finishIfSealed(_ topics: [ClusterState.Topic]) {
        let ids = topics.map(\.id)
        busy.formUnion(ids)
        Steps { [context] next in ClusterReport.read(of: ids, in: context, then: next) }
            .map { report in
                topics.filter { report.rows(of: $0).allSatisfy { $0?.isSealed == true } }
            }
            .then { [context] sealed, next in
                context.commit(sealed.map { .finish($0.id) }, then: next)
            }
            .run { [self] _ in busy.subtract(ids) }
    }
}
