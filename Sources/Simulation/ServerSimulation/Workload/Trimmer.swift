// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import HostCore
internal import Records
internal import Replication
internal import SimulationCore

/// An operator who deletes records from the front of partitions.
final class Trimmer {
    private unowned let world: World
    private var random: SplitMix64

    init(in world: World) {
        self.world = world
        random = world.random.fork()
        resume()
    }

    private func resume() {
        world.timeline.after(world.plan.delay(random.time(1...3000), from: world.timeline.now)) {
            [self] in
            guard !world.isCalm else { return }
            trim()
            resume()
        }
    }

    private func trim() {
        guard !world.running.isEmpty else { return }
        let process = random.pick(world.running)
        let leaders = process.shards.replicas.filter {
            $0.isReady && $0.callers?.spec.folder != nil && $0.group.topic != GroupsTopic.id
                && $0.log.highWatermark > $0.log.logStartOffset
        }
        guard !leaders.isEmpty else { return }
        let leader = random.pick(leaders)
        let count = leader.log.highWatermark.distance(from: leader.log.logStartOffset)
        let offset = leader.log.logStartOffset.advanced(by: random.pick(1...count))
        process.trace("is asked to delete the records of \(leader.name) before \(offset)")
        world.records.noteTrim(of: leader.group, before: offset)
        process.shards.thread(of: leader.group).deleteRecords(of: leader.group, before: offset)
    }
}
