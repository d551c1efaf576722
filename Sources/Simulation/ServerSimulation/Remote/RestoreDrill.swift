// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import ControlCore
internal import Faults
internal import SimulationCore

/// A new cluster that restores another one while that goes on, with crashes at any step.
final class RestoreDrill {
    /// The new cluster.
    let world: World
    /// The point that was restored, once that has ended.
    private(set) var point: RestorePoint?
    private unowned let source: World
    private var random: SplitMix64
    private var crashCount: Int

    init(of source: World, random: SplitMix64) {
        (self.source, self.random) = (source, random)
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
        keepUp()
    }

    private func keepUp() {
        let (state, timeline) = (world.history.state, world.timeline)
        guard state.remote.ancestors.isEmpty else {
            Chaos.end(in: world)
            world.isCalm = true
            point = world.archives?.restoredPoint
            return
        }
        timeline.after(random.time(1...400)) { [self] in keepUp() }
        if state.remote.restoration != nil, crashCount > 0 {
            crashCount -= 1
            timeline.mark(.restoreInterrupted)
            var chaos = Chaos(world: world, random: random.fork())
            chaos.cause(random.pick([.kill, .powerCut, .crashInFileCall, .blackout]))
        }
        guard let cluster = source.clusterID,
            state.remote.restoration == nil || random.happens(percent: 5)
        else { return }
        world.request("restore", &random) { node, done throws(Fault) in
            try node.remote.restore(
                RestoreRequest(cluster, point: nil, isConfirmed: true), then: done)
        } reply: { (_: Result<RestorePlan, Fault>) in
        }
    }

    /// Ends the new cluster.
    func end() {
        for machine in world.machines { world.switchOff(machine) }
        world.store?.ledgers.removeAll { $0 === world.archives }
    }
}
