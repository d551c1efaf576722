// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import Synchronization

/// Counts the bytes of one kind of buffer for the whole server, and makes callers wait for room.
///
///     0 ──── large amounts ──── 1/2 ── medium ── 3/4 ── small ── limit
///
/// Each class of size has its own queue, first come, first served, which moves while the use is below
/// its mark. So smaller amounts never wait behind larger ones, and any batch fits. The last large amount
/// may cross its mark. The smaller classes then divide the rest of the limit, and keep at least an eighth
/// each. So the limit is exceeded only for an amount above a quarter of it, or bytes that could not wait.
///
/// Any thread may call.
package final class MemoryBudget: Sendable {
    /// A place in a queue.
    package struct Ticket: Sendable, Equatable { fileprivate var number: UInt64 }

    private struct Request {
        var ticket: Ticket
        var bytes: Int
        var grant: @Sendable () -> Void
    }

    private struct State {
        /// The limit without the part that is withheld.
        var size: Int
        var used = 0
        /// The part of ``used`` by which large amounts, and those that could not wait, exceed half.
        var excess = 0
        /// The part of ``excess`` that belongs to the last large amount which had its turn.
        var overshoot = 0
        /// By class, in the order of the tickets.
        var queues = [Deque<Request>](repeating: [], count: 3)
        var waitingCount = 0
        var ticketCount: UInt64 = 0
    }

    private static let (large, medium, small) = (0, 1, 2)

    package let limit: Int
    private let state: Mutex<State>

    package init(limit: Int) {
        self.limit = limit
        state = Mutex(State(size: limit))
    }

    /// The present limit, which ``withhold(_:)`` lowers.
    package var size: Int { state.withLock { $0.size } }

    /// The size below which ``withhold(_:)`` does not go.
    package var sizeMin: Int { limit / 4 }

    package var used: Int { state.withLock { $0.used } }
    package var waitingCount: Int { state.withLock { $0.waitingCount } }

    /// The bytes that are left before large amounts wait.
    package var room: Int { state.withLock { max(0, $0.size / 2 - $0.used) } }

    /// Counts bytes that are in memory already, also beyond the limit; smaller amounts keep their room.
    ///
    /// So bytes that had their turn must keep their claim, and not be counted anew with this call.
    package func take(_ bytes: Int) { state.withLock { addExcess(bytes, to: &$0) } }

    /// Counts bytes that are in memory already, and for which amounts of all sizes wait.
    func takeAsBacklog(_ bytes: Int) { state.withLock { $0.used += bytes } }

    /// Takes bytes if they fit into the limit; for a budget in which nobody waits.
    package func takeIfFree(_ bytes: Int) -> Bool {
        state.withLock { state in
            guard state.used + bytes <= state.size else { return false }
            state.used += bytes
            return true
        }
    }

    /// Takes bytes if that needs no waiting.
    ///
    /// - Parameters:
    ///   - total: The caller's whole amount, which selects the queue.
    ///   - hasWaited: Whether the caller has had its turn, and needs more than it knew then.
    func tryTake(_ bytes: Int, of total: Int, hasWaited: Bool) -> Bool {
        state.withLock { state in
            let size = sizeClass(total, in: state)
            guard hasWaited && size == Self.small || admits(size, in: state) else { return false }
            add(bytes, as: size, to: &state)
            return true
        }
    }

    /// Takes bytes now and returns `nil`, or later and then calls `grant`, on any thread.
    ///
    /// - Parameter earlier: A ticket that the caller had to give up, whose place it gets back.
    package func take(
        _ bytes: Int, resuming earlier: Ticket? = nil, orWait grant: @escaping @Sendable () -> Void
    ) -> Ticket? {
        state.withLock { state in
            let size = sizeClass(bytes, in: state)
            guard !admits(size, in: state) else {
                add(bytes, as: size, to: &state)
                return nil
            }
            state.ticketCount += 1
            let ticket = earlier ?? Ticket(number: state.ticketCount)
            let index = state.queues[size].lastIndex { $0.ticket.number < ticket.number }
            state.queues[size].insert(
                Request(ticket: ticket, bytes: bytes, grant: grant), at: (index ?? -1) + 1)
            state.waitingCount += 1
            return ticket
        }
    }

    /// Gives up a place in a queue; a grant that is under way still arrives.
    package func cancel(_ ticket: Ticket) {
        // The callback is released outside of the lock.
        _ = state.withLock { state -> Request? in
            for size in state.queues.indices {
                guard let index = state.queues[size].firstIndex(where: { $0.ticket == ticket })
                else { continue }
                state.waitingCount -= 1
                return state.queues[size].remove(at: index)
            }
            return nil
        }
    }

    package func giveBack(_ bytes: Int) {
        guard bytes > 0 else { return }
        grantWaiters { state in
            state.used -= bytes
            precondition(state.used >= 0, "gave back more than was taken")
        }
    }

    /// Lowers the limit by these bytes, at most to a quarter, in place of an earlier amount.
    ///
    /// Bytes that are taken stay taken; large amounts wait until the use is below their new mark, and
    /// smaller ones keep their room.
    package func withhold(_ bytes: Int) {
        let size = max(sizeMin, limit - bytes)
        grantWaiters { state in
            state.excess = max(0, state.excess + state.size / 2 - size / 2)
            state.size = size
        }
    }

    /// Changes the state, and grants the requests that fit afterwards.
    private func grantWaiters(after change: (inout State) -> Void) {
        let granted = state.withLock { state -> [Request] in
            change(&state)
            state.excess = min(state.excess, max(0, state.used - state.size / 2))
            state.overshoot = min(state.overshoot, state.excess)
            var granted: [Request] = []
            for size in state.queues.indices where state.waitingCount > 0 {
                while isBelowMark(size, in: state), let next = state.queues[size].popFirst() {
                    add(next.bytes, as: size, to: &state)
                    granted.append(next)
                }
            }
            state.waitingCount -= granted.count
            return granted
        }
        for request in granted { request.grant() }
    }

    private func sizeClass(_ bytes: Int, in state: State) -> Int {
        if bytes <= min(256 << 10, state.size / 64) { return Self.small }
        return bytes <= min(2 << 20, state.size / 16) ? Self.medium : Self.large
    }

    private func isBelowMark(_ size: Int, in state: State) -> Bool {
        guard size != Self.large else { return state.used < state.size / 2 }
        let classRoom = state.size / 4 - min(state.overshoot, state.size / 4) / 2
        return state.used < state.size / 2 + state.excess + size * classRoom
    }

    private func admits(_ size: Int, in state: State) -> Bool {
        state.queues[size].isEmpty && isBelowMark(size, in: state)
    }

    private func add(_ bytes: Int, as size: Int, to state: inout State) {
        guard size == Self.large else {
            state.used += bytes
            return
        }
        addExcess(bytes, to: &state)
        state.overshoot = state.excess
    }

    private func addExcess(_ bytes: Int, to state: inout State) {
        state.used += bytes
        state.excess = min(state.excess + bytes, max(0, state.used - state.size / 2))
    }
}
