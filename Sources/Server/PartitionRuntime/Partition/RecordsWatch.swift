// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import Synchronization
internal import Threading

/// A waiter for records: a task, or a call that goes on by callbacks.
protocol RecordsWaiter: Sendable {
    /// Whether the waiter was woken or cancelled.
    var isDone: Bool { get }
    /// Whether the waiter also wants to know of a new leader.
    var wantsLeader: Bool { get }
    /// Wakes the waiter; only the first call counts.
    func wake(_ result: Result<Void, Fault>)
}

extension Waiter: RecordsWaiter {
    var wantsLeader: Bool { false }
}

/// Waits for records in any of several partitions, for callers that are not tasks.
///
/// Pass it to ``Partition/watch(_:beyond:)`` of each partition. The first partition that gets
/// records or another leader calls back, once, on a storage thread. Partitions drop cancelled watches
/// as new waiters register.
public final class RecordsWatch: RecordsWaiter {
    private let callback: Mutex<(@Sendable () -> Void)?>

    /// A watch that calls back when records arrive or the leader changes.
    public init(_ callback: @escaping @Sendable () -> Void) {
        self.callback = Mutex(callback)
    }

    /// Cancels the callback, unless it is already running.
    public func cancel() { callback.withLock { $0 = nil } }

    var isDone: Bool { callback.withLock { $0 == nil } }
    var wantsLeader: Bool { true }

    /// A failure also calls back: the caller's next read reports it.
    func wake(_ result: Result<Void, Fault>) {
        let callback = callback.withLock { callback in
            defer { callback = nil }
            return callback
        }
        callback?()
    }
}
