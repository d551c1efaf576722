// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import GroupCore
internal import HostCore
internal import Records

/// Checks that a local log has not diverged from the source's log, using leader epochs (KIP-320).
///
/// The result holds only for the source's current leader. Later fetches carry that leader's epoch,
/// so any other leader rejects them.
struct DivergenceCheck {
    /// The partition's leader; without an epoch, the check begins by asking the leader for it.
    private(set) var leader: SourceMetadata.Leader
    /// The copy attempt for which the check is made.
    private let attempt: PartitionCopier.Attempt
    /// The end offset of the local log.
    private let logEnd: Offset
    /// The source's leader epoch of the last copied offset, if it is known.
    private let lastEpoch: Int32?

    private var copier: PartitionCopier { attempt.copier }
    private var partition: SourcePartition { SourcePartition(key: copier.key, leader: leader) }
    /// Whether the copy attempt still waits for the result of this check.
    private var isPending: Bool { attempt.isCurrent && copier.state == .checkingDivergence }

    /// Begins the check for a copy attempt.
    ///
    /// If the source's metadata already shows a divergence, stops copying the partition and returns
    /// `nil`.
    static func begin(for attempt: PartitionCopier.Attempt, in metadata: SourceMetadata)
        throws(Fault)
        -> Self?
    {
        let copier = attempt.copier
        guard !metadata.wasRecreated(copier.topic) else {
            copier.stopAsDiverged(SourceMetadata.recreatedReason)
            return nil
        }
        let sourceTopic = try metadata.sourceTopic(of: copier.topic)
        let partition = metadata.partition(copier.key)
        guard var leader = partition.leader else {
            throw Fault(.unreachable, "the source has no available leader of \(partition.name)")
        }
        let position = copier.attemptPosition
        if let epoch = position.lastSourceEpoch, let leaderEpoch = leader.epoch, leaderEpoch < epoch
        {
            // With equal topic ids, the topic was not recreated, so the broker's metadata is stale.
            guard sourceTopic.id == nil || copier.topic.sourceTopicID == nil else {
                throw Fault(.unreachable, reason(leaderEpoch: leaderEpoch, copied: epoch))
            }
            // Without ids, only the leader itself can tell stale metadata from a recreated topic.
            leader.epoch = nil
        }
        copier.beginDivergenceCheck()
        return DivergenceCheck(
            leader: leader, attempt: attempt, logEnd: position.end,
            lastEpoch: position.lastSourceEpoch)
    }

    private static func reason(leaderEpoch: Int32, copied: Int32) -> String {
        "the source's leader epoch is \(leaderEpoch), and records of epoch \(copied) were copied"
    }

    /// Runs the checks of partitions that have the same leader at the source.
    ///
    /// It asks the leader for its epoch where the metadata has none, then where each partition's
    /// last copied epoch ends, and then for the offsets at which copying can start.
    static func run(_ checks: [Self], at source: SourceClient, in context: MirrorContext) {
        let unsure = checks.filter { $0.leader.epoch == nil }
        let latest = SourceClient.OffsetSpec.latest.rawValue
        source.listOffsets(timestamp: latest, of: unsure.map(\.partition)) { results in
            var known = checks.filter { $0.leader.epoch != nil }
            for (check, result) in zip(unsure, results) where check.isPending {
                switch result {
                case .success(let end): known.append(check.adopting(leaderEpoch: end.epoch))
                case .failure(let fault): check.copier.failAttempt(fault.message, at: context.now)
                }
            }
            compareEpochEnds(known.filter(\.isPending), at: source, in: context)
        }
    }

    /// Returns the check with the epoch that the leader has stated.
    ///
    /// Copying stops if that epoch is below the last copied one.
    private func adopting(leaderEpoch: Int32?) -> Self {
        if let leaderEpoch, let lastEpoch, leaderEpoch < lastEpoch {
            copier.stopAsDiverged(Self.reason(leaderEpoch: leaderEpoch, copied: lastEpoch))
        }
        var check = self
        // Kafka 2.1 states no epoch. That of its metadata still fences the fetches, unless it is stale.
        let reported = leader.unreliableEpoch.flatMap { $0 < lastEpoch ?? 0 ? nil : $0 }
        check.leader.epoch = leaderEpoch ?? reported
        return check
    }

    private static func compareEpochEnds(
        _ checks: [Self], at source: SourceClient, in context: MirrorContext
    ) {
        let asked = checks.compactMap { check in check.lastEpoch.map { (check: check, epoch: $0) } }
        source.readEpochEnds(of: asked.map(\.epoch), in: asked.map(\.check.partition)) { results in
            for ((check, epoch), result) in zip(asked, results) where check.isPending {
                do throws(Fault) {
                    try check.stopIfDiverged(lastEpoch: epoch, sourceEnd: result.get())
                } catch {
                    check.copier.failAttempt(error.message, at: context.now)
                }
            }
            readStarts(checks.filter(\.isPending), at: source, in: context)
        }
    }

    /// Stops copying the partition if the source's answer about the end of `epoch` shows a
    /// divergence.
    ///
    /// The logs have diverged if the source lacks `epoch`, the last epoch that was copied. They
    /// have also diverged if the source's end offset of that epoch is below the local log's end.
    private func stopIfDiverged(lastEpoch epoch: Int32, sourceEnd found: SourceClient.EpochEnd?)
        throws(Fault)
    {
        guard let found else {
            throw Fault(.unreachable, "the source does not know where its epoch \(epoch) ends")
        }
        guard found.epoch < epoch || found.end < logEnd.rawValue else { return }
        copier.stopAsDiverged(
            "the source's epoch \(found.epoch) ends at offset \(found.end), but records of epoch \(epoch) were "
                + "copied up to \(logEnd)")
    }

    /// Reads the offsets at which copying can start, and lets fetching begin for the partitions that
    /// passed the check.
    ///
    /// That is the source's log start offset, unless a new log starts at the mirror's start time.
    private static func readStarts(
        _ checks: [Self], at source: SourceClient, in context: MirrorContext
    ) {
        var whole = checks
        if let time = context.mirror(source.name)?.startTime {
            whole = checks.filter { !$0.copier.mayStartAtTime }
            let timed = checks.filter(\.copier.mayStartAtTime)
            source.findOffsets(at: time, of: timed.map(\.partition)) {
                finish(timed, starts: $0, at: context.now)
            }
        }
        source.listOffsets(at: .earliest, of: whole.map(\.partition)) { [whole] in
            finish(whole, starts: $0, at: context.now)
        }
    }

    private static func finish(_ checks: [Self], starts: [Result<Offset, Fault>], at now: Int64) {
        for (check, result) in zip(checks, starts) where check.isPending {
            switch result {
            case .success(let start):
                check.copier.endDivergenceCheck(leader: check.leader, sourceStart: start)
            case .failure(let fault): check.copier.failAttempt(fault.message, at: now)
            }
        }
    }
}
