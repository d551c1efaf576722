// SPDX-License-Identifier: Apache-2.0

public import Records

/// An asynchronous sequence of the records of a topic's partitions.
///
/// Created by ``CordwoodClient/withConsumer(_:partitions:from:follow:bytesMax:_:)`` and iterated
/// inside its scope, by one task at a time. Records of one partition come in order, with gaps
/// only from compaction and transactions; partitions are interleaved as their records arrive.
/// Iteration drives the reading: a slow loop slows the server down (backpressure).
///
/// After a lost connection the consumer reconnects, or goes on at the next leader, and resumes after
/// the last record. It throws when that fails for longer than
/// ``CordwoodClient/Configuration/retryTimeout``, or when the next records were deleted meanwhile
/// (``CordwoodError/Code/offsetOutOfRange``).
public struct Consumer: Sendable, AsyncSequence {
    /// The same records in their stored batches, which is faster for many records.
    public let batches: Batches

    init(_ handoff: Handoff<[ConsumedBatch]>) { batches = Batches(handoff: handoff) }

    /// Creates an iterator; all iterators of a consumer share its records.
    public func makeAsyncIterator() -> Iterator { Iterator(batches: batches.makeAsyncIterator()) }

    /// Iterates over single records.
    public struct Iterator: AsyncIteratorProtocol {
        private var batches: Batches.Iterator
        private var batch: ConsumedBatch?
        private var position = 0

        init(batches: Batches.Iterator) { self.batches = batches }

        /// The next record; `nil` at the end, which is never reached with `follow`.
        ///
        /// - Throws: ``CordwoodError/Code/cancelled`` when the task is cancelled.
        public mutating func next(
            isolation actor: isolated (any Actor)?
        ) async throws(CordwoodError) -> ConsumedRecord? {
            while true {
                if let batch, position < batch.records.count {
                    defer { position += 1 }
                    return ConsumedRecord(
                        topic: batch.topic, partition: batch.partition,
                        record: batch.records[position])
                }
                batch = try await batches.next(isolation: actor)
                position = 0
                if batch == nil { return nil }
            }
        }

        /// The next record; `nil` at the end.
        public mutating func next() async throws(CordwoodError) -> ConsumedRecord? {
            try await next(isolation: #isolation)
        }
    }

    /// A consumer's records, batch by batch.
    public struct Batches: Sendable, AsyncSequence {
        let handoff: Handoff<[ConsumedBatch]>

        /// Creates an iterator; all iterators of a consumer share its records.
        public func makeAsyncIterator() -> Iterator { Iterator(handoff: handoff) }

        /// Iterates over batches.
        public struct Iterator: AsyncIteratorProtocol {
            private let handoff: Handoff<[ConsumedBatch]>
            private var waiting: ArraySlice<ConsumedBatch> = []

            init(handoff: Handoff<[ConsumedBatch]>) { self.handoff = handoff }

            /// The next batch; `nil` at the end, which is never reached with `follow`.
            ///
            /// - Throws: ``CordwoodError/Code/cancelled`` when the task is cancelled.
            public mutating func next(
                isolation actor: isolated (any Actor)?
            ) async throws(CordwoodError) -> ConsumedBatch? {
                while waiting.isEmpty {
                    guard let batches = try await handoff.take() else { return nil }
                    waiting = batches[...]
                }
                return waiting.popFirst()
            }

            /// The next batch; `nil` at the end.
            public mutating func next() async throws(CordwoodError) -> ConsumedBatch? {
                try await next(isolation: #isolation)
            }
        }
    }
}

extension CordwoodClient {
    /// Reads partitions of a topic, beginning at `start`.
    ///
    /// Aborted records are left out, and a partition ends where its earliest open transaction begins.
    ///
    /// - Parameters:
    ///   - topic: The topic to read.
    ///   - partitions: The partitions' numbers; all of them when `nil`.
    ///   - start: The position to begin at in each partition.
    ///   - follow: Whether to wait for new records at the end. Otherwise the sequence ends at the
    ///     end that each partition had at the time of this call.
    ///   - bytesMax: Approximate limit for buffered batches, in bytes, on top of the 4 MiB that the
    ///     connection buffers. A single larger batch is still delivered whole.
    ///   - body: Iterates over the records.
    /// - Returns: The result of `body`.
    /// - Throws: Errors of `body`; ``CordwoodError/Code/topicNotFound``,
    ///   ``CordwoodError/Code/partitionNotFound``, ``CordwoodError/Code/offsetOutOfRange``,
    ///   ``CordwoodError/Code/unreachable`` and others before `body` begins.
    @discardableResult
    public func withConsumer<Result>(
        _ topic: String, partitions: [Int]? = nil, from start: StartPosition = .start,
        follow: Bool = false, bytesMax: Int = 16 << 20,
        _ body: (Consumer) async throws -> Result
    ) async throws -> Result {
        try await withConsumer(
            topic, partitions: partitions, from: start, follow: follow, isolation: .committed,
            bytesMax: bytesMax, body)
    }

    /// Reads like ``withConsumer(_:partitions:from:follow:bytesMax:_:)``; with the isolation
    /// `uncommitted`, also the records of open and aborted transactions.
    @discardableResult
    public func withConsumer<Result>(
        _ topic: String, partitions: [Int]? = nil, from start: StartPosition = .start,
        follow: Bool = false, isolation: Isolation, bytesMax: Int = 16 << 20,
        _ body: (Consumer) async throws -> Result
    ) async throws -> Result {
        try await withConsumer(
            topic, partitions: partitions, from: start, to: follow ? .never : .initial,
            isolation: isolation, bytesMax: bytesMax, body)
    }

    /// Reads up to a position in each partition, or for `nil`, follows them.
    package func withConsumer(
        _ topic: String, partitions: [Int]?, from start: StartPosition, before stop: StartPosition?,
        isolation: Isolation, _ body: (Consumer) async throws -> Void
    ) async throws {
        var end: ReadPositions.End = stop == nil ? .never : .initial
        if let stop, stop != .end {
            // An offset need not lie within each partition.
            let offset: Offset? = if case .offset(let offset) = stop { offset } else { nil }
            let found = try await listOffsets(
                topic, partitions: partitions, at: offset == nil ? stop : .end, isolation: isolation
            )
            end = .before(Dictionary(found.map { ($0.partition, offset ?? $0.offset) }) { $1 })
        }
        try await withConsumer(
            topic, partitions: partitions, from: start, to: end, isolation: isolation,
            bytesMax: 16 << 20, body)
    }

    func withConsumer<Result>(
        _ topic: String, partitions: [Int]?, from start: StartPosition, to end: ReadPositions.End,
        isolation: Isolation, bytesMax: Int, _ body: (Consumer) async throws -> Result
    ) async throws -> Result {
        guard bytesMax > 0 else {
            throw CordwoodError(.invalidArgument, "bytesMax must be positive, not \(bytesMax)")
        }
        // Resolve offsets only once, so that a reconnect neither skips nor repeats records.
        let bounds = try await listOffsets(
            topic, partitions: partitions, at: start, isolation: isolation)
        let engine = ConsumerEngine(
            topic: topic, bounds: bounds, to: end, isolation: isolation, bytesMax: bytesMax,
            client: self)
        return try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await engine.run() }
            let result = try await body(Consumer(engine.handoff))
            group.cancelAll()
            return result
        }
    }
}
