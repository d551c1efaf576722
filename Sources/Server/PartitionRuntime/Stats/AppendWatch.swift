// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import Meters

/// Measures the parts of the time that the batches of a partition take.
///
///     arrived ──queue──▶ taken ──append──▶ written ──sync──▶ synced ──replicate──▶ committed
///
/// Owned by the log thread.
struct AppendWatch {
    /// The moments of a batch until it was written.
    struct Start {
        var arrived: Moment
        var taken: Moment
        var written: Moment
    }

    /// The moments of a committed batch.
    struct Times {
        var start: Start
        /// When this server's disk had the batch; `nil` if nobody waited for that.
        var synced: Moment?
        var committed: Moment
    }

    private var writtenCount = 0
    private var answeredCount = 0
    /// The number of batches that the running sync covers.
    private var coveredCount = 0
    /// The ends of syncs, with the numbers of batches that they covered.
    private var syncs: Deque<(count: Int, end: Moment)> = []

    /// Notes that a batch was written.
    mutating func noteWritten() { writtenCount += 1 }

    /// Notes that a sync begins, which covers all batches so far.
    mutating func beginSync() { coveredCount = writtenCount }

    /// Notes the end of that sync.
    mutating func endSync(at now: Moment) {
        guard coveredCount > max(answeredCount, syncs.last?.count ?? 0) else { return }
        syncs.append((coveredCount, now))
    }

    /// Notes that the next batch is answered, and returns when this server's disk had it.
    mutating func answerNext() -> Moment? {
        answeredCount += 1
        while let first = syncs.first, first.count < answeredCount { syncs.removeFirst() }
        return syncs.first?.end
    }
}

extension ServerMeters {
    /// Adds the times of a committed batch.
    ///
    /// - Parameter isAlone: Whether no other server had to have the batch.
    func add(_ batch: AppendWatch.Times, isAlone: Bool) {
        let start = batch.start
        produce.record(nanoseconds: batch.committed - start.arrived)
        stages.queue.record(nanoseconds: start.taken - start.arrived)
        stages.append.record(nanoseconds: start.written - start.taken)
        if let synced = batch.synced { stages.sync.record(nanoseconds: synced - start.written) }
        guard !isAlone else { return }
        stages.replicate.record(nanoseconds: batch.committed - (batch.synced ?? start.written))
    }
}
