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
    let leader: SourceMetadata.Leader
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
        guard let leader = partition.leader else {
            throw Fault(.unreachable, "the source has no available leader of \(partition.name)")
        }
        let position = copier.attemptPosition
        if let epoch = position.lastSourceEpoch, let leaderEpoch = leader.epoch, leaderEpoch < epoch
        {
            let reason =
                "the source's leader epoch is \(leaderEpoch), and records of epoch \(epoch) were copied"
            // The topic ids are known and equal, so the topic was not recreated. The lower epoch
            // then only means that the broker's metadata is stale.
            if sourceTopic.id != nil, copier.topic.sourceTopicID != nil {
                throw Fault(.unreachable, reason)
            }
            copier.stopAsDiverged(reason)
            return nil
        }
        copier.beginDivergenceCheck()
        return DivergenceCheck(
            leader: leader, attempt: attempt, logEnd: position.end,
            lastEpoch: position.lastSourceEpoch)
    }

    /// Runs the checks of partitions that have the same leader at the source.
    ///
    /// It first asks the leader where each partition's last copied leader epoch ends. It then asks
    /// for the log start offsets.
    static func run(_ checks: [Self], at source: SourceClient, in context: MirrorContext) {
        let asked = checks.compactMap { check in check.lastEpoch.map { (check: check, epoch: $0) } }
        source.readEpochEnds(of: asked.map(\.epoch), in: asked.map(\.check.partition)) { results in
            for ((check, epoch), result) in zip(asked, results) where check.isPending {
                do throws(Fault) {
                    try check.stopIfDiverged(lastEpoch: epoch, sourceEnd: result.get())
                } catch {
                    check.copier.failAttempt(error.message, at: context.now)
                }
            }
            readLogStartOffsets(checks.filter(\.attempt.isCurrent), at: source, in: context)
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

    /// Reads the source's log start offsets, and lets fetching begin for the partitions that passed
    /// the check.
    private static func readLogStartOffsets(
        _ checks: [Self], at source: SourceClient, in context: MirrorContext
    ) {
        source.listOffsets(at: .earliest, of: checks.map(\.partition)) { results in
            for (check, result) in zip(checks, results) where check.isPending {
                switch result {
                case .success(let start):
                    check.copier.endDivergenceCheck(leader: check.leader, sourceStart: start)
                case .failure(let fault): check.copier.failAttempt(fault.message, at: context.now)
                }
            }
        }
    }
}
