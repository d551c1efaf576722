// SPDX-License-Identifier: Apache-2.0

public import Records

/// A member of a consumer group: an asynchronous sequence of records and assignment changes.
///
/// Created by ``CordwoodClient/withGroupConsumer(_:topics:pattern:options:_:)`` and iterated inside
/// its scope, by one task. Asking for the next event declares the previous one handled: its batch can
/// be committed automatically, and its revoked partitions are released. Delivery is at least once.
///
/// The sequence has no end. It survives the failover of leaders and of the coordinator, and throws on
/// cancellation, on a permanent error, or when its session has ended and the coordinator has been
/// unavailable for ``CordwoodClient/Configuration/retryTimeout``.
public struct GroupConsumer: Sendable, AsyncSequence {
    /// Records, or a change of the member's partitions.
    public enum Event: Sendable, Hashable {
        /// The member now owns these partitions too; precedes their records.
        case assigned([GroupPartition])
        /// Records of an owned partition.
        case records(ConsumedBatch)
        /// These partitions deliver no more records, and can be committed until the next event is
        /// requested. Only then can another member get them.
        case revoked([GroupPartition])
        /// The session may have ended, so other members may own these partitions; commits fail.
        ///
        /// The member joins again when the next event is requested.
        case lost([GroupPartition])
    }

    let offsets: MemberOffsets
    let commitsAutomatically: Bool

    /// The member id, as shown in descriptions of the group.
    public var memberID: String { offsets.memberID }

    /// Commits all batches delivered so far, and returns once that is durable.
    ///
    /// It also works in a cancelled task. Offsets of deleted topics are ignored.
    ///
    /// - Throws: ``CordwoodError/Code/memberFenced`` if the member has lost its partitions. The
    ///   iteration can continue, and reports them.
    public func commit() async throws(CordwoodError) {
        offsets.state.update { $0.finishBatch() }
        try await offsets.commit { $0.commitProcessed() }
    }

    /// Commits, for each partition, the offset of the next record to consume.
    ///
    /// This does not move the member's own position. Once retention has reset that position, a lower offset
    /// is committed as the offset of the reset.
    ///
    /// - Throws: ``CordwoodError/Code/memberFenced`` if the member does not own all the partitions.
    public func commit(_ next: [GroupPartition: Offset]) async throws(CordwoodError) {
        let grants = offsets.state.read { $0.ownership.grants }
        try await offsets.commit { $0.commit(next, under: grants) }
    }

    /// Creates an iterator; all iterators of a consumer share its events.
    public func makeAsyncIterator() -> Iterator { Iterator(consumer: self) }

    /// Iterates over events.
    public struct Iterator: AsyncIteratorProtocol {
        let consumer: GroupConsumer

        /// Waits for the next event.
        ///
        /// - Throws: ``CordwoodError/Code/cancelled`` when the task is cancelled.
        public mutating func next(
            isolation actor: isolated (any Actor)?
        ) async throws(CordwoodError) -> Event? {
            let state = consumer.offsets.state
            let isReleasing = state.update { member in
                member.finishBatch()
                return !member.ownership.releasing.isEmpty
            }
            if isReleasing, consumer.commitsAutomatically { await consumer.offsets.autoCommit() }
            while !Task.isCancelled {
                if let event = state.update({ $0.nextEvent(at: .now) }) { return try event.get() }
                await state.wait { $0.hasEvent }
            }
            throw CordwoodError(.cancelled, "reading was cancelled")
        }

        /// Waits for the next event.
        public mutating func next() async throws(CordwoodError) -> Event? {
            try await next(isolation: #isolation)
        }
    }
}

extension ConsumedBatch {
    /// The batch's partition, as a ``GroupConsumer`` names it in events and commits.
    public var groupPartition: GroupPartition { GroupPartition(topic: topic, partition: partition) }
}
