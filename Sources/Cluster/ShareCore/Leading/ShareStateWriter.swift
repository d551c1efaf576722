// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import DequeModule
internal import Faults
internal import GroupCore

/// Schedules the writes of a share partition's state to the coordinator, and tracks the callers
/// that wait for those writes.
///
/// At most one write is in flight, and later changes are batched into the next write. Each write
/// contains the whole state, so a successful write also covers earlier failed writes.
struct ShareStateWriter {
    /// Tells a caller the outcome of a state write: `nil` if its changes are durable, or an error.
    typealias Callback = (Fault?) -> Void

    /// The milliseconds for which a caller waits for a state write.
    ///
    /// This is less than the request timeouts of clients.
    static let waitMax: Int64 = 15_000

    /// The last state that is known to be durable.
    var durableState = ShareState(start: 0)
    /// Whether the last write has failed.
    private(set) var hasFailed = false
    /// The sequence number of the last write that has begun.
    private var sequence: UInt64 = 0
    private var isWriting = false
    /// The time at which the next write is due; `nil` if none is requested.
    private var dueTime: Int64?
    /// The end of the backoff after the last failed write.
    private var backoffEnd: Int64?
    /// Milliseconds before a failed write is retried.
    private var backoff = Backoff<Int64>(first: 100, limit: 1600)
    /// The callers that wait for a state write, oldest first, each with that write's sequence
    /// number.
    private var waiters: Deque<(sequence: UInt64, deadline: Int64, callback: Callback)> = []

    var isIdle: Bool { !isWriting && dueTime == nil }

    /// The next time at which a state write is due or a waiting caller times out.
    var deadline: Int64? {
        guard let timeout = waiters.first?.deadline else { return nextWriteTime }
        return min(timeout, nextWriteTime ?? timeout)
    }

    /// The time at which the next write may begin; `nil` while a write is in flight or none is
    /// requested.
    private var nextWriteTime: Int64? {
        guard !isWriting, let dueTime else { return nil }
        return max(dueTime, backoffEnd ?? dueTime)
    }

    /// Requests a state write that begins by `time`, and returns the sequence number that the write
    /// will have.
    @discardableResult
    mutating func requestWrite(at time: Int64) -> UInt64 {
        dueTime = min(dueTime ?? time, time)
        return sequence + 1
    }

    /// Requests a state write, and calls `callback` once all changes so far are durable.
    ///
    /// `callback` gets an error if it remains unknown whether the changes were stored.
    mutating func waitForWrite(at now: Int64, then callback: @escaping Callback) {
        waiters.append((requestWrite(at: now), now + Self.waitMax, callback))
    }

    /// Begins a write if one is due, and returns the state to send to the coordinator.
    mutating func beginWrite(_ records: SharePartition, at now: Int64) -> ShareState? {
        guard let nextWriteTime, nextWriteTime <= now else { return nil }
        isWriting = true
        dueTime = nil
        sequence += 1
        var state = durableState
        state.sequence = sequence
        state.term = durableState.leaderTerm
        records.copyDurableState(to: &state)
        return state
    }

    /// Ends the state write that is in flight.
    ///
    /// - Parameter written: The stored state; `nil` if the write has failed or its outcome is
    ///   unknown.
    mutating func endWrite(_ written: ShareState?, at now: Int64) {
        precondition(isWriting, "no write of the share state is in flight")
        precondition(
            written?.sequence ?? sequence == sequence, "a write other than \(sequence) has ended")
        isWriting = false
        hasFailed = written == nil
        if let written {
            durableState = written
            backoff.reset()
        } else {
            dueTime = now
            backoffEnd = now + backoff.next()
        }
    }

    /// Removes and returns the oldest waiting caller if its changes are durable or its wait has
    /// timed out.
    mutating func takeFinishedWaiter(at now: Int64) -> (callback: Callback, isDurable: Bool)? {
        guard let first = waiters.first else { return nil }
        return first.sequence <= durableState.sequence || first.deadline <= now ? takeWaiter() : nil
    }

    /// Removes and returns the oldest waiting caller.
    mutating func takeWaiter() -> (callback: Callback, isDurable: Bool)? {
        waiters.popFirst().map { ($0.callback, $0.sequence <= durableState.sequence) }
    }

    /// Checks the invariants that hold once ``takeFinishedWaiter(at:)`` has returned `nil`.
    func checkInvariants() {
        precondition(
            durableState.sequence <= sequence,
            "write \(durableState.sequence) is durable, but only \(sequence) were begun")
        precondition(!hasFailed || !isIdle, "a failed write is not retried")
        for waiter in waiters {
            precondition(
                waiter.sequence > durableState.sequence,
                "a caller still waits for the durable write \(waiter.sequence)")
            precondition(
                waiter.sequence <= sequence ? !isIdle : dueTime != nil,
                "a caller waits for write \(waiter.sequence), which is neither in flight nor requested"
            )
        }
    }
}
