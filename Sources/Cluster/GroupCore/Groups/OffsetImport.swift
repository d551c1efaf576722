// SPDX-License-Identifier: Apache-2.0

/// Decides which offsets a group takes from the source of a mirror.
///
/// Invariant: an import never replaces the position of a consumer here, nor that of a later round.
struct OffsetImport {
    enum Verdict {
        case take
        /// A consumer here reads the partition, or has done so.
        case inUse
        /// A later round was applied.
        case outdated
    }

    private let round: UInt64
    private let offsets: OffsetTable
    private let pending: PendingOffsets
    /// The topics that members may read; `nil` for any.
    private let subscribed: Set<String>?
    private let committedUnderWay: Set<TopicPartition>
    private let laterUnderWay: Set<TopicPartition>

    init(_ round: UInt64, into group: Group, _ turn: Turn) {
        self.round = round
        offsets = group.offsets
        pending = group.projectedPending(turn)
        let membership = group.membership
        let isKnown =
            membership.protocolType == ConsumerGroup.protocolType
            && membership.subscribedTopics != nil
            && membership.consumer?.members.all.contains { $0.stored.subscription.pattern != nil }
                != true
        subscribed = membership.emptySince != nil ? [] : isKnown ? group.subscribedTopics : nil
        committedUnderWay = Set(turn.partitionsUnderWay(in: group.id) { $0.importRound == nil })
        laterUnderWay = Set(turn.partitionsUnderWay(in: group.id) { $0.isImported(after: round) })
    }

    func verdict(on entry: OffsetCommit.Entry) -> Verdict {
        let partition = TopicPartition(topic: entry.topic, partition: entry.partition)
        // The offset of a deleted topic with this name counts for nothing.
        let stored = offsets[partition].flatMap {
            $0.knownTopicID == nil || $0.knownTopicID == entry.topicID ? $0 : nil
        }
        let isLocalCommit = stored != nil && stored?.importRound == nil
        guard subscribed?.contains(entry.topic) == false, !isLocalCommit,
            pending.offsets(in: partition).isEmpty, !committedUnderWay.contains(partition)
        else { return .inUse }
        return stored?.isImported(after: round) == true || laterUnderWay.contains(partition)
            ? .outdated : .take
    }
}

extension CommittedOffset {
    /// Whether a mirror has imported the offset in a later round than `round`.
    fileprivate func isImported(after round: UInt64) -> Bool {
        importRound.map { $0 > round } ?? false
    }
}
