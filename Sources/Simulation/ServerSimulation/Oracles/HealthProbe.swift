// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import Faults
internal import HostCore
internal import Records
internal import Replication
internal import SimulationCore

/// Checks what "healthy" promises: any one server can stop without stopping a group of three replicas.
struct HealthProbe {
    let world: World

    /// Milliseconds in which the status has to become healthy, and in which the groups have to go on.
    private static let (healingMax, progressMax): (Int64, Int64) = (120_000, 8000)

    private var timeline: Timeline { world.timeline }

    /// Kills a random server, or hangs one of its shards, at the first moment at which the status is
    /// healthy.
    func run() {
        let deadline = timeline.now + Self.healingMax
        while timeline.failure == nil {
            // A mirror that has stopped waits for its operator.
            let problems = world.survey()?.health.problems.filter {
                !$0.isWarning && !$0.name.hasPrefix("mirror-")
            }
            // Damage that no server has found yet is beyond the status.
            if problems?.isEmpty == true, !world.machines.contains(where: hasLatentDamage) { break }
            guard timeline.now < deadline else {
                return timeline.fail(
                    "the status stays unhealthy: \(problems?.first?.message ?? "")")
            }
            timeline.run(until: timeline.now + 100)
        }
        guard timeline.failure == nil, world.running.count >= 3 else { return }
        let victim = world.random.pick(world.running)
        var waiting = promisedGroups()
        let hangs = victim.shards.threads.count > 1 && world.random.happens(percent: 50)
        victim.trace("\(hangs ? "hangs" : "is killed") in a healthy cluster")
        if hangs {
            world.random.pick(victim.shards.threads).stall(for: Self.progressMax + 1000)
            timeline.mark(.shardHung)
            // The groups of the other shards work until the server falls silent.
            timeline.run(until: timeline.now + 1000)
        } else {
            world.switchOff(victim.machine)
        }
        let end = timeline.now + Self.progressMax
        while !waiting.isEmpty, timeline.now < end {
            for group in waiting { confirm(group) { waiting.removeAll { $0 == group } } }
            timeline.run(until: timeline.now + 500)
        }
        if let group = waiting.first {
            timeline.fail(
                "a healthy cluster cannot do without \(victim.name): \(group) has stopped")
        }
        timeline.mark(.healthProbed)
        world.switchOn(victim.machine)
    }

    private func hasLatentDamage(_ machine: Machine) -> Bool {
        machine.isDamaged && !world.isHealed(machine)
    }

    /// The groups that have three voters, or are to get them.
    private func promisedGroups() -> [RaftGroupID] {
        let state = world.history.state
        let growsToThree = state.servers.count { $0.mode == .open } >= 3
        return (growsToThree ? [.metadata] : [])
            + state.topics.flatMap { topic in
                topic.placements.indices.filter {
                    topic.placements[$0].wanted.voters.count >= 3
                        || (topic.replicaCount(of: topic.placements[$0]) == .auto && growsToThree)
                }
                .map { RaftGroupID(topic: topic.id, partition: $0) }
            }
    }

    private func confirm(_ group: RaftGroupID, then finish: @escaping () -> Void) {
        for process in world.running
        where process.shards.replica(of: group)?.isReady == true {
            process.shards.thread(of: group).confirmLeadership(of: group) {
                if case .success = $0 { finish() }
            }
        }
    }
}
