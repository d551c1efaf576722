// SPDX-License-Identifier: Apache-2.0

public import CommitLog
public import Records
internal import Synchronization

/// The records that were appended to a partition and read from it since the server started.
///
/// Any thread may call.
package final class PartitionTraffic: Sendable {
    /// The counts at one moment.
    package struct Counts: Sendable {
        package var recordsIn = 0
        package var bytesIn = 0
        package var batchesIn = 0
        /// The sum of the times until each batch was durable.
        package var nanosecondsIn = 0
        package var recordsOut = 0
        package var bytesOut = 0

        package init() {}

        package static func += (left: inout Counts, right: Counts) {
            left.recordsIn += right.recordsIn
            left.bytesIn += right.bytesIn
            left.batchesIn += right.batchesIn
            left.nanosecondsIn += right.nanosecondsIn
            left.recordsOut += right.recordsOut
            left.bytesOut += right.bytesOut
        }
    }

    private let recordsIn = Atomic(0)
    private let bytesIn = Atomic(0)
    private let batchesIn = Atomic(0)
    private let nanosecondsIn = Atomic(0)
    private let recordsOut = Atomic(0)
    private let bytesOut = Atomic(0)

    package var counts: Counts {
        var counts = Counts()
        counts.recordsIn = recordsIn.load(ordering: .relaxed)
        counts.bytesIn = bytesIn.load(ordering: .relaxed)
        counts.batchesIn = batchesIn.load(ordering: .relaxed)
        counts.nanosecondsIn = nanosecondsIn.load(ordering: .relaxed)
        counts.recordsOut = recordsOut.load(ordering: .relaxed)
        counts.bytesOut = bytesOut.load(ordering: .relaxed)
        return counts
    }

    /// Adds batches that were appended.
    package func addAppended(_ counts: Counts) {
        recordsIn.wrappingAdd(counts.recordsIn, ordering: .relaxed)
        bytesIn.wrappingAdd(counts.bytesIn, ordering: .relaxed)
        batchesIn.wrappingAdd(counts.batchesIn, ordering: .relaxed)
        nanosecondsIn.wrappingAdd(counts.nanosecondsIn, ordering: .relaxed)
    }

    /// Adds records that were read.
    func addRead(records: Int, bytes: Int) {
        recordsOut.wrappingAdd(records, ordering: .relaxed)
        bytesOut.wrappingAdd(bytes, ordering: .relaxed)
    }
}

extension Partition {
    /// Counts batches that a consumer gets.
    ///
    /// - Parameter offset: The offset that the consumer asked for.
    public func countRead(_ batches: FetchedBatches, from offset: Offset) {
        guard !batches.isEmpty else { return }
        countRead(
            records: max(0, Int(batches.nextOffset.distance(from: offset))),
            bytes: batches.byteCount)
    }

    /// Counts records that a consumer gets.
    public func countRead(records: Int, bytes: Int) {
        traffic.addRead(records: records, bytes: bytes)
    }
}
