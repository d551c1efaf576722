// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import ClusterCore
package import Faults

/// Changes mirrors and the phases of their topics; ``TopicChanges`` creates and grows these.
package final class MirrorChanges {
    /// The producer ids that a new mirror leaves out; random, since its source may have done the same.
    private static let producerIDGaps: ClosedRange<Int64> = (1 << 40)...(1 << 50)

    private let context: ControlContext
    private let proposals: Proposals
    private let gate: FeatureGate

    init(_ context: ControlContext, _ proposals: Proposals, _ gate: FeatureGate) {
        (self.context, self.proposals, self.gate) = (context, proposals, gate)
    }

    /// Throws unless all servers know mirrors.
    package func checkLevel() throws(Fault) {
        try gate.require(ClusterState.mirrorsLevel, for: "a mirror", else: .invalidArgument)
    }

    /// Adds a mirror, or replaces its patterns.
    package func add(_ mirror: Mirror, then completion: @escaping Completion<Void>) throws(Fault) {
        try checkLevel()
        try context.state.check(adding: mirror)
        try gate.mark(ClusterState.mirrorsLevel)
        let gap = Int64.random(in: Self.producerIDGaps, using: &context.random)
        try commit([.add(mirror, producerIDGap: gap)], then: completion)
    }

    /// Commits changes of mirrors that exist; fails with the first refusal.
    package func commit(
        _ actions: [MirrorChange.Action], then completion: @escaping Completion<Void>
    ) throws(Fault) {
        try checkLevel()
        proposals.submit(
            { _ in actions.map(ClusterEvent.init(mirror:)) }, then: finishing(completion))
    }
}
