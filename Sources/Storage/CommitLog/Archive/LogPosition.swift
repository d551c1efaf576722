// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Records

/// The place before an entry: its index, and the offset of the next record from there on.
package struct LogPosition: Hashable, Comparable, ByteCodable {
    package var index: LogIndex
    package var offset: Offset

    package init(index: LogIndex, offset: Offset) {
        self.index = index
        self.offset = offset
    }

    package static func < (left: Self, right: Self) -> Bool { left.index < right.index }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        index = LogIndex(try reader.integer(UInt64.self))
        offset = Offset(try reader.integer(Int64.self))
        guard index > .zero, index <= .max, offset.isPossible else { throw ByteReader.Malformed() }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(index.rawValue)
        bytes.appendBigEndian(offset.rawValue)
    }
}

extension StoreHeader {
    /// The position of the store's first entry.
    var start: LogPosition { LogPosition(index: baseIndex, offset: baseOffset) }
}
