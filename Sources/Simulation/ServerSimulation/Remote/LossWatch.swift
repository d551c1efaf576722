// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import ControlCore
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication
internal import SimulatedDisk

/// Checks that the status is not healthy while a leader's archive is incomplete, once an audit was due.
final class LossWatch {
    /// A time in which the controller, all leaders and the identity have stayed, without faults.
    private struct Calm {
        var terms: [RaftGroupID: Term]
        var token: UInt64?
        var start: Int64
    }

    /// Milliseconds between two looks.
    private static let pause: Int64 = 100
    /// Milliseconds by which a due audit may begin late: the control plane looks once a second.
    private static let tick: Int64 = 1000
    /// Milliseconds for the calls and commits of an audit, without faults.
    private static let workTime: Int64 = 1000

    private unowned let world: World
    private let store: BucketService
    private let points: RestorePointSettings
    private var calm: Calm?
    /// The time since which each flaw has been seen.
    private var flaws: [String: Int64] = [:]

    init(in world: World, _ store: BucketService, _ points: RestorePointSettings) {
        (self.world, self.store, self.points) = (world, store, points)
        tick()
    }

    /// The most milliseconds from a loss to the end of the next audit, which comes as often as a sweep.
    private var sweepTime: Int64 {
        Int64(points.pointsPerSweep) * points.interval + Self.tick + Self.workTime
    }

    private func tick() {
        world.timeline.after(Self.pause) { [self] in tick() }
        world.copies?.checkAll()
        let now = world.timeline.now
        guard now >= store.faultsEnd, let leaders else {
            (calm, flaws) = (nil, [:])
            return
        }
        let terms = Dictionary(leaders.map { ($0.group, $0.raft.term) }) { $1 }
        let token = world.history.state.remote.token
        let start = calm.flatMap { $0.terms == terms && $0.token == token ? $0.start : nil } ?? now
        calm = Calm(terms: terms, token: token, start: start)
        let found = leaders.compactMap(flaw)
        flaws = Dictionary(found.map { ($0, flaws[$0] ?? now) }) { $1 }
        guard
            let overdue = found.first(where: { now > max(flaws[$0] ?? now, start) + sweepTime }
            ),
            let problems = world.survey()?.health.problems
        else { return }
        world.timeline.mark(.lossReported)
        if problems.allSatisfy(\.isWarning) {
            world.timeline.fail("the status is healthy, although \(overdue)")
        }
    }

    /// Throws while an archive is incomplete, or the status has a problem with the bucket.
    func checkIsMended() throws(Convergence.Difference) {
        if let text = leaders?.lazy.compactMap(flaw).first {
            throw Convergence.Difference(text: text)
        }
        let problems = world.survey()?.health.problems ?? []
        if let problem = problems.first(where: { !$0.isWarning && $0.name.hasPrefix("bucket-") }) {
            throw Convergence.Difference(text: "the status says: \(problem.message)")
        }
    }

    /// The leaders of the metadata log and of all partitions; `nil` while one is missing.
    private var leaders: [Replica]? {
        let groups = world.history.state.topics.flatMap { topic in
            topic.placements.indices.map { RaftGroupID(topic: topic.id, partition: $0) }
        }
        let running = world.running
        let found = ([.metadata] + groups).compactMap { group in
            running.compactMap { $0.shards.replica(of: group) }.filter(\.isReady)
                .max { $0.raft.term < $1.raft.term }
        }
        return found.count > groups.count ? found : nil
    }

    /// Describes the first retained record that a read or a restore would not find in the bucket.
    private func flaw(of replica: Replica) -> String? {
        let (id, start) = (LogID(replica.group), replica.log.logStartOffset)
        guard var state = replica.log.archive, start < state.tailEnd.offset else { return nil }
        state.start = start
        let archive = LogArchive(of: id, state, from: UncachedSource(store.bucket))
        do throws(BucketError) {
            try archive.forEachObject { object, kind throws(BucketError) in
                _ = try store.bucket.get(ObjectKeys.key(of: object, kind, in: id), range: 0..<0)
            }
            let unread = (start..<max(start, replica.log.localStart)).uncovered(
                by: try archive.segments().map(\.offsets))
            return unread.first.map {
                "no object of \(id.text) has the evicted offset \($0.lowerBound)"
            }
        } catch {
            return "the archive of \(id.text) is incomplete: \(error)"
        }
    }
}
