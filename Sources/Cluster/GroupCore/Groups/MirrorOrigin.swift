// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Records

/// The offset that a group had at the source of a mirror when its position here last followed it.
///
/// An import sets the origin, and the commits of local consumers keep it. If the source's offset
/// differs from the origin later, the group has consumed the partition in both clusters.
package struct MirrorOrigin: Sendable, Hashable {
    package var offset: Offset
    /// Whether an operator has chosen the position here over the source's `offset`.
    package var isConfirmed: Bool

    package init(_ offset: Offset, isConfirmed: Bool = false) {
        self.offset = offset
        self.isConfirmed = isConfirmed
    }
}

/// An i64 offset, and u8 1 if it is confirmed.
extension MirrorOrigin: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        offset = Offset(try reader.read(Int64.self))
        isConfirmed = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(offset)
        bytes.write(isConfirmed)
    }
}
