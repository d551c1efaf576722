// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import SimulatedDisk
internal import SimulationCore

/// Causes the faults of machines and of the network; none outlasts the run's time of faults.
struct Chaos {
    let world: World
    var random: SplitMix64

    private var timeline: Timeline { world.timeline }
    private var machines: [Machine] { world.machines.filter(\.isWanted) }

    /// A duration within a range that does not outlast the faults.
    private mutating func duration(_ range: ClosedRange<Int64>) -> Int64 {
        max(0, min(random.time(range), world.plan.duration - timeline.now))
    }

    mutating func cause(_ kind: ActKind) {
        guard !machines.isEmpty else { return }
        let machine = random.pick(machines)
        switch kind {
        case .kill: world.crash(machine, .kill, downFor: duration(10...5000))
        case .powerCut: world.crash(machine, .powerCut, downFor: duration(10...5000))
        case .newAddress:
            // Without gossip, servers that have all moved cannot find each other.
            if world.plan.hasGossip { machine.port += 1 }
            world.crash(machine, .powerCut, downFor: duration(10...2000))
        case .blackout:
            for machine in machines {
                world.crash(machine, .powerCut, downFor: duration(10...1500))
            }
        case .crashInFileCall:
            guard machine.plannedCrash == nil else { return }
            machine.plannedCrash = random.pick([.kill, .powerCut])
            machine.disk.crashAfter(calls: random.pick(1...60))
        case .powerCutAfterRemoval: machine.losesPowerAfterRemoval = true
        case .stall:
            if random.happens(percent: 60) {
                machine.process?.control.stall(for: duration(10...2500))
            }
            if random.happens(percent: 40) {
                machine.process?.shards.stall(for: duration(10...1500), &random)
            }
        case .slowDisk:
            machine.slowness = random.pick([10, 40])
            timeline.after(duration(200...4000)) { machine.slowness = 1 }
        case .fullDisk:
            machine.setFreeSpace(random.pick(0...3000))
            timeline.after(duration(200...4000)) { machine.setFreeSpace(nil) }
        case .failingDisk: failDisk(of: machine)
        case .clockJump: jumpClock(of: machine)
        default: disturbNetwork(kind, at: machine)
        }
    }

    /// Fails one write or sync; an operator restarts the server later, unless the sync only lacked room.
    private mutating func failDisk(of machine: Machine, forShortage: Bool = false) {
        guard !machine.isDiskFailing else { return }
        machine.isDiskFailing = true
        let (disk, trigger) = (machine.disk, FaultPlan.Trigger.onCall(random.pick(1...10)))
        let lacksRoom = forShortage || random.happens(percent: 50)
        (disk.faults.syncLacksRoom, disk.faults.pathPart) = (lacksRoom, forShortage ? ".store" : "")
        if !lacksRoom, random.happens(percent: 50) {
            disk.faults.write = trigger
        } else {
            disk.faults.sync = trigger
        }
        timeline.after(duration(200...3000)) { [world] in
            (disk.faults.write, disk.faults.sync) = (.never, .never)
            machine.isDiskFailing = false
            if !lacksRoom { world.crash(machine, .kill, downFor: 10) }
        }
    }

    /// Fails syncs of stores for lack of room, until the time of faults ends.
    static func keepCausingShortages(in world: World, _ random: SplitMix64) {
        world.timeline.after(200) {
            var chaos = Chaos(world: world, random: random)
            guard world.timeline.now < world.plan.duration else { return }
            let machines = chaos.machines
            if !machines.isEmpty {
                chaos.failDisk(of: chaos.random.pick(machines), forShortage: true)
            }
            keepCausingShortages(in: world, chaos.random)
        }
    }

    /// Sets one clock hours wrong; the others have to outvote it.
    private mutating func jumpClock(of machine: Machine) {
        let isOutvoted =
            world.history.state.servers.count >= 3 && world.areClocksRight
            && !world.machines.contains(where: \.isLost)
        guard isOutvoted else { return }
        let jump: Int64 = random.pick([-7_200_000, 7_200_000])
        machine.skew += jump
        world.hasClockJumped = true
        timeline.after(duration(200...3000)) { machine.skew -= jump }
    }

    private mutating func disturbNetwork(_ kind: ActKind, at machine: Machine) {
        let network = world.network
        let others = machines.filter { $0 !== machine }.shuffled(using: &random)
        guard let other = others.first else { return }
        switch kind {
        case .partition:
            let side = [machine] + others.prefix(random.pick(0...(others.count / 2)))
            let rest = world.machines.filter { machine in !side.contains { $0 === machine } }
            let pause = duration(200...8000)
            for one in side { for other in rest { cut(one, other, for: pause) } }
        case .cutLink: cut(machine, other, for: duration(200...8000))
        case .resetLink: network.reset(machine, other)
        case .delayMessages:
            network.delay(machine, other, until: timeline.now + duration(50...1500))
        case .loseMessages:
            network.lossPercent = random.pick([2, 10, 40])
            timeline.after(duration(200...4000)) { network.lossPercent = 0 }
        default: preconditionFailure("\(kind) is no fault")
        }
    }

    private func cut(_ one: Machine, _ other: Machine, for pause: Int64) {
        world.network.cut(one, other)
        timeline.after(pause) { [world] in world.network.mend(one, other) }
    }

    /// Disarms the crashes that have not happened.
    static func end(in world: World) {
        for machine in world.machines where !machine.disk.isStopped {
            machine.disk.crashAfter(calls: nil)
            (machine.plannedCrash, machine.losesPowerAfterRemoval) = (nil, false)
        }
    }
}
