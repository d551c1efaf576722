// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import NIOPosix

/// Runs work that blocks, on a thread of its own.
enum BlockingWork {
    static func run<Value: Sendable>(
        _ body: @escaping @Sendable () throws(Fault) -> Value
    ) async throws(Fault) -> Value {
        let pool = NIOThreadPool(numberOfThreads: 1)
        pool.start()
        let result: Result<Value, Fault>
        do {
            result = try await pool.runIfActive { Result { () throws(Fault) in try body() } }
        } catch {
            // The pool refuses work only when the task was cancelled before it began.
            throw Fault(.cancelled, "startup was cancelled")
        }
        // Its thread has nothing left to do, so this cannot fail.
        try? await pool.shutdownGracefully()
        return try result.get()
    }
}
