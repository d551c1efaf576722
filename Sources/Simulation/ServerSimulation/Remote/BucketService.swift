// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication
internal import SimulatedDisk
internal import SimulationCore

/// The object store of a run: it has outages, loses objects, and work on it may pause for long.
final class BucketService {
    let bucket: SimulatedBucket
    /// The bucket as it would be without its losses, from which checks read.
    let intact = SimulatedBucket()
    /// The checks of the clusters that use the bucket.
    var ledgers: [ArchiveLedger] = []
    var copyLedgers: [CopyLedger] = []
    /// The keys that were lost or dropped, in that order.
    private(set) var lostKeys: [String] = []
    private let timeline: Timeline
    private let plan: RemotePlan
    private var random: SplitMix64
    /// When the faults end, and when the present outage does.
    private let duration: Int64
    private var outageEnd: Int64 = 0

    /// The longest pause before and after some work, in milliseconds.
    private static let pauseMax: Int64 = 5000

    init(_ plan: RemotePlan, _ timeline: Timeline, duration: Int64, random: SplitMix64) {
        (self.plan, self.timeline, self.duration, self.random) = (plan, timeline, duration, random)
        bucket = SimulatedBucket(seed: self.random.next(), intact: intact)
        tick()
    }

    private var isFaulty: Bool { timeline.now < duration }

    /// The time by which all work has ended that a fault has delayed.
    var faultsEnd: Int64 { duration + (plan.pausePercent > 0 ? Self.pauseMax : 0) }

    func lose(_ keys: [String]) {
        for key in keys { bucket.lose(key) }
        checkChanges()
    }

    private func tick() {
        timeline.after(random.time(1...3000)) { [self] in
            if bucket.landLateWrites() { timeline.mark(.lateObjectWrite) }
            checkChanges()
            if plan.failurePercent > 0, random.happens(percent: 10) {
                outageEnd = timeline.now + random.time(200...4000)
            }
            tick()
        }
    }

    /// Does work on the bucket after a delay, and continues after another one.
    func perform<Outcome>(
        at process: ServerProcess, _ work: @escaping () -> Outcome,
        then resume: @escaping (Outcome) -> Void
    ) {
        process.after(delay()) { [self] in
            bucket.failurePercent =
                !isFaulty ? 0 : timeline.now < outageEnd ? 100 : plan.failurePercent
            let outcome = work()
            bucket.failurePercent = 0
            checkChanges()
            process.after(delay()) { resume(outcome) }
        }
    }

    /// Continues after a step of an upload; at times only once its leader was deposed and leads again.
    func hold(_ step: UploadStep, at process: ServerProcess, then resume: @escaping () -> Void) {
        guard plan.deposePercent > 0, timeline.now + 3000 < duration,
            random.happens(percent: plan.deposePercent),
            let term = process.shards.replica(of: step.group)?.raft.term
        else { return resume() }
        process.shards.thread(of: step.group).stall(for: 3000)
        let deadline = timeline.now + 9000
        func look() {
            let replica = process.shards.replica(of: step.group)
            let leadsAgain = replica?.isReady == true && replica?.raft.term != term
            if leadsAgain || timeline.now >= deadline { resume() } else { process.after(100, look) }
        }
        look()
    }

    private func delay() -> Int64 {
        isFaulty && random.happens(percent: plan.pausePercent)
            ? random.time(0...Self.pauseMax) : random.exponential(mean: 3)
    }

    private func checkChanges() {
        let (lost, deleted) = (bucket.takeLost(), bucket.takeDeleted())
        for key in deleted {
            timeline.trace("deletes \(key)")
            timeline.mark(.objectSwept)
            for ledger in ledgers { ledger.checkDeletion(of: key) }
        }
        for key in lost { timeline.trace("the bucket loses \(key)") }
        if !lost.isEmpty, bucket.dropPercent > 0 { timeline.mark(.writeDropped) }
        lostKeys += lost
        for ledger in copyLedgers {
            if !lost.isEmpty { ledger.noteLoss() }
            if !deleted.isEmpty { ledger.checkAll() }
        }
    }
}
