// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
package import HostCore
internal import Meters
package import Records
internal import Synchronization

/// Makes the background threads of a server follow the decisions of its ``HostCore/Pacer``.
///
/// ```
/// log threads ──durations of syncs──▶ Pacer ──pace──▶ step, pause, step, pause …
/// ```
///
/// Any thread may call.
package final class DiskPacer: Sendable {
    private let pacer = Mutex(Pacer())
    /// The number of shards that wait for their background jobs.
    private let waitingCount = Atomic(0)
    private let start = Moment.now
    private let space: SharedDiskState
    private let decompression: DecompressionQueue
    private let clock: BrokerClock

    init(space: SharedDiskState, decompression: DecompressionQueue, clock: BrokerClock) {
        self.space = space
        self.decompression = decompression
        self.clock = clock
    }

    /// The pace of the next step.
    package var pace: BackgroundPace {
        guard waitingCount.load(ordering: .relaxed) == 0 else { return .full }
        let now = (Moment.now - start) / 1000
        let isShortOfSpace = space.value != .ok
        return pacer.withLock { $0.pace(at: now, isShortOfSpace: isShortOfSpace) }
    }

    /// Notes that a shard begins or ends a wait for its background jobs, which run at full speed meanwhile.
    func noteWait(isBeginning: Bool) { waitingCount.add(isBeginning ? 1 : -1, ordering: .relaxed) }

    /// Notes a sync for which a producer has waited.
    func noteSync(from began: Moment, to end: Moment) {
        // A log thread must not wait for a thread of lower priority, and one sync changes little.
        pacer.withLockIfAvailable {
            $0.noteSync(lasting: (end - began) / 1000, at: (end - start) / 1000)
        }
    }
}

extension DiskPacer: Pacing {
    package var stepSize: Int { pace.stepSize }

    package func step<Value, Failure>(_ operation: () throws(Failure) -> Value) throws(Failure)
        -> Value
    {
        let began = Moment.now
        let value = try operation()
        let pause = pace.pause(after: (Moment.now - began) / 1000)
        if pause > 0 { clock.pause(UInt32(pause)) }
        return value
    }

    package func openBatch<Value>(_ work: (_ sizeMax: Int) throws(BatchError) -> Value)
        throws(BatchError) -> Value
    {
        do throws(BatchError) {
            return try work(DecompressionQueue.inlineSizeMax)
        } catch {
            guard case .decompression(.overLimit) = error else { throw error }
        }
        return try decompression.takeTurn { () throws(BatchError) in
            try work(RecordBatch.openedSizeMax)
        }
    }
}
