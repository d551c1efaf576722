// SPDX-License-Identifier: Apache-2.0

internal import SerfCore
public import SimulationCore
internal import SwimCore

/// Measured and predicted figures of a cluster with the LAN profile.
///
/// Times are simulated, so the same seed gives the same figures on every machine.
public struct GossipStats: Sendable {
    public var nodeCount: Int
    /// The share of packets lost, in percent.
    public var lossPercent: Int
    public var predictions: GossipPredictions
    /// The time from a node's start until all others list it, in seconds.
    public var joinSeconds = 0.0
    /// The gossip rounds until all members have an event: average and maximum.
    public var eventRounds = 0.0
    public var eventRoundsMost = 0.0
    /// The average number of probe periods until some member probes a given node.
    public var periodsUntilProbed = 0.0
    /// The time from a node's crash until one member suspects it, one member declares it failed,
    /// and all members do, in seconds.
    public var suspectedAfter = 0.0
    public var firstFailedAfter = 0.0
    public var allFailedAfter = 0.0
    /// Failed probes of live nodes per 1,000, and false failures per member and hour, with streams.
    public var failedProbesPerMille = 0.0
    public var falseFailuresPerHour = 0.0
    /// The same without working streams, as in the SWIM paper.
    public var bareFailedProbesPerMille = 0.0
    public var bareFalseFailuresPerHour = 0.0
    /// The same without Lifeguard: no health score, and always the shortest suspicion timeout.
    public var plainFalseFailuresPerHour = 0.0
    /// The packets that an idle node sends per second.
    public var idlePacketsPerSecond = 0.0

    /// Measures the time until all members know a new node, and predicts it from the gossip rounds,
    /// in seconds.
    ///
    /// - Throws: ``RunFailure`` if the members never learn of the node.
    public static func joinSeconds(
        nodeCount: Int, seed: UInt64
    ) throws(RunFailure) -> (measured: Double, predicted: Double) {
        let predictions = GossipPredictions(
            nodeCount: nodeCount, lossPercent: 0, settings: .lan)
        var stats = GossipStats(
            nodeCount: nodeCount, lossPercent: 0, predictions: predictions)
        var trial = StatsTrial(
            nodeCount: nodeCount, lossPercent: 0, seed: seed, hasLifeguard: true)
        do throws(Violation) {
            try trial.boot()
            try trial.measureJoin(&stats)
        } catch {
            throw trial.world.failure(error, seed: seed)
        }
        return (stats.joinSeconds, stats.joinSecondsPredicted)
    }

    /// The join time predicted from the gossip rounds, in seconds.
    public var joinSecondsPredicted: Double {
        predictions.roundsUntilAllKnow
            * Double(predictions.settings.gossipInterval.nanoseconds) / 1e9
    }

    /// Runs a cluster and measures it.
    ///
    /// - Throws: ``RunFailure`` if the cluster does not start, or if an expected change never
    ///   reaches all members.
    public static func measure(
        nodeCount: Int, lossPercent: Int, seed: UInt64
    ) throws(RunFailure) -> GossipStats {
        let predictions = GossipPredictions(
            nodeCount: nodeCount, lossPercent: lossPercent, settings: .lan)
        var stats = GossipStats(
            nodeCount: nodeCount, lossPercent: lossPercent, predictions: predictions)
        var trial = StatsTrial(
            nodeCount: nodeCount, lossPercent: lossPercent, seed: seed, hasLifeguard: true)
        var plain = StatsTrial(
            nodeCount: nodeCount, lossPercent: lossPercent, seed: seed, hasLifeguard: false)
        do throws(Violation) {
            try trial.boot()
            try trial.measureIdle(&stats)
            try trial.measureEvents(&stats)
            try trial.measureJoin(&stats)
            try trial.measureCrash(&stats)
            trial.breakStreams()
            let bare = try trial.measureFalsePositives()
            stats.bareFailedProbesPerMille = bare.probes
            stats.bareFalseFailuresPerHour = bare.failures
            try plain.boot()
            plain.breakStreams()
            stats.plainFalseFailuresPerHour = try plain.measureFalsePositives().failures
        } catch {
            throw trial.world.failure(error, seed: seed)
        }
        return stats
    }
}

/// A cluster without planned acts, for measurements.
struct StatsTrial {
    var world: GossipWorld
    private let nodeCount: Int
    private var random: SplitMix64
    private static let second: Int64 = 1_000_000_000

    init(nodeCount: Int, lossPercent: Int, seed: UInt64, hasLifeguard: Bool) {
        var settings = SerfSettings.lan
        settings.swim.compress = false
        if !hasLifeguard {
            settings.swim.awarenessMax = 1
            settings.swim.suspicionMaxTimeoutMult = 1
        }
        // One extra node, which joins later.
        world = GossipWorld(
            seed: seed, nodeCount: nodeCount + 1, settings: settings,
            weather: GossipNetwork.Weather(
                latencyMin: 200_000, latencyMean: 1_000_000, latencyMax: 20_000_000,
                lossPermille: 10 * lossPercent, duplicatePermille: 0, truncatePermille: 0,
                breakPermille: 0))
        world.watch.looksOneIn = .max
        self.nodeCount = nodeCount
        random = SplitMix64(seed: seed)
    }

    /// Starts all nodes but the last, and waits until each knows all others.
    mutating func boot() throws(Violation) {
        for node in 0..<nodeCount {
            world.nodes[node].seeds = [0, 1]
            world.queue.plan(.start(node: node, era: world.era), at: random.time(0...Self.second))
        }
        try wait(for: "all to know all", seconds: 120) { world in
            (0..<world.nodes.count - 1).allSatisfy { node in
                world.nodes[node].core?.members.count { $0.status == .alive }
                    == world.nodes.count - 1
            }
        }
        // Let the effects of the start settle.
        try world.run(until: world.now + 20 * Self.second)
    }

    private mutating func wait(
        for what: String, seconds: Int64, poll: Int64 = 200_000_000,
        until isSo: (GossipWorld) -> Bool
    ) throws(Violation) {
        let limit = world.now + seconds * Self.second
        while !isSo(world) {
            guard world.now < limit else { throw Violation("waited in vain for \(what)") }
            try world.run(until: world.now + poll)
        }
    }

    mutating func measureIdle(_ stats: inout GossipStats) throws(Violation) {
        let seconds: Int64 = nodeCount > 100 ? 20 : 60
        let began = world.now
        let packets = world.watch.traffic.packets
        let (probes, failed) = (world.watch.probes, world.watch.failedProbes)
        let failures = world.watch.falseFailures
        world.watch.probeTimes = []
        try world.run(until: world.now + seconds * Self.second)
        stats.idlePacketsPerSecond =
            Double(world.watch.traffic.packets - packets) / Double(seconds) / Double(nodeCount)
        stats.failedProbesPerMille =
            1000 * Double(world.watch.failedProbes - failed)
            / Double(max(1, world.watch.probes - probes))
        stats.falseFailuresPerHour =
            Double(world.watch.falseFailures - failures) * 3600 / Double(seconds)
            / Double(nodeCount)
        stats.periodsUntilProbed = periodsUntilProbed(began)
        world.watch.probeTimes = nil
    }

    /// Returns the average number of periods until a node's next probe, sampled at many times.
    private func periodsUntilProbed(_ began: Int64) -> Double {
        var times = Array(repeating: [Int64](), count: nodeCount)
        for (name, time) in world.watch.probeTimes ?? [] {
            guard let number = world.number(named: name), number < nodeCount else { continue }
            times[number].append(time)
        }
        let period = world.bounds.probe
        var (sum, count) = (0, 0)
        for probed in times {
            var next = 0
            // Skip the end of the measurement, where the next probe may not have happened yet.
            for moment in stride(from: began, to: world.now - 10 * period, by: Int(period / 7)) {
                while next < probed.count, probed[next] < moment { next += 1 }
                guard next < probed.count else { break }
                sum += Int((probed[next] - moment) / period) + 1
                count += 1
            }
        }
        return Double(sum) / Double(max(1, count))
    }

    mutating func measureEvents(_ stats: inout GossipStats) throws(Violation) {
        let trials = 10
        var sum = 0.0
        for _ in 0..<trials {
            let sender = random.pick(0...(nodeCount - 1))
            let began = world.now
            let goal = world.watch.deliveries.deliveredCount + nodeCount
            let payload = world.watch.deliveries.send(world.now, padding: 20)
            try world.command(
                .send(name: "deploy", payload: payload, mayCoalesce: false), for: .event, sender)
            while world.watch.deliveries.deliveredCount < goal {
                guard world.now - began < 120 * Self.second else {
                    throw Violation("waited in vain for an event to reach all")
                }
                _ = try world.step()
            }
            let rounds = Double(world.now - began) / Double(world.bounds.gossip)
            sum += rounds
            stats.eventRoundsMost = max(stats.eventRoundsMost, rounds)
            try world.run(until: world.now + 5 * Self.second)
        }
        stats.eventRounds = sum / Double(trials)
    }

    mutating func measureJoin(_ stats: inout GossipStats) throws(Violation) {
        let began = world.now
        world.watch.watched = WatchedNode(name: "n\(nodeCount)")
        world.nodes[nodeCount].seeds = [random.pick(0...(nodeCount - 1))]
        try world.start(nodeCount)
        let goal = nodeCount + 1
        try wait(for: "all to know the newcomer", seconds: 120, poll: 10_000_000) { world in
            (world.watch.watched?.joins ?? 0) >= goal
        }
        stats.joinSeconds = seconds((world.watch.watched?.lastJoin ?? began) - began)
        try world.run(until: world.now + 10 * Self.second)
    }

    /// Stops the node that joined last.
    mutating func measureCrash(_ stats: inout GossipStats) throws(Violation) {
        let began = world.now
        world.watch.watched = WatchedNode(name: "n\(nodeCount)")
        world.stop(nodeCount)
        let goal = nodeCount
        try wait(for: "all to see it fail", seconds: 600, poll: 50_000_000) { world in
            (world.watch.watched?.failures ?? 0) >= goal
        }
        guard let watched = world.watch.watched else { return }
        stats.suspectedAfter = seconds((watched.suspectedAt ?? began) - began)
        stats.firstFailedAfter = seconds((watched.firstFailure ?? began) - began)
        stats.allFailedAfter = seconds(watched.lastFailure - began)
        // Wait until the members have removed the node, so that it no longer affects the figures.
        try world.run(until: world.now + 60 * Self.second)
    }

    mutating func breakStreams() { world.network.weather.breakPermille = 1000 }

    mutating func measureFalsePositives() throws(Violation) -> (probes: Double, failures: Double) {
        let seconds: Int64 = nodeCount > 100 ? 30 : 300
        let (probes, failed) = (world.watch.probes, world.watch.failedProbes)
        let failures = world.watch.falseFailures
        try world.run(until: world.now + seconds * Self.second)
        return (
            1000 * Double(world.watch.failedProbes - failed)
                / Double(max(1, world.watch.probes - probes)),
            Double(world.watch.falseFailures - failures) * 3600 / Double(seconds)
                / Double(nodeCount)
        )
    }

    private func seconds(_ time: Int64) -> Double { Double(time) / Double(Self.second) }
}
