// SPDX-License-Identifier: Apache-2.0

internal import LogAPI
public import Records
internal import Synchronization

/// Sends records to one topic, in batches, over a stream to each leader of its partitions.
///
/// Created by ``CordwoodClient/withProducer(_:_:_:)`` and used inside its scope. Many tasks may
/// share a producer. The records of one task reach a partition in the order of sending, but see
/// ``ProducerOptions/batchesInFlightMax``.
///
/// Three methods differ in how they report a record's outcome:
///
/// - ``send(_:to:)`` does not report it. A failed record makes the next `send`, ``flush()`` and the
///   end of the scope throw.
/// - ``submit(_:to:)`` returns a ``Delivery``, which reports it later.
/// - ``sendAndWait(_:to:)`` waits for it.
///
/// After a lost connection the producer reconnects, or goes on at the next leader, for up to
/// ``CordwoodClient/Configuration/retryTimeout``. ``ProducerOptions/Guarantee`` decides about
/// batches whose answer was lost. Batches that the server rejects with a retryable error, such as a
/// full disk, are retried for the same time.
public struct Producer: Sendable {
    let engine: ProducerEngine

    /// Sends a record; suspends while the window is full.
    ///
    /// - Parameters:
    ///   - record: The record. Its offset is ignored; a missing timestamp is set to the current
    ///     time.
    ///   - partition: The partition; chosen by the key's hash, or round-robin, when `nil`.
    /// - Throws: The failure of an earlier record that was sent with this method, if any.
    public func send(_ record: Record, to partition: Int? = nil) async throws(CordwoodError) {
        _ = try await engine.add(record, to: partition, isWatched: false)
    }

    /// Sends a record and returns a handle for its outcome; suspends while the window is full.
    public func submit(
        _ record: Record, to partition: Int? = nil
    ) async throws(CordwoodError) -> Delivery {
        let added = try await engine.add(record, to: partition, isWatched: true)
        return Delivery(
            outcome: added.outcome, topic: engine.topic, partition: added.partition,
            offsetDelta: added.offsetDelta)
    }

    /// Sends a record and waits until it is as durable as the topic's settings require.
    ///
    /// The record shares its batch with those of other tasks. A single task that calls this in a
    /// loop waits for ``ProducerOptions/linger`` and a round trip each time.
    @discardableResult
    public func sendAndWait(
        _ record: Record, to partition: Int? = nil
    ) async throws(CordwoodError) -> RecordMetadata {
        try await submit(record, to: partition).metadata
    }

    /// Sends all open batches and waits until all records sent so far are durable.
    ///
    /// - Throws: The first failure of a record whose own outcome no caller waits for.
    public func flush() async throws(CordwoodError) {
        try await engine.flush()
    }

    package var progress: ProducerProgress { engine.state.withLock { $0.progress } }
}

/// The progress of a producer, in records.
package struct ProducerProgress: Sendable, Equatable {
    /// Records that the server has acknowledged.
    package var storedCount = 0
    /// Records that were sent again because the answer was lost with the connection.
    package var repeatedCount = 0
    /// The index, from 0, of the first failed record of a producer that stops at failures.
    ///
    /// All records before it are stored.
    package var firstFailed: Int?
    /// Whether that record may be stored nevertheless, since the answer for its batch is missing.
    package var mayBeStored = false
}

extension CordwoodClient {
    /// Passes a producer to `body`, and afterwards waits until all its records are durable.
    ///
    /// - Parameters:
    ///   - topic: The topic, which must exist.
    ///   - options: The settings for batches and for lost connections.
    ///   - body: Uses the producer, which is closed afterwards.
    /// - Returns: The result of `body`, once all records are as durable as the topic's settings
    ///   require.
    /// - Throws: Errors of `body`, after which unsent records are dropped;
    ///   ``CordwoodError/Code/topicNotFound``, ``CordwoodError/Code/unreachable`` and others before
    ///   `body` begins; the first failure of a record whose own outcome no caller waits for.
    @discardableResult
    public func withProducer<Result>(
        _ topic: String, _ options: ProducerOptions = .init(),
        _ body: (Producer) async throws -> Result
    ) async throws -> Result {
        try options.check()
        let description = try await describeTopic(topic)
        let engine = ProducerEngine(
            topic: topic, partitionCount: description.topic.partitionCount, options: options,
            producerID: try await producerID(for: description), client: self)
        return try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await engine.run() }
            let result = try await body(Producer(engine: engine))
            try await engine.flush()
            group.cancelAll()
            return result
        }
    }

    /// Returns a producer id for a topic with several replicas; `nil` for others.
    ///
    /// A change of the leader makes batches go out again, which must not store them twice.
    private func producerID(
        for description: TopicDescription
    ) async throws(CordwoodError) -> Int64? {
        guard description.partitions.contains(where: { $0.replicas.count > 1 }) else { return nil }
        return try await read(Cordwood_V1_AllocateProducerIdRequest()).producerID
    }
}
