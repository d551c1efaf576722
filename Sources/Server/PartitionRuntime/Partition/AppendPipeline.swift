// SPDX-License-Identifier: Apache-2.0

package import Faults
internal import Synchronization

/// A connection or a stream, whose client sends batches before it knows the outcomes of earlier ones.
///
/// After a retriable refusal, the client sends its batches again from the oldest one. Those that
/// were in flight behind it must not be judged without it; ``EarlyBatches`` finds them.
package final class AppendPipeline: Sendable {
    /// The time from one retriable refusal to the next; no two pipelines share one.
    struct Round: Hashable {
        fileprivate let number: Int
    }

    private static let roundCount = Atomic(0)

    private let isRetried: @Sendable (Fault) -> Bool
    private let roundNumber = Atomic(0)
    private let hasEarlyBatch = Atomic(false)

    /// - Parameter isRetried: Whether the protocol's clients send a batch again after a fault.
    package init(retrying isRetried: @escaping @Sendable (Fault) -> Bool) {
        self.isRetried = isRetried
    }

    /// Whether the client was ever told to send a batch again.
    var hasRefusal: Bool { round != nil || hasEarlyBatch.load(ordering: .sequentiallyConsistent) }

    /// `nil` until the first retriable refusal of a batch that was not early.
    var round: Round? {
        let number = roundNumber.load(ordering: .sequentiallyConsistent)
        return number == 0 ? nil : Round(number: number)
    }

    /// Notes a refusal; a partition does so itself for the batches that it was given.
    package func note(_ fault: Fault) {
        guard isRetried(fault) else { return }
        let next = Self.roundCount.add(1, ordering: .relaxed).newValue
        roundNumber.store(next, ordering: .sequentiallyConsistent)
    }

    /// Notes the refusal of an early batch, which begins no round, so that its retry is recognized.
    func noteEarlyBatch() { hasEarlyBatch.store(true, ordering: .sequentiallyConsistent) }
}

extension Fault {
    /// The fault for a batch that may be in flight behind a refused one; it is not in the log.
    package static let earlyBatch = Fault(
        .unreachable, "the partition waits for an earlier batch of the producer",
        hint: "Send the batches again, in their order.")
}
