// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import SimulationCore

/// Runs the restores of a run, and checks at its end that points are made and garbage is deleted.
final class RemoteProbe {
    typealias Wait = (_ phase: String, () throws(Convergence.Difference) -> Void) -> Void

    private unowned let world: World
    private var random: SplitMix64
    private var drills: [RestoreDrill] = []
    private var damage: BucketDamage?

    init(in world: World, _ plan: RemotePlan) {
        self.world = world
        random = world.random.fork()
        if let losses = plan.losses, let store = world.store {
            var random = SplitMix64(seed: losses.seed)
            damage = BucketDamage(losses, of: store, world.timeline, random: random.fork())
            world.expectLosses(random: random.fork())
        }
        // A bucket that has lost an heir's marker cannot keep its objects, so such a restore comes later.
        guard let time = plan.drillTime, plan.losses == nil else { return }
        world.timeline.after(time) { [self] in
            if drills.isEmpty { drills = [RestoreDrill(of: world, random: random.fork())] }
        }
    }

    /// Waits for the restores, compares them, and then waits for the sweeps.
    func finish(waiting wait: Wait) {
        awaitPoint(of: world, wait)
        if world.plan.remote?.drillTime != nil {
            if drills.isEmpty {
                drills = [RestoreDrill(of: world, damage: damage, random: random.fork())]
            }
            check(drills[0], wait)
        }
        if let first = drills.first, random.happens(percent: 25), world.timeline.failure == nil {
            awaitPoint(of: first.world, wait)
            drills.append(RestoreDrill(of: first.world, random: random.fork()))
            check(drills[1], wait)
            world.timeline.mark(.heirRestored)
        }
        for drill in drills { drill.end() }
        probeLoss(wait)
        guard world.archives?.mayHaveLost == false else { return }
        wait("after the last point") { [self] () throws(Convergence.Difference) in
            for heir in drills.compactMap(\.world.clusterID) {
                world.request("release", &random) { node, done throws(Fault) in
                    try node.folders.release(heir, .confirmed) { done($0.map { _ in }) }
                }
            }
            try world.archives?.checkIsSwept()
        }
    }

    /// Loses objects at rest, while any heirs still hold the sweeps up.
    private func probeLoss(_ wait: Wait) {
        guard let kind = world.plan.remote?.losses?.last, world.timeline.failure == nil else {
            return
        }
        damage?.cause(kind)
        if kind == .droppedWrites {
            world.timeline.run(until: world.timeline.now + BucketDamage.dropTimeMax)
        }
        wait("after a loss of objects") { () throws(Convergence.Difference) in
            try Convergence(world).checkRest()
        }
        awaitPoint(of: world, wait)
        if world.timeline.failure == nil { Convergence(world).checkContent() }
    }

    /// Waits for a point that has all records so far.
    private func awaitPoint(of world: World, _ wait: Wait) {
        let time = World.epoch + world.timeline.now + world.plan.skewMax
        wait("after the faults") { () throws(Convergence.Difference) in
            let oldest = world.history.state.remote.points.last?.oldestTime ?? 0
            guard (time..<(time + 3_600_000)).contains(oldest) else {
                throw Convergence.Difference(text: "there is no current restore point")
            }
        }
    }

    private func check(_ drill: RestoreDrill, _ wait: Wait) {
        wait("after a restore") { () throws(Convergence.Difference) in
            guard drill.point != nil else { throw Convergence.Difference(text: "it does not end") }
            try Convergence(drill.world).checkRest()
        }
        // The heir of an heir has the records of the first point too.
        guard let point = drills[0].point, world.timeline.failure == nil else { return }
        RestoreCheck(source: world, heirs: drills.map(\.world), point: point).run()
    }

    /// Releases everything that refers to the worlds.
    func end() {
        for drill in drills { drill.world.end() }
        drills = []
    }
}
