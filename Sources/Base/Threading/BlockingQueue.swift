// SPDX-License-Identifier: Apache-2.0

public import DequeModule

#if canImport(Glibc)
    public import Glibc
#elseif canImport(Darwin)
    public import Darwin
#endif

/// A queue on which a dedicated thread waits for work.
///
/// `@unchecked Sendable`: the elements are touched only while the mutex is held. A `Mutex` cannot
/// be waited on, so this is the system's mutex with its condition variable. Appends pass through
/// here, so the calls are inlinable and get specialized in other modules.
@usableFromInline
package final class BlockingQueue<Element: Sendable>: @unchecked Sendable {
    @usableFromInline let mutex: UnsafeMutablePointer<pthread_mutex_t>
    @usableFromInline let condition: UnsafeMutablePointer<pthread_cond_t>
    @usableFromInline var elements: Deque<Element> = []
    @usableFromInline var isClosed = false
    @usableFromInline var waiting = 0

    package init() {
        mutex = .allocate(capacity: 1)
        condition = .allocate(capacity: 1)
        mutex.initialize(to: pthread_mutex_t())
        condition.initialize(to: pthread_cond_t())
        pthread_mutex_init(mutex, nil)
        var attributes = pthread_condattr_t()
        pthread_condattr_init(&attributes)
        #if canImport(Glibc)
            pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC)
        #endif
        pthread_cond_init(condition, &attributes)
        pthread_condattr_destroy(&attributes)
    }

    deinit {
        pthread_cond_destroy(condition)
        pthread_mutex_destroy(mutex)
        condition.deallocate()
        mutex.deallocate()
    }

    /// Adds an element; returns `false` if the queue is closed.
    ///
    /// - Parameter canWait: Whether to leave a thread asleep that waits in ``takeAll(waiting:)``, until
    ///   another element comes or its time is over.
    @discardableResult
    @inlinable
    package func push(_ element: Element, canWait: Bool = false) -> Bool {
        pthread_mutex_lock(mutex)
        guard !isClosed else {
            pthread_mutex_unlock(mutex)
            return false
        }
        elements.append(element)
        let wakes = waiting > 0 && !canWait
        pthread_mutex_unlock(mutex)
        // Only now, or the woken thread would wait for the mutex.
        if wakes { pthread_cond_signal(condition) }
        return true
    }

    /// Takes all elements, waiting for the first one if the queue is empty; none after a timeout.
    @inlinable
    package func takeAll(waiting milliseconds: Int) -> Deque<Element> {
        Pulse.beginWait()
        defer { Pulse.endWait() }
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        if elements.isEmpty, !isClosed, milliseconds > 0 {
            var deadline = timespec()
            clock_gettime(CLOCK_MONOTONIC, &deadline)
            let nanoseconds = deadline.tv_nsec + (milliseconds % 1000) * 1_000_000
            deadline.tv_sec += milliseconds / 1000 + nanoseconds / 1_000_000_000
            deadline.tv_nsec = nanoseconds % 1_000_000_000
            waiting += 1
            while elements.isEmpty, !isClosed {
                if pthread_cond_timedwait(condition, mutex, &deadline) != 0 { break }
            }
            waiting -= 1
        }
        let taken = elements
        elements = []
        return taken
    }

    /// Waits for one element and takes it; `nil` once the queue is closed and empty.
    @inlinable
    package func takeOne() -> Element? {
        Pulse.beginWait()
        defer { Pulse.endWait() }
        pthread_mutex_lock(mutex)
        defer { pthread_mutex_unlock(mutex) }
        waiting += 1
        while elements.isEmpty, !isClosed { pthread_cond_wait(condition, mutex) }
        waiting -= 1
        return elements.isEmpty ? nil : elements.removeFirst()
    }

    /// Refuses further elements and wakes all waiting threads.
    package func close() {
        pthread_mutex_lock(mutex)
        isClosed = true
        pthread_cond_broadcast(condition)
        pthread_mutex_unlock(mutex)
    }
}
