// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import GroupCore
internal import HostCore
internal import Records
internal import Replication
internal import SimulationCore

/// A consumer that commits ever higher offsets, for one of a few groups at a time.
final class Committer {
    private unowned let world: World
    private var random: SplitMix64
    private var next = Offset.zero

    init(in world: World) {
        self.world = world
        random = world.random.fork()
        resume()
    }

    private func resume() {
        let pause = 1 + random.exponential(mean: world.plan.clientPause)
        world.timeline.after(world.plan.delay(pause, from: world.timeline.now)) { [self] in
            guard !world.isCalm else { return }
            commit()
            resume()
        }
    }

    private func commit() {
        let running = world.running
        guard !running.isEmpty else { return }
        let (asked, group) = (random.pick(running), "g\(random.pick(0...2))")
        let log = CoordinatorHost.log(of: group, hasPeers: asked.hasPeers)
        guard let process = asked.control.node?.view.leader(of: log)?.server.flatMap(world.process),
            let state = process.control.node?.view.state
        else { return }
        let topics = state.topics.filter {
            $0.id != GroupsTopic.id && process.control.catalog.contains($0.id)
                && !MirrorWorkload.owns($0.name)
        }
        guard !topics.isEmpty else { return }
        next = Offset(next.rawValue + 1)
        let (topic, offset) = (random.pick(topics), next)
        let entry = OffsetCommit.Entry(
            topic: topic.name, topicID: topic.id.number, partition: 0, offset: offset,
            metadata: world.store == nil ? "" : "\(offset)")
        let request = GroupRequest.offsetCommit(OffsetCommit(groupID: group, entries: [entry]))
        process.coordinators.request(request, of: log) { [world] response, term in
            guard case .offsetCommit(let answer)? = response, answer.errors == [nil] else { return }
            process.trace("commits offset \(offset) of \(group) in \(topic.name)")
            world.offsets.noteCommit(offset, of: group, in: topic.id, log: log, term: term)
        }
    }
}
