// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

#if canImport(Glibc)
    internal import Glibc
#elseif canImport(Darwin)
    internal import Darwin
#endif

/// A thread for calls that block, which the cooperative pool and the event loops must not make.
package final class DedicatedThread: Sendable {
    private final class Start {
        let body: @Sendable () -> Void

        init(_ body: @escaping @Sendable () -> Void) {
            self.body = body
        }
    }

    private let handle: Mutex<pthread_t?>

    /// Starts a thread that runs `body` once.
    package init(_ body: @escaping @Sendable () -> Void) {
        let start = Unmanaged.passRetained(Start(body))
        #if canImport(Darwin)
            var thread: pthread_t?
        #else
            var thread = pthread_t()
        #endif
        let code = pthread_create(&thread, nil, { DedicatedThread.main($0) }, start.toOpaque())
        precondition(code == 0, "cannot start a thread: errno \(code)")
        handle = Mutex(thread)
    }

    private static func main(_ argument: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
        guard let argument else { return nil }
        let start = Unmanaged<Start>.fromOpaque(argument).takeRetainedValue()
        start.body()
        Pulse.end()
        return nil
    }

    /// Waits until the thread has ended.
    ///
    /// Later calls return at once.
    package func join() {
        let thread = handle.withLock { handle -> pthread_t? in
            defer { handle = nil }
            return handle
        }
        Pulse.beginWait()
        defer { Pulse.endWait() }
        if let thread { pthread_join(thread, nil) }
    }
}
