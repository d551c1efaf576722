// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults

/// Has the new copy of a deleted topic inherit the positions of groups; see ``DeletedCopy``.
///
/// It runs on the controller. Until it has released the deleted copy, the new copy takes no imports
/// and its promotion waits. Any controller can repeat the work.
final class InheritanceDriver {
    /// No further inheritance begins while this many are in flight.
    private static let inProgressMax = 16

    private let context: MirrorContext
    /// The deleted copies whose positions are being passed on.
    private var inProgress: Set<TopicID> = []

    init(_ context: MirrorContext) { self.context = context }

    /// Begins the inheritances that are due, including those that have failed before.
    func tick() {
        let state = context.state
        for copy in state.deletedCopies where inProgress.count < Self.inProgressMax {
            guard let heir = state.topic(copy.name), state.predecessor(of: heir) == copy,
                inProgress.insert(copy.id).inserted
            else { continue }
            Steps { [self] next in callCoordinators(about: copy.id, then: next) }
                .then { [context] _, next in
                    context.commit([.releasePositions(copy.id)], then: next)
                }
                .run { [self] _ in inProgress.remove(copy.id) }
        }
    }

    private func callCoordinators(
        about deleted: TopicID, then completion: @escaping Completion<[NoContent]>
    ) {
        gather(Array(0..<context.groupsPartitionCount)) { [context] groupsPartition, done in
            context.call(
                context.coordinator(ofGroupsPartition: groupsPartition),
                InheritPositionsCall(groupsPartition: groupsPartition, deleted: deleted), then: done
            )
        } then: { results in
            completion(values(of: results))
        }
    }
}
