// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import Faults
internal import SimulatedDisk
internal import SimulationCore

/// One run: faults and requests, then a calm time in which the servers have to come to rest.
struct ServersRun {
    private let seed: UInt64
    private let options: ServersOptions
    private let world: World
    private let cluster: ClusterOperator

    /// Milliseconds in which the servers have to come to rest.
    private static let calmMax: Int64 = 120_000
    /// Milliseconds in which they have to adapt to a cut link.
    private static let adaptionMax: Int64 = 15_000

    init(seed: UInt64, options: ServersOptions) {
        self.seed = seed
        self.options = options
        var random = SplitMix64(seed: seed)
        let plan = ServersPlan(&random, options)
        world = World(plan, timeline: Timeline(options), random: random.fork())
        world.network.waitsForKeepalive = options.waitsForKeepalive
        cluster = ClusterOperator(in: world)
    }

    private var plan: ServersPlan { world.plan }
    private var timeline: Timeline { world.timeline }

    func run() throws(RunFailure) -> ServersReport {
        begin()
        let group = plan.hasGroups ? GroupWorkload(in: world) : nil
        let shares = plan.hasShares ? ShareWorkload(in: world) : nil
        let remote = plan.remote.map { RemoteProbe(in: world, $0) }
        if plan.hasMirror { world.mirror = MirrorWorkload(in: world) }
        timeline.run(until: plan.duration)
        timeline.trace("the faults end")
        world.isCalm = true
        Chaos.end(in: world)
        if plan.repairs.probesHealth { probeHealth() }
        comeToRest()
        if let group { converge(group) }
        if let shares { drain(shares) }
        if plan.repairs.damagesFiles, timeline.failure == nil { probeDamage() }
        let waiting: RemoteProbe.Wait = { phase, check in
            wait(atMost: Self.calmMax, phase) { _ throws(Convergence.Difference) in try check() }
        }
        world.mirror?.finish(waiting: waiting)
        remote?.finish(waiting: waiting)
        if timeline.failure == nil { runLastProbes() }
        if world.history.state.featureLevel == 3 { timeline.mark(.levelHeld) }
        remote?.end()
        world.end()
        timeline.report.time = timeline.now
        guard let message = timeline.failure else { return timeline.report }
        throw RunFailure(
            seed: seed, seconds: Double(timeline.now) / 1000, event: timeline.report.events,
            message: message, faultCount: plan.acts.count, leftOut: options.leftOut)
    }

    private func begin() {
        let first = world.machines[0]
        world.switchOn(first)
        if let time = plan.foundingTime {
            timeline.after(time) {
                first.isStandalone = false
                first.process?.stop(downFor: 10)
            }
        }
        for machine in world.machines[1..<plan.serverCount] {
            world.switchOn(machine, after: (plan.foundingTime ?? 0) + world.random.time(0...600))
        }
        for time in [world.random.time(100...600), world.random.time(600...1500)] {
            var topics = TopicOperator(world: world, random: world.random.fork())
            timeline.after(time) { topics.create() }
        }
        // The timeline keeps the clients.
        for number in 0..<(plan.compaction == nil ? 3 : 8) { _ = Producer(number, in: world) }
        _ = Committer(in: world)
        for number in 0..<(plan.hasTransactions ? 3 : 0) { _ = Transactor("x\(number)", in: world) }
        if plan.trims { _ = Trimmer(in: world) }
        if plan.repairs.damagesFiles { DiskImage.keepTaking(in: world, world.random.fork()) }
        if options.hasShortages { Chaos.keepCausingShortages(in: world, world.random.fork()) }
        // By the seed and not by a draw, so that the runs of the other seeds stay as they are.
        if seed % 11 == 8 { _ = SchemaRegistrar(in: world, random: SplitMix64(seed: ~seed)) }
        cluster.tick()
        for (number, act) in plan.acts.enumerated() where !options.leftOut.contains(number) {
            timeline.after(act.time) {
                timeline.trace("act \(number): \(act.kind)")
                perform(act)
            }
        }
    }

    private func perform(_ act: PlannedFault<ActKind>) {
        var random = SplitMix64(seed: act.seed)
        var topics = TopicOperator(world: world, random: random)
        switch act.kind {
        case .damage:
            var damage = FileDamage(world: world, random: random)
            damage.cause()
        case .create: topics.create()
        case .configure: topics.configure(count: 1)
        case .configureAtOnce: topics.configure(count: 3)
        case .setDefaults: topics.setDefaults()
        case .recreate: topics.recreate()
        case .addPartitions: topics.addPartitions()
        case .move:
            // By the seed and not by a draw, so that the runs of the other seeds stay as they are.
            cluster.move(&random, mayResize: seed % 7 == 3 && !world.plan.repairs.damagesFiles)
        case .balance: cluster.balance(&random)
        case .drain: cluster.setMode(.draining, &random)
        case .maintenance: cluster.setMode(.maintenance, &random)
        case .join: cluster.join(&random)
        case .wipe: cluster.wipe(&random)
        case .loseServers:
            world.mirror?.ledger.mayHaveLost = true
            cluster.loseServers(&random)
        case .rollingRestart: cluster.restartAll(&random)
        default:
            var chaos = Chaos(world: world, random: random)
            chaos.cause(act.kind)
        }
    }

    /// Runs until a check passes, and fails if it does not within a time.
    private func wait(
        atMost limit: Int64, _ phase: String, every pause: Int64 = 500,
        for check: (Convergence) throws(Convergence.Difference) -> Void
    ) {
        let deadline = timeline.now + limit
        while timeline.failure == nil {
            timeline.run(until: timeline.now + pause)
            do throws(Convergence.Difference) {
                return try check(Convergence(world))
            } catch {
                timeline.trace("waiting: \(error.text)")
                if timeline.now >= deadline { timeline.fail("\(phase): \(error.text)") }
            }
        }
    }

    private func comeToRest() {
        wait(atMost: Self.calmMax, "after the faults") {
            convergence throws(Convergence.Difference) in
            guard cluster.isIdle else {
                throw Convergence.Difference(text: "a recovery does not end")
            }
            try convergence.checkRest()
        }
        if timeline.failure == nil { Convergence(world).checkContent() }
    }

    private func converge(_ group: GroupWorkload) {
        wait(atMost: Self.calmMax, "after the faults") { _ throws(Convergence.Difference) in
            try group.checkConvergence()
        }
        group.end()
        comeToRest()
    }

    private func drain(_ shares: ShareWorkload) {
        func wait(_ phase: String, for check: () throws(Convergence.Difference) -> Void) {
            self.wait(atMost: Self.calmMax, phase) { _ throws(Convergence.Difference) in try check()
            }
        }
        wait("after the faults", for: shares.checkDrained)
        if shares.probesLoss {
            cluster.loseServers(&world.random)
            comeToRest()
            wait("after a loss", for: shares.checkDrained)
        }
        if world.random.happens(percent: 30) {
            // The leaders have to be idle, or their next write would tell them of the reset.
            timeline.run(until: timeline.now + 1500)
            shares.beginReset(within: 2 * Self.calmMax)
            wait("after a reset", for: shares.checkDrained)
        }
        wait("in the end", for: shares.checkEnded)
        comeToRest()
    }

    /// Runs the probes after which the cluster need not come to rest again.
    private func runLastProbes() {
        guard !options.probesLiveness else { return probeLiveness() }
        if plan.probesCopies { probeCopies() }
        if plan.probesCutLink, timeline.failure == nil { probeCutLink() }
        // By the seed and last, so that it changes nothing before it.
        if seed % 5 == 2, !plan.probesCopies, !plan.probesCutLink { probeStops() }
    }

    private func probeLiveness() {
        // The last restarts of the operators have to end first.
        timeline.run(until: timeline.now + 3000)
        comeToRest()
        guard world.running.count >= 3, timeline.failure == nil else { return }
        LivenessProbe(in: world, under: LastingFault(in: world)).run()
    }

    private func probeHealth() {
        // The last restarts and requests of the operators have to end first.
        timeline.run(until: timeline.now + 3000)
        if plan.repairs.joinsFirst || !cluster.isIdle { comeToRest() }
        guard world.history.state.clusterID != nil, timeline.failure == nil else { return }
        if plan.repairs.joinsFirst {
            let count = world.history.state.servers.count
            guard cluster.join(&world.random) else { return }
            wait(atMost: Self.calmMax, "after a join", every: 20) {
                _ throws(Convergence.Difference) in
                guard world.history.state.servers.count == count else { return }
                throw Convergence.Difference(text: "the new server is not admitted")
            }
        }
        HealthProbe(world: world).run()
    }

    /// Damages a server at rest, when compaction has purged all that it will.
    private func probeDamage() {
        var damage = FileDamage(world: world, random: world.random.fork())
        damage.cause()
        timeline.run(until: timeline.now + FileDamage.timeout + 3000)
        comeToRest()
    }

    private func probeStops() {
        // The last restarts of the operators have to end first.
        timeline.run(until: timeline.now + 3000)
        comeToRest()
        guard world.running.count >= 3, timeline.failure == nil else { return }
        let probe = StopProbe(world: world)
        probe.restartAllButOne()
        comeToRest()
        if timeline.failure == nil { probe.stopAll() }
    }

    /// Starts a copy of one server, or copies of several under another cluster name; no member may lose
    /// a connection to another one.
    private func probeCopies() {
        let members = world.running.shuffled(using: &world.random)
        let isRenamed = world.random.happens(percent: 50)
        let spare = world.machines.filter { !$0.isWanted }.prefix(isRenamed ? members.count : 1)
        guard members.count > 1, !spare.isEmpty else { return }
        world.archives?.isCopied = true
        for (machine, original) in zip(spare, members) {
            machine.disk = original.machine.disk.copy(seed: world.random.next())
            machine.clusterName = isRenamed ? "staging" : original.machine.clusterName
            (machine.isLost, machine.isStandalone) = (true, false)
            world.switchOn(machine)
        }
        let links = members.map(\.peers.closedCount)
        timeline.run(until: timeline.now + PeerValidator.overlapMax + 2000)
        if members.map(\.peers.closedCount) != links {
            timeline.fail("a copy has displaced a member")
        }
        for machine in spare { world.switchOff(machine) }
        timeline.mark(.copiesRefused)
    }

    /// Cuts one link; its ends still have to name all leaders and get new producer ids.
    private func probeCutLink() {
        let ends = Array(world.running.shuffled(using: &world.random).prefix(2))
        guard world.running.count >= 3 else { return }
        timeline.trace("the link between \(ends.map(\.number)) is cut")
        world.network.cut(ends[0].machine, ends[1].machine)
        timeline.run(until: timeline.now + 4000)
        var served: Set<UInt32> = []
        for process in ends { allocateNewBlock(at: process) { served.insert(process.number) } }
        wait(atMost: Self.adaptionMax, "with a cut link") {
            convergence throws(Convergence.Difference) in
            try convergence.checkLeaders(withoutLink: ends.map(\.number))
            guard served.count < ends.count else { return }
            throw Convergence.Difference(text: "a server gets no producer ids")
        }
        timeline.mark(.linkCutSurvived)
    }

    /// Allocates producer ids until the server has needed the controller for one.
    private func allocateNewBlock(at process: ServerProcess, then finish: @escaping () -> Void) {
        let known = world.history.state.producerIDsEnd
        process.control.request("allocate") { node, done in
            // Reserved ids come at once, and are used up here.
            var isReserved = true
            while isReserved {
                isReserved = false
                node.producerIDs.allocate { result in
                    guard case .success(..<known) = result else { return done(result) }
                    isReserved = true
                }
            }
        } reply: { (result: Result<Int64, Fault>) in
            guard case .success(let id) = result else {
                return process.after(200) { allocateNewBlock(at: process, then: finish) }
            }
            world.records.noteProducerID(id)
            finish()
        }
    }
}
