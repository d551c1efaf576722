// SPDX-License-Identifier: Apache-2.0

package import Faults
package import HostCore
package import Records
internal import Threading
package import Traces

/// Appends to several partitions, for which each log thread is woken once, when the value ends.
///
/// A thread that is woken for the first batch of a request syncs that one alone, and the request
/// then waits for a second sync.
package struct AppendGroup: ~Copyable {
    private var shards: [LogShard] = []

    package init() {}

    /// Queues a batch like ``Partition/append(_:trace:completion:)``.
    package mutating func append(
        _ batch: BatchBuffer, to partition: Partition, trace: TraceContext?,
        as part: TransactionPart? = nil,
        completion: @escaping @Sendable (Result<Appended, Fault>) -> Void
    ) {
        partition.append(
            batch, inTerm: nil, trace: trace, wakes: false, as: part, completion: completion)
        if !shards.contains(where: { $0 === partition.shard }) { shards.append(partition.shard) }
    }

    deinit {
        for shard in shards { shard.queue.wake() }
    }
}
