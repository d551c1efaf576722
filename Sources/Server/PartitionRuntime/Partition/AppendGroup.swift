// SPDX-License-Identifier: Apache-2.0

package import Faults
internal import Threading
package import Traces

/// The caller of several appends, which needs no callback for each of them.
package protocol AppendReceiver: AnyObject, Sendable {
    /// Takes the outcome of the batch at a place; called once for each, on any thread.
    func complete(_ index: Int, with outcome: Result<Appended, Fault>)
}

/// The destination of one batch's outcome.
struct AppendReply: Sendable {
    let receiver: any AppendReceiver
    let index: Int
    let pipeline: AppendPipeline?
    /// The pipeline's round when the batch was queued.
    let round: AppendPipeline.Round?

    init(receiver: any AppendReceiver, index: Int = 0, pipeline: AppendPipeline? = nil) {
        self.receiver = receiver
        self.index = index
        self.pipeline = pipeline
        round = pipeline?.round
    }

    func complete(_ outcome: Result<Appended, Fault>) {
        if case .failure(let fault) = outcome { pipeline?.note(fault) }
        receiver.complete(index, with: outcome)
    }

    func refuseAsEarly() {
        pipeline?.noteEarlyBatch()
        receiver.complete(index, with: .failure(.earlyBatch))
    }
}

/// Appends to several partitions, of which each log thread learns in one command, when the value ends.
///
/// A thread that learns of the first batch of a request syncs that one alone, and the request then
/// waits for a second sync.
package struct AppendGroup: ~Copyable {
    /// The size of batches after which the threads learn of them earlier, in bytes.
    ///
    /// The appends of other callers to these partitions wait as long.
    private static let bytesMax = 256 << 10

    private var unannounced: [(shard: LogShard, partitions: [Partition])] = []
    private var byteCount = 0
    private let pipeline: AppendPipeline?

    package init(in pipeline: AppendPipeline? = nil) { self.pipeline = pipeline }

    /// Queues a batch that the partition has validated.
    package mutating func append(
        _ batch: CheckedBatch, to partition: Partition, trace: TraceContext?,
        for receiver: any AppendReceiver, index: Int
    ) {
        byteCount += batch.receivedSize
        let reply = AppendReply(receiver: receiver, index: index, pipeline: pipeline)
        if partition.queue(batch, inTerm: nil, trace: trace, reply: reply) {
            if let known = unannounced.firstIndex(where: { $0.shard === partition.shard }) {
                unannounced[known].partitions.append(partition)
            } else {
                unannounced.append((partition.shard, [partition]))
            }
        }
        guard byteCount >= Self.bytesMax else { return }
        announce()
        (unannounced, byteCount) = ([], 0)
    }

    deinit { announce() }

    private func announce() {
        for (shard, partitions) in unannounced { shard.queue.push(.ready(partitions)) }
    }
}
