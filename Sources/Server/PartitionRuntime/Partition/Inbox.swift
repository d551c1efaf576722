// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import HostCore
internal import Meters
internal import Records
internal import Traces

/// The queue of a partition's appends: batches, and single records gathered into batches.
///
/// Guarded by the partition's mutex; adding a record costs only its encoding.
struct Inbox {
    /// Size up to which single records share a batch, in bytes.
    static let recordBatchSize = 64 << 10

    /// A queued batch.
    struct Entry: QueuedBatch {
        var buffer: BatchBuffer
        var reply: AppendReply
        var recordCount: Int
        /// The only term in which the batch may be appended; `nil` for any.
        var term: Term?
        /// When the batch, or its first record, was queued.
        var arrived: Moment
        /// The traced requests that the batch came with.
        var traces: [TraceContext] = []
        var part: TransactionPart?
        /// Set if the buffer is only the header of a batch that the topic does not accept.
        var rejection: Rejection?
    }

    /// The answer to a batch unless the log has it already; a class, so that entries stay small.
    final class Rejection: Sendable {
        let fault: Fault

        init(_ fault: Fault) { self.fault = fault }
    }

    private var entries: [Entry] = []
    private var builder = BatchBuilder(capacity: 0)
    private var builderPending: PendingBatch?
    private var builderArrived = Moment.now
    private var builderTraces: [TraceContext] = []
    private var builderCapacity = 1024
    /// Queued bytes, including those being written.
    private(set) var byteCount = 0 { didSet { limits.add(byteCount - oldValue) } }
    private let limits: QueueLimits
    /// Whether the log thread was told that batches are queued.
    private var isAnnounced = false
    /// The fault for further appends, if they are refused.
    var refusal: Fault?
    /// Callbacks of callers that wait for room.
    var roomWaiters: [@Sendable () -> Void] = []

    init(within limits: QueueLimits) { self.limits = limits }

    var hasBatches: Bool { !entries.isEmpty || builderPending != nil }

    /// The bytes that ``takeAll()`` will hand over, if nothing is being written.
    var byteCountWhenTaken: Int { byteCount + (builderPending == nil ? 0 : BatchHeader.size) }

    /// Queues a validated batch.
    mutating func add(
        _ buffer: BatchBuffer, recordCount: Int, inTerm term: Term?, trace: TraceContext?,
        as part: TransactionPart? = nil, rejection: Rejection? = nil, reply: AppendReply
    ) {
        sealBuilder()
        byteCount += buffer.count
        entries.append(
            Entry(
                buffer: buffer, reply: reply, recordCount: recordCount, term: term,
                arrived: .now, traces: Self.traces(trace), part: part, rejection: rejection))
    }

    private static func traces(_ trace: TraceContext?) -> [TraceContext] {
        if let trace, trace.isSampled { [trace] } else { [] }
    }

    /// Queues a record in a shared batch.
    mutating func add(
        _ record: Record, size: Int, batchSizeMax: Int, trace: TraceContext?
    ) -> PendingRecord {
        if !builder.isEmpty, builder.size + size > min(Self.recordBatchSize, batchSizeMax) {
            sealBuilder()
        }
        let pending: PendingBatch
        if let builderPending {
            pending = builderPending
        } else {
            pending = PendingBatch()
            builderPending = pending
            builderArrived = .now
        }
        if let trace, trace.isSampled { builderTraces.append(trace) }
        let before = builder.size
        let delta = builder.append(record)
        byteCount += builder.size - before
        return PendingRecord(batch: pending, offsetDelta: delta)
    }

    /// Finishes the batch of gathered records.
    private mutating func sealBuilder() {
        guard let pending = builderPending else { return }
        let count = builder.recordCount
        // The next batch is likely to be as large as this one.
        builderCapacity = min(Self.recordBatchSize, builder.size + 128)
        entries.append(
            Entry(
                buffer: builder.finish(nextCapacity: builderCapacity),
                reply: AppendReply(receiver: pending),
                recordCount: count, arrived: builderArrived, traces: builderTraces))
        builderTraces = []
        byteCount += BatchHeader.size
        builderPending = nil
    }

    /// Notes that the log thread is told of the queued batches; returns whether the caller has to do so.
    mutating func beginAnnouncement() -> Bool {
        defer { isAnnounced = true }
        return !isAnnounced
    }

    /// Removes and returns all queued batches.
    ///
    /// - Parameter spare: An empty array, whose memory the next batches use.
    mutating func takeAll(reusing spare: consuming [Entry] = []) -> [Entry] {
        sealBuilder()
        isAnnounced = false
        let taken = entries
        entries = consume spare
        return taken
    }

    /// Subtracts bytes that were written; returns the callbacks of callers that wait for room.
    mutating func release(_ bytes: Int) -> [@Sendable () -> Void] {
        byteCount -= bytes
        precondition(byteCount >= 0, "released more than was taken")
        let waiters = roomWaiters
        roomWaiters = []
        return waiters
    }
}
