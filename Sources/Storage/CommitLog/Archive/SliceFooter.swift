// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import Records

/// The end of an object with frames: everything that a reader needs besides them.
///
/// ```
/// store header │ frames │ footer
///
///  0   4  magic "CWSF"      index entry: 4 offset less base offset, 4 index less base index,
///  4   4  version = 1                    4 position, 8 highest timestamp before the frame
///  8  96  store header      aborted range: 8 producer id, 8 first offset, 8 offset of the marker
/// then three lists, each after its count (4): block checksums, index entries, aborted ranges
/// ```
package struct SliceFooter: Sendable {
    /// The size of the parts of header and frames that have a CRC32C each.
    package static let blockSize = 1 << 20
    private static let magicValue: UInt32 = 0x4357_5346
    private static let versionValue: UInt32 = 1

    let header: StoreHeader
    package internal(set) var blockChecksums: [UInt32] = []
    var index = SparseIndex()
    var aborted = AbortedRanges()

    init(_ header: StoreHeader) { self.header = header }

    /// Finds the footer at the end of some bytes; returns it with its size.
    package static func find(atEndOf bytes: [UInt8]) -> (footer: SliceFooter, size: Int)? {
        var magic: [UInt8] = []
        magic.appendBigEndian(magicValue)
        for start in bytes.indices.reversed()
        where bytes[start] == magic[0] && bytes[start...].starts(with: magic) {
            var reader = ByteReader(Array(bytes[start...]))
            // The magic value may also be part of an index entry.
            guard let footer = try? SliceFooter(&reader), reader.isAtEnd else { continue }
            return (footer, bytes.count - start)
        }
        return nil
    }

    /// The block in which a read of an offset begins.
    package func block(of offset: Int64) -> Int {
        let entry = index.view.entry(atOrBefore: offset - header.baseOffset.rawValue)
        return Int(entry?.position ?? 0) / Self.blockSize
    }

    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendBigEndian(Self.magicValue)
        bytes.appendBigEndian(Self.versionValue)
        bytes += header.encoded
        bytes.appendBigEndian(UInt32(blockChecksums.count))
        for checksum in blockChecksums { bytes.appendBigEndian(checksum) }
        bytes.appendBigEndian(UInt32(index.count))
        for number in 0..<index.count {
            let entry = index[number]
            for field in [entry.offsetDelta, entry.indexDelta, entry.position] {
                bytes.appendBigEndian(field)
            }
            bytes.appendBigEndian(entry.maxTimestampBefore)
        }
        bytes.appendBigEndian(UInt32(aborted.count))
        for range in aborted.all {
            for field in [range.producerID, range.first.rawValue, range.end.rawValue] {
                bytes.appendBigEndian(field)
            }
        }
        return bytes
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        guard try reader.integer() == Self.magicValue, try reader.integer() == Self.versionValue,
            let header = try? StoreHeader(checking: reader.fixed(StoreHeader.size), group: nil)
        else { throw ByteReader.Malformed() }
        self.header = header
        blockChecksums = try reader.list { reader throws(ByteReader.Malformed) in
            try reader.integer()
        }
        var last: IndexEntry?
        for _ in 0..<(try reader.integer(UInt32.self)) {
            let entry = IndexEntry(
                offsetDelta: try reader.integer(), indexDelta: try reader.integer(),
                position: try reader.integer(), frameChecksum: 0,
                maxTimestampBefore: try reader.integer())
            guard entry.position > last?.position ?? 0, entry.offsetDelta >= last?.offsetDelta ?? 0
            else { throw ByteReader.Malformed() }
            index.append(entry)
            last = entry
        }
        for _ in 0..<(try reader.integer(UInt32.self)) {
            let range = AbortedRanges.Range(
                producerID: try reader.integer(), first: Offset(try reader.integer(Int64.self)),
                end: Offset(try reader.integer(Int64.self)))
            guard range.end >= aborted.end else { throw ByteReader.Malformed() }
            aborted.append(range)
        }
    }
}
