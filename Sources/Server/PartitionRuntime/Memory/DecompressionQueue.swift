// SPDX-License-Identifier: Apache-2.0

package import Faults
internal import Records
internal import Synchronization
internal import Threading

/// Runs the work that opens large batches, in turn and on threads of its own.
///
/// The decompressed size of a batch is unknown beforehand. So callers first try with ``inlineSizeMax`` on
/// their own thread, and come here if that fails. A caller sends nothing further until its job has run,
/// which keeps its order and slows down its client.
///
/// Any thread may call.
package final class DecompressionQueue: Sendable {
    /// The decompressed size that any thread may open, in bytes: a few milliseconds of work.
    package static let inlineSizeMax = 2 << 20
    /// The most jobs that wait or run.
    ///
    /// Connections and calls have one each, but may end before it.
    static let jobCountMax = 4096

    /// The decompressed size that a producer's batch may have, in bytes: half of the memory limit.
    let producedSizeMax: Int
    let pool: JobPool
    private let jobCount = Atomic(0)
    private let isClosed = Atomic(false)

    /// - Parameter onStart: Runs first on each of the threads.
    init(_ settings: MemorySettings, onStart: @escaping @Sendable () -> Void = {}) {
        let half = settings.limit / 2
        producedSizeMax = settings.limit == 0 ? RecordBatch.openedSizeMax : half
        // Each further thread needs room for another batch of the largest size.
        pool = JobPool(
            threadCount: min(max(half / RecordBatch.openedSizeMax, 1), 8), onStart: onStart)
    }

    /// Queues a job, and calls back once with its result, on any thread.
    ///
    /// - Parameter isWanted: Asked when it is the job's turn; if not, the job fails without running.
    package func submit<Value>(
        _ job: @escaping @Sendable () -> Value, if isWanted: @escaping @Sendable () -> Bool,
        then complete: @escaping @Sendable (Result<Value, Fault>) -> Void
    ) {
        let finish: @Sendable (Result<Value, Fault>) -> Void = { [self] result in
            jobCount.subtract(1, ordering: .relaxed)
            complete(result)
        }
        guard jobCount.add(1, ordering: .relaxed).newValue <= Self.jobCountMax else {
            return finish(.failure(Fault(.overloaded, "too many batches wait for decompression")))
        }
        let isTaken = pool.submit { [self] in
            guard !isClosed.load(ordering: .relaxed) else { return finish(.failure(.stopping)) }
            guard isWanted() else {
                return finish(.failure(Fault(.cancelled, "the call was cancelled")))
            }
            finish(.success(job()))
        }
        if !isTaken { finish(.failure(.stopping)) }
    }

    /// Runs a job in its turn, unless the task is cancelled before.
    package func run<Value: Sendable>(
        _ job: @escaping @Sendable () -> Value
    ) async throws(Fault) -> Value {
        let (waiter, slot) = (Waiter(), Slot<Value>())
        submit(
            job, if: { !waiter.isDone },
            then: { result in
                waiter.wake(result.map { value in slot.value.withLock { $0 = value } })
            })
        try await waiter.wait()
        guard let value = slot.value.withLock({ $0.take() }) else {
            preconditionFailure("a job has succeeded without a result")
        }
        return value
    }

    /// Blocks until it is the caller's turn, and runs work on the caller's thread.
    ///
    /// One of the queue's threads waits meanwhile, so the limit on memory holds.
    func takeTurn<Value, Failure>(_ work: () throws(Failure) -> Value) throws(Failure) -> Value {
        let began = BlockingQueue<Void>()
        let ended = BlockingQueue<Void>()
        let isTaken = pool.submit {
            began.close()
            _ = ended.takeOne()
        }
        defer { ended.close() }
        if isTaken { _ = began.takeOne() }
        return try work()
    }

    private final class Slot<Value: Sendable>: Sendable { let value = Mutex<Value?>(nil) }

    /// Fails the jobs that wait, and ends the threads.
    func close() {
        isClosed.store(true, ordering: .relaxed)
        pool.close()
    }
}
