// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import LogAPI
internal import Records

/// Collects records into batches, and tracks each batch until the server has answered it.
///
/// ```
///   add ──▶ open (one a partition) ──seal──▶ ready ──take──▶ in flight ──answer──▶ gone
///                                              ▲                │
///                                              └── sent again ──┘
/// ```
///
/// Batches that are ready or in flight are in lanes, one for each stream: a single one, unless the
/// partitions have different leaders.
///
/// A pure state machine without clock, waiting or I/O. ``ProducerEngine`` owns it, behind a lock.
struct Accumulator {
    typealias Instant = ContinuousClock.Instant

    private let linger: Duration
    private let batchBytesMax: Int
    private let windowBytesMax: Int
    private let batchesInFlightMax: Int
    private var open: [OpenBatch?]
    /// The batches in the order in which they were opened.
    ///
    /// The first entry is always open; later ones may be sealed already.
    private var opened: Deque<(partition: Int, number: UInt64)> = []
    private var nextNumber: UInt64 = 0
    private var lanes = [Lane()]
    /// The lane of each partition.
    private var laneOfPartition: [Int]
    /// The sequence numbers of an idempotent producer.
    private var sequences: BatchSequences?
    /// The partition for records without a key, until its batch is sealed (KIP-480).
    private var stickyPartition: Int?
    private var roundRobin = RoundRobin()
    /// Bytes of all records without an answer.
    private(set) var windowBytes = 0
    /// The number of records added.
    private var recordCount = 0

    /// The batches of one stream.
    private struct Lane {
        /// Sorted by their order of sealing.
        var ready: Deque<SealedBatch> = []
        var inFlight: Deque<SealedBatch> = []

        /// Puts a batch back at its position in the queue.
        mutating func requeue(_ batch: SealedBatch) {
            ready.insert(batch, at: ready.firstIndex { $0.number > batch.number } ?? ready.endIndex)
        }
    }

    /// Creates an accumulator; with a producer id, its batches are numbered.
    init(partitionCount: Int, options: ProducerOptions, producerID: Int64? = nil) {
        precondition(partitionCount > 0, "a topic has partitions, not \(partitionCount)")
        linger = options.linger
        batchBytesMax = options.batchBytesMax
        windowBytesMax = options.windowBytesMax
        batchesInFlightMax = options.batchesInFlightMax
        open = Array(repeating: nil, count: partitionCount)
        laneOfPartition = Array(repeating: 0, count: partitionCount)
        sequences = producerID.map {
            BatchSequences(producerID: $0, partitionCount: partitionCount)
        }
    }

    var partitionCount: Int { open.count }

    /// Whether a record of this size may be added: it fits the window, or the window is empty.
    func hasRoom(for bytes: Int) -> Bool {
        isEmpty || windowBytes + bytes <= windowBytesMax
    }

    /// Whether every record was answered.
    var isEmpty: Bool { windowBytes == 0 }

    // MARK: - Adding records

    /// Adds a record; the caller has checked `hasRoom(for:)`.
    ///
    /// - Parameters:
    ///   - partition: The target; chosen by key, or round-robin, when `nil`.
    ///   - isWatched: Whether a caller waits for this record's own outcome.
    mutating func add(
        _ record: Record, to partition: Int?, isWatched: Bool, now: Instant
    ) -> Added {
        let partition = partition ?? choosePartition(for: record)
        let bytes = record.sizeInBatch
        if bytes > batchBytesMax {
            // The server may reject a record this large, so send all earlier records first.
            sealAll()
        } else if let batch = open[partition], batch.builder.size + bytes > batchBytesMax {
            seal(partition)
        }
        let opensBatch = open[partition] == nil
        var batch = open[partition].take() ?? openBatch(in: partition, now: now)
        let before = batch.builder.size
        let offsetDelta = batch.builder.append(record)
        batch.bytes += batch.builder.size - before
        windowBytes += batch.builder.size - before
        if !isWatched { batch.hasUnwatchedRecords = true }
        recordCount += 1
        let added = Added(
            partition: partition, outcome: batch.outcome, offsetDelta: offsetDelta,
            opensBatch: opensBatch)
        let isFull = batch.builder.size >= batchBytesMax
        open[partition] = batch
        if isFull { seal(partition) }
        return added
    }

    /// The batch that a record was added to.
    struct Added {
        var partition: Int
        var outcome: BatchOutcome
        var offsetDelta: Int
        /// Whether the record is the first in its batch.
        var opensBatch: Bool
    }

    private mutating func choosePartition(for record: Record) -> Int {
        if let key = record.key { return Partitioner.partition(forKey: key, count: open.count) }
        if let stickyPartition { return stickyPartition }
        let partition = roundRobin.partition(of: open.count)
        stickyPartition = partition
        return partition
    }

    private mutating func openBatch(in partition: Int, now: Instant) -> OpenBatch {
        let number = nextNumber
        nextNumber += 1
        opened.append((partition, number))
        return OpenBatch(number: number, deadline: now + linger, firstRecord: recordCount)
    }

    // MARK: - Sealing batches

    /// The linger deadline of the oldest open batch; `nil` if none is open.
    var nextDeadline: Instant? { opened.first.flatMap { open[$0.partition]?.deadline } }

    /// Whether a batch can be sent at this time.
    func hasWork(at now: Instant, in lane: Int = 0) -> Bool {
        room(in: lane) > 0 && (!lanes[lane].ready.isEmpty || !due(at: now, in: lane).isEmpty)
    }

    /// The number of batches that can be sent before the next answer.
    private func room(in lane: Int) -> Int {
        let room = batchesInFlightMax - lanes.reduce(0) { $0 + $1.inFlight.count }
        guard sequences != nil else { return room }
        return min(room, BatchSequences.unansweredMax - lanes[lane].inFlight.count)
    }

    /// The partitions whose open batch is past its deadline.
    private func due(at now: Instant, in lane: Int) -> [Int] {
        var due: [Int] = []
        for (partition, number) in opened {
            guard let batch = open[partition], batch.number == number else { continue }
            guard batch.deadline <= now else { break }
            if laneOfPartition[partition] == lane { due.append(partition) }
        }
        return due
    }

    /// Seals all open batches, oldest first.
    mutating func sealAll() {
        while let oldest = opened.first { seal(oldest.partition) }
    }

    private mutating func seal(_ partition: Int) {
        guard var batch = open[partition].take() else { return }
        lanes[laneOfPartition[partition]].ready.append(
            SealedBatch(
                number: nextNumber, partition: partition, firstRecord: batch.firstRecord,
                recordCount: batch.builder.recordCount,
                buffer: batch.builder.finish(nextCapacity: 0), bytes: batch.bytes,
                outcome: batch.outcome, hasUnwatchedRecords: batch.hasUnwatchedRecords))
        nextNumber += 1
        if stickyPartition == partition { stickyPartition = nil }
        while let oldest = opened.first, open[oldest.partition]?.number != oldest.number {
            opened.removeFirst()
        }
    }

    // MARK: - Sending batches

    /// Returns the batches to send, in order, and marks them as in flight.
    ///
    /// Includes open batches past their deadline. At the limit of batches in flight, they stay open
    /// and grow.
    mutating func takeReady(at now: Instant, in lane: Int = 0) -> [SealedBatch] {
        let room = room(in: lane)
        guard room > 0 else { return [] }
        for partition in due(at: now, in: lane) { seal(partition) }
        var taken: [SealedBatch] = []
        var next = 0
        while taken.count < room, next < lanes[lane].ready.count {
            if sequences?.number(&lanes[lane].ready[next]) ?? true {
                var batch = lanes[lane].ready.remove(at: next)
                batch.wasSent = true
                taken.append(batch)
            } else {
                next += 1
            }
        }
        lanes[lane].inFlight.append(contentsOf: taken)
        return taken
    }

    /// Removes the oldest batch in flight after its final answer.
    mutating func finishOldest(in lane: Int = 0, isStored: Bool = true) -> SealedBatch? {
        guard let batch = lanes[lane].inFlight.popFirst() else { return nil }
        windowBytes -= batch.bytes
        sequences?.settle(batch, isStored: isStored)
        return batch
    }

    func oldestInFlight(in lane: Int = 0) -> SealedBatch? { lanes[lane].inFlight.first }

    /// Requeues the oldest batch in flight after a retryable error, ahead of all younger ready
    /// batches.
    ///
    /// Younger batches that are already in flight overtake it.
    mutating func retryOldest(in lane: Int = 0, refusedSince: Instant) {
        guard var batch = lanes[lane].inFlight.popFirst() else { return }
        batch.refusedSince = refusedSince
        lanes[lane].requeue(batch)
    }

    /// Requeues the oldest batch in flight to get another number, because an earlier batch of its
    /// partition has failed.
    mutating func renumberOldest(in lane: Int) {
        guard var batch = lanes[lane].inFlight.popFirst() else { return }
        sequences?.settle(batch, isStored: false)
        batch.sequence = nil
        lanes[lane].requeue(batch)
    }

    /// Requeues all batches in flight after a lost connection.
    ///
    /// - Returns: The number of records that may be stored twice.
    @discardableResult
    mutating func retryInFlight(in lane: Int = 0) -> Int {
        let batches = lanes[lane].inFlight
        lanes[lane].inFlight = []
        lanes[lane].ready.append(contentsOf: batches)
        lanes[lane].ready.sort { $0.number < $1.number }
        return batches.reduce(0) { $0 + ($1.sequence == nil ? $1.recordCount : 0) }
    }

    /// Removes and returns the batches in flight.
    mutating func abandonInFlight(in lane: Int = 0) -> [SealedBatch] {
        defer { lanes[lane].inFlight = [] }
        return abandon(Array(lanes[lane].inFlight))
    }

    /// Removes and returns all batches of a lane, or of all, open ones included.
    mutating func abandonAll(in lane: Int? = nil) -> [SealedBatch] {
        sealAll()
        var abandoned: [SealedBatch] = []
        for number in lane.map({ [$0] }) ?? Array(lanes.indices) {
            abandoned += abandon(Array(lanes[number].inFlight) + Array(lanes[number].ready))
            lanes[number] = Lane()
        }
        return abandoned
    }

    private mutating func abandon(_ batches: [SealedBatch]) -> [SealedBatch] {
        for batch in batches {
            windowBytes -= batch.bytes
            sequences?.settle(batch, isStored: false)
        }
        return batches
    }

    /// The outcomes of all batches without an answer.
    var pendingOutcomes: [BatchOutcome] {
        lanes.flatMap { $0.inFlight.map(\.outcome) + $0.ready.map(\.outcome) }
            + open.compactMap { $0?.outcome }
    }

    // MARK: - Lanes

    /// The partitions whose batches go through a lane.
    func partitions(in lane: Int) -> [Int] {
        laneOfPartition.indices.filter { laneOfPartition[$0] == lane }
    }

    /// Returns a lane without partitions.
    mutating func freeLane() -> Int {
        if let free = lanes.indices.first(where: { !laneOfPartition.contains($0) }) { return free }
        lanes.append(Lane())
        return lanes.count - 1
    }

    /// Moves partitions from a lane without batches in flight to another one.
    mutating func move(_ partitions: [Int], from lane: Int, to other: Int) {
        precondition(
            lanes[lane].inFlight.isEmpty, "partitions with batches in flight are not moved")
        for partition in partitions { laneOfPartition[partition] = other }
        let ready = lanes[lane].ready
        lanes[lane].ready = []
        for batch in ready { lanes[laneOfPartition[batch.partition]].requeue(batch) }
    }
}

/// A batch that still accepts records.
private struct OpenBatch {
    let number: UInt64
    let deadline: Accumulator.Instant
    let firstRecord: Int
    var builder = BatchBuilder(capacity: 4096)
    let outcome = BatchOutcome()
    var bytes = 0
    var hasUnwatchedRecords = false
}
