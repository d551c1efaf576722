// SPDX-License-Identifier: Apache-2.0

/// The part that a batch plays in a transaction.
package enum TransactionRole: Sendable, Equatable {
    /// Records of a transaction; they begin it in a log only with a grant.
    case member(TransactionalID, grant: TransactionGrant?)
    /// The marker of the transaction with a ticket.
    case end(TransactionTicket)
}

/// A coordinator's permission to begin a transaction in a log.
package struct TransactionGrant: Sendable, Equatable {
    package var ticket: TransactionTicket
    /// The highest sequence number with which a producer that the log does not know may begin.
    ///
    /// Otherwise its second batch could overtake a first one that was refused.
    package var sequenceMax: Int32

    package init(ticket: TransactionTicket, sequenceMax: Int32 = .max) {
        self.ticket = ticket
        self.sequenceMax = sequenceMax
    }
}
