// SPDX-License-Identifier: Apache-2.0

internal import SerfCore
internal import SimulationCore
internal import SwimCore

/// One run of a plan: the acts, the convergence of all views, and the final tests.
///
///     acts ──▶ faults stop ──▶ views converge ──▶ coda: one action at a time, without faults
struct GossipRun {
    enum Phase: Equatable {
        case acts
        case converging
        case coda
        case over
    }

    let seed: UInt64
    let plan: GossipPlan
    let options: GossipOptions
    var world: GossipWorld
    var phase = Phase.acts
    /// The time at which the faults stopped.
    var calmSince: Int64 = 0
    /// The arrival time of the last packet sent before that.
    var lastOfBefore: Int64 = 0
    /// The version of the latest tags; incremented with each change of tags.
    var count = 0
    /// The remaining steps of the coda.
    var coda: [CodaStep] = []
    var step: StepState?
    /// The time since which each observer has listed each responsive node as failed.
    var falselySince: [Int64?] = []
    var chanceOfEnd: SplitMix64

    init(seed: UInt64, options: GossipOptions) {
        self.seed = seed
        self.options = options
        var random = SplitMix64(seed: seed ^ 0x60_551b)
        plan = GossipPlan(seed: random.next(), nodeCount: options.nodeCount)
        world = GossipWorld(
            seed: random.next(), nodeCount: plan.nodeCount, settings: plan.settings,
            weather: plan.weather, usesIPv6: plan.usesIPv6)
        chanceOfEnd = random.fork()
        world.report = options.report
        world.reportFrom = options.reportFrom
        world.refusesDials = plan.refusesDials
        world.replaysEvents = plan.replaysEvents
        world.watch.looksOneIn *= options.looksOneIn
        world.keptMax = plan.keptPackets
        falselySince = Array(repeating: nil, count: plan.nodeCount * plan.nodeCount)
        prepareNodes(&random)
        let leftOut = Set(options.leftOut)
        for (number, act) in plan.acts.enumerated() where !leftOut.contains(number) {
            world.queue.plan(.act(number), at: act.time)
        }
        world.queue.plan(.look, at: world.bounds.probe)
    }

    private mutating func prepareNodes(_ random: inout SplitMix64) {
        // All nodes share a key, because a keyring cannot be empty.
        let key = [UInt8](repeating: 7, count: 16)
        // Cannot fail: 16 bytes is a valid key size.
        let keyring = plan.hasKeys ? try? Keyring(keys: [key]) : nil
        for number in world.nodes.indices {
            world.nodes[number].tags = tags(of: number, 0)
            world.nodes[number].keyring = keyring
            // The first node is a seed of all others and has seeds itself, so that no two nodes
            // start alone and never find each other.
            var seeds = [number == 0 ? 1 : 0]
            for _ in 1..<max(2, plan.seedCount) {
                seeds.append(random.pick(0...(plan.nodeCount - 1)))
            }
            world.nodes[number].seeds = seeds
            world.queue.plan(.start(node: number, era: world.era), at: plan.starts[number])
        }
    }

    func tags(of node: Int, _ version: Int) -> [String: String] {
        var tags = ["id": "\(node)", "version": "\(version)"]
        if plan.tagBytes > 0 {
            tags["more"] = String(repeating: "x", count: plan.tagBytes)
        }
        return tags
    }

    // MARK: Event loop

    mutating func run() throws(RunFailure) -> GossipReport {
        world.note { plan.lines.joined(separator: "\n") }
        do throws(Violation) {
            while phase != .over {
                let (event, isOver) = try world.step()
                guard !isOver else { throw Violation("nothing is left to happen") }
                switch event {
                case .act(let number): try perform(plan.acts[number])
                case .look: try look()
                default: break
                }
                guard world.events < options.eventsMax else {
                    throw Violation("no end after \(options.eventsMax) events")
                }
            }
        } catch {
            throw world.failure(
                error, seed: seed, faultCount: plan.acts.count, leftOut: options.leftOut)
        }
        return report()
    }

    private func report() -> GossipReport {
        var report = GossipReport()
        report.digest = world.digest
        report.events = world.events
        report.time = world.now
        report.packets = world.watch.traffic.packets
        report.delivered = world.watch.deliveries.deliveredCount
        report.suspicions = world.watch.suspicions
        report.falseFailures = world.watch.falseFailures
        report.marks = world.marks
        return report
    }

    /// Checks the cluster once in each probe interval.
    private mutating func look() throws(Violation) {
        try checkFalseFailures()
        switch phase {
        case .acts: if world.now >= plan.duration { try calm() }
        case .converging: try converge()
        case .coda: try playCoda()
        case .over: break
        }
        world.queue.plan(.look, at: world.now + world.bounds.probe)
    }

    var live: [Int] { world.nodes.indices.filter { world.nodes[$0].isUp } }

    // MARK: False failures

    private mutating func checkFalseFailures() throws(Violation) {
        let count = plan.nodeCount
        guard count <= 16 || world.events % 8 == 0 else { return }
        let limit = world.bounds.falseFailure(count)
        for observer in 0..<count {
            let members = world.nodes[observer].core?.members ?? []
            var isFailed = Array(repeating: false, count: count)
            for member in members where member.status == .failed {
                guard let node = world.number(named: member.name) else { continue }
                isFailed[node] = world.nodes[node].isAwake && world.nodes[observer].isAwake
            }
            for node in 0..<count {
                let index = observer * count + node
                guard isFailed[node] else {
                    falselySince[index] = nil
                    continue
                }
                let since = falselySince[index] ?? world.now
                falselySince[index] = since
                let quiet = max(since, world.watch.disturbedUntil)
                guard world.now - quiet <= limit else {
                    throw Violation(
                        "n\(observer) has had n\(node) as failed for "
                            + "\((world.now - since) / 1_000_000) ms, though nothing is in the way")
                }
            }
        }
    }
}
