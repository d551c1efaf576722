// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import Records
internal import Replication

/// Records the source's ends of lagging partitions in the metadata log.
///
/// A forced promotion then skips the offsets that the source has given to records, even if no
/// leader has reached the source since a restart or an election.
final class SourceEndRecorder {
    private let context: MirrorContext
    /// The least milliseconds between two proposals.
    private let interval: Int64
    private var isProposing = false
    /// The earliest time of the next proposal; `nil` before the first one.
    private var nextTime: Int64?

    init(every interval: Int64, _ context: MirrorContext) {
        self.interval = interval
        self.context = context
    }

    /// Proposes the ends that are not recorded yet; a failed proposal is repeated later.
    func tick(_ copiers: [PartitionCopier]) {
        guard !isProposing, nextTime ?? context.now <= context.now else { return }
        let lagging = copiers.compactMap { copier in
            copier.unrecordedSourceEnd.map { (copier: copier, end: $0) }
        }
        guard !lagging.isEmpty else { return }
        let topics = SourceClient.groupByTopic(lagging, topic: \.copier.key.topic).map { _, items in
            let ends = items.map {
                MirroredTopic.SourceEnd(
                    partition: $0.copier.group.partition, offset: $0.end.rawValue)
            }
            return (topic: items[0].copier.topic.id, ends: ends)
        }
        isProposing = true
        nextTime = context.now + interval
        context.host.runOnControlPlane(
            { node, done throws(Fault) in try node.mirrors.record(topics, then: done) },
            then: { [self] _ in isProposing = false })
    }
}
