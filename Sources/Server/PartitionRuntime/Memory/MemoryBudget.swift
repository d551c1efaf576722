// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import Synchronization

/// Counts the bytes of one kind of buffer for the whole server, and makes callers wait for room.
///
/// Waiting is first come, first served, in two queues: large amounts may fill only three quarters of
/// the budget, so that they never hold up small ones. Any amount is granted while three quarters are
/// free, so one batch always fits.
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
        var used = 0
        /// The part of ``used`` by which callers that could not wait have exceeded three quarters.
        var excess = 0
        var small = Deque<Request>()
        var large = Deque<Request>()
        var ticketCount: UInt64 = 0
    }

    package let limit: Int
    /// The largest amount that is small.
    private let smallMax: Int
    private var largeLimit: Int { limit / 4 * 3 }
    private let state = Mutex(State())

    package init(limit: Int) {
        self.limit = limit
        smallMax = min(256 << 10, limit / 16)
    }

    package var used: Int { state.withLock { $0.used } }
    package var waitingCount: Int { state.withLock { $0.small.count + $0.large.count } }

    /// The bytes that a large amount could have without waiting.
    package var room: Int {
        state.withLock { $0.large.isEmpty ? max(0, largeLimit - $0.used) : 0 }
    }

    /// Counts bytes that are in memory already, also beyond the limit.
    package func take(_ bytes: Int) {
        state.withLock { state in
            state.used += bytes
            state.excess = min(state.excess + bytes, max(0, state.used - largeLimit))
        }
    }

    /// Takes bytes if that needs no waiting.
    ///
    /// - Parameters:
    ///   - total: The caller's whole amount, which selects the queue.
    ///   - hasWaited: Whether the caller has had its turn, and needs more than it knew then.
    func tryTake(_ bytes: Int, of total: Int, hasWaited: Bool) -> Bool {
        state.withLock { state in
            let isSmall = total <= smallMax
            let isNext = hasWaited || (isSmall ? state.small.isEmpty : state.large.isEmpty)
            guard isNext, hasWaited && isSmall || fits(bytes, isSmall: isSmall, in: state)
            else { return false }
            state.used += bytes
            return true
        }
    }

    /// Takes bytes now and returns `nil`, or later and then calls `grant`, on any thread.
    package func take(_ bytes: Int, orWait grant: @escaping @Sendable () -> Void) -> Ticket? {
        state.withLock { state in
            let isSmall = bytes <= smallMax
            if isSmall ? state.small.isEmpty : state.large.isEmpty,
                fits(bytes, isSmall: isSmall, in: state)
            {
                state.used += bytes
                return nil
            }
            state.ticketCount += 1
            let request = Request(
                ticket: Ticket(number: state.ticketCount), bytes: bytes, grant: grant)
            if isSmall { state.small.append(request) } else { state.large.append(request) }
            return request.ticket
        }
    }

    /// Gives up a place in a queue; a grant that is under way still arrives.
    package func cancel(_ ticket: Ticket) {
        change { state in
            if let place = state.small.firstIndex(where: { $0.ticket == ticket }) {
                state.small.remove(at: place)
            } else if let place = state.large.firstIndex(where: { $0.ticket == ticket }) {
                state.large.remove(at: place)
            }
        }
    }

    package func giveBack(_ bytes: Int) {
        guard bytes > 0 else { return }
        change { state in
            state.used -= bytes
            state.excess = min(state.excess, max(0, state.used - largeLimit))
            precondition(state.used >= 0, "gave back more than was taken")
        }
    }

    private func fits(_ bytes: Int, isSmall: Bool, in state: State) -> Bool {
        state.used + bytes <= (isSmall ? limit + state.excess : largeLimit)
            || state.used <= limit / 4
    }

    /// Changes the state, and grants the requests that then fit.
    private func change(_ body: (inout State) -> Void) {
        let granted = state.withLock { state -> [Request] in
            body(&state)
            var granted: [Request] = []
            while let next = state.large.first, fits(next.bytes, isSmall: false, in: state) {
                state.used += next.bytes
                granted.append(state.large.removeFirst())
            }
            while let next = state.small.first, fits(next.bytes, isSmall: true, in: state) {
                state.used += next.bytes
                granted.append(state.small.removeFirst())
            }
            return granted
        }
        for request in granted { request.grant() }
    }
}
