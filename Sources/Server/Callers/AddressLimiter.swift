// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
public import Faults
internal import Synchronization

/// Limits the work that unauthenticated clients cause, so that one address cannot hold up the others.
///
/// Any thread may call.
public final class AddressLimiter: Sendable {
    private struct Lane {
        var runningCount = 0
        var waiting = Deque<CheckedContinuation<Bool, Never>>()
    }

    private struct State {
        var lanes: [String: Lane] = [:]
        var waitingCount = 0
    }

    private let runningMax: Int
    private let waitingMax: Int
    private let state = Mutex(State())

    /// A limiter with these limits for each address.
    ///
    /// All addresses together may have twice as much waiting. Work that need not wait is never refused.
    public init(runningMax: Int, waitingMax: Int) {
        self.runningMax = runningMax
        self.waitingMax = waitingMax
    }

    /// Runs work for an address once it is its turn.
    ///
    /// - Throws: ``Faults/ErrorCode/overloaded`` if too much waits already.
    public func run<Value>(
        for address: String, _ work: () async throws(Fault) -> Value
    ) async throws(Fault) -> Value {
        guard await enter(address) else {
            throw Fault(.overloaded, "too many authentication attempts from \(address)")
        }
        defer { leave(address) }
        return try await work()
    }

    private func enter(_ address: String) async -> Bool {
        // Not cancellable: the wait ends with the bounded work before it.
        await withCheckedContinuation { (continuation: CheckedContinuation<Bool, Never>) in
            let verdict: Bool? = state.withLock { state in
                if state.lanes[address, default: Lane()].runningCount < runningMax {
                    state.lanes[address, default: Lane()].runningCount += 1
                    return true
                }
                guard state.lanes[address, default: Lane()].waiting.count < waitingMax,
                    state.waitingCount / 2 < waitingMax
                else { return false }
                state.lanes[address]?.waiting.append(continuation)
                state.waitingCount += 1
                return nil
            }
            if let verdict { continuation.resume(returning: verdict) }
        }
    }

    private func leave(_ address: String) {
        let next: CheckedContinuation<Bool, Never>? = state.withLock { state in
            if let next = state.lanes[address]?.waiting.popFirst() {
                state.waitingCount -= 1
                return next
            }
            state.lanes[address]?.runningCount -= 1
            if state.lanes[address]?.runningCount == 0 { state.lanes[address] = nil }
            return nil
        }
        next?.resume(returning: true)
    }
}
