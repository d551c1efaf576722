// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The way in which a transaction ends; the raw value is the type of Kafka's control record.
package enum TransactionOutcome: UInt8, ByteCodable {
    case abort = 0
    case commit = 1

    /// Encodes the marker: the control batch that ends a producer's transaction in a log (KIP-98).
    ///
    /// Its one record has the key `version 0, type` (two i16) and the value `version 0, coordinator
    /// epoch 0` (i16, i32).
    package func marker(of producer: ProducerIdentity, at time: Timestamp) -> BatchBuffer {
        var builder = BatchBuilder(capacity: 96)
        builder.append(key: [0, 0, 0, rawValue], value: [0, 0, 0, 0, 0, 0], timestamp: time)
        let batch = builder.finish(nextCapacity: 0)
        unsafe BatchHeader.number(
            batch.mutableBytes, producerID: producer.id, epoch: producer.epoch, baseSequence: -1)
        unsafe BatchHeader.seal(batch.mutableBytes, attributes: .marker, maxTimestamp: time)
        return batch
    }

    /// The outcome that a whole batch states; `nil` if it is no marker.
    package init?(marker batch: UnsafeRawBufferPointer) {
        guard unsafe BatchHeader(reading: batch).attributes.isControl else { return nil }
        let records = unsafe RecordBatch.records(of: batch)
        var cursor = unsafe RecordCursor(records)
        // An invalid record states no outcome.
        guard let key = (try? cursor.next())?.key, key.count == 4 else { return nil }
        unsafe self.init(rawValue: records[key.upperBound - 1])
    }
}

extension BatchAttributes {
    /// The attributes of a marker.
    static let marker = BatchAttributes(rawValue: 0x30)

    /// The same attributes for a batch that is part of a transaction, or is not.
    package func with(isTransactional: Bool) -> Self {
        Self(rawValue: isTransactional ? rawValue | 0x10 : rawValue & ~0x10)
    }
}
