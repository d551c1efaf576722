// SPDX-License-Identifier: Apache-2.0

internal import Logging
internal import NIOCore

/// The connections of one event loop, and a clock that counts seconds.
///
/// A single timer serves all connections, so idle ones cost nothing.
///
/// Owned by the event loop.
final class ConnectionRegistry {
    /// Seconds since the listener started.
    private(set) var seconds: Int64 = 0
    private var connections: [ObjectIdentifier: KafkaConnection] = [:]
    private var timer: RepeatedTask?
    private var refusalsThisSecond = 0
    private var refusalsUnsaid = 0
    private(set) var isDraining = false
    /// Seconds for which the server has not reached the rest of its cluster.
    private var secondsCutOff = 0
    private let reachesCluster: () -> Bool
    let keptAway: KeptAwayClients

    /// Longer than connections between servers take to come back after a short interruption.
    private static let cutOffMax = 5
    /// The limit for log lines about client errors, per second.
    private static let refusalLinesMax = 10

    /// Creates a registry.
    ///
    /// - Parameters:
    ///   - keptAway: Shared by the listener's registries.
    ///   - reachesCluster: Whether the server reaches the rest of its cluster now.
    init(
        keptAway: KeptAwayClients = KeptAwayClients(),
        reachesCluster: @escaping () -> Bool = { true }
    ) {
        self.keptAway = keptAway
        self.reachesCluster = reachesCluster
    }

    /// Whether clients without a leader should go to another server, since this one cannot learn of
    /// any.
    var sendsClientsAway: Bool { secondsCutOff >= Self.cutOffMax }

    /// Starts the clock.
    ///
    /// - Parameter alsoTick: Called once a second.
    func begin(
        on loop: any EventLoop, logger: Logger, alsoTick: @escaping @Sendable () -> Void = {}
    ) {
        let me = NIOLoopBound(self, eventLoop: loop)
        timer = loop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { _ in
            me.value.tick(logger)
            alsoTick()
        }
    }

    private func tick(_ logger: Logger) {
        seconds += 1
        secondsCutOff = reachesCluster() ? 0 : secondsCutOff + 1
        keptAway.removeExpired(now: seconds)
        refusalsThisSecond = 0
        if refusalsUnsaid > 0 {
            logger.notice(
                "more Kafka connections were closed because of invalid requests",
                metadata: ["count": "\(refusalsUnsaid)"])
            refusalsUnsaid = 0
        }
        for connection in connections.values { connection.tick() }
    }

    func add(_ connection: KafkaConnection) {
        connections[ObjectIdentifier(connection)] = connection
        if isDraining { connection.drain() }
    }

    var isEmpty: Bool { connections.isEmpty }

    func remove(_ connection: KafkaConnection) {
        connections[ObjectIdentifier(connection)] = nil
    }

    /// Drains all connections; see ``KafkaConnection/drain()``.
    func drain() {
        isDraining = true
        for connection in connections.values { connection.drain() }
    }

    /// Closes the remaining connections and stops the clock.
    func end() {
        isDraining = true
        timer?.cancel()
        for connection in connections.values { connection.context?.close(promise: nil) }
    }

    /// Logs a client error, up to a limit per second; the excess is only counted.
    func logRefusal(
        _ logger: Logger, _ message: Logger.Message, reason: String, host: String, software: String
    ) {
        refusalsThisSecond += 1
        guard refusalsThisSecond <= Self.refusalLinesMax else {
            refusalsUnsaid += 1
            return
        }
        logger.notice(
            message,
            metadata: [
                "client": "\(host)", "software": "\(software.isEmpty ? "unknown" : software)",
                "reason": "\(reason)",
            ])
    }
}
