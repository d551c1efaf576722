// SPDX-License-Identifier: Apache-2.0

package import Completions
internal import DequeModule

/// Limits how many calls of a ``ShareHost`` run at a time; the other calls wait in order of
/// arrival.
///
/// Calls are grouped by destination into lanes. Each lane has its own limit and queue, so a slow
/// server or topic delays only its own calls.
///
/// Only the thread of the ``ShareNode`` uses this class.
package final class CallLanes {
    /// A class of calls that share one concurrency limit and one queue.
    package enum Lane: Hashable, Sendable {
        /// Calls to one server.
        case server(UInt32)
        /// Offset searches in logs, and waits for this server to catch up with the metadata.
        case lookups
        /// Appends to one dead-letter topic.
        case deadLetters(topic: String)
    }

    /// The maximum number of concurrent calls for each kind of destination.
    package struct Limits: Sendable {
        /// The limit for calls to one server, which accepts 256 calls from each peer and must keep
        /// room for other kinds of calls.
        package var server = 64
        /// The limit for offset searches and waits for the metadata.
        package var lookups = 16
        /// The limit for appends to one dead-letter topic.
        package var deadLetters = 4
        /// Once this many calls are queued for a server, further reminders to load a share
        /// partition are dropped.
        package var reminderBacklog = 10_000

        package init() {}
    }

    /// A function that begins an asynchronous call; its completion runs exactly once, after the
    /// function has returned.
    package typealias Call<Value> = (@escaping Completion<Value>) -> Void

    /// The running and the queued calls for one destination; calls are queued only while the limit
    /// is reached.
    private struct Calls {
        var runningCount = 0
        var waiting: Deque<() -> Void> = []
    }

    private let limits: Limits
    /// The destinations that have a running call; the iteration order differs between processes,
    /// and must not matter.
    private var lanes: [Lane: Calls] = [:]

    /// Creates a limiter without calls, which must outlive the completions of its calls.
    package init(_ limits: Limits = Limits()) { self.limits = limits }

    /// Begins a call now, or queues it if its destination is at the concurrency limit.
    package func run<Value>(
        in lane: Lane, then completion: @escaping Completion<Value>, _ call: @escaping Call<Value>
    ) {
        let begin = { [unowned self] in
            call { [unowned self] result in
                finishCall(in: lane)
                completion(result)
            }
        }
        guard lanes[lane]?.runningCount ?? 0 < limit(of: lane) else {
            lanes[lane]?.waiting.append(begin)
            return
        }
        lanes[lane, default: Calls()].runningCount += 1
        begin()
    }

    /// Runs a call that reminds a server to load a share partition, unless too many calls are
    /// queued for that server.
    ///
    /// The coordinator repeats reminders, so a dropped or failed reminder needs no handling.
    package func remind<Value>(_ server: UInt32, _ call: @escaping Call<Value>) {
        guard lanes[.server(server)]?.waiting.count ?? 0 < limits.reminderBacklog else { return }
        run(in: .server(server), then: { _ in }, call)
    }

    /// Drops the queued calls and their completions; called once the share node has stopped.
    package func stop() { lanes = lanes.mapValues { Calls(runningCount: $0.runningCount) } }

    /// Starts the first queued call in place of a call that has finished.
    private func finishCall(in lane: Lane) {
        guard let runningCount = lanes[lane]?.runningCount else {
            preconditionFailure("a call has finished in the idle lane \(lane)")
        }
        if let begin = lanes[lane]?.waiting.popFirst() {
            assert(runningCount == limit(of: lane), "a call has waited in \(lane) below its limit")
            begin()
        } else {
            lanes[lane] = runningCount > 1 ? Calls(runningCount: runningCount - 1) : nil
        }
    }

    private func limit(of lane: Lane) -> Int {
        switch lane {
        case .server: limits.server
        case .lookups: limits.lookups
        case .deadLetters: limits.deadLetters
        }
    }
}
