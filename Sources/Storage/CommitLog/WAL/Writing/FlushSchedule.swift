// SPDX-License-Identifier: Apache-2.0

/// Spaces the flushes of a write-ahead log evenly, so that each log is flushed once in a cycle.
///
/// A flush costs about the same however much it writes, so a long cycle saves CPU time. A short one
/// leaves fewer records for a recovery to replay.
///
/// | half of the files fill in | a cycle ends |
/// |---|---|
/// | more than the flush time | after the flush time |
/// | more than a quarter of it | when half of the files are filled |
/// | less: a bulk load | after that quarter, or when ``WALSettings/unflushedBytesMax`` are filled |
struct FlushSchedule {
    /// A moment in the life of a write-ahead log.
    struct Progress {
        var time: Int64
        /// The size of all batches so far.
        var batchBytes: UInt64
    }

    /// The need for the next flush.
    enum Need: Equatable {
        /// It is due at this time, unless more batches are written.
        case at(Int64)
        /// The files will be full unless flushes keep up with the batches.
        case urgent
    }

    /// The time before which no flush is due, unless it is urgent or its record is too old.
    var pauseEnd = Int64.min

    private let settings: WALSettings
    /// The progress that the flushes so far have kept up with.
    private var covered = Progress(time: .min, batchBytes: 0)

    init(_ settings: WALSettings) { self.settings = settings }

    /// The need for the next flush of some pins, the oldest of which was made at a moment.
    func need(at now: Progress, oldest: Progress, pinCount: Int) -> Need {
        let stepCount = pinCount + 1
        // The size of a cycle, if each step took as many bytes as this one so far.
        let cycleBytes =
            (now.batchBytes - max(covered.batchBytes, oldest.batchBytes)) * UInt64(stepCount)
        guard max(cycleBytes, now.batchBytes - oldest.batchBytes) < settings.unflushedBytesMax
        else { return .urgent }
        let limit = settings.flushMilliseconds
        let cycle = cycleBytes < settings.size / 2 ? limit : settings.bulkFlushMilliseconds
        let time = max(covered.time, oldest.time) + cycle / Int64(stepCount)
        return .at(min(max(time, pauseEnd), oldest.time + limit))
    }

    /// Notes that a flush begins.
    ///
    /// It covers no more than its step, since one large batch can make several flushes due.
    mutating func noteFlush(at now: Progress, oldest: Progress, pinCount: Int) {
        let stepBytes = UInt64(settings.unflushedBytesMax / (pinCount + 1))
        let start = max(covered.batchBytes, oldest.batchBytes)
        covered = Progress(time: now.time, batchBytes: min(now.batchBytes, start + stepBytes))
    }
}
