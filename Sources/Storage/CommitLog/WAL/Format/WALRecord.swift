// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records

/// The description of bytes that were written to a store: a row in the table of a batch.
///
/// ```
/// size field                     size field
///   2  length of the name          8  generation
///   …  name of the log's folder    8  position in the store
///   8  segment's base offset       4  length
///   8  salt                        4  CRC32C of the bytes
/// ```
///
/// Invariant: under one salt and generation, recorded bytes never change. So a record may be replayed
/// any number of times, until its store is removed or has a higher generation.
struct WALRecord: Sendable, Equatable {
    /// A store in one of its generations.
    struct Store: Sendable, Equatable {
        var segment: Offset
        var salt: UInt64
        var generation: UInt64

        init(_ header: StoreHeader) {
            (segment, salt, generation) = (header.baseOffset, header.salt, header.generation)
        }

        fileprivate init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
            segment = Offset(try reader.integer())
            (salt, generation) = (try reader.integer(), try reader.integer())
        }

        /// Whether records of this store belong into the file with a header.
        ///
        /// A higher generation does: a raised header may never have left the page cache.
        func applies(to header: StoreHeader) -> Bool {
            salt == header.salt && generation >= header.generation
        }
    }

    var folder: String
    var store: Store
    var position: UInt64
    var length: Int
    var checksum: UInt32

    private static let lengthMax = 1 << 20
    /// Beyond the end of the largest store.
    private static let positionMax: UInt64 = 1 << 33

    var end: UInt64 { position + UInt64(length) }

    /// The size of a row for a log.
    static func rowSize(folder: String) -> Int { 42 + folder.utf8.count }

    /// Whether a name is that of a folder, and no path.
    static func isFolderName(_ name: String) -> Bool {
        (1...200).contains(name.utf8.count) && name.utf8.first != UInt8(ascii: ".")
            && !name.utf8.contains { $0 == UInt8(ascii: "/") || $0 == 0 }
    }

    func matches(_ bytes: ArraySlice<UInt8>) -> Bool {
        bytes.count == length && bytes.checksum == checksum
    }

    func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(UInt16(folder.utf8.count))
        bytes.append(contentsOf: folder.utf8)
        bytes.appendBigEndian(store.segment.rawValue)
        bytes.appendBigEndian(store.salt)
        bytes.appendBigEndian(store.generation)
        bytes.appendBigEndian(position)
        bytes.appendBigEndian(UInt32(length))
        bytes.appendBigEndian(checksum)
    }

    /// Reads the rows of a table.
    static func table(_ bytes: ArraySlice<UInt8>) throws(ByteReader.Malformed) -> [WALRecord] {
        var reader = ByteReader(Array(bytes))
        return try reader.listToEnd { reader throws(ByteReader.Malformed) in
            let record = WALRecord(
                folder: try reader.text(), store: try Store(&reader),
                position: try reader.integer(), length: Int(try reader.integer(UInt32.self)),
                checksum: try reader.integer())
            guard isFolderName(record.folder), record.store.segment >= .zero,
                record.store.generation < .max, record.length <= lengthMax,
                (UInt64(StoreHeader.size)...positionMax).contains(record.position)
            else { throw ByteReader.Malformed() }
            return record
        }
    }
}

extension ArraySlice<UInt8> {
    /// The CRC32C.
    var checksum: UInt32 { unsafe withUnsafeBytes { unsafe CRC32C.checksum($0) } }
}
