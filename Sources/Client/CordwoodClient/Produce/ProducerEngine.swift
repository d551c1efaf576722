// SPDX-License-Identifier: Apache-2.0

internal import Records
internal import Synchronization

/// Runs a ``Producer``: one lock around an ``Accumulator``, shared by three kinds of tasks.
///
/// - The *callers* add records, and wait while the window is full.
/// - The *ticker* wakes the stream when an open batch reaches its linger deadline.
/// - The *stream* sends ready batches and handles the answers, over successive connections.
///   Partitions with different leaders have a stream to each of them.
///
/// The lock is held for a few hundred nanoseconds, and never over an await.
final class ProducerEngine: Sendable {
    let topic: String
    let options: ProducerOptions
    let client: CordwoodClient
    /// Whether batches have sequence numbers, so that servers store a repeated one once.
    let isIdempotent: Bool
    let state: Mutex<State>
    /// Rung when there is a new lane.
    let laneBell = Doorbell()
    /// Rung when the next linger deadline may have changed.
    let tickerBell = Doorbell()

    struct State {
        var accumulator: Accumulator
        /// The first failure of a record whose own outcome no caller waits for.
        var failure: CordwoodError?
        /// The error for new records once the producer is closed.
        var closed: CordwoodError?
        var progress = ProducerProgress()
        /// Callers that wait for room in the window, by ticket.
        var parked: [UInt64: CheckedContinuation<Void, Never>] = [:]
        var nextTicket: UInt64 = 0
        var lanes: [ProducerLane] = []
        /// The leaders that lanes stream to at the moment, each at most once.
        var leaders: [Int: ServerConnection] = [:]
        /// Lanes whose stream has not begun.
        var newLanes: [ProducerLane] = []
    }

    /// Creates an engine; with a producer id, servers store each record once.
    init(
        topic: String, partitionCount: Int, options: ProducerOptions, producerID: Int64?,
        client: CordwoodClient
    ) {
        self.topic = topic
        self.options = options
        self.client = client
        isIdempotent = producerID != nil
        state = Mutex(
            State(
                accumulator: Accumulator(
                    partitionCount: partitionCount, options: options, producerID: producerID)))
        state.withLock { $0.addLane(0) }
    }

    /// Wakes the streams, because a batch may be ready to send.
    func wakeStreams() {
        for lane in state.withLock({ $0.lanes }) { lane.bell.ring() }
    }

    // MARK: - Callers

    /// Adds a record, after waiting for room in the window.
    func add(
        _ record: Record, to partition: Int?, isWatched: Bool
    ) async throws(CordwoodError) -> Accumulator.Added {
        var record = record
        if record.timestamp == .none { record.timestamp = .now() }
        let size = record.sizeInBatch
        while true {
            if let added = try addNow(record, size: size, to: partition, isWatched: isWatched) {
                return added
            }
            await waitForRoom(size)
            if Task.isCancelled { throw CordwoodError(.cancelled, "sending was cancelled") }
        }
    }

    /// Adds a record; `nil` if the window is full.
    private func addNow(
        _ record: Record, size: Int, to partition: Int?, isWatched: Bool
    ) throws(CordwoodError) -> Accumulator.Added? {
        let now = ContinuousClock.now
        let result = state.withLock { state -> Result<Accumulator.Added?, CordwoodError> in
            if let closed = state.closed { return .failure(closed) }
            if !isWatched, let failure = state.failure { return .failure(failure) }
            if let partition, !(0..<state.accumulator.partitionCount).contains(partition) {
                return .failure(noPartition(partition, count: state.accumulator.partitionCount))
            }
            guard state.accumulator.hasRoom(for: size) else { return .success(nil) }
            return .success(
                state.accumulator.add(record, to: partition, isWatched: isWatched, now: now))
        }
        guard let added = try result.get() else { return nil }
        if added.opensBatch {
            // The previous batch may be full, and the new one has a deadline.
            wakeStreams()
            tickerBell.ring()
        }
        return added
    }

    private func noPartition(_ partition: Int, count: Int) -> CordwoodError {
        CordwoodError(
            .partitionNotFound,
            "topic \"\(topic)\" has no partition \(partition) (partition count: \(count))")
    }

    /// Waits until there may be room, or until the task is cancelled.
    private func waitForRoom(_ size: Int) async {
        let ticket = state.withLock { state -> UInt64 in
            defer { state.nextTicket += 1 }
            return state.nextTicket
        }
        await withTaskCancellationHandler {
            await withCheckedContinuation { waiter in
                let isFree = state.withLock { state -> Bool in
                    if Task.isCancelled || state.closed != nil { return true }
                    if state.accumulator.hasRoom(for: size) { return true }
                    state.parked[ticket] = waiter
                    return false
                }
                if isFree { waiter.resume() }
            }
        } onCancel: {
            state.withLock { $0.parked.removeValue(forKey: ticket) }?.resume()
        }
    }

    /// Seals all open batches, and waits until all records added so far are answered.
    func flush() async throws(CordwoodError) {
        let outcomes = state.withLock { state in
            state.accumulator.sealAll()
            return state.accumulator.pendingOutcomes
        }
        wakeStreams()
        for outcome in outcomes where outcome.resolution == nil {
            do {
                _ = try await outcome.baseOffset()
            } catch {
                // `failure` keeps the failures of unwatched records; callers that wait for a record
                // get its own. Only cancellation of this task ends the wait.
                if Task.isCancelled { throw error }
            }
        }
        if let failure = state.withLock({ $0.failure }) { throw failure }
    }
}
