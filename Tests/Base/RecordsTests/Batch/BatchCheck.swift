// SPDX-License-Identifier: Apache-2.0

import Records

/// Runs a server's checks of a producer's batch on an array.
enum BatchCheck {
    static func header(_ bytes: [UInt8], sizeMax: Int = 1 << 20) throws -> BatchHeader {
        try bytes.withUnsafeBytes { try RecordBatch.checkHeader($0, sizeMax: sizeMax) }
    }

    /// The records of an uncompressed batch; throws if any check fails.
    static func records(_ bytes: [UInt8]) throws -> [Record] {
        try bytes.withUnsafeBytes { batch in
            let header = try RecordBatch.checkHeader(batch, sizeMax: 1 << 20)
            let section = RecordBatch.records(of: batch)
            try RecordBatch.checkRecords(section, of: header)
            return try RecordBatch.decode(batch)
        }
    }

    /// The bytes of a builder's batch.
    static func finish(_ builder: inout BatchBuilder) -> [UInt8] {
        let buffer = builder.finish()
        return withExtendedLifetime(buffer) { Array(buffer.bytes) }
    }

    /// Corrects the checksum of a batch after it was changed.
    static func resealed(_ bytes: [UInt8]) -> [UInt8] {
        var bytes = bytes
        let sum = bytes.withUnsafeBytes { RecordBatch.checksum(of: $0) }
        for index in 0..<4 {
            bytes[17 + index] = UInt8(truncatingIfNeeded: sum >> (24 - 8 * index))
        }
        return bytes
    }
}
