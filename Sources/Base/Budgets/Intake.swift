// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Counts the messages that one connection or stream has received, and decides when it may read on.
///
/// Bytes that have arrived are always accepted. The rest of a large message is reserved as a whole
/// before it is read, so that senders cannot block each other with partial ones. Small messages need no
/// reservation, which leaves room for heartbeats and commits.
///
/// Any thread may call.
package final class Intake: Sendable {
    private struct State {
        /// The bytes that were received and not removed yet.
        var held = 0
        /// The reserved bytes that are still to come; negative once more have arrived.
        var expected = 0
        /// The bytes that count in the budget.
        var counted = 0
        /// The reservation that is asked for; its partial message does not count meanwhile.
        var wanted: (partial: Int, ticket: MemoryBudget.Ticket?)?
        var resume: (@Sendable () -> Void)?
        var isClosed = false
    }

    /// The bytes that a sender may always have under way.
    private static let bytesFree = 64 << 10
    /// The bytes of a large message that are read before the rest is reserved: a length may be bogus.
    private static let bytesBeforeReserving = 16 << 10

    package let budget: MemoryBudget
    private let wholeMax: Int
    private let state = Mutex(State())

    /// Creates an intake.
    ///
    /// - Parameter wholeMax: The bytes of complete messages above which no further one is begun.
    package init(in budget: MemoryBudget, wholeMax: Int = .max) {
        self.budget = budget
        self.wholeMax = wholeMax
    }

    deinit { close() }

    /// The bytes that were received and not removed yet.
    package var held: Int { state.withLock { $0.held } }
    /// Whether reserved bytes are still to come.
    package var isExpecting: Bool { state.withLock { $0.wanted == nil && $0.expected > 0 } }
    /// Whether reading waits for a reservation.
    package var isWaiting: Bool { state.withLock { $0.wanted != nil } }

    /// Counts bytes that have arrived.
    package func add(_ bytes: Int) {
        change { ($0.held, $0.expected) = ($0.held + bytes, max($0.expected, 0) - bytes) }
    }

    /// Ends the count of messages that were dealt with.
    package func remove(_ bytes: Int) {
        let resume = change { state in
            state.held -= bytes
            return state.wanted == nil ? state.resume.take() : nil
        }
        resume?()
    }

    /// Whether more bytes may be read; if not, `resume` is called once it is worth asking again.
    ///
    /// - Parameters:
    ///   - partial: The bytes that have arrived of an incomplete message.
    ///   - missing: The bytes that it lacks; 0 while its length is unknown.
    package func mayRead(
        partial: Int, missing: Int, orCall resume: @autoclosure () -> @Sendable () -> Void
    ) -> Bool {
        let verdict = change { state -> Bool? in
            guard state.wanted == nil, !state.isClosed else { return false }
            let isAhead = state.held - partial > wholeMax
            if state.expected > 0 || state.held <= Self.bytesBeforeReserving
                || state.held + missing <= Self.bytesFree
                || missing == 0 && !isAhead && self.budget.room > 0
            {
                return true
            }
            state.resume = resume()
            // Wait for the sender's own messages.
            guard missing > 0, !isAhead else { return false }
            (state.wanted, state.expected) = ((partial, nil), missing)
            return nil
        }
        if let verdict { return verdict }
        let (budget, size) = (budget, partial + missing)
        let ticket = budget.take(size) { [weak self] in
            if let self { accept(size)?() } else { budget.giveBack(size) }
        }
        guard let ticket else {
            _ = accept(size)
            return true
        }
        state.withLock { $0.wanted?.ticket = ticket }
        return false
    }

    /// Gives everything back.
    package func close() {
        let ticket = change { state in
            (state.isClosed, state.resume) = (true, nil)
            return state.wanted?.ticket
        }
        if let ticket { budget.cancel(ticket) }
    }

    /// Takes over granted bytes, and returns the callback that waits for them.
    private func accept(_ bytes: Int) -> (@Sendable () -> Void)? {
        change { state in
            state.counted += bytes
            state.wanted = nil
            return state.resume.take()
        }
    }

    /// Changes the state, and settles the difference with the budget.
    private func change<Value>(_ body: (inout State) -> Value) -> Value {
        var surplus = 0
        let value = state.withLock { state in
            let value = body(&state)
            let size =
                state.wanted.map { max(0, state.held - $0.partial) }
                ?? state.held + max(0, state.expected)
            surplus = state.counted - (state.isClosed ? 0 : size)
            state.counted -= surplus
            if surplus < 0 { budget.take(-surplus) }
            return value
        }
        // Outside of the lock, since it calls other owners back.
        budget.giveBack(surplus)
        return value
    }
}
