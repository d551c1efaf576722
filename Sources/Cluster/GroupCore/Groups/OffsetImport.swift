// SPDX-License-Identifier: Apache-2.0

/// Decides which offsets a group takes from the source of a mirror.
///
/// Invariant: an import never replaces the offset of a later round, or of a topic that members read.
/// It replaces the commit of a consumer here only if the request says so.
struct OffsetImport {
    enum Verdict {
        case take
        /// A consumer here reads the partition, or has done so.
        case inUse
        /// A later round was applied.
        case outdated
    }

    private let round: UInt64
    private let overwrites: Bool
    private let offsets: OffsetTable
    private let pending: PendingOffsets
    /// The topics that members may read; `nil` for any.
    private let subscribed: Set<String>?
    private let committedUnderWay: Set<TopicPartition>
    private let laterUnderWay: Set<TopicPartition>

    init(_ round: UInt64, overwrites: Bool, into group: Group, _ turn: Turn) {
        self.round = round
        self.overwrites = overwrites
        offsets = group.offsets
        pending = group.projectedPending(turn)
        subscribed = group.topicsInUse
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
        let isOwn = isLocalCommit || committedUnderWay.contains(partition)
        guard subscribed?.contains(entry.topic) == false, overwrites || !isOwn,
            pending.offsets(in: partition).isEmpty
        else { return .inUse }
        return stored?.isImported(after: round) == true || laterUnderWay.contains(partition)
            ? .outdated : .take
    }
}

extension Group {
    /// The topics that members may read; `nil` for any.
    var topicsInUse: Set<String>? {
        guard membership.emptySince == nil else { return [] }
        guard !isShare else { return subscribedTopics }
        let isKnown =
            membership.protocolType == ConsumerGroup.protocolType
            && membership.subscribedTopics != nil
            && membership.consumer?.members.all.contains { $0.stored.subscription.pattern != nil }
                != true
        return isKnown ? subscribedTopics : nil
    }

    func markTopicsInUse(_ answer: inout OffsetFetch.Answer) {
        let inUse = topicsInUse
        for (index, topic) in answer.topics.enumerated() {
            answer.topics[index].isInUse = inUse?.contains(topic.name) != false
        }
    }
}

extension CommittedOffset {
    /// Whether a mirror has imported the offset in a later round than `round`.
    fileprivate func isImported(after round: UInt64) -> Bool {
        importRound.map { $0 > round } ?? false
    }
}
