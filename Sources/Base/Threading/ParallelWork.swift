// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Runs one job for each number below a count, on several threads at once.
private final class ParallelWork<Value: Sendable>: Sendable {
    private struct State {
        var next = 0
        var values: [Value?]
    }

    private let job: @Sendable (Int) -> Value
    private let state: Mutex<State>

    init(_ count: Int, _ job: @escaping @Sendable (Int) -> Value) {
        self.job = job
        state = Mutex(State(values: Array(repeating: nil, count: count)))
    }

    /// Runs jobs until none is left to start.
    func run() {
        while let number = takeNumber() {
            let value = job(number)
            state.withLock { $0.values[number] = value }
        }
    }

    private func takeNumber() -> Int? {
        state.withLock { state in
            guard state.next < state.values.count else { return nil }
            defer { state.next += 1 }
            return state.next
        }
    }

    var values: [Value] { state.withLock { $0.values.compactMap { $0 } } }
}

extension JobPool {
    /// Runs a job for each number below a count, and returns the results in that order.
    ///
    /// Blocks and takes part in the work; must not be called on a thread of the pool.
    package func map<Value: Sendable>(
        _ count: Int, _ job: @escaping @Sendable (Int) -> Value
    ) -> [Value] {
        let work = ParallelWork(count, job)
        let ended = BlockingQueue<Void>()
        var helpers = 0
        for _ in 0..<max(0, min(threadCount, count - 1)) {
            let isTaken = submit {
                work.run()
                ended.push(())
            }
            if isTaken { helpers += 1 }
        }
        work.run()
        for _ in 0..<helpers { _ = ended.takeOne() }
        return work.values
    }
}
