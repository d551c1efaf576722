// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Darwin)
    internal import Darwin
#endif

/// The progress of one watched thread, which the thread writes and any other may read.
///
/// A thread begins a new *step* whenever it begins or ends a wait for work or a file operation. The
/// static methods act on the calling thread, and do nothing unless it is among ``WatchedThreads``.
@usableFromInline
package final class Pulse: Sendable {
    private struct State {
        var step: UInt64 = 0
        /// `nil` once the thread has ended.
        var activity: ThreadReading.Activity? = .working
    }

    private static let key: pthread_key_t = {
        var key = pthread_key_t()
        let code = pthread_key_create(&key, nil)
        precondition(code == 0, "cannot create a thread-local key: errno \(code)")
        return key
    }()

    private let id: Int
    private let role: ThreadReading.Role
    private let state = Mutex(State())
    #if canImport(Glibc)
        private let processorClock: clockid_t
    #endif

    /// Creates the pulse of the calling thread, which retains it until ``end()``.
    init(id: Int, role: ThreadReading.Role) {
        self.id = id
        self.role = role
        #if canImport(Glibc)
            var clock = clockid_t()
            let code = pthread_getcpuclockid(pthread_self(), &clock)
            precondition(code == 0, "cannot find the clock of a thread: errno \(code)")
            processorClock = clock
        #endif
        precondition(Self.current == nil, "the \(role.name) thread is watched twice")
        pthread_setspecific(Self.key, Unmanaged.passRetained(self).toOpaque())
    }

    /// The thread's state; `nil` once it has ended.
    var reading: ThreadReading? {
        let state = state.withLock { $0 }
        return state.activity.map {
            ThreadReading(
                id: id, role: role, step: state.step, activity: $0, processorTime: processorTime)
        }
    }

    /// Runs a file operation as a step of its own.
    package static func callingDisk<Value, Failure>(
        _ operation: () throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let pulse = current
        pulse?.begin(.callingDisk)
        defer { pulse?.begin(.working) }
        return try operation()
    }

    /// Notes that the thread waits for work or for another thread, which may take any time.
    @usableFromInline
    static func beginWait() { current?.begin(.waiting) }

    @usableFromInline
    static func endWait() { current?.begin(.working) }

    /// Notes that the thread ends.
    static func end() {
        guard let pulse = current else { return }
        pulse.begin(nil)
        pthread_setspecific(key, nil)
        Unmanaged.passUnretained(pulse).release()
    }

    private static var current: Pulse? {
        // Only `init` sets the key, to a pulse that stays retained until `end` clears the key.
        pthread_getspecific(key).map { Unmanaged<Pulse>.fromOpaque($0).takeUnretainedValue() }
    }

    private func begin(_ activity: ThreadReading.Activity?) {
        state.withLock { state in
            state.step += 1
            state.activity = activity
        }
    }

    private var processorTime: Duration {
        var time = timespec()
        #if canImport(Glibc)
            // Fails only for a thread that has just ended.
            clock_gettime(processorClock, &time)
        #endif
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }
}
