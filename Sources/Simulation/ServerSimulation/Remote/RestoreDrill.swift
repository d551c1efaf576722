// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import ControlCore
internal import Faults
internal import SimulationCore

/// A new cluster that restores another one while that goes on, with crashes at any step and lost objects.
final class RestoreDrill {
    /// The new cluster.
    let world: World
    /// The point that was restored, once that has ended.
    private(set) var point: RestorePoint?
    private unowned let source: World
    private var random: SplitMix64
    private var crashCount: Int
    /// The cause of a loss that is still to come.
    private var damage: BucketDamage?
    /// Whether a request has named missing objects.
    private var hasMetLoss = false

    init(of source: World, damage: BucketDamage? = nil, random: SplitMix64) {
        (self.source, self.damage, self.random) = (source, damage, random)
        world = World(
            source.plan, timeline: source.timeline, random: self.random.fork(), store: source.store)
        crashCount = self.random.pick([0, 0, 2, 6])
        // The coordinators meet transactions of which they know nothing.
        world.transactions.mayHaveLost = true
        world.isHeir = true
        world.machines[0].isStandalone = false
        for machine in world.machines.prefix(self.random.pick([1, 3, 3])) {
            world.switchOn(machine, after: self.random.time(0...300))
        }
        if loss != nil { world.expectLosses(random: self.random.fork()) }
        tick()
    }

    private var loss: LossPlan.RestoreLoss? { source.plan.remote?.losses?.duringRestore }

    private func tick() {
        let (state, timeline) = (world.history.state, world.timeline)
        guard state.remote.ancestors.isEmpty else {
            Chaos.end(in: world)
            world.isCalm = true
            point = world.archives?.restoredPoint
            return
        }
        timeline.after(random.time(1...400)) { [self] in tick() }
        if let loss, loss.isEarly ? state.remote.token != nil : state.remote.restoration != nil {
            exchange(&damage, with: nil)?.cause(loss.kind)
        }
        if state.remote.restoration != nil, crashCount > 0 {
            crashCount -= 1
            timeline.mark(.restoreInterrupted)
            var chaos = Chaos(world: world, random: random.fork())
            chaos.cause(random.pick([.kill, .powerCut, .crashInFileCall, .blackout]))
        }
        if state.remote.restoration?.obstacle != nil {
            followHalt()
        } else if state.remote.restoration == nil || random.happens(percent: 5) {
            restore()
        }
    }

    private func restore() {
        guard let cluster = source.clusterID else { return }
        var request = RestoreRequest(cluster, point: nil, isConfirmed: true)
        request.skipsMissing = hasMetLoss && loss?.skipsMissing == true
        world.request("restore", &random) { [request] node, done throws(Fault) in
            try node.restores.restore(request, then: done)
        } reply: { [self] (result: Result<RestorePlan, Fault>) in
            guard case .failure(let fault) = result, fault.code == .dataLoss else { return }
            world.timeline.mark(.restoreRefused)
            hasMetLoss = true
        }
    }

    /// Does one of the things that the status advises for a restore that has halted.
    private func followHalt() {
        world.timeline.mark(.restoreHalted)
        if loss == nil { world.timeline.fail("a restore halts, although no object is lost") }
        hasMetLoss = true
        // Nothing can be left out of a point that is lost itself.
        guard loss?.skipsMissing != true || loss?.kind == .point else { return restore() }
        world.request("abort the restore", &random) { node, done throws(Fault) in
            try node.restores.abortRestore(then: done)
        }
    }

    /// Ends the new cluster.
    func end() {
        for machine in world.machines { world.switchOff(machine) }
        world.store?.ledgers.removeAll { $0 === world.archives }
        world.endLossChecks()
    }
}
