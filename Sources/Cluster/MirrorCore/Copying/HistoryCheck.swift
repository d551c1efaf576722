// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import Faults
internal import GroupCore
internal import HostCore
internal import Records

/// The question to a source's leader whether it has the history that a log here has copied (KIP-320).
///
/// Fetches then name this leader's epoch, so that no other one answers them.
struct HistoryCheck {
    let leader: SourceLayout.Leader
    private let copy: PartitionCopy
    private let run: PartitionCopy.Run
    /// The log's end, and the source's epoch of the offset before it.
    private let (end, epoch): (Offset, Int32)

    /// `nil` if the layout alone shows that the partition has diverged.
    init?(of copy: PartitionCopy, _ run: PartitionCopy.Run, in layout: SourceLayout) throws(Fault) {
        guard !layout.hasRecreated(copy.topic) else {
            run.stop = (.diverged, SourceLayout.recreation)
            return nil
        }
        let (original, partition) = (
            try layout.original(of: copy.topic), layout.partition(copy.key)
        )
        guard let leader = partition.leader else {
            throw Fault(.unreachable, "the source has no available leader of \(partition.name)")
        }
        (self.leader, self.copy, self.run) = (leader, copy, run)
        (end, epoch) = (copy.position?.end ?? run.next, copy.lastEpoch)
        guard leader.epoch >= 0, leader.epoch < epoch else { return }
        let reason =
            "the source's leader epoch is \(leader.epoch), and records of epoch \(epoch) were copied"
        // With the same id it is the same topic, and the broker is out of date.
        guard original.id == 0 || copy.topic.mirror?.sourceID == 0 else {
            throw Fault(.unreachable, reason)
        }
        run.stop = (.diverged, reason)
        return nil
    }

    private var partition: SourcePartition { SourcePartition(key: copy.key, leader: leader) }

    /// Asks one broker, and verifies, stops or fails the runs.
    static func run(_ checks: [HistoryCheck], at source: SourceCluster, in context: MirrorContext) {
        func each<Value>(
            _ checks: [HistoryCheck], _ results: [Result<Value, Fault>],
            _ judge: (HistoryCheck, Value) throws(Fault) -> Void
        ) {
            for (check, result) in zip(checks, results)
            where check.copy.run === check.run && check.run.stop == nil {
                do throws(Fault) { try judge(check, result.get()) } catch {
                    check.copy.fail(error.message, at: context.now)
                }
            }
        }
        for check in checks { check.run.isAsking = true }
        let known = checks.filter { $0.epoch != MirrorMark.noEpoch }
        source.ends(ofEpochs: known.map(\.epoch), in: known.map(\.partition)) { ends in
            each(known, ends) { check, end throws(Fault) in try check.judge(end: end) }
            let open = checks.filter { $0.copy.run === $0.run }
            source.offsets(at: .earliest, of: open.map(\.partition)) { starts in
                for check in checks { check.run.isAsking = false }
                each(open, starts) { $0.judge(start: $1) }
            }
        }
    }

    private func judge(end found: (epoch: Int32, end: Int64)) throws(Fault) {
        guard found.epoch >= 0, found.end >= 0 else {
            throw Fault(.unreachable, "the source does not know where its epoch \(epoch) ends")
        }
        guard found.epoch < epoch || found.end < end.rawValue else { return }
        run.stop = (
            .diverged,
            "the source's epoch \(found.epoch) ends at offset \(found.end), but records of epoch \(epoch) were "
                + "copied up to \(end)"
        )
    }

    private func judge(start: Offset) {
        // Without an epoch only this shows a source that ends before the log does.
        if epoch == MirrorMark.noEpoch, let refused = copy.refused, refused.epoch == leader.epoch,
            refused.offset == run.next, start <= run.next
        {
            run.stop = (.diverged, "the source ends before offset \(run.next)")
        } else {
            run.verified = (leader, start)
        }
    }
}
