// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import Replication
internal import SimulationCore

/// Repeats requests as a Kafka client does, and fails the run if one is not served in time.
final class TimedRequests {
    /// Sends a request to a server; the reply is `nil` if the client should try again.
    typealias Attempt<Reply> = (ServerProcess, @escaping (Reply?) -> Void) -> Void

    private final class Request {
        let name: String
        let deadline: Int64
        /// The servers that have an attempt without a reply.
        var awaited: Set<UInt32> = []
        var isServed = false

        init(_ name: String, deadline: Int64) {
            self.name = name
            self.deadline = deadline
        }
    }

    /// The number of requests that have not been served yet.
    private(set) var openCount = 0
    private unowned let world: World
    private let fault: LastingFault
    private var random: SplitMix64

    /// Milliseconds between two looks at the metadata.
    private static let retryPause: Int64 = 200
    /// Milliseconds within which a request is served if syncs take no time.
    private static let promise: Int64 = 10_000
    /// The syncs that a request may wait for, each behind a running sync: four for an election with
    /// a split vote, one for the new leader's first entry, and three writes.
    private static let syncsMax: Int64 = 2 * (4 + 1 + 3)

    init(in world: World, under fault: LastingFault) {
        self.world = world
        self.fault = fault
        random = world.random.fork()
    }

    /// Repeats a request until it is served.
    ///
    /// - Parameter log: The log whose leader gets the request; `nil` for any healthy server.
    func send<Reply>(
        _ name: String, toLeaderOf log: RaftGroupID?, _ attempt: @escaping Attempt<Reply>,
        then finish: @escaping (Reply) -> Void
    ) {
        let limit = Self.promise + Self.syncsMax * fault.syncTime
        openCount += 1
        retry(Request(name, deadline: world.timeline.now + limit), log, attempt, finish)
    }

    /// Repeats a request without a result until an attempt replies `true`.
    func send(
        _ name: String, toLeaderOf log: RaftGroupID?,
        until attempt: @escaping (ServerProcess, @escaping (Bool) -> Void) -> Void
    ) {
        send(name, toLeaderOf: log) { process, reply in
            attempt(process) { isServed in reply(isServed ? true : nil) }
        } then: { (_: Bool) in
        }
    }

    private func retry<Reply>(
        _ request: Request, _ log: RaftGroupID?, _ attempt: @escaping Attempt<Reply>,
        _ finish: @escaping (Reply) -> Void
    ) {
        guard !request.isServed else { return }
        guard world.timeline.now <= request.deadline else {
            return world.timeline.fail("with \(fault.text), \(request.name) is not served in time")
        }
        world.timeline.after(Self.retryPause) { [self] in retry(request, log, attempt, finish) }
        guard let process = receiver(for: log), request.awaited.insert(process.number).inserted
        else { return }
        attempt(process) { [self] reply in
            request.awaited.remove(process.number)
            guard let reply, !request.isServed else { return }
            request.isServed = true
            process.trace("has served \(request.name)")
            // A turn of its own, since the reply may come from the middle of a server's step.
            world.timeline.after(1) { [self] in
                finish(reply)
                openCount -= 1
            }
        }
    }

    /// The leader of a log according to a healthy server, or that server itself.
    private func receiver(for log: RaftGroupID?) -> ServerProcess? {
        let asked = random.pick(world.running.filter { $0.machine !== fault.sickMachine })
        guard let log else { return asked }
        return asked.control.node?.view.leader(of: log)?.server.flatMap(world.process)
    }
}
