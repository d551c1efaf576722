// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import Synchronization
internal import Threading

/// Counts the bytes in the queues of all partitions, and lowers the limit of each while they are many.
///
/// A batch stays queued after its client has given up. That of a Kafka client then still counts in the
/// budget of requests. A gRPC call has left its budget by then, so calls wait here instead.
///
/// Any thread may call.
final class QueueLimits: Sendable {
    private let configured: Int
    private let totalMax: Int
    /// The total above which calls wait: the default sizes of both budgets of requests.
    private let admissionMax: Int
    private let total = Atomic(0)
    private let waiters = Mutex<[Waiter]>([])

    init(_ settings: StorageSettings) {
        configured = settings.queueBytesMax
        totalMax = settings.memory.limit == 0 ? .max : settings.memory.limit / 8
        admissionMax = settings.memory.limit == 0 ? .max : settings.memory.limit / 16 * 3
    }

    /// The bytes that one partition's queue may have now.
    var bytesMax: Int {
        total.load(ordering: .relaxed) > totalMax ? min(configured, 64 << 10) : configured
    }

    /// Notes that a queue has grown, or for a negative number, shrunk.
    func add(_ bytes: Int) {
        let (before, after) = total.add(bytes, ordering: .relaxed)
        guard before > admissionMax, after <= admissionMax else { return }
        let woken = waiters.withLock { waiters in
            defer { waiters = [] }
            return waiters
        }
        for waiter in woken { waiter.wake(.success(())) }
    }

    /// Returns once all queues together have room.
    func waitForRoom() async throws(Fault) {
        while isFull {
            let waiter = Waiter()
            // Ask again under the lock, which `add` takes after it has lowered the total.
            let mustWait = waiters.withLock { waiters in
                guard isFull else { return false }
                waiters.removeAll(where: \.isDone)
                waiters.append(waiter)
                return true
            }
            if mustWait { try await waiter.wait() }
        }
    }

    private var isFull: Bool { total.load(ordering: .relaxed) > admissionMax }
}
