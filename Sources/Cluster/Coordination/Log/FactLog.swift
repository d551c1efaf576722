// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
package import Faults
internal import GroupCore
package import Records
package import Replication

/// Identifies a batch that a ``CoordinatorNode`` has asked its owner to append.
package struct BatchID: Sendable, Hashable {
    var number: UInt64
    /// The batch's right to the space that is left on a full disk.
    package var claim: ReserveClaim
}

/// The offsets of an appended batch, once it is committed, or the reason why it may not be.
package typealias AppendResult = Result<Range<Offset>, Fault>

/// Orders the appends to a coordinator's log, and replaces old facts by snapshots.
///
/// A snapshot repeats the facts that hold:
///
/// ```
/// old facts … │ first fact of the snapshot … last │ new facts …
///             ▲ the log start, once the last is durable
/// ```
///
/// A replay of old facts and then a snapshot, complete or not, gives the same state as the old
/// facts alone. So a crash during a snapshot is harmless. But no other fact may come between a
/// snapshot's records: new facts wait here until all of them are appended.
struct FactLog: Sendable {
    /// A task for the owner of the log.
    enum Output: Sendable {
        case append(BatchBuffer, BatchID)
        case moveLogStart(Offset)
        case snapshotFailed(Fault)
    }

    /// The outcome of an append.
    struct Outcome: Sendable {
        var token: AppendToken
        /// `nil` if the facts are durable.
        var fault: Fault?
    }

    private struct Sent {
        var id: BatchID
        var token: AppendToken
        var size: Int
        var outcome: Outcome?
    }

    private struct Snapshot {
        var unsent: Deque<BatchBuffer>
        var size: Int
        /// The bytes of the parts that were sent.
        var sentSize = 0
        /// Parts that were appended and are not durable yet.
        var underWay: [BatchID] = []
        /// The new log start: the first offset of the snapshot.
        var start: Offset?
        var hasFailed = false
    }

    /// Limit of snapshot parts in flight.
    static let partsUnderWayMax = 16
    /// Least growth in bytes before a snapshot is written on a full disk.
    static let fullDiskSnapshotSizeMin = 256 << 10

    private let snapshotSizeMin: Int
    private var outputs: [Output] = []
    private var batchCount: UInt64 = 0
    private var waiting: Deque<(batch: BatchBuffer, token: AppendToken, claim: ReserveClaim)> = []
    /// Appends in flight, in order.
    private var underWay: Deque<Sent> = []
    private var snapshot: Snapshot?
    /// The offset after the last record that is known to be durable.
    private var end = Offset.zero
    /// The bytes of the last snapshot, or of the facts that held after the replay.
    private var snapshotSize = 0
    private var sizeSinceSnapshot = 0
    private var isDiskFull = false

    /// - Parameter snapshotSizeMin: Least growth in bytes before a snapshot is written.
    init(snapshotSizeMin: Int) {
        self.snapshotSizeMin = snapshotSizeMin
    }

    /// Sets the snapshot limits from the log's size and that of the facts that hold.
    mutating func finishReplay(end: Offset, logSize: Int, factsSize: Int) {
        self.end = end
        snapshotSize = factsSize
        sizeSinceSnapshot = max(0, logSize - factsSize)
    }

    /// Returns the outputs since the last call, in order.
    mutating func takeOutputs() -> [Output] {
        defer { outputs = [] }
        return outputs
    }

    /// Whether no append and no snapshot is pending.
    var isIdle: Bool { waiting.isEmpty && underWay.isEmpty && snapshot == nil }

    // MARK: Appending

    /// Appends facts: all of them or none.
    mutating func append(
        _ facts: [Fact], token: AppendToken, at time: Timestamp, claim: ReserveClaim
    ) {
        precondition(!facts.isEmpty, "a batch has facts")
        waiting.append((FactBatcher.batch(of: facts, at: time), token, claim))
        pump()
    }

    /// Handles the result of a batch; refusals may arrive before earlier batches are durable.
    ///
    /// - Returns: The outcomes of finished appends, in the order of the calls.
    mutating func handleResult(_ result: AppendResult, of id: BatchID) -> [Outcome] {
        if case .success(let offsets) = result { end = max(end, offsets.upperBound) }
        if let index = underWay.firstIndex(where: { $0.id == id }) {
            var outcome = Outcome(token: underWay[index].token)
            switch result {
            case .success: sizeSinceSnapshot += underWay[index].size
            case .failure(let fault): outcome.fault = fault
            }
            underWay[index].outcome = outcome
        } else {
            handleResult(result, ofSnapshotPart: id)
        }
        var known: [Outcome] = []
        while let outcome = underWay.first?.outcome {
            underWay.removeFirst()
            known.append(outcome)
        }
        pump()
        return known
    }

    /// Discards the batches that were not sent yet; they get no outcome.
    mutating func discardUnsent() {
        waiting = []
        guard snapshot?.unsent.isEmpty == false else { return }
        snapshot?.unsent = []
        snapshot?.hasFailed = true
    }

    private mutating func pump() {
        while snapshot.map({ $0.underWay.count < Self.partsUnderWayMax }) ?? false,
            let part = snapshot?.unsent.popFirst()
        {
            let remainingSize = snapshot.map { $0.size - $0.sentSize } ?? part.count
            let id = send(part, claim: .groupSnapshot(remainingSize: remainingSize))
            snapshot?.sentSize += part.count
            snapshot?.underWay.append(id)
        }
        // Hold new appends while parts of a snapshot are unsent, and before a due snapshot, which
        // must cover every earlier append.
        guard snapshot?.unsent.isEmpty ?? true, !isSnapshotDue else { return }
        while let (batch, token, claim) = waiting.popFirst() {
            underWay.append(Sent(id: send(batch, claim: claim), token: token, size: batch.count))
        }
    }

    private mutating func send(_ batch: BatchBuffer, claim: ReserveClaim) -> BatchID {
        batchCount += 1
        let id = BatchID(number: batchCount, claim: claim)
        outputs.append(.append(batch, id))
        return id
    }

    // MARK: Snapshots

    /// Notes whether the disk is full; snapshots then come earlier, which keeps the log small.
    mutating func noteDisk(isFull: Bool) {
        isDiskFull = isFull
        pump()
    }

    private var isSnapshotDue: Bool {
        let sizeMin =
            isDiskFull ? min(snapshotSizeMin, Self.fullDiskSnapshotSizeMin) : snapshotSizeMin
        return snapshot == nil && sizeSinceSnapshot > max(sizeMin, 4 * snapshotSize)
    }

    /// Whether to call ``write(snapshot:at:)`` now: the log has grown enough, and no append is in
    /// flight.
    var wantsSnapshot: Bool { isSnapshotDue && underWay.isEmpty }

    /// Writes a snapshot of the facts that hold, and deletes older records once it is durable.
    mutating func write(snapshot facts: some Sequence<Fact>, at time: Timestamp) {
        precondition(wantsSnapshot, "a snapshot covers every earlier append")
        var batcher = FactBatcher(timestamp: time)
        var parts = Deque(facts.compactMap { batcher.add($0) })
        if let last = batcher.flush() { parts.append(last) }
        if parts.isEmpty {
            // No fact holds, and the log is durable: delete all records.
            finishSnapshot(start: end, size: 0)
        } else {
            snapshot = Snapshot(unsent: parts, size: parts.reduce(0) { $0 + $1.count })
        }
        pump()
    }

    private mutating func handleResult(_ result: AppendResult, ofSnapshotPart id: BatchID) {
        guard var snapshot, let index = snapshot.underWay.firstIndex(of: id) else {
            preconditionFailure("batch \(id.number) is not in flight")
        }
        snapshot.underWay.remove(at: index)
        switch result {
        case .success(let offsets):
            snapshot.start = min(snapshot.start ?? offsets.lowerBound, offsets.lowerBound)
        case .failure(let fault):
            if !snapshot.hasFailed { outputs.append(.snapshotFailed(fault)) }
            snapshot.hasFailed = true
            snapshot.unsent = []
        }
        self.snapshot = snapshot
        guard snapshot.unsent.isEmpty, snapshot.underWay.isEmpty else { return }
        self.snapshot = nil
        if !snapshot.hasFailed, let start = snapshot.start {
            finishSnapshot(start: start, size: snapshot.size)
        } else {
            // The parts that were written only repeat facts. Retry after the same growth again.
            sizeSinceSnapshot = 0
        }
    }

    private mutating func finishSnapshot(start: Offset, size: Int) {
        outputs.append(.moveLogStart(start))
        sizeSinceSnapshot = 0
        snapshotSize = size
    }

    // MARK: Invariants

    /// Checks the invariants that hold once the outputs are taken and any due snapshot has begun.
    func checkInvariants() {
        precondition(outputs.isEmpty, "\(outputs.count) outputs were not taken")
        if let first = underWay.first {
            precondition(
                first.outcome == nil, "the outcome of batch \(first.id.number) was not reported")
        }
        for (earlier, later) in zip(underWay, underWay.dropFirst()) {
            precondition(
                earlier.id.number < later.id.number,
                "batch \(later.id.number) is in flight after batch \(earlier.id.number)")
        }
        let waitsForSnapshot =
            snapshot?.unsent.isEmpty == false || (isSnapshotDue && !underWay.isEmpty)
        precondition(
            waiting.isEmpty || waitsForSnapshot,
            "\(waiting.count) appends are held back, but wait for no snapshot")
        if let snapshot { check(snapshot) }
    }

    private func check(_ snapshot: Snapshot) {
        precondition(
            snapshot.sentSize <= snapshot.size,
            "\(snapshot.sentSize) bytes were sent of a snapshot of \(snapshot.size)")
        precondition(
            (1...Self.partsUnderWayMax).contains(snapshot.underWay.count),
            "a snapshot has \(snapshot.underWay.count) parts in flight")
        precondition(
            snapshot.unsent.isEmpty || underWay.isEmpty,
            "\(underWay.count) appends are in flight between the parts of a snapshot")
        precondition(
            snapshot.unsent.isEmpty || !snapshot.hasFailed,
            "a failed snapshot still has \(snapshot.unsent.count) parts to send")
        if let start = snapshot.start {
            precondition(start < end, "a snapshot starts at \(start), but the log ends at \(end)")
        }
    }
}
