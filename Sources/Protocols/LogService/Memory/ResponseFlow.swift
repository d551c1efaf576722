// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import DequeModule
internal import Faults
internal import GRPCCore
internal import Meters
internal import Synchronization
internal import Threading

/// Keeps the messages of a consumer's stream counted until the socket has taken them.
///
///     handler ──write──▶ transport ──▶ StreamMeter ──▶ socket
///        ▲                                 │ sent
///        └────── room ── ResponseFlow ◀────┘
///
/// The transport's writer accepts messages whatever their size, and does not tell when they are sent.
///
/// Any thread may call.
final class ResponseFlow: Sendable {
    private struct Unsent {
        /// The number of messages that the stream has with these.
        var end: Int
        var size: Int
        var since: Moment
        var claim: any Sendable
    }

    private struct State {
        var writtenCount = 0
        var sentCount = 0
        var unsent = Deque<Unsent>()
        var unsentSize = 0
        var waiters: [Waiter] = []
        var pace = ResponsePace()
        var storedMax = 1 << 30
    }

    let budget: MemoryBudget
    private let state = Mutex(State())

    /// Creates a flow; unless it is metered, a message is taken for sent once it is written.
    init(in budget: MemoryBudget, isMetered: Bool) {
        self.budget = budget
        if !isMetered { close() }
    }

    /// The size of the next read; a first batch may exceed it.
    var responseSize: Int { state.withLock { $0.pace }.size(in: budget) }

    /// The stored bytes that are worth reading, since compressed batches fill a response sooner.
    var storedMax: Int {
        get { state.withLock { $0.storedMax } }
        set { state.withLock { $0.storedMax = min(newValue, 1 << 30) } }
    }

    /// Returns once so little is unsent that the next records may be read.
    func waitForRoom() async throws(Fault) {
        while true {
            let waiter = state.withLock { state -> Waiter? in
                guard state.unsentSize > 0,
                    state.unsentSize > min(2 << 20, state.pace.size(in: budget) / 4)
                else { return nil }
                state.waiters.append(Waiter())
                return state.waiters.last
            }
            guard let waiter else { return }
            try await waiter.wait()
        }
    }

    /// Keeps the claim of messages that were just written, until they are sent.
    func keep(_ claim: any Sendable, messageCount: Int, size: Int) {
        state.withLock { state in
            state.writtenCount += messageCount
            guard state.writtenCount > state.sentCount else { return }
            state.unsent.append(
                Unsent(end: state.writtenCount, size: size, since: .now, claim: claim))
            state.unsentSize += size
        }
    }

    /// Notes that the socket has taken messages.
    func noteSent(_ count: Int) { release { $0 == .max ? $0 : $0 + count } }

    /// Releases all messages, and those that are written later.
    func close() { release { _ in .max } }

    private func release(_ advance: (Int) -> Int) {
        // The claims end outside of the lock, since they call other streams back.
        let (_, waiters) = state.withLock { state -> ([Unsent], [Waiter]) in
            state.sentCount = advance(state.sentCount)
            var sent: [Unsent] = []
            while let first = state.unsent.first, first.end <= state.sentCount {
                state.unsentSize -= first.size
                state.pace.note(first.size, sentIn: .now - first.since)
                sent.append(state.unsent.removeFirst())
            }
            defer { state.waiters = [] }
            return (sent, state.waiters)
        }
        for waiter in waiters { waiter.wake(.success(())) }
    }
}
