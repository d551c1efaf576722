// SPDX-License-Identifier: Apache-2.0

internal import Glibc

/// A mutex whose waiters sleep at once.
///
/// The waiters of Swift's `Mutex` spin first. With more threads than cores, as when a start opens
/// thousands of logs, that spinning takes a quarter of the CPU time.
///
/// `@unchecked Sendable`: the value is reached only while the system lock is held. The lock has a fixed
/// address, is initialized before the object is shared, and is destroyed after its last use.
final class SleepingMutex<Value>: @unchecked Sendable {
    private let lock: UnsafeMutablePointer<pthread_mutex_t>
    private var value: Value

    init(_ value: sending Value) {
        self.value = value
        lock = .allocate(capacity: 1)
        lock.initialize(to: pthread_mutex_t())
        let code = pthread_mutex_init(lock, nil)
        precondition(code == 0, "a lock can be made, not error \(code)")
    }

    deinit {
        pthread_mutex_destroy(lock)
        lock.deallocate()
    }

    func withLock<Result>(_ body: (inout Value) -> Result) -> Result {
        let code = pthread_mutex_lock(lock)
        precondition(code == 0, "the lock can be taken, not error \(code)")
        defer { pthread_mutex_unlock(lock) }
        return body(&value)
    }
}
