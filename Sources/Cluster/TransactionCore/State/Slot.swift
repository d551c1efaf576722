// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import GroupCore
internal import Participation
internal import Records

/// A transactional id in memory: its state, and the work that is under way for it.
struct Slot: Sendable {
    /// A request without a reply.
    struct Waiter: Sendable {
        var id: RequestID
        var request: TransactionRequest
        /// The producer that an initialization has stored, which waits for the end of a transaction.
        var initialized: ProducerIdentity?
        /// The number of the first confirmation of the leadership that begins after the request.
        ///
        /// It is `nil` once a confirmation or a durable append has proved the leadership.
        var confirmation: UInt64?
        var deadline: Int64
    }

    /// The participants that have not ended the transaction yet.
    struct Ending: Sendable {
        /// Never iterated, since its order is not deterministic.
        var unfinished: Set<Participant>
        /// Those without a call under way.
        var uncalled: [Participant]
        /// The milliseconds between a failed call and the next.
        var backoff = Backoff<Int64>(first: 5, limit: 500)
    }

    /// The durable state, except that an ended transaction leaves it at once; `nil` for an unknown id.
    var state: TransactionState?
    /// Whether the log still has the transaction that has ended.
    var isAhead = false
    var isWriting = false
    var waiters: [Waiter] = []
    var ending: Ending?
    /// The connections that may end the open transaction; `nil` before the first addition or replay.
    var rule: ConnectionRule?
    /// The time at which the coordinator acts by itself: aborts, calls again, stores or forgets.
    ///
    /// It is `nil` for an unknown id, and while all unfinished participants have a call in flight.
    var dueTime: Int64?
    /// The time of the id's valid entry among the deadlines; `nil` if it has none.
    var wakeTime: Int64?

    /// The earliest time at which anything is due; `nil` during an append, or if nothing is due.
    var deadline: Int64? {
        isWriting ? nil : waiters.reduce(dueTime) { min($0 ?? $1.deadline, $1.deadline) }
    }

    /// Whether nothing is under way for the id, so that ``dueTime`` is the time at which it expires.
    var isIdle: Bool {
        state != nil && state?.current == nil && !isAhead && !isWriting && waiters.isEmpty
    }

    var isUnused: Bool { state == nil && !isWriting && waiters.isEmpty }
}
