// SPDX-License-Identifier: Apache-2.0

internal import Replication
internal import Synchronization

/// The partitions with a replica on this server, open or failed.
///
/// Any thread may call.
final class PartitionTable: Sendable {
    private let entries = Mutex<[RaftGroupID: (partition: Partition, isOfTopic: Bool)]>([:])

    subscript(group: RaftGroupID) -> Partition? { entries.withLock { $0[group]?.partition } }

    /// All partitions, in no order.
    var all: [Partition] { entries.withLock { $0.values.map(\.partition) } }

    /// The partitions of topics, sorted by group.
    var ofTopics: [Partition] {
        entries.withLock { $0.values.filter(\.isOfTopic).map(\.partition) }
            .sorted { $0.group < $1.group }
    }

    func add(_ partition: Partition, isOfTopic: Bool) {
        let earlier = entries.withLock {
            $0.updateValue((partition, isOfTopic), forKey: partition.group)
        }
        precondition(earlier == nil, "\(partition.name) is opened before its release")
    }

    func remove(_ group: RaftGroupID) -> Partition? {
        entries.withLock { $0.removeValue(forKey: group)?.partition }
    }
}
