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
struct HistoryCheck {
    let leader: SourceMetadata.Leader
    /// The copy attempt for which the check is made.
    private let run: PartitionCopy.Run
    /// The end offset of the local log.
    private let logEnd: Offset
    /// The source's leader epoch of the last copied offset, if it is known.
    private let lastEpoch: Int32?

    private var copy: PartitionCopy { run.copy }
    private var partition: SourcePartition { SourcePartition(key: copy.key, leader: leader) }
    /// Whether the copy attempt still waits for the result of this check.
    private var isUndecided: Bool { run.isCurrent && copy.state == .checkingHistory }

    /// Begins the check for a copy attempt.
    ///
    /// If the source's metadata already shows a divergence, stops copying the partition and returns
    /// `nil`.
    static func begin(for run: PartitionCopy.Run, in metadata: SourceMetadata) throws(Fault)
        -> Self?
    {
        let copy = run.copy
        guard !metadata.hasRecreated(copy.topic) else {
            copy.stopAsDiverged(SourceMetadata.recreatedReason)
            return nil
        }
        let sourceTopic = try metadata.sourceTopic(of: copy.topic)
        let partition = metadata.partition(copy.key)
        guard let leader = partition.leader else {
            throw Fault(.unreachable, "the source has no available leader of \(partition.name)")
        }
        let position = copy.runPosition
        if let epoch = position.lastSourceEpoch, let leaderEpoch = leader.epoch, leaderEpoch < epoch {
            let reason =
                "the source's leader epoch is \(leaderEpoch), and records of epoch \(epoch) were copied"
            // Equal topic ids rule out a recreated topic, so the broker's metadata is stale.
            if sourceTopic.id != nil, copy.topic.sourceTopicID != nil {
                throw Fault(.unreachable, reason)
            }
            copy.stopAsDiverged(reason)
            return nil
        }
        copy.beginHistoryCheck()
        return HistoryCheck(
            leader: leader, run: run, logEnd: position.end, lastEpoch: position.lastSourceEpoch)
    }

    /// Runs the checks of partitions that have the same leader at the source.
    ///
    /// It first asks the leader where each partition's last copied leader epoch ends. It then asks
    /// for the log start offsets.
    static func perform(_ checks: [Self], at source: SourceCluster, in context: MirrorContext) {
        let asked = checks.compactMap { check in check.lastEpoch.map { (check: check, epoch: $0) } }
        source.ends(ofEpochs: asked.map(\.epoch), in: asked.map(\.check.partition)) { results in
            for ((check, epoch), result) in zip(asked, results) where check.isUndecided {
                do throws(Fault) {
                    try check.compare(epoch, with: result.get())
                } catch {
                    check.copy.fail(error.message, at: context.now)
                }
            }
            finish(checks.filter(\.run.isCurrent), at: source, in: context)
        }
    }

    /// Stops copying the partition if the source's end of a leader epoch shows a divergence.
    ///
    /// The logs have diverged if the source lacks `epoch`, the last epoch that was copied. They
    /// have also diverged if that epoch ends at the source before the local log's end.
    private func compare(_ epoch: Int32, with found: SourceCluster.EpochEnd?) throws(Fault) {
        guard let found else {
            throw Fault(.unreachable, "the source does not know where its epoch \(epoch) ends")
        }
        guard found.epoch < epoch || found.end < logEnd.rawValue else { return }
        copy.stopAsDiverged(
            "the source's epoch \(found.epoch) ends at offset \(found.end), but records of epoch \(epoch) were "
                + "copied up to \(logEnd)")
    }

    /// Reads the source's log start offsets, and lets the partitions that passed the check fetch.
    private static func finish(
        _ checks: [Self], at source: SourceCluster, in context: MirrorContext
    ) {
        source.offsets(at: .earliest, of: checks.map(\.partition)) { results in
            for (check, result) in zip(checks, results) where check.isUndecided {
                switch result {
                case .success(let start):
                    check.copy.endHistoryCheck(leader: check.leader, sourceStart: start)
                case .failure(let fault): check.copy.fail(fault.message, at: context.now)
                }
            }
        }
    }
}
