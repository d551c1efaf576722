// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The state of one idempotent producer: its epoch and its last batches (KIP-98).
///
/// A producer has up to five batches in flight and retries each until it is acknowledged, so five
/// batches are enough to detect every duplicate. They are stored inline, so that recording one
/// allocates nothing.
struct ProducerWindow: Sendable {
    /// The maximum number of batches.
    static let batchesMax = 5

    struct Batch: Sendable, Equatable {
        var firstSequence: Int32
        var lastSequence: Int32
        var baseOffset: Offset
    }

    /// The producer epoch, which is higher for each new instance of the producer.
    private(set) var epoch: Int16
    /// The number of batches.
    private(set) var count = 0
    private var slots: InlineArray<5, Batch>
    /// The log's ``Log/producerTime`` at the producer's last append.
    var lastUse: Timestamp

    init(epoch: Int16, lastUse: Timestamp) {
        self.epoch = epoch
        self.lastUse = lastUse
        slots = InlineArray(
            repeating: Batch(firstSequence: 0, lastSequence: 0, baseOffset: .zero))
    }

    /// The batch with this number, counted from the oldest.
    func batch(_ number: Int) -> Batch {
        precondition(number < count, "batch \(number) of \(count)")
        return slots[number]
    }

    /// The last batch.
    var newest: Batch { batch(count - 1) }

    /// Whether the batch at an offset is one of these.
    func hasBatch(at offset: Offset) -> Bool {
        (0..<count).contains { slots[$0].baseOffset == offset }
    }

    /// The next sequence number; wraps from 2^31 - 1 to 0.
    static func next(_ sequence: Int32) -> Int32 { sequence == .max ? 0 : sequence + 1 }

    /// Whether a batch begins with a sequence number that its producer's epoch has used.
    func isPast(_ header: BatchHeader) -> Bool {
        guard header.producerEpoch == epoch, count > 0 else { return false }
        // The numbers wrap, so half of them count as past.
        return (slots[count - 1].lastSequence &- header.baseSequence) & .max < 1 << 30
    }

    /// Checks a batch before it is appended.
    func judge(_ header: BatchHeader) -> ProducerVerdict {
        let first = header.baseSequence
        guard header.producerEpoch >= epoch else {
            return .refused(.staleEpoch(current: epoch, received: header.producerEpoch))
        }
        guard header.producerEpoch == epoch else {
            return first == 0 ? .new : .refused(.outOfOrder(expected: 0, received: first))
        }
        let last = header.lastSequence
        // Start with the newest batch, which is the most likely to be retried.
        for number in (0..<count).reversed()
        where slots[number].firstSequence == first && slots[number].lastSequence == last {
            return .duplicate(slots[number].baseOffset)
        }
        guard count > 0 else { return .new }
        let expected = Self.next(slots[count - 1].lastSequence)
        return first == expected ? .new : .refused(.outOfOrder(expected: expected, received: first))
    }

    /// Records an appended batch.
    ///
    /// - Parameter batchesMax: The number of batches to keep; older ones are dropped.
    mutating func note(
        _ header: BatchHeader, at baseOffset: Offset, now: Timestamp, batchesMax: Int
    ) {
        if header.producerEpoch != epoch {
            epoch = header.producerEpoch
            count = 0
        }
        add(
            Batch(
                firstSequence: header.baseSequence,
                lastSequence: header.lastSequence,
                baseOffset: baseOffset),
            batchesMax: batchesMax)
        lastUse = now
    }

    /// Removes the batches from an offset on, which may leave none.
    ///
    /// - Parameter replayed: The window by the frames before that offset. It only supplies the batches
    ///   that the removed ones displaced, since frames may be deleted or damaged.
    mutating func truncate(at offset: Offset, refillingFrom replayed: ProducerWindow?) {
        guard newest.baseOffset >= offset else { return }
        var kept = (0..<count).map(batch).filter { $0.baseOffset < offset }
        if let replayed, kept.isEmpty || replayed.epoch == epoch {
            let end = kept.first?.baseOffset ?? offset
            kept = (0..<replayed.count).map(replayed.batch).filter { $0.baseOffset < end } + kept
            epoch = replayed.epoch
        }
        count = 0
        for batch in kept { add(batch) }
    }

    /// Adds a batch as the newest one.
    mutating func add(_ batch: Batch, batchesMax: Int = Self.batchesMax) {
        precondition((1...Self.batchesMax).contains(batchesMax), "a window of \(batchesMax)")
        while count >= batchesMax {
            for number in 1..<count { slots[number - 1] = slots[number] }
            count -= 1
        }
        slots[count] = batch
        count += 1
    }
}

/// The result of checking a batch of an idempotent producer.
enum ProducerVerdict: Equatable {
    /// The batch follows the last one.
    case new
    /// The batch is in the log already, at this offset.
    case duplicate(Offset)
    case refused(ProducerError)
}

/// The reason for refusing a batch of an idempotent producer.
public enum ProducerError: Error, Sendable, Equatable {
    /// The sequence number does not follow the last batch, so a batch in between is missing.
    case outOfOrder(expected: Int32, received: Int32)
    /// A newer instance of the producer has taken over the id.
    case staleEpoch(current: Int16, received: Int16)
    /// The batch belongs to a transaction that is not open in this log.
    case notAdmitted
    /// The producer has an open transaction, and the batch is not part of it.
    case inTransaction
    /// An earlier transaction of the producer has no marker yet.
    case earlierTransactionOpen
    /// The log has as many open transactions as it allows.
    case tooManyTransactions(limit: Int)
}

extension ProducerError: CustomStringConvertible {
    /// A short description of the error.
    public var description: String {
        switch self {
        case .outOfOrder(let expected, let received):
            "out-of-order sequence number \(received), expected \(expected)"
        case .staleEpoch(let current, let received):
            "producer epoch \(received) is older than the current epoch \(current)"
        case .notAdmitted: "the batch belongs to no open transaction"
        case .inTransaction: "the producer has an open transaction, and the batch is not part of it"
        case .earlierTransactionOpen: "an earlier transaction of the producer is still open"
        case .tooManyTransactions(let limit):
            "the partition has reached its limit of \(limit) open transactions"
        }
    }
}
