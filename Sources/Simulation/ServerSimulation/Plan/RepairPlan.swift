// SPDX-License-Identifier: Apache-2.0

internal import SimulationCore

/// The damage to files that a seed draws, and its checks of the cluster's health.
struct RepairPlan {
    let damagesFiles: Bool
    /// The most terms that a replica knows at its start.
    let termsMax: Int
    /// Whether a server is stopped as soon as the status says that the cluster is healthy.
    let probesHealth: Bool
    /// Whether a server joins just before that.
    let joinsFirst: Bool
    /// Whether all topics have three replicas or more, so that any file of a server may be damaged.
    let replicatesAll: Bool

    init(_ random: inout SplitMix64, serverCount: Int, damages: Bool?) {
        damagesFiles = (damages ?? random.happens(percent: 35)) && serverCount >= 3
        termsMax = random.pick([1, 2, 1024, 1024])
        probesHealth = random.happens(percent: 20)
        joinsFirst = random.happens(percent: 50)
        replicatesAll = damagesFiles && random.happens(percent: 80)
    }

    /// Adds damage to the other acts, also while the clients are idle.
    ///
    /// Leaves out the acts that take copies away, so that the damaged ones stay a minority.
    func acts(
        with others: [PlannedFault<ActKind>], _ random: inout SplitMix64, duration: Int64
    ) -> [PlannedFault<ActKind>] {
        guard damagesFiles else { return others }
        let damages = PlannedFault<ActKind>.draw(&random, duration: duration, countMax: 40) {
            kind, _ in kind == .damage ? kind.interval : nil
        }
        return others.filter { ![.wipe, .loseServers, .drain].contains($0.kind) } + damages
    }
}
