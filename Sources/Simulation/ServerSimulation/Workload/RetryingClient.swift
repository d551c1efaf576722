// SPDX-License-Identifier: Apache-2.0

internal import ControlCore
internal import Participation
internal import Replication
internal import SimulationCore
internal import TransactionCore

/// A client with one request at a time, which it repeats at the leader of a log until it has a reply.
///
/// A request may arrive long after the client has given up its connection, and a reply may be lost.
final class RetryingClient {
    /// Sends a request over a connection; the reply is `nil` if the client should try again.
    typealias Attempt<Reply> = (ServerProcess, ClientConnection, @escaping (Reply?) -> Void) -> Void

    /// Counts the attempts, so that a late reply or timer does nothing.
    private(set) var attemptCount = 0
    private unowned let world: World
    private var random: SplitMix64
    private var connections: [(process: ServerProcess, connection: ClientConnection)] = []
    /// Whether the last attempt waits for its reply.
    private var isWaiting = false
    /// Whether the client also runs in the idle time and after the faults.
    private let isPersistent: Bool

    /// Milliseconds after which a request is repeated.
    private static let timeout: Int64 = 700

    init(in world: World, random: SplitMix64, isPersistent: Bool = false) {
        self.isPersistent = isPersistent
        self.world = world
        self.random = random
    }

    /// Goes on later, unless the faults have ended by then.
    func pause(_ delay: Int64, then resume: @escaping () -> Void) {
        guard !isPersistent else { return world.timeline.after(delay, resume) }
        world.timeline.after(world.plan.delay(delay, from: world.timeline.now)) { [world] in
            if !world.isCalm { resume() }
        }
    }

    /// Waits no longer for the present request.
    func giveUp() {
        if isWaiting { connections = [] }
        (attemptCount, isWaiting) = (attemptCount + 1, false)
    }

    func repeatRequest<Reply>(
        to destination: TransactionCall.Destination, _ attempt: @escaping Attempt<Reply>,
        then finish: @escaping (Reply) -> Void
    ) {
        giveUp()
        let number = attemptCount
        let retry = { [self] in
            if number == attemptCount { repeatRequest(to: destination, attempt, then: finish) }
        }
        guard let process = receiver(of: destination) else { return pause(100, then: retry) }
        let connection = connection(to: process)
        isWaiting = true
        pause(Self.timeout, then: retry)
        process.after(random.happens(percent: 6) ? random.time(700...2500) : 1) { [self] in
            attempt(process, connection) { [self] reply in
                guard number == attemptCount, !random.happens(percent: 3) else { return }
                guard let reply else { return pause(random.time(5...100), then: retry) }
                isWaiting = false
                // A turn of its own, since the reply may come from the middle of a server's step.
                world.timeline.after(1) { [self] in
                    guard number == attemptCount else { return }
                    attemptCount += 1
                    finish(reply)
                }
            }
        }
    }

    private func receiver(of destination: TransactionCall.Destination) -> ServerProcess? {
        let running = world.running
        guard !running.isEmpty else { return nil }
        let asked = random.pick(running)
        // Clients with old metadata ask any server.
        guard asked.hasPeers, !random.happens(percent: 10) else { return asked }
        return asked.control.node?.view.leader(of: asked.transactions.log(of: destination))?.server
            .flatMap(world.process)
    }

    private func connection(to process: ServerProcess) -> ClientConnection {
        if let known = connections.first(where: { $0.process === process }) {
            return known.connection
        }
        let connection = ClientConnection(id: random.next(), acceptTime: process.time.milliseconds)
        connections.append((process, connection))
        return connection
    }
}
