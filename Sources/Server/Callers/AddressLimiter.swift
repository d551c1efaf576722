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

    private let runningMax: Int
    private let waitingMax: Int
    private let lanes = Mutex<[String: Lane]>([:])

    /// A limiter with these limits for each address.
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
            let verdict: Bool? = lanes.withLock { lanes in
                if lanes[address, default: Lane()].runningCount < runningMax {
                    lanes[address, default: Lane()].runningCount += 1
                    return true
                }
                guard lanes[address, default: Lane()].waiting.count < waitingMax else {
                    return false
                }
                lanes[address]?.waiting.append(continuation)
                return nil
            }
            if let verdict { continuation.resume(returning: verdict) }
        }
    }

    private func leave(_ address: String) {
        let next: CheckedContinuation<Bool, Never>? = lanes.withLock { lanes in
            if let next = lanes[address]?.waiting.popFirst() { return next }
            lanes[address]?.runningCount -= 1
            if lanes[address]?.runningCount == 0 { lanes[address] = nil }
            return nil
        }
        next?.resume(returning: true)
    }
}
