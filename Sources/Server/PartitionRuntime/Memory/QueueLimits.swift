// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Counts the bytes in the queues of all partitions, and lowers the limit of each while they are many.
///
/// The budgets of requests do not bound them: a batch stays queued after its client has given up.
///
/// Any thread may call.
final class QueueLimits: Sendable {
    private let configured: Int
    private let totalMax: Int
    private let total = Atomic(0)

    init(_ settings: StorageSettings) {
        configured = settings.queueBytesMax
        totalMax = settings.memory.limit == 0 ? .max : settings.memory.limit / 8
    }

    /// The bytes that one partition's queue may have now.
    var bytesMax: Int {
        total.load(ordering: .relaxed) > totalMax ? min(configured, 64 << 10) : configured
    }

    /// Notes that a queue has grown, or for a negative number, shrunk.
    func add(_ bytes: Int) { total.add(bytes, ordering: .relaxed) }
}
