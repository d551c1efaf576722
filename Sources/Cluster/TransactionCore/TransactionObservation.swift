// SPDX-License-Identifier: Apache-2.0

package import Participation
package import Records

/// An event of the transaction coordinator, for logs and counters.
package enum TransactionObservation: Sendable, Equatable {
    /// The outcome of a transaction is durable.
    case decided(TransactionalID, TransactionOutcome, by: Decider)
    /// A participant had an open transaction that the coordinator did not know, and has ended it.
    case orphanEnded(TransactionIdentity, TransactionOutcome, Participant)

    /// The origin of an outcome.
    package enum Decider: String, Sendable, CaseIterable {
        case producer
        /// A new instance of the producer, or a new epoch.
        case successor
        case timeout
        case `operator`
    }
}
