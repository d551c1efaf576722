// SPDX-License-Identifier: Apache-2.0

package import Completions
internal import DequeModule

/// Limits how many calls of a ``ShareHost`` run at a time; the other calls wait in order of arrival.
///
/// Each lane has its own limit and queue, so a slow server or topic delays only its own calls.
///
/// The node's thread owns it.
package final class CallLanes {
    /// The calls that share one limit.
    package enum Lane: Hashable, Sendable {
        /// Calls to one server.
        case server(UInt32)
        /// Searches in logs, and waits for the metadata.
        case lookups
        /// Appends to one dead-letter topic.
        case deadLetters(topic: String)
    }

    /// The most calls that run at a time in each kind of lane.
    package struct Limits: Sendable {
        /// A server accepts 256 calls from each peer, and must keep room for other kinds of call.
        package var server = 64
        package var lookups = 16
        package var deadLetters = 4
        /// The number of waiting calls at which a lane drops reminders.
        package var reminderBacklog = 10_000

        package init() {}
    }

    /// Begins a call, whose completion runs once, in a later turn of the node.
    package typealias Call<Value> = (@escaping Completion<Value>) -> Void

    /// The calls of one lane; calls wait only while the lane is at its limit.
    private struct Calls {
        var runningCount = 0
        var waiting: Deque<() -> Void> = []
    }

    private let limits: Limits
    /// The lanes with a running call; their order differs in each process, and must not matter.
    private var lanes: [Lane: Calls] = [:]

    /// Creates empty lanes, which must outlive the completions of their calls.
    package init(_ limits: Limits = Limits()) { self.limits = limits }

    /// Begins a call now, or once the earlier calls of its lane have made room.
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

    /// Runs a call that reminds a server of a share partition, unless too many calls wait for the server.
    ///
    /// The coordinator repeats reminders, so a dropped or failed reminder needs no handling.
    package func remind<Value>(_ server: UInt32, _ call: @escaping Call<Value>) {
        guard lanes[.server(server)]?.waiting.count ?? 0 < limits.reminderBacklog else { return }
        run(in: .server(server), then: { _ in }, call)
    }

    /// Drops the waiting calls and their completions, once the node has stopped.
    package func stop() { lanes = lanes.mapValues { Calls(runningCount: $0.runningCount) } }

    /// Passes the room of a finished call to the first waiting call.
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
