// SPDX-License-Identifier: Apache-2.0

package import Participation
package import Records

/// The durable state of one transactional id.
///
/// ```
/// idle ──add──▶ open ──end, timeout, initialize, abort──▶ ending ──all participants are done──▶ idle
/// ```
package struct TransactionState: Sendable, Equatable {
    /// A transaction that is open or ending.
    package struct Current: Sendable, Equatable {
        package var ticket: TransactionTicket
        /// The producer as the participants know it; the decision may have raised its epoch.
        package var producer: ProducerIdentity
        package var startTime: Timestamp
        /// Ascending.
        package var participants: [Participant]
    }

    /// The latest outcome.
    package struct Decision: Sendable, Equatable {
        package var ticket: TransactionTicket
        package var outcome: TransactionOutcome
    }

    /// The producer before the last rise of its epoch, if its instance may still be running.
    struct Previous: Sendable, Equatable {
        enum Cause: UInt8, Sendable {
            case initialized = 1
            case ended = 2
            /// A timeout or an operator has aborted its transaction.
            case aborted = 3
        }

        var producer: ProducerIdentity
        var cause: Cause
    }

    /// The phases, with the names that Kafka gives them.
    package enum Phase: String, Sendable, CaseIterable {
        case empty = "Empty"
        case ongoing = "Ongoing"
        case prepareCommit = "PrepareCommit"
        case prepareAbort = "PrepareAbort"
        case completeCommit = "CompleteCommit"
        case completeAbort = "CompleteAbort"
    }

    /// The highest epoch that a producer gets, as in Kafka.
    static let epochMax = Int16.max - 1

    package internal(set) var producer: ProducerIdentity
    var previous: Previous?
    /// The milliseconds after which an open transaction is aborted.
    package internal(set) var timeout: Int32
    /// The wall clock's time when this state was stored.
    package internal(set) var changeTime: Timestamp
    package internal(set) var current: Current?
    package internal(set) var decision: Decision?
    /// Whether the decision was made since the producer was last initialized.
    var hasDecided = false

    /// Whether a transaction takes further writes.
    package var isOpen: Bool { current != nil && ending == nil }

    /// The outcome that the participants are being told; `nil` unless a transaction is ending.
    package var ending: TransactionOutcome? {
        guard let current, decision?.ticket == current.ticket else { return nil }
        return decision?.outcome
    }

    package var phase: Phase {
        if let ending { return ending == .commit ? .prepareCommit : .prepareAbort }
        if current != nil { return .ongoing }
        guard hasDecided else { return .empty }
        return decision?.outcome == .commit ? .completeCommit : .completeAbort
    }
}
