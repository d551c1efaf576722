// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Faults
internal import HostCore
package import Participation
public import Records
internal import Replication
internal import Synchronization
internal import Threading

// A partition as a participant of transactions.
extension Partition {
    /// The offset before which all transactions have ended; readers of committed records end there.
    public var lastStableOffset: Offset { published.withLock { $0.lastStableOffset } }

    /// Commits or aborts a transaction if it is open here; calls back once that is durable.
    package func end(
        _ transaction: TransactionIdentity, _ outcome: TransactionOutcome,
        then reply: @escaping @Sendable (TransactionReply) -> Void
    ) {
        append(
            outcome.marker(of: transaction.producer, at: disk.clock.now), inTerm: nil,
            as: .marker(transaction), claim: .essential
        ) { result in
            // The coordinator calls again, whatever the fault is.
            guard case .success(let appended) = result else { return reply(.refused(.unavailable)) }
            reply(appended.isDuplicate ? .done : .closed)
        }
    }

    /// The idempotent and transactional producers that the replica here knows.
    package func describeProducers() async throws(Fault) -> [ProducerDescription] {
        let result = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Result<[ProducerDescription], Fault>, Never>) in
            let isTaken = shard.submit(
                .describeProducers(of: self) { continuation.resume(returning: $0) })
            if !isTaken { continuation.resume(returning: .failure(.stopping)) }
        }
        return try result.get()
    }
}
