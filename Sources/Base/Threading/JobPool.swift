// SPDX-License-Identifier: Apache-2.0

package import Faults

/// A few threads that run blocking jobs: reads, syncs, removals.
package final class JobPool: Sendable {
    private let queue = BlockingQueue<@Sendable () -> Void>()
    private let threads: [DedicatedThread]

    /// Starts the threads, each of which calls `onStart` first.
    package init(threadCount: Int, onStart: @escaping @Sendable () -> Void = {}) {
        let queue = queue
        threads = (0..<threadCount).map { _ in
            DedicatedThread {
                onStart()
                while let job = queue.takeOne() { job() }
            }
        }
    }

    /// The number of threads, and so of jobs that run at once.
    package var threadCount: Int { threads.count }

    /// Queues a job for the pool; returns `false` if the pool is closed.
    @discardableResult
    package func submit(_ job: @escaping @Sendable () -> Void) -> Bool {
        queue.push(job)
    }

    /// Runs a job on some thread of the pool and waits for its result.
    package func run<Value: Sendable>(
        _ job: @escaping @Sendable () throws(Fault) -> Value
    ) async throws(Fault) -> Value {
        let result = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<Result<Value, Fault>, Never>) in
            let isTaken = submit {
                do throws(Fault) {
                    continuation.resume(returning: .success(try job()))
                } catch {
                    continuation.resume(returning: .failure(error))
                }
            }
            if !isTaken { continuation.resume(returning: .failure(.stopping)) }
        }
        return try result.get()
    }

    /// Runs a job on some thread of the pool and blocks until it has ended.
    ///
    /// Not for the pool's own threads.
    package func wait<Value: Sendable>(
        for job: @escaping @Sendable () throws(Fault) -> Value
    ) throws(Fault) -> Value {
        let results = BlockingQueue<Result<Value, Fault>>()
        let isTaken = submit {
            do throws(Fault) {
                results.push(.success(try job()))
            } catch {
                results.push(.failure(error))
            }
        }
        guard isTaken, let result = results.takeOne() else { throw .stopping }
        return try result.get()
    }

    /// Finishes the jobs that are queued and ends the threads.
    package func close() {
        queue.close()
        for thread in threads { thread.join() }
    }
}
