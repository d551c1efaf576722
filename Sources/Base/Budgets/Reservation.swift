// SPDX-License-Identifier: Apache-2.0

package import Faults
internal import Synchronization
internal import Threading

/// The memory of one response in a ``MemoryBudget``, which is claimed before it is allocated.
///
///     claim ──refused──▶ drop everything ──▶ wait for `takeShortage()` ──▶ read again, with credit
///
/// A response never waits while it holds memory, so responses cannot block each other.
///
/// Any thread may call.
package final class Reservation: Sendable {
    /// A part of a reservation, which counts as long as this object lives.
    package final class Claim: Sendable {
        private let reservation: Reservation
        private let bytes: Atomic<Int>

        fileprivate init(_ bytes: Int, of reservation: Reservation) {
            self.bytes = Atomic(bytes)
            self.reservation = reservation
        }

        deinit {
            let bytes = bytes.load(ordering: .relaxed)
            reservation.release { $0.claimed -= bytes }
        }

        /// Gives back all but some bytes, and the unused credit.
        package func shrink(to kept: Int) {
            let freed = bytes.exchange(kept, ordering: .relaxed) - kept
            precondition(freed >= 0, "a claim cannot grow")
            reservation.release { ($0.claimed, $0.credit) = ($0.claimed - freed, 0) }
        }
    }

    private struct State {
        /// The bytes that were granted after a wait.
        var credit: Int
        var claimed = 0
        var shortage = 0

        /// The bytes that count in the budget.
        var size: Int { max(credit, claimed) }
    }

    private let budget: MemoryBudget
    private let state: Mutex<State>

    /// Creates a reservation.
    ///
    /// - Parameter credit: Bytes that the budget has granted, which the reservation takes over.
    package init(in budget: MemoryBudget, credit: Int = 0) {
        self.budget = budget
        state = Mutex(State(credit: credit))
    }

    /// Counts bytes that are in memory already, also beyond the limit.
    package convenience init(counting bytes: Int, in budget: MemoryBudget) {
        budget.take(bytes)
        self.init(in: budget, credit: bytes)
    }

    /// Counts bytes that their client has left behind; while they fill the budget, every amount waits.
    package convenience init(backlog bytes: Int, in budget: MemoryBudget) {
        budget.takeAsBacklog(bytes)
        self.init(in: budget, credit: bytes)
    }

    deinit { budget.giveBack(state.withLock { $0.size }) }

    /// Waits for a reservation with credit.
    ///
    /// - Throws: ``Faults/ErrorCode/cancelled`` when the task is cancelled.
    package static func wait(for bytes: Int, in budget: MemoryBudget) async throws(Fault)
        -> Reservation
    {
        let (waiter, granted) = (Waiter(), Grant())
        let ticket = budget.take(bytes) {
            granted.reservation.withLock { $0 = Reservation(in: budget, credit: bytes) }
            waiter.wake(.success(()))
        }
        guard let ticket else { return Reservation(in: budget, credit: bytes) }
        defer { if Task.isCancelled { budget.cancel(ticket) } }
        try await waiter.wait()
        return granted.reservation.withLock { $0.take() } ?? Reservation(in: budget)
    }

    /// Holds a grant, which ends with this object if the waiting task was cancelled.
    private final class Grant: Sendable { let reservation = Mutex<Reservation?>(nil) }

    /// Claims bytes; `nil` if that would need waiting.
    package func claim(_ bytes: Int) -> Claim? {
        let isTaken = state.withLock { state in
            let total = state.claimed + bytes
            guard
                total <= state.size
                    || budget.tryTake(total - state.size, of: total, hasWaited: state.credit > 0)
            else {
                state.shortage = total
                return false
            }
            state.claimed = total
            return true
        }
        return isTaken ? Claim(bytes, of: self) : nil
    }

    /// The credit that a claim has lacked since the last call; 0 if none was refused.
    package func takeShortage() -> Int {
        state.withLock { state in
            defer { state.shortage = 0 }
            return state.shortage
        }
    }

    private func release(_ change: (inout State) -> Void) {
        let freed = state.withLock { state in
            let before = state.size
            change(&state)
            return before - state.size
        }
        budget.giveBack(freed)
    }
}
