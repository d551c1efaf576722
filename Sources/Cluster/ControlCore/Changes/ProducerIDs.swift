// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults

/// Gives out producer ids that are never reused.
///
/// Ids are reserved durably in blocks; the rest of a block is lost when the server stops.
package final class ProducerIDs {
    /// Producer ids that one event reserves, so that they share one sync.
    private static let blockSize: UInt32 = 1000

    private let context: ControlContext
    private let proposals: Proposals
    private var reserved: Range<Int64> = 0..<0

    init(_ context: ControlContext, _ proposals: Proposals) {
        self.context = context
        self.proposals = proposals
    }

    package func allocate(then completion: @escaping Completion<Int64>) {
        if let failure = context.failure { return completion(.failure(failure)) }
        if let id = reserved.popFirst() { return completion(.success(id)) }
        proposals.submit { [self] _ in
            // An earlier proposal may have reserved ids meanwhile.
            reserved.isEmpty ? [.server(.takeProducerIDs(context.own, count: Self.blockSize))] : []
        } then: { [self] result in
            completion(
                result.flatMap { outcomes in
                    if case .producerIDs(let ids)? = outcomes.first { reserved = ids }
                    return reserved.popFirst().map { .success($0) }
                        ?? .failure(Fault(.unexpectedAnswer, "the controller sent no producer ids"))
                })
        }
    }
}
