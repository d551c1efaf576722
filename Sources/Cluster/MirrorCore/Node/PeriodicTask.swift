// SPDX-License-Identifier: Apache-2.0

internal import Completions
internal import DequeModule
internal import Faults

/// Schedules a task that reads from a source cluster, so that its executions never overlap.
///
/// The task runs periodically and on request.
final class PeriodicTask {
    /// A function that executes the task once, and calls the given completion at the end.
    typealias Body<Value> = (@escaping Completion<Value>) -> Void

    /// The most executions of the task that may be running or waiting.
    private static let queuedMax = 64
    /// The longest time from the start of a failed periodic execution to its retry, in
    /// milliseconds.
    private static let retryInterval: Int64 = 5000

    /// The fault of the task's last periodic execution; `nil` if it succeeded.
    private(set) var failure: Fault?
    /// The running execution of the task, followed by the waiting executions.
    private var queue: Deque<() -> Void> = []
    /// The time of the task's next periodic execution; `nil` if it is due at once.
    private var nextTime: Int64?

    /// Makes the task's next periodic execution due at once.
    func makeDue() { nextTime = nil }

    /// Starts the task if its periodic execution is due and it is not already running.
    func tick(at now: Int64, every interval: Int64, _ body: @escaping Body<Void>) {
        guard queue.isEmpty, now >= nextTime ?? now else { return }
        nextTime = now + interval
        enqueue(body) { [self] result in
            failure = result.failure
            guard failure != nil, let scheduled = nextTime else { return }
            nextTime = min(scheduled, now + Self.retryInterval)
        }
    }

    /// Runs the task after all executions that were requested earlier.
    func enqueue<Value>(
        _ body: @escaping Body<Value>, then completion: @escaping Completion<Value>
    ) {
        guard queue.count < Self.queuedMax else {
            return completion(.failure(Fault(.overloaded, "too many requests wait for the source")))
        }
        queue.append { [self] in
            body { [self] result in
                precondition(!queue.isEmpty, "an execution of the task has completed twice")
                queue.removeFirst()
                queue.first?()
                completion(result)
            }
        }
        if queue.count == 1 { queue.first?() }
    }
}
