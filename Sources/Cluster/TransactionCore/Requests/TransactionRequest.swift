// SPDX-License-Identifier: Apache-2.0

package import Participation
package import Records

/// A request to the coordinator of a transactional id.
package enum TransactionRequest: Sendable, Equatable {
    /// Begins a new instance of the producer, or a new epoch of the instance that states its last one.
    case initialize(TransactionalID, timeout: Int32, stated: ProducerIdentity?)
    /// Adds participants to the open transaction, or to a new one.
    case add(TransactionalID, ProducerIdentity, [Participant], over: ClientConnection)
    /// Ends the transaction, and keeps the epoch.
    case end(TransactionalID, ProducerIdentity, TransactionOutcome, over: ClientConnection)
    /// Ends the transaction, and raises the epoch (KIP-890).
    case endEpoch(TransactionalID, ProducerIdentity, TransactionOutcome)
    /// A call of a participant or an operator.
    case call(TransactionCall)

    /// The transactional id that the request is about.
    package var id: TransactionalID {
        switch self {
        case .initialize(let id, _, _), .add(let id, _, _, _), .end(let id, _, _, _),
            .endEpoch(let id, _, _):
            id
        case .call(let call): call.id
        }
    }
}
