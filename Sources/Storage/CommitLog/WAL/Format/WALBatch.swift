// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk

/// Records of many logs that become durable with one write and one sync; any thread may run it.
///
/// ```
///  at size field                               then
///   0   4  magic "CWB1"                        the table: a ``WALRecord`` for each record
///   4   4  CRC32C of the header from byte 8    the table of the previous batch
///   8   8  the file's nonce                    the bytes of the records, in order
///  16   8  sequence number                     zeros up to a multiple of 4 KiB
///  24   4  size of the table
///  28   4  size of the previous table
/// ```
///
/// The header ends with the two tables. The second one names the logs that a damaged batch concerns.
/// Batches of a recycled file's earlier use, and a producer's imitation of one, lack the nonce.
struct WALBatch: Sendable {
    /// The header of a batch that was read.
    struct Header {
        var sequence: UInt64
        var records: [WALRecord]
        var previousTable: ArraySlice<UInt8>
        /// The size of the header, which is the position of the first record in the batch.
        var size: Int
    }

    static let blockSize = 4096
    static let fixedSize = 32
    private static let magic: UInt32 = 0x4357_4231

    let file: any File
    let position: Int
    let nonce: UInt64
    let sequence: UInt64
    var table: [UInt8]
    let previousTable: [UInt8]
    var contents: [[UInt8]]

    /// The space that a batch of some bytes takes in its file.
    static func padded(_ size: Int) -> Int { (size + blockSize - 1) / blockSize * blockSize }

    /// Writes and syncs the batch; blocks.
    func run() -> Result<Void, FileError> {
        let header = Self.header(nonce: nonce, sequence: sequence, table, previous: previousTable)
        return Result { () throws(FileError) in
            try file.writeBlocks([header] + contents, at: UInt64(position))
            try file.sync()
        }
    }

    static func header(
        nonce: UInt64, sequence: UInt64, _ table: [UInt8], previous: [UInt8]
    ) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(fixedSize + table.count + previous.count)
        bytes.appendBigEndian(UInt64(magic) << 32)
        bytes.appendBigEndian(nonce)
        bytes.appendBigEndian(sequence)
        bytes.appendBigEndian(UInt32(table.count))
        bytes.appendBigEndian(UInt32(previous.count))
        bytes += table
        bytes += previous
        let checksum = bytes[8...].checksum
        for index in 0..<4 {
            bytes[4 + index] = UInt8(truncatingIfNeeded: checksum >> (24 - 8 * index))
        }
        return bytes
    }

    /// The size of the header that begins with some bytes; `nil` if they begin none with this nonce.
    static func headerSize(_ bytes: ArraySlice<UInt8>, nonce: UInt64) -> Int? {
        guard bytes.count >= fixedSize else { return nil }
        return unsafe bytes.withUnsafeBytes { raw in
            guard unsafe raw.bigEndian(at: 0) == magic, unsafe raw.bigEndian(at: 8) == nonce else {
                return nil
            }
            return unsafe fixedSize + Int(raw.bigEndian(at: 24, as: UInt32.self))
                + Int(raw.bigEndian(at: 28, as: UInt32.self))
        }
    }

    /// Reads the header at the start of some bytes; `nil` unless it is sound and has this nonce.
    static func readHeader(_ bytes: ArraySlice<UInt8>, nonce: UInt64) -> Header? {
        guard let size = headerSize(bytes, nonce: nonce), size <= bytes.count else { return nil }
        let (checksum, sequence, tableSize) = unsafe bytes.withUnsafeBytes {
            raw -> (UInt32, UInt64, UInt32) in
            unsafe (raw.bigEndian(at: 4), raw.bigEndian(at: 16), raw.bigEndian(at: 24))
        }
        let tables = bytes.prefix(size).dropFirst(fixedSize)
        guard bytes.prefix(size).dropFirst(8).checksum == checksum, sequence < .max - 1,
            let records = try? WALRecord.table(tables.prefix(Int(tableSize)))
        else { return nil }
        return Header(
            sequence: sequence, records: records, previousTable: tables.dropFirst(Int(tableSize)),
            size: size)
    }
}
