// SPDX-License-Identifier: Apache-2.0

package import Completions
internal import DequeModule

/// Limits how many asynchronous calls of a ``ShareHost`` run at a time.
///
/// Calls beyond the limit wait in order of arrival.
///
/// Each destination has its own limit and queue, so a slow server or topic delays only its own
/// calls.
///
/// Only the thread of the ``ShareNode`` uses this class.
package final class CallLimiter {
    /// A destination of calls, which has its own concurrency limit and queue.
    package enum Destination: Hashable, Sendable {
        /// Calls to one server.
        case server(UInt32)
        /// Local lookups: searching a log for an offset, or waiting for up-to-date metadata.
        case lookups
        /// Appends to one dead-letter topic.
        case deadLetters(topic: String)
    }

    /// The maximum number of concurrent calls for each kind of destination.
    package struct Limits: Sendable {
        /// The limit for calls to one server.
        ///
        /// A server accepts 256 calls from each peer, and other features need some of those calls.
        package var server = 64
        /// The limit for calls that search a log for an offset, or wait for up-to-date metadata.
        package var lookups = 16
        /// The limit for appends to one dead-letter topic.
        package var deadLetters = 4
        /// The queue length at which a server gets no further reminders to load a share partition.
        package var reminderBacklogMax = 10_000

        package init() {}
    }

    /// A function that begins an asynchronous call.
    ///
    /// The completion must run exactly once, and never before the function has returned.
    package typealias Call<Value> = (@escaping Completion<Value>) -> Void

    /// The running and the queued calls for one destination.
    ///
    /// Calls are queued only while the destination is at its concurrency limit.
    private struct CallQueue {
        var runningCount = 0
        var waiting: Deque<() -> Void> = []
    }

    private let limits: Limits
    /// The calls of each destination that has a running call.
    ///
    /// Do not depend on the iteration order, which differs between processes.
    private var queues: [Destination: CallQueue] = [:]

    /// Creates the limiter, which must stay alive until all of its calls have completed.
    package init(_ limits: Limits = Limits()) { self.limits = limits }

    /// Begins a call now, or queues it if its destination is at the concurrency limit.
    package func run<Value>(
        for destination: Destination, then completion: @escaping Completion<Value>,
        _ call: @escaping Call<Value>
    ) {
        guard queues[destination]?.runningCount ?? 0 < limit(of: destination) else {
            queues[destination]?.waiting.append({ [unowned self] in
                beginCall(call, for: destination, then: completion)
            })
            return
        }
        queues[destination, default: CallQueue()].runningCount += 1
        beginCall(call, for: destination, then: completion)
    }

    /// Runs a call that reminds a server to load a share partition.
    ///
    /// The reminder is dropped if too many calls are queued for that server. A dropped or failed
    /// reminder needs no handling, because the coordinator repeats reminders.
    package func sendReminder<Value>(to server: UInt32, _ call: @escaping Call<Value>) {
        guard queues[.server(server)]?.waiting.count ?? 0 < limits.reminderBacklogMax else {
            return
        }
        run(for: .server(server), then: { _ in }, call)
    }

    /// Drops the queued calls and their completions; called once the share node has stopped.
    package func stop() { queues = queues.mapValues { CallQueue(runningCount: $0.runningCount) } }

    /// Begins a call that already counts as running.
    private func beginCall<Value>(
        _ call: Call<Value>, for destination: Destination,
        then completion: @escaping Completion<Value>
    ) {
        call { [unowned self] result in
            finishCall(for: destination)
            completion(result)
        }
    }

    /// Ends a running call, and starts the first queued call of the same destination, if any.
    private func finishCall(for destination: Destination) {
        guard let runningCount = queues[destination]?.runningCount else {
            preconditionFailure("a call to \(destination) has finished, but none was running")
        }
        if let begin = queues[destination]?.waiting.popFirst() {
            assert(
                runningCount == limit(of: destination),
                "a call to \(destination) has waited below the limit")
            begin()
        } else {
            queues[destination] = runningCount > 1 ? CallQueue(runningCount: runningCount - 1) : nil
        }
    }

    private func limit(of destination: Destination) -> Int {
        switch destination {
        case .server: limits.server
        case .lookups: limits.lookups
        case .deadLetters: limits.deadLetters
        }
    }
}
