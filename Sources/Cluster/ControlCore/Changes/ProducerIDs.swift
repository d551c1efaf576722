// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
package import Completions
package import Faults

/// Gives out producer ids that are never reused.
///
/// Ids are reserved durably in blocks; the rest of a block is lost when the server stops.
package final class ProducerIDs {
    /// The number of producer ids that one metadata event reserves.
    ///
    /// Reserving ids in blocks avoids a disk sync for each id.
    private static let blockSize = ClusterReplay.producerIDBlockSize

    private let context: ControlContext
    private let proposals: Proposals
    private let gate: FeatureGate
    /// The reserved ids that have not been given out yet.
    private var reserved: Range<Int64> = 0..<0
    /// The callers that wait for the block that is being reserved.
    private var waiting: [Completion<Int64>] = []

    init(_ context: ControlContext, _ proposals: Proposals, _ gate: FeatureGate) {
        self.gate = gate
        self.context = context
        self.proposals = proposals
    }

    /// Allocates a producer id for a transactional producer.
    ///
    /// First records in `store.id` the feature level that transactions need.
    package func allocateTransactional(then completion: @escaping Completion<Int64>) throws(Fault) {
        try gate.require(ClusterState.transactionsLevel, for: "a transaction", else: .unreachable)
        try gate.recordLevel(ClusterState.transactionsLevel)
        allocate(then: completion)
    }

    package func allocate(then completion: @escaping Completion<Int64>) {
        if let failure = context.failure { return completion(.failure(failure)) }
        if reserved.lowerBound < context.state.producerIDsStart { reserved = 0..<0 }
        if let id = reserved.popFirst() { return completion(.success(id)) }
        waiting.append(completion)
        guard waiting.count == 1 else { return }
        proposals.submit { [context] _ in
            [.server(.takeProducerIDs(context.localServer, count: Self.blockSize))]
        } then: { [self] result in
            let callers = waiting
            waiting = []
            do throws(Fault) {
                guard case .producerIDs(let ids)? = try result.get().first, !ids.isEmpty else {
                    throw Fault(.unexpectedAnswer, "the controller sent no producer ids")
                }
                reserved = ids
                for caller in callers { allocate(then: caller) }
            } catch {
                for caller in callers { caller(.failure(error)) }
            }
        }
    }

    /// Checks that callers wait for a new block only while no reserved id is left.
    func checkInvariants() {
        precondition(
            waiting.isEmpty || reserved.isEmpty,
            "\(waiting.count) callers wait although the ids \(reserved) are reserved")
    }
}
