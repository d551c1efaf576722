// SPDX-License-Identifier: Apache-2.0

/// A range of consecutive offsets that a share group member has acquired.
package struct AcquiredRecords: Sendable, Equatable {
    package var offsets: Range<Int64>
    /// How often the records have been delivered, including this delivery.
    package var deliveryCount: Int16
}

/// The records that one ShareFetch response acquires, across all its partitions.
struct Acquisition {
    /// The id of the share session that acquires the records.
    let sessionID: UInt64
    /// When the acquisition locks expire, in milliseconds of the monotonic clock.
    let lockDeadline: Int64
    /// The maximum number of records that the fetch asks for.
    let recordsMax: Int
    /// Whether ``recordsMax`` is a strict limit, rather than rounded up to whole batches.
    let isRecordLimitStrict: Bool
    /// The number of bytes that still fit into the response.
    var bytesLeft: Int
    /// The number of records acquired so far, in all partitions.
    var recordCount = 0
    /// The records acquired in the current partition.
    var acquired: [AcquiredRecords] = []
    /// The narrowing of the response, if its first record needs one.
    var narrowing: Narrowing?

    /// The number of further records that may be taken from the current batch.
    var recordRoom: Int {
        min(isRecordLimitStrict ? recordsMax : .max, narrowing?.recordsMax ?? .max) - recordCount
    }

    /// Whether the response has room for another batch.
    ///
    /// The first batch of a response may have any size.
    func hasRoom(forBatchOf size: Int) -> Bool {
        recordCount < recordsMax && recordRoom > 0 && (recordCount == 0 || size <= bytesLeft)
    }

    mutating func add(_ offsets: Range<Int64>, deliveryCount: Int16) {
        recordCount += offsets.count
        guard let last = acquired.last, last.offsets.upperBound == offsets.lowerBound,
            last.deliveryCount == deliveryCount
        else {
            return acquired.append(AcquiredRecords(offsets: offsets, deliveryCount: deliveryCount))
        }
        acquired[acquired.count - 1].offsets = last.offsets.lowerBound..<offsets.upperBound
    }
}
