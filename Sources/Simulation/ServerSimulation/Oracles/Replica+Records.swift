// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import ClusterCore
internal import CommitLog
internal import Faults
internal import HostCore
internal import Records
internal import Replication
internal import SimulatedDisk

extension LogSnapshot {
    /// Replays the committed records from an offset on, and returns the offset after them.
    @discardableResult
    func forEachRecord(
        from start: Offset, of name: String, _ body: (Record) throws(Fault) -> Void
    ) throws(Fault) -> Offset {
        try replay(from: start, of: name, damagedIndex: { _ in }, body)
    }
}

extension Replica {
    /// The log with its archive, which is read without faults.
    var unifiedLog: UnifiedLog {
        UnifiedLog(
            log.snapshot, of: LogID(group), from: callers?.partition.bucket.map(UncachedSource.init)
        )
    }

    /// Replays the records that a reader sees from an offset on, the archived ones too.
    @discardableResult
    func forEachRecord(
        from start: Offset, isolation: Isolation = .committed,
        _ body: (Record) throws(Fault) -> Void
    ) throws(Fault) -> Offset {
        let visible = unifiedLog.limited(to: isolation)
        var next = max(start, visible.logStartOffset)
        while next < visible.highWatermark {
            let read = Result { () throws(UnifiedLogError) in
                try visible.read(from: next, bytesMax: 1 << 20)
            }
            let batches = try read.mapError { Fault($0, of: name) }.get()
            guard batches.nextOffset > next else {
                throw Fault(.dataLoss, "offset \(next) is not read")
            }
            for (record, _) in batches.filtered(for: isolation).records where record.offset >= next
            { try body(record) }
            next = batches.nextOffset
        }
        return next
    }
}
