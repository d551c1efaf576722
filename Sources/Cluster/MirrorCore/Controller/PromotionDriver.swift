// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults

/// Has the controller finish the promotions that the cluster's state shows, whoever has begun them.
///
/// Each step only collects facts that stay true, so it can be repeated by any controller.
final class PromotionDriver {
    private let context: MirrorContext
    /// The topics whose step is under way.
    private var busy: Set<TopicID> = []

    init(_ context: MirrorContext) { self.context = context }

    /// Begins the next step of each topic; a failed one is repeated by the next call.
    func keepUp(_ topics: [ClusterState.Topic]) {
        let idle = topics.filter { !busy.contains($0.id) }
        for topic in idle.filter({ $0.mirror?.phase == .promoting }).prefix(max(0, 16 - busy.count))
        {
            busy.insert(topic.id)
            endImports(of: topic) { [self] _ in busy.remove(topic.id) }
        }
        let sealing = idle.filter { $0.mirror?.phase == .sealing }
        guard !sealing.isEmpty else { return }
        busy.formUnion(sealing.map(\.id))
        ClusterReport.read(of: sealing.map(\.id), in: context) { [self] report in
            let sealed = sealing.filter { report.rows(of: $0).allSatisfy { $0?.isSealed == true } }
            context.commit(sealed.map { .finish($0.id) }) { [self] _ in
                busy.subtract(sealing.map(\.id))
            }
        }
    }

    private func endImports(
        of topic: ClusterState.Topic, then completion: @escaping Completion<Void>
    ) {
        gather(Array(0..<context.partCount)) { [context] in
            context.call(
                context.coordinator(ofPart: $0), EndImportsCall(part: $0, topic: topic.id), then: $1
            )
        } then: { [context] results in
            step(of: completion) { (responses: [EndImportsCall.Response]) in
                let floors = responses.reduce(topic.mirror?.promotion?.sourceEnds ?? []) {
                    zip($0, $1.offsets).map(max)
                }
                context.commit([.seal(topic.id, floors: floors)], then: completion)
            }(values(of: results))
        }
    }
}
