// SPDX-License-Identifier: Apache-2.0

package import Records

/// An offset that a transaction has written, and that counts once the transaction commits.
public struct PendingOffset: Sendable, Equatable {
    package var transaction: TransactionIdentity
    /// Higher for a later write to the group.
    package var order: UInt64
    package var committed: CommittedOffset
}

/// The place of a pending offset in its group.
struct PendingKey: ExactKey, Equatable {
    var partition: TopicPartition
    var producerID: Int64

    func isSame(as other: Self) -> Bool { self == other }

    func precedes(_ other: Self) -> Bool {
        partition == other.partition ? producerID < other.producerID : partition < other.partition
    }
}

/// The pending offsets of a group.
struct PendingOffsets: Sendable {
    private var offsets = SortedMap<PendingKey, PendingOffset>()

    var isEmpty: Bool { offsets.isEmpty }
    var count: Int { offsets.count }
    var all: some Sequence<(key: PendingKey, offset: PendingOffset)> {
        zip(offsets.keys, offsets.values).lazy.map { (key: $0, offset: $1) }
    }

    /// The order of the next write.
    var nextOrder: UInt64 { offsets.values.reduce(0) { max($0, $1.order) } &+ 1 }

    /// Sets a pending offset; `nil` deletes it.
    mutating func set(_ key: PendingKey, _ offset: PendingOffset?) {
        if let offset { offsets.set(key, offset) } else { offsets.remove(key) }
    }

    /// The open transaction of a producer.
    func transaction(of producerID: Int64) -> TransactionIdentity? {
        offsets.values.first { $0.transaction.producer.id == producerID }?.transaction
    }

    /// The pending offsets of all producers in a partition.
    func offsets(in partition: TopicPartition) -> ArraySlice<PendingOffset> {
        let first = offsets.position(of: PendingKey(partition: partition, producerID: .min))
        let count = offsets.keys[first...].prefix { $0.partition == partition }.count
        return offsets.values[first..<(first + count)]
    }

    /// The records that delete the pending offsets of a partition up to an order: the later write wins.
    func deletions(in partition: TopicPartition, of group: String, through order: UInt64 = .max)
        -> [GroupRecord]
    {
        offsets(in: partition).filter { $0.order <= order }.map {
            .pending(group: group, partition, producerID: $0.transaction.producer.id, nil)
        }
    }
}
