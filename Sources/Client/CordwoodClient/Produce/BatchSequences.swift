// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The position of a batch in its producer's sequence, by which a server recognizes a duplicate.
struct BatchSequence: Sendable, Hashable {
    let producerID: Int64
    let epoch: Int16
    /// The sequence number of the first record.
    let first: Int32
}

/// Numbers the batches of an idempotent producer (KIP-98).
///
/// In each partition a server takes only the batch that follows the last one, so a batch that fails
/// for good leaves a gap. The later ones then begin a new epoch, once the server has answered all
/// batches of the old one.
struct BatchSequences {
    /// The limit for unanswered batches of a partition: servers remember as many.
    static let unansweredMax = 5

    private struct Partition {
        var epoch: Int16 = 0
        var next: Int32 = 0
        /// Numbered batches without a final answer.
        var unansweredCount = 0
        var hasGap = false
    }

    private let producerID: Int64
    private var partitions: [Partition]

    init(producerID: Int64, partitionCount: Int) {
        self.producerID = producerID
        partitions = Array(repeating: Partition(), count: partitionCount)
    }

    /// Numbers a batch, unless it has a number.
    ///
    /// - Returns: Whether the batch can be sent now.
    mutating func number(_ batch: inout SealedBatch) -> Bool {
        guard batch.sequence == nil else { return true }
        var partition = partitions[batch.partition]
        if partition.hasGap {
            guard partition.unansweredCount == 0 else { return false }
            // After 32,767 gaps batches go without a number, as those of other producers.
            guard partition.epoch < .max else { return true }
            partition = Partition(epoch: partition.epoch + 1)
        }
        batch.sequence = BatchSequence(
            producerID: producerID, epoch: partition.epoch, first: partition.next)
        // Sequence numbers continue with 0 after 2^31 - 1.
        partition.next = Int32((Int64(partition.next) + Int64(batch.recordCount)) & 0x7fff_ffff)
        partition.unansweredCount += 1
        partitions[batch.partition] = partition
        return true
    }

    /// Notes the final answer for a batch, or that the producer has given it up.
    mutating func settle(_ batch: SealedBatch, isStored: Bool) {
        guard batch.sequence != nil else { return }
        partitions[batch.partition].unansweredCount -= 1
        if !isStored { partitions[batch.partition].hasGap = true }
    }
}

extension BatchBuffer {
    /// Returns a copy of the batch with its sequence number.
    func numbered(_ sequence: BatchSequence) -> BatchBuffer {
        let copy = BatchBuffer(copying: bytes)
        BatchHeader.number(
            copy.mutableBytes, producerID: sequence.producerID, epoch: sequence.epoch,
            baseSequence: sequence.first)
        return copy
    }
}
